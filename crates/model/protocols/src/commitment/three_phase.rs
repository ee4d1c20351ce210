//! Three-phase commit: nobody commits before all know that all have voted yes.
//!
//! Problem: atomic commitment. Source: Skeen 1981; Bernstein, Hadzilacos, Goodman 1987, 7.5.
//! Resilience: never blocks, with up to n-1 crashes, if messages keep their bound and none is lost.
//!
//! Non-blocking: a process commits only once no other one that is up is unsure, so whoever is left
//! can tell from the states of all what may have been decided. It rests on time: a process that
//! does not answer is taken for dead. If the network is cut, both sides decide by themselves.
//!
//! What differs: who takes over when a coordinator is silent is not elected. Each process has its
//! turn at a fixed time, later than any before it can take.

use alloc::string::String;
use alloc::vec::Vec;

use quorate_kernel::{
    Bound, Claim, Context, Cost, Data, Description, Domain, Faults, Group, Process, ProcessSet,
    Protocol, Renamed, Setup, Timing, Value, Weaker, mutants, rules,
};
use quorate_problems::AtomicCommitment;

use super::{ABORT, COMMIT, Config, cost, tell_others};

rules! {
    PREPARE = "1": "the coordinator asks all others for their votes";
    VOTE = "2": "a process that is asked votes yes or no; if it votes no, it aborts";
    REFUSED = "3a": "after a no, or if a vote is late, the coordinator aborts and tells all";
    PRECOMMIT = "3b": "when all have voted yes, the coordinator tells all of it";
    READY = "4": "a process that is told so is ready to commit, and confirms it";
    COMMITS = "5": "when all have confirmed it or had the time to, the coordinator commits and \
        tells all";
    TOLD = "6": "a process that learns the decision decides the same";
    TAKE_OVER = "7": "a process that is undecided when its turn comes asks all for their states; \
        one that is asked and has not voted aborts first";
    ALL_UNSURE = "8a": "if none of them is ready to commit, the process that asked aborts and \
        tells all";
    SOME_READY = "8b": "if one of them is ready to commit, the process that asked goes on from \
        3b, as the coordinator did";
}

mutants! {
    DEAF = "counts-no" breaks REFUSED: "takes a no for a yes", "";
    TWO_PHASES = "no-precommit" breaks PRECOMMIT: "commits as soon as all have voted yes: \
        two-phase commit, with turns", "";
    HASTY = "commits-unconfirmed" breaks COMMITS: "does not wait until all have confirmed that \
        they are ready", "";
    FORGETS_READY = "aborts-ready" breaks SOME_READY: "aborts although somebody is ready to \
        commit", "";
    ALONE = "unsure-commits" breaks ALL_UNSURE: "commits when all who answer are unsure", "";
}

/// The longest time that a turn takes: two questions, and the decision.
fn turn_ticks(config: &Config) -> u64 {
    2 * config.answer_ticks() + config.delay_ticks + 1
}

/// The progress of a process.
#[derive(Clone, Copy, Default, Data)]
pub enum Phase {
    /// It has not voted.
    #[default]
    Free,
    /// It has voted yes, and knows no more.
    Unsure,
    /// It knows that all have voted yes.
    Ready,
    /// It has decided.
    Decided(Value),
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
    /// All have voted yes.
    Precommit,
    /// The sender knows that all have voted yes.
    Confirmed,
    /// The decision.
    Decision(Value),
    /// A process whose turn it is asks for a state.
    Ask,
    /// The answer to that.
    State(Phase),
}

impl quorate_kernel::Message for Message {
    fn label(&self, name: &dyn Fn(Value) -> String) -> String {
        match self {
            Self::Prepare => "prepare".into(),
            Self::Yes => "yes".into(),
            Self::No => "no".into(),
            Self::Precommit => "pre-commit".into(),
            Self::Confirmed => "confirmed".into(),
            Self::Ask => "state?".into(),
            Self::State(Phase::Free) => "not voted".into(),
            Self::State(Phase::Unsure) => "unsure".into(),
            Self::State(Phase::Ready) => "ready".into(),
            Self::Decision(value) | Self::State(Phase::Decided(value)) => name(*value),
        }
    }
}

/// A timer.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum Alarm {
    /// Its turn has come.
    Turn,
    /// All who are up have answered.
    Answered,
}

impl Renamed for Alarm {}

/// The answers that a process waits for.
#[derive(Clone, Copy, Default, Data)]
enum Awaited {
    /// Nothing: it does not lead.
    #[default]
    Nothing,
    /// Votes.
    Votes,
    /// States; true once one of them is ready to commit.
    States(bool),
    /// Confirmations.
    Confirmations,
}

/// One process.
#[derive(Clone, Default, Data)]
pub struct ThreePhaseCommit {
    vote: Option<Value>,
    asked: bool,
    phase: Phase,
    awaited: Awaited,
    /// The processes that have answered.
    answered: ProcessSet,
}

type Cx<'a> = Context<'a, ThreePhaseCommit>;

impl ThreePhaseCommit {
    fn is_open(&self) -> bool {
        !matches!(self.phase, Phase::Decided(_))
    }

    fn decide(&mut self, value: Value, cx: &mut Cx<'_>) {
        if self.is_open() {
            (self.phase, self.awaited) = (Phase::Decided(value), Awaited::Nothing);
            cx.output(value);
            cx.cancel_timer(Alarm::Turn);
            cx.cancel_timer(Alarm::Answered);
        }
    }

    /// Decides, and tells all others.
    fn settle(&mut self, value: Value, cx: &mut Cx<'_>) {
        self.decide(value, cx);
        tell_others(&Message::Decision(value), cx);
    }

    /// Asks all others, and waits for their answers.
    fn ask(&mut self, words: Message, awaited: Awaited, cx: &mut Cx<'_>) {
        (self.awaited, self.answered) = (awaited, ProcessSet::new());
        tell_others(&words, cx);
        cx.set_timer(Alarm::Answered, cx.config.answer_ticks());
        if cx.group.n == 1 {
            self.all_answered(false, cx);
        }
    }

    fn answer(&mut self, from: Process, cx: &mut Cx<'_>) {
        self.answered.insert(from);
        if self.answered.iter().count() + 1 == cx.group.size() {
            self.all_answered(false, cx);
        }
    }

    /// Goes on once all others have answered; or, if it is `late`, all that will.
    fn all_answered(&mut self, late: bool, cx: &mut Cx<'_>) {
        match self.awaited {
            Awaited::Nothing => {}
            Awaited::Votes if late => {
                cx.cite(REFUSED);
                self.settle(ABORT, cx);
            }
            Awaited::Votes if cx.is_flawed(TWO_PHASES) => self.settle(COMMIT, cx),
            Awaited::Votes => {
                cx.cite(PRECOMMIT);
                self.precommit(cx);
            }
            Awaited::States(true) if !cx.is_flawed(FORGETS_READY) => {
                cx.cite(SOME_READY);
                self.precommit(cx);
            }
            Awaited::States(_) => {
                cx.cite(ALL_UNSURE);
                self.settle(if cx.is_flawed(ALONE) { COMMIT } else { ABORT }, cx);
            }
            Awaited::Confirmations => {
                cx.cite(COMMITS);
                self.settle(COMMIT, cx);
            }
        }
    }

    fn precommit(&mut self, cx: &mut Cx<'_>) {
        self.phase = Phase::Ready;
        self.ask(Message::Precommit, Awaited::Confirmations, cx);
        if cx.is_flawed(HASTY) {
            self.settle(COMMIT, cx);
        }
    }

    /// Votes, once it was asked and knows how.
    fn vote(&mut self, cx: &mut Cx<'_>) {
        let Some(vote) = self.vote.filter(|_| self.asked && self.phase == Phase::Free) else {
            return;
        };
        cx.cite(VOTE);
        if vote == COMMIT {
            self.phase = Phase::Unsure;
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
    type Timer = Alarm;
    type Stable = ();

    fn domain(config: &Config) -> Domain {
        config.domain
    }

    fn start(cx: &mut Cx<'_>) -> Self {
        // The coordinator's own turn is over when that of the next one comes.
        let n = u64::from(cx.group.n);
        let place = u64::from(cx.me.0) + n - u64::from(cx.config.coordinator.0);
        cx.set_timer(
            Alarm::Turn,
            (1 + place % n) * (turn_ticks(cx.config) + cx.config.delay_ticks),
        );
        Self::default()
    }

    fn on_input(&mut self, vote: Value, cx: &mut Cx<'_>) {
        if self.vote.is_some() || self.phase != Phase::Free {
            return;
        }
        self.vote = Some(vote);
        if cx.me != cx.config.coordinator {
            self.vote(cx);
        } else if vote == COMMIT {
            cx.cite(PREPARE);
            self.phase = Phase::Unsure;
            self.ask(Message::Prepare, Awaited::Votes, cx);
        } else {
            cx.cite(REFUSED);
            self.settle(ABORT, cx);
        }
    }

    fn on_message(&mut self, from: Process, words: Message, cx: &mut Cx<'_>) {
        match words {
            Message::Prepare => {
                self.asked = true;
                self.vote(cx);
            }
            Message::Yes if self.awaited == Awaited::Votes => self.answer(from, cx),
            Message::No if self.awaited == Awaited::Votes && cx.is_flawed(DEAF) => {
                self.answer(from, cx);
            }
            Message::No if self.awaited == Awaited::Votes => {
                cx.cite(REFUSED);
                self.settle(ABORT, cx);
            }
            Message::Precommit if self.is_open() => {
                cx.cite(READY);
                self.phase = Phase::Ready;
                cx.send(from, Message::Confirmed);
            }
            Message::Confirmed if self.awaited == Awaited::Confirmations => self.answer(from, cx),
            Message::Decision(value) if self.is_open() => {
                cx.cite(TOLD);
                self.decide(value, cx);
            }
            Message::Ask => {
                cx.cite(TAKE_OVER);
                if self.phase == Phase::Free {
                    self.decide(ABORT, cx);
                }
                cx.send(from, Message::State(self.phase));
            }
            Message::State(phase) => self.heard(from, phase, cx),
            _ => {}
        }
    }

    fn on_timer(&mut self, alarm: Alarm, cx: &mut Cx<'_>) {
        match alarm {
            Alarm::Answered => self.all_answered(true, cx),
            Alarm::Turn if self.is_open() => {
                cx.cite(TAKE_OVER);
                self.ask(Message::Ask, Awaited::States(self.phase == Phase::Ready), cx);
            }
            Alarm::Turn => {}
        }
    }

    fn describe() -> Description {
        Description {
            aliases: &["3pc"],
            title: "a phase between vote and decision: never blocks, if time is kept",
            source: "Skeen 1981; Bernstein, Hadzilacos, Goodman 1987, 7.5",
            timing: Timing::Synchronous,
            notes: "It takes silence for a crash. Cut the network, or let one message be late, and \
                one side commits what the other aborts: quorate sweep three-phase-commit --timing \
                partial. So it is hardly used: two-phase commit with a replicated coordinator \
                blocks no more than consensus does, and is safe whatever the network does (Gray, \
                Lamport 2006).",
            faults: Faults::Crash,
            bound: Bound::ANY,
            rounds: "5 delays",
            messages: "5(n-1)",
            special: Some("coordinator"),
            at_stake: Some(COMMIT),
            example: Some(EXAMPLE),
            mutants: MUTANTS.to_vec(),
            rules: RULES.to_vec(),
            claims: claims(),
            ..Description::new("three-phase-commit")
        }
    }

    fn configure(setup: &Setup) -> Result<Config, String> {
        Config::of(setup)
    }

    /// Everybody has had a turn, and one more.
    fn calm_ticks(group: Group, config: &Config) -> u64 {
        (u64::from(group.n) + 2) * (turn_ticks(config) + config.delay_ticks)
    }

    fn cost(group: Group, _: &Config, inputs: &[Option<Value>]) -> Option<Cost> {
        cost(group, inputs, 5)
    }
}

impl ThreePhaseCommit {
    /// Takes in the state of another.
    fn heard(&mut self, from: Process, phase: Phase, cx: &mut Cx<'_>) {
        let Awaited::States(ready) = &mut self.awaited else { return };
        match phase {
            Phase::Decided(value) => {
                cx.cite(TOLD);
                self.settle(value, cx);
            }
            _ => {
                *ready |= phase == Phase::Ready;
                self.answer(from, cx);
            }
        }
    }
}

/// The run that is shown if nothing is said of what fails.
const EXAMPLE: &str = r#"
title = "The network is cut after the votes: one side commits, the other aborts"
n = 3
f = 1
delay = "10ms"
lots = ["plain"]
timing = "partial"
partition = ["p0|p1,p2@25ms..500ms"]
"#;

fn claims() -> Vec<Claim> {
    let claim = |requirement| Claim::new(requirement, Faults::Crash, Bound::ANY);
    [
        claim("uniform-agreement").breaks_under(&[(Weaker::Timing(Timing::Partial), (3, 1))]),
        claim("irrevocability"),
        claim("commit-validity"),
        claim("abort-validity"),
        claim("termination"),
    ]
    .into()
}
