//! The inputs of the reference checker: the system model, fault bounds and requests that define a
//! set of runs.

use quorate_kernel::{Faults, Group, Links, Process};

/// The system model, requests and bounds under which the reference checker explores a
/// message-passing protocol.
#[derive(Clone, Debug)]
pub struct NetworkCheckParameters<I> {
    /// The number of processes in the checked system, and how many of them may be faulty.
    pub group: Group,
    /// For each process, the alternative lists of client requests that it may get. The checker
    /// tries every combination.
    pub requests: Vec<Vec<Vec<I>>>,
    /// True if each correct process gets its first request before all other events. A traitor's
    /// first request precedes only its own other steps.
    pub initial_requests_first: bool,
    /// The kind and number of process faults.
    pub adversary: ProcessFaultModel,
    /// The delivery guarantee of the links.
    pub links: Links,
    /// True if lossy links never duplicate messages.
    pub no_duplicates: bool,
    /// True if links deliver in the order of sending.
    pub fifo: bool,
    /// True under partial synchrony, false under asynchrony.
    pub partial_synchrony: bool,
    /// The maximum number of timeouts in a run, excluding those after GST; `None` for no bound.
    pub timeouts_max: Option<u8>,
    /// The maximum number of other processes' timeouts after GST while one timer is pending; `None`
    /// for no bound.
    pub timer_ratio: Option<u8>,
    /// True if the adversary controls random choices, so that infinite runs of probability 0 count
    /// too.
    pub adversarial_coins: bool,
}

/// The process fault model of a message-passing run.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum ProcessFaultModel {
    /// No process crashes or is Byzantine.
    None,
    /// Processes crash, and may restart from their stable state.
    Crashes {
        /// The maximum number of crashes in a run.
        crashes: u8,
        /// The maximum number of restarts in a run.
        restarts: u8,
        /// True if a crash can also lose a suffix of the stored records.
        lossy_disks: bool,
    },
    /// Byzantine processes send arbitrary messages from the set that the protocol declares as
    /// possible lies.
    Lies {
        /// The maximum number of messages that Byzantine processes send in a run.
        lies: u8,
    },
    /// Each Byzantine process is modelled as two copies of the honest process with one identity
    /// (Twins).
    Twins,
}

impl ProcessFaultModel {
    /// Returns true if the faulty processes are Byzantine.
    pub fn is_byzantine(self) -> bool {
        matches!(self, Self::Lies { .. } | Self::Twins)
    }

    /// Returns the maximum number of restarts in a run.
    pub fn restarts(self) -> u8 {
        if let Self::Crashes { restarts, .. } = self { restarts } else { 0 }
    }
}

/// The group, inputs and fault model under which the reference checker explores a synchronous
/// protocol.
#[derive(Clone, Debug)]
pub struct RoundsCheckParameters<I> {
    /// The number of processes in the checked system, and how many of them may be faulty.
    pub group: Group,
    /// For each process, the inputs that it may start from. Every combination is tried.
    pub inputs: Vec<Vec<Option<I>>>,
    /// The way in which faulty processes fail: not at all, by crash, by omission, or Byzantine.
    pub faults: Faults,
    /// The number of the last synchronous round to explore, counted from 1.
    pub last_round: u16,
}

/// Returns the Cartesian product of the given lists.
pub(crate) fn product<T: Clone>(options: &[Vec<T>]) -> Vec<Vec<T>> {
    options.iter().fold(vec![Vec::new()], |lists, next| {
        let longer = |list: &Vec<T>| -> Vec<Vec<T>> {
            next.iter().map(|last| list.iter().chain([last]).cloned().collect()).collect()
        };
        lists.iter().flat_map(longer).collect()
    })
}

/// Returns every subset of `all` with at most `size_max` members.
pub(crate) fn subsets(all: &[Process], size_max: usize) -> Vec<Vec<Process>> {
    let masks = (0..1u32 << all.len()).filter(|mask| mask.count_ones() as usize <= size_max);
    let members = |mask: u32| (0..all.len()).filter(move |at| mask >> at & 1 == 1);
    masks.map(|mask| members(mask).map(|at| all[at]).collect()).collect()
}
