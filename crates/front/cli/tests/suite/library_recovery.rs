//! The time that a library has to recover, also with clocks, and nodes that stop on purpose
//! (decision 0086).

use quorate_seeds::{seed, size};

use crate::libraries::{ask, assert_answer, assert_stuck};
use crate::program::temp_folder;

#[track_caller]
fn assert_recovers(options: &str, adapter: &str) {
    let line = format!("check {options} --guided {} --seed {} -v", size(3, 30), seed(1));
    let output = ask(&line, adapter);
    assert_answer(&output, 0, "no-violation", "cluster recovered");
}

/// Liveness was not judged with clocks, and the verdict did not say so.
#[test]
#[ignore = "needs python3"]
fn a_lease_that_never_expires_is_stuck() {
    for adapter in ["election wedges", "timed_lease wedges"] {
        let found = ask("check --guided 5", adapter);
        assert_answer(&found, 12, "violated: progress", "no node ever takes job again");
    }
}

#[test]
#[ignore = "needs python3"]
fn a_stuck_run_with_clocks_is_saved_and_tried_on_a_repair() {
    assert_stuck("progress", ("election wedges", "election"), "no node ever takes job again");
}

/// Without a lease, a lock stays taken when its holder crashes, and is meant to.
#[test]
#[ignore = "needs python3"]
fn a_lock_without_a_lease_must_be_taken_again_only_on_request() {
    let plain = ask("check --guided 3 -v", "quorum_lock saves");
    assert_answer(&plain, 0, "no-violation", "Progress was not checked");

    let asked = ask("check --guided 3 --require progress", "quorum_lock saves");
    assert_answer(&asked, 12, "violated: progress", "no node");
}

/// The bound was 50 timeouts for each node, which this detector had used up after 10 s.
#[test]
#[ignore = "needs python3"]
fn a_detector_that_beats_often_and_waits_long_converges() {
    assert_recovers("--require converges", "damped_detector 30");
    assert_recovers("--require converges", "damped_detector 30 clock");
}

#[test]
#[ignore = "needs python3"]
fn a_detector_that_never_forgives_is_stuck() {
    let found = ask("check --guided 3 --require converges", "damped_detector 100000");
    assert_answer(&found, 12, "violated: converges", "at least 120 s to recover");
}

/// A library with a clock need not be a lock, so its replay must not ask for a holder.
#[test]
#[ignore = "needs python3"]
fn views_are_judged_with_clocks() {
    let trace = temp_folder("library-views").join("run.jsonl").display().to_string();
    let (blind, repair) = ("damped_detector 0 clock", "damped_detector 1 clock");
    let found = ask(&format!("check --guided 3 --set recovery=10 --trace '{trace}'"), blind);
    assert_answer(&found, 12, "violated: converges", "is down for good");

    let replay = format!("replay '{trace}'");
    assert_answer(&ask(&replay, blind), 0, "violated: converges", "is down for good");
    assert_answer(&ask(&replay, repair), 0, "holds", "");
}

#[test]
#[ignore = "needs python3"]
fn a_library_that_needs_longer_is_told_how_to_get_more_time() {
    let found = ask("check --guided 3", "election lingers=200");
    assert_answer(&found, 12, "violated: progress", "--set recovery=600");
    assert_recovers("--set recovery=600", "election lingers=200");
}

/// Such a run has not had its time, so it shows neither a bug nor a recovery.
#[test]
#[ignore = "slow: its runs have more than 100,000 events"]
fn a_stuck_run_that_is_cut_off_is_inconclusive() {
    for adapter in ["damped_detector 0", "damped_detector 0 clock"] {
        let output = ask("check --guided 30 --require converges --set recovery=86400", adapter);
        assert_answer(&output, 20, "inconclusive", "still stuck");
    }
}

/// An exit could only be reported as a panic.
#[test]
#[ignore = "needs python3"]
fn a_client_may_give_up_when_it_has_lost_its_lease() {
    assert_recovers("", "election exits");
    assert_recovers("", "election quits");
}

#[test]
#[ignore = "needs python3"]
fn a_stop_on_purpose_hides_no_bug() {
    let found = ask("check", "election exits from-answer");
    assert_answer(&found, 10, "violated: mutual-exclusion", "");
    assert_answer(&ask("check --guided 5", "election exits wedges"), 12, "violated: progress", "");
}

#[test]
#[ignore = "needs python3"]
fn a_node_that_has_stopped_on_purpose_counts_as_down() {
    assert_recovers("--require converges", "damped_detector 1 retires");

    let blind = ask("check --guided 3 --require converges", "damped_detector 0 retires");
    assert_answer(&blind, 12, "violated: converges", "p2 is down for good");
}

/// A node that had stopped counted as absent, and no cluster gets by without all its clients.
#[test]
#[ignore = "needs python3"]
fn a_crash_loop_is_stuck() {
    let trace = temp_folder("library-crash-loop").join("run.toml").display().to_string();
    let check = format!("check --guided 20 --require progress --trace '{trace}'");
    for line in [check, format!("run '{trace}'")] {
        let found = ask(&line, "election pid-file");
        assert_answer(&found, 12, "violated: progress", "no node ever takes job again");
    }
}

/// Such a client was taken for one that has given up on purpose.
#[test]
#[ignore = "needs python3"]
fn a_client_that_could_restart_must_not_fall_silent() {
    let found = ask("check --guided 20 --require progress", "election dies");
    assert_answer(&found, 12, "violated: progress", "no node ever takes job again");
}

/// Nodes that waited for each other were taken for former holders that have given up.
#[test]
#[ignore = "needs python3"]
fn a_silent_deadlock_is_stuck() {
    let found = ask("check --guided 5 -f 0 --require progress", "permissions forgets");
    assert_answer(&found, 12, "violated: progress", "no node ever takes job again");
    assert_recovers("-f 0 --require progress", "permissions");
}

#[test]
#[ignore = "needs python3"]
fn a_run_that_is_excused_for_silence_is_mentioned() {
    let output = ask("check --guided 10 --require progress -n 2", "election quits");
    assert_answer(&output, 0, "no-violation", "a former holder that sends nothing more");
}

/// No run waits for more than two days, so such a lease looked as if it never expired.
#[test]
#[ignore = "needs python3"]
fn a_lease_of_three_days_is_not_stuck() {
    let output = ask("check --guided 10 --require progress", "numbered_lease lease=259200");
    assert_answer(&output, 20, "inconclusive", "still stuck");
}
