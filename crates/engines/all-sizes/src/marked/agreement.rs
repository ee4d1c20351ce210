//! Proves the safety requirements, with one world for each case of the first quorum.

use std::cmp::Ordering;
use std::collections::BTreeSet;

use rustc_hash::FxHashSet;

use super::alarm::Alarm;
use super::arithmetic::Facts;
use super::effort::Result;
use super::rules::{Counting, Rules, Signal, ThresholdId};
use super::worlds::{Case, Decisive, Duty, LocatedSignal, Runs, World, Worlds};

/// The outcome of the proof of agreement.
pub(super) struct Agreement {
    pub(super) decisive: Vec<Decisive>,
    /// The open world, unless the proof has failed before it.
    pub(super) open: Option<World>,
    /// The first case that decides, with its world, for the explanation.
    pub(super) example: Option<(Case, World)>,
    pub(super) alarm: Option<Alarm>,
}

/// Proves that at most one value is decided, and that no handler fails.
pub(super) fn prove(worlds: &Worlds<'_>, facts: &Facts) -> Result<Agreement> {
    let mut result = Agreement { decisive: Vec::new(), open: None, example: None, alarm: None };
    match choose_decisive(worlds)? {
        Ok(decisive) => result.decisive = decisive,
        Err(alarm) => return Ok(Agreement { alarm: Some(alarm), ..result }),
    }

    let open = worlds.of(Runs::Open, &result.decisive)?;
    let mut evidence = Vec::new();
    for (&(located, _), order) in &open.signals {
        if order.is_eq() && result.decisive.iter().any(|it| Signal::Message(it.0) == located.0) {
            evidence.push(located);
        }
    }

    'quorums: for quorum in open.quorums.iter().rev() {
        let threshold = match *quorum {
            Ok(threshold) => threshold,
            Err(pattern) => {
                result.alarm = Some(Alarm::MixedQuorum(pattern));
                break;
            }
        };

        for case in cases(worlds.rules, &open, &evidence, threshold) {
            let world = worlds.of(Runs::Of(&case, facts), &result.decisive)?;
            if let [first, second, ..] = Vec::from_iter(world.decisions.iter().copied())[..] {
                result.alarm = Some(Alarm::TwoValues(threshold, [first, second]));
                break 'quorums;
            }
            if let Some(failure) = world.failure {
                result.alarm = Some(Alarm::Fails(failure));
                break 'quorums;
            }
            if result.example.is_none() && !world.decisions.is_empty() {
                result.example = Some((case, world));
            }
        }
    }

    result.open = Some(open);
    Ok(result)
}

/// Returns a minimal set of decisive rules without which nothing is decided and nothing fails.
///
/// The candidates are dropped in the order in which their messages first appear. So the quorum
/// that stays is the last before a decision: that of the votes, and not that of the promises.
fn choose_decisive(worlds: &Worlds<'_>) -> Result<std::result::Result<Vec<Decisive>, Alarm>> {
    let rules = worlds.rules;
    let mut reached = BTreeSet::new();
    for rule in rules.all().filter(|rule| rule.of_message.count() > 0) {
        for counting in &rule.counting {
            if let Counting::Tests(_, threshold, true) = *counting {
                reached.extend(rule.message().map(|pattern| (pattern, threshold)));
            }
        }
    }
    let mut decisive = Vec::from_iter(reached);
    decisive.sort_by_key(|(pattern, _)| rules.messages.iter().position(|it| it.0 == *pattern));

    let alarm_without = |decisive: &[Decisive]| -> Result<Option<Alarm>> {
        let world = worlds.of(Runs::Undecisive, decisive)?;
        let undue = (!world.decisions.is_empty()).then_some(Alarm::DecidesWithoutQuorum);
        Ok(world.failure.map(Alarm::Fails).or(undue))
    };
    if let Some(alarm) = alarm_without(&decisive)? {
        return Ok(Err(alarm));
    }

    for candidate in decisive.clone() {
        let fewer = Vec::from_iter(decisive.iter().copied().filter(|other| *other != candidate));
        if alarm_without(&fewer)?.is_none() {
            decisive = fewer;
        }
    }
    Ok(Ok(decisive))
}

/// Returns cases of which one is true if so many processes each send some of the evidence.
fn cases(
    rules: &Rules,
    open: &World,
    evidence: &[LocatedSignal],
    threshold: ThresholdId,
) -> Vec<Case> {
    let duty_of_marked = duty(rules, open, evidence);
    let without_request =
        Case { evidence: evidence.into(), threshold, duty_of_marked, duty_of_owner: None };

    let mut cases = Vec::new();
    for cause in BTreeSet::from_iter(evidence.iter().flat_map(|sent| &open.origins[sent].causes)) {
        let is_only_of_owner = |request: &LocatedSignal| {
            open.origins[request].states.iter().all(|(is_owner, _)| *is_owner)
        };
        let request = cause.filter(is_only_of_owner);
        let Some(duty_of_owner) = request.and_then(|request| duty(rules, open, &[request])) else {
            return vec![without_request];
        };
        cases.push(Case { duty_of_owner: Some(duty_of_owner), ..without_request.clone() });
    }
    cases
}

/// Returns the duty to send one of some signals, unless several parts send them. No part could then
/// know whether it must.
fn duty(rules: &Rules, open: &World, signals: &[LocatedSignal]) -> Option<Duty> {
    let senders = signals.iter().flat_map(|signal| &open.origins[signal].states);
    let senders = FxHashSet::from_iter(senders.copied());
    let parts =
        BTreeSet::from_iter(senders.iter().map(|(_, (state, _))| rules.states[*state].part));
    let [part] = Vec::from_iter(parts)[..] else { return None };

    let mut possible_from = senders.clone();
    let mut pending = Vec::from_iter(senders.iter().copied());
    while let Some((is_owner, state)) = pending.pop() {
        for &earlier in open.predecessors.get(&(is_owner, state)).into_iter().flatten() {
            if possible_from.insert((is_owner, earlier)) {
                pending.push((is_owner, earlier));
            }
        }
    }
    Some(Duty { signals: signals.into(), part, possible_from })
}

/// Proves that once a majority has voted for a value in c, no vote in c or above is for another.
pub(super) fn prove_one_value_chosen(
    worlds: &Worlds<'_>,
    open: &World,
    facts: &Facts,
) -> Result<Option<Alarm>> {
    for (&(evidence, _), order) in &open.signals {
        let (Signal::Vote(chosen), Ordering::Equal) = (evidence.0, order) else { continue };

        for case in cases(worlds.rules, open, &[evidence], Rules::MAJORITY) {
            let world = worlds.of(Runs::Of(&case, facts), &[])?;
            for (&((signal, _), _), order) in &world.signals {
                if let Signal::Vote(value) = signal
                    && value != chosen
                    && order.is_ge()
                {
                    return Ok(Some(Alarm::TwoValues(Rules::MAJORITY, [chosen, value])));
                }
            }
        }
    }
    Ok(None)
}

/// Proves that a value is decided only if some process has it as its input.
pub(super) fn prove_validity(worlds: &Worlds<'_>) -> Result<Option<Alarm>> {
    for value in 0..worlds.rules.value_count {
        if worlds.of(Runs::WithoutInput(value), &[])?.decisions.contains(&value) {
            return Ok(Some(Alarm::NotProposed(value)));
        }
    }
    Ok(None)
}
