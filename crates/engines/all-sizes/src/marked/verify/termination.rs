//! The four lemmas of the section "Termination" in decision 0079. The third is in [`super::calm`].

use std::cmp::Ordering;
use std::collections::btree_map::Entry;
use std::collections::{BTreeMap, BTreeSet};

use quorate_threshold::voting::machine::VariableKind;
use rustc_hash::FxHashSet;

use super::calm::CalmBallots;
use super::rules::{Move, Rules, Trigger};

/// Checks that a process with an input decides in its turn, provided that no handler fails.
pub(super) fn check(rules: &Rules) -> Result<(), String> {
    if rules.variables.iter().any(|variable| variable.kind == VariableKind::Role) {
        return Err("termination is not proved for roles".into());
    }
    if rules.has_leaders {
        return Err("termination is not proved for leaders that take turns".into());
    }
    check_messages_end(rules)?;
    check_ballots_rise(rules)?;
    check_leader_keeps_trying(rules)
}

/// Returns each move that can happen in a turn, with the states before and after it.
fn moves_in_turn(rules: &Rules) -> impl Iterator<Item = (usize, &Move, usize)> {
    let all = (0..rules.arrows.len())
        .flat_map(|from| rules.moves_from(from).map(move |(arrow, step)| (from, step, arrow.to)));
    all.filter(|(_, step, _)| step.is_in_turn())
}

/// Returns those of them in which every ballot is below c.
fn early_moves(rules: &Rules) -> Vec<(usize, &Move, usize)> {
    let is_early = Vec::from_iter((0..rules.arrows.len()).map(|state| rules.is_early(state)));
    moves_in_turn(rules).filter(|(from, step, _)| is_early[*from] && step.highest.is_lt()).collect()
}

/// Lemma 1.
fn check_messages_end(rules: &Rules) -> Result<(), String> {
    let mut on_messages = early_moves(rules);
    on_messages.retain(|(_, step, _)| step.message().is_some());
    if on_messages.iter().any(|(_, step, _)| step.draw.is_some()) {
        return Err("a step on a message draws a ballot".into());
    }

    // A step that leaves its component happens only finitely often between two timeouts.
    let changes = on_messages.iter().map(|&(from, _, to)| (from, to));
    let states = Components::of(&changes.filter(|(from, to)| from != to).collect());
    let mut causes = BTreeSet::new();
    for (from, step, to) in on_messages {
        if let Some(cause) = step.message()
            && states.are_connected(from, to)
        {
            causes.extend(step.sends.iter().map(|(_, effect)| (cause, *effect)));
        }
    }

    let messages = Components::of(&causes);
    for (cause, effect) in causes {
        if messages.are_connected(cause, effect) {
            let form = &rules.messages[cause].form;
            return Err(format!("the message {form} can cause itself for ever"));
        }
    }
    Ok(())
}

/// Lemma 2. A leader that never decides keeps waiting, and draws only when a timer fires.
fn check_ballots_rise(rules: &Rules) -> Result<(), String> {
    let mut open = Vec::new();
    for (from, step, to) in moves_in_turn(rules) {
        if rules.state(from).waits() && step.draw == Some(Ordering::Equal) {
            open.push(to);
        }
    }

    let mut seen = FxHashSet::default();
    while let Some(state) = open.pop() {
        if !rules.state(state).waits() || !seen.insert(state) {
            continue;
        }
        for (arrow, step) in rules.moves_from(state) {
            if !step.is_in_turn() || !rules.state(arrow.to).waits() {
                continue;
            }
            if step.draw.is_some_and(Ordering::is_le) {
                return Err("a process can draw a ballot that is not above its last one".into());
            }
            open.push(arrow.to);
        }
    }
    Ok(())
}

/// Lemma 4.
fn check_leader_keeps_trying(rules: &Rules) -> Result<(), String> {
    for (id, state) in rules.states.items.iter().enumerate() {
        let mut kinds = state.contents.iter().map(|(index, _)| rules.variables[*index].kind);
        if state.waits() && rules.is_early(id) && !kinds.any(|kind| kind == VariableKind::Timer) {
            return Err("a process can wait without a timer".into());
        }
    }

    let mut calm = CalmBallots::new(rules);
    let (mut edges, mut timeouts) = (BTreeSet::new(), BTreeSet::new());
    for (from, step, to) in early_moves(rules) {
        if !rules.state(from).waits() || !rules.state(to).waits() {
            continue;
        }

        // By lemma 2, a ballot that is drawn late in a turn is above all others. Call it c.
        if step.draw.is_some() && calm.is_final(from, step.trigger)? {
            continue;
        }

        edges.insert((from, to));
        if matches!(step.trigger, Trigger::Timer(_)) {
            timeouts.insert((from, to));
        }
    }

    let states = Components::of(&edges);
    if timeouts.into_iter().any(|(from, to)| states.are_connected(from, to)) {
        return Err(
            "the timers of a process can fire for ever without a ballot that decides".into()
        );
    }
    Ok(())
}

/// The strongly connected components of a graph, as a representative for each vertex of an edge.
struct Components(BTreeMap<usize, usize>);

impl Components {
    /// Finds the components by Kosaraju's algorithm.
    fn of(edges: &BTreeSet<(usize, usize)>) -> Self {
        let neighbours = |edges: &BTreeSet<(usize, usize)>, vertex| -> Vec<usize> {
            edges.range((vertex, 0)..=(vertex, usize::MAX)).map(|edge| edge.1).collect()
        };

        // A vertex is finished when the entry that was pushed below its successors comes up again.
        let mut stack: Vec<_> = edges.iter().map(|edge| (edge.0, false)).collect();
        let (mut seen, mut finished) = (BTreeSet::new(), Vec::new());
        while let Some((vertex, is_finished)) = stack.pop() {
            if is_finished {
                finished.push(vertex);
            } else if seen.insert(vertex) {
                stack.push((vertex, true));
                stack.extend(neighbours(edges, vertex).into_iter().map(|next| (next, false)));
            }
        }

        let reversed = edges.iter().map(|&(from, to)| (to, from)).collect();
        let mut representatives = BTreeMap::new();
        for root in finished.into_iter().rev() {
            let mut open = vec![root];
            while let Some(vertex) = open.pop() {
                if let Entry::Vacant(entry) = representatives.entry(vertex) {
                    entry.insert(root);
                    open.extend(neighbours(&reversed, vertex));
                }
            }
        }
        Self(representatives)
    }

    /// Returns true if each of two vertices can be reached from the other.
    fn are_connected(&self, a: usize, b: usize) -> bool {
        self.0.get(&a).unwrap_or(&a) == self.0.get(&b).unwrap_or(&b)
    }
}

#[cfg(test)]
mod tests {
    use super::Components;

    #[test]
    fn only_vertices_on_a_common_cycle_are_connected() {
        let components = Components::of(&[(0, 1), (1, 2), (2, 1), (2, 3), (4, 0), (0, 3)].into());
        for a in 0..6 {
            for b in 0..6 {
                let expected = a == b || [(1, 2), (2, 1)].contains(&(a, b));
                assert_eq!(components.are_connected(a, b), expected, "{a} and {b}");
            }
        }
    }
}
