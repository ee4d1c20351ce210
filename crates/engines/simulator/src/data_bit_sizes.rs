//! Measures how many bits of state, disk and messages are exposed to bit flips at the end of a run.

use quorate_kernel::{Bits, Protocol};

use crate::plan::{MessageId, RunPlan};
use crate::run_setup::RunSetup;
use crate::simulation::{QueuedEvent, Simulation};

/// The sizes in bits of all states, stored records and messages in flight at one moment of a run.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct DataSizesInBits {
    /// The size in bits of each process's state; 0 if it is down.
    pub states: Vec<u32>,
    /// The size in bits of each record on each process's disk.
    pub records: Vec<Vec<u32>>,
    /// The messages in flight, as (id, send and delivery times in ticks, size in bits).
    pub messages: Vec<(MessageId, [u64; 2], u32)>,
    /// The simulated time, in ticks, of the first event after the measurement, if there is one.
    pub next: Option<u64>,
}

/// Simulates the run that `plan` describes, and measures the size in bits of all states, disk
/// records and messages in flight at its end.
pub fn data_sizes<P: Protocol>(setup: RunSetup<'_, P>, plan: &RunPlan) -> DataSizesInBits {
    let domain = P::domain(setup.config);
    let mut simulation = Simulation::new(setup, plan, None, true);
    simulation.fast_path = false;
    simulation.run();
    let hosts = || simulation.nodes.iter().map(|node| &node.host);
    let states = hosts().map(|host| host.state().map_or(0, |state| state.bits(domain))).collect();
    let disk = |host: &crate::semantics::ProcessHost<P>| {
        host.disk().iter().map(|r| r.bits(domain)).collect()
    };
    let records = hosts().map(disk).collect();
    let (mut messages, mut next) = (Vec::new(), None);
    while let Some((due, slot)) = simulation.queue.next() {
        next.get_or_insert(due);
        let event = simulation.queue.take(slot);
        if let Some(QueuedEvent::Message { id, sent_at, duplicate: false, message, .. }) = event {
            messages.push((id, [sent_at, due], message.bits(domain)));
        }
    }
    DataSizesInBits { states, records, messages, next }
}
