//! Ben-Or's consensus by local coins, for processes that crash; what its two forms share.
//!
//! Problem: consensus on two values. Source: Ben-Or 1983; Aguilera, Toueg 2012 for the proof.
//! Resilience: asynchronous, n > 2f crashes. [`ben_or_byzantine`](super::ben_or_byzantine) is for
//! traitors.
//!
//! In each round all report their values and wait for n-f reports. Two majorities share a process,
//! so only one value can be proposed. Whoever sees f+1 proposals decides; all others see at least
//! one of them, take its value, and decide in the next round. If nobody proposes, each tosses a
//! coin, and sooner or later enough coins fall alike.
//!
//! What differs: whoever decides says so and stops, and its word ends the others' runs too; the
//! paper lets everybody run on for ever.

mod listed;
pub(crate) mod message;

use alloc::collections::BTreeMap;
use alloc::string::String;
use alloc::vec::Vec;
use core::marker::PhantomData;

use quorate_kernel::{
    Context, Cost, Data, Description, Domain, Group, Process, Protocol, Round, Setup, Tail,
    Turncoat, Value, Vocabulary, mutants, rules,
};
use quorate_problems::Consensus;

pub(crate) use self::listed::MESSAGES;
use self::listed::{calm_ticks, configure, cost, tail};
pub use self::message::Message;

rules! {
    REPORT = "1": "report the estimate to all";
    PROPOSE = "2a": "of n-f reports more than n/2 (with traitors: (n+f)/2) name one value: \
        propose it";
    ABSTAIN = "2b": "of n-f reports too few name one value: propose nothing";
    DECIDE = "3a": "of n-f proposals at least f+1 (with traitors: more than (n+f)/2) name one \
        value: decide it, tell all";
    ADOPT = "3b": "at least one (with traitors: f+1) of the proposals names a value: estimate it";
    TOSS = "3c": "too few proposals name a value: estimate what a coin of one's own shows";
    TOLD = "4": "one process (with traitors: f+1) tells that it decided: decide the same, tell all";
    STANDS = "5": "a decision told stands for the missing reports and proposals of its teller";
}

mutants! {
    OF_RECEIVED = "majority-of-received" breaks PROPOSE: "proposes what more than half of the \
        reports that came name, and not of all n", "";
    AT_LEAST = "at-least-half" breaks PROPOSE: "proposes what n/2 (with traitors: (n+f)/2) reports \
        name, although the other value may have as many", "";
    EASILY = "decide-at-one-less" breaks DECIDE: "decides what one proposal fewer than needed \
        names", "";
    FORGETS = "tosses-anyway" breaks ADOPT: "tosses its coin although a proposal names a value",
        "";
    SILENT = "leaves-in-silence" breaks DECIDE: "decides, and tells nobody", "";
    COMMON = "common-coin" breaks TOSS: "tosses one coin for all: whoever tosses first shows it to \
        an adversary while others can still be led to either value", "common knowledge; found by \
        Aguilera, Toueg 2012";
    ANY_TELLER = "believes-one" breaks TOLD: "decides what a single process tells, traitors or \
        not", "";
}

/// The kind of failure that a form of the protocol is built for.
pub trait Kind: Data {
    /// True if processes may lie.
    const LIARS: bool;
    /// The number of rounds that ahead of the own one a message is kept.
    const AHEAD: u32;

    /// The description of the protocol with these faults.
    fn describe() -> Description;

    /// See [`Protocol::lies`].
    fn lies<'a>(
        _: Turncoat<'a, LocalCoin<Self>>,
        _: Process,
        _: Option<&Message>,
    ) -> Vocabulary<'a, Message> {
        Vocabulary::none()
    }
}

/// Processes may crash.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Crashes;

impl Kind for Crashes {
    const LIARS: bool = false;
    const AHEAD: u32 = u32::MAX;

    fn describe() -> Description {
        listed::describe()
    }
}

/// The configuration; it never changes.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Config {
    /// The two values.
    pub domain: Domain,
    /// The usual delay of a message, by which rounds that wait for nobody are spaced.
    pub delay_ticks: u64,
}

/// The one timer: begin the next round, where rounds wait for nobody.
#[derive(Clone, Copy, Data)]
pub struct NextRound;

/// What came in one round, by sender.
#[derive(Clone, Default, Data)]
pub struct Votes {
    reports: BTreeMap<Process, Value>,
    proposals: BTreeMap<Process, Option<Value>>,
}

/// What the process waits for.
#[derive(Clone, Copy, Data)]
pub enum Step {
    /// Something to propose, or the next round's time.
    Idle,
    /// Reports of the round.
    Reports,
    /// Proposals of the round.
    Proposals,
    /// Nothing: it has decided.
    Done,
}

/// One process of either form.
#[derive(Clone, Data)]
pub struct LocalCoin<K: Kind> {
    round: Round,
    step: Step,
    estimate: Value,
    /// What came in this round and in later ones.
    votes: BTreeMap<Round, Votes>,
    /// The processes that told what they decided, each with the value.
    told: BTreeMap<Process, Value>,
    kind: PhantomData<K>,
}

/// The form for crashes.
pub type BenOr = LocalCoin<Crashes>;

type Cx<'a, K> = Context<'a, LocalCoin<K>>;

/// The number of the votes that name each of the two values.
fn counts(votes: impl Iterator<Item = Value>) -> [usize; 2] {
    let mut counts = [0; 2];
    for value in votes {
        if let Some(count) = counts.get_mut(usize::from(value.0)) {
            *count += 1;
        }
    }
    counts
}

/// The value that is named most often, the smaller one if both are.
fn leading(counts: [usize; 2]) -> (Value, usize) {
    if counts[1] > counts[0] { (Value(1), counts[1]) } else { (Value(0), counts[0]) }
}

impl<K: Kind> LocalCoin<K> {
    fn begin(&mut self, cx: &mut Cx<'_, K>) {
        cx.cite(REPORT);
        self.round += 1;
        self.votes = self.votes.split_off(&self.round);
        self.step = Step::Reports;
        cx.broadcast(Message::Report(self.round, self.estimate));
    }

    /// What a traitor can say out of turn to a process in this state. A vote that comes before the
    /// process counts such votes is only remembered, so that it can come as well when it is
    /// counted.
    pub(super) fn audible(&self, domain: Domain) -> Vec<Message> {
        let mut words: Vec<Message> = domain.values().map(Message::Decided).collect();
        let round = self.round;
        match self.step {
            Step::Reports => {
                words.extend(domain.values().map(|value| Message::Report(round, value)))
            }
            Step::Proposals => {
                let values = domain.values().map(Some).chain([None]);
                words.extend(values.map(|value| Message::Proposal(round, value)));
            }
            Step::Idle | Step::Done => {}
        }
        words
    }

    /// Takes every step for which enough has come.
    fn advance(&mut self, cx: &mut Cx<'_, K>) {
        loop {
            let moved = match self.step {
                Step::Reports => self.count_reports(cx),
                Step::Proposals => self.count_proposals(cx),
                Step::Idle | Step::Done => false,
            };
            if !moved {
                return;
            }
        }
    }

    /// One vote for each process: its own, or what stands for it once it has decided.
    fn with_standing<T: Copy>(
        &self,
        votes: impl Iterator<Item = (Process, T)>,
        standing: impl Fn(Value) -> T,
        cx: &Cx<'_, K>,
    ) -> BTreeMap<Process, T> {
        let mut all: BTreeMap<Process, T> = votes.collect();
        for (who, value) in &self.told {
            all.entry(*who).or_insert_with(|| {
                cx.cite(STANDS);
                standing(*value)
            });
        }
        all
    }

    fn count_reports(&mut self, cx: &mut Cx<'_, K>) -> bool {
        let (n, f) = (cx.group.size(), usize::from(cx.group.f));
        let Some(votes) = self.votes.get(&self.round) else { return false };
        let came = votes.reports.iter().map(|(who, value)| (*who, *value));
        let reports = self.with_standing(came, |value| value, cx);
        if reports.len() + f < n || !votes.reports.contains_key(&cx.me) {
            return false;
        }
        let received = if cx.is_flawed(OF_RECEIVED) { reports.len() } else { n };
        let (value, most) = leading(counts(reports.into_values()));
        let half = if K::LIARS { received + f } else { received };
        let named = 2 * most > half || cx.is_flawed(AT_LEAST) && 2 * most == half;
        let proposal = named.then_some(value);
        cx.cite(if proposal.is_some() { PROPOSE } else { ABSTAIN });
        self.step = Step::Proposals;
        // They have led to what they can lead to.
        if let Some(votes) = self.votes.get_mut(&self.round) {
            votes.reports.clear();
        }
        cx.broadcast(Message::Proposal(self.round, proposal));
        true
    }

    fn count_proposals(&mut self, cx: &mut Cx<'_, K>) -> bool {
        let (n, f) = (cx.group.size(), usize::from(cx.group.f));
        let Some(votes) = self.votes.get(&self.round) else { return false };
        let came = votes.proposals.iter().map(|(who, value)| (*who, *value));
        let proposals = self.with_standing(came, Some, cx);
        if proposals.len() + f < n || !votes.proposals.contains_key(&cx.me) {
            return false;
        }
        let (value, most) = leading(counts(proposals.into_values().flatten()));
        let counted = most + usize::from(cx.is_flawed(EASILY) && most > 0);
        let enough = if K::LIARS { 2 * counted > n + f } else { counted > f };
        if enough {
            cx.cite(DECIDE);
            self.decide(value, cx);
            return false;
        }
        let doubted = if K::LIARS { f } else { 0 };
        self.estimate = if most > doubted && !cx.is_flawed(FORGETS) {
            cx.cite(ADOPT);
            value
        } else {
            cx.cite(TOSS);
            match cx.is_flawed(COMMON) {
                true => Value(u16::from(cx.common_coin(self.round.0.into()))),
                false => Value(cx.choose(2) as u16),
            }
        };
        if 2 * f >= n {
            // Such a group may find its own words enough: without a pause its rounds take no time.
            self.step = Step::Idle;
            cx.set_timer(NextRound, cx.config.delay_ticks);
            return false;
        }
        self.begin(cx);
        true
    }

    fn decide(&mut self, value: Value, cx: &mut Cx<'_, K>) {
        self.step = Step::Done;
        self.estimate = value;
        self.votes.clear();
        self.told.clear();
        cx.cancel_timer(NextRound);
        cx.output(value);
        if cx.is_flawed(SILENT) {
            return;
        }
        for other in cx.group.others(cx.me) {
            cx.send(other, Message::Decided(value));
        }
    }

    /// True if reports of a round, of those that are open, are still counted.
    fn counts_reports(&self, round: Round) -> bool {
        round > self.round || self.step == Step::Reports
    }

    fn on_decided(&mut self, from: Process, value: Value, cx: &mut Cx<'_, K>) {
        self.told.entry(from).or_insert(value);
        let tellers = self.told.values().filter(|told| **told == value).count();
        let doubts = K::LIARS && !cx.is_flawed(ANY_TELLER);
        let needed = if doubts { usize::from(cx.group.f) + 1 } else { 1 };
        if tellers >= needed {
            cx.cite(TOLD);
            self.decide(value, cx);
        }
    }
}

impl<K: Kind> Protocol for LocalCoin<K> {
    type Problem = Consensus;
    type Config = Config;
    type Message = Message;
    type Timer = NextRound;
    type Stable = ();

    const ROUND_INVARIANT: bool = true;

    const PAST: bool = true;

    fn domain(config: &Config) -> Domain {
        config.domain
    }

    fn round(&self) -> u32 {
        self.round.0
    }

    fn start(_: &mut Cx<'_, K>) -> Self {
        Self {
            round: Round(0),
            step: Step::Idle,
            estimate: Value::DEFAULT,
            votes: BTreeMap::new(),
            told: BTreeMap::new(),
            kind: PhantomData,
        }
    }

    fn on_input(&mut self, input: Value, cx: &mut Cx<'_, K>) {
        if self.round.0 > 0 || self.step != Step::Idle || !cx.config.domain.contains(input) {
            return;
        }
        self.estimate = input;
        self.begin(cx);
    }

    fn on_message(&mut self, from: Process, message: Message, cx: &mut Cx<'_, K>) {
        if self.step == Step::Done || from.0 >= cx.group.n {
            return;
        }
        let first = self.round.max(Round::FIRST);
        let open = first..=first + K::AHEAD;
        let domain = cx.config.domain;
        match message {
            Message::Report(round, value)
                if open.contains(&round)
                    && self.counts_reports(round)
                    && domain.contains(value) =>
            {
                let votes = self.votes.entry(round).or_default();
                votes.reports.entry(from).or_insert(value);
            }
            Message::Proposal(round, value)
                if open.contains(&round) && value.is_none_or(|value| domain.contains(value)) =>
            {
                let votes = self.votes.entry(round).or_default();
                votes.proposals.entry(from).or_insert(value);
            }
            Message::Decided(value) if domain.contains(value) => self.on_decided(from, value, cx),
            _ => return,
        }
        self.advance(cx);
    }

    fn on_timer(&mut self, NextRound: NextRound, cx: &mut Cx<'_, K>) {
        if self.step == Step::Idle && self.round.0 > 0 {
            self.begin(cx);
            self.advance(cx);
        }
    }

    fn is_past(&self, from: Process, message: &Message) -> bool {
        let votes = |round: &Round| self.votes.get(round);
        self.step == Step::Done
            || match message {
                Message::Report(round, _) => {
                    *round < self.round
                        || !self.counts_reports(*round)
                        || votes(round).is_some_and(|votes| votes.reports.contains_key(&from))
                }
                Message::Proposal(round, _) => {
                    *round < self.round
                        || votes(round).is_some_and(|votes| votes.proposals.contains_key(&from))
                }
                Message::Decided(_) => self.told.contains_key(&from),
            }
    }

    fn describe() -> Description {
        K::describe()
    }

    fn configure(setup: &Setup) -> Result<Self::Config, String> {
        configure(setup)
    }

    fn lies<'a>(
        liar: Turncoat<'a, Self>,
        to: Process,
        honest: Option<&Message>,
    ) -> Vocabulary<'a, Message> {
        K::lies(liar, to, honest)
    }

    fn calm_ticks(group: Group, config: &Self::Config) -> u64 {
        calm_ticks(group, config)
    }

    fn cost(group: Group, _: &Self::Config, inputs: &[Option<Value>]) -> Option<Cost> {
        cost(group, inputs).filter(|_| (K::describe().bound.admits)(group))
    }

    fn tail(group: Group, _: &Config, inputs: &[Option<Value>], round: u32) -> Option<Tail> {
        Some(tail(group, inputs, round)).filter(|_| (K::describe().bound.admits)(group))
    }
}
