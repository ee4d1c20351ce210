//! The state machine's dealings with peers: membership and the corruption check.

use bytes::Bytes;
use quorate_kernel::Process;
use quorate_mvcc::Quota;
use quorate_problems::Membership;

use super::{CLAIM, KvStateMachine, membership};
use crate::replication::LogProtocol;

/// The initial members of a group whose membership can change.
#[derive(Clone, Debug)]
pub struct InitialMembers {
    /// The members with which the cluster starts, indexed by member number.
    pub members: Vec<quorate_mvcc::Member>,
    /// The number of members that the group can ever have.
    pub slots: u16,
    /// This member's name and client URLs, which it publishes in the replicated member list.
    pub own: (String, Vec<String>),
}

impl<L: LogProtocol> KvStateMachine<L> {
    /// Sets the quota that this member proposes for the store when it leads.
    #[must_use]
    pub fn with_quota(self, quota: Quota) -> Self {
        Self { quota, ..self }
    }

    /// Enables membership changes, starting from the given members.
    #[must_use]
    pub fn with_initial_members(self, initial_members: Option<InitialMembers>) -> Self {
        Self { initial_members, ..self }
    }

    /// Starts a round of the corruption check: sends the peers a hash of the next range of the
    /// store's history.
    pub(super) fn broadcast_claim(&mut self) {
        self.membership.tick();
        let claim = self.comparison.claim(&self.shared.store(), self.applied);
        let payload = Bytes::from([&[CLAIM], &claim[..]].concat());
        // Future and removed members send claims too, and get answers.
        let others = self.membership.others();
        self.outbox.extend(others.map(|p| (p, payload.clone())));
        self.publish_check_results();
    }

    /// Handles a peer's answer to whether its store matches the hash that this member sent in the
    /// corruption check.
    pub(super) fn on_claim_answer(&mut self, from: Process, answer: &[u8]) {
        if self.comparison.on_answer(from, answer) {
            tracing::error!(%from, "the state of another process differs from this one's");
        }
        self.publish_check_results();
    }

    pub(super) fn publish_check_results(&self) {
        let mut known = self.shared.lock();
        let (_, corrupt, same) = self.comparison.findings();
        let is_broken = self.byzantine.as_ref().is_some_and(|state| state.is_broken());
        if is_broken && !known.corrupt {
            tracing::error!("more than f members have lied: this process does not serve any more");
        } else if corrupt && !known.corrupt {
            tracing::error!(
                "no majority has the state of this process: it does not serve any more"
            );
        }
        (known.corrupt, known.hash_matches) = (corrupt || is_broken, same);
        known.alarmed = self.comparison.alarmed() | u64::from(is_broken) << self.me.0;
    }

    /// Returns whether `p` was removed from both the member list and the protocol's configuration.
    /// Until then its vote may be needed.
    pub(super) fn has_left(&self, p: Process) -> bool {
        let in_configuration = self.membership.members() & membership::bit(p) != 0;
        !in_configuration && self.shared.store().members().has_removed(p.0)
    }

    pub(super) fn set_members(&mut self, members: &Membership) {
        self.membership.set(members);
        self.comparison.set_members(self.membership.members());
    }
}
