//! The workload of message-passing runs: the values that processes propose.

use std::sync::Arc;

use quorate_kernel::any::{AnyConfig, AnyData, AnyProtocol};
use quorate_kernel::{Group, Process, Setup, Value};
use quorate_simulator::Workload;

use crate::configured_protocol::ConfiguredProtocol;

/// Where the processes' proposals in each run come from.
pub enum ProposalSource {
    /// Every run uses these proposals, one optional value per process.
    Fixed(Vec<Option<Value>>),
    /// Each run derives random proposals from its seed. About one run in four forces them all to be
    /// equal.
    Random {
        /// The sole proposer, if only one process proposes.
        only: Option<Process>,
    },
}

/// A workload in which processes propose values, which the protocol turns into requests.
///
/// It is called for every run, so it lives in this crate and is compiled with the engines.
pub struct ProposalWorkload {
    /// The configured protocol, which turns proposed values into client requests.
    pub protocol: Arc<dyn ConfiguredProtocol>,
    /// The process group, value domain and parameters with which the protocol was configured.
    pub setup: Setup,
    /// The source of the proposed values: fixed or random.
    pub inputs: ProposalSource,
    /// Scripted client requests issued in addition to the proposals, as (time in ticks, process,
    /// input).
    pub scripted_requests: Vec<(u64, Process, AnyData)>,
}

impl Workload<AnyProtocol> for ProposalWorkload {
    fn inputs(&self, seed: u64) -> Vec<Option<Value>> {
        let Setup { group, domain, .. } = self.setup;
        match &self.inputs {
            ProposalSource::Fixed(inputs) => inputs.clone(),
            ProposalSource::Random { only } => {
                random_inputs(group, u64::from(domain.size), *only, seed)
            }
        }
    }

    fn requests(&self, _: &AnyConfig, inputs: &[Option<Value>]) -> Vec<(u64, Process, AnyData)> {
        let mut all = requests(&*self.protocol, &self.setup, inputs);
        all.extend_from_slice(&self.scripted_requests);
        all
    }
}

/// Returns the requests that a protocol derives from its processes' inputs, as (time in ticks,
/// process, input).
pub fn requests(
    protocol: &dyn ConfiguredProtocol,
    setup: &Setup,
    inputs: &[Option<Value>],
) -> Vec<(u64, Process, AnyData)> {
    let generated = protocol.requests(setup, inputs);
    generated.into_iter().map(|one| (one.at_ticks, one.process, one.input)).collect()
}

fn random_inputs(group: Group, size: u64, only: Option<Process>, seed: u64) -> Vec<Option<Value>> {
    let mix = |k: u64| {
        let mixed = (seed ^ k << 40).wrapping_mul(0x9e37_79b9_7f4a_7c15);
        (mixed ^ mixed >> 29).wrapping_mul(0xbf58_476d_1ce4_e5b9) >> 32
    };
    let same = mix(1).is_multiple_of(4);
    let proposes = |p: Process| only.is_none_or(|only| p == only);
    let value = |p: Process| mix(if same { 2 } else { 3 + u64::from(p.0) }) % size;
    group.processes().map(|p| proposes(p).then(|| Value(value(p) as u16))).collect()
}
