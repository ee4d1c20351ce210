//! Flipped bits that wait for their messages.

use quorate_kernel::Process;
use quorate_semantics::FaultEvent;

use crate::plan::Plan;

/// A flip that waits for a message on its link.
#[derive(Clone, Copy)]
pub(crate) struct PendingFlip {
    pub(super) link: (Process, Process),
    pub(super) since: u64,
    /// The number of messages that are still to pass.
    pub(super) skip: u32,
    pub(super) bit: u32,
}

impl PendingFlip {
    pub(super) fn of(since: u64, event: &FaultEvent) -> Option<Self> {
        let FaultEvent::FlipMessage { from, to, skip, bit } = *event else { return None };
        Some(Self { link: (from, to), since, skip, bit })
    }

    /// The flips of time 0. They also hit what processes send when they boot.
    pub(crate) fn at_start(plan: &Plan) -> Vec<Self> {
        let first = plan.fault_events.iter().filter(|(at, _)| *at == 0);
        first.filter_map(|(at, event)| Self::of(*at, event)).collect()
    }
}
