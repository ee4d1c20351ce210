//! `--node`, with the adapters of `adapter.py`.

use crate::program::{
    ProgramOutput, assert_rejected, quorate, run_args, run_printed, split, temp_folder,
};

/// A guided search, and one of every run.
const CHECKS: [&str; 2] = ["check -n 2 --guided 1", "check -n 2 --max-timeouts 1 --set each=1"];

fn ask(line: &str, story: &str) -> ProgramOutput {
    let node =
        format!("python3 -S '{}/tests/suite/adapter.py' {story}", env!("CARGO_MANIFEST_DIR"));
    run_args(&[split(line), vec!["--node".into(), node]].concat())
}

#[track_caller]
fn assert_begins(output: &ProgramOutput, code: i32, start: &str) {
    assert!(output.code == code && output.out.starts_with(start), "{output:#?}");
}

#[track_caller]
fn assert_fails(output: &ProgramOutput, code: i32, part: &str) {
    assert_rejected(output, code, part);
    assert!(output.err.contains(part), "{part}: {output:#?}");
}

#[test]
#[ignore = "needs python3"]
fn each_kind_of_links_has_its_faults_and_no_others() {
    // The letters show a gap, another order, and a duplicate.
    for (links, possible) in [
        ("lossy", "ac ba aa"),
        ("lossy no-duplicates", "ac ba"),
        ("tcp", "ac"),
        ("fifo-lossy", "ac"),
        ("reliable", "ac ba"),
        ("reliable fifo", ""),
    ] {
        for (letters, check) in
            ["ac", "ba", "aa"].into_iter().flat_map(|it| CHECKS.map(|check| (it, check)))
        {
            let output = ask(check, &format!("links '{links}' {letters}"));
            let code = if possible.contains(letters) { 10 } else { 0 };
            assert_eq!(output.code, code, "{links}, {letters}: {output:#?}");
        }
    }
    let worse = ask("check --links lossy", "links tcp ba");
    assert!(worse.code == 10 && worse.out.contains("assumes better links"), "{worse:#?}");
}

#[test]
#[ignore = "needs python3"]
fn a_stale_read_is_saved_drawn_and_tried_on_a_repair() {
    let folder = temp_folder("adapter-reads");
    let [trace, scenario, svg] =
        ["run.jsonl", "run.toml", "run.svg"].map(|it| folder.join(it).display().to_string());
    for line in CHECKS.into_iter().chain(["sweep -n 2"]) {
        let found = ask(&format!("{line} --trace {trace} --svg {svg}"), "reads anyone");
        assert_begins(&found, 10, "violated: fresh-reads (library reads, n = 2");
        assert!(
            found.out.contains("○   call read 2\n") && !found.out.contains("   3  "),
            "{}",
            found.out
        );
        assert!(std::fs::read_to_string(&svg).is_ok_and(|it| it.contains("read 2 ends at 0")));
        let again = found.line("reproduce: ").expect("a violation has its command");
        assert_begins(&run_printed(&format!("{again} --trace {scenario}")), 10, "violated");
        assert_begins(&ask(&format!("run {scenario}"), "reads anyone"), 10, "violated");
        assert_begins(&ask(&format!("replay {trace}"), "reads anyone"), 0, "violated");
        // The repaired library leaves that read unanswered, so this run tests nothing.
        assert_begins(&ask(&format!("replay {trace}"), "reads p0"), 20, "not-tested");
        assert_eq!(ask(line, "reads p0").code, 0);
    }
    for line in [format!("replay {trace}"), format!("run {scenario}")] {
        assert_fails(&quorate(&line), 3, "name its adapter with --node");
    }
}

/// The engines repeat a request if a crash has interrupted it. That once gave a false violation.
#[test]
#[ignore = "needs python3"]
fn no_call_comes_twice() {
    assert_begins(&ask(CHECKS[1], "ids"), 0, "proved within bounds: agreement");
    assert_begins(&ask("sweep -n 2", "ids"), 0, "no-violation");
}

#[test]
#[ignore = "needs python3"]
fn the_last_round_binds_every_method() {
    for line in ["check --guided 1", "check --max-timeouts any", "sweep", "run"] {
        let codes = [2, 3].map(|last| ask(&format!("{line} --rounds {last}"), "rounds").code);
        assert_eq!(codes, [0, 10], "{line}");
    }
}

#[test]
#[ignore = "needs python3"]
fn an_adapter_that_contradicts_itself_gets_no_verdict() {
    for line in CHECKS.into_iter().chain(["sweep", "run"]) {
        assert_fails(&ask(line, "fails dies"), 3, "has ended (exit status: 7)");
        assert_fails(&ask(line, "fails clock"), 3, "is not deterministic");
        assert_fails(&ask(line, "process"), 3, "is not deterministic");
    }
    for check in CHECKS {
        assert_fails(&ask(check, "counter"), 3, "omits something from its `state`");
    }
}

#[test]
#[ignore = "needs python3"]
fn each_wrong_line_is_named_with_its_events() {
    for (line, why) in [
        ("debug: here", "log to standard error"),
        ("send 3 x", "numbered from 0"),
        ("send 1", "is missing"),
        ("timer tick 5", "each timer once"),
        ("timer other 0", "at least 1 ms"),
        ("round -1", "whole number"),
        ("state x", "only one such line"),
        ("agree key", "is missing"),
        ("agree key a\tb", "control characters"),
        ("begin 1", "in the answer to its call"),
        ("end 1 0", "`begin 1`"),
        ("error no disk", "reports an error: no disk"),
    ] {
        let output = ask("check", &format!("fails '{line}'"));
        assert_fails(&output, 3, why);
        assert!(output.err.ends_with(" 3 -\n    timer tick\n"), "{output:#?}");
    }
    assert_fails(&ask("check", "links udp"), 3, "take lossy");
    assert_fails(&quorate("check --node no-such-program"), 3, "cannot be started");
    assert_fails(&quorate("check --node cat"), 3, "answer hello with");
}

#[test]
#[ignore = "slow: it waits for ten seconds; needs python3"]
fn an_adapter_that_hangs_is_killed() {
    assert_fails(&ask("check", "fails hangs"), 3, "has not answered in 10s");
}

#[test]
#[ignore = "needs python3"]
fn what_a_library_cannot_honour_is_refused() {
    for options in [
        "paxos",
        "-n 17",
        "--faults byzantine",
        "--traitor p1",
        "--timing partial",
        "--max-flips 1",
        "--values 3",
        "--all-sizes",
        "--lossy-disks",
        "--require termination",
        "--set calls=get",
        "--set other=1",
        // With a budget, the passes over such a question once had no end.
        "--set other=1 --budget 1s",
        "--names A,B,C",
        "--guided 1 --max-timeouts 1",
    ] {
        assert_rejected(&ask(&format!("check {options}"), "reads p0"), 2, options);
    }
}
