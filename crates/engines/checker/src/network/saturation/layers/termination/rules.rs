//! A *rule* is one result of one step, from one state of each [part](super::parts) that it touches.
//!
//! It knows ballots only by their order, so the search of a turn can apply it without running a
//! handler. A *pattern* is a message whose ballots are numbered by their rank.

use quorate_kernel::Process;

use super::parts::{PartStateId, Ranks};
use crate::network::saturation::items::ItemId;

/// What makes a process take a step.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub(super) enum Stimulus {
    Boot,
    Input,
    /// A running timer that has this bit in a footprint.
    Timer(u64),
    /// A message of this pattern.
    Message(ItemId),
}

/// A part state or a pattern, with a small number for each of its ballots.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(super) struct Ranked {
    pub(super) id: u32,
    pub(super) ranks: Ranks,
}

/// One result of a step. All its ranks are among the ballots that the step has seen or drawn.
#[derive(Default)]
pub(super) struct Rule {
    /// The rule applies if the ballots of the parts, and then those of the message, have these
    /// ranks.
    pub(super) given: Ranks,
    /// The rank of the new ballot, if the step has asked for one.
    pub(super) drawn: Option<u8>,
    /// The state of each part afterwards. The list is empty if the step has no effect, and also if
    /// it touches no part.
    pub(super) next: Vec<Ranked>,
    /// The patterns of its messages.
    pub(super) sends: Vec<Ranked>,
    /// The timers that fire, or are set or cancelled, as bits.
    pub(super) timers: u64,
}

/// A stimulus for some part states of a process.
#[derive(Clone, Copy)]
pub(super) struct Situation<'s> {
    pub(super) process: Process,
    pub(super) stimulus: Stimulus,
    pub(super) states: &'s [PartStateId],
}
