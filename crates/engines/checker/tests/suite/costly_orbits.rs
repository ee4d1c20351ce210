//! Tests that a search which gives up symmetry for a costly orbit loses no counterexample. The
//! reference is the search without symmetry and without a limit.

use quorate_checker::SearchProgress;
use quorate_checker::network::{
    InitialConfig, NetworkQuestion, SearchFindings, SearchScope, explore,
};
use quorate_kernel::{
    Context, Data, Domain, Group, Links, Message, Process, ProcessSet, Protocol, Value,
};
use quorate_problems::Consensus;

const OBSERVER: Process = Process(0);

/// When the observer decides 1. All other processes decide 0 when their timers expire.
#[derive(Clone, Default, Data)]
enum Dissent {
    #[default]
    AtTimeout,
    /// Once it has heard of the decisions of exactly these processes. Only one member of an orbit
    /// shows that this is not symmetric.
    AfterHearing(ProcessSet),
}

#[derive(Clone, Data)]
#[data(except(Message))]
struct Decided;

impl Message for Decided {
    fn label(&self, _: &dyn Fn(Value) -> String) -> String {
        "Decided".into()
    }
}

#[derive(Clone, Default, Data)]
struct Voter {
    heard: ProcessSet,
}

impl Protocol for Voter {
    type Problem = Consensus;
    type Config = Dissent;
    type Message = Decided;
    type Timer = ();
    type Stable = ();

    fn domain(_: &Dissent) -> Domain {
        Domain { size: 2 }
    }

    fn start(cx: &mut Context<'_, Self>) -> Self {
        if cx.me != OBSERVER || matches!(cx.config, Dissent::AtTimeout) {
            cx.set_timer((), 1);
        }
        Self::default()
    }

    fn on_input(&mut self, _: Value, _: &mut Context<'_, Self>) {}

    fn on_message(&mut self, from: Process, _: Decided, cx: &mut Context<'_, Self>) {
        self.heard.insert(from);
        if matches!(cx.config, Dissent::AfterHearing(senders) if *senders == self.heard) {
            cx.output(Value(1));
        }
    }

    fn on_timer(&mut self, (): (), cx: &mut Context<'_, Self>) {
        cx.output(Value(u16::from(cx.me == OBSERVER)));
        if matches!(cx.config, Dissent::AfterHearing(_)) {
            cx.send(OBSERVER, Decided);
        }
    }
}

fn search(n: u16, dissent: &Dissent, symmetry: bool, steps_max: Option<u64>) -> SearchFindings {
    let group = Group { n, f: 0 };
    let mut question = NetworkQuestion::<Voter> {
        group,
        config: dissent,
        scope: SearchScope { timeouts_max: None, symmetry, ..SearchScope::of(Links::Reliable) },
        initial_configs: vec![InitialConfig {
            traitors: ProcessSet::new(),
            crash_stop: ProcessSet::new(),
            origin: None,
            requests: vec![(0, Vec::new()); group.size()],
        }],
        requirements: crate::models::named(&["agreement", "irrevocability"]),
        budget: Default::default(),
        wide_fingerprints: false,
    };
    question.budget.steps_max = steps_max;
    explore(&question, 1, &SearchProgress::default())
}

/// Returns each violated requirement, with the length of its counterexample.
fn violations(found: &SearchFindings) -> Vec<(usize, usize)> {
    found.counterexamples.iter().map(|bug| (bug.requirement, bug.run.steps.len())).collect()
}

/// Returns limits on work, each half as large again as the last.
fn limits() -> impl Iterator<Item = u64> {
    std::iter::successors(Some(4), |limit| Some(limit * 3 / 2)).take_while(|limit| *limit < 5_000)
}

#[test]
fn a_search_that_gives_up_symmetry_finds_all_states() {
    let plain = search(10, &Dissent::AtTimeout, false, None);
    assert_eq!((plain.explored.states, violations(&plain)), (1 << 10, vec![(0, 2)]));

    let mut finished_without_symmetry = 0;
    for limit in limits() {
        let found = search(10, &Dissent::AtTimeout, true, Some(limit));
        if found.stopped.is_some() {
            continue;
        }

        assert_eq!(violations(&found), violations(&plain), "limit {limit}");
        if found.symmetry.processes.is_empty() {
            assert_eq!(found.explored.states, plain.explored.states, "limit {limit}");
            finished_without_symmetry += 1;
        }
    }
    assert!(finished_without_symmetry > 0, "no limit has made the search give up symmetry");
}

#[test]
fn no_limit_hides_a_bug_in_one_member_of_an_orbit() {
    const N: u16 = 6;
    for bits in 1..1 << (N - 1) {
        let senders = (1..N).filter(|sender| bits >> (sender - 1) & 1 == 1).map(Process).collect();
        let dissent = Dissent::AfterHearing(senders);
        let expected = violations(&search(N, &dissent, false, None));
        assert_eq!(expected.len(), 1, "{dissent:?}");

        let mut finished = 0;
        for limit in limits() {
            let found = search(N, &dissent, true, Some(limit));
            if found.stopped.is_none() {
                assert_eq!(violations(&found), expected, "{dissent:?}, limit {limit}");
                finished += 1;
            }
        }
        assert!(finished > 0, "{dissent:?}");
    }
}
