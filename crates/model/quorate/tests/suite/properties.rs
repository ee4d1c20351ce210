//! Invariants over global states, against a reference: a plain enumeration of all states.
//!
//! Protocols are drawn as tables. For some states that are reachable and some that are not, the
//! invariant "this state does not occur" must be violated and proved, respectively.

use std::collections::{BTreeSet, VecDeque};

use quorate::prelude::*;

const N: u16 = 3;
/// The number of messages that a process sends at most.
const SENDS_MAX: u8 = 2;

#[derive(Clone, Default, Data)]
struct Table {
    value: u8,
    sent: u8,
}

impl Table {
    /// One step, as the table of this seed has it: the receiver and the message, if one is sent.
    /// With an even seed every process has the same table, so that symmetry applies.
    fn step(&mut self, seed: u64, me: u16, from: Option<u16>, word: u8) -> Vec<(u16, u8)> {
        let place = [seed, seed % 2 * u64::from(me), self.value.into(), word.into()];
        let drawn = place.iter().fold(0, |all, part| mix(all ^ part));
        self.value = (drawn % 3) as u8;
        let receivers: Vec<u16> = match (from, drawn >> 8 & 1) {
            (None, _) => (0..N).filter(|other| *other != me).collect(),
            (Some(from), 0) => vec![from],
            (Some(_), _) => Vec::new(),
        };
        if receivers.is_empty() || self.sent == SENDS_MAX {
            return Vec::new();
        }
        self.sent += 1;
        receivers.into_iter().map(|to| (to, (drawn >> 16 & 1) as u8)).collect()
    }

    fn take(&mut self, from: Option<u16>, word: u8, cx: &mut Context<'_, Self>) {
        for (to, word) in self.step(*cx.config, cx.me.0, from, word) {
            cx.send(Process(to), word);
        }
    }
}

/// The first number, or in the long tier the second.
fn size<T>(fast: T, long: T) -> T {
    if std::env::var_os("QUORATE_LONG").is_some() { long } else { fast }
}

fn mix(number: u64) -> u64 {
    let number = number.wrapping_add(0x9e37_79b9_7f4a_7c15).wrapping_mul(0xbf58_476d_1ce4_e5b9);
    number ^ number >> 29
}

impl Protocol for Table {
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
        self.take(None, 2, cx);
    }

    fn on_message(&mut self, from: Process, word: u8, cx: &mut Context<'_, Self>) {
        self.take(Some(from.0), word, cx);
    }
}

/// What an invariant sees: the local states, and the sorted messages as (from, to, word).
type Snapshot = (Vec<Table>, Vec<(u16, u16, u8)>);

fn snapshot(state: &State<'_, Table>) -> Snapshot {
    let flying = state.in_flight().map(|sent| (sent.from.0, sent.to.0, *sent.message));
    let mut flying: Vec<_> = flying.collect();
    flying.sort_unstable();
    (state.processes().cloned().collect(), flying)
}

/// The links of a model.
#[derive(Clone, Copy, PartialEq, Debug)]
enum Model {
    Reliable,
    Fifo,
    /// A message stays in flight for ever, and can be received again.
    Lossy,
}

/// Every state of the protocol in which p0 and p1 get a request at some time.
fn reachable(seed: u64, model: Model) -> BTreeSet<Snapshot> {
    let first = (vec![Table::default(); N.into()], Vec::<(u16, u16, u8)>::new(), [true; 2]);
    let (mut seen, mut queue) = (BTreeSet::from([first.clone()]), VecDeque::from([first]));
    while let Some((locals, flying, waiting)) = queue.pop_front() {
        let mut step = |me: u16, from, word, mut flying: Vec<(u16, u16, u8)>, waiting| {
            let mut locals = locals.clone();
            let sent = locals[usize::from(me)].step(seed, me, from, word);
            flying.extend(sent.into_iter().map(|(to, word)| (me, to, word)));
            // The sort is stable, so each link keeps its order.
            flying
                .sort_by_key(|&(from, to, word)| (from, to, word * u8::from(model != Model::Fifo)));
            if model == Model::Lossy {
                flying.dedup();
            }
            let next = (locals, flying, waiting);
            if seen.insert(next.clone()) {
                queue.push_back(next);
            }
        };
        for me in (0..2).filter(|me| waiting[usize::from(*me)]) {
            step(me, None, 2, flying.clone(), [waiting[0] && me != 0, waiting[1] && me != 1]);
        }
        for (at, &(from, to, word)) in flying.iter().enumerate() {
            if model == Model::Fifo && flying[..at].iter().any(|m| (m.0, m.1) == (from, to)) {
                continue;
            }
            let mut rest = flying.clone();
            if model != Model::Lossy {
                rest.remove(at);
            }
            step(to, Some(from), word, rest, waiting);
        }
    }
    let sorted = |(locals, mut flying, _): (Vec<Table>, Vec<_>, _)| {
        flying.sort_unstable();
        (locals, flying)
    };
    seen.into_iter().map(sorted).collect()
}

#[test]
fn an_invariant_sees_exactly_the_reachable_states() -> quorate::Result<()> {
    let mut counts = [0, 0];
    for seed in 0..size(6, 200) {
        let everywhere =
            [Model::Reliable, Model::Fifo, Model::Lossy].map(|m| (m, reachable(seed, m)));
        let all: Vec<&Snapshot> = everywhere.iter().flat_map(|(_, states)| states).collect();
        for (model, states) in &everywhere {
            let links = if *model == Model::Lossy { Links::Lossy } else { Links::Reliable };
            let question = Question::new(N, 0).inputs("0,0,-").links(links).set("table", seed);
            let question = Question { fifo: *model == Model::Fifo, ..question.max_timeouts(0) };
            // No state occurs that the reference lacks.
            let known = states.clone();
            let within =
                protocol::<Table>().invariant("known", move |s| known.contains(&snapshot(s)));
            within.check(&question)?.assert_proved();
            // States of all three models, some with the roles of p0 and p2 exchanged.
            for draw in 0..6 {
                let mut target = all[mix(seed << 8 | draw) as usize % all.len()].clone();
                if draw == 0 {
                    target.0.swap(0, 2);
                }
                let is_reachable = states.contains(&target);
                let absent =
                    protocol::<Table>().invariant("absent", move |s| snapshot(s) != target);
                let verdict = absent.check(&question)?;
                let expected = if is_reachable { Outcome::Violated } else { Outcome::Proved };
                assert_eq!(verdict.outcome(), expected, "{question}, draw {draw}\n{verdict}");
                counts[usize::from(is_reachable)] += 1;
            }
        }
    }
    assert!(counts.iter().all(|count| *count >= 10), "both answers occur: {counts:?}");
    Ok(())
}

/// Each state is asked for, so that no reduction can hide one.
#[test]
fn no_reachable_state_is_skipped() -> quorate::Result<()> {
    for (seed, model) in [(1, Model::Reliable), (2, Model::Reliable), (4, Model::Fifo)] {
        let question = Question::new(N, 0).inputs("0,0,-").set("table", seed).max_timeouts(0);
        let question = Question { fifo: model == Model::Fifo, ..question };
        let states = reachable(seed, model);
        let stride = states.len().div_ceil(size(60, 5_000));
        for target in states.into_iter().step_by(stride) {
            let absent = protocol::<Table>().invariant("absent", move |s| snapshot(s) != target);
            absent.check(&question)?.assert_violated("absent");
        }
    }
    Ok(())
}

#[test]
fn leads_to_is_violated_only_if_the_response_can_stay_away() -> quorate::Result<()> {
    let question = Question::new(N, 0).inputs("0,0,-").set("table", 1).max_timeouts(0);
    let is_quiet = |state: &State<'_, Table>| state.in_flight().next().is_none();
    let drains = protocol::<Table>().leads_to("drains", move |state| !is_quiet(state), is_quiet);
    drains.check(&question)?.assert_proved();
    drains.sweep(&question, 200)?.assert_no_violation();
    drains.check(&question.clone().max_losses(1))?.assert_violated("drains");
    let goes_on = protocol::<Table>().leads_to("goes-on", is_quiet, move |state| !is_quiet(state));
    goes_on.check(&question)?.assert_violated("goes-on");
    goes_on.sweep(&question, 200)?.assert_violated("goes-on");
    Ok(())
}
