//! A broker with faults, and the rules of `kafka` as statements about all pairs of facts.

use std::collections::BTreeMap;

use quorate_history::Value::{self, Int, List, Map, Nil};

use super::{Call, Dice, int, items, word};

const KEYS: [i64; 2] = [0, 1];

/// What a call says about one key.
#[derive(Clone, Copy, PartialEq)]
enum Act {
    Send {
        message: i64,
        offset: Option<i64>,
    },
    Poll {
        message: i64,
        offset: i64,
    },
    Seek(i64),
    Assign,
    /// The consumer may have lost the key.
    Release,
    EmptyFinalPoll,
    Commit(i64),
    Listed(i64),
}

/// The state of a consumer in the broker.
#[derive(Default)]
struct Session {
    next: BTreeMap<i64, i64>,
    is_subscribed: bool,
}

#[derive(Default)]
struct Broker {
    /// The messages by key and offset.
    logs: BTreeMap<(i64, i64), i64>,
    /// The number of sends so far, which is the last message and its offset.
    sends: i64,
    committed: [i64; 2],
    /// The keys and the acts of the current call.
    acts: Vec<(i64, Act)>,
}

impl Broker {
    /// Returns the invocation and the result of a send.
    fn send(&mut self, call: &Call, takes_effect: bool, dice: &mut Dice) -> (Value, Value) {
        self.sends += 1;
        let (key, message) = (dice.rng.i64(0..2), self.sends);
        let offset = if dice.fault(15) { dice.rng.i64(0..message) } else { message };
        if takes_effect != dice.fault(if call.is_ok() { 30 } else { 3 }) {
            self.logs.insert((key, offset), message);
        }
        let offset = (call.is_ok() && !dice.one_in(8)).then_some(offset);
        self.acts.push((key, Act::Send { message, offset }));
        let step = |value| List(vec![word("send"), Int(key), value]);
        (step(Int(message)), step(List(vec![offset.map_or(Nil, Int), Int(message)])))
    }

    /// Returns the invocation and the result of a poll.
    fn poll(&mut self, call: &Call, session: &mut Session, dice: &mut Dice) -> (Value, Value) {
        let (mut invoked, mut logs) = (vec![word("poll")], Vec::new());
        if !call.is_ok() {
            return (List(invoked), Nil);
        }
        let mut keys: Vec<i64> = session.next.keys().copied().collect();
        if !session.is_subscribed && dice.one_in(6) {
            let (key, from) = (dice.rng.i64(0..2), dice.rng.i64(0..4));
            keys = vec![key];
            session.next.insert(key, from);
            invoked.push(Map(vec![(Int(key), Int(from))]));
            self.acts.push((key, Act::Seek(from)));
        }
        let most = if call.name == "final-poll" { 9 } else { dice.rng.usize(..3) };
        for &key in &keys {
            let from = if dice.fault(15) { dice.rng.i64(0..6) } else { session.next[&key] };
            let mut pairs = Vec::new();
            for (&(_, offset), &message) in self.logs.range((key, from)..(key + 1, 0)).take(most) {
                let message = message + i64::from(dice.fault(50));
                session.next.insert(key, offset + 1);
                self.acts.push((key, Act::Poll { message, offset }));
                pairs.push(List(vec![Int(offset), Int(message)]));
            }
            logs.extend((!pairs.is_empty()).then_some((Int(key), List(pairs))));
        }
        if logs.is_empty() && call.name == "final-poll" {
            self.acts.extend(keys.iter().map(|key| (*key, Act::EmptyFinalPoll)));
        }
        (List(invoked), List(vec![word("poll"), Map(logs)]))
    }

    fn transact(&mut self, call: &mut Call, session: &mut Session, dice: &mut Dice) {
        let (mut steps, takes_effect) = (Vec::new(), dice.takes_effect(call));
        if call.name != "send" {
            steps.push(self.poll(call, session, dice));
        }
        if matches!(call.name, "send" | "txn") {
            steps.extend((0..dice.rng.u8(1..3)).map(|_| self.send(call, takes_effect, dice)));
        }
        if call.name == "txn" && dice.fault(6) {
            steps.push(self.poll(call, session, dice));
        }
        let (invoked, results) = steps.into_iter().unzip();
        (call.input, call.output) = (List(invoked), List(results));
    }

    fn assign(&mut self, call: &Call, session: &mut Session, dice: &mut Dice) {
        session.is_subscribed = call.name == "subscribe";
        let keys: Vec<i64> = items(&call.input).iter().map(int).collect();
        session.next.retain(|key, _| keys.contains(key) && call.name == "assign");
        for key in KEYS {
            let is_kept = keys.contains(&key);
            self.acts.push((key, if is_kept { Act::Assign } else { Act::Release }));
            if is_kept && (!session.next.contains_key(&key) || dice.one_in(3)) {
                session.next.insert(key, 0);
            }
        }
    }

    fn serve(&mut self, call: &mut Call, session: &mut Session, dice: &mut Dice) {
        if session.is_subscribed && call.is_ok() {
            self.acts.extend(KEYS.map(|key| (key, Act::Release)));
            session.next.values_mut().filter(|_| dice.one_in(3)).for_each(|next| *next = 0);
        }
        let (key, offset) = (dice.rng.i64(0..2), dice.rng.i64(0..6));
        let committed = &mut self.committed[key as usize];
        match call.name {
            "assign" | "subscribe" => {
                call.input = List(KEYS.into_iter().filter(|_| !dice.one_in(4)).map(Int).collect());
                call.output = call.input.clone();
                if call.is_ok() {
                    self.assign(call, session, dice);
                }
            }
            "commit-offsets" => {
                call.input = Map(vec![(Int(key), Int(offset))]);
                call.output = call.input.clone();
                self.acts.push((key, Act::Commit(offset)));
                if dice.takes_effect(call) {
                    *committed = offset + 1;
                }
            }
            "list-committed-offsets" => {
                let listed = if dice.fault(3) { offset } else { *committed };
                call.input = List(vec![Int(key)]);
                call.output = Map(vec![(Int(key), Int(listed))]);
                self.acts.extend(call.is_ok().then_some((key, Act::Listed(listed))));
            }
            _ => self.transact(call, session, dice),
        }
    }
}

pub(super) fn case(dice: &mut Dice) -> (Vec<Call>, Option<bool>) {
    let (mut calls, mut broker, mut acts) = (dice.schedule(14), Broker::default(), Vec::new());
    let mut sessions = BTreeMap::new();
    for (at, call) in calls.iter_mut().enumerate() {
        call.name = match dice.rng.u8(..16) {
            _ if at == 0 => "send",
            1.. if at > 9 => "final-poll",
            0..3 => "send",
            3 => "txn",
            4..7 => "assign",
            7 => "subscribe",
            8 => "commit-offsets",
            9 => "list-committed-offsets",
            _ => "poll",
        };
        let new = || Session { next: KEYS.map(|key| (key, 0)).into(), ..Session::default() };
        broker.serve(call, sessions.entry(call.process).or_insert_with(new), dice);
        acts.extend(broker.acts.drain(..).map(|(key, act)| (at, key, act)));
    }
    let facts = acts.into_iter().enumerate();
    let facts = facts.map(|(order, (at, key, act))| Fact { order, call: &calls[at], key, act });
    let holds = Facts(facts.collect()).holds();
    (calls, holds)
}

struct Fact<'c> {
    order: usize,
    call: &'c Call,
    key: i64,
    act: Act,
}

impl Fact<'_> {
    /// Returns the offset and the message, if both are reported.
    fn record(&self) -> Option<(i64, i64)> {
        match self.act {
            Act::Send { message, offset } => Some((offset?, message)),
            Act::Poll { message, offset } => Some((offset, message)),
            _ => None,
        }
    }

    fn is_polled_by(&self, poll: &Self) -> bool {
        let Act::Send { message: sent, .. } = self.act else { return false };
        self.key == poll.key && matches!(poll.act, Act::Poll { message, .. } if message == sent)
    }
}

struct Facts<'c>(Vec<Fact<'c>>);

impl<'c> Facts<'c> {
    fn of(&self, key: i64) -> impl DoubleEndedIterator<Item = &Fact<'c>> {
        self.0.iter().filter(move |fact| fact.key == key)
    }

    /// Returns what the consumer did with the key since it last released it, the latest first.
    fn trail(&self, fact: &Fact<'_>) -> impl Iterator<Item = &Fact<'c>> {
        (self.of(fact.key).rev())
            .filter(|it| it.order < fact.order && it.call.process == fact.call.process)
            .take_while(|it| it.act != Act::Release)
            .filter(|it| matches!(it.act, Act::Poll { .. } | Act::Seek(_) | Act::Assign))
    }

    fn position(&self, fact: &Fact<'_>) -> Option<i64> {
        self.trail(fact).find_map(|it| match it.act {
            Act::Seek(from) => Some(from),
            _ => Some(it.record()?.0 + 1),
        })
    }

    fn offset_of_send(&self, fact: &Fact<'_>) -> Option<i64> {
        let Act::Send { message, .. } = fact.act else { return None };
        Some(self.of(fact.key).filter_map(Fact::record).find(|it| it.1 == message)?.0)
    }

    fn is_legal(&self, fact: &Fact<'c>) -> bool {
        let others = || self.of(fact.key);
        let records = || others().filter_map(Fact::record);
        let offsets = || records().map(|it| it.0);
        if fact.record().is_some_and(|own| records().any(|it| (it.0 == own.0) != (it.1 == own.1))) {
            return false;
        }
        match fact.act {
            Act::Send { .. } => others()
                .filter(|it| it.order < fact.order && it.call.process == fact.call.process)
                .filter_map(|it| self.offset_of_send(it).zip(self.offset_of_send(fact)))
                .all(|(earlier, own)| earlier < own),
            Act::Poll { offset, .. } => {
                let is_sent = (others().filter(|it| it.is_polled_by(fact)))
                    .any(|it| it.call.may_affect(fact.call) && it.call.start != fact.call.start);
                let is_next = |from| offsets().filter(|at| *at >= from).min() == Some(offset);
                let is_assigned = self.trail(fact).next().is_some_and(|it| it.act == Act::Assign);
                is_sent && (self.position(fact).is_none_or(is_next) || (is_assigned && is_next(0)))
            }
            Act::Listed(listed) => offsets().filter(|at| *at < listed).all(|at| {
                (others().filter(|it| it.call.may_affect(fact.call)))
                    .any(|it| matches!(it.act, Act::Commit(offset) if offset >= at))
            }),
            _ => true,
        }
    }

    /// Returns whether `fact` rules out a message that nobody polled, and that `proof` promises.
    fn misses(&self, fact: &Fact<'_>, offset: Option<i64>, proof: &Call) -> bool {
        match (fact.act, offset) {
            (Act::Poll { offset: polled, .. }, Some(offset)) => {
                offset < polled && self.position(fact).is_none()
            }
            _ if !proof.is_before(fact.call) || self.trail(fact).next().is_none() => false,
            (Act::EmptyFinalPoll, Some(_)) => self.position(fact) <= offset,
            (Act::EmptyFinalPoll, None) => !(self.trail(fact))
                .take_while(|it| it.act != Act::Seek(0))
                .any(|it| matches!(it.act, Act::Seek(to) if Some(to) > self.position(it))),
            _ => false,
        }
    }

    fn holds(&self) -> Option<bool> {
        if !self.0.iter().all(|fact| self.is_legal(fact)) {
            return Some(false);
        }
        let mut verdict = Some(true);
        for send in self.0.iter().filter(|send| !self.0.iter().any(|it| send.is_polled_by(it))) {
            let Act::Send { offset, .. } = send.act else { continue };
            let siblings = || self.0.iter().filter(|it| it.call.start == send.call.start);
            let is_proof = |fact: &&Fact<'c>| match send.call.is_ok() {
                true => fact.order == send.order,
                false => siblings().any(|it| it.is_polled_by(fact)),
            };
            for proof in self.0.iter().filter(is_proof) {
                if self.of(send.key).any(|fact| self.misses(fact, offset, proof.call)) {
                    return Some(false);
                }
                verdict = None;
            }
        }
        verdict
    }
}
