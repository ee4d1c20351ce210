//! The general model of a protocol: an event-driven state machine with inputs, messages, timers and
//! stable storage.

use alloc::string::String;
use alloc::sync::Arc;
use alloc::vec::Vec;
use core::fmt::{self, Debug};
use core::ops::{Deref, RangeInclusive};

use crate::setup::standard_domain;
use crate::state_properties::StateProperty;
use crate::{
    Annotations, Ballot, Bits, ClockReading, Coded, Cost, Coverage, CoveragePoint, Data,
    Description, Domain, ErasedDataDecoder, Field, Fields, Figure, FirstBallot, Group, Instant,
    LieSpace, Message, Mutation, Observations, Problem, Process, Reflect, Renamed, Request,
    Requirement, RuleId, Setup, Signed, SigningKey, TailProbability, TimerStart, Value, Variable,
};

/// The type of the inputs of protocol `P`.
pub type InputOf<P> = <<P as Protocol>::Problem as Problem>::Input;
/// The type of the outputs of protocol `P`.
pub type OutputOf<P> = <<P as Protocol>::Problem as Problem>::Output;
/// The type that summarises the inputs and outputs of a run of protocol `P`, on which its
/// requirements are checked.
pub type ObservationsOf<P> = <<P as Protocol>::Problem as Problem>::Observations;
/// The type of the records that protocol `P` writes to stable storage.
pub type RecordOf<P> = <<P as Protocol>::Stable as Stable>::Record;

/// The maximum number of self-addressed messages that a process handles within one step. Further
/// ones travel like any other message, so an infinite chain of them becomes a cycle of steps. In a
/// model that [queues them](Description::queues_self_messages), all do.
pub const OWN_MESSAGES_MAX: usize = 32;

/// One process of a message-passing protocol: a deterministic state machine, compared and hashed as
/// a value.
///
/// Derive [`Data`](macro@crate::Data) for the state, name five types and write three handlers.
/// Everything else has a conservative default that cannot hide a run.
///
/// A handler must be a pure function of the state, the event and the results of its choices, such
/// as [`Context::choose`]. It must not read any clock but [`Context::now`], or keep data outside
/// the state, because an engine may memoise it.
#[allow(unused_variables)]
pub trait Protocol: Data + Bits + Fields + Reflect {
    /// The problem that the protocol solves, which defines its inputs, outputs and requirements.
    type Problem: Problem;
    /// The messages that processes exchange.
    type Message: Message;
    /// The configuration, which is constant during a run. Use [`Setup`]; any other type needs
    /// [`Protocol::configure`] and [`Protocol::domain`].
    type Config: Data;
    /// The timer identifier; `()` if there is at most one timer.
    type Timer: Data + Ord + Reflect + Renamed;
    /// The stable storage, which survives a crash: `()`, a [`Stored`] value or a custom [`Stable`].
    type Stable: Stable;

    /// Whether messages carry signatures, so that a traitor's lies depend on the messages that
    /// traitors have received.
    const SIGNED: bool = false;

    /// Whether [`Protocol::is_obsolete`] ever returns true, that is, whether a process may declare
    /// that it will ignore a message for ever.
    const HAS_OBSOLETE_MESSAGES: bool = false;

    /// Whether the handlers behave identically when every [`Round`](crate::Round) in states,
    /// messages, timers and records is raised by a multiple of n. If so, a run that revisits a
    /// state with higher rounds counts as a cycle. The model checker tests this on each step that
    /// it uses, with shifts of n and 1,000 n; a bound such as "give up in round 20" escapes that
    /// test.
    const ROUND_INVARIANT: bool = false;

    /// Creates the state at first boot and after every restart. The persisted data is in
    /// [`Context::stable`].
    fn start(cx: &mut Context<'_, Self>) -> Self;

    /// Handles an input, such as a proposal or a client request.
    fn on_input(&mut self, input: InputOf<Self>, cx: &mut Context<'_, Self>);

    /// Handles a message from a process, possibly this process itself.
    fn on_message(&mut self, from: Process, message: Self::Message, cx: &mut Context<'_, Self>);

    /// Handles the expiry of a timer, or takes one of the [`actions`](Protocol::actions).
    fn on_timer(&mut self, timer: Self::Timer, cx: &mut Context<'_, Self>) {}

    /// Returns the spontaneous steps that are enabled in this state, such as asking for a lock.
    /// Each can be taken at any time, and does not count as a timeout.
    fn actions(&self, cx: &Context<'_, Self>) -> Vec<Action<Self::Timer>> {
        Vec::new()
    }

    /// Returns the protocol's name, source, system model, claims and rules. By default it is named
    /// after its type, is asynchronous, and must satisfy every requirement of its problem under
    /// crash faults.
    fn describe() -> Description {
        Description::of::<Self>()
    }

    /// Builds the configuration from a setup. The default accepts the parameters listed in the
    /// description.
    ///
    /// # Errors
    /// A sentence that says which setting is invalid and what would be valid.
    fn configure(setup: &Setup) -> Result<Self::Config, String> {
        setup.standard(Self::describe().parameters)
    }

    /// Returns the domain of the values that may be proposed and sent.
    fn domain(config: &Self::Config) -> Domain {
        standard_domain(config)
    }

    /// Turns the proposed values, indexed by process, into the requests of a run. By default each
    /// process receives its value once, at any time, which requires inputs of type [`Value`].
    fn requests(
        setup: &Setup,
        config: &Self::Config,
        inputs: &[Option<Value>],
    ) -> Vec<Request<InputOf<Self>>> {
        Request::cast(Request::at_start(inputs.iter().copied()))
    }

    /// Returns the messages that a traitor may send to `to` instead of `honest`, or spontaneously
    /// if `honest` is `None`.
    ///
    /// By default a traitor sends the messages that honest processes send in a sample of runs, with
    /// any value. A search against such a traitor does not cover every Byzantine behaviour.
    fn lies<'a>(
        liar: ByzantineContext<'a, Self>,
        to: Process,
        honest: Option<&Self::Message>,
    ) -> LieSpace<'a, Self::Message> {
        LieSpace::none()
    }

    /// Returns the current round or phase, for search bounds, diagrams and statistics; 0 if the
    /// protocol has none.
    fn round(&self) -> u32 {
        0
    }

    /// Returns the current ballot or epoch. It takes the place of [`Protocol::round`] in a protocol
    /// whose rounds are opaque.
    fn ballot(&self) -> Ballot {
        Ballot::default()
    }

    /// Returns the contents of stable storage before the first boot, which is the same for every
    /// process. A protocol that begins with a leader takes its ballot from `first`.
    fn initial_storage(config: &Self::Config, first: FirstBallot) -> Self::Stable {
        Self::Stable::default()
    }

    /// Returns the statements by which the protocol's source explains its safety.
    fn lemmas(config: &Self::Config) -> Vec<Lemma<Self>> {
        Vec::new()
    }

    /// Returns true if this process will ignore the message in every future state, like a vote that
    /// arrives after the count. The model checker may then drop it from the network, and verifies
    /// this answer in every state that it reaches.
    fn is_obsolete(&self, from: Process, message: &Self::Message) -> bool {
        false
    }

    /// Returns the process whose multicast the message belongs to, if the protocol has one instance
    /// per sender.
    ///
    /// A search of one sender's multicasts omits lies about those of other senders.
    fn origin(&self, message: &Self::Message) -> Option<Process> {
        None
    }

    /// Returns the requirements that a search may check for one sender at a time (decision 0040).
    ///
    /// List them only if senders are independent: each step reads and changes only the state of one
    /// sender's requests, and sends only messages about them. For your own protocol, a small
    /// question is searched without this reduction, and the verdict on a large one states that it
    /// was assumed.
    fn per_sender(config: &Self::Config) -> &'static [&'static str] {
        &[]
    }

    /// Returns true if the claims hold only when every process receives its input before any
    /// message arrives. Timed rounds imply this, and so does synchronous timing for a problem of
    /// the catalogue. Otherwise a request can arrive at any time.
    fn needs_simultaneous_start(config: &Self::Config) -> bool {
        false
    }

    /// Returns the time after the last fault within which all liveness requirements are met, in
    /// ticks (1,000 per millisecond). By default a run is abandoned after one second, but not
    /// before 5,000 events.
    fn recovery_ticks(group: Group, config: &Self::Config) -> u64 {
        Setup::RECOVERY_TICKS
    }

    /// Returns the maximum response time in ticks while all timing bounds hold. It becomes the
    /// [`RunEnd::deadline`](crate::RunEnd::deadline) of a timed run.
    fn deadline_ticks(group: Group, config: &Self::Config) -> Option<u64> {
        None
    }

    /// The length of a round in ticks, for a protocol whose timers make synchronous rounds.
    fn round_ticks(config: &Self::Config) -> Option<u64> {
        None
    }

    /// The exact cost of a run without failures and with all delays equal; `None` if there is no
    /// formula for these inputs.
    fn cost(group: Group, config: &Self::Config, inputs: &[Option<Value>]) -> Option<Cost> {
        None
    }

    /// For a randomised protocol, returns the probability that a correct process is still undecided
    /// after `round` rounds of a failure-free run with these inputs.
    fn tail(
        group: Group,
        config: &Self::Config,
        inputs: &[Option<Value>],
        round: u32,
    ) -> Option<TailProbability> {
        None
    }

    // Engines call the functions below instead of reading associated items, because for a
    // type-erased protocol (`crate::any`) only the configuration has the answers. No other protocol
    // overrides them.

    #[doc(hidden)]
    #[inline]
    fn is_signed(config: &Self::Config) -> bool {
        Self::SIGNED
    }

    #[doc(hidden)]
    #[inline]
    fn has_obsolete_messages(config: &Self::Config) -> bool {
        Self::HAS_OBSOLETE_MESSAGES
    }

    #[doc(hidden)]
    fn is_round_invariant(config: &Self::Config) -> bool {
        Self::ROUND_INVARIANT
    }

    /// Returns true if every step reports the variables that it touches, so that a process may fall
    /// into independent parts: see [`Footprint`](crate::Footprint).
    #[doc(hidden)]
    fn has_footprints(config: &Self::Config) -> bool {
        false
    }

    /// Returns true if processes call each other: they send requests with a number, which the reply
    /// repeats. A search then relies on these rules, which only an interpreter can guarantee:
    ///
    /// - A request gets at most one reply for each of its deliveries.
    /// - On links that duplicate, the caller never uses a number again once it has forgotten it,
    ///   and it ignores a reply with such a number. Other processes only copy numbers. All numbers
    ///   pass through [`Renaming::call_number`](crate::Renaming::call_number).
    #[doc(hidden)]
    fn makes_calls(config: &Self::Config) -> bool {
        false
    }

    /// Returns the number of replies that can still change the state of the process `me`, unless it
    /// makes another call. Returns `None` if it also takes messages that are no replies.
    #[doc(hidden)]
    fn awaited_replies(&self, me: Process, config: &Self::Config) -> Option<usize> {
        None
    }

    /// Returns the variables of the process `me`, in the order of their bits in a
    /// [`Footprint`](crate::Footprint).
    #[doc(hidden)]
    fn variables(config: &Self::Config, me: Process) -> Vec<Variable> {
        fields_as_variables::<Self>()
    }

    /// Removes from the [tables](Variable::is_table) of a process each entry that belongs to a
    /// ballot for which `is_kept` is false.
    #[doc(hidden)]
    fn retain_entries(
        config: &Self::Config,
        process: &mut Snapshot<Self>,
        is_kept: &dyn Fn(Ballot) -> bool,
    ) {
    }

    /// Copies these variables of a [`Footprint`](crate::Footprint) from one process to another.
    #[doc(hidden)]
    fn copy_variables(
        config: &Self::Config,
        variables: u64,
        from: &Snapshot<Self>,
        to: &mut Snapshot<Self>,
    ) {
        copy_fields(variables, from, to);
    }

    /// Returns the [`Protocol::initial_storage`].
    #[doc(hidden)]
    #[inline]
    fn initial_stable(config: &Self::Config) -> Self::Stable {
        Self::initial_storage(config, FirstBallot(()))
    }

    /// Returns the initial summary of inputs and outputs, for a run in which nothing has happened
    /// yet.
    #[doc(hidden)]
    #[inline]
    fn observations(config: &Self::Config, group: Group) -> ObservationsOf<Self> {
        ObservationsOf::<Self>::open(group)
    }

    /// Returns all requirements of the protocol's problem.
    #[doc(hidden)]
    fn requirements(config: &Self::Config) -> Vec<Requirement<Self::Problem>> {
        Self::Problem::requirements().to_vec()
    }

    /// Returns the decoder for type-erased data, if the protocol has any.
    #[doc(hidden)]
    fn decoder(config: &Self::Config) -> Option<&dyn ErasedDataDecoder> {
        None
    }

    /// Returns the properties of global states that are checked. If there are any, the engine
    /// reports each [`Step`](crate::engine::Step).
    #[doc(hidden)]
    #[inline]
    fn properties(config: &Self::Config) -> &[StateProperty] {
        &[]
    }

    #[doc(hidden)]
    #[inline]
    fn observes_states(config: &Self::Config) -> bool {
        !Self::properties(config).is_empty()
    }

    /// Returns the action that a timer stands for. Engines keep an enabled action as a timer.
    #[doc(hidden)]
    #[inline]
    fn as_action(timer: &Self::Timer) -> Option<&Action<Self::Timer>> {
        None
    }
}

/// A spontaneous step: a locally controlled action (Lynch, Distributed Algorithms, 8.1).
#[derive(Clone, Data)]
pub struct Action<T> {
    /// What [`Protocol::on_timer`] gets when the step is taken.
    pub id: T,
    /// When it must be taken in the end.
    pub fairness: Fairness,
}

/// When an [`Action`] must be taken in the end (Lamport, Specifying Systems, 8.4 and 8.6).
#[derive(Clone, Copy, Data)]
pub enum Fairness {
    /// The action may never be taken.
    Unfair,
    /// The action is taken if it stays enabled.
    Weak,
    /// The action is taken if it is enabled again and again, even if it never stays enabled.
    Strong,
    /// A task that is under way goes on. That is weakly fair, but unlike an action, the task has
    /// taken its step even if its choices lead it back to the same state.
    OfTask,
}

impl<T> Action<T> {
    /// Returns true if the action is at least weakly fair.
    pub fn is_fair(&self) -> bool {
        self.fairness != Fairness::Unfair
    }
}

/// Stable storage: the state that survives a crash, obtained by applying all persisted records in
/// order.
///
/// The engine owns it. A protocol changes it only through [`Context::persist`], so that replaying
/// the records reproduces the same state.
pub trait Stable: Data + Default + Fields + Reflect + Renamed + Coded {
    /// One update to stable storage, like an entry of a write-ahead log.
    type Record: Data + Bits + Coded + Reflect;

    /// Applies one record to the stored state.
    fn apply(&mut self, record: &Self::Record);

    /// Returns the number of entries in the log, if one is stored. A log can grow with every
    /// ballot, so a proof for any number of ballots bounds its length.
    fn log_length(&self) -> usize {
        0
    }
}

impl Stable for () {
    type Record = ();

    fn apply(&mut self, (): &()) {}
}

/// A value that survives a crash. [`Context::persist`] replaces it as a whole, and
/// [`Context::stable`] reads it. At first it is the default.
#[derive(Clone, Default, Data)]
#[data(except(Fields))]
pub struct Stored<T>(pub T);

impl<T> Deref for Stored<T> {
    type Target = T;

    fn deref(&self) -> &T {
        &self.0
    }
}

impl<T: Reflect> Fields for Stored<T> {
    fn fields(&self, each: &mut dyn FnMut(&'static str, &dyn Field)) {
        each("stored", &self.0);
    }
}

impl<T: Data + Default + Bits + Coded + Reflect> Stable for Stored<T> {
    type Record = T;

    fn apply(&mut self, record: &T) {
        self.0.clone_from(record);
    }
}

/// A handler's request to set or cancel a timer.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum TimerCommand<T> {
    /// Fires the timer after the given number of ticks, replacing a running timer with the same id.
    Set(T, u64),
    /// Cancels the running timer with this id.
    Cancel(T),
}

/// The source of a protocol's random choices and of its clock, provided by the engine.
pub trait Randomness {
    /// Returns a number in `0..options`. `options` is at least 1.
    fn choose(&mut self, options: u32) -> u32;

    /// The same for a number that only sets the duration of a timer.
    fn choose_duration(&mut self, options: u32) -> u32 {
        self.choose(options)
    }

    /// The same for a number that the adversary picks, and that need not be fair.
    fn any_of(&mut self, options: u32) -> u32 {
        self.choose(options)
    }

    /// Returns the common coin for `toss`: the same at every process, and unpredictable until
    /// requested.
    fn common_coin(&mut self, toss: u64) -> bool;

    /// Reads the clock of the process, or returns `None` if the model has no clocks.
    fn read_clock(&mut self, reading: ClockReading) -> Option<Instant> {
        let _ = reading;
        None
    }

    /// Returns the duration of a timer that fires when the clock shows `deadline`, or `None` if the
    /// model has no clocks.
    fn ticks_until(&mut self, deadline: Instant) -> Option<u64> {
        let _ = deadline;
        None
    }

    /// Returns the duration that is recorded for a timer which is set at `start` to last `ticks`.
    fn start_timer(&mut self, ticks: u64, start: TimerStart) -> u64 {
        let _ = start;
        ticks
    }
}

/// Always takes the first option, and tosses tails. It is for tests that call handlers by hand.
#[derive(Clone, Copy, Debug)]
pub struct FirstChoice;

impl Randomness for FirstChoice {
    fn choose(&mut self, _: u32) -> u32 {
        0
    }

    fn common_coin(&mut self, _: u64) -> bool {
        false
    }
}

/// The effects of one step: records, messages, timer commands and outputs, each in the order of the
/// handler's calls.
///
/// The buffers are reused across steps, so a step without effects does not allocate. The type
/// enforces write-ahead logging: only the records are accessible until they have been stored. See
/// [`Effects::store`].
///
/// An engine sends messages like this:
///
/// ```
/// # use quorate_kernel::{Effects, Process, Protocol, RecordOf};
/// fn flush<P: Protocol>(effects: &mut Effects<P>, disk: &mut Vec<RecordOf<P>>) {
///     let stored = effects.store(|records| {
///         disk.extend_from_slice(records);
///         Ok::<(), std::io::Error>(())
///     });
///     for (to, message) in stored.expect("writing to a Vec cannot fail").sends() {
///         println!("to {to}: {message:?}");
///     }
/// }
/// ```
///
/// Neither the buffers nor their iterators are accessible before that:
///
/// ```compile_fail,E0599
/// # use quorate_kernel::{Effects, Process, Protocol, RecordOf};
/// fn flush<P: Protocol>(effects: &mut Effects<P>) {
///     for (to, message) in effects.sends() {
///         println!("to {to}: {message:?}");
///     }
/// }
/// ```
///
/// ```compile_fail,E0616
/// # use quorate_kernel::{Effects, Process, Protocol, RecordOf};
/// fn flush<P: Protocol>(effects: &mut Effects<P>) {
///     for (to, message) in effects.sends.drain(..) {
///         println!("to {to}: {message:?}");
///     }
/// }
/// ```
///
/// The released effects borrow the buffers, so they cannot be held across the next step:
///
/// ```compile_fail,E0499
/// # use quorate_kernel::{Effects, Protocol};
/// fn keep<P: Protocol>(effects: &mut Effects<P>) {
///     let released = effects.store(|_| Ok::<(), ()>(()));
///     effects.clear();
///     drop(released);
/// }
/// ```
pub struct Effects<P: Protocol> {
    pub(crate) records: Vec<RecordOf<P>>,
    pub(crate) sends: Vec<(Process, P::Message)>,
    pub(crate) timers: Vec<TimerCommand<P::Timer>>,
    pub(crate) outputs: Vec<OutputOf<P>>,
    /// For each output, the number of messages before it. It stays empty unless the problem
    /// [orders them](Problem::ORDERS_OUTPUTS).
    pub(crate) sends_before: Vec<usize>,
}

impl<P: Protocol> Default for Effects<P> {
    fn default() -> Self {
        let (records, sends, timers, outputs, sends_before) = Default::default();
        Self { records, sends, timers, outputs, sends_before }
    }
}

impl<P: Protocol> Debug for Effects<P> {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(out, "Effects({} records unstored)", self.records.len())
    }
}

impl<P: Protocol> Effects<P> {
    /// Stores the records of the step, then releases the rest.
    ///
    /// `write` gets the records in order and must return only when they are durable (it is
    /// called even if there are none). If it fails, what depended on the records is dropped with
    /// them: the process must stop as if it had crashed. The engine's [`Stable`] has the changes
    /// already, stored or not, so a reboot must rebuild it from the records on disk.
    ///
    /// # Errors
    /// Whatever `write` returns.
    #[inline]
    pub fn store<E>(
        &mut self,
        write: impl FnOnce(&[RecordOf<P>]) -> Result<(), E>,
    ) -> Result<ReleasedEffects<'_, P>, E> {
        let stored = write(&self.records);
        self.records.clear();
        if stored.is_err() {
            self.clear();
        }
        stored.map(|()| ReleasedEffects { effects: self })
    }

    /// Discards all pending effects, as a crash does.
    pub fn clear(&mut self) {
        self.records.clear();
        self.sends.clear();
        self.timers.clear();
        self.outputs.clear();
        self.sends_before.clear();
    }

    /// Notes that the newest outputs come after all messages so far.
    fn order_outputs(&mut self) {
        if P::Problem::ORDERS_OUTPUTS {
            self.sends_before.resize(self.outputs.len(), self.sends.len());
        }
    }
}

/// The messages, timer commands and outputs of a step whose records are durable. Dropping it
/// discards any that were not taken.
#[derive(Debug)]
pub struct ReleasedEffects<'a, P: Protocol> {
    effects: &'a mut Effects<P>,
}

impl<P: Protocol> ReleasedEffects<'_, P> {
    /// Returns true if the step has set or cancelled a timer or produced an output. Most steps do
    /// neither.
    #[inline]
    pub fn has_timers_or_outputs(&self) -> bool {
        !self.effects.timers.is_empty() || !self.effects.outputs.is_empty()
    }

    /// Returns true if the step has messages that have not been taken for sending yet.
    #[inline]
    pub fn has_sends(&self) -> bool {
        !self.effects.sends.is_empty()
    }

    /// Returns the receiver of each message that comes after some outputs, with the number of those
    /// outputs. If a crash lets the message leave, they have happened too. Call it before
    /// [`sends`](Self::sends) and [`outputs`](Self::outputs).
    pub fn outputs_before_sends(&self) -> impl Iterator<Item = (Process, usize)> + '_ {
        let Effects { sends, sends_before, .. } = &*self.effects;
        let first = sends_before.first().copied().unwrap_or(sends.len());
        let later = sends.iter().enumerate().skip(first);
        later.map(|(at, (to, _))| (*to, sends_before.partition_point(|before| *before <= at)))
    }

    /// Drains the messages that the step sends, with their receivers, in order.
    #[inline]
    pub fn sends(&mut self) -> impl Iterator<Item = (Process, P::Message)> + '_ {
        self.effects.sends.drain(..)
    }

    /// Drains the step's requests to set or cancel timers, in order.
    pub fn timers(&mut self) -> impl Iterator<Item = TimerCommand<P::Timer>> + '_ {
        self.effects.timers.drain(..)
    }

    /// Drains the outputs of the step, such as decisions, in order.
    pub fn outputs(&mut self) -> impl Iterator<Item = OutputOf<P>> + '_ {
        self.effects.sends_before.clear();
        self.effects.outputs.drain(..)
    }
}

impl<P: Protocol> Drop for ReleasedEffects<'_, P> {
    #[inline]
    fn drop(&mut self) {
        // Fast path: usually the buffers are already empty.
        if self.has_sends() || self.has_timers_or_outputs() {
            self.effects.clear();
        }
    }
}

/// A handler's interface to the engine: identity, configuration, stable storage and effects.
/// Effects take place after the step.
pub struct Context<'a, P: Protocol> {
    /// The id of this process.
    pub me: Process,
    /// The number of processes and of tolerated faults.
    pub group: Group,
    /// The protocol's configuration, which is constant during a run.
    pub config: &'a P::Config,
    pub(crate) stable: &'a mut P::Stable,
    pub(crate) effects: &'a mut Effects<P>,
    pub(crate) randomness: &'a mut dyn Randomness,
    pub(crate) annotations: &'a Annotations,
    pub(crate) first_rule: u32,
    pub(crate) coverage: Option<&'a dyn Coverage>,
}

impl<P: Protocol> Debug for Context<'_, P> {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(out, "Context({} of {:?})", self.me, self.group)
    }
}

impl<'a, P: Protocol> Context<'a, P> {
    pub(crate) fn of(
        (me, group, config): (Process, Group, &'a P::Config),
        stable: &'a mut P::Stable,
        effects: &'a mut Effects<P>,
        randomness: &'a mut dyn Randomness,
        annotations: &'a Annotations,
    ) -> Self {
        Self {
            me,
            group,
            config,
            stable,
            effects,
            randomness,
            annotations,
            first_rule: 0,
            coverage: None,
        }
    }

    /// Returns the stable storage, including the records persisted so far in this step.
    pub fn stable(&self) -> &P::Stable {
        self.stable
    }

    /// Writes a record to stable storage. No other effect of this step is released until the record
    /// is durable.
    #[inline]
    pub fn persist(&mut self, record: RecordOf<P>) {
        self.stable.apply(&record);
        self.effects.records.push(record);
    }

    /// Sends a message to one process of the group. Messages to itself are handled next, in order,
    /// unless the protocol [queues them](Description::queues_self_messages).
    #[inline]
    pub fn send(&mut self, to: Process, message: P::Message) {
        self.effects.sends.push((to, message));
    }

    /// Sends a message to every process, including this process.
    pub fn broadcast(&mut self, message: P::Message) {
        for to in self.group.processes() {
            self.send(to, message.clone());
        }
    }

    /// Sets `timer` to fire after `ticks` (1,000 per millisecond). A running timer with this id is
    /// restarted.
    pub fn set_timer(&mut self, timer: P::Timer, ticks: u64) {
        let Effects { sends, outputs, timers, .. } = &*self.effects;
        let (sends, outputs, rank) = (sends.len(), outputs.len(), timers.len());
        let start = TimerStart { sends, outputs, readings: None, rank };
        self.set_timer_from(timer, ticks, start);
    }

    /// Does what [`Context::set_timer`] does, for an interpreter, which gives the effects of a
    /// handler only after that has returned.
    #[doc(hidden)]
    pub fn set_timer_from(&mut self, timer: P::Timer, ticks: u64, start: TimerStart) {
        let ticks = self.randomness.start_timer(ticks, start);
        self.effects.timers.push(TimerCommand::Set(timer, ticks));
    }

    /// Sets `timer` to fire after a random number of `intervals` of `interval_ticks`. A search
    /// that ignores durations makes one step of it, where [`Context::choose`] makes one for each.
    ///
    /// # Panics
    /// If the range is empty, or has 2^32 numbers or more.
    pub fn set_timer_between(
        &mut self,
        timer: P::Timer,
        intervals: RangeInclusive<u64>,
        interval_ticks: u64,
    ) {
        let ticks = self.choose_duration(intervals, interval_ticks);
        self.set_timer(timer, ticks);
    }

    /// Returns the duration for [`Context::set_timer_between`].
    #[doc(hidden)]
    pub fn choose_duration(&mut self, intervals: RangeInclusive<u64>, interval_ticks: u64) -> u64 {
        let (fewest, most) = intervals.into_inner();
        let options =
            most.checked_sub(fewest).and_then(|more| u32::try_from(more).ok()?.checked_add(1));
        let more = self
            .randomness
            .choose_duration(options.expect("a timer needs 1 to 2^32 - 1 durations"));
        (fewest + u64::from(more)) * interval_ticks
    }

    /// Cancels `timer` if it is running.
    pub fn cancel_timer(&mut self, timer: P::Timer) {
        self.effects.timers.push(TimerCommand::Cancel(timer));
    }

    /// Emits an output, such as a decision.
    pub fn output(&mut self, output: OutputOf<P>) {
        self.effects.outputs.push(output);
        self.effects.order_outputs();
    }

    /// Emits the outputs that `outputs` computes from stable storage.
    pub fn output_all<'b, I>(&'b mut self, outputs: impl FnOnce(&'b P::Stable) -> I)
    where
        I: IntoIterator<Item = OutputOf<P>>,
    {
        let Self { stable, effects, .. } = self;
        effects.outputs.extend(outputs(stable));
        effects.order_outputs();
    }

    /// Returns a random number in `0..options`. This is the only source of local randomness.
    /// Liveness needs to hold only with probability 1, so a choice that is made again and again
    /// gives every result in the end.
    ///
    /// # Panics
    /// If `options` is 0, which is a bug in the protocol.
    pub fn choose(&mut self, options: u32) -> u32 {
        assert!(options > 0, "a choice needs at least one option");
        let chosen = self.randomness.choose(options);
        assert!(chosen < options, "the engine chose {chosen} of {options} options");
        chosen
    }

    /// Returns any number in `0..options`, as `\E` does in TLA+. Unlike [`Context::choose`], it may
    /// give the same result for ever.
    ///
    /// # Panics
    /// If `options` is 0, which is a bug in the protocol.
    pub fn any_of(&mut self, options: u32) -> u32 {
        assert!(options > 0, "a choice needs at least one option");
        self.randomness.any_of(options)
    }

    /// Returns the common coin for `toss`, which is the same at every process.
    pub fn common_coin(&mut self, toss: u64) -> bool {
        self.randomness.common_coin(toss)
    }

    pub(crate) fn annotations(&self) -> &'a Annotations {
        self.annotations
    }

    /// Returns true if the deliberate bug `mutation` is switched on in this run. A protocol calls
    /// it on the line that the bug changes.
    #[inline]
    pub fn has_mutation(&self, mutation: Mutation) -> bool {
        self.annotations.has_mutation(mutation)
    }

    /// Returns true if outputs are checked against requirements. If not, outputs that only monitors
    /// need may be skipped.
    #[inline]
    pub fn is_monitored(&self) -> bool {
        self.annotations.is_monitored()
    }

    /// Records that a numbered rule of the protocol fired in this step, for traces and rule
    /// coverage.
    pub fn cite(&self, rule: RuleId) {
        self.annotations.cite(self.first_rule + u32::from(rule.0));
    }

    /// Records the points of a protocol's code that an interpreter has run: see
    /// [`CoveragePoint::Code`].
    #[doc(hidden)]
    pub fn cover(&self, points: &[u64]) {
        self.coverage.inspect(|coverage| coverage.record(CoveragePoint::Code(points)));
    }

    /// Reports that an assumption of the system model was violated, such as a message that exceeded
    /// its delay bound.
    pub fn report_broken_assumption(&self, describe: impl FnOnce() -> String) {
        self.annotations.broken(describe);
    }

    /// Records that this process has detected `liar` as Byzantine, with a description of the
    /// evidence.
    pub fn expose(&self, liar: Process, evidence: impl FnOnce() -> String) {
        self.annotations.accuse(liar, evidence);
    }

    /// Shows a figure in pictures of this process, until another has the same name or the process
    /// restarts. It is made only if the run is recorded, and not for a sub-protocol.
    #[inline]
    pub fn draw(&self, name: &'static str, figure: impl FnOnce() -> Figure) {
        if self.first_rule == 0 {
            self.annotations.draw(name, figure);
        }
    }

    /// Signs `body` with this process's key, starting a signature chain.
    pub fn sign<T: Data>(&self, body: T) -> Signed<T> {
        SigningKey::of(self.me).sign(body)
    }

    /// Returns the signature chain `signed`, extended by this process's signature.
    pub fn countersign<T: Data>(&self, signed: &Signed<T>) -> Signed<T> {
        SigningKey::of(self.me).countersign(signed)
    }
}

/// The knowledge from which a Byzantine process of a message-passing protocol constructs its lies.
#[derive(Debug)]
pub struct ByzantineContext<'a, P: Protocol> {
    /// The Byzantine process that sends the lie.
    pub me: Process,
    /// The number of processes and of tolerated faults.
    pub group: Group,
    /// The protocol's configuration, which is constant during a run.
    pub config: &'a P::Config,
    /// For a lie that replaces an honest message, the state that an honest process would have after
    /// receiving the traitor's messages. For a spontaneous lie, the state of the receiver, since
    /// the adversary is omniscient.
    pub state: &'a P,
    /// The last round that any process can enter; lies about later rounds are irrelevant. A search
    /// knows this bound but a replay does not, and lies are identified by index, so lies about
    /// later rounds must be enumerated last.
    pub last: u32,
    /// The signing keys of all traitors, who collude.
    pub keys: &'a [SigningKey],
    /// All messages that traitors have received. Tracked only for signed protocols.
    pub received: &'a [P::Message],
}

impl<P: Protocol> Clone for ByzantineContext<'_, P> {
    fn clone(&self) -> Self {
        *self
    }
}

impl<P: Protocol> Copy for ByzantineContext<'_, P> {}

/// The volatile state and the stable storage of one process.
pub type Snapshot<P> = (P, <P as Protocol>::Stable);

type Predicate<P> = dyn Fn(&[Snapshot<P>], Group) -> bool + Send + Sync;

/// A statement about the states between two ballots, such as Lamport's P2c.
///
/// No proof needs a lemma. After a proof for any number of ballots, each lemma is checked on all
/// states of the certificate, and the verdict gives those that hold as the reason. Those states
/// keep only what a later ballot can depend on, so a lemma should not read the tally of a ballot.
#[derive(Clone)]
pub struct Lemma<P: Protocol> {
    /// The statement, as a clause that can follow the word "because".
    pub text: &'static str,
    /// Returns true if the statement holds for these processes, which are in the order of their
    /// ids.
    pub holds: Arc<Predicate<P>>,
}

impl<P: Protocol> Lemma<P> {
    /// Creates a lemma from its statement and the predicate that checks it.
    pub fn new(
        text: &'static str,
        holds: impl Fn(&[Snapshot<P>], Group) -> bool + Send + Sync + 'static,
    ) -> Self {
        Self { text, holds: Arc::new(holds) }
    }
}

impl<P: Protocol> Debug for Lemma<P> {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(out, "Lemma({:?})", self.text)
    }
}

/// Returns the fields of a protocol's state and then those of its stable storage, as variables.
fn fields_as_variables<P: Protocol>() -> Vec<Variable> {
    let mut variables = Vec::new();
    for (names, is_durable) in [(P::field_names(), false), (P::Stable::field_names(), true)] {
        for name in names {
            variables.push(Variable { name, is_durable, is_table: false, is_traced: false });
        }
    }
    variables
}

/// Copies some of the [`fields_as_variables`] from one process to another.
fn copy_fields<P: Protocol>(variables: u64, from: &Snapshot<P>, to: &mut Snapshot<P>) {
    let (mut state, mut stable) = from.clone();
    let volatile_count = P::field_names().len();

    for index in 0..volatile_count + P::Stable::field_names().len() {
        if variables.checked_shr(index as u32).unwrap_or(0) & 1 == 0 {
            continue;
        }
        if index < volatile_count {
            to.0.swap_field(&mut state, index);
        } else {
            to.1.swap_field(&mut stable, index - volatile_count);
        }
    }
}
