//! Locks whose bugs need a long run, or faults at particular moments of a hold (decision 0086).

use quorate_seeds::{seed, seeds, size};

use crate::libraries::{ask, assert_answer};

/// The option that leaves out the search for liveness, and so shortens a test.
const SAFETY: &str = "--require mutual-exclusion";

#[track_caller]
fn assert_two_holders(options: &str, adapter: &str, shown: &str) {
    for seed in seeds(1, 5) {
        let found = ask(&format!("check {options} --seed {seed}"), adapter);
        assert_answer(&found, 10, "violated: mutual-exclusion", shown);
    }
}

#[track_caller]
fn assert_clean(options: &str, adapter: &str) {
    let line = format!("check {options} --guided {} --seed {}", size(4, 50), seed(1));
    assert_answer(&ask(&line, adapter), 0, "no-violation", "mutual-exclusion");
}

/// Each run ended after 600 events, which the tickers had used up before the first lease was over.
#[test]
#[ignore = "needs python3"]
fn an_idle_ticker_does_not_hide_a_wrong_lease() {
    assert_two_holders("", "election from-answer ticker=100", "still holds it");
}

#[test]
#[ignore = "needs python3"]
fn a_lease_that_is_counted_in_ticks_is_outlasted() {
    assert_two_holders("", "election ticks ticker=500", "still holds it");
}

#[test]
#[ignore = "needs python3"]
fn an_idle_ticker_raises_no_alarm() {
    assert_clean("", "election ticker=500");
}

/// With so many timeouts for each lease, the work ends before enough runs have outlasted one.
#[test]
#[ignore = "slow: its runs have more than 100,000 events"]
fn a_lease_behind_a_very_fast_ticker_is_not_tested() {
    let output = ask("check --guided 20 --require mutual-exclusion", "election ticker=0.5");
    assert_answer(&output, 20, "not-tested", "too few runs lasted until a hold was over");
}

/// Without any fault, the first holder renews its lease for ever.
#[test]
#[ignore = "needs python3"]
fn a_lease_that_no_run_outlasts_is_not_tested() {
    let faultless = "--timing synchronous --links reliable --faults none --assume crash-stop";
    let output = ask(&format!("check --guided 2 {faultless}"), "election from-answer");
    assert_answer(&output, 20, "not-tested", "too few runs lasted until a hold was over");
}

/// Progress is tested here, and must not make the verdict a clean one.
#[test]
#[ignore = "needs python3"]
fn a_lock_without_a_rival_is_not_tested() {
    let output = ask("check --guided 2", "election alone");
    assert_answer(&output, 20, "not-tested", "only one node has ever held a key");
}

/// As in client-go, this needs an answer just before its timeout, and then a cut.
#[test]
#[ignore = "needs python3"]
fn an_answer_at_the_last_moment_outdates_a_deadline() {
    assert_two_holders("", "election deadline=13", "partition");
    assert_clean("", "election deadline=12");
}

#[test]
#[ignore = "needs python3"]
fn a_holder_is_cut_off_for_as_long_as_it_holds() {
    assert_two_holders("", "election blind=4", "still holds it");
}

#[test]
#[ignore = "needs python3"]
fn a_server_restarts_during_the_lease_that_it_has_granted() {
    assert_two_holders("", "election forgets", "restarts");
    assert_two_holders("", "election hasty", "restarts");
    assert_clean("", "election");
}

#[test]
#[ignore = "needs python3"]
fn the_servers_of_a_quorum_restart_during_one_hold() {
    assert_two_holders("-n 4 -f 2", "quorum_lock", "restarts from its disk");
    assert_clean("-n 4 -f 2", "quorum_lock saves");
}

/// The search gave up after 120 s, and counted each release by a call as a test of the lease.
#[test]
#[ignore = "needs python3"]
fn a_hold_that_names_no_end_is_followed_beyond_the_patience() {
    assert_two_holders("", "flag_lock lease=600 trusts=1200 ticker=10", "still holds it");
}

#[test]
#[ignore = "needs python3"]
fn a_lease_of_a_day_is_found_although_no_timer_hints_at_it() {
    assert_two_holders("", "flag_lock lease=86400", "still holds it");
}

/// A holder that had crashed took the key again, and that counted as the end of its lease.
#[test]
#[ignore = "needs python3"]
fn a_leader_that_never_steps_down_is_followed_until_its_lease_ends() {
    assert_two_holders(SAFETY, "election blind=1000 lingers=600", "");
}

#[test]
#[ignore = "needs python3"]
fn a_long_lease_and_a_lock_without_one_raise_no_alarm() {
    assert_clean("", "flag_lock lease=600 trusts=500 ticker=50");
    assert_clean("", "flag_lock");
}

/// Neither lease ends in any run: the work is over before the first, and the second is too long.
#[test]
#[ignore = "needs python3"]
fn a_key_that_is_given_back_does_not_test_its_lease() {
    for flaw in ["lease=86400 ticker=1", "lease=259200 trusts=518400 named"] {
        let adapter = format!("flag_lock {flaw}");
        let output = ask(&format!("check --guided {} {SAFETY}", size(2, 50)), &adapter);
        assert_answer(&output, 20, "not-tested", "too few runs lasted until a hold was over");
    }
}

/// An attack restarted each node only once, and the ticker left few runs with random faults.
#[test]
#[ignore = "needs python3"]
fn a_server_restarts_twice_during_one_lease() {
    assert_two_holders(SAFETY, "election unmarks ticker=1000", "restarts");
}

/// A holder was attacked within two leases of its first grant, which are six renewals here.
#[test]
#[ignore = "needs python3"]
fn a_holder_is_also_attacked_after_many_renewals() {
    assert_two_holders(SAFETY, "election favours=80", "still holds it");
}

#[test]
#[ignore = "needs python3"]
fn a_last_request_of_a_holder_arrives_after_that_of_its_successor() {
    assert_two_holders("", "extended_lease blind", "extend");
    assert_clean(SAFETY, "extended_lease");
}

/// All nodes boot together, so no poll of the rival falls into the seconds of the overlap.
#[test]
#[ignore = "needs python3"]
fn a_rival_asks_just_before_a_hold_ends() {
    assert_two_holders("", "numbered_lease from-answer", "still holds it");
    assert_clean(SAFETY, "numbered_lease");
}

#[test]
#[ignore = "needs python3"]
fn a_late_grant_reaches_the_next_life_of_its_client() {
    assert_two_holders("", "numbered_lease renumbers", "restarts");
}
