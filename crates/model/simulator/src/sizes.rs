//! The sizes of the data of a run at its end: a flipped bit can hit these.

use quorate_kernel::{Bits, Protocol};

use crate::arena::Arena;
use crate::plan::{Letter, Plan};
use crate::simulation::{Due, Simulation};

/// The data of a run at a moment, in bits.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Sizes {
    /// The state of each process; 0 if it is down.
    pub states: Vec<u32>,
    /// The records on the disk of each process.
    pub records: Vec<Vec<u32>>,
    /// The messages on their way, with the times at which they were sent and will arrive.
    pub messages: Vec<(Letter, [u64; 2], u32)>,
    /// The time of the next event, if there is one.
    pub next: Option<u64>,
}

/// Makes a run up to the end of its plan, and measures its data there.
pub fn sizes<P: Protocol>(arena: Arena<'_, P>, plan: &Plan) -> Sizes {
    let domain = P::domain(arena.config);
    let mut simulation = Simulation::new(arena, plan, None, true);
    simulation.plain = false;
    simulation.run();
    let hosts = || simulation.nodes.iter().map(|node| &node.host);
    let states = hosts().map(|host| host.state().map_or(0, |state| state.bits(domain))).collect();
    let disk =
        |host: &quorate_semantics::Host<P>| host.disk().iter().map(|r| r.bits(domain)).collect();
    let records = hosts().map(disk).collect();
    let (mut messages, mut next) = (Vec::new(), None);
    while let Some((due, slot)) = simulation.queue.next() {
        next.get_or_insert(due);
        let what = simulation.queue.take(slot);
        if let Some(Due::Message { letter, sent_at, again: false, message, .. }) = what {
            messages.push((letter, [sent_at, due], message.bits(domain)));
        }
    }
    Sizes { states, records, messages, next }
}
