//! The messages of Ben-Or's protocol.

use alloc::format;
use alloc::string::String;

use quorate_kernel::{Data, Round, Value};

/// A message of Ben-Or's protocol.
#[derive(Clone, Data)]
#[data(except(Message))]
pub enum Message {
    /// Reports the sender's current estimate in the first step of a round.
    Report(Round, Value),
    /// Proposes, in the second step of a round, the value that enough reports agree on, or `None`
    /// (the paper's "?").
    Proposal(Round, Option<Value>),
    /// Announces the value that the sender has decided.
    Decided(Value),
}

impl quorate_kernel::Message for Message {
    fn label(&self, name: &dyn Fn(Value) -> String) -> String {
        match self {
            Self::Report(round, value) => format!("report {round}: {}", name(*value)),
            Self::Proposal(round, Some(value)) => format!("propose {round}: {}", name(*value)),
            Self::Proposal(round, None) => format!("propose {round}: ?"),
            Self::Decided(value) => format!("decided {}", name(*value)),
        }
    }
}
