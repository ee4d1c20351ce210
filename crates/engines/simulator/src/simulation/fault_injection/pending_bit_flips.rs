//! Bit flips that are scheduled for future messages.

use crate::semantics::FaultEvent;
use quorate_kernel::Process;

use crate::plan::RunPlan;

/// A bit flip that will corrupt a future message on one link.
#[derive(Clone, Copy)]
pub(crate) struct PendingMessageBitFlip {
    pub(super) link: (Process, Process),
    pub(super) since: u64,
    /// The number of messages that still pass on the link before the one whose bit flips.
    pub(super) skip: u32,
    pub(super) bit: u32,
}

impl PendingMessageBitFlip {
    pub(super) fn of(since: u64, event: &FaultEvent) -> Option<Self> {
        let FaultEvent::FlipMessage { from, to, skip, bit } = *event else { return None };
        Some(Self { link: (from, to), since, skip, bit })
    }

    /// Returns the flips scheduled at time 0, which also hit the messages sent at boot.
    pub(crate) fn at_start(plan: &RunPlan) -> Vec<Self> {
        let first = plan.fault_events.iter().filter(|(at, _)| *at == 0);
        first.filter_map(|(at, event)| Self::of(*at, event)).collect()
    }
}
