//! Faults in synchronous rounds, the only source of nondeterminism in such a run.

use quorate_kernel::{Faults, Group, Process, ProcessSet};
use quorate_trace::FaultKinds;

use crate::semantics::BitFlipProtection;

/// The value of [`FaultModel::losses_max`] that allows any number of lost messages.
pub const UNBOUNDED: u16 = u16::MAX;

/// The fault model of a synchronous run: the kinds of faults and their budgets.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct FaultModel {
    /// The way in which faulty processes fail.
    pub faults: Faults,
    /// The maximum number of processes that may fail in a run.
    pub faulty_max: u16,
    /// The maximum number of bits that may flip in the whole run.
    pub flips_max: u16,
    /// The maximum number of messages that links may lose in the whole run, or [`UNBOUNDED`]. Such
    /// a loss makes no process faulty (Santoro, Widmayer 1989). Losses cannot be combined with bit
    /// flips or omissions.
    pub losses_max: u16,
    /// The codes that protect messages and states against flipped bits.
    pub protection: BitFlipProtection,
}

impl FaultModel {
    /// Creates a model in which at most f processes fail in the way `faults`, without bit flips or
    /// losses.
    pub fn of(group: Group, faults: Faults) -> Self {
        let faulty_max = if faults == Faults::None { 0 } else { group.f };
        Self {
            faults,
            faulty_max,
            flips_max: 0,
            losses_max: 0,
            protection: BitFlipProtection::default(),
        }
    }

    /// True if links may lose messages.
    pub fn is_lossy(&self) -> bool {
        self.losses_max > 0
    }

    /// Returns the budget of transient faults: lost messages if links are lossy, and bit flips
    /// otherwise.
    pub fn transient_max(&self) -> u16 {
        if self.is_lossy() { self.losses_max } else { self.flips_max }
    }

    /// Returns what may fail, as the header of a trace says it.
    pub fn fault_kinds(&self) -> FaultKinds {
        let (flips, losses) = (self.flips_max > 0, self.is_lossy());
        FaultKinds { process: self.faults, flips, losses, ..FaultKinds::NONE }
    }
}

/// One fault in a synchronous round: a deviation from the protocol's fault-free execution.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub enum RoundFault<M> {
    /// A process crashes while sending in this round, reaching only some receivers.
    Crash {
        /// The process that crashes.
        process: Process,
        /// The processes that still get the crashing process's message of this round.
        reached: ProcessSet,
    },
    /// A faulty process omits to send a message.
    SendOmission {
        /// The faulty process that omits to send the message.
        from: Process,
        /// The process to which the omitted message was addressed.
        to: Process,
    },
    /// A message does not reach its receiver, through general omission at the receiver or on a
    /// lossy link.
    ReceiveOmission {
        /// The sender of the message that is not received.
        from: Process,
        /// The process that misses the message. It is faulty unless links are lossy.
        to: Process,
    },
    /// A Byzantine process sends `message` to one receiver instead of the message that the protocol
    /// prescribes.
    Lie {
        /// The Byzantine process that sends the false message.
        from: Process,
        /// The process that receives the false message.
        to: Process,
        /// The message that the Byzantine process sends; `None` for silence.
        message: Option<M>,
        /// The index of the false message among those that the protocol lets a Byzantine process
        /// send, if it is one of them.
        lie_index: Option<Vec<u32>>,
    },
    /// A bit flips in a message, or in its codeword, in transit.
    FlipMessage {
        /// The sender of the message in which the bit flips.
        from: Process,
        /// The receiver of the message in which the bit flips.
        to: Process,
        /// The index of the flipped bit in the encoded message.
        bit: u32,
    },
    /// A bit of a process's state, or of the code that protects it, flips at the beginning of this
    /// round.
    FlipState {
        /// The process in whose state the bit flips.
        process: Process,
        /// The index of the flipped bit in the process's encoded state.
        bit: u32,
    },
}

impl<M> RoundFault<M> {
    /// Returns the process to which this fault is attributed; `None` for a bit flip. That process
    /// is faulty, unless it only misses a message on a lossy link.
    pub fn culprit(&self) -> Option<Process> {
        match self {
            Self::Crash { process, .. } => Some(*process),
            Self::SendOmission { from, .. } | Self::Lie { from, .. } => Some(*from),
            Self::ReceiveOmission { to, .. } => Some(*to),
            Self::FlipMessage { .. } | Self::FlipState { .. } => None,
        }
    }

    /// Returns the process that a flipped bit hit: the owner of the state, or the sender of the
    /// message. Returns `None` for other faults.
    pub fn hit(&self) -> Option<Process> {
        match self {
            Self::FlipMessage { from, .. } => Some(*from),
            Self::FlipState { process, .. } => Some(*process),
            _ => None,
        }
    }
}
