//! Tests invariants over global states against a brute-force enumeration of the reachable states.
//!
//! The protocols are pseudo-random transition tables. The invariant "this state does not occur"
//! must be violated for reachable states and proved for unreachable ones.

use std::collections::{BTreeSet, VecDeque};

use quorate::prelude::*;
use quorate_seeds::{seed, size};

const N: u16 = 3;
const INPUTS: [&str; 3] = ["0", "0", "-"];
/// The maximum number of steps in which one process of the test protocol sends messages.
const SENDS_MAX: u8 = 2;

#[derive(Clone, Default, Data)]
struct RandomTableProtocol {
    value: u8,
    sent: u8,
}

impl RandomTableProtocol {
    /// Takes one step of the pseudo-random transition table for `seed` and returns the messages to
    /// send, with their receivers. With an even seed all processes share one table, so symmetry
    /// reduction applies.
    fn step(&mut self, seed: u64, me: u16, from: Option<u16>, payload: u8) -> Vec<(u16, u8)> {
        let key = [seed, seed % 2 * u64::from(me), self.value.into(), payload.into()];
        let hash = key.iter().fold(0, |all, part| mix(all ^ part));
        self.value = (hash % 3) as u8;
        let receivers: Vec<u16> = match (from, hash >> 8 & 1) {
            (None, _) => (0..N).filter(|other| *other != me).collect(),
            (Some(from), 0) => vec![from],
            (Some(_), _) => Vec::new(),
        };
        if receivers.is_empty() || self.sent == SENDS_MAX {
            return Vec::new();
        }
        self.sent += 1;
        receivers.into_iter().map(|to| (to, (hash >> 16 & 1) as u8)).collect()
    }

    fn handle(&mut self, from: Option<u16>, payload: u8, cx: &mut Context<'_, Self>) {
        for (to, payload) in self.step(*cx.config, cx.me.0, from, payload) {
            cx.send(Process(to), payload);
        }
    }
}

fn mix(number: u64) -> u64 {
    let number = number.wrapping_add(0x9e37_79b9_7f4a_7c15).wrapping_mul(0xbf58_476d_1ce4_e5b9);
    number ^ number >> 29
}

impl Protocol for RandomTableProtocol {
    type Problem = Unspecified;
    type Message = u8;
    type Config = u64;
    type Timer = ();
    type Stable = ();

    fn configure(setup: &Setup) -> Result<u64, String> {
        setup.number("table", 0, 0, u64::MAX)
    }

    fn domain(_: &u64) -> Domain {
        Domain::BINARY
    }

    fn start(_: &mut Context<'_, Self>) -> Self {
        Self::default()
    }

    fn on_input(&mut self, _: Value, cx: &mut Context<'_, Self>) {
        self.handle(None, 2, cx);
    }

    fn on_message(&mut self, from: Process, payload: u8, cx: &mut Context<'_, Self>) {
        self.handle(Some(from.0), payload, cx);
    }
}

/// A global state as an invariant sees it: the local states, and the sorted messages as (from, to,
/// payload).
type GlobalState = (Vec<RandomTableProtocol>, Vec<(u16, u16, u8)>);

fn snapshot(state: &State<'_, RandomTableProtocol>) -> GlobalState {
    let in_flight = state.in_flight().map(|sent| (sent.from.0, sent.to.0, *sent.message));
    let mut in_flight: Vec<_> = in_flight.collect();
    in_flight.sort_unstable();
    (state.processes().cloned().collect(), in_flight)
}

/// The link semantics that the test's brute-force enumeration of reachable states assumes.
#[derive(Clone, Copy, PartialEq, Debug)]
enum LinkKind {
    Reliable,
    Fifo,
    /// A link on which a message stays in flight for ever, so it can be received any number of
    /// times or never.
    Lossy,
}

/// Enumerates the reachable states when p0 and p1 each receive one request at any time.
fn reachable(seed: u64, model: LinkKind) -> BTreeSet<GlobalState> {
    let first =
        (vec![RandomTableProtocol::default(); N.into()], Vec::<(u16, u16, u8)>::new(), [true; 2]);
    let (mut seen, mut queue) = (BTreeSet::from([first.clone()]), VecDeque::from([first]));
    while let Some((locals, in_flight, waiting)) = queue.pop_front() {
        let mut step = |me: u16, from, payload, mut in_flight: Vec<(u16, u16, u8)>, waiting| {
            let mut locals = locals.clone();
            let sent = locals[usize::from(me)].step(seed, me, from, payload);
            in_flight.extend(sent.into_iter().map(|(to, payload)| (me, to, payload)));
            // The sort is stable, so each link keeps its order.
            in_flight.sort_by_key(|&(from, to, payload)| {
                (from, to, payload * u8::from(model != LinkKind::Fifo))
            });
            if model == LinkKind::Lossy {
                in_flight.dedup();
            }
            let next = (locals, in_flight, waiting);
            if seen.insert(next.clone()) {
                queue.push_back(next);
            }
        };
        for me in (0..2).filter(|me| waiting[usize::from(*me)]) {
            step(me, None, 2, in_flight.clone(), [waiting[0] && me != 0, waiting[1] && me != 1]);
        }
        for (at, &(from, to, payload)) in in_flight.iter().enumerate() {
            if model == LinkKind::Fifo && in_flight[..at].iter().any(|m| (m.0, m.1) == (from, to)) {
                continue;
            }
            let mut rest = in_flight.clone();
            if model != LinkKind::Lossy {
                rest.remove(at);
            }
            step(to, Some(from), payload, rest, waiting);
        }
    }
    let sorted = |(locals, mut in_flight, _): (Vec<RandomTableProtocol>, Vec<_>, _)| {
        in_flight.sort_unstable();
        (locals, in_flight)
    };
    seen.into_iter().map(sorted).collect()
}

#[test]
fn an_invariant_sees_exactly_the_reachable_states() -> quorate::Result<()> {
    let mut counts = [0, 0];
    for seed in seed(1)..seed(size(3, 100)) {
        let everywhere =
            [LinkKind::Reliable, LinkKind::Fifo, LinkKind::Lossy].map(|m| (m, reachable(seed, m)));
        let all: Vec<&GlobalState> = everywhere.iter().flat_map(|(_, states)| states).collect();
        for (model, states) in &everywhere {
            let links = if *model == LinkKind::Lossy { Links::Lossy } else { Links::Reliable };
            let question = Question::new(N, 0).inputs(INPUTS).links(links).set("table", seed);
            let mut question = question.max_timeouts(0);
            question.model.fifo = *model == LinkKind::Fifo;
            // The checker reaches no state that the reference lacks. Only the invariant is
            // required, since some tables end in a state that counts as a deadlock.
            let known = states.clone();
            let within = protocol::<RandomTableProtocol>()
                .invariant("known", move |s| known.contains(&snapshot(s)));
            within.check(&question.clone().require("known"))?.assert_proved();
            // Sample states from all three models, some with p0 and p2 swapped.
            for draw in 0..size(2, 6) {
                let mut target = all[mix(seed << 8 | draw) as usize % all.len()].clone();
                if draw == 0 {
                    target.0.swap(0, 2);
                }
                let is_reachable = states.contains(&target);
                let absent = protocol::<RandomTableProtocol>()
                    .invariant("absent", move |s| snapshot(s) != target);
                let verdict = absent.check(&question.clone().require("absent"))?;
                let expected = if is_reachable { Outcome::Violated } else { Outcome::Proved };
                assert_eq!(verdict.outcome, expected, "{question}, draw {draw}\n{verdict}");
                counts[usize::from(is_reachable)] += 1;
            }
        }
    }
    assert!(counts.iter().all(|count| *count >= size(2, 10)), "both answers occur: {counts:?}");
    Ok(())
}

/// For each sampled reachable state, the checker must find a violation of the invariant that this
/// state never occurs. This shows that no reduction hides the state.
#[test]
fn no_reachable_state_is_skipped() -> quorate::Result<()> {
    for (seed, model) in [(1, LinkKind::Reliable), (2, LinkKind::Reliable), (4, LinkKind::Fifo)] {
        let mut question = Question::new(N, 0).inputs(INPUTS).set("table", seed).max_timeouts(0);
        question.model.fifo = model == LinkKind::Fifo;
        let states = reachable(seed, model);
        let stride = states.len().div_ceil(size(60, 5_000));
        for target in states.into_iter().step_by(stride) {
            let absent = protocol::<RandomTableProtocol>()
                .invariant("absent", move |s| snapshot(s) != target);
            absent.check(&question)?.assert_violated("absent");
        }
    }
    Ok(())
}

#[test]
fn leads_to_is_violated_only_if_the_response_may_never_occur() -> quorate::Result<()> {
    let unbounded = Question::new(N, 0).inputs(INPUTS).set("table", 1);
    let question = unbounded.clone().max_timeouts(0);
    let is_quiet = |state: &State<'_, RandomTableProtocol>| state.in_flight().next().is_none();
    let drains = protocol::<RandomTableProtocol>().leads_to(
        "drains",
        move |state| !is_quiet(state),
        is_quiet,
    );
    drains.check(&question)?.assert_proved();
    drains.sweep(&unbounded, 200)?.assert_no_violation();
    drains.check(&question.clone().max_losses(1))?.assert_violated("drains");
    let goes_on = protocol::<RandomTableProtocol>()
        .leads_to("goes-on", is_quiet, move |state| !is_quiet(state));
    goes_on.check(&question)?.assert_violated("goes-on");
    goes_on.sweep(&unbounded, 200)?.assert_violated("goes-on");
    Ok(())
}
