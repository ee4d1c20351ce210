//! Determines which of several equal messages on a FIFO link each delivery of a counterexample
//! consumed.
//!
//! The search does not distinguish equal messages. The difference matters with restarts, because a
//! link may skip a message sent before a crash but none sent after it.

use quorate_kernel::Process;

use crate::network::question::run::{RunEvent, RunStep};

/// A message that was sent on one FIFO link in a counterexample run.
pub(super) struct FifoLinkMessage {
    /// The id of the message's delivery event, which identifies its content.
    pub(super) event: u32,
    /// The number of steps up to and including the one that sent the message.
    pub(super) sent_after: usize,
    /// The number of steps after which the message may be lost, if it ever may.
    pub(super) losable_after: Option<usize>,
}

/// Reassigns the deliveries on one FIFO link among equal messages, so that the link skips only
/// messages that may be lost and leaves as few as possible in flight.
pub(super) fn renumber(
    steps: &mut [RunStep],
    (from, to): (Process, Process),
    sent: &[FifoLinkMessage],
) {
    let mut deliveries: Vec<(usize, &mut u32)> = Vec::new();
    for (at, one) in steps.iter_mut().enumerate() {
        if let RunEvent::Deliver { from: sender, number } = &mut one.event
            && (*sender, one.process) == (from, to)
        {
            deliveries.push((at, number));
        }
    }
    // Dynamic programming: for each length of consumed link prefix, one assignment of deliveries
    // that consumes it.
    let mut assignments: Vec<Option<Vec<u32>>> = vec![Some(Vec::new())];
    for (at, number) in &deliveries {
        let event = sent.get(**number as usize).map(|message| message.event);
        let mut next = vec![None; sent.len() + 1];
        for (gone, assignment) in assignments.iter().enumerate() {
            let Some(assignment) = assignment else { continue };
            let in_flight =
                sent.iter().enumerate().skip(gone).take_while(|(_, m)| m.sent_after <= *at);
            for (index, message) in in_flight {
                if Some(message.event) == event {
                    next[index + 1] = Some([&assignment[..], &[index as u32]].concat());
                }
                if message.losable_after.is_none_or(|sent_after| sent_after > *at) {
                    break;
                }
            }
        }
        assignments = next;
    }
    let assignment = assignments.into_iter().flatten().next_back().unwrap_or_default();
    deliveries.into_iter().zip(assignment).for_each(|((_, number), index)| *number = index);
}
