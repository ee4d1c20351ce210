//! Lists the events that are enabled at the end of a run: messages in flight and running timers.

use quorate_kernel::{Process, Protocol};

use crate::plan::{MessageId, RunPlan};
use crate::run_setup::RunSetup;
use crate::simulation::{QueuedEvent, Simulation};

/// A message delivery or timeout that is scheduled but has not occurred.
#[derive(Clone, Debug)]
pub struct ScheduledEvent<P: Protocol> {
    /// The time, in ticks, at which the delivery or timeout will occur unless the schedule is
    /// changed.
    pub due: u64,
    /// When the message was sent, or the timer was set, in ticks.
    pub since: u64,
    /// The pending message delivery or timer expiry.
    pub event: EnabledEvent<P>,
}

/// An event that can occur next: a message delivery or a timeout.
#[derive(Clone, Debug)]
pub enum EnabledEvent<P: Protocol> {
    /// The delivery of this message.
    Message(MessageId, P::Message),
    /// The expiry of a timer: its process, its index among that process's timer settings (from 0),
    /// and its id.
    Timer(Process, u32, P::Timer),
}

/// Simulates the run that `plan` describes, and returns the deliveries and timeouts still pending
/// at its end, in order of their due times.
pub fn pending_events<P: Protocol>(
    setup: RunSetup<'_, P>,
    plan: &RunPlan,
) -> Vec<ScheduledEvent<P>> {
    let mut simulation = Simulation::new(setup, plan, None, false);
    simulation.fast_path = false;
    simulation.timers_set = Some(Vec::new());
    simulation.run();
    let mut all = Vec::new();
    for held in std::mem::take(&mut simulation.held) {
        let (QueuedEvent::Message { id: MessageId { to: who, .. }, .. }
        | QueuedEvent::Timer { who, .. }) = held
        else {
            continue;
        };
        if simulation.is_paused(who) {
            simulation.queue.push(simulation.nodes[who.index()].paused_until, held);
        }
    }
    while let Some((due, slot)) = simulation.queue.next() {
        let next = simulation.queue.take(slot).and_then(|next| simulation.pending(next));
        all.extend(next.map(|(since, event)| ScheduledEvent { due, since, event }));
    }
    all
}

impl<P: Protocol> Simulation<'_, P> {
    /// Converts a queue entry to an enabled event with its creation time, or `None` if it is stale
    /// or of another kind.
    fn pending(&self, due: QueuedEvent<P>) -> Option<(u64, EnabledEvent<P>)> {
        match due {
            QueuedEvent::Message { id, sent_at, duplicate: false, message, .. } => {
                let is_up = self.nodes[id.to.index()].host.is_up();
                is_up.then_some((sent_at, EnabledEvent::Message(id, message)))
            }
            QueuedEvent::Timer { who, timer, generation } => {
                let running = self.nodes[who.index()].timers.iter();
                running.into_iter().find(|(_, _, running)| *running == generation)?;
                let set =
                    self.timers_set.iter().flatten().find(|(other, ..)| *other == generation)?;
                Some((set.2, EnabledEvent::Timer(who, set.1, timer)))
            }
            _ => None,
        }
    }
}
