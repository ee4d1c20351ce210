//! The changes that faults make to the messages of a round.

use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;

use quorate_kernel::{Process, ProcessSet};

/// The faults of one round, by sender.
pub(crate) struct Plan<'f, M> {
    pub(crate) crashes: Vec<(Process, &'f ProcessSet)>,
    pub(crate) edits: Vec<Option<Vec<Option<Edit<'f, M>>>>>,
}

impl<'f, M> Plan<'f, M> {
    pub(crate) fn edit(
        &mut self,
        from: Process,
        to: Process,
        edit: Edit<'f, M>,
    ) -> Result<(), String> {
        let size = self.edits.len();
        let row = self.edits.get_mut(from.index());
        let row = row.ok_or_else(|| format!("there is no {from} in a group of {size}"))?;
        let row = row.get_or_insert_with(|| (0..size).map(|_| None).collect());
        let place = row.get_mut(to.index());
        let place = place.ok_or_else(|| format!("there is no {to} in a group of {size}"))?;
        match (place, edit) {
            (place @ None, edit) => *place = Some(edit),
            (Some(Edit::Flip(bits)), Edit::Flip(more)) => bits.extend(more),
            _ => return Err(format!("two faults hit the message from {from} to {to}")),
        }
        Ok(())
    }
}

/// The change that a fault makes to one message.
pub(crate) enum Edit<'f, M> {
    /// A traitor says this, by this word of its vocabulary.
    Say(Option<&'f M>, Option<&'f [u32]>),
    /// The sender loses it.
    Omit,
    /// The receiver loses it.
    Miss,
    /// Bits of its codeword flip.
    Flip(Vec<u32>),
}

/// One message on its way: what the honest machine says, and what becomes of it.
pub(crate) struct Letter<'l, M> {
    pub(crate) from: Process,
    pub(crate) to: Process,
    pub(crate) honest: Option<&'l M>,
    pub(crate) edit: Option<&'l Edit<'l, M>>,
    /// True if the sender crashed before it sent this.
    pub(crate) cut: bool,
}
