//! Names a call of a protocol's own code, so that one which never returns can be reported.

use super::data::AnyData;
use super::messages_and_storage::AnyMessage;
use crate::Process;

/// A call of a protocol's own code, with the event that it handles.
#[derive(Clone, Debug)]
pub enum Call {
    /// The function of this name, which belongs to no process, such as `configure`.
    Function(&'static str),
    /// `start` of this process.
    Start(Process),
    /// `on_input` of this process, with the input.
    Input(Process, AnyData),
    /// `on_message` of the receiver.
    Message {
        /// The sender.
        from: Process,
        /// The receiver.
        to: Process,
        /// The message that arrives.
        message: AnyMessage,
    },
    /// `on_timer` of this process, with the timer.
    Timer(Process, AnyData),
    /// `send` of this process in this round.
    Send(Process, u16),
    /// `receive` of this process in this round.
    Receive(Process, u16),
    /// `lies` of a traitor, or the function with which it builds one of them.
    Lies {
        /// The traitor.
        from: Process,
        /// The process to which it lies.
        to: Process,
    },
    /// The problem's observer, on an event of this process.
    Observe(Process),
    /// The predicates of the invariant or leads-to property of this name.
    Property(&'static str),
    /// The monitor of the requirement of this name.
    Monitor(&'static str),
}

impl Call {
    /// Returns true if a panic in this call must not be caught. That of a property is caught with
    /// the observer around it, and that of `lies` belongs to no run.
    pub fn unwinds(&self) -> bool {
        matches!(self, Self::Lies { .. } | Self::Property(_))
    }
}
