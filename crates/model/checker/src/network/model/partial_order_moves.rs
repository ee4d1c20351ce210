//! Compound moves (macro steps), the unit of the partial-order reduction: silent deliveries, which
//! change only the receiver's volatile state, followed by an event that depends on them.

use std::sync::Arc;

use rustc_hash::FxHashMap;

use super::step::Step;

/// A compound move of the partial-order reduction: deliveries that change only one process's
/// volatile state, followed by an event that depends on each of them.
#[derive(Debug)]
pub(crate) struct PartialOrderMacroStep {
    pub(crate) before: Vec<Step>,
    pub(crate) last: Step,
    /// The id of the process's local state after the deferred deliveries, from which the move's
    /// last step starts.
    pub(crate) local_state: u32,
    /// The messages that this move delivers, as indices into the process's in-flight messages.
    pub(crate) consumed: Vec<u8>,
    pub(crate) fired_rules: u64,
}

/// The compound moves (deferred deliveries followed by an event that depends on them) of one
/// process, given its local state and its in-flight messages.
#[derive(Debug)]
pub(crate) struct ProcessMacroSteps {
    pub(crate) compounds: Vec<PartialOrderMacroStep>,
    /// True if all messages that must reach the process can be delivered without it sending,
    /// storing or outputting anything or changing a timer.
    pub(crate) can_quiesce: bool,
    /// True if the partial-order reduction exceeded its limits for this process, so every event is
    /// a separate step.
    pub(crate) unreduced: bool,
}

impl ProcessMacroSteps {
    /// Returns, for each compound move, the deferred deliveries that precede its last step.
    pub(crate) fn silent_prefixes(&self) -> impl Iterator<Item = &[Step]> {
        self.compounds.iter().map(|compound| &compound.before[..])
    }

    /// Returns the approximate memory use of one process's compound moves in bytes.
    pub(crate) fn bytes(&self) -> u64 {
        let steps: usize = self.compounds.iter().map(|c| c.before.capacity()).sum();
        let compounds = self.compounds.capacity() * (size_of::<PartialOrderMacroStep>() + 16);
        (steps * size_of::<Step>() + compounds + 96) as u64
    }
}

impl Default for ProcessMacroSteps {
    fn default() -> Self {
        Self { compounds: Vec::new(), can_quiesce: false, unreduced: true }
    }
}

/// A cache of each process's moves under partial-order reduction, keyed by local state, flags for
/// the enabled kinds of event, and in-flight messages.
pub(crate) type MacroStepCache = FxHashMap<Box<[u32]>, Arc<ProcessMacroSteps>>;
