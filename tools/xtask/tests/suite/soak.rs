//! Runs `cargo xtask soak` in small repositories whose units pass, fail and hang on request.

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use crate::docs::{read, root};

const FAILURES: &str = ".ci/soak-failures.tsv";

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
slow_seconds = 500
timeout_seconds = 600
[[unit]]
name = "script/{letter}"
matrix.letter = ["a", "b", "c"]
run = 'echo {letter} $SOAK_SEED >>target/ran; . scripts/{letter}'
[[unit]]
name = "tests"
tests = "toy/"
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
        fs::copy(root().join(".ci/has"), new.0.join(".ci/has")).expect("it can be copied");
        let status = Command::new("git").args(["init", "-q"]).current_dir(&new.0).status();
        assert!(status.expect("there is git").success());
        new
    }

    fn write(&self, path: &str, text: &str) -> &Self {
        let path = self.0.join(path);
        fs::create_dir_all(path.parent().expect("it has a folder")).expect("it can be made");
        fs::write(path, text).expect("it can be written");
        self
    }

    fn read(&self, path: &str) -> String {
        fs::read_to_string(self.0.join(path)).unwrap_or_else(|error| panic!("{path}: {error}"))
    }

    /// Runs the command, asserts its exit code, and returns its output with single blanks.
    #[track_caller]
    fn soak(&self, line: &str, code: i32) -> String {
        let _ = fs::remove_file(self.0.join("target/ran"));
        let mut xtask = Command::new(env!("CARGO_BIN_EXE_quorate-xtask"));
        xtask.arg("soak").args(line.split_whitespace()).env_remove("CARGO_TARGET_DIR");
        let output = xtask.current_dir(self.0.join("src")).output().expect("it starts");
        let text = String::from_utf8_lossy(&[output.stderr, output.stdout].concat()).into_owned();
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

#[track_caller]
fn assert_contains(output: &str, expected: &str) {
    assert!(output.contains(expected), "expected `{expected}` in: {output}");
}

/// Returns a script that fails once the scripts together have run this many times.
fn failing_from_run(count: usize) -> String {
    format!("[ $(wc -l <target/ran) -lt {count} ]")
}

#[test]
fn without_a_time_each_unit_runs_once_with_a_new_seed_and_no_pass_is_recorded() {
    let toy = Repository::new("round");
    let mut seeds = BTreeSet::new();
    for _ in 0..2 {
        let output = toy.soak("", 0);
        assert_contains(&output, "soak: 4 passed, 0 failed, 0 skipped");
        assert!(!output.contains("slow"), "{output}");
        assert_eq!(toy.ran().0, "abc");
        seeds.extend(toy.ran().1);
    }

    assert_eq!(seeds.len(), 6);
    assert!(!toy.0.join(FAILURES).exists());
}

#[test]
fn units_are_selected_by_name_or_prefix_and_a_wrong_name_gets_a_suggestion() {
    let toy = Repository::new("names");
    assert_contains(&toy.soak("--unit script/c --unit script/a", 0), "soak: 2 passed");
    assert_eq!(toy.ran().0, "ac");
    assert_contains(&toy.soak("--unit script/ --unit script/a", 0), "soak: 3 passed");

    for (typed, meant) in [("scirpt", "script"), ("scr", "script"), ("b", "script/b")] {
        let output = toy.soak(&format!("--unit tests --unit {typed}"), 2);
        assert_contains(&output, &format!("no unit `{typed}`. Did you mean `{meant}`?"));
    }
    assert_contains(&toy.soak("--unit xyz", 2), "no unit `xyz`. `cargo xtask soak --list`");
}

#[test]
fn a_failure_stops_nothing_comes_first_and_stays_until_its_seed_passes() {
    let toy = Repository::new("failure");
    toy.write("scripts/b", "[ $SOAK_SEED != 7 ] || { echo the reason; exit 3; }");
    let output = toy.soak("--unit script --seed 7", 1);
    assert_eq!(toy.ran().0, "abc");
    assert_contains(&output, "the reason exit status: 3");
    assert_eq!(toy.read(FAILURES), "unit\tseed\nscript/b\t7\n");
    assert_contains(&toy.soak("--list", 0), "% fails with seed 7 script/c");

    let (summary, log) = output.split_once(" log: ").expect("the output ends with the log");
    assert!(summary.ends_with("repeat: cargo xtask soak --unit script/b --seed 7"), "{output}");
    assert_eq!(toy.read(log), "the reason\n");

    // Neither another unit nor another seed says anything about the failure.
    toy.soak("--unit script/a", 0);
    assert_contains(&toy.soak("--unit script/b --seed 8", 1), "1 passed, 1 failed");
    assert_eq!(toy.ran().1, ["7", "8"]);
    toy.soak("--unit script/b --seed 7", 1);
    assert_eq!(toy.ran().1, ["7"]);
    assert_eq!(toy.read(FAILURES), "unit\tseed\nscript/b\t7\n");

    toy.write("scripts/b", "");
    assert_contains(&toy.soak("", 0), "is now removed");
    let (letters, seeds) = toy.ran();
    assert!(letters == "babc" && seeds[0] == "7" && seeds[2] != "7", "{letters} {seeds:?}");
    assert_eq!(toy.read(FAILURES), "unit\tseed\n");
}

#[test]
fn a_draw_ends_with_its_time_and_all_recorded_failures_run_even_so() {
    let toy = Repository::new("time");
    assert_contains(&toy.soak("1ns", 0), "soak: 1 passed");
    assert_contains(&toy.soak("0s", 1), "nothing was tested");

    toy.write(FAILURES, "unit\tseed\nscript/c\t5\nscript/c\t6\n").soak("1ns", 0);
    assert_eq!(toy.ran(), ("cc".into(), vec!["5".into(), "6".into()]));
}

#[test]
fn the_printed_seed_repeats_a_draw_and_a_failed_unit_is_not_drawn_again() {
    let toy = Repository::new("draw");
    for letter in ["a", "b", "c"] {
        toy.write(&format!("scripts/{letter}"), &failing_from_run(10));
    }
    let draw = |options: &str| {
        let output = toy.write(FAILURES, "").soak(&format!("1h --unit script {options}"), 1);
        assert_contains(&output, "soak: 9 passed, 3 failed");
        (output, toy.ran())
    };

    let (output, first) = draw("");
    assert_eq!(first.1.iter().collect::<BTreeSet<_>>().len(), 12);
    assert_ne!(draw("").1, first);

    let (_, rest) = output.split_once("add --seed ").expect("the seed is printed");
    let (seed, _) = rest.split_once(' ').expect("more text follows");
    assert_eq!(draw(&format!("--seed {seed}")).1, first);
}

#[test]
fn units_are_drawn_by_weight_and_a_matrix_shares_its_weight() {
    let toy = Repository::new("weights");
    let heavy = "[[unit]]\nname = 'heavy'\nweight = 4\n\
        run = 'echo h $SOAK_SEED >>target/ran; . scripts/a'";
    toy.write(".ci/soak.toml", &format!("{UNITS}{heavy}"));
    assert_eq!(
        toy.soak("--list", 0),
        "script/a 5.556 % script/b 5.556 % script/c 5.556 % tests 16.667 % heavy 66.667 %"
    );
    let two_units = toy.soak("--list --unit script/a --unit tests", 0);
    assert_eq!(two_units, "script/a 50.000 % tests 50.000 %");

    for letter in ["a", "b", "c"] {
        toy.write(&format!("scripts/{letter}"), &failing_from_run(100));
    }
    toy.soak("1h --unit script --unit heavy --seed 1", 1);
    // 80 of 100 are expected. It would be 57 if each part had the weight 1, and 25 without weights.
    let heavy_runs = toy.ran().0[..100].matches('h').count();
    assert!((70..=90).contains(&heavy_runs), "{heavy_runs}");
}

#[test]
fn a_unit_without_its_tools_is_skipped_and_keeps_its_failure() {
    let toy = Repository::new("skip");
    toy.write(".ci/soak.toml", &UNITS.replace("run =", "needs = ['no-such-tool']\nrun ="));
    toy.write(FAILURES, "unit\tseed\nscript/a\t7\n");

    for line in ["", "1ns", "--seed 7"] {
        let output = toy.soak(line, 0);
        assert_contains(&output, "soak: 1 passed, 0 failed, 3 skipped");
        assert_contains(&output, "script/a, script/b, script/c this machine lacks no-such-tool");
    }
    assert_contains(&toy.soak("--deny-skips", 1), "--deny-skips forbids");
    toy.soak("--deny-skips --unit tests", 0);

    assert_contains(&toy.soak("1h --unit script", 1), "nothing was tested");
    assert_eq!(toy.read(FAILURES), "unit\tseed\nscript/a\t7\n");
}

#[test]
fn a_failed_build_is_tried_once_and_fails_its_units_without_recording_seeds() {
    let toy = Repository::new("build");
    let units = UNITS.replace("run =", "build = 'extra'\nrun =");
    toy.write(".ci/soak.toml", &format!("{units}[builds]\nextra = 'echo x 0 >>target/ran; false'"));

    let output = toy.soak("1h --unit script", 1);
    assert_contains(&output, "soak: 0 passed, 3 failed");
    assert_contains(&output, "logs/builds/extra.failed-0.log");
    assert_eq!(toy.ran().0, "x");
    assert!(!toy.0.join(FAILURES).exists());
}

#[test]
fn the_failure_of_a_unit_that_no_longer_exists_is_kept() {
    let toy = Repository::new("renamed");
    toy.write(FAILURES, "unit\tseed\nold\t7\n").write("scripts/a", "false");

    let output = toy.soak("--unit script/a --seed 8", 1);
    assert_contains(&output, "old has failed with seed 7, but that unit no longer exists");
    assert_contains(&output, "give the row the unit's new name");
    assert_eq!(toy.read(FAILURES), "unit\tseed\nold\t7\nscript/a\t8\n");
}

#[test]
fn a_damaged_file_of_failures_is_never_overwritten() {
    let toy = Repository::new("damaged");
    for line in ["<<<<<<< HEAD", "script/b", "script/b\t-1", "script/b\t4000000000", "a\t1\t2"] {
        let text = format!("unit\tseed\nscript/a\t7\n{line}\n");
        assert_contains(&toy.write(FAILURES, &text).soak("", 2), "soak-failures.tsv:3: expected");
        assert_eq!(toy.read(FAILURES), text);
    }

    // If the damage happens during a run, the summary still has the seed.
    toy.write(FAILURES, "").write("scripts/a", &format!("echo ======= >{FAILURES}; false"));
    assert_contains(&toy.soak("--seed 8", 2), "repeat: cargo xtask soak --unit script/a --seed 8");
    assert_eq!(toy.read(FAILURES), "=======\n");
}

#[test]
fn ctrl_c_loses_no_failure_and_invents_none() {
    let toy = Repository::new("interrupt");
    toy.write(FAILURES, "unit\tseed\nscript/a\t1\nscript/c\t2\n").write("scripts/a", "false");
    toy.write("scripts/c", "kill -INT $PPID; sleep 600");
    assert_contains(&toy.soak("", 2), "interrupted during script/c");
    assert_eq!(toy.read(FAILURES), "unit\tseed\nscript/a\t1\nscript/c\t2\n");

    let output = toy.write(FAILURES, "").soak("--seed 7", 2);
    assert_contains(&output, "soak: 1 passed, 1 failed");
    assert_contains(&output, "repeat: cargo xtask soak --unit script/a --seed 7");
    assert_eq!(toy.read(FAILURES), "unit\tseed\nscript/a\t7\n");
}

#[test]
fn shards_divide_the_units() {
    let toy = Repository::new("shards");
    let letters = ["1/2", "2/2"].map(|shard| {
        toy.soak(&format!("--shard {shard}"), 0);
        toy.ran().0
    });
    assert_eq!(letters, ["ac", "b"]);

    for wrong in ["--shard 0/2", "--shard 3/2", "--shard 5/5", "20"] {
        toy.soak(wrong, 2);
    }
}

#[test]
fn a_slow_unit_is_reported_and_passes() {
    let toy = Repository::new("slow");
    toy.write(".ci/soak.toml", &UNITS.replace("slow_seconds = 500", "slow_seconds = 0"));

    let output = toy.soak("--unit script/a", 0);
    assert_contains(&output, "slow script/a is still running");
    assert_contains(&output, "soak: 1 passed, 0 failed");
    assert_contains(&output, "slow script/a took");
    assert_eq!(toy.ran().0, "a");
}

#[test]
#[cfg(target_os = "linux")]
fn a_unit_that_hangs_fails_and_leaves_no_process() {
    let toy = Repository::new("hang");
    let script = "sleep 600 & inside=$!; setsid sleep 600 & echo $inside $! >target/pids; wait";
    toy.write("scripts/a", script);

    // On a busy machine, the unit may be killed before it has started its processes.
    for seconds in [1, 10, 100] {
        let limits = format!("slow_seconds = 0\ntimeout_seconds = {seconds}");
        let units = UNITS.replace("slow_seconds = 500\ntimeout_seconds = 600", &limits);
        let output = toy.write(".ci/soak.toml", &units).soak("--unit script/a --seed 7", 1);
        assert_contains(&output, &format!("did not end within {seconds} s"));
        assert_eq!(toy.read(FAILURES), "unit\tseed\nscript/a\t7\n");

        let pids = fs::read_to_string(toy.0.join("target/pids")).unwrap_or_default();
        if !pids.is_empty() {
            assert!(pids.split_whitespace().all(|pid| !Path::new("/proc").join(pid).exists()));
            return;
        }
    }
    panic!("the unit has never started its processes");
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
    let more = |name| format!("[[unit]]\nname = '{name}'\ntests = 'toy/'\n");
    let units = UNITS.replace("\"toy/\"", "'toy/toy/quick'") + &more("rest") + &more("none");
    let out = toy.write(".ci/soak.toml", &units).write("broken", "").soak("", 1);
    for expected in ["passed tests", "FAILED rest", "test slow ... FAILED", "no test belongs"] {
        assert!(out.contains(expected), "{expected}: {out}");
    }
}

#[test]
fn a_malformed_list_is_refused() {
    let toy = Repository::new("malformed");
    for (right, wrong, error) in [
        ("\"a\"", "'@letters'", "[lists] has no @letters"),
        ("tests =", "wait = 2\ntests =", "unknown field `wait`"),
        ("tests =", "weight = 0\ntests =", "a weight between 0.01 and 100"),
        ("tests =", "weight = nan\ntests =", "a weight between 0.01 and 100"),
        ("\"tests\"", "'script/a'", "two units are called script/a"),
        ("/{letter}\"", "/{letter}{other}\"", "a name has only"),
        ("tests =", "run = 'true'\ntests =", "either `run` or `tests`"),
        ("tests =", "build = 'lab'\ntests =", "[builds] has no lab"),
    ] {
        let out = toy.write(".ci/soak.toml", &UNITS.replace(right, wrong)).soak("--list", 2);
        assert!(out.contains(error), "{wrong}: {out}");
    }
}

/// Returns the names of the units of this project that the options select.
fn units_of_this_project(options: &[&str]) -> Vec<String> {
    let mut xtask = Command::new(env!("CARGO_BIN_EXE_quorate-xtask"));
    let output = xtask.args(["soak", "--list"]).args(options).output().expect("it starts");
    // This also refuses the warning about a recorded failure whose unit no longer exists.
    let errors = String::from_utf8_lossy(&output.stderr);
    assert!(output.status.success() && errors.is_empty(), "{errors}");

    let listed = String::from_utf8_lossy(&output.stdout);
    listed.lines().filter_map(|line| line.split(' ').next()).map(String::from).collect()
}

#[test]
fn the_nightly_workflow_runs_each_unit_once() {
    let workflow = read(".github/workflows/nightly.yml");
    assert_contains(&workflow, "soak --shard ${{ matrix.shard }}/${{ strategy.job-total }}");
    let (_, rest) = workflow.split_once("shard: [").expect("the workflow has shards");
    let (shards, _) = rest.split_once(']').expect("the list ends");
    let shards: Vec<&str> = shards.split(", ").collect();

    let mut covered = Vec::new();
    for shard in &shards {
        covered.extend(units_of_this_project(&["--shard", &format!("{shard}/{}", shards.len())]));
    }

    let mut all = units_of_this_project(&[]);
    all.sort();
    covered.sort();
    assert_eq!(covered, all);
}

/// A test in Rust falls to the unit `others`. Fuzzers and tests of the lab have no such unit.
#[test]
fn every_fuzzer_and_every_test_of_the_lab_has_a_unit() {
    let units = units_of_this_project(&[]);
    for (folder, suffix, prefix) in
        [("fuzz/src/bin", ".rs", "fuzz/"), ("course/lab/tests", ".test.js", "lab/")]
    {
        for file in fs::read_dir(root().join(folder)).expect("the folder exists").flatten() {
            let file = file.file_name().to_string_lossy().into_owned();
            let Some(name) = file.strip_suffix(suffix) else { continue };
            let is_its_unit = |unit: &String| {
                unit.starts_with(prefix) && unit.split('/').any(|part| part == name)
            };
            assert!(units.iter().any(is_its_unit), "add {folder}/{file} to a unit");
        }
    }
}

/// `cargo xtask soak | head` once panicked at its next line of output, and lost the failing seed.
#[test]
fn a_failure_is_recorded_although_nobody_reads_the_output() {
    let repository = Repository::new("closed-output");
    repository.write("scripts/b", "false");
    let (reader, writer) = std::io::pipe().expect("a pipe can be made");
    drop(reader);

    let mut xtask = Command::new(env!("CARGO_BIN_EXE_quorate-xtask"));
    xtask.args(["soak", "--unit", "script", "--seed", "4"]).env_remove("CARGO_TARGET_DIR");
    let output = xtask.current_dir(&repository.0).stdout(writer).output().expect("it starts");

    assert_eq!(output.status.code(), Some(1), "{}", String::from_utf8_lossy(&output.stderr));
    assert_eq!(repository.read(FAILURES), "unit\tseed\nscript/b\t4\n");
}
