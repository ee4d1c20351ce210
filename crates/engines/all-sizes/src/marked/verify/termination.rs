//! The four lemmas of the section "Termination" in decision 0079. The third is in [`super::calm`].

use std::cmp::Ordering;
use std::collections::btree_map::Entry;
use std::collections::{BTreeMap, BTreeSet};

use quorate_threshold::voting::machine::VariableKind;
use rustc_hash::FxHashSet;

use super::calm::CalmBallots;
use super::rules::{Rules, Trigger};

/// Checks that a process with an input decides in its turn, provided that no handler fails.
pub(super) fn check(rules: &Rules) -> Result<(), String> {
    check_messages_end(rules)?;
    check_ballots_rise(rules)?;
    check_leader_keeps_trying(rules)
}

/// Lemma 1.
fn check_messages_end(rules: &Rules) -> Result<(), String> {
    let on_messages =
        || rules.all_moves().filter(|(_, step)| step.is_in_turn() && step.message().is_some());
    if on_messages().any(|(_, step)| step.draw.is_some()) {
        return Err("a step on a message draws a ballot".into());
    }

    // A step that leaves its component happens only finitely often between two timeouts.
    let changes = on_messages().filter(|(from, step)| from.id != step.to.id);
    let states = Components::of(&changes.map(|(from, step)| (from.id, step.to.id)).collect());
    let mut causes = BTreeSet::new();
    for (from, step) in on_messages() {
        if let Some(cause) = step.message()
            && states.are_connected(from.id, step.to.id)
        {
            causes.extend(step.sends.iter().map(|(_, effect)| (cause.id, effect.id)));
        }
    }

    let patterns = Components::of(&causes);
    for (cause, effect) in causes {
        if patterns.are_connected(cause, effect) {
            let text = &rules.messages[&cause].text;
            return Err(format!("the message {text} can cause itself for ever"));
        }
    }
    Ok(())
}

/// Lemma 2. A leader that never decides keeps waiting, and draws only when a timer fires.
fn check_ballots_rise(rules: &Rules) -> Result<(), String> {
    let mut open = Vec::new();
    for (from, step) in rules.all_moves() {
        if rules.state(from).waits() && step.is_in_turn() && step.draw == Some(Ordering::Equal) {
            open.push(step.to);
        }
    }

    let mut seen = FxHashSet::default();
    while let Some(state) = open.pop() {
        if !rules.state(state).waits() || !seen.insert(state) {
            continue;
        }
        for step in rules.moves_from(state).filter(|step| step.is_in_turn()) {
            if step.draw.is_some_and(Ordering::is_le) {
                return Err("a process can draw a ballot that is not above its last one".into());
            }
            open.push(step.to);
        }
    }
    Ok(())
}

/// Lemma 4.
fn check_leader_keeps_trying(rules: &Rules) -> Result<(), String> {
    for state in rules.states.iter().filter(|state| state.waits()) {
        let mut kinds = state.contents.keys().map(|index| rules.variables[*index].kind);
        if !kinds.any(|kind| kind == VariableKind::Timer) {
            return Err("a process can wait without a timer".into());
        }
    }

    let mut calm = CalmBallots::new(rules);
    let (mut edges, mut timeouts) = (BTreeSet::new(), BTreeSet::new());
    for (from, step) in rules.all_moves() {
        if !step.is_in_turn() || !rules.state(from).waits() || !rules.state(step.to).waits() {
            continue;
        }

        // By lemma 2, a ballot that is drawn late in a turn is above all others. Call it c.
        if let Some(drawn) = step.draw {
            let is_highest = drawn.is_eq()
                && from.highest().is_lt()
                && step.reads.iter().all(|(_, content)| content.highest().is_lt());
            if !is_highest || calm.is_final(from, step)? {
                continue;
            }
        }

        edges.insert((from.id, step.to.id));
        if step.trigger == Trigger::Timer {
            timeouts.insert((from.id, step.to.id));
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
struct Components(BTreeMap<u32, u32>);

impl Components {
    /// Finds the components by Kosaraju's algorithm.
    fn of(edges: &BTreeSet<(u32, u32)>) -> Self {
        let neighbours = |edges: &BTreeSet<(u32, u32)>, vertex| -> Vec<u32> {
            edges.range((vertex, 0)..=(vertex, u32::MAX)).map(|edge| edge.1).collect()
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
    fn are_connected(&self, a: u32, b: u32) -> bool {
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
