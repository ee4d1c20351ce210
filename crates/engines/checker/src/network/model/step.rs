//! Steps and paths in the global state graph.

use super::transition::InitialState;

/// One step of one process: an event and the choice of its transition.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct Step {
    pub(crate) kind: StepKind,
    /// The process that takes the step.
    pub(crate) process: u16,
    /// The interned id of the event that the step handles, which may be a variant in which a crash
    /// interrupts the handler.
    pub(crate) event: u32,
    /// The index of the transition among the event's possible transitions.
    pub(crate) branch: u32,
}

/// The kind of a step in the model checker's state graph: a delivery, request, timeout, fault or
/// GST.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Hash)]
pub(crate) enum StepKind {
    /// A step in which a message is delivered to the process.
    Deliver,
    /// A step in which a message is delivered with flipped bits.
    DeliverCorrupted,
    /// A step in which the process receives a client request, or takes an action.
    Request,
    /// A step in which one of the process's timers fires.
    Timer,
    /// A step in which the process receives an arbitrary message from a Byzantine process.
    Lie,
    /// The process crashes between two handler executions.
    Crash,
    /// A step in which a crashed process restarts.
    Restart,
    /// A bit flips in the process's memory or on its disk.
    Flip,
    /// A message in flight is lost. This is an explicit step only if the number of losses is
    /// bounded.
    Lose,
    /// A message that need not arrive leaves a timely network.
    Expire,
    /// GST occurs; afterwards there are no crashes, bit flips or message losses, but Byzantine
    /// processes can still lie.
    Gst,
}

impl StepKind {
    /// Returns true for a transition of a process, and false for one of the network.
    pub(crate) fn is_local(self) -> bool {
        !matches!(self, Self::Lose | Self::Expire | Self::Gst)
    }
}

/// A path through the global state graph: an initial state and the steps taken from it.
pub(crate) struct PathFromInitialState {
    pub(crate) root: InitialState,
    pub(crate) steps: Vec<Step>,
    /// If the run may end after `steps`, the deliveries still due, none of which has a visible
    /// effect.
    pub(crate) final_deliveries: Vec<Step>,
}
