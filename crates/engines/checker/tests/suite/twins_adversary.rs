//! Tests the Twins adversary, in which a Byzantine process runs several copies of the honest code,
//! on a protocol that declares no Byzantine messages of its own.

use quorate_checker::SearchProgress;
use quorate_checker::network::{RunEvent, SearchFindings, SearchScope, explore};
use quorate_kernel::Process;

use crate::echo_broadcast_fixture;

fn search(n: u16, traitors: &[u16], copies: u8, reduced: bool) -> SearchFindings {
    let mut question = echo_broadcast_fixture::question(n, traitors, copies);
    let (reduce_order, symmetry) = (reduced, reduced);
    question.scope = SearchScope { reduce_order, symmetry, ..question.scope };
    let found = explore(&question, 1, &SearchProgress::default());
    assert_eq!(found.stopped, None, "the search must end");
    found
}

fn violated_requirements(found: &SearchFindings) -> Vec<usize> {
    found.counterexamples.iter().map(|counterexample| counterexample.requirement).collect()
}

/// Among four processes, a quorum of three echoes includes at least two correct ones, whatever the
/// twins send. Among three, a quorum of two may include only one.
#[test]
fn twin_senders_break_agreement_among_three_but_not_four() {
    for reduced in [true, false] {
        assert_eq!(
            violated_requirements(&search(3, &[0], 2, reduced)),
            [0],
            "agreement, {reduced}"
        );
        assert!(search(4, &[0], 2, true).counterexamples.is_empty());
        assert!(
            search(3, &[2], 2, reduced).counterexamples.is_empty(),
            "the sender is correct, {reduced}"
        );
    }
}

/// A Byzantine process with only one twin (honest copy) behaves like a process that may be
/// disconnected at any time, so it cannot cause disagreement.
#[test]
fn a_single_copy_cannot_equivocate() {
    assert!(search(3, &[0], 1, true).counterexamples.is_empty());
}

/// A message is addressed to a process identity, and every twin with that identity may receive it.
#[test]
fn messages_to_a_traitor_reach_all_its_twins() {
    let found = search(3, &[0], 2, true);
    let run = &found.counterexamples[0].run;
    assert_eq!(run.boots.len(), 4, "three processes, and one more copy");
    let copies = run.steps.iter().filter(|one| [Process(0), Process(3)].contains(&one.process));
    assert!(copies.count() > 1, "both copies take steps: {run:#?}");
    let is_lie =
        |one: &quorate_checker::network::RunStep| matches!(one.event, RunEvent::Lie { .. });
    assert!(!run.steps.iter().any(is_lie), "twins send no arbitrary lies");
    let receivers = run.steps.iter().flat_map(|one| one.effects.sends.iter());
    assert!(receivers.clone().any(|to| *to == Process(3)), "what is sent to p0 goes to every copy");
}
