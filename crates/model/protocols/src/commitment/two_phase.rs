//! Two-phase commit: a coordinator collects votes and tells the decision.
//!
//! Problem: atomic commitment. Source: Gray 1978; Bernstein, Hadzilacos, Goodman 1987, 7.4, with
//! the cooperative termination protocol.
//! Resilience: safe with any number of crashes and restarts, lost messages and any delays, as long
//! as disks remember. It blocks: who has voted yes cannot decide alone, and if the coordinator is
//! gone and nobody else knows more, it waits until the coordinator is back.
//!
//! A process that votes yes stores its vote and keeps it. So once the coordinator has stored a
//! decision, nothing can change it: it commits only if all voted yes. Whoever knows the decision
//! tells it to everybody who asks.
//!
//! What differs: a process that votes no need not wait for the decision, and a coordinator that
//! finds its vote and no decision on its disk aborts.

use alloc::string::String;
use alloc::vec::Vec;

use quorate_kernel::{
    Bound, Claim, Context, Cost, Data, Description, Domain, Faults, Group, Links, Process,
    ProcessSet, Protocol, Search, Setup, Stable, Timing, Value, Weaker, mutants, rules,
};
use quorate_problems::AtomicCommitment;

use super::{ABORT, COMMIT, Config, cost, tell_others};

rules! {
    PREPARE = "1": "the coordinator stores its yes and asks all others for their votes";
    YES = "2a": "a process that is asked and is for it stores its yes, then votes yes";
    NO = "2b": "a process that is against it votes no if it is asked, and aborts";
    COMMITS = "3a": "when all have voted yes, the coordinator stores the decision to commit and \
        tells all";
    ABORTS = "3b": "after a no, or if a vote is late, the coordinator aborts and tells all";
    TOLD = "4": "a process that is told the decision stores it and decides";
    UNASKED = "5": "a process that is not asked in time, and has not voted, aborts";
    UNSURE = "6a": "a process that has voted yes, and is not told the decision in time, asks all \
        others";
    ANSWER = "6b": "a process that is asked tells its decision; if it has not voted, it aborts \
        first";
    RECOVER = "7": "a process that restarts goes on from its disk; a coordinator without a \
        decision aborts";
}

mutants! {
    BARE_YES = "yes-not-stored" breaks YES: "votes yes without storing it, and has forgotten it \
        after a restart", "";
    UNSTORED = "decision-not-stored" breaks COMMITS: "tells the decision to commit before it is \
        stored", "";
    IMPATIENT = "aborts-unsure" breaks UNSURE: "aborts if it is not told in time, although it has \
        voted yes", "";
    YES_MAN = "says-yes" breaks NO: "votes yes although it is against it", "";
    MAJORITY = "majority-commits" breaks COMMITS: "commits when a majority has voted yes", "";
}

/// The part of the state that survives a crash.
#[derive(Clone, Default, Data)]
pub struct Durable {
    /// True once it has voted yes.
    pub yes: bool,
    /// Its decision, if it has one.
    pub decision: Option<Value>,
}

/// A change of what survives.
#[derive(Clone, Data)]
pub enum Record {
    /// It votes yes.
    Yes,
    /// It decides.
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

/// A message.
#[derive(Clone, Copy, Data)]
#[data(except(Message))]
pub enum Message {
    /// The coordinator asks for a vote.
    Prepare,
    /// A vote for it.
    Yes,
    /// A vote against it.
    No,
    /// The decision.
    Decision(Value),
    /// A process asks for the decision.
    Ask,
}

impl quorate_kernel::Message for Message {
    fn label(&self, name: &dyn Fn(Value) -> String) -> String {
        match self {
            Self::Prepare => "prepare".into(),
            Self::Yes => "yes".into(),
            Self::No => "no".into(),
            Self::Decision(value) => name(*value),
            Self::Ask => "decided?".into(),
        }
    }
}

/// The one timer: somebody has been waited for too long.
#[derive(Clone, Copy, Data)]
pub struct Late;

/// One process.
#[derive(Clone, Default, Data)]
pub struct TwoPhaseCommit {
    /// Its own vote, once it is given one.
    vote: Option<Value>,
    /// True once it was asked for its vote.
    asked: bool,
    /// The processes that have voted yes, as the coordinator knows.
    yes: ProcessSet,
}

type Cx<'a> = Context<'a, TwoPhaseCommit>;

fn coordinates(cx: &Cx<'_>) -> bool {
    cx.me == cx.config.coordinator
}

/// Decides, unless it has.
fn decide(value: Value, cx: &mut Cx<'_>) {
    if cx.stable().decision.is_some() {
        return;
    }
    let kept = value == ABORT || !cx.is_flawed(UNSTORED);
    if kept {
        cx.persist(Record::Decided(value));
    }
    cx.output(value);
    cx.cancel_timer(Late);
    if coordinates(cx) {
        tell_others(&Message::Decision(value), cx);
    }
}

/// Says yes, having stored it.
fn promise(cx: &mut Cx<'_>) {
    if !cx.is_flawed(BARE_YES) {
        cx.persist(Record::Yes);
    }
}

impl TwoPhaseCommit {
    /// Votes, once it was asked and knows how.
    fn vote(&mut self, cx: &mut Cx<'_>) {
        let Some(vote) = self.vote.filter(|_| self.asked && cx.stable().decision.is_none()) else {
            return;
        };
        let coordinator = cx.config.coordinator;
        if vote == COMMIT || cx.is_flawed(YES_MAN) {
            cx.cite(YES);
            promise(cx);
            cx.send(coordinator, Message::Yes);
        } else {
            cx.cite(NO);
            cx.send(coordinator, Message::No);
            decide(ABORT, cx);
        }
    }

    /// True if it could still vote no.
    fn is_free(&self, cx: &Cx<'_>) -> bool {
        let voted = self.asked && (self.vote == Some(COMMIT) || cx.is_flawed(YES_MAN));
        !cx.stable().yes && !voted && cx.stable().decision.is_none()
    }
}

impl Protocol for TwoPhaseCommit {
    type Problem = AtomicCommitment;
    type Config = Config;
    type Message = Message;
    type Timer = Late;
    type Stable = Durable;

    fn domain(config: &Config) -> Domain {
        config.domain
    }

    fn start(cx: &mut Cx<'_>) -> Self {
        let Durable { yes, decision } = *cx.stable();
        match decision {
            Some(value) => {
                cx.cite(RECOVER);
                cx.output(value);
                if coordinates(cx) {
                    tell_others(&Message::Decision(value), cx);
                }
            }
            None if yes && coordinates(cx) => {
                cx.cite(RECOVER);
                decide(ABORT, cx);
            }
            None if yes => {
                cx.cite(RECOVER);
                tell_others(&Message::Ask, cx);
                cx.set_timer(Late, cx.config.answer_ticks());
            }
            // By then a run without failures is over.
            None => cx.set_timer(Late, 3 * cx.config.delay_ticks + 1),
        }
        Self::default()
    }

    fn on_input(&mut self, vote: Value, cx: &mut Cx<'_>) {
        if self.vote.is_some() || cx.stable().decision.is_some() {
            return;
        }
        self.vote = Some(vote);
        if !coordinates(cx) {
            self.vote(cx);
        } else if vote == COMMIT {
            cx.cite(PREPARE);
            cx.persist(Record::Yes);
            self.yes.insert(cx.me);
            tell_others(&Message::Prepare, cx);
            cx.set_timer(Late, cx.config.answer_ticks());
            self.count(cx);
        } else {
            cx.cite(NO);
            decide(ABORT, cx);
        }
    }

    fn on_message(&mut self, from: Process, words: Message, cx: &mut Cx<'_>) {
        match words {
            Message::Prepare if !self.asked => {
                self.asked = true;
                self.vote(cx);
            }
            Message::Yes if coordinates(cx) => {
                self.yes.insert(from);
                self.count(cx);
            }
            Message::No if coordinates(cx) && cx.stable().decision.is_none() => {
                cx.cite(ABORTS);
                decide(ABORT, cx);
            }
            Message::Decision(value) if cx.stable().decision.is_none() => {
                cx.cite(TOLD);
                decide(value, cx);
            }
            Message::Ask => {
                if self.is_free(cx) && !coordinates(cx) {
                    decide(ABORT, cx);
                }
                if let Some(value) = cx.stable().decision {
                    cx.cite(ANSWER);
                    cx.send(from, Message::Decision(value));
                }
            }
            _ => {}
        }
    }

    fn on_timer(&mut self, Late: Late, cx: &mut Cx<'_>) {
        if cx.stable().decision.is_some() {
            return;
        }
        if coordinates(cx) {
            cx.cite(ABORTS);
            decide(ABORT, cx);
        } else if self.is_free(cx) {
            cx.cite(UNASKED);
            decide(ABORT, cx);
        } else if cx.is_flawed(IMPATIENT) {
            decide(ABORT, cx);
        } else {
            cx.cite(UNSURE);
            tell_others(&Message::Ask, cx);
            cx.set_timer(Late, cx.config.answer_ticks());
        }
    }

    fn describe() -> Description {
        Description {
            aliases: &["2pc"],
            title: "a coordinator collects votes: it is safe, and it blocks",
            source: "Gray 1978; Bernstein, Hadzilacos, Goodman 1987, 7.4",
            notes: "A yes is a promise: whoever gave it may neither commit nor abort alone. If the \
                coordinator crashes after the votes and before its decision is known, all others \
                hold their locks until it is back, and that is not a defect of this protocol: \
                where the network may be cut, no commit protocol is safe and never blocks (Skeen, \
                Stonebraker 1983). Systems replicate the coordinator instead, as Paxos Commit does \
                (Gray, Lamport 2006). With two processes the one that waits can ask nobody.",
            timing: Timing::Partial,
            links: Links::Lossy,
            restarts: true,
            faults: Faults::Crash,
            default_search: Some(Search { timers: 1, inputs: "1,1,1", ..Search::WHOLE }),
            bound: Bound::ANY,
            rounds: "3 delays",
            messages: "3(n-1)",
            special: Some("coordinator"),
            at_stake: Some(COMMIT),
            example: Some(EXAMPLE),
            mutants: MUTANTS.to_vec(),
            rules: RULES.to_vec(),
            claims: claims(),
            ..Description::new("two-phase-commit")
        }
    }

    fn configure(setup: &Setup) -> Result<Config, String> {
        Config::of(setup)
    }

    fn calm_ticks(_: Group, config: &Config) -> u64 {
        12 * config.delay_ticks
    }

    fn cost(group: Group, _: &Config, inputs: &[Option<Value>]) -> Option<Cost> {
        cost(group, inputs, 3)
    }

    /// A vote that comes too late counts as a no.
    fn begins_together(_: &Config) -> bool {
        true
    }
}

impl TwoPhaseCommit {
    /// Commits, once there are enough votes.
    fn count(&self, cx: &mut Cx<'_>) {
        let enough = match cx.is_flawed(MAJORITY) {
            true => cx.group.size() / 2 + 1,
            false => cx.group.size(),
        };
        if self.yes.iter().count() >= enough && cx.stable().decision.is_none() {
            cx.cite(COMMITS);
            decide(COMMIT, cx);
        }
    }
}

/// The run that is shown if nothing is said of what fails.
const EXAMPLE: &str = r#"
title = "The coordinator crashes when all have voted yes: nobody else can decide"
n = 3
f = 1
delay = "10ms"
lots = ["plain"]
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
        safe("uniform-agreement").breaks_under(&[(Weaker::Forgetful, (3, 1))]),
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
