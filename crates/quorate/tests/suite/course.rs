//! Tests of the course: its claims, its book, its words, and the work of a class.

use std::path::Path;

use crate::program::{assert_rejected, quorate, run_args, temp_folder, write_file};

#[test]
fn every_chapter_is_known_to_every_command_and_its_evidence_is_true() {
    let course = quorate("course --format json").json();
    for chapter in course["chapters"].as_array().expect("there are chapters") {
        let name = chapter["name"].as_str().expect("it has a name");
        for line in [format!("run {name} -q"), format!("explain {name}"), format!("course {name}")]
        {
            let result = quorate(&line);
            assert!([0, 10, 11, 12].contains(&result.code), "{line}: {result:#?}");
        }
        let checked = quorate(&format!("check {name} --budget 300ms -q"));
        assert!([0, 10, 11, 12, 20].contains(&checked.code), "{name}: {checked:#?}");
        for evidence in chapter["proof"]["evidence"].as_array().expect("it is a list") {
            let [command, verdict] =
                ["command", "verdict"].map(|key| evidence[key].as_str().expect(key));
            let out = quorate(&format!("{command} -q")).out;
            assert!(out.lines().any(|line| line.starts_with(verdict)), "{command}: {out}");
        }
    }
}

/// With `UPDATE_GOLDEN=1` the pages are written anew.
#[test]
fn the_book_has_the_same_course() {
    let book = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../docs/course");
    let fresh = temp_folder("course-book");
    let folders = [&fresh].into_iter().chain(std::env::var_os("UPDATE_GOLDEN").map(|_| &book));
    for folder in folders {
        assert_eq!(run_args(&["course", "--write", &folder.display().to_string()]).code, 0);
    }
    let files = |folder: &Path| {
        let all = std::fs::read_dir(folder).expect("it exists").flatten();
        let read = all.map(|it| (it.file_name(), std::fs::read(it.path()).ok()));
        read.collect::<std::collections::BTreeMap<_, _>>()
    };
    assert!(
        files(&fresh) == files(&book),
        "docs/course differs; if it should, set UPDATE_GOLDEN=1"
    );
}

#[test]
fn the_words_of_a_lecture_are_understood() {
    for (line, answer) in [
        ("run king", "phase-king"),
        ("run King algorithm -n 9 -f 2", "phase-king, n = 9, f = 2"),
        ("run floodset", "flood-set"),
        ("run byzantine-generals", "L3 says retreat"),
        ("run dead-or-slow", "p1 suspected p0"),
        ("prove flp", "impossible: consensus, n = 3, asynchronous"),
        ("prove f+1 -n 4 -f 2", "impossible: consensus, n = 4, f = 2"),
        ("explain weak integrity", "proposed by a correct process"),
        ("course ben-or", "Toss a coin"),
        ("run om -n 3 --inputs 6h00 --lie L1@2:L2=7h00", "C is loyal and ordered 6h00"),
        ("run flood-set -n 3 --names Ann,Bo,Cy --crash Bo@1", "Bo crashes"),
        ("check wait-for-all -n 3 --timing asynchronous", "proved"),
        ("check wait-for-all -f 1 --timing asynchronous", "here): termination"),
    ] {
        let result = quorate(line);
        assert!(result.out.contains(answer), "{line}: {result:#?}");
    }
    for (line, advice) in [
        ("run snapshot", "quorate explain snapshot"),
        ("prove pbft", "quorate check pbft"),
        ("course 99", "`quorate course` lists all"),
        ("run om --inputs atack", "is not a value"),
        ("run om --names p1,p0", "cannot name a process"),
    ] {
        let result = quorate(line);
        assert_rejected(&result, 2, line);
        assert!(result.err.contains(advice), "{line}: {result:#?}");
    }
}

#[test]
fn the_tour_and_the_duel_are_short() {
    let tour = run_args::<&str>(&[]).out;
    assert!(tour.lines().count() < 40 && tour.contains("quorate course"), "{tour}");
    let duel = quorate("run paxos-duel").out;
    assert!(duel.contains("prepare 2.0") && duel.contains("And so on"), "{duel}");
    assert!(duel.lines().count() < 80, "{duel}");
}

/// An exercise in which the order depends on the student.
const ASSIGNMENT: &str = r#"
title = "Disobey"
[variants]
order = ["attack", "retreat"]
lie = ["retreat", "attack"]
[task]
text = "The order is {order}."
run = "om -n 3 -f 1 --set tie=commander --inputs {order}"
require = "ic1"
with = ["lie"]
solution = "om -n 3 -f 1 --set tie=commander --inputs {order} --lie p0@1:p1={lie}"
lesson = "The commander is the secret."
points = 3
"#;

#[test]
fn a_link_is_graded_in_the_variant_of_its_student() {
    let folder = temp_folder("course-grade");
    let assignment = write_file(&folder, "hw.toml", ASSIGNMENT);
    let attacks = |student: &&str| {
        let sheet = quorate(&format!("exercise {assignment} --student {student}"));
        sheet.out.contains("The order is attack")
    };
    let students = ["ann", "bob", "carol", "dan", "eve", "fay"];
    let (right, copied): (Vec<&str>, Vec<&str>) = students.into_iter().partition(attacks);
    let answer = "om -n 3 -f 1 --set tie=commander --inputs attack --lie p0@1:p1=retreat";
    let link = |student: &str, answer: &str| {
        format!(
            "file:///hw.html#exercise=x&student={student}&answer={}\n",
            answer.replace(' ', "%20")
        )
    };
    let links = [
        link(right[0], answer),
        link(copied[0], answer),
        link("", answer),
        link("x", "om -n 60000"),
        link("y", "%FF'"),
    ];
    let file = write_file(&folder, "links.txt", links.concat());
    let graded = quorate(&format!("grade {assignment} {file} --format json")).json();
    let rows = graded["links"].as_array().expect("there is a table");
    assert_eq!(
        rows.iter().map(|row| &row["points"]).collect::<Vec<_>>(),
        [3, 0, 0, 0, 0],
        "{graded}"
    );
}

#[test]
fn a_sheet_for_students_does_not_contain_its_solution() {
    let folder = temp_folder("course-sheet");
    let (assignment, page) = (write_file(&folder, "hw.toml", ASSIGNMENT), folder.join("hw.html"));
    let written = |subject: &str, option: &str| {
        assert_eq!(quorate(&format!("lab {subject} {option} {}", page.display())).code, 0);
        std::fs::read_to_string(&page).expect("it was written")
    };
    for (subject, secret) in [
        (&*assignment, "is the secret"),
        (&*assignment, "p0@1:p1={lie}"),
        ("four-generals-who-lies", "inputs attack --lie p3@2:p1=retreat\\\""),
    ] {
        assert!(written(subject, "--solution").contains(secret), "{secret}");
        assert!(!written(subject, "--exercise").contains(secret), "{secret}");
    }
}
