//! Messages that can make no difference any more, whenever they arrive.

use quorate_kernel::Process;
use quorate_problems::Payload;

use super::{Election, Message, Raft, Role};

impl<C: Payload> Raft<C> {
    /// What is of an earlier term; and of this one what counts only for who leads in it, or stands,
    /// which nobody does twice.
    pub(super) fn has_passed(&self, from: Process, message: &Message<C>) -> bool {
        let leads = matches!(self.role, Role::Leader(_));
        match message {
            Message::Vote { term, pre, granted, .. } => {
                let counts = |election: &Election<C>| *granted && election.counts(from);
                let stands = matches!(&self.role, Role::Candidate(election) if counts(election));
                *term < self.term || (*term == self.term && (*pre || !stands))
            }
            Message::AppendAccepted { term, .. }
            | Message::AppendRejected { term, .. }
            | Message::TransferLeadership(term)
            | Message::ChangeMembers(term, ..) => {
                *term < self.term || (*term == self.term && !leads)
            }
            Message::TimeoutNow(term) => *term < self.term,
            Message::ChangeResult(term, attempt, refused) => {
                self.is_over((*term, *attempt), *refused)
            }
            Message::ReadIndexReply(attempt, _) => *attempt != self.reads.attempt(),
            _ => false,
        }
    }
}
