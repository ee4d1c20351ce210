//! Why a run ends before its last request.

use quorate_history::{Limits, StopReason};

/// The reason why a run cannot go on.
pub(crate) enum Interruption {
    /// A node cannot be started, or does not follow the protocol. Holds the message.
    Node(String),
    /// The time or the memory of the command is used up.
    Limit(StopReason),
}

impl Interruption {
    /// Fails if a limit has been reached.
    pub(crate) fn check(limits: &Limits) -> Result<(), Self> {
        limits.reached().map_or(Ok(()), |why| Err(Self::Limit(why)))
    }

    /// Puts `subject` before the message about a node.
    pub(crate) fn about(self, subject: &str) -> Self {
        match self {
            Self::Node(message) => Self::Node(format!("{subject} {message}")),
            limit @ Self::Limit(_) => limit,
        }
    }
}

impl From<String> for Interruption {
    fn from(message: String) -> Self {
        Self::Node(message)
    }
}

impl From<std::io::Error> for Interruption {
    fn from(error: std::io::Error) -> Self {
        Self::Node(error.to_string())
    }
}

impl From<rustix::io::Errno> for Interruption {
    fn from(error: rustix::io::Errno) -> Self {
        Self::Node(error.to_string())
    }
}
