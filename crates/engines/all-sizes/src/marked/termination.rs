//! Proves that a process with an input decides in its turn, in every run that settles.

use std::collections::BTreeSet;

use petgraph::algo::kosaraju_scc;
use petgraph::graph::{DiGraph, NodeIndex};
use rustc_hash::FxHashSet;

use super::alarm::Alarm;
use super::arithmetic::Facts;
use super::calm_ballot::CalmBallots;
use super::effort::{Effort, Result};
use super::rules::{Rule, Rules, Stimulus};

/// Checks the four lemmas of decision 0079. No handler may fail.
pub(super) fn prove(rules: &Rules, facts: &Facts, effort: &Effort<'_>) -> Result<Option<Alarm>> {
    if let Some(alarm) = endless_messages(rules) {
        return Ok(Some(alarm));
    }
    if let Some(alarm) = repeated_ballot(rules, effort)? {
        return Ok(Some(alarm));
    }
    endless_turn(rules, facts, effort)
}

/// Returns the number of the strongly connected component of each of so many nodes.
fn components(count: usize, edges: impl Iterator<Item = (usize, usize)>) -> Vec<usize> {
    let mut graph = DiGraph::<(), ()>::new();
    for _ in 0..count {
        graph.add_node(());
    }
    for (from, to) in BTreeSet::from_iter(edges) {
        graph.add_edge(NodeIndex::new(from), NodeIndex::new(to), ());
    }

    let mut component_of = vec![0; count];
    for (component, nodes) in kosaraju_scc(&graph).into_iter().enumerate() {
        for node in nodes {
            component_of[node.index()] = component;
        }
    }
    component_of
}

/// Returns true for the rules that a leader can follow in its turn, while it has not decided.
fn is_in_turn(rules: &Rules, rule: &Rule) -> bool {
    matches!(rule.stimulus, Stimulus::Timer(_) | Stimulus::Message(_))
        && rule.failure.is_none()
        && rules.states[rule.source].waits()
        && rules.states[rule.target].waits()
}

/// Lemma 1: after each timeout the network becomes empty, and only timeouts draw ballots.
fn endless_messages(rules: &Rules) -> Option<Alarm> {
    let on_messages = || {
        let complete = rules.all().filter(|rule| rules.states[rule.target].is_up);
        complete.filter_map(|rule| Some((rule.message()?, rule)))
    };
    if let Some((pattern, _)) = on_messages().find(|(_, rule)| rule.draws()) {
        return Some(Alarm::DrawsOnMessage(pattern));
    }

    // Each part of each process leaves a component only finitely often.
    let steps = on_messages().map(|(_, rule)| (rule.source, rule.target));
    let of_state = components(rules.states.len(), steps);
    let index_of = |pattern| rules.messages.iter().position(|it| it.0 == pattern);
    let mut causes = BTreeSet::new();
    for (cause, rule) in on_messages() {
        if of_state[rule.source] == of_state[rule.target] {
            for (_, effect, _) in &rule.sends {
                causes.insert(index_of(cause).zip(index_of(*effect)).expect("both are listed"));
            }
        }
    }

    let of_message = components(rules.messages.len(), causes.iter().copied());
    let (cause, _) = causes.iter().find(|(from, to)| of_message[*from] == of_message[*to])?;
    Some(Alarm::EndlessMessages(rules.messages[*cause].0))
}

/// Lemma 2: after a leader has drawn c, it draws only ballots above c.
fn repeated_ballot(rules: &Rules, effort: &Effort<'_>) -> Result<Option<Alarm>> {
    let mut seen = FxHashSet::default();
    for rule in rules.all().filter(|rule| rule.draws() && is_in_turn(rules, rule)) {
        for position in rule.positions().filter(|position| rule.drawn.has_c(*position)) {
            seen.insert((rule.target, rule.of_target.position(position)));
        }
    }

    let mut pending = Vec::from_iter(seen.iter().copied());
    pending.sort_unstable();
    while let Some((state, own_position)) = pending.pop() {
        for rule in rules.from(state).filter(|rule| is_in_turn(rules, rule)) {
            effort.spend(1)?;
            for position in rule.positions() {
                if rule.of_source.position(position) != own_position {
                    continue;
                }
                if rule.draws() && rule.drawn.compare_highest(position).is_le() {
                    return Ok(Some(Alarm::RepeatsBallot(state)));
                }

                let next = (rule.target, rule.of_target.position(position));
                if seen.insert(next) {
                    pending.push(next);
                }
            }
        }
    }
    Ok(None)
}

/// Lemmas 3 and 4: a leader that does not decide comes to a final rule, which makes it decide.
fn endless_turn(rules: &Rules, facts: &Facts, effort: &Effort<'_>) -> Result<Option<Alarm>> {
    for (id, state) in rules.states.iter().enumerate() {
        let has_timer = rules.of_state[id].iter().any(|it| matches!(it.0, Stimulus::Timer(_)));
        if state.waits() && !has_timer {
            return Ok(Some(Alarm::HasNoTimer(id)));
        }
    }

    // Each timer step that is not final, with the alarm for a cycle through it.
    let mut calm_ballots = CalmBallots::new(rules, facts, effort);
    let mut timeouts = Vec::new();
    let mut edges = Vec::new();
    for rule in rules.all().filter(|rule| is_in_turn(rules, rule)) {
        if rule.message().is_some() {
            edges.push((rule.source, rule.target));
            continue;
        }

        let mut alarm = Alarm::NeverTries(rule.source);
        if rule.draws() {
            // By lemma 2, late in a turn each new ballot is the highest.
            if !rule.drawn.has_c(2 * rule.ballot_count - 1) {
                continue;
            }
            let Some(end) = calm_ballots.undecided_end(rule)? else { continue };
            alarm = Alarm::BallotFails(end);
        }
        edges.push((rule.source, rule.target));
        timeouts.push((rule, alarm));
    }

    // A ballot that fails says more than the other steps of its cycle.
    let component = components(rules.states.len(), edges.into_iter());
    timeouts.retain(|(rule, _)| component[rule.source] == component[rule.target]);
    timeouts.sort_by_key(|(rule, _)| !rule.draws());
    Ok(timeouts.into_iter().next().map(|(_, alarm)| alarm))
}
