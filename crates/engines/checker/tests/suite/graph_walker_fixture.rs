//! A one-process test protocol that walks a given graph, with one running timer per label of the
//! outgoing edges. A timer whose label leaves both ends of a step keeps running.

use std::collections::BTreeSet;

use quorate_checker::network::{Fairness, InitialConfig, NetworkQuestion, SearchScope};
use quorate_kernel::{Context, Data, Domain, Group, Links, Process, ProcessSet, Protocol, Value};
use quorate_problems::Consensus;

use crate::models::two_phase::TwoPhaseMessage;

/// An edge as (source node, timer label, target nodes); the target is chosen at random.
pub(crate) type TimerLabelledEdge = (u8, u8, &'static [u8]);

/// The graph node at which the graph-walking test process decides.
pub(crate) const GOAL: u8 = 9;

#[derive(Clone, Default, Data)]
pub(crate) struct GraphWalkerProtocol {
    node: u8,
    running: BTreeSet<u8>,
}

impl GraphWalkerProtocol {
    fn enter(&mut self, node: u8, cx: &mut Context<'_, Self>) {
        self.node = node;
        let edges = cx.config.iter().filter(|(from, ..)| *from == node);
        let wanted: BTreeSet<u8> = edges.map(|(_, timer, _)| *timer).collect();
        for timer in self.running.difference(&wanted) {
            cx.cancel_timer(*timer);
        }
        for timer in wanted.difference(&self.running) {
            cx.set_timer(*timer, 1);
        }
        self.running = wanted;
        if node == GOAL {
            cx.output(Value(0));
        }
    }
}

impl Protocol for GraphWalkerProtocol {
    type Problem = Consensus;
    type Config = &'static [TimerLabelledEdge];
    /// Unused: the process sends no messages.
    type Message = TwoPhaseMessage;
    type Timer = u8;
    type Stable = ();

    fn domain(_: &Self::Config) -> Domain {
        Domain { size: 2 }
    }

    fn start(cx: &mut Context<'_, Self>) -> Self {
        let mut new = Self::default();
        new.enter(0, cx);
        new
    }

    fn on_input(&mut self, _: Value, _: &mut Context<'_, Self>) {}

    fn on_message(&mut self, _: Process, _: TwoPhaseMessage, _: &mut Context<'_, Self>) {}

    fn on_timer(&mut self, timer: u8, cx: &mut Context<'_, Self>) {
        self.running.remove(&timer);
        let here = self.node;
        let edge = cx.config.iter().find(|(from, label, _)| (*from, *label) == (here, timer));
        let Some((_, _, targets)) = edge else { return };
        let choice = cx.choose(targets.len() as u32);
        self.enter(targets[choice as usize], cx);
    }
}

/// Returns the model-checking problem of whether every fair walk of the given graph reaches the
/// goal node.
pub(crate) fn question<'a>(
    edges: &'a &'static [TimerLabelledEdge],
    fairness: Fairness,
) -> NetworkQuestion<'a, GraphWalkerProtocol> {
    let group = Group { n: 1, f: 0 };
    NetworkQuestion {
        group,
        config: edges,
        scope: SearchScope {
            timeouts_max: None,
            fairness: Some(fairness),
            ..SearchScope::of(Links::Reliable)
        },
        initial_configs: vec![InitialConfig {
            traitors: ProcessSet::new(),
            crash_stop: ProcessSet::new(),
            origin: None,
            // Nobody has to decide without a proposal.
            requests: vec![(1, vec![(0, Value(0))])],
        }],
        requirements: crate::models::named(&["termination"]),
        budget: Default::default(),
        wide_fingerprints: false,
    }
}
