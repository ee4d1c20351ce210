//! Handles clients' requests to add, remove, promote or update members.

use std::time::Duration;

use quorate_etcd_api::{ClusterChange, MemberChangeError, ProposalOutcome, Replica, Unavailable};
use quorate_kernel::Process;
use quorate_mvcc::{Command, CommandResult, Error, Member, MemberChange};
use tokio::time::{sleep, timeout};

use crate::kv::membership::{bit, has_quorum};
use crate::node_handle::NodeHandle;
use crate::settings::member_id;

/// Interval between checks whether the protocol has applied a membership change.
const POLL_INTERVAL: Duration = Duration::from_millis(10);

/// The role that a member must have for a membership change to be complete.
#[derive(Clone, Copy)]
enum TargetRole {
    Member,
    Voter,
    Unchanged,
    Removed,
}

impl NodeHandle {
    /// Returns the slot of the member with the etcd member id `id`.
    fn member_slot(&self, id: u64) -> Result<u16, MemberChangeError> {
        let store = self.shared.store();
        let mut all = store.members().iter().map(|(number, _)| number);
        let found = all.find(|number| member_id(self.cluster, *number) == id);
        found.ok_or(MemberChangeError::Store(Error::MemberNotFound))
    }

    /// Waits until the store has a member list, which the group's first leader creates.
    async fn wait_for_member_list(&self) -> Result<(), MemberChangeError> {
        if !self.can_change {
            return Err(MemberChangeError::StaticMembership);
        }
        let listed = async {
            while self.shared.store().members().is_empty() {
                sleep(POLL_INTERVAL).await;
            }
        };
        let timed_out = |_| MemberChangeError::Unavailable(Unavailable::TimedOut);
        timeout(self.request_timeout, listed).await.map_err(timed_out)
    }

    /// Replicates a change of the member list, and waits until the protocol's configuration
    /// reflects it.
    async fn change(
        &self,
        change: MemberChange,
        target: TargetRole,
    ) -> Result<u64, MemberChangeError> {
        let proposed = self.propose(Command::Members(change).encode(), None).await;
        let ProposalOutcome { result: answer, .. } =
            proposed.map_err(MemberChangeError::Unavailable)?;
        let CommandResult::Member(number) = answer.map_err(MemberChangeError::Store)? else {
            return Err(MemberChangeError::Unavailable(Unavailable::Corrupt));
        };
        let in_effect = async {
            while !self.is_in_effect(number, target) {
                sleep(POLL_INTERVAL).await;
            }
        };
        let timed_out = |_| MemberChangeError::Unavailable(Unavailable::TimedOut);
        timeout(self.request_timeout, in_effect).await.map_err(timed_out)?;
        Ok(member_id(self.cluster, number))
    }

    fn is_in_effect(&self, number: u16, target: TargetRole) -> bool {
        let (known, bit) = (self.shared.status(), bit(Process(number)));
        match target {
            TargetRole::Member => (known.voters | known.learners) & bit != 0,
            TargetRole::Voter => known.voters & bit != 0,
            TargetRole::Unchanged => true,
            // A member that removes itself learns of its removal from its peers.
            TargetRole::Removed => (known.voters | known.learners) & bit == 0 || known.removed,
        }
    }

    /// Performs a client's membership change, and returns the id of the affected member.
    ///
    /// # Errors
    /// If the change is invalid for the current members or would leave no live quorum; or on a
    /// timeout, after which it may still take effect.
    pub(crate) async fn change_membership(
        &self,
        change: ClusterChange,
    ) -> Result<u64, MemberChangeError> {
        self.wait_for_member_list().await?;
        // A member that lags would judge by a list that is out of date.
        self.barrier().await.map_err(MemberChangeError::Unavailable)?;
        let known = self.shared.status();
        match change {
            ClusterChange::Add { peers, learner } => {
                let member = Member { peers, learner, ..Member::default() };
                self.change(MemberChange::Add(member), TargetRole::Member).await
            }
            ClusterChange::Remove(id) => {
                let number = self.member_slot(id)?;
                if !has_quorum(known.voters & !bit(Process(number)), known.alive) {
                    return Err(MemberChangeError::Unhealthy);
                }
                self.change(MemberChange::Remove(number), TargetRole::Removed).await
            }
            ClusterChange::Promote(id) => {
                let number = self.member_slot(id)?;
                let is_learner = |member: &Member| member.learner;
                let is_learner = self.shared.store().members().get(number).is_some_and(is_learner);
                if is_learner && known.alive & bit(Process(number)) == 0 {
                    return Err(MemberChangeError::NotInSync);
                }
                self.change(MemberChange::Promote(number), TargetRole::Voter).await
            }
            ClusterChange::UpdatePeerUrls(id, peers) => {
                let number = self.member_slot(id)?;
                self.change(MemberChange::UpdatePeerUrls(number, peers), TargetRole::Unchanged)
                    .await
            }
        }
    }
}
