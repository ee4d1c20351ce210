//! Proves that a process with an input decides in its turn, in every run that settles.

use std::cmp::Ordering;
use std::collections::BTreeSet;

use petgraph::algo::kosaraju_scc;
use petgraph::graph::{DiGraph, NodeIndex};
use quorate_threshold::voting::machine::VariableKind;
use rustc_hash::FxHashSet;

use super::alarm::Alarm;
use super::arithmetic::Facts;
use super::calm_ballot::CalmBallots;
use super::effort::{Effort, Result};
use super::rules::{Ending, Rule, Rules, StateId, Stimulus};

/// Checks the four lemmas of decision 0079. No handler may fail.
///
/// The lemmas ignore who the owner is, which only adds steps.
pub(super) fn prove(rules: &Rules, facts: &Facts, effort: &Effort<'_>) -> Result<Option<Alarm>> {
    if rules.variables.iter().any(|variable| variable.kind == VariableKind::Role) {
        return Ok(Some(Alarm::HasRoles));
    }
    if rules.has_leaders {
        return Ok(Some(Alarm::HasLeaders));
    }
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

/// A rule between two states.
type Transition<'a> = (StateId, &'a Rule, StateId);

/// Returns the complete steps in which all ballots are below c. Any finite run has only such steps
/// if c is high enough.
fn early_steps(rules: &Rules) -> impl Iterator<Item = Transition<'_>> {
    let states = (0..rules.states.len()).filter(|state| rules.is_early(*state));
    let all = states.flat_map(|state| rules.from(state).map(move |(rule, to)| (state, rule, to)));
    all.filter(|(_, rule, _)| rule.highest.is_lt() && rule.ending == Ending::Complete)
}

/// Returns true for the steps that a leader can take in its turn, while it has not decided.
fn is_in_turn(rules: &Rules, (source, rule, target): Transition<'_>) -> bool {
    matches!(rule.stimulus, Stimulus::Timer(_) | Stimulus::Message(_))
        && rule.ending == Ending::Complete
        && rules.states[source].waits()
        && rules.states[target].waits()
}

/// Lemma 1: after each timeout the network becomes empty, and only timeouts draw ballots.
fn endless_messages(rules: &Rules) -> Option<Alarm> {
    let on_messages =
        Vec::from_iter(early_steps(rules).filter(|(_, rule, _)| rule.message().is_some()));
    if let Some((_, rule, _)) = on_messages.iter().find(|(_, rule, _)| rule.drawn.is_some()) {
        return rule.message().map(Alarm::DrawsOnMessage);
    }

    // Each part of each process leaves a component only finitely often.
    let steps = on_messages.iter().map(|&(source, _, target)| (source, target));
    let of_state = components(rules.states.len(), steps);
    let mut causes = BTreeSet::new();
    for (source, rule, target) in on_messages {
        if of_state[source] == of_state[target] {
            causes.extend(
                rule.sends.iter().filter_map(|(_, effect)| Some((rule.message()?, *effect))),
            );
        }
    }

    let of_message = components(rules.messages.len(), causes.iter().copied());
    let (cause, _) = causes.iter().find(|(from, to)| of_message[*from] == of_message[*to])?;
    Some(Alarm::EndlessMessages(*cause))
}

/// Lemma 2: after a leader has drawn c, it draws only ballots above c.
fn repeated_ballot(rules: &Rules, effort: &Effort<'_>) -> Result<Option<Alarm>> {
    let in_turn = |state: StateId| {
        rules.from(state).filter(move |&(rule, target)| is_in_turn(rules, (state, rule, target)))
    };

    let draws = (0..rules.states.len()).flat_map(in_turn);
    let draws = draws.filter(|(rule, _)| rule.drawn == Some(Ordering::Equal));
    let mut pending = Vec::from_iter(draws.map(|(_, target)| target));
    let mut seen = FxHashSet::default();
    while let Some(state) = pending.pop() {
        if !seen.insert(state) {
            continue;
        }
        effort.spend(1 + rules.edges[state].len() as u64 / 32)?;
        for (rule, target) in in_turn(state) {
            if rule.drawn.is_some_and(Ordering::is_le) {
                return Ok(Some(Alarm::RepeatsBallot(state)));
            }
            pending.push(target);
        }
    }
    Ok(None)
}

/// Lemmas 3 and 4: a leader that does not decide comes to a final timer, which makes it decide.
fn endless_turn(rules: &Rules, facts: &Facts, effort: &Effort<'_>) -> Result<Option<Alarm>> {
    for (id, state) in rules.states.iter().enumerate() {
        let has_timer = rules.from(id).any(|(rule, _)| matches!(rule.stimulus, Stimulus::Timer(_)));
        if state.waits() && rules.is_early(id) && !has_timer {
            return Ok(Some(Alarm::HasNoTimer(id)));
        }
    }

    // Each timer step that is not final, with the alarm for a cycle through it.
    let mut calm_ballots = CalmBallots::new(rules, facts, effort);
    let mut timeouts = Vec::new();
    let mut edges = Vec::new();
    for (source, rule, target) in early_steps(rules).filter(|step| is_in_turn(rules, *step)) {
        if rule.message().is_some() {
            edges.push((source, target));
            continue;
        }

        // By lemma 2, late in a turn each new ballot is above all others. If that one is marked,
        // the process is in the same early state, and follows a rule that draws c.
        let mut alarm = Alarm::NeverTries(source);
        if rule.drawn.is_some() {
            let Some(end) = calm_ballots.undecided_end(source, rule.stimulus)? else { continue };
            alarm = Alarm::BallotFails(end);
        }
        edges.push((source, target));
        timeouts.push((source, target, alarm));
    }

    // A ballot that fails says more than the other steps of its cycle.
    let component = components(rules.states.len(), edges.into_iter());
    timeouts.retain(|(source, target, _)| component[*source] == component[*target]);
    timeouts.sort_by_key(|(.., alarm)| !matches!(alarm, Alarm::BallotFails(_)));
    Ok(timeouts.into_iter().next().map(|(.., alarm)| alarm))
}
