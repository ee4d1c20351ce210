//! Faults that the user wrote down.

use quorate_kernel::Process;
use quorate_semantics::Manner;
/// The behaviour of a traitor.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Behaviour {
    Manner(Manner),
    Worst,
}

/// A fault that the user wrote down.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) enum Written {
    Crash { process: Process, reached: Vec<Process> },
    Lie { from: Process, to: Process, word: String },
    Omit { from: Process, to: Process },
    Miss { to: Process, from: Process },
    Flip { process: Process, to: Option<Process>, bit: Option<u32> },
}

impl Written {
    /// The process that is faulty from the start because of it. There is none for a crash, which
    /// comes unannounced, for a flipped bit, and for a message that a lossy link loses.
    pub(crate) fn culprit(&self, is_lossy: bool) -> Option<Process> {
        match self {
            Self::Miss { .. } if is_lossy => None,
            Self::Lie { from, .. } | Self::Omit { from, .. } => Some(*from),
            Self::Miss { to, .. } => Some(*to),
            Self::Crash { .. } | Self::Flip { .. } => None,
        }
    }
}
