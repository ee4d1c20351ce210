//! The events that can come next in a run: messages on their way, and running timers.

use quorate_kernel::{Process, Protocol};

use crate::arena::Arena;
use crate::plan::{Letter, Plan};
use crate::simulation::{Due, Simulation};

/// Something that can come next.
#[derive(Clone, Debug)]
pub struct Pending<P: Protocol> {
    /// When it comes if nobody changes the run, in ticks.
    pub due: u64,
    /// When the message was sent, or the timer was set, in ticks.
    pub since: u64,
    /// What it is.
    pub what: Next<P>,
}

/// An event that can come next.
#[derive(Clone, Debug)]
pub enum Next<P: Protocol> {
    /// This message arrives.
    Message(Letter, P::Message),
    /// This timer of a process goes off, the k-th that it set, counted from 0.
    Timer(Process, u32, P::Timer),
}

/// Makes a run up to the end of its plan, and says what can come next there, in the order in which
/// it is due.
pub fn pending<P: Protocol>(arena: Arena<'_, P>, plan: &Plan) -> Vec<Pending<P>> {
    let mut simulation = Simulation::new(arena, plan, None, false);
    simulation.plain = false;
    simulation.timers_set = Some(Vec::new());
    simulation.run();
    let mut all = Vec::new();
    for held in std::mem::take(&mut simulation.held) {
        let (Due::Message { letter: Letter { to: who, .. }, .. } | Due::Timer { who, .. }) = held
        else {
            continue;
        };
        if simulation.waits(who) {
            simulation.queue.push(simulation.nodes[who.index()].paused_until, held);
        }
    }
    while let Some((due, slot)) = simulation.queue.next() {
        let next = simulation.queue.take(slot).and_then(|next| simulation.pending(next));
        all.extend(next.map(|(since, what)| Pending { due, since, what }));
    }
    all
}

impl<P: Protocol> Simulation<'_, P> {
    /// What is due, and since when, if it can happen.
    fn pending(&self, due: Due<P>) -> Option<(u64, Next<P>)> {
        match due {
            Due::Message { letter, sent_at, again: false, message, .. } => {
                let is_up = self.nodes[letter.to.index()].host.is_up();
                is_up.then_some((sent_at, Next::Message(letter, message)))
            }
            Due::Timer { who, timer, setting } => {
                let running = self.nodes[who.index()].timers.iter();
                running.into_iter().find(|(_, _, running)| *running == setting)?;
                let set = self.timers_set.iter().flatten().find(|(other, ..)| *other == setting)?;
                Some((set.2, Next::Timer(who, set.1, timer)))
            }
            _ => None,
        }
    }
}
