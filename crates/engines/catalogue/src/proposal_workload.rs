//! The workload of message-passing runs: the values that processes propose.

use std::sync::Arc;

use quorate_kernel::any::{AnyConfig, AnyData, AnyProtocol};
use quorate_kernel::{Inputs, Process, Setup, Value};
use quorate_simulator::Workload;

use crate::configured_protocol::ConfiguredProtocol;

/// Where the processes' proposals in each run come from.
pub enum ProposalSource {
    /// Every run uses these proposals, one optional value per process.
    Fixed(Vec<Option<Value>>),
    /// Each run derives random proposals from its seed. About one run in four forces them all to be
    /// equal.
    /// The list says what each process can get.
    Random(Vec<Inputs>),
    /// The same, but in about half of the runs some processes propose nothing.
    Optional(Vec<Inputs>),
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
        match &self.inputs {
            ProposalSource::Fixed(inputs) => inputs.clone(),
            ProposalSource::Random(kinds) => {
                random_inputs(kinds, self.setup.domain.size.into(), seed)
            }
            ProposalSource::Optional(kinds) => {
                let all = random_inputs(kinds, self.setup.domain.size.into(), seed);
                let is_kept = |who: u64| {
                    mix(seed, 0).is_multiple_of(2) || mix(seed, 1 << 16 | who).is_multiple_of(2)
                };
                let some = Vec::from_iter(
                    all.iter().zip(0..).map(|(input, who)| input.filter(|_| is_kept(who))),
                );
                if some.iter().any(Option::is_some) { some } else { all }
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

/// Returns the k-th random number of a seed.
fn mix(seed: u64, k: u64) -> u64 {
    let mixed = (seed ^ k << 40).wrapping_mul(0x9e37_79b9_7f4a_7c15);
    (mixed ^ mixed >> 29).wrapping_mul(0xbf58_476d_1ce4_e5b9) >> 32
}

fn random_inputs(kinds: &[Inputs], size: u64, seed: u64) -> Vec<Option<Value>> {
    let mix = |k| mix(seed, k);
    let same = mix(1).is_multiple_of(4);
    let input = |(kind, who): (&Inputs, u64)| match kind {
        Inputs::None => None,
        Inputs::Unread => Some(Value(0)),
        Inputs::Values => Some(Value((mix(if same { 2 } else { 3 + who }) % size) as u16)),
    };
    kinds.iter().zip(0..).map(input).collect()
}
