//! Tests the Byzantine adversary under signatures: traitors can sign with their own keys and
//! forward messages that they have received.

use quorate_checker::SearchProgress;
use quorate_checker::network::{RunEvent, explore};
use quorate_kernel::{Links, Process, Value};

use crate::signed_value_fixture::{Config, question};

/// Returns the events of the shortest run that violates agreement, if there is one.
fn violating_events(
    recipients: &[u16],
    own: u16,
    traitors: &[u16],
    links: Links,
) -> Option<Vec<RunEvent>> {
    let recipients = recipients.iter().map(|p| Process(*p)).collect();
    let config = Config { recipients, own: Value(own) };
    let mut question = question(&config, traitors);
    question.scope.links = links;
    question.scope.duplicates = links == Links::Lossy;
    let found = explore(&question, 1, &SearchProgress::default());
    assert_eq!(found.stopped, None, "the search must end");
    let run = found.counterexamples.first().map(|counterexample| &counterexample.run);
    run.map(|run| run.steps.iter().map(|one| one.event.clone()).collect())
}

/// The traitor p1 can forward p0's signed 0 to p2, but cannot forge a signed 1.
#[test]
fn signatures_cannot_be_forged() {
    for links in [Links::Reliable, Links::Lossy] {
        assert_eq!(violating_events(&[1], 0, &[1], links), None, "{links:?}");
        assert_eq!(violating_events(&[1, 2], 0, &[1], links), None, "{links:?}");
    }
}

/// If p0 outputs 1, a signed 0 that reaches p2 violates agreement. It can do so only after it has
/// reached the traitor.
#[test]
fn traitor_can_forward_what_it_received() {
    for links in [Links::Reliable, Links::Lossy] {
        let run = violating_events(&[1], 1, &[1], links).expect("the traitor passes it on");
        let from = Process(0);
        assert!(matches!(run[0], RunEvent::Request { .. }), "{run:?}");
        assert_eq!(run[1], RunEvent::Deliver { from, number: 0 }, "{run:?}");
        assert!(matches!(run[2], RunEvent::Lie { from: Process(1), .. }), "{run:?}");
        assert_eq!(run.len(), 3);
        assert_eq!(violating_events(&[], 1, &[1], links), None, "it received nothing to forward");
    }
}

/// A Byzantine sender signs two different values for two correct processes.
#[test]
fn traitor_can_equivocate_with_its_own_key() {
    assert_eq!(violating_events(&[], 0, &[0], Links::Reliable).map(|run| run.len()), Some(2));
    assert_eq!(violating_events(&[], 0, &[1, 2], Links::Reliable), None, "nobody else is correct");
}
