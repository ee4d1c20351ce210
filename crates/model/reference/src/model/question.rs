//! Questions: which runs are meant.

use quorate_kernel::{Faults, Group, Links, Process};

/// A question about a protocol on a network.
#[derive(Clone, Debug)]
pub struct NetworkQuestion<I> {
    /// The processes, and how many of them may be faulty.
    pub group: Group,
    /// For each process, the lists of requests that it may get. Every combination is tried.
    pub requests: Vec<Vec<Vec<I>>>,
    /// True if the first request of each process comes before all other events.
    pub begins_together: bool,
    /// What faulty processes do.
    pub adversary: Adversary,
    /// What links promise.
    pub links: Links,
    /// True if lossy links do not repeat messages.
    pub once: bool,
    /// True if links deliver in the order of sending.
    pub fifo: bool,
    /// True under partial synchrony, false under asynchrony.
    pub partial: bool,
    /// The number of timeouts in a run, not counting those after GST. `None` is no bound.
    pub timers: Option<u8>,
    /// After GST, how many timeouts of others can overtake a process. `None` is no bound.
    pub pace: Option<u8>,
    /// True if infinite runs of probability 0 count too.
    pub any_lots: bool,
}

/// What faulty processes do on a network.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Adversary {
    /// Nothing fails.
    None,
    /// Processes crash, and may restart from their stable state.
    Crashes {
        /// The number of crashes in a run.
        crashes: u8,
        /// The number of restarts in a run.
        restarts: u8,
        /// True if a crash can also lose a suffix of the stored records.
        forgetful: bool,
    },
    /// Traitors send messages of the protocol's vocabulary.
    Lies {
        /// The number of lies in a run.
        lies: u8,
    },
    /// A traitor is two copies of the honest process.
    Twins,
}

impl Adversary {
    /// True if the faulty processes are traitors.
    pub fn is_byzantine(self) -> bool {
        matches!(self, Self::Lies { .. } | Self::Twins)
    }

    /// The number of restarts in a run.
    pub fn restarts(self) -> u8 {
        if let Self::Crashes { restarts, .. } = self { restarts } else { 0 }
    }
}

/// A question about a protocol in rounds.
#[derive(Clone, Debug)]
pub struct RoundsQuestion<I> {
    /// The processes, and how many of them may be faulty.
    pub group: Group,
    /// For each process, the inputs that it may start from. Every combination is tried.
    pub inputs: Vec<Vec<Option<I>>>,
    /// The kind of fault.
    pub faults: Faults,
    /// The last round.
    pub last: u16,
}

/// Every list that takes one element from each of the given lists.
pub(crate) fn product<T: Clone>(options: &[Vec<T>]) -> Vec<Vec<T>> {
    options.iter().fold(vec![Vec::new()], |lists, next| {
        let longer = |list: &Vec<T>| -> Vec<Vec<T>> {
            next.iter().map(|last| list.iter().chain([last]).cloned().collect()).collect()
        };
        lists.iter().flat_map(longer).collect()
    })
}

/// Every subset of `all` that has at most `most` members.
pub(crate) fn subsets(all: &[Process], most: usize) -> Vec<Vec<Process>> {
    let masks = (0..1u32 << all.len()).filter(|mask| mask.count_ones() as usize <= most);
    let members = |mask: u32| (0..all.len()).filter(move |at| mask >> at & 1 == 1);
    masks.map(|mask| members(mask).map(|at| all[at]).collect()).collect()
}
