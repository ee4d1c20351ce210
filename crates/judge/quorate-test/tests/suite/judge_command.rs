//! Tests of the `judge` command, which checks recorded histories against a consistency model.

use serde_json::json;

use crate::program::{run_args, temp_folder, write_file};

/// Two writes in sequence, followed by a read of the first value.
const STALE: &str = "tests/commands.in/stale";

#[test]
fn bytes_that_are_no_text_are_refused_with_line_and_column() {
    let bytes =
        write_file(&temp_folder("histories-bytes"), "bytes", b"0 :invoke :read nil\n0 :ok \xff\n");
    let output = run_args(&["judge", &bytes]);
    assert_eq!(output.code, 3);
    assert!(output.err.contains("bytes:2:7: this is not text in UTF-8"), "{}", output.err);
}

#[test]
fn violation_is_drawn_as_svg() {
    let dir = temp_folder("histories-drawn");
    let stale = write_file(&dir, "stale", std::fs::read(STALE).expect("it is there"));
    let picture = dir.join("stale.svg").display().to_string();
    let output = run_args(&["judge", &stale, "--svg", &picture]);
    assert_eq!((output.code, &*output.err), (10, ""));
    let svg = std::fs::read_to_string(&picture).expect("the picture is there");
    assert!(svg.starts_with("<svg") && svg.trim_end().ends_with("</svg>"), "{svg}");
    assert_eq!(svg.matches("class=\"bar\"").count(), 2, "the two writes: {svg}");
    assert_eq!(svg.matches("class=\"bar-blamed\"").count(), 1, "the read: {svg}");
    assert!(svg.contains(">read 1</text>") && svg.contains(">line 5</text>"), "{svg}");

    let (store, none) = ("tests/commands.in/store", dir.join("none.svg"));
    let output = run_args(&["judge", store, "--svg", &none.display().to_string()]);
    assert_eq!((output.code, &*output.err), (0, ""));
    assert!(output.out.contains("was not written") && !none.exists(), "{}", output.out);
    let over = run_args(&["judge", &stale, "--svg", &stale]);
    assert_eq!(over.code, 2, "{over:?}");
    assert!(over.err.contains("named twice"), "{}", over.err);
}

/// Detecting whether a pipe holds a history or a trace must not consume its first 64 KiB.
#[test]
fn piped_history_is_checked_from_its_first_line() {
    use std::io::Write;
    use std::process::{Command, Stdio};

    let write = "0 :invoke :write 1\n0 :ok :write 1\n";
    let history = format!("{write}1 :invoke :read nil\n1 :ok :read nil\n{}", write.repeat(3_000));
    for name in ["-", "/dev/stdin"] {
        let mut command = Command::new(crate::PROGRAM);
        command.args(["judge", name]).stdin(Stdio::piped()).stdout(Stdio::null());
        let mut child = command.spawn().expect("the program starts");
        child.stdin.take().expect("a pipe").write_all(history.as_bytes()).expect("it reads");
        assert_eq!(child.wait().expect("it ends").code(), Some(10), "{name}");
    }
}

#[test]
fn history_over_the_memory_limit_is_not_loaded() {
    let file = crate::program::temp_folder("large-history").join("long.log");
    let text = "0 :invoke :write 1\n0 :ok :write 1\n1 :invoke :read nil\n1 :ok :read 1\n";
    std::fs::write(&file, text.repeat(20_000)).expect("it can be written");
    let judge = |memory| {
        crate::program::run_args(&["judge", &file.display().to_string(), "-q", "--memory", memory])
    };
    let output = judge("10M");
    assert!(output.code == 20 && output.err.contains("--memory"), "{output:?}");
    assert_eq!(judge("200M").code, 0);
}

/// Returns the path of a file in the folder of regression histories, which once got a wrong verdict
/// or no verdict.
fn regression_file(name: &str) -> String {
    format!("{}/../history/tests/data/wrong/{name}", env!("CARGO_MANIFEST_DIR"))
}

#[test]
fn regression_histories_get_the_expected_verdicts() {
    assert_answers(regression_file);
}

/// The files are our own, and have the form in which each public tool writes its histories.
#[test]
fn each_public_format_is_accepted() {
    assert_answers(|name| {
        format!("{}/../history/tests/data/formats/{name}", env!("CARGO_MANIFEST_DIR"))
    });
}

#[test]
fn a_refusal_names_the_other_file_of_the_run() {
    let folder = temp_folder("histories-other-file");
    let file = write_file(&folder, "history.txt", "0 :invoke :read nil\nnoise\n");
    assert!(!run_args(&["judge", &file]).err.contains("history.edn"));
    write_file(&folder, "history.edn", "");
    assert_eq!(difference(&file, "", "3", "history.edn, which has the same run"), None);
}

#[test]
fn a_folder_is_judged_by_the_file_that_has_its_polls() {
    let folder = temp_folder("histories-polls");
    let run = |last: &str| {
        expanded(&format!(
            "0 send [[:send 1 7]] -> [[:send 1 [0 7]]]; \
            1 poll [[:poll]] -> [[:poll {{1 [[0 7]]}}]]; 2 poll [[:poll]] -> {last}"
        ))
    };
    let file = write_file(&folder, "history.edn", run("[[:poll]]"));
    write_file(&folder, "history.txt", run("[[:poll {1 [[0 8]]}]]"));
    assert_eq!(difference(&file, "", "0", "history.txt has the same run"), None);
    assert_eq!(difference(&folder.display().to_string(), "", "10", "history.txt"), None);
}

#[test]
fn a_model_that_only_ignores_the_violation_is_no_remedy() {
    let history = expanded("0 add 1 -> 1; 1 read nil -> [1 1]");
    let file = write_file(&temp_folder("histories-no-remedy"), "history", history);
    let text = run_args(&["judge", &file]).out;
    assert!(text.contains("has 1 twice") && !text.contains("--model"), "{text}");
}

/// Checks each row of the table `answers.tsv` in a folder, of which `path` names the files.
fn assert_answers(path: fn(&str) -> String) {
    let table = std::fs::read_to_string(path("answers.tsv")).expect("the table is there");
    let mut wrong = String::new();
    for row in table.lines().skip(1) {
        let [name, options, code, phrase] = row.split('\t').collect::<Vec<_>>()[..] else {
            panic!("{row}")
        };
        wrong.extend(
            difference(&path(name), options, code, phrase).map(|text| format!("{row}\n{text}\n")),
        );
    }
    assert!(wrong.is_empty(), "{wrong}");
}

/// Writes out the short form `0 write 1 -> 1; 1 read nil -> info` of a line.
fn expanded(line: &str) -> String {
    let events = |operation: &str| {
        let (invocation, result) = operation.split_once(" -> ")?;
        let (process, call) = invocation.split_once(' ')?;
        Some(match (result, call.split_once(' ')?.0) {
            ("info" | "fail", _) => {
                format!("{process} :invoke :{call}\n{process} :{result} :{call}\n")
            }
            (_, name) => format!("{process} :invoke :{call}\n{process} :ok :{name} {result}\n"),
        })
    };
    line.split("; ")
        .map(events)
        .collect::<Option<_>>()
        .unwrap_or_else(|| format!("{line}\n").replace("$\n", ""))
}

#[test]
fn small_histories_get_their_answers() {
    let (folder, mut wrong) = (temp_folder("small-histories"), String::new());
    for case in include_str!("../small-histories.txt").split("\n\n").skip(1) {
        let mut lines = case.lines().filter(|line| !line.starts_with("# "));
        let row: Vec<&str> = lines.next().expect(case).split('|').map(str::trim).collect();
        let file = write_file(&folder, "history", String::from_iter(lines.map(expanded)));
        wrong.extend(difference(&file, row[1], row[0], row[2]).map(|it| format!("{case}\n{it}\n")));
    }
    assert!(wrong.is_empty(), "{wrong}");
}

/// Returns the answer about a file, unless it has this exit code and this phrase.
fn difference(file: &str, options: &str, code: &str, phrase: &str) -> Option<String> {
    let output =
        run_args(&Vec::from_iter(["judge", file].into_iter().chain(options.split_whitespace())));
    let text = output.out + &output.err;
    (output.code.to_string() != code || !text.contains(phrase)).then_some(text)
}

#[test]
fn a_witness_is_violated_by_itself() {
    let path = temp_folder("histories-witness").join("small").display().to_string();
    for name in ["job-state-failed.jsonl", "plume-lost-update.txt", "18-bank-loses-money.edn"] {
        assert_eq!(
            difference(&regression_file(name), &format!("--witness {path}"), "10", "the witness: "),
            None
        );
        assert_eq!(difference(&path, "", "10", "violated"), None);
    }
}

#[test]
fn a_witness_has_its_causes_and_no_more() {
    let folder = temp_folder("histories-causes");
    let path = folder.join("small").display().to_string();
    for (history, operations, reason) in [
        (
            "0 write 7 -> 7; 0 write 0 -> 0; 0 cas [0 1] -> true; 0 cas [1 2] -> true; 0 read nil \
                -> 1",
            4,
            "only hold 2",
        ),
        ("0 add 1 -> 1; 0 add 2 -> 2; 0 add 3 -> 3; 0 final-read nil -> [1 3]", 2, "g-set"),
        ("0 add 1 -> 1; 0 add 2 -> 2; 0 add 3 -> 3; 0 read nil -> [1 3]", 2, "2 is missing"),
        ("0 append 1 -> 1; 0 append 2 -> 2; 0 append 3 -> 3; 1 read nil -> [1 2]", 4, "append 1"),
        ("0 write [1 2] -> [1 2]; 0 read nil -> [3]", 2, "no operation wrote [3]"),
    ] {
        run_args(&[
            "judge",
            &write_file(&folder, "history", expanded(history)),
            "--witness",
            &path,
        ]);
        for phrase in [reason, &format!("{operations} operations)")] {
            assert_eq!(difference(&path, "", "10", phrase), None);
        }
    }
}

#[test]
fn a_certificate_cannot_leave_out_the_removal_of_an_initial_element() {
    let folder = temp_folder("histories-forged");
    let history =
        write_file(&folder, "history", expanded("0 dequeue nil -> 1; 0 dequeue nil -> nil"));
    let forged = json!({
        "schema": "quorate/certificate", "version": 2, "object": "queue", "level": "linearizable",
        "verdict": "violated", "operations": [{"index": 1, "line": 3}],
    });
    let options =
        format!("--initial [1] --verify {}", write_file(&folder, "forged", forged.to_string()));
    assert_eq!(difference(&history, &options, "3", "no violation"), None);
}

#[test]
fn a_certificate_fits_only_its_history_and_its_level() {
    let path = temp_folder("histories-certificate").join("certificate.json").display().to_string();
    let (stale, verify) =
        (regression_file("17-session-misses-its-own-append.edn"), format!("--verify {path}"));
    let certificate = |file: &str, level: &str| {
        run_args(&["judge", file, "--consistency", level, "--certificate", &path]);
        assert_eq!(difference(file, &verify, "0", &format!("verified: {level}")), None);
        let text = std::fs::read_to_string(&path).expect("it is written");
        serde_json::from_str::<serde_json::Value>(&text).expect("it is JSON")
    };
    assert_eq!(
        certificate(&stale, "serializable")["operations"],
        json!([{"index": 1, "line": 3}, {"index": 0, "line": 1}])
    );
    assert_eq!(
        difference(&stale, &format!("{verify} --consistency causal"), "3", "it is about"),
        None
    );
    assert_eq!(certificate(&stale, "strict-serializable")["verdict"], "violated");
    assert_eq!(certificate(STALE, "sequential")["operations"][1]["line"], 5);
    assert_eq!(difference("tests/commands.in/backwards", &verify, "3", "does not fit"), None);
    assert_eq!(run_args(&["judge", &stale, "--certificate", &stale]).code, 2);
}
