//! Checks that every number in a certificate names something, so that the verifier can index.

use quorate_threshold::automaton::{
    Action, Body, COEFFICIENT_MAX, Event, EventAutomaton, Linear, Location, RoundAutomaton,
    RoundTiming, Step, Tree, Unknown,
};

use crate::certificate::{Certificate, Node};

/// The largest number of local states of a node, and of values.
const LOCALS_MAX: usize = 4_096;

pub(super) fn check(certificate: &Certificate) -> Result<(), String> {
    let automaton = &certificate.automaton;
    let is_quotient = |(at, (dividend, divisor)): (usize, &(Linear, i64))| {
        (1..=COEFFICIENT_MAX).contains(divisor) && is_linear(dividend, at)
    };
    let (quotients, values) = (automaton.quotients.len(), automaton.values.len());
    let is_body = match &automaton.body {
        Body::Rounds(body) => {
            let is_node = |it: &Node| {
                let has_rules =
                    |step: &Step| it.locals.iter().all(|it| step.rules.contains_key(&it.state));
                it.locals.len() <= LOCALS_MAX
                    && body.steps.get(usize::from(it.step)).is_some_and(has_rules)
            };
            automaton.problem == "consensus"
                && is_rounds(body, values, quotients)
                && certificate.nodes.iter().all(is_node)
        }
        Body::Events(body) => is_events(body, quotients),
        Body::Quorums(size) => is_tree(size, quotients, &|size| is_linear(size, quotients)),
    };
    match () {
        () if certificate.theorem.requirements.is_empty() => Err("it names no requirement".into()),
        () if is_body
            && (1..=LOCALS_MAX).contains(&values)
            && automaton.quotients.iter().enumerate().all(is_quotient) =>
        {
            Ok(())
        }
        () => Err("its automaton or one of its nodes is malformed".into()),
    }
}

fn is_linear(linear: &Linear, quotients: usize) -> bool {
    let is_small = |number: &i64| (-COEFFICIENT_MAX..=COEFFICIENT_MAX).contains(number);
    let is_defined = |unknown| match unknown {
        Unknown::Quotient(at) => at < quotients,
        Unknown::Count(message) => message < LOCALS_MAX,
        _ => true,
    };
    is_small(&linear.constant)
        && linear.terms.iter().all(|(it, factor)| is_small(factor) && is_defined(*it))
}

fn is_tree<L>(tree: &Tree<L>, quotients: usize, is_leaf: &dyn Fn(&L) -> bool) -> bool {
    match tree {
        Tree::Leaf(leaf) => is_leaf(leaf),
        Tree::Test(test, _) if !is_linear(test, quotients) => false,
        Tree::Test(_, sides) | Tree::Coin(sides) => {
            sides.iter().all(|it| is_tree(it, quotients, is_leaf))
        }
    }
}

fn is_rounds(body: &RoundAutomaton, values: usize, quotients: usize) -> bool {
    let (prologue, steps) = (usize::from(body.schedule.prologue), body.steps.len());
    let is_timing = match &body.timing {
        RoundTiming::Synchronous { phases, .. } => {
            let is_of_sizes = |(it, _): &(Unknown, i64)| {
                matches!(it, Unknown::N | Unknown::F | Unknown::Quotient(_))
            };
            is_linear(phases, quotients) && phases.terms.iter().all(is_of_sizes)
        }
        RoundTiming::Asynchronous { believes, implied_votes } => {
            prologue == 0
                && body.schedule.king.is_none()
                && implied_votes.len() == steps
                && is_tree(believes, quotients, &|_| true)
        }
    };
    let has_rules = body.steps.iter().all(|step| {
        step.rules.values().all(|(sent, tree)| {
            sent.is_none_or(|it| it < step.messages.len()) && is_tree(tree, quotients, &|_| true)
        })
    });
    let is_schedule = body.schedule.phase > 0
        && steps == prologue + usize::from(body.schedule.phase)
        && steps < u16::MAX.into()
        && body.schedule.king.is_none_or(|king| (prologue..steps).contains(&king.into()));
    is_schedule && is_timing && has_rules && body.initial.len() == values
}

fn is_events(body: &EventAutomaton, quotients: usize) -> bool {
    let (locations, messages) = (&body.locations, body.messages.len());
    let is_location = |from: &Location| {
        let follows = |to: &usize| {
            locations.get(*to).is_some_and(|to| {
                to.is_leader == from.is_leader && to.history.is_superset(&from.history)
            })
        };
        let is_event = |event: &Event| match event {
            Event::FromLeader(message) | Event::FromFollower(message) => *message < messages,
            _ => true,
        };
        !from
            .history
            .iter()
            .any(|it| matches!(it, Action::Send(message, _) if *message >= messages))
            && from
                .rules
                .iter()
                .all(|(event, tree)| is_event(event) && is_tree(tree, quotients, &follows))
    };
    matches!(&locations[..], [leader, other, ..] if leader.is_leader && !other.is_leader)
        && locations.len() <= LOCALS_MAX
        && locations.iter().all(is_location)
}
