//! Tests liveness checking on small graphs, under weak, strong and probabilistic fairness.

use quorate_checker::SearchProgress;
use quorate_checker::network::{Fairness, SearchFindings, explore};

use crate::graph_walker_fixture::{self, GOAL, TimerLabelledEdge};

const WEAK: Fairness = Fairness { strong: false, probabilistic: false };
const STRONG: Fairness = Fairness { strong: true, probabilistic: false };
const PROBABILISTIC: Fairness = Fairness { strong: false, probabilistic: true };

/// Returns the stem and cycle lengths of a run that never reaches the goal, with cycle length 0 for
/// a finite run. Returns `None` if the goal is always reached.
fn counterexample_lengths(
    edges: &'static [TimerLabelledEdge],
    fairness: Fairness,
) -> Option<(usize, usize)> {
    let found: SearchFindings =
        explore(&graph_walker_fixture::question(&edges, fairness), 1, &SearchProgress::default());
    assert_eq!(found.stopped, None, "the search must end");
    let open = found.cut_off.any() || found.unchecked_cycles;
    assert!(!found.counterexamples.is_empty() || !open, "the verdict must be conclusive");
    found.counterexamples.first().map(|counterexample| {
        let steps = counterexample.run.steps.len();
        let cycle = counterexample.run.cycle_start.unwrap_or(steps);
        // The first step is the proposal, which is no edge.
        (cycle - 1, steps - cycle)
    })
}

/// Covers the two cases that Stateright documents as false negatives: a path that joins an already
/// visited one, and a cycle.
#[test]
fn diamonds_and_cycles_get_correct_verdicts() {
    let join: &[TimerLabelledEdge] = &[(0, 0, &[1]), (0, 1, &[2]), (1, 0, &[3]), (2, 0, &[3])];
    assert_eq!(
        counterexample_lengths(join, WEAK),
        Some((2, 0)),
        "both paths end in 3, which is not the goal"
    );
    let around: &[TimerLabelledEdge] =
        &[(0, 0, &[1]), (0, 1, &[2]), (1, 0, &[3]), (2, 0, &[3]), (3, 0, &[GOAL])];
    assert_eq!(counterexample_lengths(around, WEAK), None);
    let cycle: &[TimerLabelledEdge] = &[(0, 0, &[1]), (1, 0, &[2]), (2, 0, &[1])];
    assert_eq!(counterexample_lengths(cycle, WEAK), Some((1, 2)));
    let itself: &[TimerLabelledEdge] = &[(0, 0, &[0])];
    assert_eq!(counterexample_lengths(itself, STRONG), Some((0, 1)), "a self-loop");
    let into_a_join: &[TimerLabelledEdge] =
        &[(0, 0, &[1]), (0, 1, &[3]), (1, 0, &[2]), (2, 0, &[3]), (3, 0, &[4]), (4, 0, &[3])];
    assert_eq!(counterexample_lengths(into_a_join, WEAK), Some((1, 2)), "a cycle after a join");
}

#[test]
fn weak_fairness_forces_only_continuously_enabled_events() {
    // Timer 1 is pending in both states of the cycle.
    let edges: &[TimerLabelledEdge] =
        &[(0, 0, &[1]), (1, 0, &[0]), (0, 1, &[GOAL]), (1, 1, &[GOAL])];
    assert_eq!(counterexample_lengths(edges, WEAK), None);
    // If it is pending in only one of the two states, it is enabled infinitely often but not
    // continuously.
    let edges: &[TimerLabelledEdge] = &[(0, 0, &[1]), (1, 0, &[0]), (1, 1, &[GOAL])];
    assert_eq!(counterexample_lengths(edges, WEAK), Some((0, 2)));
    assert_eq!(counterexample_lengths(edges, STRONG), None);
}

/// Tests that a small cycle inside a larger strongly connected component is a counterexample under
/// weak fairness, but not under strong fairness.
#[test]
fn strong_fairness_refines_components() {
    let edges: &[TimerLabelledEdge] =
        &[(0, 0, &[1]), (1, 0, &[0]), (1, 1, &[2]), (2, 0, &[1]), (2, 2, &[GOAL])];
    assert_eq!(counterexample_lengths(edges, WEAK), Some((0, 2)));
    assert_eq!(
        counterexample_lengths(edges, STRONG),
        None,
        "1 leads to 2 eventually, and 2 to the goal"
    );
    let edges: &[TimerLabelledEdge] =
        &[(0, 0, &[1]), (1, 0, &[0]), (0, 1, &[2]), (2, 0, &[0]), (3, 0, &[GOAL])];
    assert_eq!(
        counterexample_lengths(edges, STRONG),
        Some((0, 4)),
        "the cycle takes every enabled event"
    );
}

#[test]
fn random_choice_leaves_a_cycle_with_probability_one() {
    let random: &[TimerLabelledEdge] = &[(0, 0, &[0, GOAL])];
    assert_eq!(
        counterexample_lengths(random, STRONG),
        Some((0, 1)),
        "the adversary picks the outcome"
    );
    assert_eq!(counterexample_lengths(random, PROBABILISTIC), None, "with probability 1");
    // The scheduler can either take the random step or avoid it.
    let choice: &[TimerLabelledEdge] = &[(0, 0, &[0, GOAL]), (0, 1, &[1]), (1, 1, &[0])];
    assert_eq!(
        counterexample_lengths(choice, PROBABILISTIC),
        Some((0, 2)),
        "the random step is never taken"
    );
    let forced: &[TimerLabelledEdge] =
        &[(0, 0, &[0, GOAL]), (0, 1, &[1]), (1, 1, &[0]), (1, 0, &[1, GOAL])];
    assert_eq!(
        counterexample_lengths(forced, PROBABILISTIC),
        None,
        "fairness forces the random step"
    );
    // One random outcome leads into a cycle with no exit.
    let trap: &[TimerLabelledEdge] = &[(0, 0, &[GOAL, 1]), (1, 0, &[2]), (2, 0, &[1])];
    assert_eq!(counterexample_lengths(trap, PROBABILISTIC), Some((1, 2)));
}
