//! Runs the handlers of [`AsynchronousRounds`] without synchrony: each step waits for n - f
//! messages. Ben-Or's protocol has this form, and calls its phases rounds.
//!
//! A process that decides announces it and halts. The announcement then counts as its missing
//! votes, because the others would otherwise wait for ever.

use alloc::collections::BTreeMap;
use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;
use core::cell::RefCell;

use quorate_kernel::{
    ByzantineContext, Context, Cost, Data, Description, Domain, Field, Fields, Form, Group,
    LieSpace, Message, Notation, Process, Protocol, Reflect, Round, Setup, TailProbability, Term,
    Value,
};
use quorate_problems::Consensus;

use crate::config::Config;
use crate::count::Count;
use crate::rounds::{AsynchronousRounds, RoundView, configure};
use crate::scope::Scope;
use crate::tally::Tally;

/// A message of a protocol in asynchronous rounds.
#[derive(Clone, Data)]
#[data(notation, except(Message))]
pub enum RoundMessage<M> {
    /// The sender's message in one step of a round.
    Vote(Round, M),
    /// Announces the value that the sender has decided.
    Decided(Value),
}

impl<M: Reflect> Notation for RoundMessage<M> {
    fn notation(&self) -> Term {
        match self {
            Self::Vote(round, vote) => Term::phrase("{} in {}", &[vote, round]),
            Self::Decided(value) => Term::of_fields("Decided", &[("", value)], Form::Shown),
        }
    }
}

/// Puts the number of its round into the label of a vote: `report 0` becomes `report 2: 0`.
pub fn label_in_round(label: &str, round: u32) -> String {
    match label.split_once(' ') {
        Some((kind, rest)) => format!("{kind} {round}: {rest}"),
        None => format!("{round}: {label}"),
    }
}

impl<M: Message> Message for RoundMessage<M> {
    fn label(&self, name: &dyn Fn(Value) -> String) -> String {
        match self {
            Self::Vote(round, vote) => label_in_round(&vote.label(name), round.0),
            Self::Decided(value) => format!("decided {}", name(*value)),
        }
    }
}

/// The timer that starts the next round. It is used only if n <= 2f, where a process may complete a
/// round without hearing from any other.
#[derive(Clone, Copy, Data)]
pub struct NextRound;

/// What a process is waiting for.
#[derive(Clone, Copy, Data)]
enum Stage {
    /// It is waiting for its input, or for the timer that starts the next round.
    Idle,
    /// It is waiting for n - f messages of this step.
    Step(u16),
    /// It has decided and halted.
    Done,
}

/// One process of the asynchronous protocol with the handlers `T`.
#[derive(Clone, Data)]
#[data(except(Fields, Message))]
pub struct Asynchronous<T: AsynchronousRounds> {
    round: Round,
    stage: Stage,
    handlers: T,
    /// The messages of the current step and of later ones, by round, step and sender.
    votes: BTreeMap<(Round, u16), BTreeMap<Process, T::Message>>,
    /// The decision announced by each process that has decided.
    announced: BTreeMap<Process, Value>,
}

impl<T: AsynchronousRounds> Fields for Asynchronous<T> {
    fn fields(&self, each: &mut dyn FnMut(&'static str, &dyn Field)) {
        each("round", &self.round);
        each("stage", &self.stage);
        self.handlers.fields(each);
        each("votes", &self.votes);
        each("announced", &self.announced);
    }
}

type Cx<'a, T> = Context<'a, Asynchronous<T>>;

fn with_scope<T: AsynchronousRounds, R>(
    cx: &mut Cx<'_, T>,
    handler: impl FnOnce(&Scope<'_>) -> R,
) -> R {
    let (group, config) = (cx.group, cx.config);
    handler(&Scope::new(group, config, &RefCell::new(cx)))
}

impl<T: AsynchronousRounds> Asynchronous<T> {
    fn begin_step(&mut self, step: u16, cx: &mut Cx<'_, T>) {
        self.round += u32::from(step == 0);
        self.stage = Stage::Step(step);
        if let Some(vote) = with_scope(cx, |scope| self.handlers.send(step, scope)) {
            cx.broadcast(RoundMessage::Vote(self.round, vote));
        }
    }

    /// Returns true if the messages of this step can no longer be counted.
    fn is_past(&self, round: Round, step: u16) -> bool {
        match self.stage {
            Stage::Idle => round <= self.round,
            Stage::Step(current) => (round, step) < (self.round, current),
            Stage::Done => true,
        }
    }

    /// Calls the handler if n - f votes of the step have come, this process's own among them.
    /// Returns its result.
    fn count(&mut self, step: u16, cx: &mut Cx<'_, T>) -> Option<Option<Value>> {
        let (me, group) = (cx.me, cx.group);
        let votes = self.votes.get(&(self.round, step)).filter(|votes| votes.contains_key(&me))?;
        with_scope(cx, |scope| {
            let absent = self.announced.iter().filter(|(sender, _)| !votes.contains_key(sender));
            let implied: Vec<T::Message> =
                absent.filter_map(|(_, value)| T::implied_vote(step, *value, scope)).collect();
            if votes.len() + implied.len() + usize::from(group.f) < group.size() {
                return None;
            }
            let all = votes.values().chain(&implied).map(|vote| (vote, Count::of(1)));
            let before = Count::of(self.round.0 - 1) * u32::from(T::SCHEDULE.phase);
            let round = before + u32::from(step) + 1;
            let view = RoundView {
                round,
                last: round + 1,
                scope: *scope,
                is_king: Count::of(0),
                received: Tally::new(all),
                toss: self.round.0.into(),
            };
            Some(self.handlers.receive(step, &view))
        })
    }

    /// Completes steps for as long as enough of their messages have come.
    fn advance(&mut self, cx: &mut Cx<'_, T>) {
        while let Stage::Step(step) = self.stage {
            let Some(decision) = self.count(step, cx) else { return };
            self.votes.remove(&(self.round, step));
            let next = (step + 1) % T::SCHEDULE.phase;
            if let Some(value) = decision {
                self.decide(value, cx);
            } else if next == 0 && cx.group.size() <= 2 * usize::from(cx.group.f) {
                // With n <= 2f a process may form a quorum alone. Without a pause, its rounds would
                // take no time.
                self.stage = Stage::Idle;
                cx.set_timer(NextRound, cx.config.delay_ticks);
            } else {
                self.begin_step(next, cx);
            }
        }
    }

    fn decide(&mut self, value: Value, cx: &mut Cx<'_, T>) {
        self.stage = Stage::Done;
        self.handlers = T::start(Some(value));
        self.votes.clear();
        self.announced.clear();
        cx.cancel_timer(NextRound);
        cx.output(value);
        if with_scope(cx, T::announces) {
            for other in cx.group.others(cx.me) {
                cx.send(other, RoundMessage::Decided(value));
            }
        }
    }
}

impl<T: AsynchronousRounds> Protocol for Asynchronous<T> {
    type Problem = Consensus;
    type Config = Config;
    type Message = RoundMessage<T::Message>;
    type Timer = NextRound;
    type Stable = ();

    const ROUND_INVARIANT: bool = T::ROUND_INVARIANT;
    const HAS_OBSOLETE_MESSAGES: bool = true;

    fn start(_: &mut Cx<'_, T>) -> Self {
        Self {
            round: Round(0),
            stage: Stage::Idle,
            handlers: T::start(None),
            votes: BTreeMap::new(),
            announced: BTreeMap::new(),
        }
    }

    fn on_input(&mut self, input: Value, cx: &mut Cx<'_, T>) {
        if self.round.0 == 0 && self.stage == Stage::Idle && cx.config.domain.contains(input) {
            self.handlers = T::start(Some(input));
            self.begin_step(0, cx);
        }
    }

    fn on_message(&mut self, from: Process, message: Self::Message, cx: &mut Cx<'_, T>) {
        if self.stage == Stage::Done || from.0 >= cx.group.n {
            return;
        }
        match message {
            RoundMessage::Vote(round, vote) => {
                let Some(step) = T::step_of(&vote, cx.config.domain) else { return };
                let is_far = round > self.round.max(Round::FIRST) + T::PHASES_AHEAD_MAX;
                if self.is_past(round, step) || is_far || step >= T::SCHEDULE.phase {
                    return;
                }
                self.votes.entry((round, step)).or_default().entry(from).or_insert(vote);
            }
            RoundMessage::Decided(value) if cx.config.domain.contains(value) => {
                if *self.announced.entry(from).or_insert(value) != value {
                    return;
                }
                let announcers =
                    self.announced.values().filter(|announced| **announced == value).count();
                if with_scope(cx, |scope| T::believes(Count::of(announcers as u32), scope)) {
                    self.decide(value, cx);
                }
            }
            RoundMessage::Decided(_) => return,
        }
        self.advance(cx);
    }

    fn on_timer(&mut self, NextRound: NextRound, cx: &mut Cx<'_, T>) {
        if self.stage == Stage::Idle && self.round.0 > 0 {
            self.begin_step(0, cx);
            self.advance(cx);
        }
    }

    fn round(&self) -> u32 {
        self.round.0
    }

    fn is_obsolete(&self, from: Process, message: &Self::Message) -> bool {
        let RoundMessage::Vote(round, vote) = message else {
            return self.stage == Stage::Done || self.announced.contains_key(&from);
        };
        T::step_of(vote, Domain { size: u16::MAX }).is_some_and(|step| {
            let votes = self.votes.get(&(*round, step));
            self.is_past(*round, step) || votes.is_some_and(|votes| votes.contains_key(&from))
        })
    }

    /// In place of an honest message, a traitor sends any message of the same round. Unsolicited,
    /// it sends only what the receiver would count: an early vote would merely be buffered.
    fn lies<'a>(
        traitor: ByzantineContext<'a, Self>,
        _: Process,
        honest: Option<&Self::Message>,
    ) -> LieSpace<'a, Self::Message> {
        let (Self { round, stage, .. }, domain) = (traitor.state, traitor.config.domain);
        let (round, steps) = match (honest, *stage) {
            (Some(RoundMessage::Vote(round, _)), _) => (*round, 0..T::SCHEDULE.phase),
            (Some(RoundMessage::Decided(_)), _) => (Round::FIRST.max(*round), 0..T::SCHEDULE.phase),
            (None, Stage::Step(step)) => (*round, step..step + 1),
            (None, Stage::Idle | Stage::Done) => (*round, 0..0),
        };
        let mut messages: Vec<_> = domain.values().map(RoundMessage::Decided).collect();
        for step in steps {
            messages.extend(
                T::messages(step, domain).lies().map(|vote| RoundMessage::Vote(round, vote)),
            );
        }
        LieSpace::one_of(messages)
    }

    fn describe() -> Description {
        T::describe()
    }

    fn configure(setup: &Setup) -> Result<Config, String> {
        if T::SCHEDULE.prologue > 0 || T::SCHEDULE.king.is_some() {
            return Err("asynchronous rounds have neither a prologue nor a king".into());
        }
        configure::<T>(setup)
    }

    fn domain(config: &Config) -> Domain {
        config.domain
    }

    fn recovery_ticks(group: Group, config: &Config) -> u64 {
        T::recovery_ticks(group, config)
    }

    fn cost(group: Group, config: &Config, inputs: &[Option<Value>]) -> Option<Cost> {
        T::cost(group, config, inputs).filter(|_| config.thresholds.is_empty())
    }

    fn tail(
        group: Group,
        config: &Config,
        inputs: &[Option<Value>],
        round: u32,
    ) -> Option<TailProbability> {
        T::tail(group, inputs, round).filter(|_| config.thresholds.is_empty())
    }
}
