//! Tests of the eventual leadership monitor.

use quorate_kernel::{Group, Observation, Observations, Process};
use quorate_problems::{CurrentLeaders, LeaderElection};

use super::{P0, P1, P2, end, violated, violation_text};

const NOTHING: [&str; 0] = [];

fn observations(follows: &[(Process, Process)]) -> CurrentLeaders {
    let mut observations =
        <CurrentLeaders as Observations<LeaderElection>>::open(Group { n: 3, f: 1 });
    for (who, leader) in follows {
        observations.observe(*who, 1, Observation::Output(leader));
    }
    observations
}

#[test]
fn all_eventually_follow_the_same_correct_process() {
    let same = observations(&[(P0, P1), (P1, P2), (P2, P2), (P0, P2)]);
    assert_eq!(violated::<LeaderElection>(&same, &end(&[], &[])), NOTHING);
    assert_eq!(violated::<LeaderElection>(&same, &end(&[P2], &[])), ["eventual-leadership"]);
    let apart = observations(&[(P0, P1), (P1, P2), (P2, P2)]);
    let text = violation_text::<LeaderElection>("eventual-leadership", &apart, &end(&[], &[]));
    assert_eq!(text, "p0 follows p1 and p1 follows p2");
}

#[test]
fn a_crash_clears_the_leader_of_a_process() {
    let mut observations = observations(&[(P0, P2), (P1, P2), (P2, P2)]);
    observations.crashed(P0, 2);
    let text =
        violation_text::<LeaderElection>("eventual-leadership", &observations, &end(&[], &[]));
    assert_eq!(text, "p0 is correct and follows nobody");
    assert_eq!(violated::<LeaderElection>(&observations, &end(&[P0], &[])), NOTHING);
}
