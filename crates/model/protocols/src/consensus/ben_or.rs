//! Ben-Or's randomised consensus with local coins: the crash-tolerant protocol, and the code that
//! it shares with the Byzantine one.
//!
//! Problem: consensus on two values. Source: Ben-Or 1983; Aguilera, Toueg 2012 for the proof.
//! Resilience: asynchronous, n > 2f crashes. [`ben_or_byzantine`](super::ben_or_byzantine) is for
//! traitors.
//!
//! In each round, every process broadcasts its estimate and waits for n-f reports. Two majorities
//! intersect, so at most one value is proposed. A process that sees f+1 proposals decides. Every
//! other process sees at least one of them, adopts its value, and decides in the next round. A
//! process that sees no proposal tosses a coin, and with probability 1 the coins eventually agree.
//!
//! What differs: a process that decides announces its decision and halts, and the announcement
//! makes the others decide too. In the paper, processes run for ever.

mod description;
pub(crate) mod message;

use alloc::collections::BTreeMap;
use alloc::string::String;
use alloc::vec::Vec;
use core::marker::PhantomData;

use quorate_kernel::{
    ByzantineContext, Context, Cost, Data, Description, Domain, Group, LieSpace, Process, Protocol,
    Round, Setup, TailProbability, Value, mutants, rules,
};
use quorate_problems::Consensus;

pub(crate) use self::description::MESSAGES;
use self::description::{configure, cost, recovery_ticks, tail};
pub use self::message::Message;

rules! {
    REPORT = "1": "report the estimate to all";
    PROPOSE = "2a": "of n-f reports more than n/2 (with traitors: (n+f)/2) name one value: \
        propose it";
    ABSTAIN = "2b": "of n-f reports too few name one value: propose nothing";
    DECIDE = "3a": "of n-f proposals at least f+1 (with traitors: more than (n+f)/2) name one \
        value: decide it, tell all";
    ADOPT = "3b": "at least one (with traitors: f+1) of the proposals names a value: adopt it as \
        the estimate";
    TOSS = "3c": "too few proposals name a value: toss a local coin for the new estimate";
    LEARN_DECISION = "4": "one process (with traitors: f+1) announces a decision: decide the same, \
        tell all";
    IMPLIED_VOTES = "5": "an announced decision counts as its sender's missing reports and \
        proposals";
}

mutants! {
    MAJORITY_OF_RECEIVED = "majority-of-received" breaks PROPOSE: "proposes a value named by a \
        majority of the reports received, instead of a majority of all n", "";
    AT_LEAST = "at-least-half" breaks PROPOSE: "proposes what n/2 (with traitors: (n+f)/2) reports \
        name, although the other value may have as many", "";
    DECIDE_AT_ONE_LESS = "decide-at-one-less" breaks DECIDE: "decides with one proposal fewer than \
        the threshold", "";
    TOSSES_ANYWAY = "tosses-anyway" breaks ADOPT: "tosses its coin although a proposal names a \
        value", "";
    SILENT = "leaves-in-silence" breaks DECIDE: "decides, and tells nobody", "";
    COMMON_COIN = "common-coin" breaks TOSS: "uses one coin for all: the first toss reveals it to \
        an adversary while others can still be led to either value",
        "common knowledge; found by Aguilera, Toueg 2012";
    BELIEVES_ONE = "believes-one" breaks LEARN_DECISION: "decides what a single process tells, \
        traitors or not", "";
}

/// The fault model that a variant of Ben-Or's protocol tolerates: crash or Byzantine.
pub trait BenOrFaultModel: Data {
    /// True if faulty processes are Byzantine.
    const BYZANTINE: bool;
    /// The number of rounds beyond the current one for which messages are buffered.
    const MAX_ROUNDS_AHEAD: u32;

    /// Returns the catalogue description (name, resilience bound and claims) of Ben-Or's protocol
    /// under this fault model.
    fn describe() -> Description;

    /// Returns the messages that a Byzantine process may send, by default none: see
    /// [`Protocol::lies`].
    fn lies<'a>(
        _: ByzantineContext<'a, BenOrProcess<Self>>,
        _: Process,
        _: Option<&Message>,
    ) -> LieSpace<'a, Message> {
        LieSpace::none()
    }
}

/// Selects the crash-tolerant variant of Ben-Or's protocol.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct CrashFaults;

impl BenOrFaultModel for CrashFaults {
    const BYZANTINE: bool = false;
    const MAX_ROUNDS_AHEAD: u32 = u32::MAX;

    fn describe() -> Description {
        description::describe()
    }
}

/// The immutable configuration of Ben-Or's protocol.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Config {
    /// The values that may be proposed, which must be exactly 0 and 1.
    pub domain: Domain,
    /// The configured bound on message delay, in ticks. If n <= 2f, a process pauses this long
    /// between rounds.
    pub delay_ticks: u64,
}

/// The timer that starts the next round. It is used only if n <= 2f, where a process may complete a
/// round without hearing from any other.
#[derive(Clone, Copy, Data)]
pub struct NextRound;

/// The reports and proposals received in one round, by sender.
#[derive(Clone, Default, Data)]
pub struct RoundVotes {
    reports: BTreeMap<Process, Value>,
    proposals: BTreeMap<Process, Option<Value>>,
}

/// The step of a Ben-Or round that a process is in.
#[derive(Clone, Copy, Data)]
pub enum RoundStage {
    /// The process is waiting for its input, or for the timer that starts the next round.
    Idle,
    /// The process is waiting for n-f reports (estimates) of the current round.
    Reports,
    /// The process is waiting for n-f proposals of the current round.
    Proposals,
    /// The process has decided and halted.
    Done,
}

/// The state of one process of Ben-Or's protocol under the fault model `K`.
#[derive(Clone, Data)]
pub struct BenOrProcess<K: BenOrFaultModel> {
    round: Round,
    step: RoundStage,
    estimate: Value,
    /// The messages received for the current round and later ones.
    votes: BTreeMap<Round, RoundVotes>,
    /// The decision announced by each process that has decided.
    announced: BTreeMap<Process, Value>,
    kind: PhantomData<K>,
}

/// Ben-Or's protocol for crash faults.
pub type BenOr = BenOrProcess<CrashFaults>;

type Cx<'a, K> = Context<'a, BenOrProcess<K>>;

/// Counts the votes for 0 and for 1.
fn counts(votes: impl Iterator<Item = Value>) -> [usize; 2] {
    let mut counts = [0; 2];
    for value in votes {
        if let Some(count) = counts.get_mut(usize::from(value.0)) {
            *count += 1;
        }
    }
    counts
}

/// Returns the value with more votes, and its count. A tie goes to 0.
fn most_frequent(counts: [usize; 2]) -> (Value, usize) {
    if counts[1] > counts[0] { (Value(1), counts[1]) } else { (Value(0), counts[0]) }
}

impl<K: BenOrFaultModel> BenOrProcess<K> {
    fn start_round(&mut self, cx: &mut Cx<'_, K>) {
        cx.cite(REPORT);
        self.round += 1;
        self.votes = self.votes.split_off(&self.round);
        self.step = RoundStage::Reports;
        cx.broadcast(Message::Report(self.round, self.estimate));
    }

    /// Returns the unsolicited messages worth sending by a Byzantine process to a process in this
    /// state. Early votes are omitted: they are only buffered, so sending them when they are
    /// counted has the same effect.
    pub(super) fn relevant_messages(&self, domain: Domain) -> Vec<Message> {
        let mut messages: Vec<Message> = domain.values().map(Message::Decided).collect();
        let round = self.round;
        match self.step {
            RoundStage::Reports => {
                messages.extend(domain.values().map(|value| Message::Report(round, value)))
            }
            RoundStage::Proposals => {
                let values = domain.values().map(Some).chain([None]);
                messages.extend(values.map(|value| Message::Proposal(round, value)));
            }
            RoundStage::Idle | RoundStage::Done => {}
        }
        messages
    }

    /// Advances through the report and proposal steps of Ben-Or's rounds for as long as a quorum of
    /// their messages has arrived.
    fn advance(&mut self, cx: &mut Cx<'_, K>) {
        loop {
            let moved = match self.step {
                RoundStage::Reports => self.count_reports(cx),
                RoundStage::Proposals => self.count_proposals(cx),
                RoundStage::Idle | RoundStage::Done => false,
            };
            if !moved {
                return;
            }
        }
    }

    /// Returns `votes`, plus an implied vote for each process that has announced a decision and has
    /// no vote there.
    fn with_implied_votes<T: Copy>(
        &self,
        votes: impl Iterator<Item = (Process, T)>,
        implied: impl Fn(Value) -> T,
        cx: &Cx<'_, K>,
    ) -> BTreeMap<Process, T> {
        let mut all: BTreeMap<Process, T> = votes.collect();
        for (sender, value) in &self.announced {
            all.entry(*sender).or_insert_with(|| {
                cx.cite(IMPLIED_VOTES);
                implied(*value)
            });
        }
        all
    }

    fn count_reports(&mut self, cx: &mut Cx<'_, K>) -> bool {
        let (n, f) = (cx.group.size(), usize::from(cx.group.f));
        let Some(votes) = self.votes.get(&self.round) else { return false };
        let arrived = votes.reports.iter().map(|(sender, value)| (*sender, *value));
        let reports = self.with_implied_votes(arrived, |value| value, cx);
        if reports.len() + f < n || !votes.reports.contains_key(&cx.me) {
            return false;
        }
        let received = if cx.has_mutation(MAJORITY_OF_RECEIVED) { reports.len() } else { n };
        let (value, most) = most_frequent(counts(reports.into_values()));
        let half = if K::BYZANTINE { received + f } else { received };
        let has_majority = 2 * most > half || cx.has_mutation(AT_LEAST) && 2 * most == half;
        let proposal = has_majority.then_some(value);
        cx.cite(if proposal.is_some() { PROPOSE } else { ABSTAIN });
        self.step = RoundStage::Proposals;
        // The reports have been counted and can have no further effect.
        if let Some(votes) = self.votes.get_mut(&self.round) {
            votes.reports.clear();
        }
        cx.broadcast(Message::Proposal(self.round, proposal));
        true
    }

    fn count_proposals(&mut self, cx: &mut Cx<'_, K>) -> bool {
        let (n, f) = (cx.group.size(), usize::from(cx.group.f));
        let Some(votes) = self.votes.get(&self.round) else { return false };
        let arrived = votes.proposals.iter().map(|(sender, value)| (*sender, *value));
        let proposals = self.with_implied_votes(arrived, Some, cx);
        if proposals.len() + f < n || !votes.proposals.contains_key(&cx.me) {
            return false;
        }
        let (value, most) = most_frequent(counts(proposals.into_values().flatten()));
        let counted = most + usize::from(cx.has_mutation(DECIDE_AT_ONE_LESS) && most > 0);
        let enough = if K::BYZANTINE { 2 * counted > n + f } else { counted > f };
        if enough {
            cx.cite(DECIDE);
            self.decide(value, cx);
            return false;
        }
        let max_lies = if K::BYZANTINE { f } else { 0 };
        self.estimate = if most > max_lies && !cx.has_mutation(TOSSES_ANYWAY) {
            cx.cite(ADOPT);
            value
        } else {
            cx.cite(TOSS);
            match cx.has_mutation(COMMON_COIN) {
                true => Value(u16::from(cx.common_coin(self.round.0.into()))),
                false => Value(cx.choose(2) as u16),
            }
        };
        if 2 * f >= n {
            // With n <= 2f a process may form a quorum alone. Without a pause, its rounds would
            // take no time.
            self.step = RoundStage::Idle;
            cx.set_timer(NextRound, cx.config.delay_ticks);
            return false;
        }
        self.start_round(cx);
        true
    }

    fn decide(&mut self, value: Value, cx: &mut Cx<'_, K>) {
        self.step = RoundStage::Done;
        self.estimate = value;
        self.votes.clear();
        self.announced.clear();
        cx.cancel_timer(NextRound);
        cx.output(value);
        if cx.has_mutation(SILENT) {
            return;
        }
        for other in cx.group.others(cx.me) {
            cx.send(other, Message::Decided(value));
        }
    }

    /// Returns true if reports for `round`, which must not be a past round, can still be counted.
    fn accepts_reports(&self, round: Round) -> bool {
        round > self.round || self.step == RoundStage::Reports
    }

    fn on_decided(&mut self, from: Process, value: Value, cx: &mut Cx<'_, K>) {
        self.announced.entry(from).or_insert(value);
        let announcers = self.announced.values().filter(|decision| **decision == value).count();
        let distrusts = K::BYZANTINE && !cx.has_mutation(BELIEVES_ONE);
        let needed = if distrusts { usize::from(cx.group.f) + 1 } else { 1 };
        if announcers >= needed {
            cx.cite(LEARN_DECISION);
            self.decide(value, cx);
        }
    }
}

impl<K: BenOrFaultModel> Protocol for BenOrProcess<K> {
    type Problem = Consensus;
    type Config = Config;
    type Message = Message;
    type Timer = NextRound;
    type Stable = ();

    const ROUND_INVARIANT: bool = true;

    const HAS_OBSOLETE_MESSAGES: bool = true;

    fn domain(config: &Config) -> Domain {
        config.domain
    }

    fn round(&self) -> u32 {
        self.round.0
    }

    fn start(_: &mut Cx<'_, K>) -> Self {
        Self {
            round: Round(0),
            step: RoundStage::Idle,
            estimate: Value::DEFAULT,
            votes: BTreeMap::new(),
            announced: BTreeMap::new(),
            kind: PhantomData,
        }
    }

    fn on_input(&mut self, input: Value, cx: &mut Cx<'_, K>) {
        if self.round.0 > 0 || self.step != RoundStage::Idle || !cx.config.domain.contains(input) {
            return;
        }
        self.estimate = input;
        self.start_round(cx);
    }

    fn on_message(&mut self, from: Process, message: Message, cx: &mut Cx<'_, K>) {
        if self.step == RoundStage::Done || from.0 >= cx.group.n {
            return;
        }
        let first = self.round.max(Round::FIRST);
        let open = first..=first + K::MAX_ROUNDS_AHEAD;
        let domain = cx.config.domain;
        match message {
            Message::Report(round, value)
                if open.contains(&round)
                    && self.accepts_reports(round)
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
        if self.step == RoundStage::Idle && self.round.0 > 0 {
            self.start_round(cx);
            self.advance(cx);
        }
    }

    fn is_obsolete(&self, from: Process, message: &Message) -> bool {
        let votes = |round: &Round| self.votes.get(round);
        self.step == RoundStage::Done
            || match message {
                Message::Report(round, _) => {
                    *round < self.round
                        || !self.accepts_reports(*round)
                        || votes(round).is_some_and(|votes| votes.reports.contains_key(&from))
                }
                Message::Proposal(round, _) => {
                    *round < self.round
                        || votes(round).is_some_and(|votes| votes.proposals.contains_key(&from))
                }
                Message::Decided(_) => self.announced.contains_key(&from),
            }
    }

    fn describe() -> Description {
        K::describe()
    }

    fn configure(setup: &Setup) -> Result<Self::Config, String> {
        configure(setup)
    }

    fn lies<'a>(
        traitor: ByzantineContext<'a, Self>,
        to: Process,
        honest: Option<&Message>,
    ) -> LieSpace<'a, Message> {
        K::lies(traitor, to, honest)
    }

    fn recovery_ticks(group: Group, config: &Self::Config) -> u64 {
        recovery_ticks(group, config)
    }

    fn cost(group: Group, _: &Self::Config, inputs: &[Option<Value>]) -> Option<Cost> {
        cost(group, inputs).filter(|_| (K::describe().bound.admits)(group))
    }

    fn tail(
        group: Group,
        _: &Config,
        inputs: &[Option<Value>],
        round: u32,
    ) -> Option<TailProbability> {
        Some(tail(group, inputs, round)).filter(|_| (K::describe().bound.admits)(group))
    }
}
