//! The parallel composition of two parts of a process, such as a proposer and an acceptor.

use alloc::string::String;
use alloc::vec::Vec;
use core::mem::swap;

use crate::footprint::changed_fields;
use crate::{
    Action, Ballot, Context, Cost, Data, DataType, Description, Domain, Effects, Field, Fields,
    FirstBallot, Footprint, Form, Group, InputOf, Lemma, Process, Protocol, RecordOf, Reflect,
    Request, Setup, Snapshot, Stable, Term, Value, Variable,
};

/// A process that consists of two parts which share no state and no storage, and talk only by
/// messages (Lynch, Distributed Algorithms, 8.2).
///
/// A proof for any number of ballots needs each part to keep to the latest ballot that it has
/// seen, and not the whole process. So a proposer may finish its ballot although the acceptor
/// beside it has promised a larger one.
///
/// The first part describes and configures the protocol, and gets its inputs, timers and actions.
/// It also gets the messages that the second part does not [receive](Part::receives). For three
/// parts, such as a proposer, a learner and an acceptor, let the first be a `Composition` itself.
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

/// Returns the number of variables of a part. It is the same for every process.
fn variable_count<Q: Protocol>(config: &Q::Config) -> u32 {
    Q::variables(config, Process(0)).len() as u32
}

/// Returns the set of all variables of a part, whose first has the bit `offset`.
fn all_variables<Q: Protocol>(config: &Q::Config, offset: u32) -> u64 {
    ((1 << variable_count::<Q>(config)) - 1) << offset
}

/// Runs a handler of a part, whose first variable has the bit `offset`, and reports its footprint.
/// Nothing shows which fields the handler reads, so it counts as reading all.
fn traced<Q: Protocol>(
    part: &mut Q,
    offset: u32,
    cx: &mut Context<'_, Q>,
    handler: impl FnOnce(&mut Q, &mut Context<'_, Q>),
) {
    let earlier = cx.annotations.take_footprint();
    let before = (part.clone(), cx.stable.clone());
    handler(part, cx);

    // A part that is composed itself has reported its variables, counted from 0.
    let mut footprint = cx.annotations.take_footprint();
    if !Q::has_footprints(cx.config) {
        let on_disk = changed_fields(&before.1, cx.stable) << Q::field_names().len();
        footprint.reads = all_variables::<Q>(cx.config, 0);
        footprint.writes = changed_fields(&before.0, part) | on_disk;
    }
    footprint.reads <<= offset;
    footprint.writes <<= offset;

    // Both have happened, so their new ballots add up.
    let new_ballots = earlier.new_ballots.saturating_add(footprint.new_ballots);
    cx.annotations.extend(Footprint { new_ballots, ..earlier.union(footprint) });
}

impl<A: Protocol, B: Part<A>> Composition<A, B> {
    fn is_traced(cx: &Context<'_, Self>) -> bool {
        cx.needs_footprint() && Self::has_footprints(cx.config)
    }

    /// Gives an event to the first part.
    fn handle_in_first(
        &mut self,
        cx: &mut Context<'_, Self>,
        handler: impl FnOnce(&mut A, &mut Context<'_, A>),
    ) {
        if Self::is_traced(cx) {
            Self::first(cx, |cx| traced(&mut self.0, 0, cx, handler));
        } else {
            Self::first(cx, |cx| handler(&mut self.0, cx));
        }
    }

    /// Gives a message to the second part.
    fn handle_in_second(&mut self, from: Process, message: A::Message, cx: &mut Context<'_, Self>) {
        let handler = |part: &mut B, cx: &mut Context<'_, B>| part.on_message(from, message, cx);
        if Self::is_traced(cx) {
            let offset = variable_count::<A>(cx.config);
            Self::second(cx, |cx| traced(&mut self.1, offset, cx, handler));
        } else {
            Self::second(cx, |cx| handler(&mut self.1, cx));
        }
    }
}

impl<A: Protocol, B: Part<A>> Protocol for Composition<A, B> {
    type Problem = A::Problem;
    type Message = A::Message;
    type Config = A::Config;
    type Timer = A::Timer;
    type Stable = Composition<A::Stable, B::Stable>;

    const ROUND_INVARIANT: bool = A::ROUND_INVARIANT && B::ROUND_INVARIANT;

    fn has_footprints(config: &A::Config) -> bool {
        variable_count::<Self>(config) < Footprint::VARIABLES
    }

    fn start(cx: &mut Context<'_, Self>) -> Self {
        let second = Self::second(cx, B::start);
        let has_timers_or_outputs = !cx.effects.timers.is_empty() || !cx.effects.outputs.is_empty();
        let outputs_of_second = cx.effects.outputs.len();
        let first = Self::first(cx, A::start);

        // Each part boots from its own storage, which ties no parts together. But the first part
        // gets all timers, and the monitors follow all outputs in their order.
        if Self::is_traced(cx) {
            if has_timers_or_outputs {
                let all = all_variables::<Self>(cx.config, 0);
                cx.touch(all, all);
            } else if cx.effects.outputs.len() > outputs_of_second {
                let of_first = all_variables::<A>(cx.config, 0);
                cx.touch(of_first, of_first);
            }
        }
        Self(first, second)
    }

    fn on_input(&mut self, input: InputOf<Self>, cx: &mut Context<'_, Self>) {
        self.handle_in_first(cx, |part, cx| part.on_input(input, cx));
    }

    fn on_message(&mut self, from: Process, message: A::Message, cx: &mut Context<'_, Self>) {
        if B::receives(&message) {
            self.handle_in_second(from, message, cx);
        } else {
            self.handle_in_first(cx, |part, cx| part.on_message(from, message, cx));
        }
    }

    fn on_timer(&mut self, timer: A::Timer, cx: &mut Context<'_, Self>) {
        self.handle_in_first(cx, |part, cx| part.on_timer(timer, cx));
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

    fn variables(config: &A::Config, me: Process) -> Vec<Variable> {
        [A::variables(config, me), B::variables(config, me)].concat()
    }

    fn copy_variables(
        config: &A::Config,
        variables: u64,
        (state, stable): &Snapshot<Self>,
        to: &mut Snapshot<Self>,
    ) {
        if variables & all_variables::<A>(config, 0) != 0 {
            let mut first = (to.0.0.clone(), to.1.0.clone());
            A::copy_variables(config, variables, &(state.0.clone(), stable.0.clone()), &mut first);
            (to.0.0, to.1.0) = first;
        }

        let of_second = variables >> variable_count::<A>(config);
        if of_second & all_variables::<B>(config, 0) != 0 {
            let mut second = (to.0.1.clone(), to.1.1.clone());
            B::copy_variables(config, of_second, &(state.1.clone(), stable.1.clone()), &mut second);
            (to.0.1, to.1.1) = second;
        }
    }
}
