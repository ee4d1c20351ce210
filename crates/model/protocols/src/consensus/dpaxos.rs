//! DPaxos: a leader accepts in a small quorum near by, which it declares first.
//!
//! Problem: consensus. Source: Nawab, Agrawal, El Abbadi 2018; repaired: Whittaker et al. 2021.
//! Resilience: safe with any number of crashes and restarts, lost and repeated messages; decides
//! while nobody that has led is down.
//!
//! A ballot's intent names the acceptors that can choose a value in it. Each acceptor that promises
//! a ballot stores its intent. Two majorities share an acceptor, so a later leader hears of every
//! ballot that may have chosen something, and then asks its acceptors as well.
//!
//! What differs: the quorum of a ballot is a single acceptor, the process after the proposer. As
//! published, intents are forgotten once a new leader is elected; here the value is accepted first,
//! since until then only the old quorum has it.

use alloc::collections::BTreeMap;
use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;

use quorate_kernel::{
    Bound, Claim, Context, Cost, Data, Description, Domain, Faults, Group, Links, Process,
    ProcessSet, Protocol, Request, Search, Setup, Stable, Timing, Value, mutants, rules,
};
use quorate_problems::Consensus;

use super::paxos::Vote;
use crate::ballot::{Ballot, majority};

rules! {
    PREPARE = "1a": "choose a ballot that was never used, and send it to all: its intent is that \
        the next process alone will accept in it";
    PROMISE = "1b": "store the promise to ignore smaller ballots, and the intent; report the last \
        vote and the intents of smaller ballots";
    EXPAND = "2": "with promises from a majority, from the ballot's quorum and from all who are \
        named in reported intents: take the value of the largest ballot reported, or one's own";
    ACCEPTED = "2b": "accept and store the value, unless a larger ballot was promised";
    CHOSEN = "4": "the ballot's quorum accepted the value: it is chosen; decide it, and tell all";
    FORGET = "3": "the value is accepted in the new quorum: all may forget the intents of smaller \
        ballots";
    TOLD = "told": "another process has learned which value is chosen: decide it";
    RETRY = "retry": "no decision after a random time: try again with a larger ballot";
}

mutants! {
    EARLY = "forgets-when-elected" breaks FORGET: "has intents forgotten once it is elected, \
        before it has accepted the value", "Nawab, Agrawal, El Abbadi 2018; found by Whittaker \
        et al. 2021";
    UNASKED = "asks-only-majority" breaks EXPAND: "does not wait for those who are named in the \
        intents", "";
}

/// The configuration; it never changes.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Config {
    /// The values that may be proposed.
    pub domain: Domain,
    /// How long to wait for answers before trying again.
    pub patience_ticks: u64,
}

/// What survives.
#[derive(Clone, Default, Data)]
pub struct Durable {
    promised: Ballot,
    accepted: Option<Vote>,
    /// The processes that may have accepted a value alone, each with the last ballot for which it
    /// was named in an intent.
    intents: BTreeMap<Process, Ballot>,
    own: Option<Value>,
}

/// A change of what survives.
#[derive(Clone, Data)]
pub enum Record {
    /// It was given this to propose.
    Proposal(Value),
    /// It promised, and stored the intent: who will accept in the ballot.
    Promised(Ballot, Process),
    /// It accepted.
    Accepted(Ballot, Value),
    /// It forgot the intents of all ballots before this one.
    Forgotten(Ballot),
}

impl Stable for Durable {
    type Record = Record;

    fn apply(&mut self, record: &Record) {
        match *record {
            Record::Proposal(value) => self.own = Some(value),
            Record::Promised(ballot, near) => {
                self.promised = ballot;
                self.intents.insert(near, ballot);
            }
            Record::Accepted(ballot, value) => {
                self.promised = ballot;
                self.accepted = Some((ballot, value));
            }
            Record::Forgotten(ballot) => self.intents.retain(|_, named| *named >= ballot),
        }
    }
}

/// What is sent.
#[derive(Clone, Data)]
#[data(except(Message))]
pub enum Message {
    /// Phase 1a.
    Prepare(Ballot),
    /// Phase 1b, with all who are named in the intents of smaller ballots.
    Promise(Ballot, Option<Vote>, ProcessSet),
    /// To the ballot's quorum: accept this.
    Accept(Ballot, Value),
    /// It is accepted.
    Accepted(Ballot, Value),
    /// The intents of all smaller ballots are of no use any more.
    Forget(Ballot),
    /// What was chosen.
    Decided(Value),
}

impl quorate_kernel::Message for Message {
    fn label(&self, name: &dyn Fn(Value) -> String) -> String {
        match self {
            Self::Prepare(ballot) => format!("prepare {ballot}"),
            Self::Promise(ballot, vote, named) => {
                let vote = vote.map(|(at, value)| format!(", {at} had {}", name(value)));
                let named: Vec<String> = named.iter().map(|p| format!("{p}")).collect();
                let ask = if named.is_empty() {
                    String::new()
                } else {
                    format!(", ask {}", named.join(" "))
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

/// The one timer: try again.
#[derive(Clone, Copy, Data)]
pub struct Retry;

/// An election: who has promised, and what was reported.
#[derive(Clone, Default, Data)]
pub struct Election {
    from: ProcessSet,
    best: Option<Vote>,
    /// All who are named in the intents that were reported.
    named: ProcessSet,
}

/// Proposer and acceptor in one; the acceptor has no state but the durable one.
#[derive(Clone, Data)]
pub struct Dpaxos {
    /// The own ballot under way, or the last one.
    ballot: Ballot,
    election: Option<Election>,
    decided: Option<Value>,
}

type Cx<'a> = Context<'a, Dpaxos>;

/// The process that can choose a value in a ballot.
fn near(ballot: Ballot, group: Group) -> Process {
    Process((ballot.proposer.0 + 1) % group.n.max(1))
}

impl Dpaxos {
    fn prepare(&mut self, cx: &mut Cx<'_>) {
        cx.cite(PREPARE);
        let last = cx.stable().promised.round.max(self.ballot.round);
        self.ballot = Ballot { round: last + 1, proposer: cx.me };
        // The promise to oneself makes sure that the ballot is not used again after a restart.
        cx.persist(Record::Promised(self.ballot, near(self.ballot, cx.group)));
        self.election = Some(Election::default());
        cx.broadcast(Message::Prepare(self.ballot));
        self.retry_later(cx);
    }

    /// Patience, and a random time on top, so that two proposers part in the end.
    fn retry_later(&mut self, cx: &mut Cx<'_>) {
        let steps = u64::from(cx.choose(2 * u32::from(cx.group.n)));
        cx.set_timer(Retry, cx.config.patience_ticks * (1 + steps));
    }

    fn on_prepare(&mut self, ballot: Ballot, cx: &mut Cx<'_>) {
        let promised = cx.stable().promised;
        if ballot < promised {
            return;
        }
        cx.cite(PROMISE);
        if ballot > promised {
            cx.persist(Record::Promised(ballot, near(ballot, cx.group)));
        }
        let stable = cx.stable();
        let smaller = stable.intents.iter().filter(|(_, named_for)| **named_for < ballot);
        let named = smaller.map(|(who, _)| *who).collect();
        let promise = Message::Promise(ballot, stable.accepted, named);
        cx.send(ballot.proposer, promise);
    }

    fn on_promise(&mut self, who: Process, vote: Option<Vote>, named: ProcessSet, cx: &mut Cx<'_>) {
        let Some(election) = &mut self.election else { return };
        election.from.insert(who);
        election.best = election.best.max(vote);
        for p in named.iter().chain([near(self.ballot, cx.group)]) {
            election.named.insert(p);
        }
        let all = election.named.iter().all(|p| election.from.contains(p));
        let asked = all || cx.is_flawed(UNASKED);
        if election.from.len() < majority(cx.group) || !asked {
            return;
        }
        let reported = election.best.map(|(_, value)| value);
        self.election = None;
        // Nothing was begun, and nothing is ours to propose.
        let Some(value) = reported.or(cx.stable().own) else { return };
        cx.cite(EXPAND);
        if cx.is_flawed(EARLY) {
            self.forget(cx);
        }
        cx.send(near(self.ballot, cx.group), Message::Accept(self.ballot, value));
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
        if !cx.is_flawed(EARLY) {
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
        if cx.stable().own.is_some() {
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
            Message::Promise(ballot, vote, named) if ballot == self.ballot => {
                self.on_promise(from, vote, named, cx);
            }
            Message::Promise(..) => {}
            Message::Accept(ballot, value) => Self::on_accept(ballot, value, cx),
            Message::Accepted(_, value) => self.on_accepted(value, cx),
            Message::Forget(ballot) => cx.persist(Record::Forgotten(ballot)),
            Message::Decided(value) => {
                if self.decided.is_none() {
                    cx.cite(TOLD);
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
            notes: "In Paxos a majority accepts. Here one near process is enough, and a new leader \
                pays for it: it has to hear from everybody who may have accepted alone. If one of \
                them is down, nothing is decided until it is back. Intents are kept until nobody \
                needs them. The paper forgets them one message too early.",
            timing: Timing::Partial,
            links: Links::Lossy,
            restarts: true,
            faults: Faults::Crash,
            default_search: Some(Search { inputs: "0,1,-", ..Search::WHOLE }),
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
        setup.only_or(&[], &["patience"])?;
        let patience_ticks = setup.number("patience", 6 * setup.delay_ticks, 1, 1 << 40)?;
        Ok(Config { domain: setup.domain, patience_ticks })
    }

    /// One after the other, so that later leaders find what earlier ones began.
    fn requests(setup: &Setup, _: &Config, inputs: &[Option<Value>]) -> Vec<Request<Value>> {
        let all = Request::at_once(inputs.iter().copied()).into_iter().zip(0..);
        let after = |(request, place): (Request<Value>, u64)| Request {
            at_ticks: place * 2 * setup.delay_ticks,
            ..request
        };
        all.map(after).collect()
    }

    /// Each try is left alone with a chance of more than a half: after thirty, somebody was.
    fn calm_ticks(group: Group, config: &Config) -> u64 {
        30 * config.patience_ticks * (1 + 2 * u64::from(group.n))
    }

    /// Exact where one process proposes: two would duel.
    fn cost(group: Group, _: &Config, inputs: &[Option<Value>]) -> Option<Cost> {
        let others = u64::from(group.n) - 1;
        let alone = inputs.iter().flatten().count() == 1;
        alone.then_some(match others {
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
        .timed(Timing::Partial)
        .over(Links::Lossy)
        .with_restarts()
        .breaks(&[(3, 1)]);
    let safe = ["agreement", "uniform-agreement", "irrevocability", "validity-proposed"].map(safe);
    safe.into_iter().chain([decided]).collect()
}
