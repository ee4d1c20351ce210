//! Tests the reduction that removes messages which a protocol declares obsolete.

use quorate_checker::SearchProgress;
use quorate_checker::network::{
    InitialConfig, NetworkQuestion, SearchFindings, SearchScope, explore,
};
use quorate_kernel::{
    ByzantineContext, Context, Data, Domain, Group, LieSpace, Links, Process, ProcessSet, Protocol,
    Value,
};
use quorate_problems::Consensus;

use crate::models::named;

#[derive(Clone, Data)]
struct Vote;

/// A protocol in which p0 decides on the first vote and declares later votes obsolete. If the
/// configuration is true, that declaration is false: the third vote changes the decision.
#[derive(Clone, Data)]
struct FirstVoteProtocol {
    votes: u16,
}

impl Protocol for FirstVoteProtocol {
    type Problem = Consensus;
    type Config = bool;
    type Message = Vote;
    type Timer = ();
    type Stable = ();

    const HAS_OBSOLETE_MESSAGES: bool = true;

    fn domain(_: &bool) -> Domain {
        Domain::BINARY
    }

    fn start(cx: &mut Context<'_, Self>) -> Self {
        if cx.me != Process(0) {
            cx.send(Process(0), Vote);
        }
        Self { votes: 0 }
    }

    fn on_input(&mut self, _: Value, _: &mut Context<'_, Self>) {}

    fn on_message(&mut self, _: Process, Vote: Vote, cx: &mut Context<'_, Self>) {
        let counts = self.votes == 0 || *cx.config;
        self.votes += u16::from(counts);
        if counts && self.votes != 2 {
            cx.output(Value(u16::from(self.votes == 3)));
        }
    }

    fn is_obsolete(&self, _: Process, Vote: &Vote) -> bool {
        self.votes > 0
    }

    fn lies<'a>(_: ByzantineContext<'a, Self>, _: Process, _: Option<&Vote>) -> LieSpace<'a, Vote> {
        LieSpace::one_of(vec![Vote])
    }
}

/// A protocol in which p0 decides on the first vote and declares later votes obsolete. It would
/// count a second copy of a deciding vote from p1, but no such copy is ever in flight.
#[derive(Clone, Data)]
struct RepeatedVoteProtocol {
    has_decided: bool,
    votes_of_p1: u16,
}

impl Protocol for RepeatedVoteProtocol {
    type Problem = Consensus;
    type Config = ();
    type Message = Vote;
    type Timer = ();
    type Stable = ();

    const HAS_OBSOLETE_MESSAGES: bool = true;

    fn domain((): &()) -> Domain {
        Domain::BINARY
    }

    fn start(cx: &mut Context<'_, Self>) -> Self {
        if cx.me != Process(0) {
            cx.send(Process(0), Vote);
        }
        Self { has_decided: false, votes_of_p1: 0 }
    }

    fn on_input(&mut self, _: Value, _: &mut Context<'_, Self>) {}

    fn on_message(&mut self, from: Process, Vote: Vote, cx: &mut Context<'_, Self>) {
        let counts = !self.has_decided || self.votes_of_p1 > 0;
        self.votes_of_p1 += u16::from(counts && from == Process(1));
        if !std::mem::replace(&mut self.has_decided, true) {
            cx.output(Value(0));
        }
    }

    fn is_obsolete(&self, _: Process, Vote: &Vote) -> bool {
        self.has_decided
    }
}

fn search<P: Protocol>(config: &P::Config, reduce_order: bool) -> SearchFindings {
    let group = Group { n: 4, f: 0 };
    let question: NetworkQuestion<'_, P> = NetworkQuestion {
        group,
        config,
        scope: SearchScope { reduce_order, ..SearchScope::of(Links::Reliable) },
        initial_configs: vec![InitialConfig {
            traitors: ProcessSet::new(),
            crash_stop: ProcessSet::new(),
            origin: None,
            requests: vec![(0, Vec::new()); group.size()],
        }],
        requirements: named(&["irrevocability"]),
        budget: Default::default(),
        wide_fingerprints: false,
    };
    explore(&question, 1, &SearchProgress::default())
}

#[test]
fn obsolete_messages_are_removed() {
    let (full, reduced) =
        (search::<FirstVoteProtocol>(&false, false), search::<FirstVoteProtocol>(&false, true));
    assert!(full.counterexamples.is_empty() && reduced.counterexamples.is_empty());
    assert_eq!((full.explored.states, reduced.explored.states), (8, 2));
}

#[test]
fn false_obsolescence_declaration_is_detected() {
    for reduce_order in [false, true] {
        let found = search::<FirstVoteProtocol>(&true, reduce_order);
        assert_eq!(
            found.counterexamples.len(),
            1,
            "the third vote counts, despite the declaration"
        );
    }
}

#[test]
fn a_consumed_message_is_not_tested_for_obsolescence() {
    // Without the reduction, the votes of p2 and p3 would lead to different states.
    assert_eq!(search::<RepeatedVoteProtocol>(&(), true).explored.states, 3);
}
