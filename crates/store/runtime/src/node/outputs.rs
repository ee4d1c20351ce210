//! The way of a protocol's outputs to its application.

use quorate_kernel::{OutputOf, Protocol};
use quorate_wal::Disk;

use super::Node;
use crate::application::Application;

impl<P: Protocol, A: Application<P>, D: Disk> Node<P, A, D> {
    /// The application takes what the protocol hands out. Where nobody else has a vote, that may be
    /// nowhere but in the records of this step: then they are stored first, so that no reader sees
    /// what a crash would take back.
    pub(super) fn hand_out(&mut self, outputs: &mut Vec<OutputOf<P>>, now: u64) {
        let drops = self.checkpoints.has_drops();
        let is_safe = drops || self.is_recorded() || !self.application.is_alone();
        if !outputs.is_empty() && !is_safe {
            // If that fails, the next commit makes the same call, and says so.
            let _ = self.store();
        }
        for output in outputs.drain(..) {
            if let Some(recording) = &mut self.recording {
                recording.output::<P>(now, &output);
            }
            self.application.apply(output, self.state.as_ref(), &self.stable);
        }
    }
}
