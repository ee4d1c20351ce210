//! Validates the faults of a round against the fault model.

use quorate_kernel::{Faults, Process, Rounds};

use crate::semantics::message_faults::{IndexedRoundFaults, MessageFault};
use crate::semantics::{RoundEngine, RoundFault};

impl<R: Rounds> RoundEngine<'_, R> {
    /// Indexes the faults of a round by sender and receiver, rejecting any that the model does not
    /// allow.
    pub(crate) fn index_faults<'f>(
        &self,
        faults: &'f [RoundFault<R::Message>],
    ) -> Result<IndexedRoundFaults<'f, R::Message>, String> {
        let size = self.setup().group.size();
        let mut indexed =
            IndexedRoundFaults { crashes: Vec::new(), edits: (0..size).map(|_| None).collect() };
        for fault in faults {
            self.check_allowed(fault, indexed.crashes.len())?;
            match fault {
                RoundFault::Crash { process, reached } => indexed.crashes.push((*process, reached)),
                RoundFault::SendOmission { from, to } => {
                    indexed.edit(*from, *to, MessageFault::Omit)?
                }
                RoundFault::ReceiveOmission { from, to } => {
                    indexed.edit(*from, *to, MessageFault::Miss)?
                }
                RoundFault::Lie { from, to, message, lie_index } => {
                    indexed.edit(
                        *from,
                        *to,
                        MessageFault::Lie(message.as_ref(), lie_index.as_deref()),
                    )?;
                }
                RoundFault::FlipMessage { from, to, bit } => {
                    indexed.edit(*from, *to, MessageFault::Flip(Vec::from([*bit])))?;
                }
                RoundFault::FlipState { .. } => {
                    return Err("a state flips at the beginning of a round, not within".to_string());
                }
            }
        }
        for (process, _) in &indexed.crashes {
            indexed.edits[process.index()].get_or_insert_with(|| (0..size).map(|_| None).collect());
        }
        Ok(indexed)
    }

    /// Checks that the model allows `fault`, given that `crashing` processes already crash in this
    /// round.
    fn check_allowed(&self, fault: &RoundFault<R::Message>, crashing: usize) -> Result<(), String> {
        if let Some(p) = fault.culprit().filter(|p| p.index() >= self.setup().group.size()) {
            return Err(format!("there is no {p} in a group of {}", self.setup().group.n));
        }
        let kind = self.model.faults;
        let faulty = |p: Process| self.faulty().contains(p);
        match fault {
            RoundFault::Crash { process, .. } => {
                // A process that stopped on a detected bit flip does not count against the crash
                // budget.
                let after = self.crashed().len() - self.stopped().len() + crashing + 1;
                if kind != Faults::Crash {
                    return Err(format!("processes do not crash in the {} model", kind.name()));
                }
                if self.crashed().contains(*process) {
                    return Err(format!("{process} has crashed already"));
                }
                if after > usize::from(self.model.faulty_max) {
                    let most = self.model.faulty_max;
                    return Err(format!(
                        "{process} would be crash number {after}, and at most {most} may (raise -f)"
                    ));
                }
                Ok(())
            }
            RoundFault::SendOmission { from, .. }
                if faulty(*from) && matches!(kind, Faults::Omission | Faults::GeneralOmission) =>
            {
                Ok(())
            }
            RoundFault::ReceiveOmission { from, to } if self.model.is_lossy() && from != to => {
                Ok(())
            }
            RoundFault::ReceiveOmission { to, .. }
                if faulty(*to) && kind == Faults::GeneralOmission =>
            {
                Ok(())
            }
            RoundFault::Lie { from, .. } if faulty(*from) && kind == Faults::Byzantine => Ok(()),
            RoundFault::FlipMessage { from, to, .. } if from != to => Ok(()),
            RoundFault::FlipState { .. } => Ok(()),
            RoundFault::Lie { from, .. } => Err(format!("{from} is no traitor, so it cannot lie")),
            RoundFault::SendOmission { from, .. } => {
                Err(format!("{from} is not faulty by omission, so it loses nothing that it sends"))
            }
            RoundFault::ReceiveOmission { to, .. } => {
                Err(format!("{to} is not faulty by general omission, so it receives what is sent"))
            }
            RoundFault::FlipMessage { from, .. } => {
                Err(format!("what {from} tells itself crosses no wire, so no bit of it can flip"))
            }
        }
    }
}
