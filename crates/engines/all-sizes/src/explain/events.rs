//! The lemmas of an event-driven protocol: why each thing is first done, and what follows.

use std::collections::{BTreeMap, BTreeSet};

use quorate_threshold::automaton::{Event, EventAutomaton};
use quorate_threshold::theorem::{FaultKind, Lemma};

use super::inequalities::{Leaf, Names, features, leaves, visit};
use super::lemma::{Mirror, exchanged, joined};
use crate::certificate::{Clause, Milestone, Query, Refutation};
use crate::search::Proof;
use crate::search::events::{milestones, rules};
use crate::search::formula::{Origin, guard_atoms};

pub(super) fn lemmas(proof: &Proof, body: &EventAutomaton) -> Vec<Lemma> {
    let automaton = &proof.certificate.automaton;
    let labels = || body.messages.iter().map(|it| it.label.as_str()).collect::<Vec<_>>();
    let (mut firsts, mut has_lasts, mut sums) =
        (BTreeSet::new(), false, BTreeMap::<_, Vec<_>>::new());
    for (query, refutation) in &proof.refutations {
        visit(refutation, &mut |it| match it {
            Refutation::Cases { clause: Clause::First(it), .. } => firsts.extend([*it]),
            Refutation::Cases { clause: Clause::Last(..), .. } => has_lasts = true,
            _ => {}
        });
        if let Query::Violation(name, _) = query {
            sums.entry(name).or_default().extend(leaves(refutation));
        }
    }
    let mut lemmas: Vec<Lemma> =
        firsts.into_iter().map(|it| Lemma::plain(first(proof, body, it))).collect();
    let mut mirror = Mirror { values: &automaton.values, seen: BTreeSet::new() };
    lemmas.retain(|lemma| mirror.is_new(|pair| exchanged(&lemma.statement, pair)));
    if has_lasts {
        lemmas.push(Lemma::plain(
            "In the end, each correct process has handled every message of a correct process, and \
             the last copy with a count that includes all correct senders."
                .into(),
        ));
    }
    // Requirements with the same reason share a lemma.
    let mut reasons: Vec<(Vec<String>, _)> = Vec::new();
    for name in &proof.certificate.theorem.requirements {
        let weight = |leaf: &&Leaf<'_>| {
            let it = features(leaf);
            (it.is_uniform, it.uses_bound, it.testers, std::cmp::Reverse(leaf.len()))
        };
        let leaf = sums.get(name).and_then(|all| all.iter().rev().max_by_key(weight));
        let steps = leaf
            .filter(|it| features(it).testers > 0)
            .map(|it| Names::new(automaton, labels(), &[]).steps(it));
        match reasons.iter_mut().find(|(_, known)| *known == steps) {
            Some((names, _)) => names.push(name.clone()),
            None => reasons.push((vec![name.clone()], steps)),
        }
    }
    lemmas.extend(reasons.into_iter().map(|(names, steps)| Lemma {
        statement: format!("No run that fits the above violates {}.", joined(names, " or ")),
        supposition: steps.iter().map(|_| "One of the cases:").collect(),
        steps: steps.unwrap_or_default(),
    }));
    lemmas
}

/// Says what the first process to pass a milestone has just handled.
fn first(proof: &Proof, body: &EventAutomaton, milestone: Milestone) -> String {
    let automaton = &proof.certificate.automaton;
    let value = |it: u16| automaton.values.get(usize::from(it)).map_or("⊥", String::as_str);
    let labels: Vec<&str> = body.messages.iter().map(|it| it.label.as_str()).collect();
    let (names, is_multicast) =
        (Names::new(automaton, labels.clone(), &[1]), automaton.problem == "multicast");
    let passed: Vec<_> = body.locations.iter().map(milestones).collect();
    let mut ways = BTreeMap::<String, BTreeSet<BTreeSet<String>>>::new();
    for rule in rules(body)
        .iter()
        .filter(|it| !passed[it.from].contains(&milestone) && passed[it.to].contains(&milestone))
    {
        let event = match rule.event {
            Event::Input(input) => format!("on the input {}", value(input)),
            Event::FromLeader(message) | Event::FromFollower(message) => {
                let is_early = passed
                    .iter()
                    .any(|it| it.contains(&Milestone::Send(message)) && !it.contains(&milestone));
                if !is_early && proof.certificate.theorem.faults != FaultKind::Byzantine {
                    continue;
                }
                format!(
                    "on receiving {}{}",
                    labels[message],
                    if is_early { "" } else { " from traitors alone" }
                )
            }
            Event::Timeout => "on a timeout".into(),
            Event::Restart => "on a restart".into(),
        };
        let tests =
            guard_atoms(automaton, &rule.guard, 1).into_iter().filter(|it| it.1 == Origin::Test);
        ways.entry(event)
            .or_default()
            .insert(tests.filter_map(|it| names.inequality(&it.0)).collect());
    }
    let ways = ways.into_iter().map(|(event, guards)| {
        let is_weakest = |it: &&BTreeSet<String>| {
            !guards.iter().any(|other| other.len() < it.len() && other.is_subset(it))
        };
        match joined(
            guards.iter().filter(is_weakest).map(|it| joined(it.iter().cloned(), " and ")),
            " or ",
        ) {
            tests if tests.is_empty() => event,
            tests => format!("{event} with {tests}"),
        }
    });
    let action = match milestone {
        Milestone::Send(message) => format!("send {}", labels[message]),
        Milestone::Output(it) => {
            format!("{} {}", if is_multicast { "deliver" } else { "decide" }, value(it))
        }
        Milestone::SecondOutput => "deliver twice".into(),
    };
    match joined(ways, ", or ") {
        ways if ways.is_empty() => format!("No process can be the first to {action}."),
        ways => format!("The first process p to {action} does so {ways}."),
    }
}
