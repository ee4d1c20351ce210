//! Time and memory limits of the proof search.

use std::fmt;
use std::time::Instant;

/// The time and memory limits of a proof search.
#[derive(Clone, Copy, Debug)]
pub struct ProofSearchLimits {
    /// The time at which the search stops, if any.
    pub deadline: Option<Instant>,
    /// The maximum number of bytes that the search may hold.
    pub bytes: usize,
}

impl ProofSearchLimits {
    /// Limits that impose neither a deadline nor a memory bound on the proof search.
    pub const NONE: Self = Self { deadline: None, bytes: usize::MAX };

    /// Returns an error if `bytes` exceeds the memory limit or the deadline has passed.
    pub(crate) fn check(self, bytes: usize) -> Result<(), SearchStopped> {
        if bytes > self.bytes {
            return Err(SearchStopped::Memory);
        }
        match self.deadline {
            Some(deadline) if Instant::now() >= deadline => Err(SearchStopped::Time),
            _ => Ok(()),
        }
    }
}

/// The reason why a proof search ended without an answer.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum SearchStopped {
    /// The proof search stopped because its deadline passed.
    Time,
    /// The proof search stopped because it exceeded its memory limit.
    Memory,
    /// The proof search stopped because the question is too large: it has too many processes,
    /// losses, views or executions.
    Size,
    /// The proof search stopped because the view graph supports only models with exactly one
    /// Byzantine process.
    UnsupportedByzantineCount,
    /// The available methods found neither an algorithm nor an impossibility proof.
    Inconclusive,
}

impl fmt::Display for SearchStopped {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.write_str(match self {
            Self::Time => "the time is spent",
            Self::Memory => "the memory is spent",
            Self::Size => "there are more views than can be numbered",
            Self::UnsupportedByzantineCount => "the graph of views supports exactly one traitor",
            Self::Inconclusive => "no method of proof applies to this model",
        })
    }
}

impl std::error::Error for SearchStopped {}
