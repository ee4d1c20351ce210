//! Generates histories of the workloads with invariants, and judges them by brute force.

mod kafka;

use std::collections::{HashMap, HashSet};

use fastrand::Rng;
use quorate_history::Value::{Int, List, Map, Nil};
use quorate_history::workloads::{InvariantFailure, check};
use quorate_history::{
    EventType, History, HistoryEvent, InitialValue, ObjectType, ParsedEvents, Value,
};
use quorate_seeds::seeds;

/// An operation, with the times of its two events.
struct Call {
    process: usize,
    start: usize,
    end: usize,
    outcome: EventType,
    name: &'static str,
    input: Value,
    output: Value,
}

impl Call {
    fn is_ok(&self) -> bool {
        self.outcome == EventType::Ok
    }

    fn is_before(&self, other: &Self) -> bool {
        self.is_ok() && self.end < other.start
    }

    fn may_affect(&self, other: &Self) -> bool {
        self.outcome != EventType::Fail && self.start < other.end
    }
}

/// The choices of a store, which may be faulty.
struct Dice {
    rng: Rng,
    is_faulty: bool,
}

impl Dice {
    fn one_in(&mut self, count: u32) -> bool {
        self.rng.u32(..count) == 0
    }

    fn fault(&mut self, one_in: u32) -> bool {
        self.is_faulty && self.one_in(one_in)
    }

    fn takes_effect(&mut self, call: &Call) -> bool {
        let does = call.is_ok() || (call.outcome == EventType::Info && self.rng.bool());
        does != self.fault(12)
    }

    /// Returns blank calls of two clients. Each takes effect when it is invoked.
    fn schedule(&mut self, count: usize) -> Vec<Call> {
        let (mut processes, mut free, mut now) = ([0, 1], [0, 0], 0);
        let mut calls = Vec::new();
        for _ in 0..count {
            let client = self.rng.usize(..2);
            now = now.max(free[client]) + 1;
            free[client] = now + self.rng.usize(..5).saturating_sub(2);
            let (process, start, end) = (processes[client], 3 * now, 3 * free[client] + 1 + client);
            let outcome = match self.rng.u8(..12) {
                0 => EventType::Fail,
                1 | 2 => EventType::Info,
                _ => EventType::Ok,
            };
            processes[client] += 2 * usize::from(outcome == EventType::Info);
            calls.push(Call {
                process,
                start,
                end,
                outcome,
                name: "read",
                input: Nil,
                output: Nil,
            });
        }
        calls
    }
}

fn int(value: &Value) -> i64 {
    value.as_int().expect("it is an integer")
}

fn items(value: &Value) -> &[Value] {
    value.as_list().expect("it is a list")
}

fn word(text: &'static str) -> Value {
    Value::Keyword(text.into())
}

/// Runs a set or a counter whose early reads are stale.
fn replicate(object: ObjectType, dice: &mut Dice) -> Vec<Call> {
    let (mut calls, mut applied) = (dice.schedule(10), Vec::new());
    let last_name = if dice.one_in(3) { "read" } else { "final-read" };
    let scale = dice.rng.i64(1..4);
    for (at, call) in calls.iter_mut().enumerate() {
        let number = scale * dice.rng.i64(-6..12);
        if at < 7 && !dice.one_in(3) {
            call.name = if object == ObjectType::Broadcast { "broadcast" } else { "add" };
            (call.input, call.output) = (Int(number), Int(number));
            applied.extend(dice.takes_effect(call).then_some(number));
            continue;
        }
        applied.retain(|_| !dice.fault(20));
        let mut seen = applied.clone();
        // A stale read that is not marked could be taken for the final one.
        let may_be_stale = at < 7 && (dice.is_faulty || last_name != "read");
        seen.retain(|_| !(may_be_stale && dice.one_in(3)));
        seen.extend(dice.fault(12).then_some(number / scale));
        call.name = if at < 7 { "read" } else { last_name };
        call.output = match object {
            ObjectType::PnCounter => Int(seen.iter().sum()),
            _ => List(seen.into_iter().map(Int).collect()),
        };
    }
    calls
}

/// Tries every subset of the updates for every read.
fn converges(calls: &[Call]) -> Option<bool> {
    let (mut reads, updates): (Vec<_>, Vec<_>) = calls.iter().partition(|it| it.input == Nil);
    reads.retain(|read| read.is_ok());
    let explains = |read: &Call, is_final: bool| {
        (0..1 << updates.len()).any(|subset| {
            let mut chosen = Vec::new();
            for (at, update) in updates.iter().enumerate() {
                match subset >> at & 1 {
                    1 if update.may_affect(read) => chosen.push(&update.input),
                    0 if !(is_final && update.is_before(read)) => {}
                    _ => return false,
                }
            }
            let List(result) = &read.output else {
                return int(&read.output) == chosen.into_iter().map(int).sum::<i64>();
            };
            let earlier = reads.iter().filter(|other| is_final && other.is_before(read));
            let mut needed = earlier.flat_map(|other| items(&other.output)).chain(result);
            needed.all(|it| chosen.contains(&it)) && chosen.iter().all(|it| result.contains(it))
        })
    };
    if !reads.iter().all(|read| explains(read, read.name == "final-read")) {
        return Some(false);
    }
    let mut late = reads.clone();
    late.retain(|read| updates.iter().all(|it| !it.is_ok() || it.is_before(read)));
    if calls.iter().any(|it| it.name == "final-read") {
        return late.iter().any(|read| read.name == "final-read").then_some(true);
    }
    if !explains(late.last()?, true) {
        return Some(false);
    }
    let has_next =
        |read: &Call| late.iter().any(|it| it.process == read.process && read.is_before(it));
    late.iter().all(|read| has_next(read) || explains(read, true)).then_some(true)
}

fn bank(may_overdraw: bool, dice: &mut Dice) -> (Vec<Call>, Option<bool>) {
    let (mut calls, mut balances, mut seen) = (dice.schedule(8), [4, 4], Vec::new());
    for call in &mut calls {
        let (from, amount) = (dice.rng.usize(..2), dice.rng.i64(1..7));
        if dice.rng.bool() && (may_overdraw || balances[from] >= amount || dice.fault(2)) {
            let fields = [("amount", amount), ("from", from as i64), ("to", 1 - from as i64)];
            call.input = Map(fields.map(|(name, value)| (word(name), Int(value))).into());
            (call.name, call.output) = ("transfer", call.input.clone());
            if dice.takes_effect(call) {
                balances[from] -= amount;
                balances[1 - from] += if dice.fault(4) { 0 } else { amount };
            }
        } else if call.is_ok() {
            call.output = Map((0..).map(Int).zip(balances.map(Int)).collect());
            seen.push(balances);
        }
    }
    let holds = seen.iter().all(|[a, b]| {
        (may_overdraw || (*a >= 0 && *b >= 0)) && seen.iter().all(|[c, d]| a + b == c + d)
    });
    (calls, (!holds || seen.len() > 1).then_some(holds))
}

/// Runs a service that answers request number n with n: an echo, or a generator of ids.
fn count(object: ObjectType, dice: &mut Dice) -> (Vec<Call>, Option<bool>) {
    let (mut calls, is_echo) = (dice.schedule(6), object == ObjectType::Echo);
    calls[0].outcome = EventType::Ok;
    for (at, call) in (0..).zip(&mut calls) {
        (call.name, call.input) = if is_echo { ("echo", Int(at)) } else { ("generate", Nil) };
        call.output = Int(if dice.fault(4) { dice.rng.i64(0..6) } else { at });
    }
    let answered = || calls.iter().filter(|call| call.is_ok());
    let holds = answered().all(|call| match is_echo {
        true => call.output == call.input,
        false => answered().filter(|other| other.output == call.output).count() == 1,
    });
    (calls, Some(holds))
}

/// Returns a workload, a history of it, and whether that holds; `None` if it is undecided.
pub(crate) fn case(seed: u64) -> (ObjectType, Vec<HistoryEvent>, Option<bool>) {
    use ObjectType::{Bank, Broadcast, Echo, GSet, Kafka, OverdraftBank, PnCounter, UniqueIds};
    let mut rng = Rng::with_seed(seed);
    let others = [Bank, Broadcast, Echo, GSet, OverdraftBank, PnCounter, PnCounter, UniqueIds];
    let object = if rng.bool() { Kafka } else { others[rng.usize(..others.len())] };
    let dice = &mut Dice { is_faulty: rng.u8(..3) > 0, rng };
    let (calls, holds) = match object {
        Kafka => kafka::case(dice),
        Bank | OverdraftBank => bank(object == OverdraftBank, dice),
        Echo | UniqueIds => count(object, dice),
        _ => {
            let calls = replicate(object, dice);
            let holds = converges(&calls);
            (calls, holds)
        }
    };
    assert!(dice.is_faulty || holds != Some(false), "seed {seed}: a right store is violated");
    let mut timed = Vec::new();
    for call in &calls {
        let result = if call.is_ok() { &call.output } else { &call.input };
        timed.push((call.start, call, EventType::Invoke, &call.input));
        timed.push((call.end, call, call.outcome, result));
    }
    timed.sort_by_key(|event| event.0);
    let events = (1..).zip(timed).map(|(line, (_, call, kind, value))| HistoryEvent {
        process: Int(call.process as i64),
        kind,
        name: call.name.into(),
        key: None,
        value: value.clone(),
        line,
    });
    (object, events.collect(), holds)
}

#[test]
fn workloads_agree_with_the_reference() {
    let (mut verdicts, mut kinds) = (HashSet::new(), HashMap::new());
    for seed in seeds(5_000, 1_000_000) {
        let (object, events, holds) = case(seed);
        let history = History::new(ParsedEvents { events, ..Default::default() }, Some(object))
            .unwrap_or_else(|error| panic!("seed {seed}: {error}"));
        let found = check(&history, &InitialValue::Default, &|one| format!("line {}", one.line));
        let verdict = match &found {
            Ok(()) => Some(true),
            Err(InvariantFailure::Undecided(_)) => None,
            Err(InvariantFailure::Violated { kind, .. }) => {
                *kinds.entry(*kind).or_insert(0) += 1;
                Some(false)
            }
        };
        assert_eq!(verdict, holds, "seed {seed}: {found:?} for {history:?}");
        verdicts.insert((object, verdict));
    }
    assert_eq!(kinds.len(), 17, "every rule is broken: {kinds:?}");
    // Ids and echoes are always decided.
    assert_eq!(verdicts.len(), 8 * 3 - 2, "every workload gets every verdict: {verdicts:?}");
}
