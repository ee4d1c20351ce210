//! Steps of the system.

use super::transition::Root;

/// A step of one process, as the system takes it.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct Step {
    pub(crate) kind: Kind,
    /// The process to which it happens.
    pub(crate) process: u16,
    /// The event, cut short or not.
    pub(crate) event: u32,
    /// The number of the transition among those of the event.
    pub(crate) landing: u32,
}

/// The kind of a step.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Kind {
    /// A message arrives.
    Deliver,
    /// A message arrives with a flipped bit.
    Garble,
    /// Something is asked.
    Request,
    /// A timer goes off.
    Timer,
    /// A traitor's word arrives.
    Word,
    /// A crash between two steps.
    Crash,
    /// A restart.
    Restart,
    /// A bit flips in a process or on its disk.
    Flip,
    /// A message in flight is lost, where losses are counted.
    Lose,
    /// From here on nothing fails.
    Calm,
}

/// A way through the states.
pub(crate) struct Way {
    pub(crate) root: Root,
    pub(crate) steps: Vec<Step>,
    /// The deliveries after them that change nothing, if the run may end there.
    pub(crate) last: Vec<Step>,
}
