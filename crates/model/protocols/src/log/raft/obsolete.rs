//! Identifies Raft messages that can no longer have any effect, so that the model checker can
//! discard them.

use quorate_kernel::Process;
use quorate_problems::Payload;

use super::{CandidateState, Message, Raft, Role};

impl<C: Payload> Raft<C> {
    /// Returns true for a message that its receiver will always ignore: a reply from an earlier
    /// term or to a superseded request, a TimeoutNow from an earlier term, or a message for a
    /// leader or candidate role that the receiver does not have in the message's term and cannot
    /// regain.
    pub(super) fn is_obsolete_message(&self, from: Process, message: &Message<C>) -> bool {
        let is_leader = matches!(self.role, Role::Leader(_));
        match message {
            Message::Vote { term, pre, granted, .. } => {
                let counts =
                    |election: &CandidateState<C>| *granted && election.awaits_vote_of(from);
                let awaited = matches!(&self.role, Role::Candidate(election) if counts(election));
                *term < self.term || (*term == self.term && (*pre || !awaited))
            }
            Message::AppendAccepted { term, .. }
            | Message::AppendRejected { term, .. }
            | Message::Submit { term, .. }
            | Message::TransferLeadership(term)
            | Message::ChangeMembers(term, ..) => {
                *term < self.term || (*term == self.term && !is_leader)
            }
            Message::TimeoutNow(term) => *term < self.term,
            Message::ChangeResult(term, request_id, refused) => {
                self.is_stale_result((*term, *request_id), *refused)
            }
            Message::ReadIndexReply(request_id, _) => *request_id != self.reads.request_id(),
            _ => false,
        }
    }
}
