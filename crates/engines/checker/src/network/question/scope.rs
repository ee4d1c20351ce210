//! The input of the model checker for message-passing protocols: the fault model, bounds, initial
//! configurations and requirements.

use quorate_kernel::any::is_no_panic;
use quorate_kernel::{
    Group, InputOf, Links, Mutation, OWN_MESSAGES_MAX, Process, ProcessSet, Protocol, Requirement,
};
use quorate_simulator::semantics::{BitFlipProtection, Roles};

use super::fairness::Fairness;
use crate::inputs_and_results::SearchBudget;

/// The system model, bounds and reductions for model-checking a message-passing protocol. A verdict
/// reports all of the bounds.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct SearchScope {
    /// The delivery guarantee of the links.
    pub links: Links,
    /// True if a link delivers in the order of sending.
    pub fifo: bool,
    /// True if a sent message can be delivered any number of times or never. This captures all
    /// behaviours of lossy links in far fewer states than counting copies would.
    pub duplicates: bool,
    /// The most messages to itself that a process handles within one step.
    pub own_messages_max: usize,
    /// True if a message that would have no effect stays in flight until it would have one
    /// (selective receive). Ignored on FIFO links.
    pub selective_receive: bool,
    /// True for partial synchrony: after GST no process crashes, no bit flips, no message is lost,
    /// and messages are faster than timers. Liveness is then required only after GST.
    pub has_gst: bool,
    /// The maximum number of timeouts before GST; `None` for no bound.
    pub timeouts_max: Option<u8>,
    /// The maximum number of messages that otherwise reliable links lose, at most [`LOSSES_MAX`].
    /// Each loss is an explicit event, after which the message need not arrive.
    pub losses: Option<u8>,
    /// The maximum number of crash steps in a run, or [`ANY`].
    pub crashes: u8,
    /// The maximum number of processes that may stay down forever.
    pub faulty_max: u16,
    /// The maximum number of restarts from stable storage in a run, or [`ANY`].
    pub restarts: u8,
    /// In a saturated search with any number of restarts: how often in a run a request is made
    /// again, although a part of it was stored before a crash; `None` for no bound.
    pub retries: Option<u8>,
    /// In a saturated search: whether a process may take back a step that has stored nothing, while
    /// its messages stay. That gives more runs in fewer states. Its counterexamples are real.
    pub is_widened: bool,
    /// True if a disk may lose its last records in a crash.
    pub lossy_disks: bool,
    /// The maximum number of bit flips in a run, in states, delivered messages and stored records
    /// together.
    pub flips: u8,
    /// The error-detecting or error-correcting codes in use. A process that detects an error in its
    /// state restarts from stable storage; one that detects an error in a record cannot boot.
    pub protection: BitFlipProtection,
    /// The maximum number of messages that traitors send in a run; `None` for no bound.
    pub lies: Option<u16>,
    /// The number of honest copies (twins) that each Byzantine process runs; 0 if such processes
    /// send arbitrary messages instead. [`InitialConfig::requests`] lists the extra copies after
    /// the ordinary processes, grouped by the process that they copy.
    pub twin_copies: u8,
    /// Enables partial-order reduction: deliveries that change only the receiver's volatile state
    /// are deferred until an event depends on them.
    pub reduce_order: bool,
    /// Whether that reduction also chooses which processes move, where nothing fails.
    pub persistent_sets: PersistentSets,
    /// Enables the reductions that keep every verdict, but not the shortest counterexample: crashes
    /// come last, and a caller takes its reply at once (decision 0076). The search sets this
    /// itself, if `reduce_order` is set and it needs neither a checkpoint nor other hosts.
    pub may_lengthen_runs: bool,
    /// False if the problem's observations ignore inputs and outputs, so that their order is free.
    pub observes_inputs_and_outputs: bool,
    /// True if requests of different processes are independent, in both the protocol and the
    /// requirements. With `reduce_order`, each run then has the requests of one process only
    /// (decision 0040).
    pub per_sender: bool,
    /// Enables symmetry reduction over permutations of processes and of values, where the protocol
    /// admits them.
    pub symmetry: bool,
    /// The highest round, ballot or phase that a process may enter, as reported by
    /// [`Protocol::round`]; `None` for no bound.
    pub rounds: Option<u32>,
    /// The fairness assumption for infinite runs; `None` disables the search for them.
    pub fairness: Option<Fairness>,
    /// The maximum number of times that other processes' timers fire after GST while one timer is
    /// pending. This bounds relative process speeds (Dwork, Lynch, Stockmeyer 1988); `None` for no
    /// bound.
    pub timer_ratio: Option<u8>,
    /// True if a timer fires only after all messages from its process have arrived. This explores
    /// fewer runs, but keeps those in which each attempt is received before it is retried.
    pub timers_await_delivery: bool,
    /// The mutation (deliberate bug) enabled in the protocol.
    pub mutation: Mutation,
    /// How the processes of each role fail.
    pub roles: Roles,
    /// What the durations of timers mean.
    pub durations: Durations,
    /// The bound on the delay of a message in a timely network, in ticks.
    pub delay_ticks: u64,
    /// The least delay of a message in a timely network, in ticks. With 0 it takes more than no
    /// time.
    pub least_delay_ticks: u64,
    /// Whether the handlers report which points of their code they run.
    pub covers_code: bool,
    /// How many states a distinct local step counts for, against the limit on states.
    pub step_cost: u64,
    /// The number of steps at which the search stops as at that limit.
    pub depth_max: Option<u32>,
    /// Whether equal neighbours on a FIFO link with duplicates are one message. That keeps safety.
    pub merges_repeats: bool,
}

/// Whether a search follows only the events of some processes in each state (decision 0066).
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum PersistentSets {
    /// It follows those of all.
    Off,
    /// It does if that leaves out enough, and otherwise begins again without.
    Tried,
    /// It does if that leaves out enough, and otherwise stops as at its limit on work.
    Only,
}

/// What the durations of timers mean in a search.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Durations {
    /// Any running timer can fire.
    Ignored,
    /// No timer fires before a shorter one that its process has set no later.
    Ordered,
    /// That, and the network is timely: after GST if there is one, and otherwise always. Such a
    /// search follows no common coin, and needs crashes as steps.
    Exact,
}

/// The most processes of a search in which nothing fails. Any other search has at most 64.
pub const PROCESSES_MAX: u16 = 256;
/// The largest number of processes for which the bound on relative timer speeds is tracked.
pub const TIMER_RATIO_GROUP_MAX: u16 = 8;
/// The largest supported bound on how often other processes' timers may fire after GST while one
/// timer is pending.
pub const TIMER_RATIO_MAX: u8 = 15;

/// The bound on crashes or restarts that stands for any number.
pub const ANY: u8 = u8::MAX;

/// The largest supported bound on the number of lost messages.
pub const LOSSES_MAX: u8 = 63;

/// The round that a process reports once it has left the bounds that its own code sets. Every
/// search cuts off a step into such a state, even if it has no bound on rounds. Random runs go on.
///
/// An interpreter uses it for code whose states never recur (decision 0082).
pub const ROUND_BEYOND_BOUNDS: u32 = 1 << 31;

impl SearchScope {
    /// Returns true if a search may take a step into a state with this round.
    pub(crate) fn admits_round(&self, round: u32) -> bool {
        round <= self.rounds.unwrap_or(ROUND_BEYOND_BOUNDS - 1)
    }

    /// Returns true if a crash is indistinguishable from taking no more steps: no process restarts,
    /// and a crashed process's messages need not arrive.
    pub fn crash_is_silence(&self) -> bool {
        self.restarts == 0 && self.links != Links::Strong && self.durations != Durations::Exact
    }

    /// Returns true if the processes in the bit set `down` may all stay down for ever, once so many
    /// of them have restarted.
    #[inline]
    pub(crate) fn tolerates(&self, down: u64, restarts: u32) -> bool {
        let is_down = |who: Process| down.checked_shr(who.0.into()).unwrap_or(0) & 1 == 1;
        down.count_ones() <= u32::from(self.faulty_max) + restarts
            && self.roles.restarts_needed(is_down).is_some_and(|needed| needed <= restarts)
    }

    /// Returns true if links go on losing messages for ever, so that infinite runs need fair loss.
    pub(crate) fn has_fair_loss(&self) -> bool {
        self.links == Links::Lossy && !self.has_gst
    }

    /// Returns true if a link that loses a message also loses all later ones.
    pub(crate) fn loses_suffixes(&self) -> bool {
        self.fifo && self.links != Links::Lossy && self.restarts == 0 && self.losses.is_none()
    }

    /// Returns search settings with the given links, unordered delivery, and no process faults,
    /// timeouts or reductions.
    pub fn of(links: Links) -> Self {
        Self {
            links,
            fifo: false,
            duplicates: links == Links::Lossy,
            own_messages_max: OWN_MESSAGES_MAX,
            selective_receive: false,
            has_gst: false,
            timeouts_max: Some(0),
            losses: None,
            crashes: 0,
            faulty_max: 0,
            restarts: 0,
            retries: None,
            is_widened: false,
            lossy_disks: false,
            flips: 0,
            protection: BitFlipProtection::default(),
            lies: None,
            twin_copies: 0,
            reduce_order: false,
            persistent_sets: PersistentSets::Off,
            may_lengthen_runs: false,
            observes_inputs_and_outputs: true,
            per_sender: false,
            symmetry: false,
            rounds: None,
            fairness: None,
            timer_ratio: None,
            timers_await_delivery: false,
            mutation: Mutation::None,
            roles: Roles::default(),
            durations: Durations::Ignored,
            delay_ticks: 0,
            least_delay_ticks: 0,
            covers_code: false,
            step_cost: 0,
            depth_max: None,
            merges_repeats: false,
        }
    }
}

/// The client requests of one process: the number issued at the very start, before any delivery,
/// and all of them in order with their run-wide numbers.
pub type RequestQueue<I> = (u16, Vec<(u32, I)>);

/// An initial configuration: the faulty processes and the requests of each process.
#[derive(Clone, Debug)]
pub struct InitialConfig<I> {
    /// The processes that are Byzantine in this initial configuration.
    pub traitors: ProcessSet,
    /// The processes that may crash permanently at any time, modelled without a crash step: they
    /// stop taking steps, and their messages need not arrive.
    pub crash_stop: ProcessSet,
    /// The only sender whose multicasts Byzantine processes may lie about; `None` for all senders.
    pub origin: Option<Process>,
    /// The queue of client requests of each process.
    pub requests: Vec<RequestQueue<I>>,
}

/// A model-checking question for a message-passing protocol: the set of runs, and the requirements
/// to check.
pub struct NetworkQuestion<'a, P: Protocol> {
    /// The number of processes n and the fault threshold f.
    pub group: Group,
    /// The protocol's configuration, which is constant during a run.
    pub config: &'a P::Config,
    /// The system model, bounds and reductions of the search.
    pub scope: SearchScope,
    /// The initial configurations to search from.
    pub initial_configs: Vec<InitialConfig<InputOf<P>>>,
    /// The requirements to check; at most 63.
    pub requirements: Vec<Requirement<P::Problem>>,
    /// The resource limits, such as time and memory, at which the search stops early.
    pub budget: SearchBudget,
    /// If true, states are identified by 128-bit fingerprints instead of 64-bit ones.
    pub wide_fingerprints: bool,
}

impl<P: Protocol> NetworkQuestion<'_, P> {
    /// Returns the same question with another scope and budget.
    pub(crate) fn with(&self, scope: SearchScope, budget: SearchBudget) -> Self {
        let initial_configs = self.initial_configs.clone();
        let requirements = self.requirements.clone();
        Self { scope, budget, initial_configs, requirements, ..*self }
    }

    /// Returns a bit set with only the requirement that no handler panics, which is checked without
    /// being requested; 0 if it is absent.
    pub(crate) fn implicit_requirements(&self) -> u64 {
        self.requirements.iter().position(|one| is_no_panic(one.name)).map_or(0, |at| 1 << at)
    }
}

impl<P: Protocol> std::fmt::Debug for NetworkQuestion<'_, P> {
    fn fmt(&self, out: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        out.debug_struct("NetworkQuestion")
            .field("group", &self.group)
            .field("scope", &self.scope)
            .finish()
    }
}

/// Returns every set of at most `max` processes.
pub(crate) fn sets_up_to(group: Group, max: u16) -> Vec<ProcessSet> {
    let mut all = vec![ProcessSet::new()];
    for p in group.processes() {
        let with = |set: &ProcessSet| {
            let mut set = set.clone();
            set.insert(p);
            set
        };
        let more: Vec<ProcessSet> =
            all.iter().filter(|set| set.len() < usize::from(max)).map(with).collect();
        all.extend(more);
    }
    all
}
