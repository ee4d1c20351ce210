//! A counterexample leaves Quorate as lines, which the kit for Python plays (decision 0083). The
//! other kits get the same files in `examples/libraries/kits`.

use std::path::{Path, PathBuf};
use std::process::Command;

use crate::program::{ProgramOutput, assert_rejected, quorate, run_args, split, temp_folder};

const KIT: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../../../examples/libraries/python");
const FOLDER: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/suite/libraries");

/// Returns the file of an adapter that is named with its argument, and that argument.
fn adapter(name: &str) -> [String; 2] {
    let (file, variant) = name.split_once(' ').unwrap_or((name, "none"));
    let folder = if file == "election_node" { KIT } else { FOLDER };
    [format!("{folder}/{file}.py"), variant.into()]
}

/// Asks a question, and saves its run. Returns the answer and the file.
fn save(line: &str, name: &str) -> (ProgramOutput, PathBuf) {
    let folder = format!("lines {name} {line}").replace(|c: char| !c.is_alphanumeric(), "-");
    let (path, [file, variant]) = (temp_folder(&folder).join("run.lines"), adapter(name));
    let node = format!("env 'PYTHONPATH={KIT}' python3 -B -S '{file}' {variant}");
    let options = ["--node".into(), node, "--trace".into(), path.display().to_string()];
    (run_args(&[split(line), options.into()].concat()), path)
}

/// Plays a file without Quorate, and returns the last line of the output.
fn play(path: &Path, name: &str) -> String {
    let mut python = Command::new("python3");
    python.env("PYTHONPATH", KIT).args(["-B", "-S", &format!("{FOLDER}/play.py")]);
    let output = python.arg(path).args(adapter(name)).output().expect("python3 runs");
    let text = String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned();
    text.lines().last().unwrap_or_default().into()
}

/// Asserts that a saved run violates a requirement, and returns its file.
#[track_caller]
fn assert_fails(line: &str, name: &str, requirement: &str) -> PathBuf {
    let (output, path) = save(line, name);
    let violated = format!("violated: {requirement}");
    assert!(output.out.starts_with(&violated), "{output:#?}");
    let played = play(&path, name);
    assert!(played.starts_with("AssertionError") && played.contains(&violated), "{played}");
    path
}

#[test]
#[ignore = "needs python3"]
fn a_saved_panic_or_stuck_run_fails_until_the_repair() {
    for (line, flaw, requirement) in [
        ("check --guided 1", "small_log panics", "no-panic"),
        ("check --guided 3 --require progress", "small_log mute", "progress"),
    ] {
        let played = play(&assert_fails(line, flaw, requirement), "small_log none");
        assert!(played.starts_with("played"), "{played}");
    }
}

#[test]
#[ignore = "needs python3"]
fn a_saved_hold_ends_on_the_clock_of_its_holder() {
    for (line, flaw) in [
        ("check", "timed_lease arrival"),
        ("check --clocks drift=5%,skew=any --budget 10m", "timed_lease tight"),
    ] {
        let played = play(&assert_fails(line, flaw, "mutual-exclusion"), "timed_lease right");
        assert!(played.starts_with("played"), "{played}");
    }
}

#[test]
#[ignore = "needs python3"]
fn a_saved_run_has_restarts_and_twins() {
    assert_fails("check", "election_node", "agreement");
    // This run has a crash within a step.
    assert_fails("check --max-timeouts 3 --max-crashes 1", "election_node", "agreement");
    let twins = assert_fails("check --faults byzantine -n 3 -f 1", "election_node", "agreement");
    assert!(std::fs::read_to_string(twins).is_ok_and(|text| text.contains("\ntraitor ")));
}

#[test]
#[ignore = "needs python3"]
fn a_run_that_holds_is_played_to_its_end() {
    let line = "run --clocks skew=any --crash p1@300ms --restart p1@450ms";
    let (output, path) = save(line, "timed_lease forgets");
    assert_eq!(output.code, 0, "{output:#?}");

    let text = std::fs::read_to_string(&path).expect("it was written");
    let events = text.lines().filter(|line| *line == ".").count();
    assert!(text.contains("Infinity") && text.contains("holds job"), "{text}");
    assert_eq!(play(&path, "timed_lease forgets"), format!("played {events}"));
}

#[test]
#[ignore = "needs python3"]
fn the_listing_shows_what_each_step_stores() {
    let (output, path) = save("check", "election_node");
    assert!(output.out.contains("· p1 stores 2\n"), "{output:#?}");
    assert_rejected(&run_args(&["replay", &path.display().to_string()]), 3, "lines are no trace");
}

#[test]
fn only_a_library_has_lines() {
    assert_rejected(&quorate("run paxos --trace run.lines"), 2, "paxos has no adapter");
}

/// It was killed, so no tool for coverage could write its counts.
#[test]
#[ignore = "needs python3"]
fn an_adapter_ends_by_itself_after_a_check() {
    let mark = temp_folder("adapter-ends").join("ended");
    let node =
        format!("sh -c \"python3 -B '{KIT}/election_node.py' && touch '{}'\"", mark.display());
    let output = run_args(&["run", "--node", &node]);
    assert!(output.code == 0 && mark.exists(), "{output:#?}");
}
