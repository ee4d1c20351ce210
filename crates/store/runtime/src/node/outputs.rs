//! Delivery of a protocol's outputs to its application.

use quorate_kernel::{OutputOf, Problem, Protocol};
use quorate_wal::Disk;

use super::Node;
use crate::application::Application;

impl<P: Protocol, A: Application<P>, D: Disk> Node<P, A, D> {
    /// Applies the outputs of a step. A sole voter first makes the step's records durable, since
    /// they are the only copy and no reader may see what a crash would undo. It does not do so
    /// while a trace is recorded or a compaction of the log is uncommitted.
    pub(super) fn apply_outputs(&mut self, outputs: &mut Vec<OutputOf<P>>, now: u64) {
        let compacted = self.checkpoints.has_compaction();
        let is_safe = compacted || self.is_recorded() || !self.application.is_sole_voter();
        if !outputs.is_empty() && !is_safe {
            // On failure the next commit retries and reports the error.
            let _ = self.store();
        }
        for output in outputs.drain(..) {
            // An auxiliary output, such as a vote, is for the monitors alone. No trace shows it.
            if let Some(recording) = &mut self.recording
                && !P::Problem::is_auxiliary(&output)
            {
                recording.output::<P>(now, &output);
            }
            self.application.apply(output, self.state.as_ref(), &self.stable);
        }
    }
}
