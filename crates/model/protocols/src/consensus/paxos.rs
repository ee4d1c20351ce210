//! Paxos for one decision.
//!
//! Problem: consensus. Source: Lamport 1998; Lamport 2001, "Paxos made simple", 2.2 to 2.5.
//! Resilience: safe with any number of crashes and restarts, lost and repeated messages, as long
//! as disks remember; decides once a majority, n > 2f, is up and one proposer is left alone.
//!
//! A value is chosen once a majority has accepted it in one ballot. A later proposer first asks a
//! majority what they have accepted. Two majorities share a process, so it hears of the chosen
//! value, and it must propose the value with the largest ballot that it hears: the same one again.
//!
//! What differs: accepting a ballot raises the promise too, which the text leaves open and which
//! is needed with three ballots or more; an acceptor that refuses says what it promised; whoever
//! has nothing to propose asks, and then runs a ballot to finish what others began.

use alloc::collections::BTreeMap;
use alloc::format;
use alloc::string::String;

use quorate_kernel::{
    Bound, Claim, Context, Cost, Data, Description, Domain, Faults, Group, Links, Parameter,
    Process, ProcessSet, Protocol, Round, Search, Setup, Stable, Timing, Value, Weaker, mutants,
    rules,
};
use quorate_problems::Consensus;

use crate::ballot::{Ballot, majority};
use alloc::vec::Vec;

rules! {
    PREPARE = "1a": "choose a ballot that was never used, store its round, and send Prepare to all";
    PROMISE = "1b": "store the promise to reject smaller ballots, and report the last accepted \
        value";
    ACCEPT = "2a": "with promises from a majority, ask all to accept the value that was reported \
        with the largest ballot, or one's own if none was";
    ACCEPTED = "2b": "accept and store the value, unless a larger ballot was promised";
    REFUSE = "nack": "a ballot is smaller than the promised one: reject it, and return the \
        promised one";
    CHOSEN = "learn": "a majority accepted a value in one ballot: it is chosen; decide it, and \
        tell all";
    TOLD = "told": "another process has learned which value is chosen: decide it";
    RETRY = "retry": "no decision after a random time: try again with a larger ballot";
    ASK = "ask": "a process without a proposal asks which value is chosen";
    ANSWER = "answer": "tell a process that asks which value is chosen";
}

mutants! {
    HALF = "half-quorum" breaks CHOSEN, ACCEPT: "takes n/2 processes for a quorum", "";
    OWN_VALUE = "ignores-report" breaks ACCEPT: "asks all to accept the own value, whatever was \
        reported", "";
    LOWEST = "lowest-ballot" breaks ACCEPT: "takes the value of the smallest ballot reported", "";
    NO_PROMISE = "promise-not-stored" breaks PROMISE: "has forgotten its promise after a restart",
        "";
    NO_VOTE = "vote-not-stored" breaks ACCEPTED: "stores the ballot that it accepts, and not the \
        value", "";
    LATE = "late-promise" breaks ACCEPT: "lets a promise that comes late change the value: it asks \
        again, in the same ballot, for another one", "";
    UNRAISED = "accept-raises-nothing" breaks ACCEPTED: "accepting a ballot does not raise the \
        promise, as the text reads literally", "Lamport 2001, 2.2, read literally";
    MIXED = "mixed-ballots" breaks CHOSEN: "counts acceptances of one value in different ballots \
        together", "";
    ONE_BALLOT = "one-ballot" breaks PROMISE, ACCEPTED: "stores one ballot for the promise and the \
        vote, so that a promise makes an old vote look new", "Moraru, Andersen, Kaminsky 2013 \
        (Egalitarian Paxos); found by Sutra 2019";
    UNREFUSED = "heeds-smaller" breaks ACCEPTED: "accepts a ballot although a larger one was \
        promised", "";
}

/// What was accepted, and in which ballot.
pub type Vote = (Ballot, Value);

/// The configuration; it never changes.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Config {
    /// The values that may be proposed.
    pub domain: Domain,
    /// The process that proposes at once; the others wait their patience first.
    pub leader: Process,
    /// True if all propose at once, leader or not.
    pub all_at_once: bool,
    /// True if acceptors tell all, and not only the proposer, what they accepted.
    pub all_learn: bool,
    /// How long to wait for answers before trying again: a ballot takes five delays.
    pub patience_ticks: u64,
}

/// What survives: the acceptor's promise and vote, the proposer's last round and its proposal.
#[derive(Clone, Default, Data)]
pub struct Durable {
    /// No smaller ballot is heeded.
    pub promised: Ballot,
    /// The last vote.
    pub accepted: Option<Vote>,
    /// The last round that was used.
    pub round: Round,
    /// What it was given to propose.
    pub own: Option<Value>,
}

/// A change of what survives.
#[derive(Clone, Data)]
pub enum Record {
    /// It was given this to propose.
    Proposal(Value),
    /// It used this round.
    Round(Round),
    /// It promised.
    Promised(Ballot),
    /// It accepted.
    Accepted(Ballot, Value),
}

impl Stable for Durable {
    type Record = Record;

    fn apply(&mut self, record: &Record) {
        match *record {
            Record::Proposal(value) => self.own = Some(value),
            Record::Round(round) => self.round = round,
            Record::Promised(ballot) => self.promised = ballot,
            Record::Accepted(ballot, value) => {
                self.promised = ballot;
                self.accepted = Some((ballot, value));
            }
        }
    }
}

/// What is sent.
#[derive(Clone, Data)]
#[data(except(Message))]
pub enum Message {
    /// Phase 1a.
    Prepare(Ballot),
    /// Phase 1b.
    Promise(Ballot, Option<Vote>),
    /// Phase 2a.
    Accept(Ballot, Value),
    /// Phase 2b.
    Accepted(Ballot, Value),
    /// Refused: the ballot, and the larger one that was promised.
    Nack(Ballot, Ballot),
    /// What was chosen.
    Decided(Value),
    /// What was chosen?
    Ask,
}

impl quorate_kernel::Message for Message {
    fn label(&self, name: &dyn Fn(Value) -> String) -> String {
        match self {
            Self::Prepare(ballot) => format!("prepare {ballot}"),
            Self::Promise(ballot, None) => format!("promise {ballot}"),
            Self::Promise(ballot, Some((at, value))) => {
                format!("promise {ballot}, {at} had {}", name(*value))
            }
            Self::Accept(ballot, value) => format!("accept {ballot}: {}", name(*value)),
            Self::Accepted(ballot, value) => format!("accepted {ballot}: {}", name(*value)),
            Self::Nack(ballot, promised) => format!("not {ballot}, {promised}"),
            Self::Decided(value) => format!("decided {}", name(*value)),
            Self::Ask => "which?".into(),
        }
    }
}

/// The one timer: try again.
#[derive(Clone, Copy, Data)]
pub struct Retry;

/// How far the own ballot is.
#[derive(Clone, Data)]
pub enum Phase {
    /// No ballot is under way.
    Idle,
    /// Waiting for promises.
    Preparing {
        /// The processes that promised.
        from: ProcessSet,
        /// The vote of the largest ballot reported.
        best: Option<Vote>,
    },
    /// Waiting for votes.
    Accepting,
}

/// Proposer, acceptor and learner in one; the acceptor has no state but the durable one.
#[derive(Clone, Data)]
pub struct Paxos {
    phase: Phase,
    /// The own ballot under way, or the last one.
    ballot: Ballot,
    /// The largest round that another's ballot was seen in.
    seen: Round,
    /// The processes that voted, by ballot.
    votes: BTreeMap<Ballot, ProcessSet>,
    /// True if it ran a ballot of its own since it last asked.
    tried: bool,
    decided: Option<Value>,
}

type Cx<'a> = Context<'a, Paxos>;

/// Two sets of so many share a process.
fn quorum(cx: &Cx<'_>) -> usize {
    if cx.is_flawed(HALF) { (cx.group.size() / 2).max(1) } else { majority(cx.group) }
}

impl Paxos {
    fn prepare(&mut self, cx: &mut Cx<'_>) {
        cx.cite(PREPARE);
        let round = cx.stable().round.max(self.seen) + 1;
        cx.persist(Record::Round(round));
        self.ballot = Ballot { round, proposer: cx.me };
        if !cx.config.all_learn {
            // Whether an older ballot still comes to something, the new one finds out.
            self.votes = self.votes.split_off(&self.ballot);
        }
        self.phase = Phase::Preparing { from: ProcessSet::new(), best: None };
        cx.broadcast(Message::Prepare(self.ballot));
        self.retry_later(cx);
    }

    /// Patience, and a random time on top, so that two proposers part in the end.
    fn retry_later(&mut self, cx: &mut Cx<'_>) {
        let steps = u64::from(cx.choose(2 * u32::from(cx.group.n)));
        cx.set_timer(Retry, cx.config.patience_ticks * (1 + steps));
    }

    fn on_prepare(&mut self, ballot: Ballot, cx: &mut Cx<'_>) {
        let Durable { promised, mut accepted, .. } = *cx.stable();
        if ballot < promised {
            return self.refuse(ballot, promised, cx);
        }
        cx.cite(PROMISE);
        if ballot > promised {
            cx.persist(Record::Promised(ballot));
        }
        if cx.is_flawed(ONE_BALLOT) {
            accepted = accepted.map(|(_, value)| (promised, value));
        }
        cx.send(ballot.proposer, Message::Promise(ballot, accepted));
    }

    fn on_promise(&mut self, who: Process, of: Ballot, vote: Option<Vote>, cx: &mut Cx<'_>) {
        let Phase::Preparing { from, best } = &mut self.phase else { return };
        if self.ballot != of || !from.insert(who) {
            return;
        }
        *best = match cx.is_flawed(LOWEST) {
            true => (*best).into_iter().chain(vote).min(),
            false => (*best).max(vote),
        };
        if from.len() < quorum(cx) {
            return;
        }
        let (reported, own) = (best.map(|(_, value)| value), cx.stable().own);
        let chosen = if cx.is_flawed(OWN_VALUE) { own.or(reported) } else { reported.or(own) };
        // Nothing was begun, and nothing is ours to propose.
        let Some(value) = chosen else { return self.phase = Phase::Idle };
        cx.cite(ACCEPT);
        if !cx.is_flawed(LATE) {
            self.phase = Phase::Accepting;
        }
        cx.broadcast(Message::Accept(of, value));
    }

    fn on_accept(&mut self, ballot: Ballot, value: Value, cx: &mut Cx<'_>) {
        let promised = cx.stable().promised;
        if ballot < promised && !cx.is_flawed(UNREFUSED) {
            return self.refuse(ballot, promised, cx);
        }
        cx.cite(ACCEPTED);
        match cx.is_flawed(NO_VOTE) {
            true => cx.persist(Record::Promised(ballot)),
            false => cx.persist(Record::Accepted(ballot, value)),
        }
        if cx.is_flawed(UNRAISED) {
            cx.persist(Record::Promised(promised));
        }
        let words = Message::Accepted(ballot, value);
        if cx.config.all_learn { cx.broadcast(words) } else { cx.send(ballot.proposer, words) }
    }

    fn refuse(&mut self, ballot: Ballot, promised: Ballot, cx: &mut Cx<'_>) {
        cx.cite(REFUSE);
        cx.send(ballot.proposer, Message::Nack(ballot, promised));
    }

    fn on_accepted(&mut self, who: Process, ballot: Ballot, value: Value, cx: &mut Cx<'_>) {
        let of_value = Ballot { round: Round(value.0.into()), proposer: Process(0) };
        let counted = if cx.is_flawed(MIXED) { of_value } else { ballot };
        let voted = self.votes.entry(counted).or_default();
        voted.insert(who);
        if self.decided.is_some() || voted.len() < quorum(cx) {
            return;
        }
        cx.cite(CHOSEN);
        if !cx.config.all_learn {
            for other in cx.group.others(cx.me) {
                cx.send(other, Message::Decided(value));
            }
        }
        self.decide(value, cx);
    }

    fn decide(&mut self, value: Value, cx: &mut Cx<'_>) {
        self.phase = Phase::Idle;
        self.votes.clear();
        self.decided = Some(value);
        cx.cancel_timer(Retry);
        cx.output(value);
    }

    fn on_nack(&mut self, ballot: Ballot, promised: Ballot, cx: &mut Cx<'_>) {
        self.seen = self.seen.max(promised.round);
        if self.phase != Phase::Idle && ballot == self.ballot {
            self.phase = Phase::Idle;
            self.retry_later(cx);
        }
    }
}

impl Protocol for Paxos {
    type Problem = Consensus;
    type Config = Config;
    type Message = Message;
    type Timer = Retry;
    type Stable = Durable;

    const ROUND_INVARIANT: bool = true;

    fn domain(config: &Config) -> Domain {
        config.domain
    }

    fn round(&self) -> u32 {
        self.ballot.round.max(self.seen).0
    }

    fn start(cx: &mut Cx<'_>) -> Self {
        if cx.is_flawed(NO_PROMISE) {
            let voted = cx.stable().accepted.map(|(ballot, _)| ballot);
            cx.persist(Record::Promised(voted.unwrap_or_default()));
        }
        let mut new = Self {
            phase: Phase::Idle,
            ballot: Ballot::default(),
            seen: cx.stable().promised.round,
            votes: BTreeMap::new(),
            tried: true,
            decided: None,
        };
        new.retry_later(cx);
        new
    }

    fn on_input(&mut self, input: Value, cx: &mut Cx<'_>) {
        if cx.stable().own.is_some() {
            return;
        }
        cx.persist(Record::Proposal(input));
        let first = cx.config.all_at_once || cx.config.leader == cx.me;
        if first && self.decided.is_none() {
            self.prepare(cx);
        }
    }

    fn on_message(&mut self, from: Process, message: Message, cx: &mut Cx<'_>) {
        match message {
            Message::Prepare(ballot) => self.on_prepare(ballot, cx),
            Message::Promise(ballot, vote) => self.on_promise(from, ballot, vote, cx),
            Message::Accept(ballot, value) => self.on_accept(ballot, value, cx),
            Message::Accepted(ballot, value) => self.on_accepted(from, ballot, value, cx),
            Message::Nack(ballot, promised) => self.on_nack(ballot, promised, cx),
            Message::Decided(value) => {
                if self.decided.is_none() {
                    cx.cite(TOLD);
                    self.decide(value, cx);
                }
            }
            Message::Ask => {
                if let Some(value) = self.decided {
                    cx.cite(ANSWER);
                    cx.send(from, Message::Decided(value));
                }
            }
        }
    }

    fn on_timer(&mut self, Retry: Retry, cx: &mut Cx<'_>) {
        if self.decided.is_some() {
            return;
        }
        let asks = cx.stable().own.is_none() && self.tried;
        self.tried = !asks;
        if asks {
            cx.cite(ASK);
            for other in cx.group.others(cx.me) {
                cx.send(other, Message::Ask);
            }
            self.retry_later(cx);
        } else {
            cx.cite(RETRY);
            self.prepare(cx);
        }
    }

    fn describe() -> Description {
        Description {
            aliases: &["synod", "single-decree-paxos"],
            title: "a majority promises, a majority accepts: one value is chosen",
            source: "Lamport 1998; Lamport 2001, 2.2 to 2.5",
            notes: "Two proposers can each be refused for ever by turns, so that nothing is \
                decided (set start=all and choose the schedule); what is chosen stays chosen \
                whatever happens, as long as disks remember. The notes' \"up to n/2 failures\" \
                must read: fewer than n/2. \"No coordinator\" means no fixed one: a leader only \
                helps to end. Accepting raises the promise: the literal reading of the 2001 text, \
                where it does not, loses agreement with three ballots. --set patience=TICKS sets \
                how long a proposer waits.",
            fields: &["ballot", "promised", "accepted", "votes", "decided"],
            timing: Timing::Partial,
            links: Links::Lossy,
            restarts: true,
            faults: Faults::Crash,
            default_search: Some(Search {
                inputs: "0,1,-",
                settings: &[("start", "all")],
                ..Search::WHOLE
            }),
            bound: Bound::HALF,
            rounds: "5 delays",
            messages: "5(n-1); (n-1)(n+3) if all learn",
            special: Some("leader"),
            parameters: &[START, LEARN],
            mutants: MUTANTS.to_vec(),
            rules: RULES.to_vec(),
            claims: claims(),
            ..Description::new("paxos")
        }
    }

    fn configure(setup: &Setup) -> Result<Config, String> {
        setup.only_or(&[START, LEARN], &["patience"])?;
        let five_delays = 6 * setup.delay_ticks;
        Ok(Config {
            domain: setup.domain,
            leader: setup.special,
            all_at_once: setup.word(&START)? == "all",
            all_learn: setup.word(&LEARN)? == "all",
            patience_ticks: setup.number("patience", five_delays, 1, 1 << 40)?,
        })
    }

    /// Each try is left alone with a chance of more than a half: after sixty, somebody was.
    fn calm_ticks(group: Group, config: &Config) -> u64 {
        60 * config.patience_ticks * (1 + 2 * u64::from(group.n))
    }

    fn cost(group: Group, config: &Config, inputs: &[Option<Value>]) -> Option<Cost> {
        let leads = inputs.get(config.leader.index()).is_some_and(Option::is_some);
        if config.all_at_once || !leads {
            return None;
        }
        let n = u64::from(group.n);
        Some(match config.all_learn {
            _ if n == 1 => Cost { rounds: 0, messages: 0 },
            true => Cost { rounds: 4, messages: (n - 1) * (n + 3) },
            false => Cost { rounds: 5, messages: 5 * (n - 1) },
        })
    }
}

const START: Parameter = Parameter {
    key: "start",
    words: &["leader", "all"],
    text: "who proposes at once: the leader, the others after their patience; or all, who duel",
};

const LEARN: Parameter = Parameter {
    key: "learn",
    words: &["proposer", "all"],
    text: "whom acceptors tell what they accepted: the proposer, which tells all; or all",
};

fn claims() -> Vec<Claim> {
    let safe = |requirement| {
        Claim::new(requirement, Faults::Crash, Bound::ANY)
            .timed(Timing::Asynchronous)
            .over(Links::Lossy)
            .with_restarts()
    };
    let chosen = safe("uniform-agreement").breaks_under(&[(Weaker::Forgetful, (3, 1))]);
    let decided = Claim::new("termination", Faults::Crash, Bound::HALF)
        .timed(Timing::Partial)
        .over(Links::Lossy)
        .with_restarts()
        .breaks(&[(2, 1), (4, 2)]);
    [safe("agreement"), chosen, safe("irrevocability"), safe("validity-proposed"), decided].into()
}
