//! Facts that are remembered until a crash: answers that others received, and the leaders' logs.

use std::collections::VecDeque;

use crate::event::{Event, Message};

/// The number of states of a leader that are remembered, and of answers that nothing proves yet.
pub(crate) const MOST: usize = 32;

/// An answer that somebody received.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Answer {
    pub(crate) message: Message,
    /// The event in which it was received, and its number among the receiver's events.
    pub(crate) event: Event,
    pub(crate) number: u64,
}

/// The log that a leader had from some event on.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Step {
    pub(crate) last: u64,
    pub(crate) commit: u64,
    /// The number of that event among the leader's; 0 if it may have been earlier.
    pub(crate) number: u64,
}

/// The latest states of a leader, in order.
#[derive(Clone, Debug, Default)]
pub(crate) struct Steps(VecDeque<Step>);

impl Steps {
    pub(crate) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub(crate) fn push(&mut self, step: Step) {
        if self.0.back().is_some_and(|own| (own.last, own.commit) == (step.last, step.commit)) {
            return;
        }
        if self.0.len() == MOST {
            self.0.pop_front();
            self.0.front_mut().into_iter().for_each(|first| first.number = 0);
        }
        self.0.push_back(step);
    }

    /// The number of the leader's event before which it cannot have sent this.
    pub(crate) fn sent_after(&self, last: u64, commit: u64) -> u64 {
        let may = |step: &&Step| step.last >= last && step.commit >= commit;
        self.0.iter().rev().take_while(may).last().map_or(0, |step| step.number)
    }
}
