//! The handlers of an anonymous protocol, and all that they can do.

use alloc::collections::BTreeMap;
use alloc::string::String;
use alloc::vec::Vec;
use core::fmt::{self, Debug};

use quorate_kernel::{
    Ballot, Bits, Context, Cost, Data, Description, Epoch, Fields, Figure, Group, Message,
    Mutation, Problem, Process, ProcessSet, Reflect, Renamed, Request, RuleId, Setup, Stable,
    Value,
};

use super::dialogue::{self, Followed};
use super::first_ballot::First;
use super::machine::{Applied, Audience, Commit, Handle, Party};
use super::names::Name;
use super::patterns::ballot_of;
use super::problem::VotingProblem;
use crate::formula::Threshold;

/// The protocol that runs the handlers `H`.
#[derive(Clone, Data)]
#[data(except(Fields, Ord, Coded, Message))]
pub struct Voting<H, Tally = <H as VotingHandlers>::Tally> {
    pub(super) handlers: H,
    /// The sets of voters that are not empty. The handlers cannot reach this field.
    pub(super) voters: BTreeMap<Tally, ProcessSet>,
}

/// One process of a consensus protocol or of a replicated log, or one part of the former, that
/// never learns a number of a process or a size.
///
/// The items mean what they do in [`Protocol`](quorate_kernel::Protocol).
#[allow(unused_variables)]
pub trait VotingHandlers: Data + Bits + Fields + Reflect {
    /// The problem that is solved.
    type Problem: VotingProblem<Self::Stable>;
    /// The messages that processes exchange.
    type Message: Message;
    /// The configuration, which is the same for all sizes. Any type but [`Setup`] needs
    /// [`VotingHandlers::configure`].
    type Config: Data;
    /// The timer identifier; `()` if there is at most one timer.
    type Timer: Data + Ord + Reflect + Renamed;
    /// The stable storage, which survives a crash.
    type Stable: Stable;
    /// The names of the sets of [`Voters`]: `()` for one set, and [`NoVoters`](super::NoVoters)
    /// for none.
    type Tally: Data + Ord + Bits + Reflect;

    /// Whether the handlers behave identically when every ballot is raised by a multiple of n.
    const ROUND_INVARIANT: bool = false;

    /// Whether [`VotingHandlers::is_obsolete`] is implemented.
    const HAS_OBSOLETE_MESSAGES: bool = false;

    /// Creates the state at first boot and after every restart. All sets of voters are empty.
    fn start(cx: &mut VotingContext<'_, Self>) -> Self;

    /// Handles a proposal, or a write to the log.
    fn on_input(&mut self, input: Value, cx: &mut VotingContext<'_, Self>) {}

    /// Handles any other request, such as a read. If the settings
    /// [are anonymous](VotingHandlers::is_anonymous), those are dropped, and so is a write of a
    /// value outside the domain.
    fn on_request(&mut self, request: InputOf<Self>, cx: &mut VotingContext<'_, Self>) {}

    /// Handles a message from any process, possibly this one.
    fn on_message(&mut self, message: Self::Message, cx: &mut VotingContext<'_, Self>);

    /// Handles the expiry of a timer.
    fn on_timer(&mut self, timer: Self::Timer, cx: &mut VotingContext<'_, Self>) {}

    /// Returns true if this process will ignore the message in every future state. Only searches
    /// ask that, so it may look at real data.
    fn is_obsolete(&self, from: Name, message: &Self::Message) -> bool {
        false
    }

    /// Returns the protocol's name, source, system model, claims and rules.
    fn describe() -> Description {
        Description::of::<Self>()
    }

    /// Returns false for settings that need the real group, or requests other than proposals. No
    /// proof for all sizes covers those. The setup has one process, whatever the real group is.
    fn is_anonymous(setup: &Setup) -> bool {
        true
    }

    /// Builds the configuration. If its settings are anonymous, the setup has one process.
    ///
    /// # Errors
    /// A sentence that says which setting is invalid and what would be valid.
    fn configure(setup: &Setup) -> Result<Self::Config, String> {
        setup.standard(Self::describe().parameters)
    }

    /// Returns the requests of a run of a replicated log, in the real group. By default there are
    /// none. In consensus, each process gets its input at the start.
    fn requests(
        setup: &Setup,
        config: &Self::Config,
        inputs: &[Option<Value>],
    ) -> Vec<Request<InputOf<Self>>> {
        Vec::new()
    }

    /// Returns the stable storage of each process before its first boot, if a run of a replicated
    /// log begins with the [special](VotingContext::is_special) process as the leader of a
    /// term or a ballot.
    fn first_storage(leader: Name, first: First) -> Option<Self::Stable> {
        None
    }

    /// Returns a statement that explains a proof for all ballots in one group, if there is one.
    fn lemma(config: &Self::Config) -> Option<&'static str> {
        None
    }

    /// Returns true if that [lemma](quorate_kernel::Lemma) holds for these processes.
    fn keeps_lemma(config: &Self::Config, processes: &[(&Self, &Self::Stable)]) -> bool {
        true
    }

    /// Returns the current ballot, for search bounds and diagrams.
    fn ballot(&self) -> Ballot {
        Ballot::default()
    }

    /// Returns the time after the last fault within which all processes decide, in ticks.
    fn recovery_ticks(group: Group, config: &Self::Config) -> u64 {
        Setup::RECOVERY_TICKS
    }

    /// Returns the exact cost of a run without failures and with all delays equal, if it is known.
    /// `special_input` is the input of the [special](VotingContext::is_special) process.
    fn cost(group: Group, config: &Self::Config, special_input: Option<Value>) -> Option<Cost> {
        None
    }
}

/// Returns true if each run begins with a leader. Proofs and runs must agree on that.
pub(super) fn has_first_leader<H: VotingHandlers>() -> bool {
    H::first_storage(Name::default(), First::in_proof(ballot_of(1))).is_some()
}

pub(super) type RecordOf<H> = <<H as VotingHandlers>::Stable as Stable>::Record;
pub(super) type InputOf<H> = <<H as VotingHandlers>::Problem as Problem>::Input;
pub(super) type OutputOf<H> = <<H as VotingHandlers>::Problem as Problem>::Output;

/// What a handler reports of its log in a proof.
pub(super) enum LogEffect {
    /// It leads a term, with this chain if the proof follows chains.
    Lead(u64, Option<Handle>),
    Commit(Commit),
    Applied(Applied),
}

/// What a handler does with a timer in a proof.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum TimerUse {
    Set,
    Cancel,
    /// It sets one of the timers that differ only in a name.
    SetOne,
    /// It cancels some of those.
    CancelSome,
}

/// What carries out the calls of a handler: an engine in a real group, or else the prover.
pub(super) trait Host<H: VotingHandlers> {
    fn stable(&self) -> &H::Stable;
    fn persist(&mut self, record: RecordOf<H>);
    fn send(&mut self, audience: Audience, message: H::Message);
    fn handle_next(&mut self, message: H::Message);
    /// With a `backoff`, the timer runs for at least so many intervals of `ticks`.
    fn set_timer(&mut self, timer: H::Timer, ticks: u64, backoff: Option<u64>);
    fn cancel_timer(&mut self, timer: H::Timer);
    fn output(&mut self, output: OutputOf<H>);
    /// Makes an output about the log, which the monitors must have heard of before.
    fn report(&mut self, output: OutputOf<H>);
    fn ballot_above(&mut self, above: Ballot) -> Ballot;
    fn epoch_above(&mut self, above: Epoch) -> Epoch;
    fn choose(&mut self, options: u32) -> u32;
    fn is_special(&mut self) -> bool;
    fn name(&self, party: Party) -> Name;
    fn special(&self) -> Name;
    fn leader_of(&mut self, epoch: Epoch) -> Name;

    // The first three are for a real group, and the last two are for the prover.
    fn group(&self) -> Group;
    fn send_to(&mut self, receiver: Process, message: H::Message);
    fn with_context(&mut self, code: &mut dyn FnMut(&mut Context<'_, Voting<H>>));
    fn note(&mut self, effect: LogEffect);
    fn note_timer(&mut self, timer: H::Timer, used: TimerUse);

    fn add_sender(&mut self, tally: &H::Tally) -> bool;
    fn has_reached(&mut self, tally: &H::Tally, threshold: &Threshold) -> bool;
    /// Empties one set of voters, or all.
    fn clear(&mut self, tally: Option<&H::Tally>);

    fn has_mutation(&self, mutation: Mutation) -> bool;
    fn is_monitored(&self) -> bool;
    fn cite(&self, rule: RuleId);
    fn draw(&self, name: &'static str, figure: &dyn Fn() -> Figure);
    fn draw_voters(&self, tally: &H::Tally, threshold: &Threshold, caption: &dyn Fn() -> String);
}

/// What an anonymous handler has in place of a [`Context`](quorate_kernel::Context). It has no
/// group, and no number of a process:
///
/// ```compile_fail,E0609
/// # use quorate_threshold::voting::{VotingContext, VotingHandlers};
/// fn size<H: VotingHandlers>(cx: &VotingContext<'_, H>) -> u16 {
///     cx.group.n
/// }
/// ```
pub struct VotingContext<'a, H: VotingHandlers> {
    /// The protocol's configuration, which is constant during a run.
    pub config: &'a H::Config,
    pub(super) host: &'a mut dyn Host<H>,
    pub(super) has_sender: bool,
}

impl<H: VotingHandlers> Debug for VotingContext<'_, H> {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.write_str("VotingContext")
    }
}

impl<H: VotingHandlers> VotingContext<'_, H> {
    /// Returns the set of voters with this name. It is volatile, and empty at first.
    pub fn voters(&mut self, tally: H::Tally) -> Voters<'_, H> {
        Voters { host: self.host, tally, has_sender: self.has_sender }
    }

    /// Empties every set of voters.
    pub fn clear_all_voters(&mut self) {
        self.host.clear(None);
    }

    /// Sends a message to the sender of the one that is being handled.
    ///
    /// # Panics
    /// Outside of [`on_message`](VotingHandlers::on_message).
    pub fn reply(&mut self, message: H::Message) {
        assert!(self.has_sender, "only on_message can reply");
        self.host.send(Audience::Sender, message);
    }

    /// Sends a message to every process, including this one.
    pub fn broadcast(&mut self, message: H::Message) {
        self.host.send(Audience::All, message);
    }

    /// Sends a message to every other process.
    pub fn send_to_others(&mut self, message: H::Message) {
        self.host.send(Audience::Others, message);
    }

    /// Returns the stable storage, including the records persisted so far in this step.
    pub fn stable(&self) -> &H::Stable {
        self.host.stable()
    }

    /// Writes a record to stable storage, before any other effect of this step is released.
    pub fn persist(&mut self, record: RecordOf<H>) {
        // The monitors hear only of the changes of a log that this context makes.
        let log = |cx: &Self| H::Problem::log(cx.stable()).map(|log| log.symbol);
        let before = dialogue::follows(Followed::Chains).then(|| log(self));
        self.host.persist(record);
        if before.is_some_and(|before| before != log(self)) {
            dialogue::refuse("a record changes the log; use append or splice".into());
        }
    }

    /// Sets `timer` to fire after `ticks` (1,000 per millisecond).
    pub fn set_timer(&mut self, timer: H::Timer, ticks: u64) {
        self.host.set_timer(timer, ticks, None);
    }

    /// Sets `timer` to fire after 1 to 2n intervals of `ticks`, at random. So one process in the
    /// end has a whole interval to itself.
    pub fn set_timer_with_backoff(&mut self, timer: H::Timer, ticks: u64) {
        self.set_timer_with_backoff_from(timer, 1, ticks);
    }

    /// Does the same with 2n numbers of intervals that begin with `least`.
    pub fn set_timer_with_backoff_from(&mut self, timer: H::Timer, least: u64, ticks: u64) {
        self.host.set_timer(timer, ticks, Some(least));
    }

    /// Cancels `timer` if it is running.
    pub fn cancel_timer(&mut self, timer: H::Timer) {
        self.host.cancel_timer(timer);
    }

    /// Emits an output, such as a decision. With a log, a proof refuses a step that calls this.
    pub fn output(&mut self, output: OutputOf<H>) {
        self.host.output(output);
    }

    /// Returns a ballot of this process that is larger than `above`. No other process can get it.
    pub fn ballot_above(&mut self, above: Ballot) -> Ballot {
        self.host.ballot_above(above)
    }

    /// Returns an epoch that is larger than `above`. Other processes can get it too.
    pub fn epoch_above(&mut self, above: Epoch) -> Epoch {
        self.host.epoch_above(above)
    }

    /// Returns a random number in `0..options`.
    ///
    /// # Panics
    /// If `options` is 0.
    pub fn choose(&mut self, options: u32) -> u32 {
        assert!(options > 0, "a choice needs at least one option");
        self.host.choose(options)
    }

    /// Returns true at the distinguished process, such as the first leader. A proof for all sizes
    /// covers both answers in every step, except before the first record of a process that has a
    /// [first storage](VotingHandlers::first_storage).
    pub fn is_special(&mut self) -> bool {
        self.host.is_special()
    }

    /// Returns true if the deliberate bug `mutation` is switched on in this run.
    pub fn has_mutation(&self, mutation: Mutation) -> bool {
        self.host.has_mutation(mutation)
    }

    /// Returns true if outputs are checked against requirements.
    pub fn is_monitored(&self) -> bool {
        self.host.is_monitored()
    }

    /// Records that a numbered rule of the protocol fired in this step.
    pub fn cite(&self, rule: RuleId) {
        self.host.cite(rule);
    }

    /// Shows a figure in pictures of this process. It is made only if the run is recorded.
    pub fn draw(&self, name: &'static str, figure: impl Fn() -> Figure) {
        self.host.draw(name, &figure);
    }
}

/// A set of processes that a handler can count in, but cannot look into.
///
/// A handler can empty it, add the sender, and ask whether it has reached a [`Threshold`]. In a run
/// it is a set of processes, which is kept beside the state.
///
/// ```
/// # use quorate_threshold::Threshold;
/// # use quorate_threshold::voting::{VotingContext, VotingHandlers};
/// fn has_quorum<H: VotingHandlers<Tally = ()>>(cx: &mut VotingContext<'_, H>) -> bool {
///     let mut voters = cx.voters(());
///     voters.add_sender() && voters.has_reached(&Threshold::majority())
/// }
/// ```
///
/// A handler cannot copy the set, compare it, read its size, or keep it in its state:
///
/// ```compile_fail,E0599
/// # use quorate_threshold::voting::{Voters, VotingHandlers};
/// fn copy<H: VotingHandlers>(voters: Voters<'_, H>) {
///     let _ = voters.clone();
/// }
/// ```
///
/// ```compile_fail,E0369
/// # use quorate_threshold::voting::{Voters, VotingHandlers};
/// fn has_grown<H: VotingHandlers>(before: Voters<'_, H>, after: Voters<'_, H>) -> bool {
///     before != after
/// }
/// ```
///
/// ```compile_fail,E0599
/// # use quorate_threshold::voting::{Voters, VotingHandlers};
/// fn size<H: VotingHandlers>(voters: Voters<'_, H>) -> usize {
///     voters.len()
/// }
/// ```
///
/// ```compile_fail
/// # use quorate_threshold::voting::{Voters, VotingContext, VotingHandlers};
/// fn keep<H: VotingHandlers<Tally = ()>>(cx: &mut VotingContext<'_, H>) -> Voters<'static, H> {
///     cx.voters(())
/// }
/// ```
pub struct Voters<'a, H: VotingHandlers> {
    host: &'a mut dyn Host<H>,
    tally: H::Tally,
    has_sender: bool,
}

impl<H: VotingHandlers> Debug for Voters<'_, H> {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.write_str("Voters")
    }
}

impl<H: VotingHandlers> Voters<'_, H> {
    /// Adds the sender of the message that is being handled. Returns false if the set had it.
    ///
    /// # Panics
    /// Outside of [`on_message`](VotingHandlers::on_message).
    pub fn add_sender(&mut self) -> bool {
        assert!(self.has_sender, "only on_message has a sender to add");
        self.host.add_sender(&self.tally)
    }

    /// Returns true if the set has at least so many processes.
    pub fn has_reached(&mut self, threshold: &Threshold) -> bool {
        self.host.has_reached(&self.tally, threshold)
    }

    /// Empties the set.
    pub fn clear(&mut self) {
        self.host.clear(Some(&self.tally));
    }

    /// Shows the set in pictures of this process, with the number of voters that it needs.
    pub fn draw(&self, threshold: &Threshold, caption: impl Fn() -> String) {
        self.host.draw_voters(&self.tally, threshold, &caption);
    }
}
