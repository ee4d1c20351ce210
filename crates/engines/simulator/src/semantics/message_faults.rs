//! The faults of one synchronous round, indexed by the message that they affect.

use quorate_kernel::{Process, ProcessSet};

/// The faults of one synchronous round: its crashes, and its message faults indexed by sender and
/// receiver.
pub(crate) struct IndexedRoundFaults<'f, M> {
    pub(crate) crashes: Vec<(Process, &'f ProcessSet)>,
    pub(crate) edits: Vec<Option<Vec<Option<MessageFault<'f, M>>>>>,
}

impl<'f, M> IndexedRoundFaults<'f, M> {
    pub(crate) fn edit(
        &mut self,
        from: Process,
        to: Process,
        edit: MessageFault<'f, M>,
    ) -> Result<(), String> {
        let size = self.edits.len();
        let row = self.edits.get_mut(from.index());
        let row = row.ok_or_else(|| format!("there is no {from} in a group of {size}"))?;
        let row = row.get_or_insert_with(|| (0..size).map(|_| None).collect());
        let slot = row.get_mut(to.index());
        let slot = slot.ok_or_else(|| format!("there is no {to} in a group of {size}"))?;
        match (slot, edit) {
            (slot @ None, edit) => *slot = Some(edit),
            (Some(MessageFault::Flip(bits)), MessageFault::Flip(more)) => bits.extend(more),
            _ => return Err(format!("two faults hit the message from {from} to {to}")),
        }
        Ok(())
    }
}

/// The change that a fault makes to one message.
pub(crate) enum MessageFault<'f, M> {
    /// A Byzantine sender sends this message, or nothing, instead. The second field is the
    /// message's index among the sender's possible lies, if it has one.
    Lie(Option<&'f M>, Option<&'f [u32]>),
    /// The sender omits to send the message.
    Omit,
    /// The receiver omits to receive the message, or a lossy link loses it.
    Miss,
    /// These bits of the message's codeword flip.
    Flip(Vec<u32>),
}

/// One message of a round: its endpoints, its honest content, and the fault that affects it.
pub(crate) struct MessageInTransit<'l, M> {
    pub(crate) from: Process,
    pub(crate) to: Process,
    pub(crate) honest: Option<&'l M>,
    pub(crate) edit: Option<&'l MessageFault<'l, M>>,
    /// Whether the sender crashed before sending this message.
    pub(crate) sender_crashed: bool,
}
