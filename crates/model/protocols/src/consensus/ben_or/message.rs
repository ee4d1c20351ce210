//! What is sent.

use alloc::format;
use alloc::string::String;

use quorate_kernel::{Data, Round, Value};

/// What is sent.
#[derive(Clone, Data)]
#[data(except(Message))]
pub enum Message {
    /// The estimate in a round.
    Report(Round, Value),
    /// What the reports of a round speak for, if anything.
    Proposal(Round, Option<Value>),
    /// What was decided.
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
