//! Two-phase commit (2PC): a coordinator collects votes and announces the decision.
//!
//! Problem: atomic commitment. Source: Gray 1978; Bernstein, Hadzilacos, Goodman 1987, 7.4, with
//! the cooperative termination protocol.
//! Resilience: safe with any number of crashes and restarts, lost messages and arbitrary delays,
//! provided that stable storage survives. It is blocking: a process that has voted yes cannot
//! decide alone. If the coordinator is down and no other process knows the decision, it waits for
//! the coordinator to restart.
//!
//! A process persists its yes vote and never retracts it. The coordinator commits only if all voted
//! yes, and its decision is final once it is persisted. A process that knows the decision sends it
//! to any process that asks.
//!
//! What differs: a process that votes no aborts without waiting for the decision. A coordinator
//! that restarts with its vote but no decision in stable storage aborts.

use alloc::string::String;
use alloc::vec::Vec;

use quorate_kernel::{
    Bound, Claim, Cost, Data, DefaultSearch, Description, Domain, Faults, Group, Links, Stable,
    Timing, Value, WeakerAssumption, mutants, rules,
};
use quorate_problems::AtomicCommitment;
use quorate_threshold::automaton::Recipients;
use quorate_threshold::{Config, EventContext, OneShot, OneShotHandlers, ThresholdHandlers};

use super::{ABORT, COMMIT, check_votes, cost, reply_timeout_ticks};

rules! {
    PREPARE = "1": "The coordinator stores its own yes, and asks all other processes for their \
        votes.";
    YES = "2a": "If a process is asked and wants to commit, then it stores its yes and votes yes.";
    NO = "2b": "If a process wants to abort, then it aborts, and votes no when it is asked.";
    COMMITS = "3a": "If all have voted yes, then the coordinator stores the decision to commit, \
        and tells all.";
    ABORTS = "3b": "If a vote is no or is late, then the coordinator aborts and tells all.";
    LEARN_DECISION = "4": "If a process is told the decision, then it stores the decision and \
        decides.";
    NO_REQUEST = "5": "If a process has not voted and is not asked in time, then it aborts.";
    UNSURE = "6a": "If a process has voted yes and is not told the decision in time, then it asks \
        all others.";
    ANSWER = "6b": "If a process is asked for the decision and knows it, then it answers. If it \
        has not voted, then it aborts first.";
    RECOVER = "7": "If a process restarts, then it goes on from its disk. If the coordinator finds \
        no decision there, then it aborts.";
}

mutants! {
    YES_NOT_STORED = "yes-not-stored" breaks YES: "votes yes without storing it, and has forgotten \
        it after a restart", "";
    DECISION_NOT_STORED = "decision-not-stored" breaks COMMITS: "tells the decision to commit \
        before it is stored", "";
    ABORTS_UNSURE = "aborts-unsure" breaks UNSURE: "aborts if it is not told in time, although it \
        has voted yes", "";
    ALWAYS_VOTES_YES = "says-yes" breaks NO: "votes yes although it wants to abort", "";
    MAJORITY = "majority-commits" breaks COMMITS: "commits when a majority has voted yes", "";
}

/// The state of a two-phase commit process that survives a crash: its yes vote and its decision.
#[derive(Clone, Default, Data)]
pub struct Durable {
    /// True once the process has voted yes.
    pub yes: bool,
    /// The outcome of the transaction, commit or abort, once the process has decided.
    pub decision: Option<Value>,
}

/// A disk record of two-phase commit: one update to the state in stable storage.
#[derive(Clone, Data)]
pub enum Record {
    /// Disk record that stores that the process has voted yes.
    Yes,
    /// Disk record that stores the process's decision, commit or abort.
    Decided(Value),
}

impl Stable for Durable {
    type Record = Record;

    fn apply(&mut self, record: &Record) {
        match record {
            Record::Yes => self.yes = true,
            Record::Decided(value) => self.decision = Some(*value),
        }
    }
}

/// A message of two-phase commit.
#[derive(Clone, Copy, Data)]
#[data(except(Message))]
pub enum Message {
    /// The coordinator's vote request.
    Prepare,
    /// A participant's vote to commit the transaction.
    Yes,
    /// A participant's vote to abort the transaction.
    No,
    /// Announces the outcome of the transaction: commit or abort.
    Decision(Value),
    /// An uncertain process's request for the decision (cooperative termination).
    DecisionRequest,
}

impl quorate_kernel::Message for Message {
    fn label(&self, name: &dyn Fn(Value) -> String) -> String {
        match self {
            Self::Prepare => "prepare".into(),
            Self::Yes => "yes".into(),
            Self::No => "no".into(),
            Self::Decision(value) => name(*value),
            Self::DecisionRequest => "decided?".into(),
        }
    }
}

/// Two-phase commit, as the engines run it. Its timer waits for the next expected message: a vote
/// request, a vote or the decision.
pub type TwoPhaseCommit = OneShot<TwoPhaseCommitProcess>;

/// The state of one process of two-phase commit.
#[derive(Clone, Default, Data)]
pub struct TwoPhaseCommitProcess {
    /// The vote of this process, once it has arrived as input.
    vote: Option<Value>,
    /// True once the coordinator's vote request has arrived.
    vote_requested: bool,
}

type Cx<'a> = EventContext<'a, TwoPhaseCommitProcess>;

/// Persists and outputs the decision, unless the process has already decided. The coordinator also
/// announces it.
fn decide(value: Value, cx: &mut Cx<'_>) {
    if cx.stable().decision.is_some() {
        return;
    }
    let persists = value == ABORT || !cx.has_mutation(DECISION_NOT_STORED);
    if persists {
        cx.persist(Record::Decided(value));
    }
    cx.output(value);
    cx.cancel_timer();
    if cx.is_leader() {
        cx.send(Recipients::Others, Message::Decision(value));
    }
}

fn persist_yes(cx: &mut Cx<'_>) {
    if !cx.has_mutation(YES_NOT_STORED) {
        cx.persist(Record::Yes);
    }
}

impl TwoPhaseCommitProcess {
    /// Casts the vote once both the vote request and the local input have arrived.
    fn vote(&mut self, cx: &mut Cx<'_>) {
        let Some(vote) =
            self.vote.filter(|_| self.vote_requested && cx.stable().decision.is_none())
        else {
            return;
        };

        if vote == COMMIT || cx.has_mutation(ALWAYS_VOTES_YES) {
            cx.cite(YES);
            persist_yes(cx);
            cx.send(Recipients::Leader, Message::Yes);
        } else {
            cx.cite(NO);
            cx.send(Recipients::Leader, Message::No);
            decide(ABORT, cx);
        }
    }

    /// Returns true if the process has neither voted yes nor decided.
    fn can_abort_unilaterally(&self, cx: &Cx<'_>) -> bool {
        let voted =
            self.vote_requested && (self.vote == Some(COMMIT) || cx.has_mutation(ALWAYS_VOTES_YES));
        !cx.stable().yes && !voted && cx.stable().decision.is_none()
    }
}

impl ThresholdHandlers for TwoPhaseCommitProcess {
    type Message = Message;
    type Stable = Durable;

    const THRESHOLDS: &'static [&'static str] = &["commit"];

    fn messages(_: Domain) -> Vec<Message> {
        let decisions = [ABORT, COMMIT].map(Message::Decision);
        let others = [Message::Prepare, Message::Yes, Message::No, Message::DecisionRequest];
        others.into_iter().chain(decisions).collect()
    }

    fn counts(&self, message: &Message) -> bool {
        *message == Message::Yes
    }

    fn on_start(&mut self, cx: &mut Cx<'_>) {
        let Durable { yes, decision } = *cx.stable();
        match decision {
            Some(value) => {
                cx.cite(RECOVER);
                cx.output(value);
                if cx.is_leader() {
                    cx.send(Recipients::Others, Message::Decision(value));
                }
            }
            None if yes && cx.is_leader() => {
                cx.cite(RECOVER);
                decide(ABORT, cx);
            }
            None if yes => {
                cx.cite(RECOVER);
                cx.send(Recipients::Others, Message::DecisionRequest);
                cx.set_timer(reply_timeout_ticks(cx.config.delay_ticks));
            }
            // A failure-free run ends within three message delays.
            None => cx.set_timer(3 * cx.config.delay_ticks + 1),
        }
    }

    fn on_input(&mut self, vote: Value, cx: &mut Cx<'_>) {
        if self.vote.is_some() || cx.stable().decision.is_some() {
            return;
        }
        self.vote = Some(vote);
        if !cx.is_leader() {
            self.vote(cx);
        } else if vote == COMMIT {
            cx.cite(PREPARE);
            cx.persist(Record::Yes);
            cx.send(Recipients::Others, Message::Prepare);
            cx.set_timer(reply_timeout_ticks(cx.config.delay_ticks));
            self.commit_if_enough_votes(cx);
        } else {
            cx.cite(NO);
            decide(ABORT, cx);
        }
    }

    fn on_message(&mut self, message: Message, cx: &mut Cx<'_>) {
        match message {
            Message::Prepare if !self.vote_requested => {
                self.vote_requested = true;
                self.vote(cx);
            }
            Message::Yes if cx.is_leader() => {
                self.commit_if_enough_votes(cx);
            }
            Message::No if cx.is_leader() && cx.stable().decision.is_none() => {
                cx.cite(ABORTS);
                decide(ABORT, cx);
            }
            Message::Decision(value) if cx.stable().decision.is_none() => {
                cx.cite(LEARN_DECISION);
                decide(value, cx);
            }
            Message::DecisionRequest => {
                if self.can_abort_unilaterally(cx) && !cx.is_leader() {
                    decide(ABORT, cx);
                }
                if let Some(value) = cx.stable().decision {
                    cx.cite(ANSWER);
                    cx.send(Recipients::Sender, Message::Decision(value));
                }
            }
            _ => {}
        }
    }

    fn on_timer(&mut self, cx: &mut Cx<'_>) {
        if cx.stable().decision.is_some() {
            return;
        }
        if cx.is_leader() {
            cx.cite(ABORTS);
            decide(ABORT, cx);
        } else if self.can_abort_unilaterally(cx) {
            cx.cite(NO_REQUEST);
            decide(ABORT, cx);
        } else if cx.has_mutation(ABORTS_UNSURE) {
            decide(ABORT, cx);
        } else {
            cx.cite(UNSURE);
            cx.send(Recipients::Others, Message::DecisionRequest);
            cx.set_timer(reply_timeout_ticks(cx.config.delay_ticks));
        }
    }

    fn describe() -> Description {
        Description {
            aliases: &["2pc"],
            title: "a coordinator collects votes: safe, but blocking",
            source: "Gray 1978; Bernstein, Hadzilacos, Goodman 1987, 7.4",
            notes: "A process that has voted yes may neither commit nor abort on its own. If the \
                coordinator crashes after the votes and before its decision is known, all others \
                hold their locks until it restarts. With two processes, the one that waits has no \
                peer to ask.\n\n\
                This is not a defect of the protocol: if the network can be partitioned, no commit \
                protocol is both safe and non-blocking (Skeen, Stonebraker 1983). Practical \
                systems replicate the coordinator instead, as Paxos Commit does (Gray, Lamport \
                2006).",
            timing: Timing::Partial,
            links: Links::Lossy,
            restarts: true,
            faults: Faults::Crash,
            default_search: Some(DefaultSearch {
                timers: 1,
                inputs: "1,1,1",
                ..DefaultSearch::WHOLE
            }),
            bound: Bound::ANY,
            rounds: "3 delays",
            messages: "3(n-1)",
            special: Some("coordinator"),
            default_input: Some(COMMIT),
            example: Some(EXAMPLE),
            mutants: MUTANTS.to_vec(),
            rules: RULES.to_vec(),
            claims: claims(),
            ..Description::new("two-phase-commit")
        }
    }

    fn check_domain(domain: Domain) -> Result<(), String> {
        check_votes(domain)
    }
}

impl OneShotHandlers for TwoPhaseCommitProcess {
    type Problem = AtomicCommitment;

    /// A late vote counts as a no.
    const NEEDS_SIMULTANEOUS_START: bool = true;

    fn recovery_ticks(config: &Config) -> u64 {
        12 * config.delay_ticks
    }

    fn cost(group: Group, inputs: &[Option<Value>]) -> Option<Cost> {
        cost(group, inputs, 3)
    }
}

impl TwoPhaseCommitProcess {
    fn commit_if_enough_votes(&self, cx: &mut Cx<'_>) {
        let yes = cx.count(&Message::Yes) + u32::from(self.vote == Some(COMMIT));
        let all = if cx.has_mutation(MAJORITY) { cx.n / 2 + 1 } else { cx.n };
        if cx.stable().decision.is_none() && yes >= cx.threshold("commit", all) {
            cx.cite(COMMITS);
            decide(COMMIT, cx);
        }
    }
}

/// The scenario that is run when the user specifies no faults: the coordinator crashes after all
/// have voted yes, which blocks the others.
const EXAMPLE: &str = r#"
title = "The coordinator crashes when all have voted yes: nobody else can decide"
n = 3
f = 1
delay = "10ms"
choices = ["first"]
crash = ["p0@15ms"]
"#;

fn claims() -> Vec<Claim> {
    let safe = |requirement| {
        Claim::new(requirement, Faults::Crash, Bound::ANY)
            .timed(Timing::Asynchronous)
            .over(Links::Lossy)
            .with_restarts()
    };
    [
        safe("uniform-agreement").breaks_under(&[(WeakerAssumption::LossyDisks, (3, 1))]),
        safe("irrevocability"),
        safe("commit-validity"),
        Claim::new("abort-validity", Faults::Crash, Bound::ANY).with_restarts(),
        Claim::new("termination", Faults::Crash, Bound::NO_FAULT)
            .timed(Timing::Partial)
            .over(Links::Lossy)
            .with_restarts()
            .breaks(&[(2, 1), (3, 1)]),
    ]
    .into()
}
