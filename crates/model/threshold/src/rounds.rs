//! The handlers of a consensus protocol in rounds that only counts its messages.

use alloc::string::String;
use core::ops::Deref;

use quorate_kernel::{
    Bits, Cost, Data, Description, Domain, Fields, Group, LieSpace, Message, Reflect, Setup,
    TailProbability, Value,
};

use crate::automaton::Schedule;
use crate::config::Config;
use crate::count::Count;
use crate::scope::Scope;
use crate::tally::Tally;

/// One process of a consensus protocol in which every round is: send one message to all, and count
/// what comes. [`Synchronous<Self>`](crate::Synchronous) is the protocol that the engines run.
///
/// ```
/// use quorate_kernel::{Data, Domain, LieSpace, Value};
/// use quorate_threshold::automaton::Schedule;
/// use quorate_threshold::{RoundView, Scope, ThresholdRounds};
///
/// /// Floods the smallest known value for f + 1 rounds.
/// #[derive(Clone, Data)]
/// struct Smallest(Value);
///
/// impl ThresholdRounds for Smallest {
///     type Message = Value;
///     const SCHEDULE: Schedule = Schedule::phases_of(1);
///
///     fn messages(_: u16, domain: Domain) -> LieSpace<'static, Value> {
///         LieSpace::one_of(domain.values().collect())
///     }
///
///     fn start(input: Option<Value>) -> Self {
///         Self(input.unwrap_or(Value::DEFAULT))
///     }
///
///     fn send(&self, _: u16, _: &Scope<'_>) -> Option<Value> {
///         Some(self.0)
///     }
///
///     fn receive(&mut self, _: u16, view: &RoundView<'_, Value>) -> Option<Value> {
///         self.0 = *view.tally(|value| Some(*value)).keys().next()?;
///         (view.round >= view.last).then_some(self.0)
///     }
/// }
/// ```
#[allow(unused_variables)]
pub trait ThresholdRounds: Data + Ord + Bits + Fields + Reflect {
    /// The messages that processes exchange.
    type Message: Message;

    /// The order of the rounds. The handlers get the number of a step in it.
    const SCHEDULE: Schedule;

    /// The names that the handlers pass to [`Scope::threshold`].
    const THRESHOLDS: &'static [&'static str] = &[];

    /// Returns the number of phases of a synchronous run, without comparing counts.
    fn phases<'a>(n: Count<'a>, f: Count<'a>) -> Count<'a> {
        f + 1
    }

    /// Returns all messages of a step: those that correct processes send, and a representative of
    /// every other class that `receive` can tell apart. A traitor sends any of them, or nothing.
    fn messages(step: u16, domain: Domain) -> LieSpace<'static, Self::Message>;

    /// Creates the initial state. `input` is `None` at a process that proposes nothing.
    fn start(input: Option<Value>) -> Self;

    /// Returns the message for all processes, without comparing counts. In the king's round only
    /// the king is asked.
    fn send(&self, step: u16, scope: &Scope<'_>) -> Option<Self::Message>;

    /// Counts the messages of a round. Returns the decision, if the process decides.
    fn receive(&mut self, step: u16, view: &RoundView<'_, Self::Message>) -> Option<Value>;

    /// Returns true if f + 1 kings take turns, and false if the first reigns in every phase.
    fn rotates_king(scope: &Scope<'_>) -> bool {
        true
    }

    /// Returns the protocol's name, source, fault model, claims and rules.
    fn describe() -> Description {
        Description::of::<Self>()
    }

    /// Checks that the protocol can agree on these values.
    ///
    /// # Errors
    /// A sentence that says which values would be valid.
    fn check_domain(domain: Domain) -> Result<(), String> {
        Ok(())
    }

    /// The exact cost of a run without failures, with these inputs; `None` if there is no formula.
    fn cost(group: Group, config: &Config, inputs: &[Option<Value>]) -> Option<Cost> {
        None
    }
}

/// What a protocol in rounds needs to run without synchrony, as
/// [`Asynchronous<Self>`](crate::Asynchronous).
///
/// Its schedule has neither a prologue nor a king, and it sends a message in every step.
#[allow(unused_variables)]
pub trait AsynchronousRounds: ThresholdRounds {
    /// The number of phases beyond the current one for which messages are buffered.
    const PHASES_AHEAD_MAX: u32 = u32::MAX;

    /// True if the handlers ignore the number of the round. See
    /// [`Protocol::ROUND_INVARIANT`](quorate_kernel::Protocol::ROUND_INVARIANT).
    const ROUND_INVARIANT: bool = false;

    /// Returns the step to which a message belongs, or `None` if it is invalid for these values.
    fn step_of(message: &Self::Message, domain: Domain) -> Option<u16>;

    /// Returns true if a process adopts a decision that `announcers` processes have announced.
    fn believes<'a>(announcers: Count<'a>, scope: &Scope<'a>) -> bool {
        announcers > scope.f
    }

    /// Returns the vote in `step` for which an announcement of `decision` stands, if its sender's
    /// own vote has not come.
    fn implied_vote(step: u16, decision: Value, scope: &Scope<'_>) -> Option<Self::Message>;

    /// Returns true if a process that decides tells the others.
    fn announces(scope: &Scope<'_>) -> bool {
        true
    }

    /// See [`Protocol::recovery_ticks`](quorate_kernel::Protocol::recovery_ticks).
    fn recovery_ticks(group: Group, config: &Config) -> u64 {
        Setup::RECOVERY_TICKS
    }

    /// See [`Protocol::tail`](quorate_kernel::Protocol::tail).
    fn tail(group: Group, inputs: &[Option<Value>], round: u32) -> Option<TailProbability> {
        None
    }
}

/// Builds the configuration of `T`.
pub(crate) fn configure<T: ThresholdRounds>(setup: &Setup) -> Result<Config, String> {
    let Schedule { prologue, phase, king } = T::SCHEDULE;
    if phase == 0 || king.is_some_and(|king| king < prologue || king - prologue >= phase) {
        return Err("a phase needs at least one round, and the king's round lies in it".into());
    }
    let config = Config::new(setup, T::describe().parameters, T::THRESHOLDS, &[])?;
    T::check_domain(setup.domain).map(|()| config)
}

/// What a process knows at the end of a round. It dereferences to its [`Scope`].
pub struct RoundView<'a, M> {
    /// The number of this round, from 1.
    pub round: Count<'a>,
    /// The round after which the run ends. In an asynchronous run it is always the next.
    pub last: Count<'a>,
    pub(crate) scope: Scope<'a>,
    /// 1 at the king in the king's round, and otherwise 0.
    pub(crate) is_king: Count<'a>,
    pub(crate) received: Tally<'a, &'a M>,
    /// The number of the common coin of this phase.
    pub(crate) toss: u64,
}

impl<'a, M> Deref for RoundView<'a, M> {
    type Target = Scope<'a>;

    fn deref(&self) -> &Scope<'a> {
        &self.scope
    }
}

impl<'a, M: Ord> RoundView<'a, M> {
    /// Counts the messages of this round by the keys that `keys` finds in each: usually `Some` of
    /// one value, or `None` for a message that does not count. In the king's round, only the
    /// king's message is there. `keys` must have no side effects: a proof calls it for every
    /// message that may come.
    #[inline]
    pub fn tally<K: Ord, I>(&self, keys: impl Fn(&'a M) -> I) -> Tally<'a, K>
    where
        I: IntoIterator<Item = K>,
    {
        let votes = self.received.entries().iter();
        Tally::new(
            votes.flat_map(|(message, count)| keys(message).into_iter().map(|key| (key, *count))),
        )
    }

    /// Returns true at the king in the king's round.
    pub fn is_king(&self) -> bool {
        self.is_king > 0
    }

    /// Tosses a local coin.
    ///
    /// # Panics
    /// In synchronous rounds, which have no randomness.
    pub fn coin(&self) -> bool {
        self.host.coin(None)
    }

    /// Returns the coin of this phase, which is the same at every process.
    ///
    /// # Panics
    /// In synchronous rounds, which have no randomness.
    pub fn common_coin(&self) -> bool {
        self.host.coin(Some(self.toss))
    }

    /// Returns the view of a sub-protocol that has `scope`, begins after `rounds` rounds, and gets
    /// the messages that `unwrap` selects.
    pub fn part<N: Ord>(
        &self,
        scope: Scope<'a>,
        rounds: u16,
        unwrap: impl Fn(&'a M) -> Option<&'a N>,
    ) -> RoundView<'a, N> {
        let (round, last) = (self.round - u32::from(rounds), self.last - u32::from(rounds));
        let (received, is_king, toss) = (self.tally(unwrap), self.is_king, self.toss);
        RoundView { round, last, scope, is_king, received, toss }
    }
}
