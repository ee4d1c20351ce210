//! DPaxos: a leader replicates to a small nearby quorum, which it declares in advance as its
//! intent.
//!
//! Problem: consensus. Source: Nawab, Agrawal, El Abbadi 2018; repaired: Whittaker et al. 2021.
//! Resilience: safe with any number of crashes and restarts, and with lost and duplicated messages;
//! terminates while no former leader is down.
//!
//! A ballot's intent names the acceptors that can choose a value in that ballot. Each acceptor that
//! promises a ballot stores its intent. Two majorities intersect, so a later leader learns of every
//! ballot that may have chosen a value, and then also queries that ballot's acceptors.
//!
//! What differs: a ballot's replication quorum is a single acceptor, the process after the
//! proposer. The paper garbage-collects intents as soon as a new leader is elected. Here the leader
//! first gets the value accepted, because until then only the old quorum has it.

use alloc::collections::BTreeMap;
use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;

use core::fmt;

use quorate_kernel::{
    Bound, Claim, Context, Cost, Data, DefaultSearch, Description, Domain, Faults, Group, Links,
    Notation, Process, ProcessSet, ProofBounds, Protocol, Request, Round, Setup, Stable, Term,
    Timing, Value, mutants, rules,
};
use quorate_problems::Consensus;

use crate::quorum::majority;

/// A round with its proposer. It is not the kernel's opaque ballot, because the proposer of an old
/// ballot decides which acceptor has voted in it. The default is smaller than every ballot in use.
#[derive(Clone, Copy, Default, Data)]
#[data(notation)]
pub struct Ballot {
    /// The ballot's round number, from 1, which is compared before the proposer's id.
    pub round: Round,
    /// The proposer that owns the ballot.
    pub proposer: Process,
}

impl Notation for Ballot {
    fn notation(&self) -> Term {
        match self.round.0 {
            0 => Term::words("none"),
            round => Term::phrase("{}.{}", &[&round, &self.proposer.0]),
        }
    }

    fn read(text: &str) -> Option<Self> {
        if text == "none" {
            return Some(Self::default());
        }
        let (round, proposer) = text.split_once('.')?;
        Some(Self { round: Round(round.parse().ok()?), proposer: Process(proposer.parse().ok()?) })
    }
}

impl fmt::Display for Ballot {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Debug::fmt(self, out)
    }
}

/// An acceptor's vote: a ballot and the value accepted in it.
pub type Vote = (Ballot, Value);

rules! {
    PREPARE = "1a": "Choose a ballot that was never used, and send it to all with its intent: only \
        the next process will accept in this ballot.";
    PROMISE = "1b": "If no larger ballot was promised, then store the intent and the promise to \
        ignore smaller ballots. Report your last vote, and the intents of smaller ballots.";
    EXPAND = "2": "If a majority, the ballot's quorum and all processes in the reported intents \
        have promised, then take the value of the largest reported ballot, or else your own value.";
    ACCEPTED = "2b": "If no larger ballot was promised, then raise your promise to this ballot, \
        and store the ballot and the value as your vote.";
    CHOSEN = "4": "If the ballot's quorum has accepted the value, then the value is chosen. Decide \
        it, and tell all.";
    FORGET = "3": "If the new quorum has accepted the value, then all may forget the intents of \
        smaller ballots.";
    LEARN_DECISION = "told": "If another process tells you which value is chosen, then decide that \
        value.";
    RETRY = "retry": "If there is no decision after a random time, then try again with a larger \
        ballot.";
}

mutants! {
    FORGETS_WHEN_ELECTED = "forgets-when-elected" breaks FORGET: "has intents forgotten once it is \
        elected, before it has accepted the value",
        "Nawab, Agrawal, El Abbadi 2018; found by Whittaker et al. 2021";
    ASKS_ONLY_MAJORITY = "asks-only-majority" breaks EXPAND: "does not wait for those who are \
        named in the intents", "";
}

/// The immutable configuration of DPaxos.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Config {
    /// The values that may be proposed.
    pub domain: Domain,
    /// The shortest time, in ticks, after which an undecided process retries with a higher ballot.
    /// Each wait is a random multiple of it, from 1 to 2n.
    pub retry_timeout_ticks: u64,
}

/// The state of a DPaxos process that survives a crash: its promise, last vote, known intents and
/// own proposal.
#[derive(Clone, Default, Data)]
pub struct Durable {
    promised: Ballot,
    accepted: Option<Vote>,
    /// The processes that may have accepted a value alone, each with the last ballot for which it
    /// was named in an intent.
    intents: BTreeMap<Process, Ballot>,
    proposal: Option<Value>,
}

/// A disk record of DPaxos: one update to the state in stable storage.
#[derive(Clone, Data)]
pub enum Record {
    /// Disk record that stores the value that this process was asked to propose.
    Proposal(Value),
    /// Disk record that stores a promise for a ballot, with the ballot's intent: the acceptor that
    /// forms its replication quorum.
    Promised(Ballot, Process),
    /// Disk record that stores that this acceptor accepted a value in a ballot.
    Accepted(Ballot, Value),
    /// Disk record that discards the intents (declared replication quorums) of all ballots below
    /// the given one.
    Forgotten(Ballot),
}

impl Stable for Durable {
    type Record = Record;

    fn apply(&mut self, record: &Record) {
        match *record {
            Record::Proposal(value) => self.proposal = Some(value),
            Record::Promised(ballot, acceptor) => {
                self.promised = ballot;
                self.intents.insert(acceptor, ballot);
            }
            Record::Accepted(ballot, value) => {
                self.promised = ballot;
                self.accepted = Some((ballot, value));
            }
            Record::Forgotten(ballot) => {
                self.intents.retain(|_, intent_ballot| *intent_ballot >= ballot)
            }
        }
    }
}

/// A message of DPaxos.
#[derive(Clone, Data)]
#[data(except(Message))]
pub enum Message {
    /// Phase 1a: requests promises for a ballot.
    Prepare(Ballot),
    /// Phase 1b: a promise, the last vote, and the acceptors named in the intents of lower ballots.
    Promise(Ballot, Option<Vote>, ProcessSet),
    /// Phase 2a: asks the ballot's replication quorum to accept a value.
    Accept(Ballot, Value),
    /// Phase 2b: the sender has accepted the value in the ballot.
    Accepted(Ballot, Value),
    /// Allows the receiver to discard the intents (declared replication quorums) of all ballots
    /// below this one.
    Forget(Ballot),
    /// Announces the value that has been chosen.
    Decided(Value),
}

impl quorate_kernel::Message for Message {
    fn label(&self, name: &dyn Fn(Value) -> String) -> String {
        match self {
            Self::Prepare(ballot) => format!("prepare {ballot}"),
            Self::Promise(ballot, vote, intent_acceptors) => {
                let vote = vote.map(|(at, value)| format!(" (accepted {at}: {})", name(value)));
                let intent_acceptors: Vec<String> =
                    intent_acceptors.iter().map(|p| format!("{p}")).collect();
                let ask = if intent_acceptors.is_empty() {
                    String::new()
                } else {
                    format!(", intents {}", intent_acceptors.join(" "))
                };
                format!("promise {ballot}{}{ask}", vote.unwrap_or_default())
            }
            Self::Accept(ballot, value) => format!("accept {ballot}: {}", name(*value)),
            Self::Accepted(ballot, value) => format!("accepted {ballot}: {}", name(*value)),
            Self::Forget(ballot) => format!("forget before {ballot}"),
            Self::Decided(value) => format!("decided {}", name(*value)),
        }
    }
}

/// The timer that makes a proposer retry with a higher ballot.
#[derive(Clone, Copy, Data)]
pub struct Retry;

/// The proposer's state in phase 1: the acceptors that have promised, and the votes and intents
/// that they reported.
#[derive(Clone, Default, Data)]
pub struct Election {
    from: ProcessSet,
    best: Option<Vote>,
    /// The acceptors that must promise besides a majority: those named in the reported intents, and
    /// the acceptor that forms this ballot's own replication quorum.
    intent_acceptors: ProcessSet,
}

/// A DPaxos process, which is both proposer and acceptor. The acceptor's state is entirely in
/// stable storage.
#[derive(Clone, Data)]
pub struct Dpaxos {
    /// The current or most recent ballot of this proposer.
    ballot: Ballot,
    election: Option<Election>,
    decided: Option<Value>,
}

type Cx<'a> = Context<'a, Dpaxos>;

/// Returns the single acceptor that forms the ballot's replication quorum.
fn replication_acceptor(ballot: Ballot, group: Group) -> Process {
    Process((ballot.proposer.0 + 1) % group.n.max(1))
}

impl Dpaxos {
    fn prepare(&mut self, cx: &mut Cx<'_>) {
        cx.cite(PREPARE);
        let last = cx.stable().promised.round.max(self.ballot.round);
        self.ballot = Ballot { round: last + 1, proposer: cx.me };
        // Persisting its own promise keeps the proposer from reusing the ballot after a restart.
        cx.persist(Record::Promised(self.ballot, replication_acceptor(self.ballot, cx.group)));
        self.election = Some(Election::default());
        cx.broadcast(Message::Prepare(self.ballot));
        self.retry_later(cx);
    }

    /// Sets the retry timer with a random backoff, so that duelling proposers eventually separate.
    fn retry_later(&mut self, cx: &mut Cx<'_>) {
        cx.set_timer_between(Retry, 1..=2 * u64::from(cx.group.n), cx.config.retry_timeout_ticks);
    }

    fn on_prepare(&mut self, ballot: Ballot, cx: &mut Cx<'_>) {
        let promised = cx.stable().promised;
        if ballot < promised {
            return;
        }
        cx.cite(PROMISE);
        if ballot > promised {
            cx.persist(Record::Promised(ballot, replication_acceptor(ballot, cx.group)));
        }
        let stable = cx.stable();
        let smaller = stable.intents.iter().filter(|(_, named_for)| **named_for < ballot);
        let intent_acceptors = smaller.map(|(sender, _)| *sender).collect();
        let promise = Message::Promise(ballot, stable.accepted, intent_acceptors);
        cx.send(ballot.proposer, promise);
    }

    fn on_promise(
        &mut self,
        sender: Process,
        vote: Option<Vote>,
        intent_acceptors: ProcessSet,
        cx: &mut Cx<'_>,
    ) {
        let Some(election) = &mut self.election else { return };
        election.from.insert(sender);
        election.best = election.best.max(vote);
        for p in intent_acceptors.iter().chain([replication_acceptor(self.ballot, cx.group)]) {
            election.intent_acceptors.insert(p);
        }
        let all = election.intent_acceptors.iter().all(|p| election.from.contains(p));
        let intents_covered = all || cx.has_mutation(ASKS_ONLY_MAJORITY);
        if election.from.len() < majority(cx.group) || !intents_covered {
            return;
        }
        let reported = election.best.map(|(_, value)| value);
        self.election = None;
        // No vote was reported and this process has no input, so there is nothing to propose.
        let Some(value) = reported.or(cx.stable().proposal) else { return };
        cx.cite(EXPAND);
        if cx.has_mutation(FORGETS_WHEN_ELECTED) {
            self.forget(cx);
        }
        cx.send(replication_acceptor(self.ballot, cx.group), Message::Accept(self.ballot, value));
    }

    fn forget(&self, cx: &mut Cx<'_>) {
        cx.cite(FORGET);
        cx.broadcast(Message::Forget(self.ballot));
    }

    fn on_accept(ballot: Ballot, value: Value, cx: &mut Cx<'_>) {
        if ballot < cx.stable().promised {
            return;
        }
        cx.cite(ACCEPTED);
        cx.persist(Record::Accepted(ballot, value));
        cx.send(ballot.proposer, Message::Accepted(ballot, value));
    }

    fn on_accepted(&mut self, value: Value, cx: &mut Cx<'_>) {
        if self.decided.is_some() {
            return;
        }
        cx.cite(CHOSEN);
        if !cx.has_mutation(FORGETS_WHEN_ELECTED) {
            self.forget(cx);
        }
        for other in cx.group.others(cx.me) {
            cx.send(other, Message::Decided(value));
        }
        self.decide(value, cx);
    }

    fn decide(&mut self, value: Value, cx: &mut Cx<'_>) {
        self.election = None;
        self.decided = Some(value);
        cx.cancel_timer(Retry);
        cx.output(value);
    }
}

impl Protocol for Dpaxos {
    type Problem = Consensus;
    type Config = Config;
    type Message = Message;
    type Timer = Retry;
    type Stable = Durable;

    fn domain(config: &Config) -> Domain {
        config.domain
    }

    fn round(&self) -> u32 {
        self.ballot.round.0
    }

    fn start(cx: &mut Cx<'_>) -> Self {
        let mut new = Self { ballot: Ballot::default(), election: None, decided: None };
        new.retry_later(cx);
        new
    }

    fn on_input(&mut self, input: Value, cx: &mut Cx<'_>) {
        if cx.stable().proposal.is_some() {
            return;
        }
        cx.persist(Record::Proposal(input));
        if self.decided.is_none() {
            self.prepare(cx);
        }
    }

    fn on_message(&mut self, from: Process, message: Message, cx: &mut Cx<'_>) {
        match message {
            Message::Prepare(ballot) => self.on_prepare(ballot, cx),
            Message::Promise(ballot, vote, intent_acceptors) if ballot == self.ballot => {
                self.on_promise(from, vote, intent_acceptors, cx);
            }
            Message::Promise(..) => {}
            Message::Accept(ballot, value) => Self::on_accept(ballot, value, cx),
            Message::Accepted(_, value) => self.on_accepted(value, cx),
            Message::Forget(ballot) => cx.persist(Record::Forgotten(ballot)),
            Message::Decided(value) => {
                if self.decided.is_none() {
                    cx.cite(LEARN_DECISION);
                    self.decide(value, cx);
                }
            }
        }
    }

    fn on_timer(&mut self, Retry: Retry, cx: &mut Cx<'_>) {
        if self.decided.is_none() {
            cx.cite(RETRY);
            self.prepare(cx);
        }
    }

    fn describe() -> Description {
        Description {
            title: "a leader declares who will accept, and later leaders ask them",
            source: "Nawab, Agrawal, El Abbadi 2018; repaired: Whittaker et al. 2021",
            notes: "In Paxos a majority must accept. Here one nearby process is enough, and a new \
                leader pays for it: it must hear from every process that may have accepted alone. \
                If one of them is down, nothing is decided until it restarts.\n\n\
                Intents must be kept until no leader needs them. The paper discards them one \
                message too early.",
            timing: Timing::Partial,
            links: Links::Lossy,
            restarts: true,
            faults: Faults::Crash,
            proof: ProofBounds { retries: None, ..ProofBounds::RECOVERING },
            default_search: Some(DefaultSearch { inputs: "0,1,-", ..DefaultSearch::WHOLE }),
            bound: Bound::NO_FAULT,
            rounds: "5 delays",
            messages: "4(n-1) + 2",
            mutants: MUTANTS.to_vec(),
            rules: RULES.to_vec(),
            claims: claims(),
            ..Description::new("dpaxos")
        }
    }

    fn configure(setup: &Setup) -> Result<Config, String> {
        setup.check_known_with(&[], &["patience"])?;
        let retry_timeout_ticks = setup.number("patience", 6 * setup.delay_ticks, 1, 1 << 40)?;
        Ok(Config { domain: setup.domain, retry_timeout_ticks })
    }

    /// Turns the inputs into proposal requests two message delays apart, so that later leaders find
    /// the ballots of earlier ones.
    fn requests(setup: &Setup, _: &Config, inputs: &[Option<Value>]) -> Vec<Request<Value>> {
        let all = Request::at_start(inputs.iter().copied()).into_iter().zip(0..);
        let after = |(request, position): (Request<Value>, u64)| Request {
            at_ticks: position * 2 * setup.delay_ticks,
            ..request
        };
        all.map(after).collect()
    }

    /// Returns the time to decide after the last fault, in ticks: enough for thirty ballots, each
    /// of which is uncontended with probability above 1/2.
    fn recovery_ticks(group: Group, config: &Config) -> u64 {
        30 * config.retry_timeout_ticks * (1 + 2 * u64::from(group.n))
    }

    /// Returns the message delays and messages of a failure-free run if exactly one process
    /// proposes, and otherwise `None`, since two proposers could duel.
    fn cost(group: Group, _: &Config, inputs: &[Option<Value>]) -> Option<Cost> {
        let others = u64::from(group.n) - 1;
        let single_proposer = inputs.iter().flatten().count() == 1;
        single_proposer.then_some(match others {
            0 => Cost { rounds: 0, messages: 0 },
            _ => Cost { rounds: 5, messages: 4 * others + 2 },
        })
    }
}

fn claims() -> Vec<Claim> {
    let safe = |requirement| {
        Claim::new(requirement, Faults::Crash, Bound::ANY)
            .timed(Timing::Asynchronous)
            .over(Links::Lossy)
            .with_restarts()
    };
    let decided = Claim::new("termination", Faults::Crash, Bound::NO_FAULT)
        .unless(&[("patience", "")])
        .timed(Timing::Partial)
        .over(Links::Lossy)
        .with_restarts()
        .breaks(&[(3, 1)]);
    let safe = ["agreement", "uniform-agreement", "irrevocability", "validity-proposed"].map(safe);
    safe.into_iter().chain([decided]).collect()
}
