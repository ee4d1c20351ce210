//! Runs `cargo xtask soak` in small repositories whose units pass, fail and hang on request.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use crate::docs::root;

/// A crate with two tests, of which one needs assertions and a seed.
const LIBRARY: &str = r#"
#[test]
fn quick() {}
#[test]
#[ignore = "slow"]
fn slow() {
    assert!(cfg!(debug_assertions) && std::env::var("SOAK_SEED").is_ok());
    assert!(!std::path::Path::new("broken").exists());
}
"#;

const MANIFEST: &str = "[package]\nname = 'toy'\nedition = '2024'\n[workspace]\n\
    [profile.soak]\ninherits = 'dev'\n";

/// The units of each repository. Each but the last appends its name and its seed to `target/ran`.
const UNITS: &str = r#"
timeout_seconds = 60
[[unit]]
name = "script/{letter}"
matrix.letter = ["a", "b", "c"]
run = 'echo {letter} $SOAK_SEED >>target/ran; . scripts/{letter}'
guards = ["scripts"]
[[unit]]
name = "tests"
tests = "toy/"
guards = ["src"]
"#;

struct Repository(PathBuf);

impl Repository {
    fn new(name: &str) -> Self {
        let folder = Path::new(env!("CARGO_TARGET_TMPDIR")).join("soak").join(name).join("toy");
        let _ = fs::remove_dir_all(&folder);
        let new = Self(folder);
        new.write("Cargo.toml", MANIFEST)
            .write("src/lib.rs", LIBRARY)
            .write(".ci/soak.toml", UNITS);
        new.write("scripts/a", "").write("scripts/b", "").write("scripts/c", "");
        new.write(".gitignore", "target\nCargo.lock\nbroken\n");
        fs::copy(root().join(".ci/has"), new.0.join(".ci/has")).expect("it can be copied");
        let commit = "git init -q && git add . && git -c user.name=a -c user.email=a commit -qm a";
        let status = Command::new("sh").args(["-c", commit]).current_dir(&new.0).status();
        assert!(status.expect("there is a shell").success());
        new
    }

    fn write(&self, path: &str, text: &str) -> &Self {
        let path = self.0.join(path);
        fs::create_dir_all(path.parent().expect("it has a folder")).expect("it can be made");
        fs::write(path, text).expect("it can be written");
        self
    }

    /// Runs the command, asserts its exit code, and returns its output with single blanks.
    #[track_caller]
    fn soak(&self, line: &str, code: i32) -> String {
        let _ = fs::remove_file(self.0.join("target/ran"));
        let mut xtask = Command::new(env!("CARGO_BIN_EXE_quorate-xtask"));
        xtask.arg("soak").args(line.split_whitespace()).env_remove("CARGO_TARGET_DIR");
        let output = xtask.current_dir(self.0.join("src")).output().expect("it starts");
        let text = String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned();
        assert_eq!(output.status.code(), Some(code), "soak {line}:\n{text}");
        text.split_whitespace().collect::<Vec<_>>().join(" ")
    }

    /// Returns the letters of the scripts that the last command ran, and their seeds.
    fn ran(&self) -> (String, Vec<String>) {
        let text = fs::read_to_string(self.0.join("target/ran")).unwrap_or_default();
        let runs = text.lines().filter_map(|line| line.split_once(' '));
        runs.map(|(letter, seed)| (letter, seed.to_owned())).unzip()
    }
}

#[test]
fn a_unit_is_stale_until_it_passes_and_again_when_its_folders_change() {
    let toy = Repository::new("stale");
    assert!(toy.soak("--status", 1).contains("0 passed, 0 failed, 4 stale"));
    toy.soak("", 0);
    let (letters, first_seeds) = toy.ran();
    assert_eq!(letters, "abc");
    assert_eq!(toy.soak("--status", 0), "ledger: 4 passed, 0 failed, 0 stale, 0 skipped");
    toy.soak("", 0);
    assert_eq!(toy.ran().0, "");

    toy.write("scripts/new", "");
    let status = toy.soak("--status", 1);
    assert!(status.contains("stale script/b") && !status.contains("tests"), "{status}");
    toy.soak("", 0);
    assert_ne!(toy.ran().1, first_seeds);
    // These passes were of files that were never committed.
    fs::remove_file(toy.0.join("scripts/new")).expect("it exists");
    assert!(toy.soak("--status", 1).contains("1 passed, 0 failed, 3 stale"));
}

#[test]
fn a_failure_stops_nothing_comes_first_and_stays_until_its_own_seed_passes() {
    let toy = Repository::new("failure");
    toy.write("scripts/b", "[ $SOAK_SEED != 7 ] || { echo the reason; exit 3; }");
    let out = toy.soak("--unit script --seed 7", 1);
    assert_eq!(toy.ran().0, "abc");
    let repeat = "cargo xtask soak --unit script/b --seed 7";
    assert!(out.contains("the reason") && out.contains(repeat), "{out}");
    toy.soak("--unit script/b --seed 8", 1);
    assert!(toy.soak("--status", 1).contains(&format!("failed script/b {repeat}")));

    toy.write("scripts/b", "").soak("", 0);
    let (letters, seeds) = toy.ran();
    assert!(letters == "bbac" && seeds[0] == "7" && seeds[1] != "7", "{letters} {seeds:?}");
}

#[test]
fn a_failure_does_not_vanish_by_luck_by_a_new_name_or_by_a_merge() {
    let toy = Repository::new("vanish");
    toy.write("scripts/a", "[ -e target/once ] || { touch target/once; echo a race; false; }");
    toy.soak("--unit script/a --seed 7", 1);
    assert!(toy.soak("", 1).contains("nothing that the unit guards has changed"));
    let log = fs::read_to_string(toy.0.join("target/soak/logs/script/a.failed-7.log"));
    assert_eq!(log.expect("it is kept"), "a race\n");

    toy.write(".ci/soak.toml", &UNITS.replace("script/{", "renamed/{")).soak("", 1);
    assert!(toy.soak("--status", 1).contains("failed script/a is no longer listed"));

    let ledger = fs::read_to_string(toy.0.join(".ci/soak.tsv")).expect("it was written");
    let failure = ledger.lines().find(|row| row.contains("failed")).expect("it is kept");
    toy.write(".ci/soak.tsv", &format!("{ledger}{}\n", failure.replace("failed", "passed")));
    assert!(toy.soak("--status", 2).contains("script/a has two rows"));
}

#[test]
fn a_pass_does_not_count_if_files_were_edited_during_the_run() {
    let toy = Repository::new("edited");
    toy.write("scripts/a", "touch scripts/edited").soak("--unit script/a", 0);
    fs::remove_file(toy.0.join("scripts/edited")).expect("it exists");
    toy.soak("--unit script/a --status", 1);
}

#[test]
fn a_skip_is_no_pass_and_hides_no_failure() {
    let toy = Repository::new("skip");
    toy.write("scripts/a", "false").soak("", 1);
    toy.write(".ci/soak.toml", &UNITS.replace("run =", "needs = ['no-such-tool']\nrun ="));
    assert!(toy.soak("--unit script", 1).contains("lacks no-such-tool"));
    assert_eq!(toy.ran().0, "");
    assert!(toy.soak("--status", 1).ends_with("1 passed, 1 failed, 0 stale, 2 skipped"));
}

#[test]
fn with_a_time_the_oldest_units_run_again_and_again() {
    let toy = Repository::new("time");
    toy.soak("", 0);
    let ledger = fs::read_to_string(toy.0.join(".ci/soak.tsv")).expect("it was written");
    let age = |row: &str| if row.starts_with("script/c") { "\t1999-" } else { "\t2000-" };
    let date = regex_lite::Regex::new(r"\t\d{4}-").expect("it is valid");
    let aged = ledger.lines().map(|row| date.replace(row, age(row)) + "\n");
    toy.write(".ci/soak.tsv", &aged.collect::<String>()).soak("1ns", 0);
    assert_eq!(toy.ran().0, "c");
    // Each unit fails in its third run, and then leaves the queue.
    for letter in ["a", "b", "c"] {
        toy.write(
            &format!("scripts/{letter}"),
            &format!("[ $(grep -c {letter} target/ran) -lt 3 ]"),
        );
    }
    toy.soak("1h --unit script", 1);
    assert_eq!(toy.ran().0, "abcabcabc");
}

#[test]
fn shards_divide_the_units() {
    let toy = Repository::new("shards");
    let letters = ["1/2", "2/2"].map(|shard| {
        toy.soak(&format!("--shard {shard}"), 0);
        toy.ran().0
    });
    assert_eq!(letters, ["ac", "b"]);
    toy.soak("--status", 0);
    for wrong in ["--shard 0/2", "--shard 3/2", "--shard 5/5", "--unit scr", "20", "--seed 1"] {
        toy.soak(wrong, 2);
    }
}

#[test]
fn a_unit_that_hangs_fails_and_leaves_no_process() {
    let toy = Repository::new("hang");
    toy.write(".ci/soak.toml", &UNITS.replace("= 60", "= 1"));
    toy.write("scripts/a", "setsid sleep 600 & echo $! >target/pid; wait");
    assert!(toy.soak("--unit script/a", 1).contains("did not end within 1 s"));
    let pid = fs::read_to_string(toy.0.join("target/pid")).expect("the script has started");
    assert!(!Path::new("/proc").join(pid.trim()).exists());
}

/// A unit kills a daemon, and waits until its process id is gone before it starts another.
#[test]
#[cfg(target_os = "linux")]
fn a_daemon_that_has_ended_is_no_zombie() {
    let toy = Repository::new("zombie");
    let script = "(sleep 600 & echo $! >target/pid); pid=$(cat target/pid); kill $pid\n\
        while kill -0 $pid; do sleep 0.02; done";
    toy.write("scripts/a", script).soak("--unit script/a", 0);
}

#[test]
fn every_test_belongs_to_one_unit_and_each_unit_has_a_test() {
    let toy = Repository::new("tests");
    toy.write(".ci/soak.toml", &UNITS.replace("\"toy/\"", "'toy/toy/quick'"));
    assert!(toy.soak("", 2).contains("no unit runs toy/toy/slow"));
    let more = |name| format!("[[unit]]\nname = '{name}'\ntests = 'toy/'\nguards = ['src']\n");
    let units = UNITS.replace("\"toy/\"", "'toy/toy/quick'") + &more("rest") + &more("none");
    let out = toy.write(".ci/soak.toml", &units).write("broken", "").soak("", 1);
    for expected in ["passed tests", "FAILED rest", "test slow ... FAILED", "no test belongs"] {
        assert!(out.contains(expected), "{expected}: {out}");
    }
    // The unit that has failed gives its test up to one that has passed without it.
    let units = UNITS.replace("\"toy/\"", "'toy/toy/slow'") + &more("rest");
    fs::remove_file(toy.0.join(".ci/soak.tsv")).expect("it exists");
    assert!(toy.write(".ci/soak.toml", &units).soak("", 1).contains("passed rest"));
    let out = toy.write(".ci/soak.toml", &units.replace("toy/slow", "toy/quick")).soak("", 1);
    assert!(out.contains("passed tests") && out.contains("FAILED rest"), "{out}");
}

#[test]
fn a_malformed_list_or_ledger_is_refused() {
    let toy = Repository::new("malformed");
    for (right, wrong, error) in [
        ("[\"src\"]", "['sr']", "git has no file there"),
        ("[\"src\"]", "[]", "name the folders"),
        ("[\"src\"]", "['@src']", "[lists] has no @src"),
        ("guards = [\"src\"]", "guard = ['src']", "unknown field `guard`"),
        ("\"tests\"", "'script/a'", "two units are called script/a"),
        ("/{letter}\"", "/{letter}{other}\"", "a name has only"),
        ("tests =", "run = 'true'\ntests =", "either `run` or `tests`"),
        ("tests =", "build = 'lab'\ntests =", "[builds] has no lab"),
    ] {
        let out = toy.write(".ci/soak.toml", &UNITS.replace(right, wrong)).soak("--status", 2);
        assert!(out.contains(error), "{wrong}: {out}");
    }
    toy.write(".ci/soak.toml", UNITS).write(".ci/soak.tsv", "unit\tresult\ntests\tfine\n");
    assert!(toy.soak("--status", 2).contains(".ci/soak.tsv"));
}

#[test]
fn the_list_and_the_ledger_of_this_project_can_be_read() {
    let mut xtask = Command::new(env!("CARGO_BIN_EXE_quorate-xtask"));
    let output = xtask.args(["soak", "--status"]).output().expect("it starts");
    assert!(output.stderr.is_empty(), "{}", String::from_utf8_lossy(&output.stderr));
}

/// A test in Rust falls to the unit `others`. Fuzzers and tests of the lab have no such unit.
#[test]
fn every_fuzzer_and_every_test_of_the_lab_has_a_unit() {
    let ledger = fs::read_to_string(root().join(".ci/soak.tsv")).expect("there is a ledger");
    let units: Vec<&str> = ledger.lines().filter_map(|row| row.split('\t').next()).collect();
    for (folder, suffix, prefix) in
        [("fuzz/src/bin", ".rs", "fuzz/"), ("course/lab/tests", ".test.js", "lab/")]
    {
        for file in fs::read_dir(root().join(folder)).expect("the folder exists").flatten() {
            let file = file.file_name().to_string_lossy().into_owned();
            let Some(name) = file.strip_suffix(suffix) else { continue };
            let is_its_unit =
                |unit: &&str| unit.starts_with(prefix) && unit.split('/').any(|part| part == name);
            assert!(units.iter().any(is_its_unit), "add {folder}/{file} to a unit, and run that");
        }
    }
}
