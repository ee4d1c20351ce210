//! Traitors that are several copies of the honest process, under one name (Bano et al., Twins: BFT
//! systems made robust, OPODIS 2021, section 3).
//!
//! The first copy has the seat of its process, further ones have seats after those of the group.
//! What is sent to the name goes to every copy, and need not arrive at any; what a copy sends need
//! not arrive, and what it tells itself it alone hears. So the network decides which copy hears
//! what, and whom it is heard by, as partitions do in the paper. Nothing of it is entered into the
//! ledger: nobody can tell what a traitor was asked, or decided.
//!
//! No protocol has to say anything for it. But a copy says only what the honest process says after
//! some run of what it heard: who may lie in any way may lie like this, and not the other way
//! round.

use quorate_kernel::{Process, Protocol};

use super::{Interner, LocalState};

impl<P: Protocol> Interner<'_, P> {
    /// Whose name is borne by whoever has a seat.
    pub(crate) fn name_of(&self, seat: &LocalState<P>) -> Process {
        self.inquiry.named(seat.beginning, seat.process).unwrap_or(seat.process)
    }

    /// True if a seat is that of a copy.
    pub(crate) fn is_copy(&self, seat: &LocalState<P>) -> bool {
        self.inquiry.is_copy(seat.beginning, seat.process)
    }

    /// The seats to which a message goes that is sent to a name.
    pub(crate) fn receivers(&self, beginning: u16, name: Process) -> Vec<Process> {
        self.inquiry.bearers(beginning, name).collect()
    }
}
