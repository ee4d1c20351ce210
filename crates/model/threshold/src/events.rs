//! The handlers of an event-driven protocol that only counts its messages.

use alloc::collections::BTreeSet;
use alloc::string::String;
use alloc::vec::Vec;
use core::cell::RefCell;
use core::mem::discriminant;
use core::ops::Deref;

use quorate_kernel::{
    Bits, Context, Data, Description, Domain, Field, Fields, Message, Process, Protocol, Reflect,
    Stable, Value,
};

use crate::automaton::Recipients;
use crate::config::Config;
use crate::count::Count;
use crate::scope::Scope;

/// One process of a protocol with finitely many states and messages, in which all processes but
/// one, the leader, are alike. The leader is the coordinator, or the sender of a multicast.
///
/// A handler does not learn who sent a message, only how many processes have sent it.
#[allow(unused_variables)]
pub trait ThresholdHandlers: Data + Ord + Default + Bits + Fields + Reflect {
    /// The messages that processes exchange.
    type Message: Message;

    /// The stable storage, which survives a crash; `()` if there is none.
    type Stable: Stable + Ord;

    /// The names that the handlers pass to [`Scope::threshold`].
    const THRESHOLDS: &'static [&'static str] = &[];

    /// Whether [`ThresholdHandlers::ignores`] ever returns true.
    const HAS_OBSOLETE_MESSAGES: bool = false;

    /// Returns all messages: those that correct processes send, and a representative of every
    /// other class that the handlers can tell apart. A traitor sends any of them.
    fn messages(domain: Domain) -> Vec<Self::Message>;

    /// Returns true if the message is dropped unless the leader sent it.
    fn is_leader_only(message: &Self::Message) -> bool {
        false
    }

    /// Returns true if the senders of this message are counted in this state. Of the counted
    /// messages of one sender and enum variant, all but the first are dropped.
    fn counts(&self, message: &Self::Message) -> bool {
        false
    }

    /// Returns true if the message has no effect in this or any later state. See
    /// [`Protocol::is_obsolete`].
    fn ignores(&self, message: &Self::Message) -> bool {
        false
    }

    /// Handles the first boot and every restart, in the default state. It is not called for the
    /// instance of a multicast.
    fn on_start(&mut self, cx: &mut EventContext<'_, Self>) {}

    /// Handles a proposal, a vote, or the payload of a multicast.
    fn on_input(&mut self, input: Value, cx: &mut EventContext<'_, Self>);

    /// Handles a message, which has already been counted.
    fn on_message(&mut self, message: Self::Message, cx: &mut EventContext<'_, Self>);

    /// Handles the expiry of the timer.
    fn on_timer(&mut self, cx: &mut EventContext<'_, Self>) {}

    /// Returns the protocol's name, source, system model, claims and rules.
    fn describe() -> Description {
        Description::of::<Self>()
    }

    /// Checks that the protocol can run on these values.
    ///
    /// # Errors
    /// A sentence that says which values would be valid.
    fn check_domain(domain: Domain) -> Result<(), String> {
        Ok(())
    }
}

/// An effect of a step of the handlers `T`.
pub enum Effect<T: ThresholdHandlers> {
    /// A message is sent.
    Send(Recipients, T::Message),
    /// A value is decided or delivered.
    Output(Value),
    /// The timer is set to fire after this many ticks, or cancelled.
    Timer(Option<u64>),
    /// A record is written to stable storage.
    Persist(<T::Stable as Stable>::Record),
}

/// A handler's interface to the engine. It dereferences to its [`Scope`].
pub struct EventContext<'a, T: ThresholdHandlers> {
    pub(crate) scope: Scope<'a>,
    pub(crate) is_leader: bool,
    pub(crate) count: &'a dyn Fn(&T::Message) -> Count<'a>,
    pub(crate) stable: T::Stable,
    pub(crate) effects: Vec<Effect<T>>,
}

impl<'a, T: ThresholdHandlers> Deref for EventContext<'a, T> {
    type Target = Scope<'a>;

    fn deref(&self) -> &Scope<'a> {
        &self.scope
    }
}

impl<'a, T: ThresholdHandlers> EventContext<'a, T> {
    /// Returns true at the leader.
    pub fn is_leader(&self) -> bool {
        self.is_leader
    }

    /// Returns the number of processes from which `message` has come. It is 0 unless the process
    /// [counted](ThresholdHandlers::counts) the message when this step began.
    pub fn count(&self, message: &T::Message) -> Count<'a> {
        (self.count)(message)
    }

    /// Sends a message.
    pub fn send(&mut self, to: Recipients, message: T::Message) {
        self.effects.push(Effect::Send(to, message));
    }

    /// Decides or delivers a value.
    pub fn output(&mut self, value: Value) {
        self.effects.push(Effect::Output(value));
    }

    /// Sets the timer to fire after `ticks` (1,000 per millisecond).
    pub fn set_timer(&mut self, ticks: u64) {
        self.effects.push(Effect::Timer(Some(ticks)));
    }

    /// Cancels the timer if it is running.
    pub fn cancel_timer(&mut self) {
        self.effects.push(Effect::Timer(None));
    }

    /// Returns the stable storage, including the records persisted so far in this step.
    pub fn stable(&self) -> &T::Stable {
        &self.stable
    }

    /// Writes a record to stable storage, before any other effect of this step takes place.
    pub fn persist(&mut self, record: <T::Stable as Stable>::Record) {
        self.stable.apply(&record);
        self.effects.push(Effect::Persist(record));
    }
}

/// The handlers `T` together with the messages that they count: one run of the protocol at one
/// process.
#[derive(Clone, Data)]
#[data(except(Fields, Message))]
pub struct Instance<T: ThresholdHandlers> {
    state: T,
    received: BTreeSet<(Process, T::Message)>,
}

impl<T: ThresholdHandlers> Default for Instance<T> {
    fn default() -> Self {
        Self { state: T::default(), received: BTreeSet::new() }
    }
}

impl<T: ThresholdHandlers> Fields for Instance<T> {
    fn fields(&self, each: &mut dyn FnMut(&'static str, &dyn Field)) {
        self.state.fields(each);
        each("received", &self.received);
    }
}

impl<T: ThresholdHandlers> Instance<T> {
    fn has_counted(&self, from: Process, message: &T::Message) -> bool {
        let is_like = |known: &T::Message| discriminant(known) == discriminant(message);
        self.state.counts(message)
            && self.received.iter().any(|received| received.0 == from && is_like(&received.1))
    }

    /// Returns true if the message has no effect now or later.
    pub fn ignores(&self, from: Process, message: &T::Message) -> bool {
        self.state.ignores(message) || self.has_counted(from, message)
    }

    /// Counts a message. Returns false if it is dropped, so that it must not be handled.
    pub fn accept(&mut self, from: Process, leader: Process, message: &T::Message) -> bool {
        if T::is_leader_only(message) && from != leader || self.has_counted(from, message) {
            return false;
        }
        if self.state.counts(message) {
            self.received.insert((from, message.clone()));
        }
        true
    }

    /// Runs a handler in a step of `P`, and returns its effects, which the caller must carry out.
    pub fn handle<P: Protocol<Stable = T::Stable>>(
        &mut self,
        leader: Process,
        config: &Config,
        cx: &mut Context<'_, P>,
        handler: impl FnOnce(&mut T, &mut EventContext<'_, T>),
    ) -> Vec<Effect<T>> {
        let Self { state, received } = self;
        let (group, is_leader, stable) = (cx.group, cx.me == leader, cx.stable().clone());
        let count = |message: &T::Message| {
            Count::of(received.iter().filter(|(_, known)| known == message).count() as u32)
        };
        let host = RefCell::new(cx);
        let scope = Scope::new(group, config, &host);
        let mut cx = EventContext { scope, is_leader, count: &count, stable, effects: Vec::new() };
        handler(state, &mut cx);
        let effects = cx.effects;
        // Votes that no longer count are dropped, so that equivalent states are equal.
        received.retain(|(_, message)| state.counts(message));
        effects
    }
}

impl Recipients {
    /// Sends `message` to these processes. `sender` has sent the message that is being handled.
    pub fn send<P: Protocol>(
        self,
        message: P::Message,
        leader: Process,
        sender: Option<Process>,
        cx: &mut Context<'_, P>,
    ) {
        match self {
            Self::All => cx.broadcast(message),
            Self::Others => cx.group.others(cx.me).for_each(|to| cx.send(to, message.clone())),
            Self::Me => cx.send(cx.me, message),
            Self::Leader => cx.send(leader, message),
            Self::Sender => sender.into_iter().for_each(|to| cx.send(to, message.clone())),
        }
    }
}
