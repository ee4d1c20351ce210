//! The messages of Ben-Or's protocol.

use alloc::format;
use alloc::string::String;

use quorate_kernel::{Data, Value};

/// A message of one round of Ben-Or's protocol.
#[derive(Clone, Data)]
#[data(except(Message))]
pub enum Message {
    /// Reports the sender's current estimate in the first step of a round.
    Report(Value),
    /// Proposes, in the second step of a round, the value that enough reports agree on, or `None`
    /// (the paper's "?").
    Proposal(Option<Value>),
}

impl Message {
    pub(super) fn value(&self) -> Option<Value> {
        match *self {
            Self::Report(value) => Some(value),
            Self::Proposal(value) => value,
        }
    }
}

impl quorate_kernel::Message for Message {
    fn label(&self, name: &dyn Fn(Value) -> String) -> String {
        match self {
            Self::Report(value) => format!("report {}", name(*value)),
            Self::Proposal(Some(value)) => format!("propose {}", name(*value)),
            Self::Proposal(None) => "propose nothing".into(),
        }
    }
}
