//! Compound moves (macro steps), the unit of the partial-order reduction: silent deliveries, which
//! change only the receiver's volatile state, followed by an event that depends on them.

use std::ops::Range;
use std::sync::Arc;

use rustc_hash::FxHashMap;

use super::step::Step;

/// A compound move of the partial-order reduction: deliveries that change only one process's
/// volatile state, followed by an event that depends on each of them.
#[derive(Debug)]
pub(crate) struct PartialOrderMacroStep {
    /// The deferred deliveries, as indices into [`ProcessMacroSteps::deferred`].
    pub(crate) before: Range<u32>,
    pub(crate) last: Step,
    /// The id of the process's local state after the deferred deliveries, from which the move's
    /// last step starts.
    pub(crate) local_state: u32,
    /// The messages that this move delivers, as a bit set of indices into the process's in-flight
    /// messages.
    pub(crate) consumed: u64,
    pub(crate) fired_rules: u64,
}

/// The compound moves (deferred deliveries followed by an event that depends on them) of one
/// process, given its local state and its in-flight messages.
#[derive(Debug)]
pub(crate) struct ProcessMacroSteps {
    pub(crate) compounds: Vec<PartialOrderMacroStep>,
    /// The sequences of deferred deliveries, one after the other. Moves may share one.
    pub(crate) deferred: Vec<Step>,
    /// True if all messages that must reach the process can be delivered without it sending,
    /// storing or outputting anything or changing a timer.
    pub(crate) can_quiesce: bool,
    /// True if the partial-order reduction exceeded its limits for this process, so every event is
    /// a separate step.
    pub(crate) unreduced: bool,
}

impl ProcessMacroSteps {
    /// Returns the deferred deliveries that precede the last step of a compound move.
    #[inline]
    pub(crate) fn before(&self, compound: &PartialOrderMacroStep) -> &[Step] {
        &self.deferred[compound.before.start as usize..compound.before.end as usize]
    }

    /// Returns the approximate memory use of one process's compound moves in bytes.
    pub(crate) fn bytes(&self) -> u64 {
        (size_of_val(&self.deferred[..]) + size_of_val(&self.compounds[..]) + 128) as u64
    }
}

impl Default for ProcessMacroSteps {
    fn default() -> Self {
        Self { compounds: Vec::new(), deferred: Vec::new(), can_quiesce: false, unreduced: true }
    }
}

/// A cache of each process's moves under partial-order reduction, keyed by local state, flags for
/// the enabled kinds of event, and in-flight messages.
pub(crate) type MacroStepCache = FxHashMap<Box<[u32]>, Arc<ProcessMacroSteps>>;
