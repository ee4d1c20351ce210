//! Leader election: who follows whom in the end.

use quorate_kernel::{Group, Ledger, Process, Seen};
use quorate_problems::{Followed, LeaderElection};

use super::{P0, P1, P2, broken, end, objection};

const NOTHING: [&str; 0] = [];

fn ledger(follows: &[(Process, Process)]) -> Followed {
    let mut ledger = <Followed as Ledger<LeaderElection>>::open(Group { n: 3, f: 1 });
    for (who, leader) in follows {
        ledger.observe(*who, 1, Seen::Output(leader));
    }
    ledger
}

#[test]
fn all_follow_the_same_correct_process_in_the_end() {
    let same = ledger(&[(P0, P1), (P1, P2), (P2, P2), (P0, P2)]);
    assert_eq!(broken::<LeaderElection>(&same, &end(&[], &[])), NOTHING);
    assert_eq!(broken::<LeaderElection>(&same, &end(&[P2], &[])), ["eventual-leadership"]);
    let apart = ledger(&[(P0, P1), (P1, P2), (P2, P2)]);
    let text = objection::<LeaderElection>("eventual-leadership", &apart, &end(&[], &[]));
    assert_eq!(text, "p0 follows p1 and p1 follows p2");
}

#[test]
fn a_crash_ends_what_a_process_followed() {
    let mut ledger = ledger(&[(P0, P2), (P1, P2), (P2, P2)]);
    ledger.crashed(P0, 2);
    let text = objection::<LeaderElection>("eventual-leadership", &ledger, &end(&[], &[]));
    assert_eq!(text, "p0 is correct and follows nobody");
    assert_eq!(broken::<LeaderElection>(&ledger, &end(&[P0], &[])), NOTHING);
}
