//! What a run is made of besides its plan.

use std::time::Instant;

use quorate_kernel::{Flaw, Group, InputOf, Protocol, Requirement};

use crate::bounds::Bounds;

/// What a run is made of besides its plan.
#[derive(Debug)]
pub struct Arena<'a, P: Protocol> {
    /// The group.
    pub group: Group,
    /// The configuration; it never changes.
    pub config: &'a P::Config,
    /// What is asked, by the number of the request.
    pub inputs: &'a [InputOf<P>],
    /// How long after the last failure all that is owed has come.
    pub calm_ticks: u64,
    /// How long after whatever calls for it every answer comes, if the protocol says so.
    pub deadline_ticks: Option<u64>,
    /// The number of events that the run has at most, if nothing else ends it.
    pub events_max: u64,
    /// What is wrong with the protocol on purpose.
    pub flaw: Flaw,
    /// What must hold. Those that are not standard are judged after every step.
    pub requirements: &'a [Requirement<P::Problem>],
    /// The time at which a long run is cut off.
    pub until: Option<Instant>,
    /// The run is cut off after the first event that exceeds one of these.
    pub bounds: Option<Bounds>,
}

impl<P: Protocol> Clone for Arena<'_, P> {
    fn clone(&self) -> Self {
        *self
    }
}

impl<P: Protocol> Copy for Arena<'_, P> {}
