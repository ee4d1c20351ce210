//! Compound moves: silent deliveries, and the event to which they matter.

use std::sync::Arc;

use rustc_hash::FxHashMap;

use super::step::Step;

/// Silent deliveries, and the event to which each of them matters.
#[derive(Debug)]
pub(crate) struct Compound {
    pub(crate) before: Vec<Step>,
    pub(crate) last: Step,
    /// The seat from which the last step starts.
    pub(crate) seat: u32,
    /// The messages on their way to the process that are taken.
    pub(crate) taken: Vec<u8>,
    pub(crate) cited: u64,
}

/// The steps that one process can take with the messages on their way to it.
#[derive(Debug)]
pub(crate) struct Local {
    pub(crate) compounds: Vec<Compound>,
    /// True if all that must arrive can arrive silently.
    pub(crate) settles: bool,
    /// True if there was too much to look at, so that every event is a move of its own.
    pub(crate) plain: bool,
}

impl Local {
    /// The silent deliveries that come before each event.
    pub(crate) fn chains(&self) -> impl Iterator<Item = &[Step]> {
        self.compounds.iter().map(|compound| &compound.before[..])
    }

    /// About how many bytes it takes.
    pub(crate) fn bytes(&self) -> u64 {
        let steps: usize = self.compounds.iter().map(|c| c.before.capacity()).sum();
        let compounds = self.compounds.capacity() * (size_of::<Compound>() + 16);
        (steps * size_of::<Step>() + compounds + 96) as u64
    }
}

impl Default for Local {
    fn default() -> Self {
        Self { compounds: Vec::new(), settles: false, plain: true }
    }
}

/// A seat, what may happen to it, and the messages on their way to it.
pub(crate) type Locals = FxHashMap<Box<[u32]>, Arc<Local>>;
