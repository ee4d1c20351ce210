//! What the system model lets the adversary of a search by views do.

use quorate_kernel::{Faults, Links, Timing};
use quorate_simulator::FaultPlanGenerator;
use quorate_simulator::semantics::SystemModel;

/// The adversary's powers. A search by views reads the model only through them.
#[derive(Clone, Copy)]
pub(crate) struct Adversary {
    pub(crate) timing: Timing,
    pub(crate) may_reorder: bool,
    pub(crate) may_lose: bool,
    pub(crate) may_duplicate: bool,
    pub(crate) may_restart: bool,
    /// The number of processes that can fail. They are the first ones.
    pub(crate) members: u16,
    /// The number of processes that may crash for good, if the faults are crashes.
    pub(crate) crashes: Option<usize>,
    /// The number of traitors. Each has a twin.
    pub(crate) traitors: usize,
}

impl Adversary {
    pub(crate) fn of(generator: &FaultPlanGenerator) -> Self {
        let SystemModel {
            timing,
            links,
            fifo,
            duplicates,
            faults,
            faulty_max,
            restarts,
            nonmembers,
            // The memoised steps apply this.
            queues_self_messages: _,
            // Views are untimed.
            delay_ticks: _,
            // Only random runs lose records and flip bits.
            lossy_disks: _,
            flips_max: _,
            protection: _,
        } = generator.model;
        let traitors = generator.traitors.as_ref().map_or(faulty_max.into(), Vec::len);
        Self {
            timing,
            may_reorder: !fifo,
            may_lose: links == Links::Lossy,
            may_duplicate: links == Links::Lossy && duplicates,
            may_restart: restarts,
            members: generator.group.n - nonmembers,
            crashes: (faults == Faults::Crash).then_some(faulty_max.into()),
            traitors: if faults == Faults::Byzantine { traitors } else { 0 },
        }
    }
}
