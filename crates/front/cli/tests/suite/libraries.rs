//! Small libraries, some with a flaw that once got a clean verdict (decision 0071), and
//! leases, which need clocks (decision 0081).

use quorate_seeds::size;

use crate::program::{ProgramOutput, assert_rejected, run_args, split, temp_folder};

/// Asks about an adapter in the folder `libraries`, which is named with its argument.
pub(crate) fn ask(line: &str, adapter: &str) -> ProgramOutput {
    let (file, flaw) = adapter.split_once(' ').unwrap_or((adapter, ""));
    let root = env!("CARGO_MANIFEST_DIR");
    let node = format!(
        "env 'PYTHONPATH={root}/../../../examples/libraries/python' python3 -B -S \
        '{root}/tests/suite/libraries/{file}.py' {flaw}"
    );
    run_args(&[split(line), vec!["--node".into(), node]].concat())
}

#[track_caller]
pub(crate) fn assert_answer(output: &ProgramOutput, code: i32, start: &str, part: &str) {
    let is_expected = output.out.starts_with(start) && output.out.contains(part);
    assert!(output.code == code && is_expected, "{output:#?}");
}

/// Asserts a violation of liveness, whose saved run fails again, and holds for the repair.
#[track_caller]
pub(crate) fn assert_stuck(requirement: &str, (adapter, repair): (&str, &str), shown: &str) {
    let folder = temp_folder(&adapter.replace(' ', "-"));
    let (file, start) = (folder.join("run.toml"), format!("violated: {requirement}"));
    let file = file.display();

    let check = format!("check --require {requirement} --guided 3 --trace '{file}'");
    assert_answer(&ask(&check, adapter), 12, &start, shown);
    assert_answer(&ask(&format!("run '{file}'"), adapter), 12, &start, shown);
    assert_answer(&ask(&format!("run '{file}'"), repair), 0, "holds", "");
}

/// The answer was `no-violation` with exit code 0, so a nightly job stayed green.
#[test]
#[ignore = "needs python3"]
fn a_panic_fails_every_question() {
    let trace = temp_folder("library-panic").join("run.jsonl").display().to_string();
    for line in ["check --guided 1", "check --guided 1 --require agreement", "sweep"] {
        let found = ask(&format!("{line} --trace '{trace}'"), "small_log panics");
        assert_answer(&found, 10, "violated: no-panic", "a gap in the log");
        assert!(found.out.contains("It found no wrong answer"), "{found:#?}");
    }

    let replay = format!("replay '{trace}'");
    assert_answer(&ask(&replay, "small_log panics"), 0, "violated: no-panic", "");
    assert_answer(&ask(&replay, "small_log none"), 0, "holds", "");
}

#[test]
#[ignore = "needs python3"]
fn a_panic_does_not_hide_a_wrong_answer() {
    let found = ask("check --guided 3", "small_log splits");
    assert_answer(&found, 10, "violated: agreement", "a gap in the log");
}

/// Only commands were made after the faults, so no other kind of call could be missed.
#[test]
#[ignore = "needs python3"]
fn each_kind_of_call_that_has_succeeded_must_succeed_again() {
    assert_stuck("progress", ("small_log mute", "small_log none"), "no call read succeeds");

    let jammed = ask("check --guided 3", "small_log jammed");
    assert_answer(&jammed, 12, "violated: progress", "no call flush succeeds");
}

/// The new commands carried the forgotten one along, so the group seemed to recover.
#[test]
#[ignore = "needs python3"]
fn an_old_command_must_be_finished_without_a_new_one() {
    assert_stuck("progress", ("small_log lazy", "small_log snapshots"), "but never at");
}

/// Views were only compared with each other, and all were wrong in the same way.
#[test]
#[ignore = "needs python3"]
fn a_view_must_name_just_the_nodes_that_are_up() {
    let blind = ask("check --require converges --guided 10", "blind_detector");
    assert_answer(&blind, 12, "violated: converges", "is down for good");

    assert_stuck("converges", ("detector blind", "detector none"), "is down for good");

    let shunned = ask("check --guided 1", "detector shuns");
    assert_answer(&shunned, 12, "violated: converges", "but p2 is up");
}

#[test]
#[ignore = "needs python3"]
fn a_leader_must_be_up() {
    let found = ask("check --guided 10", "detector leader");
    assert_answer(&found, 12, "violated: converges", "p0 is down for good");
}

/// All nodes said `now leader -` for ever. Their views were equal, so `converges` passed.
#[test]
#[ignore = "needs python3"]
fn a_majority_must_elect_a_leader() {
    let found = ask("check --guided 10", "detector leaderless");
    assert_answer(&found, 12, "violated: converges", "a majority is up");
}

#[test]
#[ignore = "needs python3"]
fn a_view_that_cannot_be_compared_gets_no_verdict() {
    for adapter in ["detector numbered", "detector wrapped"] {
        let output = ask("check --guided 1", adapter);
        assert_rejected(&output, 3, adapter);
        assert!(output.err.contains("as in `now alive p0 p2`"), "{output:#?}");
    }
}

/// Each node was excused as removed, because the others had evicted it, so nothing was compared.
#[test]
#[ignore = "needs python3"]
fn a_group_that_splits_for_good_does_not_converge() {
    assert_answer(&ask("check --guided 5", "detector evicts"), 12, "violated: converges", "");
}

/// Only the first boot decided whether `converges` was judged, and the answer did not say so.
#[test]
#[ignore = "needs python3"]
fn a_view_that_is_first_stated_after_the_boot_is_judged() {
    let found = ask("check --guided 5", "detector late");
    assert_answer(&found, 12, "violated: converges", "is down for good");
}

fn assert_no_alarm(adapters: [&str; 2], short_share: u64) {
    let (share, seed) = (quorate_seeds::size(short_share, 40), quorate_seeds::seed(1));
    for adapter in adapters {
        let output = ask(&format!("check --guided {share} --seed {seed} -v"), adapter);
        assert_answer(&output, 0, "no-violation", "cluster recovered");
    }
}

#[test]
#[ignore = "needs python3"]
fn right_logs_raise_no_alarm() {
    assert_no_alarm(["small_log none", "small_log snapshots"], 3);
}

/// A follower that got a command within a snapshot was taken for one that had missed it.
#[test]
#[ignore = "needs python3"]
fn a_log_without_indexes_is_told_that_old_commands_are_not_followed() {
    let output = ask("check --guided 2 --require progress -v", "small_log unindexed");
    assert_answer(&output, 0, "no-violation", "a line `reach`");
}

#[test]
#[ignore = "needs python3"]
fn right_detectors_raise_no_alarm() {
    assert_no_alarm(["detector none", "detector slow"], 10);
}

#[test]
#[ignore = "needs python3"]
fn right_crdts_raise_no_alarm() {
    assert_no_alarm(["crdt set", "crdt register"], 3);
}

/// The assumption that hides this bug was shown only with `-v`.
#[test]
#[ignore = "needs python3"]
fn a_vote_that_is_sent_before_it_is_saved_is_found_or_named_as_assumed() {
    assert_answer(&ask("check", "votes task"), 10, "violated: agreement", "leader/");

    assert_answer(&ask("check --guided 2", "votes"), 0, "no-violation", "before it sends");
    let without_restarts = ask("check --guided 2 --assume crash-stop -v", "votes");
    assert_answer(&without_restarts, 0, "no-violation", "Assumed");
    assert!(!without_restarts.out.contains("before it sends"), "{without_restarts:#?}");
}

#[test]
#[ignore = "needs python3"]
fn a_lease_that_counts_ticks_is_judged_with_clocks_that_keep_step() {
    let found = ask("check --timing partial", "lease");
    assert_answer(&found, 10, "violated: agreement", "holder/");
    assert_answer(&ask("check --timing partial --guided 5", "lease right"), 0, "no-violation", "");
}

#[test]
#[ignore = "needs python3"]
fn a_lease_that_fails_because_clocks_run_apart_is_told_of_partial_synchrony() {
    assert_answer(&ask("check --guided 10", "lease right"), 10, "violated", "--timing partial");
}

#[test]
#[ignore = "needs python3"]
fn a_late_grant_is_saved_replayed_and_tried_on_a_repair() {
    let folder = temp_folder("library-lease");
    for (file, again, code) in [("run.jsonl", "replay", 0), ("run.toml", "run", 10)] {
        let file = folder.join(file).display().to_string();
        let found = ask(&format!("check --trace '{file}'"), "timed_lease arrival");
        assert_answer(&found, 10, "violated: mutual-exclusion", "still holds it");
        assert_eq!(found.out.matches("call lock").count(), 2, "{found:#?}");

        let again = format!("{again} '{file}'");
        assert_answer(&ask(&again, "timed_lease arrival"), code, "violated: mutual-exclusion", "");
        assert!(!ask(&again, "timed_lease right").out.starts_with("violated"));
    }
}

/// Asserts that a variant of the lease holds with the first options, and fails with the second.
#[track_caller]
fn assert_threshold(variant: &str, safe: &str, unsafe_options: &str) {
    let adapter = format!("timed_lease {variant}");
    let clean = ask(&format!("check --guided {} {safe}", size(3, 100)), &adapter);
    assert_answer(&clean, 0, "no-violation", "mutual-exclusion");
    let found = ask(&format!("check {unsafe_options} --budget 10m"), &adapter);
    assert_answer(&found, 10, "violated: mutual-exclusion", "");
}

#[test]
#[ignore = "needs python3"]
fn a_lease_with_a_margin_fails_just_above_its_drift() {
    let above = format!("--clocks drift={}ppm", size(120_000, 102_000));
    assert_threshold("right", "--clocks drift=10%,pause=any,skew=any", &above);
}

#[test]
#[ignore = "needs python3"]
fn a_pause_does_not_prolong_a_hold_that_names_its_end() {
    assert_threshold("tight", "--clocks pause=any,skew=any", "--clocks drift=1%");
}

#[test]
#[ignore = "needs python3"]
fn a_pause_prolongs_a_hold_that_a_timer_ends() {
    let above = format!("--clocks pause={}ms", size(250, 210));
    assert_threshold("timer", "--clocks pause=200ms", &above);
}

#[test]
#[ignore = "needs python3"]
fn a_stamp_of_another_clock_fails_with_skew() {
    let above = format!("--clocks skew={}ms", size(250, 210));
    assert_threshold("stamp", "--clocks skew=200ms", &above);
}

#[test]
#[ignore = "needs python3"]
fn a_lease_from_the_arrival_needs_a_bound_on_delays() {
    assert_threshold("arrival", "--timing synchronous", "--timing synchronous --clocks pause=1s");
}

#[test]
#[ignore = "needs python3"]
fn a_crash_ends_a_hold() {
    let clean = ask(&format!("check --guided {}", size(8, 100)), "timed_lease forgets");
    assert_answer(&clean, 0, "no-violation", "mutual-exclusion");
}

#[test]
#[ignore = "needs python3"]
fn what_random_runs_with_clocks_cannot_honour_is_refused() {
    for options in ["--max-timeouts 1", "--set recovery=0", "--faults byzantine"] {
        assert_rejected(&ask(&format!("check {options}"), "timed_lease right"), 2, options);
    }
    for options in ["--clocks drift=1%", "--require mutual-exclusion"] {
        assert_rejected(&ask(&format!("check {options}"), "small_log none"), 2, options);
    }
}

/// The search gave up without saying so, and the check then filled its budget for ever.
#[test]
#[ignore = "needs python3"]
fn an_adapter_with_a_clock_that_fails_ends_a_check_with_a_budget() {
    let output = ask("check --budget 60s", "timed_lease broken");
    assert!(output.code == 3 && output.err.contains("noon"), "{output:#?}");
}
