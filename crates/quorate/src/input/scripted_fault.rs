//! Faults that the user scripts on the command line or in a scenario.

use quorate_kernel::Process;
use quorate_simulator::semantics::ByzantineStrategy;
/// How a Byzantine process behaves: by a fixed strategy, or as badly as a search can find.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum TraitorBehaviour {
    Strategy(ByzantineStrategy),
    Worst,
}

/// A fault that the user scripted for a run in synchronous rounds.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) enum ScriptedFault {
    Crash { process: Process, reached: Vec<Process> },
    Lie { from: Process, to: Process, message: String },
    OmitSend { from: Process, to: Process },
    OmitReceive { to: Process, from: Process },
    Flip { process: Process, to: Option<Process>, bit: Option<u32> },
}

impl ScriptedFault {
    /// Returns the process that this fault makes faulty from the start. There is none for a crash
    /// (the process is correct until then), a bit flip, or a loss on a lossy link.
    pub(crate) fn faulty_process(&self, is_lossy: bool) -> Option<Process> {
        match self {
            Self::OmitReceive { .. } if is_lossy => None,
            Self::Lie { from, .. } | Self::OmitSend { from, .. } => Some(*from),
            Self::OmitReceive { to, .. } => Some(*to),
            Self::Crash { .. } | Self::Flip { .. } => None,
        }
    }
}
