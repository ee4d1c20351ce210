//! `--node`, with the adapters of `adapter.py`.

use quorate_seeds::size;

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

#[test]
#[ignore = "needs python3"]
fn a_clean_verdict_is_short_and_names_the_assumptions_on_the_adapter() {
    let clean = ask("check --guided 1", "members");
    assert_begins(&clean, 0, "no-violation");

    // It has more than six lines, because each of them can change the reader's decision.
    let starts = [
        "model",
        "tested",
        "not tested",
        "Assumed: the adapter",
        "nothing",
        "Never seen",
        "Add -v",
    ];
    let lines = Vec::from_iter(clean.out.lines().skip(1).map(str::trim_start));
    assert_eq!(lines.len(), starts.len(), "{clean:#?}");
    assert!(lines.iter().zip(starts).all(|(line, start)| line.starts_with(start)), "{clean:#?}");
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
    let kinds = [
        ("lossy", "ac ba aa"),
        ("lossy no-duplicates", "ac ba"),
        ("tcp", "ac"),
        ("fifo-lossy", "ac"),
        ("reliable", "ac ba"),
        ("reliable fifo", ""),
    ];
    for (links, possible) in kinds.into_iter().step_by(size(5, 1)) {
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
    for line in [format!("replay {trace} -q"), format!("run {scenario}")] {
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
        ("task tick", "each timer once, and each task"),
        ("task write 5", "no duration"),
        ("unsynced", "is missing"),
        ("members", "leaves the line out"),
        ("members 0 3", "numbered from 0"),
        ("members 0 0", "each member once"),
        ("now key", "an empty value as -"),
        ("done 1", "no call has had that id"),
        ("error no disk", "reports an error: no disk"),
    ] {
        let output = ask("check", &format!("fails '{line}'"));
        assert_fails(&output, 3, why);
        assert!(output.err.ends_with(" 3 -\n    timer tick\n"), "{output:#?}");
    }
    assert_fails(&ask("check", "links udp"), 3, "take lossy");
    for (line, why) in [
        ("calls remove:node", "as NAME:member"),
        ("calls put put", "each call once"),
        ("joins maybe", "yes or no"),
        ("durations roughly", "take exact"),
    ] {
        assert_fails(&ask("check", &format!("greets '{line}'")), 3, why);
    }
    assert_fails(&quorate("check --node no-such-program"), 3, "cannot be started");
    assert_fails(&quorate("check --node cat"), 3, "answer hello with");
}

/// One field differs only the first time, so no repetition shows the first answer again.
#[test]
#[ignore = "needs python3"]
fn both_answers_of_an_adapter_that_is_not_deterministic_are_shown() {
    let node = format!("python3 -S '{}/tests/suite/unset_field.py'", env!("CARGO_MANIFEST_DIR"));
    let output = run_args(&["check", "--guided", "2", "--node", &node].map(String::from));
    for part in ["memory that is never set", "Refuse term 2 hint 1\n", "Refuse term 2 hint 0\n"] {
        assert_fails(&output, 3, part);
    }
}

#[test]
#[ignore = "needs python3"]
fn a_task_can_be_slow_and_is_no_timeout() {
    for check in [CHECKS[0], "check -n 2 --max-timeouts 0"] {
        assert_begins(&ask(check, "tasks"), 10, "violated: agreement");
    }
}

#[test]
#[ignore = "needs python3"]
fn a_crash_leaves_what_was_synced_or_any_of_what_was_not() {
    let trace = temp_folder("adapter-unsynced").join("run.jsonl").display().to_string();
    for check in CHECKS {
        for disk in ["synced", "torn", "whole"] {
            let story = format!("unsynced {disk}");
            assert_begins(&ask(&format!("{check} --trace {trace}"), &story), 10, "violated");
            assert_begins(&ask(&format!("replay {trace}"), &story), 0, "violated");
        }
        assert_eq!(ask(check, "unsynced other").code, 0);
    }
}

#[test]
#[ignore = "needs python3"]
fn a_call_names_a_member_and_a_node_joins_later() {
    for check in CHECKS {
        let found = ask(&format!("{check} --set joiners=1"), "members");
        assert!(found.code == 10 && found.out.contains("call remove:p1"), "{found:#?}");
        let clean = ask(&format!("{check} -v"), "members");
        assert!(clean.code == 0 && clean.out.contains("effect of the call add."), "{clean:#?}");
    }
}

#[test]
#[ignore = "needs python3"]
fn a_group_that_is_stuck_is_saved_and_tried_on_a_repair() {
    let folder = temp_folder("adapter-progress");
    let [trace, scenario] =
        ["run.jsonl", "run.toml"].map(|it| folder.join(it).display().to_string());
    let stories = [
        ("progress primary", "progress", "crash", "progress", "no node applies a new command"),
        ("progress gaps", "progress primary", "none", "progress", "but never at"),
        ("gossip once", "gossip", "crash", "converges", "says highest ="),
    ];
    for (story, repair, faults, requirement, shown) in stories.into_iter().take(size(1, 3)) {
        let (start, check) =
            (format!("violated: {requirement}"), &format!("check --guided 3 --faults {faults}"));
        for file in [&trace, &scenario] {
            let found = ask(&format!("{check} --trace {file}"), story);
            assert_begins(&found, 12, &start);
            assert!(found.out.contains(shown) && found.out.contains("this repeats"), "{found:#?}");
        }
        assert_begins(&ask(&format!("run {scenario}"), story), 12, &start);
        assert_begins(&ask(&format!("run {scenario}"), repair), 0, "holds");
        assert_begins(&ask(&format!("replay {trace}"), story), 0, &start);
        assert_begins(&ask(&format!("replay {trace}"), repair), 0, "holds");
        let repaired = ask(&format!("{check} -v"), repair);
        assert!(repaired.code == 0 && repaired.out.contains("cluster recovered"), "{repaired:#?}");
    }
}

#[test]
#[ignore = "needs python3"]
fn liveness_that_nothing_has_exercised_is_not_tested() {
    assert_begins(&ask("check --guided 1 --require converges", "reads p0"), 20, "not-tested");
    assert_rejected(&ask("check --require progress", "rounds"), 2, "progress without calls");

    // An adapter that never says `done` may only lack that line.
    let output = ask("check --guided 1 --require progress", "idle");
    assert_begins(&output, 20, "not-tested: progress");
    assert!(output.out.contains("a line `done`"), "{output:#?}");

    // A panic once excused a run from making progress.
    let output = ask("check --guided 1 --require progress", "idle panics");
    assert_begins(&output, 10, "violated: no-panic");
}

#[test]
#[ignore = "needs python3"]
fn endless_messages_leave_progress_open() {
    let output = ask("check --guided 1", "idle chatters");
    assert_begins(&output, 20, "inconclusive");
    assert!(output.out.contains("works again"), "{output:#?}");
}

#[test]
#[ignore = "needs python3"]
fn clients_call_until_the_bound_however_many_timeouts_that_takes() {
    assert_begins(&ask("check -n 2 -f 0 --guided 1 --require progress", "late"), 0, "no-violation");
}

#[test]
#[ignore = "needs python3"]
fn views_converge_only_if_they_stay_equal_and_only_members_need_one() {
    assert_begins(&ask("check --guided 1", "flaps"), 12, "violated: converges");
    let joining = "check --guided 1 --faults none --set joiners=1 --require converges";
    assert_begins(&ask(joining, "outsider"), 0, "no-violation");
}

#[test]
#[ignore = "needs python3"]
fn a_group_may_have_one_node() {
    assert_begins(&ask("check -n 1 --guided 1", "unsynced other"), 0, "no-violation");
}

#[test]
#[ignore = "needs python3"]
fn exact_durations_count_under_synchrony() {
    assert_begins(&ask(CHECKS[0], "watchdog"), 10, "violated: agreement");
    let timely = format!("{} --timing synchronous --faults none --links reliable", CHECKS[0]);
    let clean = ask(&format!("{timely} -v"), "watchdog");
    assert_begins(&clean, 0, "no-violation");
    assert!(clean.out.contains("Each run ends 400 ms after"), "{clean:#?}");
    // The runs are long enough for the timers of all nodes, and the one that is shown keeps to
    // them.
    let found = ask(&timely, "silent");
    assert_begins(&found, 10, "violated: agreement");
    assert!(!found.out.contains("breaks the bounds"), "{found:#?}");
}

#[test]
#[ignore = "needs python3"]
fn twins_break_a_broadcast_only_beyond_its_bound() {
    let trace = temp_folder("adapter-twins").join("run.jsonl").display().to_string();
    let within = ask("check --faults byzantine --guided 3 -v", "echoes");
    assert_begins(&within, 0, "no-violation");
    assert!(
        within.out.contains("n = 4, f = 1") && within.out.contains("two copies"),
        "{within:#?}"
    );
    let beyond = ask(&format!("check --faults byzantine -n 4 -f 2 --trace {trace}"), "echoes");
    assert_begins(&beyond, 10, "violated: agreement");
    assert_begins(&ask(&format!("replay {trace}"), "echoes"), 0, "violated: agreement");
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
        "--faults omission",
        "--faults byzantine --max-timeouts 1",
        "--faults byzantine -n 16",
        "--require progress --max-timeouts 1",
        "--set joiners=1",
        "--timing synchronous",
        "--traitor p1",
        "--timing partial",
        "--max-flips 1",
        "--values 3",
        "--all-sizes",
        "--allow lossy-disks",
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
