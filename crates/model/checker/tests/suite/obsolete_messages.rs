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

fn search(misdeclares: &bool, reduce_order: bool) -> SearchFindings {
    let group = Group { n: 4, f: 0 };
    let question: NetworkQuestion<'_, FirstVoteProtocol> = NetworkQuestion {
        group,
        config: misdeclares,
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
    let (full, reduced) = (search(&false, false), search(&false, true));
    assert!(full.counterexamples.is_empty() && reduced.counterexamples.is_empty());
    assert_eq!((full.explored.states, reduced.explored.states), (8, 2));
}

#[test]
fn false_obsolescence_declaration_is_detected() {
    for reduce_order in [false, true] {
        let found = search(&true, reduce_order);
        assert_eq!(
            found.counterexamples.len(),
            1,
            "the third vote counts, despite the declaration"
        );
    }
}
