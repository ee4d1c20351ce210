//! The parallel composition of two parts of a process, such as a proposer and an acceptor.

use alloc::string::String;
use alloc::vec::Vec;
use core::mem::swap;

use crate::{
    Action, Ballot, Context, Cost, Data, DataType, Description, Domain, Effects, Field, Fields,
    FirstBallot, Form, Group, InputOf, Lemma, Process, Protocol, RecordOf, Reflect, Request, Setup,
    Snapshot, Stable, Term, Value,
};

/// The variables of the two parts, in a [`Footprint`](crate::Footprint).
const VARIABLES: [u64; 2] = [1, 2];

/// A process that consists of two parts which share no state and no storage, and talk only by
/// messages (Lynch, Distributed Algorithms, 8.2).
///
/// A proof for any number of ballots needs each part to keep to the latest ballot that it has
/// seen, and not the whole process. So a proposer may finish its ballot although the acceptor
/// beside it has promised a larger one.
///
/// The first part describes and configures the protocol, and gets its inputs, timers and actions.
/// It also gets the messages that the second part does not [receive](Part::receives).
#[derive(Clone, Data)]
#[data(except(Fields))]
pub struct Composition<A, B>(pub A, pub B);

/// The second part of a [`Composition`] with `A`. It only answers messages.
pub trait Part<A: Protocol>:
    Protocol<Problem = A::Problem, Config = A::Config, Message = A::Message, Timer = A::Timer>
{
    /// Returns true if a message is for this part.
    fn receives(message: &A::Message) -> bool;

    /// Returns the [lemmas](Protocol::lemmas) about both parts.
    fn joint_lemmas() -> Vec<Lemma<Composition<A, Self>>> {
        Vec::new()
    }
}

/// A record of one of the two parts of a [`Composition`]. It is shown as its content.
#[derive(Clone, Data)]
#[data(except(Reflect, Message))]
pub enum PartRecord<A, B> {
    /// A record of the first part.
    First(A),
    /// A record of the second part.
    Second(B),
}

impl<A: Reflect, B: Reflect> Reflect for PartRecord<A, B> {
    fn to_term(&self, form: Form) -> Term {
        match self {
            Self::First(record) => record.to_term(form),
            Self::Second(record) => record.to_term(form),
        }
    }

    fn data_type() -> DataType {
        DataType::Dynamic
    }
}

impl<A: Fields, B: Fields> Fields for Composition<A, B> {
    fn fields(&self, each: &mut dyn FnMut(&'static str, &dyn Field)) {
        self.1.fields(each);
        self.0.fields(each);
    }
}

impl<A: Default, B: Default> Default for Composition<A, B> {
    fn default() -> Self {
        Self(A::default(), B::default())
    }
}

impl<A: Stable, B: Stable> Stable for Composition<A, B> {
    type Record = PartRecord<A::Record, B::Record>;

    fn apply(&mut self, record: &Self::Record) {
        match record {
            PartRecord::First(record) => self.0.apply(record),
            PartRecord::Second(record) => self.1.apply(record),
        }
    }

    fn log_length(&self) -> usize {
        self.0.log_length().max(self.1.log_length())
    }
}

/// Runs a handler of the part `Q` on its own storage.
fn within<P: Protocol, Q, T>(
    cx: &mut Context<'_, P>,
    stable: fn(&mut P::Stable) -> &mut Q::Stable,
    record: fn(RecordOf<Q>) -> RecordOf<P>,
    handler: impl FnOnce(&mut Context<'_, Q>) -> T,
) -> T
where
    Q: Protocol<Problem = P::Problem, Config = P::Config, Message = P::Message, Timer = P::Timer>,
{
    let exchange = |outer: &mut Effects<P>, inner: &mut Effects<Q>| {
        swap(&mut outer.sends, &mut inner.sends);
        swap(&mut outer.timers, &mut inner.timers);
        swap(&mut outer.outputs, &mut inner.outputs);
        swap(&mut outer.sends_before, &mut inner.sends_before);
    };
    let mut effects = Effects::<Q>::default();
    exchange(cx.effects, &mut effects);
    let result = handler(&mut Context {
        me: cx.me,
        group: cx.group,
        config: cx.config,
        stable: stable(cx.stable),
        effects: &mut effects,
        randomness: cx.randomness,
        annotations: cx.annotations,
        first_rule: cx.first_rule,
        coverage: cx.coverage,
    });
    exchange(cx.effects, &mut effects);
    cx.effects.records.extend(effects.records.into_iter().map(record));
    result
}

impl<A: Protocol, B: Part<A>> Composition<A, B> {
    fn first<T>(cx: &mut Context<'_, Self>, handler: impl FnOnce(&mut Context<'_, A>) -> T) -> T {
        within::<Self, A, T>(cx, |stable| &mut stable.0, PartRecord::First, handler)
    }

    fn second<T>(cx: &mut Context<'_, Self>, handler: impl FnOnce(&mut Context<'_, B>) -> T) -> T {
        within::<Self, B, T>(cx, |stable| &mut stable.1, PartRecord::Second, handler)
    }
}

impl<A: Protocol, B: Part<A>> Protocol for Composition<A, B> {
    type Problem = A::Problem;
    type Message = A::Message;
    type Config = A::Config;
    type Timer = A::Timer;
    type Stable = Composition<A::Stable, B::Stable>;

    const ROUND_INVARIANT: bool = A::ROUND_INVARIANT && B::ROUND_INVARIANT;
    const HAS_FOOTPRINTS: bool = true;

    fn start(cx: &mut Context<'_, Self>) -> Self {
        let second = Self::second(cx, B::start);
        // The first part would get these timers, so it depends on the storage of the second.
        if !(cx.effects.timers.is_empty() && cx.effects.outputs.is_empty()) {
            cx.touch(VARIABLES[1], VARIABLES[0] | VARIABLES[1]);
        }
        let first = Self::first(cx, A::start);
        // Only one part may have outputs, because the monitors follow them in their order.
        if !cx.effects.outputs.is_empty() {
            cx.touch(VARIABLES[0], VARIABLES[0]);
        }
        Self(first, second)
    }

    fn on_input(&mut self, input: InputOf<Self>, cx: &mut Context<'_, Self>) {
        cx.touch(0, VARIABLES[0]);
        Self::first(cx, |cx| self.0.on_input(input, cx));
    }

    fn on_message(&mut self, from: Process, message: A::Message, cx: &mut Context<'_, Self>) {
        if B::receives(&message) {
            cx.touch(0, VARIABLES[1]);
            Self::second(cx, |cx| self.1.on_message(from, message, cx));
        } else {
            cx.touch(0, VARIABLES[0]);
            Self::first(cx, |cx| self.0.on_message(from, message, cx));
        }
    }

    fn on_timer(&mut self, timer: A::Timer, cx: &mut Context<'_, Self>) {
        cx.touch(0, VARIABLES[0]);
        Self::first(cx, |cx| self.0.on_timer(timer, cx));
    }

    fn actions(&self, cx: &Context<'_, Self>) -> Vec<Action<A::Timer>> {
        let (mut stable, mut effects) = (cx.stable.0.clone(), Effects::default());
        let (who, randomness) = ((cx.me, cx.group, cx.config), &mut crate::FirstChoice);
        self.0.actions(&Context::of(who, &mut stable, &mut effects, randomness, cx.annotations))
    }

    fn describe() -> Description {
        A::describe()
    }

    fn configure(setup: &Setup) -> Result<A::Config, String> {
        A::configure(setup)
    }

    fn domain(config: &A::Config) -> Domain {
        A::domain(config)
    }

    fn requests(
        setup: &Setup,
        config: &A::Config,
        inputs: &[Option<Value>],
    ) -> Vec<Request<InputOf<Self>>> {
        A::requests(setup, config, inputs)
    }

    fn initial_storage(config: &A::Config, _: FirstBallot) -> Self::Stable {
        Composition(A::initial_stable(config), B::initial_stable(config))
    }

    fn round(&self) -> u32 {
        self.0.round().max(self.1.round())
    }

    fn ballot(&self) -> Ballot {
        self.0.ballot().max(self.1.ballot())
    }

    fn lemmas(_: &A::Config) -> Vec<Lemma<Self>> {
        B::joint_lemmas()
    }

    fn needs_simultaneous_start(config: &A::Config) -> bool {
        A::needs_simultaneous_start(config)
    }

    fn recovery_ticks(group: Group, config: &A::Config) -> u64 {
        A::recovery_ticks(group, config)
    }

    fn deadline_ticks(group: Group, config: &A::Config) -> Option<u64> {
        A::deadline_ticks(group, config)
    }

    fn cost(group: Group, config: &A::Config, inputs: &[Option<Value>]) -> Option<Cost> {
        A::cost(group, config, inputs)
    }

    fn copy_variables(
        _: &A::Config,
        variables: u64,
        (state, stable): &Snapshot<Self>,
        to: &mut Snapshot<Self>,
    ) {
        if variables & VARIABLES[0] != 0 {
            (to.0.0, to.1.0) = (state.0.clone(), stable.0.clone());
        }
        if variables & VARIABLES[1] != 0 {
            (to.0.1, to.1.1) = (state.1.clone(), stable.1.clone());
        }
    }
}
