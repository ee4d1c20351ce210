//! The parameters of a simulated run other than its schedule and faults: protocol configuration,
//! requests, requirements and limits.

use std::time::Instant;

use quorate_kernel::{Group, InputOf, Mutation, Protocol, Requirement};

use crate::run_bounds::RunBounds;

/// The parameters of a simulated run other than its schedule and faults: protocol configuration,
/// requests, requirements and limits.
#[derive(Debug)]
pub struct RunSetup<'a, P: Protocol> {
    /// The number of processes and of tolerated faults.
    pub group: Group,
    /// The protocol's configuration, which is constant during a run.
    pub config: &'a P::Config,
    /// The content of each request, indexed by request number.
    pub inputs: &'a [InputOf<P>],
    /// The time after GST by which all liveness obligations are due, in ticks. Under asynchrony it
    /// is multiplied by the link model's `slow_factor`.
    pub recovery_ticks: u64,
    /// The maximum response time in ticks, if the protocol promises one.
    pub deadline_ticks: Option<u64>,
    /// The number of events after which the run is truncated.
    pub events_max: u64,
    /// The bug that is deliberately injected into the protocol for mutation testing, if any.
    pub mutation: Mutation,
    /// The requirements to check on the run. Those that are not built in are checked after every
    /// step.
    pub requirements: &'a [Requirement<P::Problem>],
    /// The wall-clock time at which a long run is truncated.
    pub until: Option<Instant>,
    /// Bounds on timeouts, faults and rounds. The run is cut off after the first event that exceeds
    /// one.
    pub bounds: Option<RunBounds>,
}

impl<P: Protocol> Clone for RunSetup<'_, P> {
    fn clone(&self) -> Self {
        *self
    }
}

impl<P: Protocol> Copy for RunSetup<'_, P> {}
