//! Tells equal messages on a FIFO link apart.
//!
//! A search knows that a message arrived, but not which of several equal ones it was. That matters
//! if processes restart: the link may skip a message from before a crash, and none from after it.

use quorate_kernel::Process;

use crate::network::question::run::{Move, What};

/// A message on one link.
pub(super) struct Sent {
    /// What it says, as the number of its delivery event.
    pub(super) event: u32,
    /// The number of moves up to the one that sent it.
    pub(super) after: usize,
    /// The number of moves after which it may be lost, if it ever may.
    pub(super) weak_after: Option<usize>,
}

/// Renumbers the deliveries on one link so that it skips only messages that may be lost, and leaves
/// as few as possible in flight.
pub(super) fn renumber(moves: &mut [Move], (from, to): (Process, Process), sent: &[Sent]) {
    let mut deliveries: Vec<(usize, &mut u32)> = Vec::new();
    for (at, one) in moves.iter_mut().enumerate() {
        if let What::Deliver { from: sender, number } = &mut one.what
            && (*sender, one.process) == (from, to)
        {
            deliveries.push((at, number));
        }
    }
    // For each number of messages that can be gone from the link, deliveries that lead to it.
    let mut ways: Vec<Option<Vec<u32>>> = vec![Some(Vec::new())];
    for (at, number) in &deliveries {
        let event = sent.get(**number as usize).map(|message| message.event);
        let mut next = vec![None; sent.len() + 1];
        for (gone, way) in ways.iter().enumerate() {
            let Some(way) = way else { continue };
            let in_flight = sent.iter().enumerate().skip(gone).take_while(|(_, m)| m.after <= *at);
            for (place, message) in in_flight {
                if Some(message.event) == event {
                    next[place + 1] = Some([&way[..], &[place as u32]].concat());
                }
                if message.weak_after.is_none_or(|after| after > *at) {
                    break;
                }
            }
        }
        ways = next;
    }
    let way = ways.into_iter().flatten().next_back().unwrap_or_default();
    deliveries.into_iter().zip(way).for_each(|((_, number), place)| *number = place);
}
