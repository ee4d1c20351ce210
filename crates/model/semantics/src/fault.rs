//! Faults: the only freedom in a synchronous run.

use alloc::string::String;
use alloc::vec::Vec;

use quorate_kernel::{Faults, Group, Process, ProcessSet};

use crate::Protection;

/// As [`Model::losses_max`]: any message may be lost.
pub const UNBOUNDED: u16 = u16::MAX;

/// What may fail in a run, and how often.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Model {
    /// The kind of failure of a process.
    pub faults: Faults,
    /// The number of processes that may fail.
    pub faulty_max: u16,
    /// The number of bits that may flip in the whole run.
    pub flips_max: u16,
    /// The number of messages that links may lose in the whole run, or [`UNBOUNDED`]. Nobody is
    /// faulty for such a loss (Santoro, Widmayer 1989). It excludes flipped bits and omissions.
    pub losses_max: u16,
    /// The codes that protect messages and states against flipped bits.
    pub protection: Protection,
}

impl Model {
    /// At most f processes of a group fail, by this kind; no bit flips.
    pub fn of(group: Group, faults: Faults) -> Self {
        let faulty_max = if faults == Faults::None { 0 } else { group.f };
        Self { faults, faulty_max, flips_max: 0, losses_max: 0, protection: Protection::default() }
    }

    /// True if links may lose messages.
    pub fn is_lossy(&self) -> bool {
        self.losses_max > 0
    }

    /// The number of transient faults in a run: lost messages, or else flipped bits.
    pub fn transient_max(&self) -> u16 {
        if self.is_lossy() { self.losses_max } else { self.flips_max }
    }

    /// The word for the model in files: the kind of failure, or `flip` if bits flip and no
    /// process fails. Lossy links add `+loss`.
    pub fn word(&self) -> String {
        match (self.faults, self.flips_max) {
            (faults, _) if self.is_lossy() => alloc::format!("{}+loss", faults.word()),
            (Faults::None, 1..) => "flip".into(),
            (faults, 1..) => alloc::format!("{}+flip", faults.word()),
            (faults, 0) => faults.word().into(),
        }
    }
}

/// One deviation from what the protocol's own code would have done.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub enum Fault<M> {
    /// A process crashes while it sends in this round, and reaches just these others.
    Crash {
        /// Who.
        process: Process,
        /// The processes that still get its message of this round.
        reached: ProcessSet,
    },
    /// A faulty process loses a message that it should have sent.
    Omit {
        /// The sender, which is faulty.
        from: Process,
        /// The recipient.
        to: Process,
    },
    /// A message does not reach its receiver: by general omission there, or on a lossy link.
    Miss {
        /// The sender.
        from: Process,
        /// The recipient, which is faulty unless links are lossy.
        to: Process,
    },
    /// A traitor says this instead; nothing at all if `said` is `None`.
    Lie {
        /// The traitor.
        from: Process,
        /// The recipient.
        to: Process,
        /// What it says.
        said: Option<M>,
        /// The reading of its vocabulary's odometer, if it is one.
        word: Option<Vec<u32>>,
    },
    /// A bit of a message, or of the code that protects it, flips on the way.
    FlipMessage {
        /// The sender.
        from: Process,
        /// The recipient.
        to: Process,
        /// The bit.
        bit: u32,
    },
    /// A bit of a state, or of the code that protects it, flips at the beginning of this round.
    FlipState {
        /// Whose state.
        process: Process,
        /// The bit.
        bit: u32,
    },
}

impl<M> Fault<M> {
    /// Whose deviation it is: the process that is faulty for it. A flipped bit is nobody's.
    pub fn culprit(&self) -> Option<Process> {
        match self {
            Self::Crash { process, .. } => Some(*process),
            Self::Omit { from, .. } | Self::Lie { from, .. } => Some(*from),
            Self::Miss { to, .. } => Some(*to),
            Self::FlipMessage { .. } | Self::FlipState { .. } => None,
        }
    }

    /// The process that a flipped bit hit: the owner of the state, or the sender of the message.
    pub fn hit(&self) -> Option<Process> {
        match self {
            Self::FlipMessage { from, .. } => Some(*from),
            Self::FlipState { process, .. } => Some(*process),
            _ => None,
        }
    }
}
