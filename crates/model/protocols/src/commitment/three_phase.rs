//! Three-phase commit (3PC): no process commits until all know that every vote was yes.
//!
//! Problem: atomic commitment. Source: Skeen 1981; Bernstein, Hadzilacos, Goodman 1987, 7.5.
//! Resilience: non-blocking with up to n-1 crashes, if delays are bounded and no message is lost.
//!
//! A process commits only when no live process is uncertain, so the survivors can infer from their
//! states what may have been decided. This relies on synchrony: a process that does not reply is
//! presumed crashed. In a network partition, the two sides decide independently.
//!
//! What differs: the backup coordinator is not elected. Each process takes over at a fixed time,
//! after the turns of all its predecessors must have ended.

use alloc::string::String;
use alloc::vec::Vec;

use quorate_kernel::{
    Bound, Claim, Context, Cost, Data, Description, Domain, Faults, Group, Process, ProcessSet,
    Protocol, Reflect, Renamed, Setup, Timing, Value, WeakerAssumption, mutants, rules,
};
use quorate_problems::AtomicCommitment;

use super::{ABORT, COMMIT, Config, cost, reply_timeout_ticks, send_to_others};

rules! {
    PREPARE = "1": "The coordinator asks all other processes for their votes.";
    VOTE = "2": "If a process is asked for its vote, then it votes yes or no. If it votes no, then \
        it aborts.";
    REFUSED = "3a": "If a vote is no or is late, then the coordinator aborts and tells all.";
    PRECOMMIT = "3b": "If all have voted yes, then the coordinator sends pre-commit to all.";
    READY = "4": "If a process receives pre-commit, then it becomes ready to commit, and \
        acknowledges the message.";
    COMMITS = "5": "If all have acknowledged pre-commit, or the wait times out, then the \
        coordinator commits and tells all.";
    LEARN_DECISION = "6": "If a process learns the decision, then it decides the same.";
    TAKE_OVER = "7": "If a process is undecided when its turn comes, then it asks all for their \
        states. If a process is asked and has not voted, then it aborts first.";
    ALL_UNSURE = "8a": "If no reported state is ready to commit, then the process that asked \
        aborts and tells all.";
    SOME_READY = "8b": "If some reported state is ready to commit, then the process that asked \
        takes the coordinator's place, and goes on from rule 3b.";
}

mutants! {
    COUNTS_NO = "counts-no" breaks REFUSED: "takes a no for a yes", "";
    NO_PRECOMMIT = "no-precommit" breaks PRECOMMIT: "commits as soon as all have voted yes: \
        two-phase commit, with turns", "";
    COMMITS_UNCONFIRMED = "commits-unconfirmed" breaks COMMITS: "does not wait until all have \
        confirmed that they are ready", "";
    ABORTS_READY = "aborts-ready" breaks SOME_READY: "aborts although a process is ready to commit",
        "";
    UNSURE_COMMITS = "unsure-commits" breaks ALL_UNSURE: "commits when all who answer are unsure",
        "";
}

/// Returns the maximum duration of a coordinator's turn: two round trips and the delivery of the
/// decision.
fn turn_ticks(config: &Config) -> u64 {
    2 * reply_timeout_ticks(config.delay_ticks) + config.delay_ticks + 1
}

/// The phase of a process in three-phase commit.
#[derive(Clone, Copy, Default, Data)]
pub enum Phase {
    /// The process has not voted on the transaction yet.
    #[default]
    NotVoted,
    /// The process has voted yes and does not know the other votes.
    Uncertain,
    /// The process knows that all have voted yes.
    Committable,
    /// The process has decided this outcome, commit or abort.
    Decided(Value),
}

/// A message of three-phase commit.
#[derive(Clone, Copy, Data)]
#[data(except(Message))]
pub enum Message {
    /// The coordinator's vote request.
    Prepare,
    /// A participant's vote to commit the transaction.
    Yes,
    /// A participant's vote to abort the transaction.
    No,
    /// The coordinator's announcement that all have voted yes.
    Precommit,
    /// A participant's acknowledgement of the coordinator's pre-commit.
    Ack,
    /// Announces the outcome of the transaction: commit or abort.
    Decision(Value),
    /// A backup coordinator's request for the receiver's phase (termination protocol).
    StateRequest,
    /// The sender's phase, in reply to a state request.
    State(Phase),
}

impl quorate_kernel::Message for Message {
    fn label(&self, name: &dyn Fn(Value) -> String) -> String {
        match self {
            Self::Prepare => "prepare".into(),
            Self::Yes => "yes".into(),
            Self::No => "no".into(),
            Self::Precommit => "pre-commit".into(),
            Self::Ack => "confirmed".into(),
            Self::StateRequest => "state?".into(),
            Self::State(Phase::NotVoted) => "not voted".into(),
            Self::State(Phase::Uncertain) => "unsure".into(),
            Self::State(Phase::Committable) => "ready".into(),
            Self::Decision(value) | Self::State(Phase::Decided(value)) => name(*value),
        }
    }
}

/// A timer of three-phase commit.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Reflect)]
pub enum Timer {
    /// Fires when this process is to take over as coordinator.
    Turn,
    /// Fires when the coordinator's timeout for replies expires, by which time every live process
    /// must have replied.
    Answered,
}

impl Renamed for Timer {}

/// The kind of replies that a coordinator is collecting.
#[derive(Clone, Copy, Default, Data)]
enum AwaitedReplies {
    /// The process is not acting as coordinator.
    #[default]
    Nothing,
    /// The coordinator is collecting the replies to its vote request.
    Votes,
    /// A backup coordinator is collecting the replies to its state request. The flag is true once
    /// some process is known to be committable.
    States(bool),
    /// The coordinator is collecting the acknowledgements of its pre-commit.
    Confirmations,
}

/// The state of one process of three-phase commit.
#[derive(Clone, Default, Data)]
pub struct ThreePhaseCommit {
    vote: Option<Value>,
    vote_requested: bool,
    phase: Phase,
    awaited: AwaitedReplies,
    /// The processes that have replied to this coordinator's current request.
    answered: ProcessSet,
}

type Cx<'a> = Context<'a, ThreePhaseCommit>;

impl ThreePhaseCommit {
    fn is_undecided(&self) -> bool {
        !matches!(self.phase, Phase::Decided(_))
    }

    fn decide(&mut self, value: Value, cx: &mut Cx<'_>) {
        if self.is_undecided() {
            (self.phase, self.awaited) = (Phase::Decided(value), AwaitedReplies::Nothing);
            cx.output(value);
            cx.cancel_timer(Timer::Turn);
            cx.cancel_timer(Timer::Answered);
        }
    }

    fn decide_and_announce(&mut self, value: Value, cx: &mut Cx<'_>) {
        self.decide(value, cx);
        send_to_others(&Message::Decision(value), cx);
    }

    /// Sends a request to all other processes and starts the reply timeout.
    fn request(&mut self, message: Message, awaited: AwaitedReplies, cx: &mut Cx<'_>) {
        (self.awaited, self.answered) = (awaited, ProcessSet::new());
        send_to_others(&message, cx);
        cx.set_timer(Timer::Answered, reply_timeout_ticks(cx.config.delay_ticks));
        if cx.group.n == 1 {
            self.all_answered(false, cx);
        }
    }

    fn record_reply(&mut self, from: Process, cx: &mut Cx<'_>) {
        self.answered.insert(from);
        if self.answered.iter().count() + 1 == cx.group.size() {
            self.all_answered(false, cx);
        }
    }

    /// Moves to the next phase after all replies have arrived or the reply timeout has fired.
    fn all_answered(&mut self, timed_out: bool, cx: &mut Cx<'_>) {
        match self.awaited {
            AwaitedReplies::Nothing => {}
            AwaitedReplies::Votes if timed_out => {
                cx.cite(REFUSED);
                self.decide_and_announce(ABORT, cx);
            }
            AwaitedReplies::Votes if cx.has_mutation(NO_PRECOMMIT) => {
                self.decide_and_announce(COMMIT, cx)
            }
            AwaitedReplies::Votes => {
                cx.cite(PRECOMMIT);
                self.precommit(cx);
            }
            AwaitedReplies::States(true) if !cx.has_mutation(ABORTS_READY) => {
                cx.cite(SOME_READY);
                self.precommit(cx);
            }
            AwaitedReplies::States(_) => {
                cx.cite(ALL_UNSURE);
                self.decide_and_announce(
                    if cx.has_mutation(UNSURE_COMMITS) { COMMIT } else { ABORT },
                    cx,
                );
            }
            AwaitedReplies::Confirmations => {
                cx.cite(COMMITS);
                self.decide_and_announce(COMMIT, cx);
            }
        }
    }

    fn precommit(&mut self, cx: &mut Cx<'_>) {
        self.phase = Phase::Committable;
        self.request(Message::Precommit, AwaitedReplies::Confirmations, cx);
        if cx.has_mutation(COMMITS_UNCONFIRMED) {
            self.decide_and_announce(COMMIT, cx);
        }
    }

    /// Casts the vote once both the vote request and the local input have arrived.
    fn vote(&mut self, cx: &mut Cx<'_>) {
        let Some(vote) = self.vote.filter(|_| self.vote_requested && self.phase == Phase::NotVoted)
        else {
            return;
        };
        cx.cite(VOTE);
        if vote == COMMIT {
            self.phase = Phase::Uncertain;
            cx.send(cx.config.coordinator, Message::Yes);
        } else {
            cx.send(cx.config.coordinator, Message::No);
            self.decide(ABORT, cx);
        }
    }
}

impl Protocol for ThreePhaseCommit {
    type Problem = AtomicCommitment;
    type Config = Config;
    type Message = Message;
    type Timer = Timer;
    type Stable = ();

    fn domain(config: &Config) -> Domain {
        config.domain
    }

    fn start(cx: &mut Cx<'_>) -> Self {
        // Turns follow process order, starting at the coordinator, whose own turn is the first.
        let n = u64::from(cx.group.n);
        let position = u64::from(cx.me.0) + n - u64::from(cx.config.coordinator.0);
        cx.set_timer(
            Timer::Turn,
            (1 + position % n) * (turn_ticks(cx.config) + cx.config.delay_ticks),
        );
        Self::default()
    }

    fn on_input(&mut self, vote: Value, cx: &mut Cx<'_>) {
        if self.vote.is_some() || self.phase != Phase::NotVoted {
            return;
        }
        self.vote = Some(vote);
        if cx.me != cx.config.coordinator {
            self.vote(cx);
        } else if vote == COMMIT {
            cx.cite(PREPARE);
            self.phase = Phase::Uncertain;
            self.request(Message::Prepare, AwaitedReplies::Votes, cx);
        } else {
            cx.cite(REFUSED);
            self.decide_and_announce(ABORT, cx);
        }
    }

    fn on_message(&mut self, from: Process, message: Message, cx: &mut Cx<'_>) {
        match message {
            Message::Prepare => {
                self.vote_requested = true;
                self.vote(cx);
            }
            Message::Yes if self.awaited == AwaitedReplies::Votes => self.record_reply(from, cx),
            Message::No if self.awaited == AwaitedReplies::Votes && cx.has_mutation(COUNTS_NO) => {
                self.record_reply(from, cx);
            }
            Message::No if self.awaited == AwaitedReplies::Votes => {
                cx.cite(REFUSED);
                self.decide_and_announce(ABORT, cx);
            }
            Message::Precommit if self.is_undecided() => {
                cx.cite(READY);
                self.phase = Phase::Committable;
                cx.send(from, Message::Ack);
            }
            Message::Ack if self.awaited == AwaitedReplies::Confirmations => {
                self.record_reply(from, cx)
            }
            Message::Decision(value) if self.is_undecided() => {
                cx.cite(LEARN_DECISION);
                self.decide(value, cx);
            }
            Message::StateRequest => {
                cx.cite(TAKE_OVER);
                if self.phase == Phase::NotVoted {
                    self.decide(ABORT, cx);
                }
                cx.send(from, Message::State(self.phase));
            }
            Message::State(phase) => self.on_state(from, phase, cx),
            _ => {}
        }
    }

    fn on_timer(&mut self, timer: Timer, cx: &mut Cx<'_>) {
        match timer {
            Timer::Answered => self.all_answered(true, cx),
            Timer::Turn if self.is_undecided() => {
                cx.cite(TAKE_OVER);
                self.request(
                    Message::StateRequest,
                    AwaitedReplies::States(self.phase == Phase::Committable),
                    cx,
                );
            }
            Timer::Turn => {}
        }
    }

    fn describe() -> Description {
        Description {
            aliases: &["3pc"],
            title: "adds a pre-commit phase: non-blocking if delays are bounded",
            source: "Skeen 1981; Bernstein, Hadzilacos, Goodman 1987, 7.5",
            timing: Timing::Synchronous,
            notes: "It treats a timeout as a crash. If the network is partitioned, or one message \
                is late, one side can commit what the other aborts: quorate sweep \
                three-phase-commit --timing partial.\n\n\
                So it is rarely used. Two-phase commit with a replicated coordinator blocks no \
                more than consensus does, and is safe under any network behaviour (Gray, Lamport \
                2006).",
            faults: Faults::Crash,
            bound: Bound::ANY,
            rounds: "5 delays",
            messages: "5(n-1)",
            special: Some("coordinator"),
            default_input: Some(COMMIT),
            example: Some(EXAMPLE),
            mutants: MUTANTS.to_vec(),
            rules: RULES.to_vec(),
            claims: claims(),
            ..Description::new("three-phase-commit")
        }
    }

    fn configure(setup: &Setup) -> Result<Config, String> {
        Config::from_setup(setup)
    }

    /// Allows one turn as coordinator for every process, plus slack.
    fn recovery_ticks(group: Group, config: &Config) -> u64 {
        (u64::from(group.n) + 2) * (turn_ticks(config) + config.delay_ticks)
    }

    fn cost(group: Group, _: &Config, inputs: &[Option<Value>]) -> Option<Cost> {
        cost(group, inputs, 5)
    }
}

impl ThreePhaseCommit {
    /// Handles, at a backup coordinator, a process's reply to a state request: adopts its decision
    /// if it has one, and otherwise counts the reply.
    fn on_state(&mut self, from: Process, phase: Phase, cx: &mut Cx<'_>) {
        let AwaitedReplies::States(ready) = &mut self.awaited else { return };
        match phase {
            Phase::Decided(value) => {
                cx.cite(LEARN_DECISION);
                self.decide_and_announce(value, cx);
            }
            _ => {
                *ready |= phase == Phase::Committable;
                self.record_reply(from, cx);
            }
        }
    }
}

/// The scenario that is run when the user specifies no faults: a partition after the votes, in
/// which one side commits and the other aborts.
const EXAMPLE: &str = r#"
title = "The network is cut after the votes: one side commits, the other aborts"
n = 3
f = 1
delay = "10ms"
choices = ["first"]
timing = "partial"
partition = ["p0|p1,p2@25ms..500ms"]
"#;

fn claims() -> Vec<Claim> {
    let claim = |requirement| Claim::new(requirement, Faults::Crash, Bound::ANY);
    [
        claim("uniform-agreement")
            .breaks_under(&[(WeakerAssumption::Timing(Timing::Partial), (3, 1))]),
        claim("irrevocability"),
        claim("commit-validity"),
        claim("abort-validity"),
        claim("termination"),
    ]
    .into()
}
