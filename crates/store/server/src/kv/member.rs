//! The part of the state machine that is the same under each fault model.

pub(super) mod pending_requests;

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use quorate_kernel::Process;
use quorate_mvcc::{Command, Expirable, Lessor, Quota};
use quorate_problems::{LogRequest, Membership};

use self::pending_requests::{PendingRequests, ProposalWaiter};
use super::corruption_check::CorruptionCheck;
use super::expiry_votes::{EXPIRE_BATCH_MAX, LeaseCommand, LeaseId};
use super::leases::Leases;
use super::membership::MembershipTracker;
use super::snapshot::LoadedSnapshot;
use super::{ANSWER, CLAIM, KvSetup};
use crate::log_command::LogCommand;
use crate::shared_state::MemberSharedState;
use crate::shared_state::leadership::LeadershipTracker;

/// The store of one process, its clients' requests, and what it knows of its peers.
#[derive(Debug)]
pub struct Member {
    pub(super) me: Process,
    pub(super) n: u16,
    pub(super) shared: Arc<MemberSharedState>,
    /// The number of applied log slots: commands, no-op entries and configuration changes.
    pub(super) applied: u64,
    /// The time of the last request, in ticks.
    pub(super) now: u64,
    /// The term and the leader as of the last commit.
    pub(super) leadership: LeadershipTracker,
    pub(super) membership: MembershipTracker,
    pub(super) comparison: CorruptionCheck,
    /// True if more than f members have lied, so that no answer can be trusted.
    pub(super) is_broken: bool,
    pub(super) requests: PendingRequests,
    pub(super) leases: Leases,
    quota: Quota,
    /// Received snapshots that await installation, by applied count.
    pub(super) staged: BTreeMap<u64, LoadedSnapshot>,
    pub(super) inputs: VecDeque<LogRequest<LogCommand>>,
    pub(super) outbox: VecDeque<(Process, Bytes)>,
}

impl Member {
    pub(super) fn new(
        &KvSetup { me, n, token, quota, .. }: &KvSetup,
        shared: Arc<MemberSharedState>,
    ) -> Self {
        Self {
            me,
            n,
            shared,
            applied: 0,
            now: 0,
            leadership: LeadershipTracker::new(me),
            membership: MembershipTracker::new(me, n),
            comparison: CorruptionCheck::new(me, n),
            is_broken: false,
            requests: PendingRequests::new(token),
            leases: Leases::default(),
            quota,
            staged: BTreeMap::new(),
            inputs: VecDeque::new(),
            outbox: VecDeque::new(),
        }
    }

    pub(super) fn leads(&self) -> bool {
        self.leadership.leader == Some(self.me)
    }

    /// Returns the command that sets this member's quota, if the store has another.
    pub(super) fn quota_update(&self) -> Option<Command> {
        (self.shared.store().quota().bytes != self.quota.bytes)
            .then_some(Command::Quota(self.quota))
    }

    /// Starts a round of the corruption check: sends the peers a hash of the next range of the
    /// store's history.
    pub(super) fn broadcast_claim(&mut self) {
        self.membership.tick();
        let claim = self.comparison.claim(&self.shared.store(), self.applied);
        let payload = Bytes::from([&[CLAIM], &claim[..]].concat());
        // Future and removed members send claims too, and get answers.
        self.outbox.extend(self.membership.others().map(|p| (p, payload.clone())));
        self.publish_check_results();
    }

    /// Notes that `from` is up, and handles its message if that belongs to the corruption check.
    pub(super) fn on_message(&mut self, from: Process, payload: &[u8]) {
        self.membership.heard_from(from);
        match payload {
            [CLAIM, claim @ ..] => {
                let answer = CorruptionCheck::answer(claim, &self.shared.store(), self.applied);
                self.outbox.extend(answer.map(|it| (from, [&[ANSWER], &it[..]].concat().into())));
            }
            [ANSWER, answer @ ..] => {
                if self.comparison.on_answer(from, answer) {
                    tracing::error!(%from, "the state of another process differs from this one's");
                }
                self.publish_check_results();
            }
            _ => {}
        }
    }

    pub(super) fn publish_check_results(&self) {
        let mut known = self.shared.lock();
        let (_, corrupt, same) = self.comparison.findings();
        if self.is_broken && !known.corrupt {
            tracing::error!("more than f members have lied: this process does not serve any more");
        } else if corrupt && !known.corrupt {
            tracing::error!(
                "no majority has the state of this process: it does not serve any more"
            );
        }
        (known.corrupt, known.hash_matches) = (corrupt || self.is_broken, same);
        known.alarmed = self.comparison.alarmed() | u64::from(self.is_broken) << self.me.0;
    }

    /// Tells the client API how far the store has got, and who its members are.
    pub(super) fn publish_store(&self) {
        let store = self.shared.store();
        let mut known = self.shared.lock();
        (known.bytes, known.commands) = (store.bytes(), self.applied);
        (known.voters, known.learners) = (self.membership.voters, self.membership.learners);
        drop(known);
        self.shared.publish_revision(store.revision());
    }

    pub(super) fn set_members(&mut self, members: &Membership) {
        self.membership.set(members);
        self.comparison.set_members(self.membership.members());
    }

    /// Gives each lease its full time from now on.
    pub(super) fn restart_timers(&mut self) {
        self.leases.timers = Some(Lessor::new(&self.shared.store()));
    }

    /// Advances the timers, and votes to end the leases that have expired.
    pub(super) fn vote_on_leases(&mut self, now: Duration) {
        let expired = self.leases.timers.as_mut().map(|timers| timers.tick(now));
        for ids in expired.unwrap_or_default().chunks(EXPIRE_BATCH_MAX) {
            let (slot, ids) = (self.applied, ids.iter().map(|id| id.parts()).collect());
            self.write(&LeaseCommand::Expire { slot, ids }.bytes(), ProposalWaiter::Nobody);
        }
    }

    /// Counts a vote, and returns the command that ends the leases with more than `f` votes.
    pub(super) fn count_vote(
        &mut self,
        voter: Process,
        slot: u64,
        ids: &[LeaseId],
        f: u16,
    ) -> Command {
        let (store, votes) = (self.shared.store(), &mut self.leases.votes);
        // A session also ends with its user. Its timer and votes are dropped here.
        let has_ended = |id: &Expirable| {
            store.granted_ttl(*id).is_none() || votes.count(*id, voter, slot) > f.into()
        };
        Command::Expire(ids.iter().copied().map(Expirable::from_parts).filter(has_ended).collect())
    }
}
