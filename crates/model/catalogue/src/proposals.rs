//! The values that processes propose in runs on a network.

use std::sync::Arc;

use quorate_kernel::any::{AnyConfig, AnyDatum, AnyProtocol};
use quorate_kernel::{Group, Process, Setup, Value};
use quorate_simulator::Workload;

use crate::configured::Configured;

/// The values that processes propose in each run.
pub enum Inputs {
    /// The same in every run.
    Fixed(Vec<Option<Value>>),
    /// Drawn from the seed of the run, all of them equal in one run of four.
    Drawn {
        /// The only process that proposes, if it is only one.
        only: Option<Process>,
    },
}

/// What processes propose, and the requests that a protocol makes of it.
///
/// It is asked for every run, so it is compiled with the engines.
pub struct Proposals {
    /// The protocol.
    pub protocol: Arc<dyn Configured>,
    /// The setup of the protocol.
    pub setup: Setup,
    /// The values.
    pub inputs: Inputs,
    /// Requests beside those that the values lead to.
    pub beside: Vec<(u64, Process, AnyDatum)>,
}

impl Workload<AnyProtocol> for Proposals {
    fn inputs(&self, seed: u64) -> Vec<Option<Value>> {
        let Setup { group, domain, .. } = self.setup;
        match &self.inputs {
            Inputs::Fixed(inputs) => inputs.clone(),
            Inputs::Drawn { only } => drawn(group, u64::from(domain.size), *only, seed),
        }
    }

    fn requests(&self, _: &AnyConfig, inputs: &[Option<Value>]) -> Vec<(u64, Process, AnyDatum)> {
        let mut all = requests(&*self.protocol, &self.setup, inputs);
        all.extend_from_slice(&self.beside);
        all
    }
}

/// The requests that a protocol makes of the values of its processes: when, to whom, and what.
pub fn requests(
    protocol: &dyn Configured,
    setup: &Setup,
    inputs: &[Option<Value>],
) -> Vec<(u64, Process, AnyDatum)> {
    let made = protocol.requests(setup, inputs);
    made.into_iter().map(|one| (one.at_ticks, one.process, one.input)).collect()
}

fn drawn(group: Group, size: u64, only: Option<Process>, seed: u64) -> Vec<Option<Value>> {
    let mix = |k: u64| {
        let mixed = (seed ^ k << 40).wrapping_mul(0x9e37_79b9_7f4a_7c15);
        (mixed ^ mixed >> 29).wrapping_mul(0xbf58_476d_1ce4_e5b9) >> 32
    };
    let same = mix(1).is_multiple_of(4);
    let proposes = |p: Process| only.is_none_or(|only| p == only);
    let value = |p: Process| mix(if same { 2 } else { 3 + u64::from(p.0) }) % size;
    group.processes().map(|p| proposes(p).then(|| Value(value(p) as u16))).collect()
}
