//! Faults that the user wrote down.

use quorate_kernel::{Faults, Process};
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
    /// The kind of failure that it is; a flipped bit is none.
    pub(crate) fn kind(&self) -> Option<Faults> {
        match self {
            Self::Crash { .. } => Some(Faults::Crash),
            Self::Lie { .. } => Some(Faults::Byzantine),
            Self::Omit { .. } => Some(Faults::Omission),
            Self::Miss { .. } => Some(Faults::GeneralOmission),
            Self::Flip { .. } => None,
        }
    }

    /// The process that is faulty from the start because of it. There is none for a crash, which
    /// comes unannounced, and for a flipped bit.
    pub(crate) fn culprit(&self) -> Option<Process> {
        match self {
            Self::Lie { from, .. } | Self::Omit { from, .. } => Some(*from),
            Self::Miss { to, .. } => Some(*to),
            Self::Crash { .. } | Self::Flip { .. } => None,
        }
    }
}
