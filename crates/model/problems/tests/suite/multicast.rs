//! Tests of the multicast monitors for reliability and ordering.

use quorate_kernel::{Group, Observation, Observations, Problem, Process, RunEnd, Value};
use quorate_problems::{Delivery, Multicast, MulticastHistories};

use super::{P0, P1, P2, end, violated, violation_text};

/// An event at one process: `Sent(payload)` or `Delivered(sender, number, payload)`.
enum MulticastTestEvent {
    Sent(u16),
    Delivered(Process, u16, u16),
}
use MulticastTestEvent::{Delivered, Sent};

/// Builds the observations from the local histories of p0, p1 and p2.
fn observations(histories: [&[MulticastTestEvent]; 3]) -> MulticastHistories {
    let mut observations =
        <MulticastHistories as Observations<Multicast>>::open(Group { n: 3, f: 1 });
    for (who, history) in histories.iter().enumerate() {
        for (at, event) in history.iter().enumerate() {
            let (who, at) = (Process(who as u16), at as u64);
            match *event {
                Sent(payload) => observations.observe(who, at, Observation::Input(&Value(payload))),
                Delivered(sender, number, payload) => {
                    let delivery = Delivery { sender, number, payload: Value(payload) };
                    observations.observe(who, at, Observation::Output(&delivery));
                }
            }
        }
    }
    observations
}

fn violations(histories: [&[MulticastTestEvent]; 3], end: &RunEnd) -> Vec<&'static str> {
    violated::<Multicast>(&observations(histories), end)
}

const NOTHING: [&str; 0] = [];

#[test]
fn a_correct_run_violates_nothing() {
    let p0: &[MulticastTestEvent] =
        &[Sent(5), Delivered(P0, 1, 5), Sent(6), Delivered(P0, 2, 6), Delivered(P1, 1, 7)];
    let p1: &[MulticastTestEvent] =
        &[Delivered(P0, 1, 5), Sent(7), Delivered(P0, 2, 6), Delivered(P1, 1, 7)];
    let p2: &[MulticastTestEvent] =
        &[Delivered(P0, 1, 5), Delivered(P0, 2, 6), Delivered(P1, 1, 7)];
    assert_eq!(violations([p0, p1, p2], &end(&[], &[])), NOTHING);
    let histories = observations([p0, p1, p2]);
    let first = Observations::<Multicast>::decision(&histories, P1);
    assert_eq!(first, Some((Delivery { sender: P0, number: 1, payload: Value(5) }, 0)));
    let shown = Multicast::show(&first.expect("it delivered").0, &|value| format!("v{}", value.0));
    assert_eq!(shown, "p0#1 = v5");
}

#[test]
fn validity_applies_to_correct_senders_in_complete_runs() {
    let histories: [&[MulticastTestEvent]; 3] = [&[Sent(5)], &[], &[]];
    assert_eq!(violations(histories, &end(&[], &[])), ["validity"]);
    assert_eq!(violations(histories, &end(&[P0], &[])), NOTHING);
    assert_eq!(violations(histories, &RunEnd { complete: false, ..end(&[], &[]) }), NOTHING);
    let text = violation_text::<Multicast>("validity", &observations(histories), &end(&[], &[]));
    assert_eq!(text, "p0 multicast p0#1 = v5 and has not delivered it");
}

#[test]
fn a_message_is_delivered_once() {
    let once: &[MulticastTestEvent] = &[Delivered(P0, 1, 5)];
    let twice: &[MulticastTestEvent] = &[Delivered(P0, 1, 5), Delivered(P0, 1, 5)];
    let p0: &[MulticastTestEvent] = &[Sent(5), Delivered(P0, 1, 5)];
    assert_eq!(violations([p0, twice, once], &end(&[], &[])), ["no-duplication"]);
    assert_eq!(violations([p0, twice, once], &end(&[P1], &[])), ["no-duplication"]);
    assert_eq!(violations([p0, twice, once], &end(&[P1], &[P1])), NOTHING);
}

#[test]
fn only_byzantine_processes_may_fabricate_messages() {
    let all: &[MulticastTestEvent] = &[Delivered(P0, 1, 5)];
    assert_eq!(violations([all, all, all], &end(&[], &[])), ["integrity"]);
    assert_eq!(violations([all, all, all], &end(&[P0], &[P0])), NOTHING);
    // Also violations: a wrong payload under a valid sender and number, and a sender outside the
    // group.
    let p0: &[MulticastTestEvent] = &[Sent(6), Delivered(P0, 1, 5)];
    assert_eq!(violations([p0, all, all], &end(&[P0], &[])), ["integrity"]);
    let unknown_sender: &[MulticastTestEvent] = &[Delivered(Process(9), 1, 5)];
    assert_eq!(
        violations([unknown_sender, unknown_sender, unknown_sender], &end(&[], &[])),
        ["integrity"]
    );
}

#[test]
fn agreement_is_about_the_correct_and_its_uniform_form_about_all() {
    let p0: &[MulticastTestEvent] = &[Sent(5), Delivered(P0, 1, 5)];
    let both = ["agreement", "uniform-agreement", "totality"];
    assert_eq!(violations([p0, &[Delivered(P0, 1, 5)], &[]], &end(&[P0], &[])), both);
    assert_eq!(violations([p0, &[], &[]], &end(&[P0], &[])), ["uniform-agreement"]);
    assert_eq!(violations([p0, &[], &[]], &end(&[P0], &[P0])), NOTHING);
    let incomplete = RunEnd { complete: false, ..end(&[P0], &[]) };
    assert_eq!(violations([p0, &[Delivered(P0, 1, 5)], &[]], &incomplete), NOTHING);
}

#[test]
fn equivocation_violates_consistency_but_not_totality() {
    let (a, b): (&[MulticastTestEvent], &[MulticastTestEvent]) =
        (&[Delivered(P0, 1, 5)], &[Delivered(P0, 1, 6)]);
    let torn = ["agreement", "uniform-agreement", "consistency"];
    assert_eq!(violations([&[], a, b], &end(&[P0], &[P0])), torn);
    assert_eq!(violations([&[], a, a], &end(&[P0], &[P0])), NOTHING);
    let text =
        violation_text::<Multicast>("consistency", &observations([&[], a, b]), &end(&[P0], &[P0]));
    assert_eq!(text, "p1 delivered p0#1 = v5 and p2 p0#1 = v6");
}

#[test]
fn fifo_wants_the_messages_of_one_sender_in_its_order() {
    let p0: &[MulticastTestEvent] = &[Sent(5), Sent(6), Delivered(P0, 1, 5), Delivered(P0, 2, 6)];
    let reversed: &[MulticastTestEvent] = &[Delivered(P0, 2, 6), Delivered(P0, 1, 5)];
    let found = violations([p0, reversed, reversed], &end(&[P0], &[]));
    assert_eq!(found, ["fifo", "causal", "uniform-total-order"]);
    assert_eq!(violations([p0, reversed, reversed], &end(&[P0], &[P0])), NOTHING);
    // The earlier one is missing altogether.
    let gap: &[MulticastTestEvent] = &[Delivered(P0, 2, 6)];
    let found = violations([&[Sent(5), Sent(6)], gap, gap], &end(&[P0], &[]));
    assert_eq!(found, ["fifo", "causal"]);
}

#[test]
fn causal_order_covers_the_senders_multicasts_and_deliveries() {
    let p0: &[MulticastTestEvent] = &[Sent(5), Delivered(P0, 1, 5), Delivered(P1, 1, 7)];
    let p1: &[MulticastTestEvent] = &[Delivered(P0, 1, 5), Sent(7), Delivered(P1, 1, 7)];
    let reversed: &[MulticastTestEvent] = &[Delivered(P1, 1, 7), Delivered(P0, 1, 5)];
    let unordered = ["causal", "total-order", "uniform-total-order"];
    assert_eq!(violations([p0, p1, reversed], &end(&[], &[])), unordered);
    let text =
        violation_text::<Multicast>("causal", &observations([p0, p1, reversed]), &end(&[], &[]));
    assert_eq!(text, "p2 delivered p1#1 = v7 before p0#1 = v5, which precedes it");
    // If p1 multicasts before it delivers p0's message, the two messages are concurrent.
    let early: &[MulticastTestEvent] = &[Sent(7), Delivered(P0, 1, 5), Delivered(P1, 1, 7)];
    let orders = ["total-order", "uniform-total-order"];
    assert_eq!(violations([p0, early, reversed], &end(&[], &[])), orders);
    // A causal chain of three: the first message precedes the last only through the second.
    let p0: &[MulticastTestEvent] =
        &[Sent(5), Delivered(P0, 1, 5), Delivered(P1, 1, 6), Delivered(P2, 1, 7)];
    let p1: &[MulticastTestEvent] =
        &[Delivered(P0, 1, 5), Sent(6), Delivered(P1, 1, 6), Delivered(P2, 1, 7)];
    let p2: &[MulticastTestEvent] =
        &[Delivered(P0, 1, 5), Delivered(P1, 1, 6), Sent(7), Delivered(P2, 1, 7)];
    assert_eq!(violations([p0, p1, p2], &end(&[], &[])), NOTHING);
}

#[test]
fn total_order_forbids_inversions_and_gaps() {
    let p0: &[MulticastTestEvent] = &[Sent(5), Delivered(P0, 1, 5), Delivered(P1, 1, 6)];
    let p1: &[MulticastTestEvent] = &[Sent(6), Delivered(P1, 1, 6), Delivered(P0, 1, 5)];
    let p2: &[MulticastTestEvent] = &[Delivered(P0, 1, 5), Delivered(P1, 1, 6)];
    let orders = ["total-order", "uniform-total-order"];
    assert_eq!(violations([p0, p1, p2], &end(&[], &[])), orders);
    assert_eq!(violations([p0, p1, p2], &end(&[P1], &[])), ["uniform-total-order"]);
    assert_eq!(violations([p0, p1, p2], &end(&[P1], &[P1])), NOTHING);
    // p2 skips the first message. The gap is a violation even in an incomplete run.
    let p1: &[MulticastTestEvent] = &[Sent(6), Delivered(P0, 1, 5), Delivered(P1, 1, 6)];
    let incomplete = RunEnd { complete: false, ..end(&[], &[]) };
    assert_eq!(violations([p0, p1, &[Delivered(P1, 1, 6)]], &incomplete), orders);
    // A missing later message is not a gap.
    assert_eq!(violations([p0, p1, &[Delivered(P0, 1, 5)]], &incomplete), NOTHING);
}
