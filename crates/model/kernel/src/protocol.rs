//! The general form of a protocol: inputs, messages, timers, and records that survive a crash.

use alloc::string::String;
use alloc::vec::Vec;
use core::fmt::{self, Debug};
use core::ops::Deref;

use crate::setup::standard_domain;
use crate::{
    Bits, Cite, Coded, Cost, Data, Decoder, Description, Domain, Fields, Flaw, Group, Ledger,
    Margin, Message, Pen, Problem, Process, Renamed, Request, Requirement, Setup, Signed, Tail,
    Value, Vocabulary,
};

/// What a process of `P` may be given.
pub type InputOf<P> = <<P as Protocol>::Problem as Problem>::Input;
/// What a process of `P` may hand out.
pub type OutputOf<P> = <<P as Protocol>::Problem as Problem>::Output;
/// What an observer remembers of a run of `P`.
pub type LedgerOf<P> = <<P as Protocol>::Problem as Problem>::Ledger;
/// What a process of `P` may store.
pub type RecordOf<P> = <<P as Protocol>::Stable as Stable>::Record;

/// The number of messages to itself that a process handles within one step. Further ones are in
/// flight like any message, so that an endless chain of them is a loop of steps.
pub const OWN_MESSAGES_MAX: usize = 32;

/// One process of a protocol: a deterministic state machine, compared and hashed as a value.
///
/// Derive [`Data`](macro@crate::Data) for the state, name five types, and write three handlers.
/// All else has a safe default: nothing is assumed that could hide a run.
///
/// A handler is a function of the state, the event and the engine's answers to
/// [`Context::choose`] and [`Context::common_coin`]: it reads no clock and keeps nothing
/// outside the state, so that an engine may run it once for each distinct case.
#[allow(unused_variables)]
pub trait Protocol: Data + Bits + Fields {
    /// What is to be solved. It has the types of inputs and outputs, and the requirements.
    type Problem: Problem;
    /// What is sent.
    type Message: Message;
    /// What never changes in a run. Take [`Setup`]; any other type needs [`Protocol::configure`]
    /// and [`Protocol::domain`].
    type Config: Data;
    /// What a timer is told apart by; `()` if there is at most one.
    type Timer: Data + Ord + Renamed;
    /// What survives a crash: `()`, a [`Stored`] value, or a [`Stable`] of its own.
    type Stable: Stable;

    /// True if messages carry signatures: then a traitor's lies depend on what traitors saw.
    const SIGNED: bool = false;

    /// True if [`Protocol::is_past`] says so of any message.
    const PAST: bool = false;

    /// True if handlers do the same when every [`Round`](crate::Round) in states, messages, timers
    /// and records is higher by a multiple of n. Then a run that comes back with higher rounds
    /// counts as a loop. A search tests this on each step that it uses, with rounds higher by n and
    /// by 1,000 n; a bound such as "give up in round 20" escapes that test.
    const ROUND_INVARIANT: bool = false;

    /// First boot and every reboot alike: what survived is in [`Context::stable`].
    fn start(cx: &mut Context<'_, Self>) -> Self;

    /// A request from the world outside.
    fn on_input(&mut self, input: InputOf<Self>, cx: &mut Context<'_, Self>);

    /// A message from a process, possibly itself.
    fn on_message(&mut self, from: Process, message: Self::Message, cx: &mut Context<'_, Self>);

    /// A timer that has fired.
    fn on_timer(&mut self, timer: Self::Timer, cx: &mut Context<'_, Self>) {}

    /// Name, source, model, promises and rules. By default it has the name of its type, is
    /// asynchronous, and is held to every requirement of its problem while processes crash.
    fn describe() -> Description {
        Description::of::<Self>()
    }

    /// The configuration for a setup. The default accepts the parameters of the description.
    ///
    /// # Errors
    /// A sentence that says what does not fit and what would.
    fn configure(setup: &Setup) -> Result<Self::Config, String> {
        setup.standard(Self::describe().parameters)
    }

    /// The values that may be proposed, sent and carried.
    fn domain(config: &Self::Config) -> Domain {
        standard_domain(config)
    }

    /// The requests in a run in which processes propose these values, by process. By default each
    /// is given its value once, at any time. That needs inputs of type [`Value`].
    fn requests(
        setup: &Setup,
        config: &Self::Config,
        inputs: &[Option<Value>],
    ) -> Vec<Request<InputOf<Self>>> {
        Request::cast(Request::at_once(inputs.iter().copied()))
    }

    /// All that a traitor may send to `to` in place of `honest`, or at any time if that is `None`.
    ///
    /// By default a traitor sends what honest processes send in a sample of runs, with any value,
    /// and nothing is proved against it.
    fn lies<'a>(
        liar: Turncoat<'a, Self>,
        to: Process,
        honest: Option<&Self::Message>,
    ) -> Vocabulary<'a, Self::Message> {
        Vocabulary::none()
    }

    /// The round, ballot or phase that the process is in, for bounds, pictures and statistics; 0 if
    /// the protocol has none.
    fn round(&self) -> u32 {
        0
    }

    /// True if this process ignores a message from now on, whatever comes before it: as it does
    /// with a vote that comes after all were counted. A search need not keep such a message in
    /// flight; it checks, in every state that it finds, what is said here.
    fn is_past(&self, from: Process, message: &Self::Message) -> bool {
        false
    }

    /// The process whose multicast a message belongs to, if the protocol has such instances.
    ///
    /// A search of one sender's multicasts leaves out the lies about those of the others.
    fn origin(&self, message: &Self::Message) -> Option<Process> {
        None
    }

    /// The requirements that a search may check for one sender at a time (decision 0040).
    ///
    /// Name them only if senders are independent: each step reads and changes what belongs to one
    /// sender's requests, and sends only messages about these. For a protocol of your own, a small
    /// question is searched without this, and the verdict on a large one says that it was assumed.
    fn per_sender(config: &Self::Config) -> &'static [&'static str] {
        &[]
    }

    /// True if its promises hold only when all are asked before any message arrives. Synchronous
    /// timing and timed rounds imply that. Otherwise a request can come at any time.
    fn begins_together(config: &Self::Config) -> bool {
        false
    }

    /// The time after the last fault by which every promise is kept, in ticks: 1,000 are a
    /// millisecond. By default a run is given up after a second, but not before 5,000 events.
    fn calm_ticks(group: Group, config: &Self::Config) -> u64 {
        Setup::CALM_TICKS
    }

    /// The longest time to an answer while all bounds hold, in ticks: the
    /// [`End::deadline`](crate::End::deadline) of a run in time.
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

    /// For a randomised protocol, the probability that a correct process is undecided after `round`
    /// rounds, if nobody fails and the processes are given these values.
    fn tail(
        group: Group,
        config: &Self::Config,
        inputs: &[Option<Value>],
        round: u32,
    ) -> Option<Tail> {
        None
    }

    // Engines ask the functions below, and not the types. Of a protocol without its type
    // (`crate::any`), only the configuration knows the answers. No other protocol overrides them.

    #[doc(hidden)]
    #[inline]
    fn is_signed(config: &Self::Config) -> bool {
        Self::SIGNED
    }

    #[doc(hidden)]
    #[inline]
    fn has_past(config: &Self::Config) -> bool {
        Self::PAST
    }

    #[doc(hidden)]
    fn is_round_invariant(config: &Self::Config) -> bool {
        Self::ROUND_INVARIANT
    }

    /// What a process has stored before it first boots.
    #[doc(hidden)]
    #[inline]
    fn blank(config: &Self::Config) -> Self::Stable {
        Self::Stable::default()
    }

    /// The ledger before anything happened.
    #[doc(hidden)]
    #[inline]
    fn ledger(config: &Self::Config, group: Group) -> LedgerOf<Self> {
        LedgerOf::<Self>::open(group)
    }

    /// Every requirement that somebody has stated for the problem.
    #[doc(hidden)]
    fn requirements(config: &Self::Config) -> Vec<Requirement<Self::Problem>> {
        Self::Problem::requirements().to_vec()
    }

    /// The decoder of data whose type is known to the configuration only.
    #[doc(hidden)]
    fn decoder(config: &Self::Config) -> Option<&dyn Decoder> {
        None
    }

    /// True if the ledger wants to see each [`Step`](crate::engine::Step).
    #[doc(hidden)]
    #[inline]
    fn is_observed(config: &Self::Config) -> bool {
        false
    }
}

/// What survives a crash: the sum of the records that were stored.
///
/// The engine owns it. A protocol changes it by [`Context::persist`] only, so that replaying the
/// records gives the same state.
pub trait Stable: Data + Default + Fields + Renamed + Coded {
    /// One change.
    type Record: Data + Bits + Coded;

    /// Makes one change.
    fn apply(&mut self, record: &Self::Record);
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

impl<T: Debug> Fields for Stored<T> {
    fn fields(&self, each: &mut dyn FnMut(&'static str, &dyn Debug)) {
        each("stored", &self.0);
    }
}

impl<T: Data + Default + Bits + Coded> Stable for Stored<T> {
    type Record = T;

    fn apply(&mut self, record: &T) {
        self.0.clone_from(record);
    }
}

/// A change of a timer that a handler asks for.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum TimerAsk<T> {
    /// Go off after so many ticks; replaces a running timer of the same name.
    Set(T, u64),
    /// Do not go off.
    Cancel(T),
}

/// The engine's answers to what a protocol leaves open.
pub trait Oracle {
    /// A number below `options`, which is at least 1.
    fn choose(&mut self, options: u32) -> u32;

    /// The common coin of this toss: the same at every process, unknown before it is asked for.
    fn common_coin(&mut self, toss: u64) -> bool;
}

/// What a handler asked for, in the order in which it asked, lane by lane.
///
/// Lanes are reused from step to step: a step that asks for nothing allocates nothing. Records
/// are all that can be had before they are stored; see [`Effects::store`].
///
/// So this is how messages leave:
///
/// ```
/// # use quorate_kernel::{Effects, Process, Protocol, RecordOf};
/// fn leave<P: Protocol>(effects: &mut Effects<P>, disk: &mut Vec<RecordOf<P>>) {
///     let stored = effects.store(|records| {
///         disk.extend_from_slice(records);
///         Ok::<(), std::io::Error>(())
///     });
///     for (to, message) in stored.expect("a Vec takes everything").sends() {
///         println!("to {to}: {message:?}");
///     }
/// }
/// ```
///
/// And there is no other way: neither the lanes nor their iterators can be reached before.
///
/// ```compile_fail,E0599
/// # use quorate_kernel::{Effects, Process, Protocol, RecordOf};
/// fn leave<P: Protocol>(effects: &mut Effects<P>) {
///     for (to, message) in effects.sends() {
///         println!("to {to}: {message:?}");
///     }
/// }
/// ```
///
/// ```compile_fail,E0616
/// # use quorate_kernel::{Effects, Process, Protocol, RecordOf};
/// fn leave<P: Protocol>(effects: &mut Effects<P>) {
///     for (to, message) in effects.sends.drain(..) {
///         println!("to {to}: {message:?}");
///     }
/// }
/// ```
///
/// Nor can what is released be kept until after the next step: it borrows the effects.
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
    pub(crate) timers: Vec<TimerAsk<P::Timer>>,
    pub(crate) outputs: Vec<OutputOf<P>>,
}

impl<P: Protocol> Default for Effects<P> {
    fn default() -> Self {
        Self { records: Vec::new(), sends: Vec::new(), timers: Vec::new(), outputs: Vec::new() }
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
    ) -> Result<Released<'_, P>, E> {
        let stored = write(&self.records);
        self.records.clear();
        if stored.is_err() {
            self.clear();
        }
        stored.map(|()| Released { effects: self })
    }

    /// Forgets everything that was asked for, as a crash does.
    pub fn clear(&mut self) {
        self.records.clear();
        self.sends.clear();
        self.timers.clear();
        self.outputs.clear();
    }
}

/// What may be done now that the records are stored. Dropping it forgets what was not taken.
#[derive(Debug)]
pub struct Released<'a, P: Protocol> {
    effects: &'a mut Effects<P>,
}

impl<P: Protocol> Released<'_, P> {
    /// True if there are timers or outputs too: most steps only send.
    #[inline]
    pub fn more_than_sends(&self) -> bool {
        !self.effects.timers.is_empty() || !self.effects.outputs.is_empty()
    }

    /// True if there are messages to send: many steps only receive.
    #[inline]
    pub fn any_sends(&self) -> bool {
        !self.effects.sends.is_empty()
    }

    /// Messages to send, in order.
    #[inline]
    pub fn sends(&mut self) -> impl Iterator<Item = (Process, P::Message)> + '_ {
        self.effects.sends.drain(..)
    }

    /// Timers to set and cancel, in order.
    pub fn timers(&mut self) -> impl Iterator<Item = TimerAsk<P::Timer>> + '_ {
        self.effects.timers.drain(..)
    }

    /// Outputs to hand out, in order.
    pub fn outputs(&mut self) -> impl Iterator<Item = OutputOf<P>> + '_ {
        self.effects.outputs.drain(..)
    }
}

impl<P: Protocol> Drop for Released<'_, P> {
    #[inline]
    fn drop(&mut self) {
        // Mostly all was taken, or there was nothing.
        if self.any_sends() || self.more_than_sends() {
            self.effects.clear();
        }
    }
}

/// All that a handler may know and ask for. What it asks for is done after the step.
pub struct Context<'a, P: Protocol> {
    /// The process itself.
    pub me: Process,
    /// How many we are, and how many may fail.
    pub group: Group,
    /// The configuration; it never changes.
    pub config: &'a P::Config,
    pub(crate) stable: &'a mut P::Stable,
    pub(crate) effects: &'a mut Effects<P>,
    pub(crate) oracle: &'a mut dyn Oracle,
    pub(crate) margin: &'a Margin,
    pub(crate) first_rule: u32,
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
        oracle: &'a mut dyn Oracle,
        margin: &'a Margin,
    ) -> Self {
        Self { me, group, config, stable, effects, oracle, margin, first_rule: 0 }
    }

    /// What survives a crash, with every record persisted so far in this step.
    pub fn stable(&self) -> &P::Stable {
        self.stable
    }

    /// Changes what survives a crash. Nothing asked for in this step leaves before it is stored.
    #[inline]
    pub fn persist(&mut self, record: RecordOf<P>) {
        self.stable.apply(&record);
        self.effects.records.push(record);
    }

    /// Sends to one process of the group. What it sends to itself it handles next, in order.
    #[inline]
    pub fn send(&mut self, to: Process, message: P::Message) {
        self.effects.sends.push((to, message));
    }

    /// Sends the same to every process, itself included.
    pub fn broadcast(&mut self, message: P::Message) {
        for to in self.group.processes() {
            self.send(to, message.clone());
        }
    }

    /// Asks for `timer` to go off after `ticks`, of which a thousand are a millisecond. If it runs
    /// already, it begins anew.
    pub fn set_timer(&mut self, timer: P::Timer, ticks: u64) {
        self.effects.timers.push(TimerAsk::Set(timer, ticks));
    }

    /// Asks for `timer` not to go off.
    pub fn cancel_timer(&mut self, timer: P::Timer) {
        self.effects.timers.push(TimerAsk::Cancel(timer));
    }

    /// Hands out a result.
    pub fn output(&mut self, output: OutputOf<P>) {
        self.effects.outputs.push(output);
    }

    /// Hands out results that are made from what survives a crash.
    pub fn output_all<'b, I>(&'b mut self, outputs: impl FnOnce(&'b P::Stable) -> I)
    where
        I: IntoIterator<Item = OutputOf<P>>,
    {
        let Self { stable, effects, .. } = self;
        effects.outputs.extend(outputs(stable));
    }

    /// A number below `options`, picked by the engine: the only local randomness.
    ///
    /// # Panics
    /// If `options` is 0, which is a defect of the protocol.
    pub fn choose(&mut self, options: u32) -> u32 {
        assert!(options > 0, "a choice needs at least one option");
        let chosen = self.oracle.choose(options);
        assert!(chosen < options, "the engine chose {chosen} of {options} options");
        chosen
    }

    /// The common coin of one toss.
    pub fn common_coin(&mut self, toss: u64) -> bool {
        self.oracle.common_coin(toss)
    }

    pub(crate) fn margin_ref(&self) -> &'a Margin {
        self.margin
    }

    /// True if this is what is wrong with the protocol in this run: asked where it is wrong.
    #[inline]
    pub fn is_flawed(&self, flaw: Flaw) -> bool {
        self.margin.is_flawed(flaw)
    }

    /// True if what is handed out is judged: if not, what only a judge looks at need not be said.
    #[inline]
    pub fn is_judged(&self) -> bool {
        self.margin.is_judged()
    }

    /// Notes that a rule fired.
    pub fn cite(&self, rule: Cite) {
        self.margin.cite(self.first_rule + u32::from(rule.0));
    }

    /// Notes that an assumption of the model does not hold: a message came later than its bound.
    pub fn broken(&self, what: impl FnOnce() -> String) {
        self.margin.broken(what);
    }

    /// Notes that `liar` is exposed, and by what evidence.
    pub fn expose(&self, liar: Process, evidence: impl FnOnce() -> String) {
        self.margin.note(liar, evidence);
    }

    /// Signs as this process.
    pub fn sign<T: Data>(&self, body: T) -> Signed<T> {
        Pen::of(self.me).sign(body)
    }

    /// Countersigns as this process.
    pub fn countersign<T: Data>(&self, signed: &Signed<T>) -> Signed<T> {
        Pen::of(self.me).countersign(signed)
    }
}

/// What a traitor has at hand outside the synchronous model.
#[derive(Debug)]
pub struct Turncoat<'a, P: Protocol> {
    /// The traitor that speaks.
    pub me: Process,
    /// How many we are.
    pub group: Group,
    /// The configuration; it never changes.
    pub config: &'a P::Config,
    /// For a word in place of another, what the honest machine's state would be, had it received
    /// what the traitor received. Out of turn, the state of the process that is lied to: the
    /// adversary sees everything, and times its words by it.
    pub state: &'a P,
    /// The last round that anybody can enter; a word about later ones matters to nobody.
    /// The search knows it and a run that is made again does not, so that words about later rounds
    /// must come after all others: a word is told by its reading.
    pub last: u32,
    /// The pens of all traitors, who share what they know.
    pub pens: &'a [Pen],
    /// Everything that a traitor has been sent. Kept for signed protocols only.
    pub seen: &'a [P::Message],
}

impl<P: Protocol> Clone for Turncoat<'_, P> {
    fn clone(&self) -> Self {
        *self
    }
}

impl<P: Protocol> Copy for Turncoat<'_, P> {}
