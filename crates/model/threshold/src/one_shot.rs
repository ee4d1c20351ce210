//! Runs one instance of [`ThresholdHandlers`], for a problem in which each process decides once.

use alloc::string::String;

use quorate_kernel::{
    ByzantineContext, Context, Cost, Data, Description, Domain, Field, Fields, Group, LieSpace,
    Problem, Process, Protocol, Setup, Value,
};

use crate::config::Config;
use crate::events::{Effect, EventContext, Instance, ThresholdHandlers};

/// What [`ThresholdHandlers`] need to run as [`OneShot<Self>`].
#[allow(unused_variables)]
pub trait OneShotHandlers: ThresholdHandlers {
    /// The problem. Proofs for all sizes know consensus and atomic commitment.
    type Problem: Problem<Input = Value, Output = Value>;

    /// See [`Protocol::needs_simultaneous_start`].
    const NEEDS_SIMULTANEOUS_START: bool = false;

    /// See [`Protocol::recovery_ticks`].
    fn recovery_ticks(config: &Config) -> u64 {
        Setup::RECOVERY_TICKS
    }

    /// See [`Protocol::cost`].
    fn cost(group: Group, inputs: &[Option<Value>]) -> Option<Cost> {
        None
    }
}

/// The one timer of a process.
#[derive(Clone, Copy, Data)]
pub struct Timeout;

/// One process of the protocol with the handlers `T`. The distinguished process is the leader.
#[derive(Clone, Data)]
#[data(except(Fields, Message))]
pub struct OneShot<T: OneShotHandlers>(Instance<T>);

impl<T: OneShotHandlers> Fields for OneShot<T> {
    fn fields(&self, each: &mut dyn FnMut(&'static str, &dyn Field)) {
        self.0.fields(each);
    }
}

impl<T: OneShotHandlers> OneShot<T> {
    fn handle(
        &mut self,
        sender: Option<Process>,
        cx: &mut Context<'_, Self>,
        handler: impl FnOnce(&mut T, &mut EventContext<'_, T>),
    ) {
        let config = cx.config;
        for effect in self.0.handle(config.leader, config, cx, handler) {
            match effect {
                Effect::Send(to, message) => to.send(message, config.leader, sender, cx),
                Effect::Output(value) => cx.output(value),
                Effect::Timer(Some(ticks)) => cx.set_timer(Timeout, ticks),
                Effect::Timer(None) => cx.cancel_timer(Timeout),
                Effect::Persist(record) => cx.persist(record),
            }
        }
    }
}

impl<T: OneShotHandlers> Protocol for OneShot<T> {
    type Problem = T::Problem;
    type Config = Config;
    type Message = T::Message;
    type Timer = Timeout;
    type Stable = T::Stable;

    const HAS_OBSOLETE_MESSAGES: bool = T::HAS_OBSOLETE_MESSAGES;

    fn start(cx: &mut Context<'_, Self>) -> Self {
        let mut process = Self(Instance::default());
        process.handle(None, cx, T::on_start);
        process
    }

    fn on_input(&mut self, input: Value, cx: &mut Context<'_, Self>) {
        self.handle(None, cx, |state, cx| state.on_input(input, cx));
    }

    fn on_message(&mut self, from: Process, message: T::Message, cx: &mut Context<'_, Self>) {
        if self.0.accept(from, cx.config.leader, &message) {
            self.handle(Some(from), cx, |state, cx| state.on_message(message, cx));
        }
    }

    fn on_timer(&mut self, Timeout: Timeout, cx: &mut Context<'_, Self>) {
        self.handle(None, cx, T::on_timer);
    }

    fn is_obsolete(&self, from: Process, message: &T::Message) -> bool {
        T::HAS_OBSOLETE_MESSAGES && self.0.ignores(from, message)
    }

    fn lies<'a>(
        traitor: ByzantineContext<'a, Self>,
        _: Process,
        _: Option<&T::Message>,
    ) -> LieSpace<'a, T::Message> {
        let mut messages = T::messages(traitor.config.domain);
        messages
            .retain(|message| traitor.me == traitor.config.leader || !T::is_leader_only(message));
        LieSpace::one_of(messages)
    }

    fn describe() -> Description {
        T::describe()
    }

    fn configure(setup: &Setup) -> Result<Config, String> {
        let config = Config::new(setup, T::describe().parameters, T::THRESHOLDS, &[])?;
        T::check_domain(setup.domain).map(|()| config)
    }

    fn domain(config: &Config) -> Domain {
        config.domain
    }

    fn needs_simultaneous_start(_: &Config) -> bool {
        T::NEEDS_SIMULTANEOUS_START
    }

    fn recovery_ticks(_: Group, config: &Config) -> u64 {
        T::recovery_ticks(config)
    }

    fn cost(group: Group, config: &Config, inputs: &[Option<Value>]) -> Option<Cost> {
        T::cost(group, inputs).filter(|_| config.thresholds.is_empty())
    }
}
