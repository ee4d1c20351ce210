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
    /// The number of processes outside roles. They are the first ones, and only they stay down.
    pub(crate) members: u16,
    /// The bit set of the processes whose role lets them restart.
    pub(crate) restarting: u16,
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
            faulty_max: _,
            restarts,
            ref roles,
            // The memoised steps apply this.
            queues_self_messages: _,
            // Views are untimed.
            delay_ticks: _,
            clocks: _,
            // Only random runs lose records and flip bits.
            lossy_disks: _,
            flips_max: _,
            protection: _,
        } = generator.model;
        let faulty_max = generator.model.faulty_members_max();
        let restarting = generator.group.processes().filter(|who| roles.may_restart(*who));
        let traitors = generator.traitors.as_ref().map_or(faulty_max.into(), Vec::len);
        Self {
            timing,
            may_reorder: !fifo,
            may_lose: links == Links::Lossy,
            may_duplicate: links == Links::Lossy && duplicates,
            may_restart: restarts,
            members: generator.members().n,
            restarting: restarting.fold(0, |set, who| set | 1u16.unbounded_shl(who.0.into())),
            crashes: (faults == Faults::Crash).then_some(faulty_max.into()),
            traitors: if faults == Faults::Byzantine { traitors } else { 0 },
        }
    }
}
