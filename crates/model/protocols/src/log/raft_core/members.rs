//! The members of minimal Raft, and its quorums.
//!
//! Unless a setting changes the members, a quorum is a majority of all, and no handler needs the
//! real group. The proof for all sizes is about that case.

use alloc::vec;
use alloc::vec::Vec;

use quorate_kernel::{Figure, Process, ProcessSet};
use quorate_problems::{MembershipChange, TargetRole};
use quorate_threshold::voting::{Index, Name, Payload, Votes};

use super::{
    ANY_TERM, APPEND, CHANGE, CHANGE_BEFORE_TERM, COUNTS_TWICE, Cx, LATEST_CONFIG, Node,
    ONE_COPY_FEWER, ONE_VOTE_FEWER, Role, UNION, WHEN_APPLIED,
};
use crate::quorum::half;

/// Returns the latest configuration up to log index `through`, with the index of its entry, or
/// `None` if the members are fixed.
fn latest<'c>(through: Index, cx: &'c Cx<'_>) -> Option<(u64, &'c ProcessSet)> {
    let first = cx.config.members.as_ref()?;
    Some(cx.stable().configurations(*through.real()).last().unwrap_or((0, first)))
}

/// Returns true if this process is a member of the latest configuration up to log index `through`.
pub(super) fn is_member(through: Index, cx: &Cx<'_>) -> bool {
    latest(through, cx).is_none_or(|(_, members)| members.contains(*cx.me().real()))
}

/// Returns true if this process is a member of the latest configuration in its log.
pub(super) fn is_latest_member(cx: &Cx<'_>) -> bool {
    is_member(u64::MAX.into(), cx)
}

impl Node {
    /// Returns the configurations that each need a majority, with their log indices, oldest first.
    fn active_configs<'c>(
        &self,
        first: &'c ProcessSet,
        cx: &'c Cx<'_>,
    ) -> Vec<(u64, &'c ProcessSet)> {
        let known = if cx.has_mutation(WHEN_APPLIED) { *self.applied.real() } else { u64::MAX };
        let mut all = vec![(0, first)];
        all.extend(cx.stable().configurations(known));

        let committed = all.iter().rposition(|(index, _)| index <= self.commit.real()).unwrap_or(0);
        let oldest = if cx.config.majority_of_each { committed } else { all.len() - 1 };
        all.split_off(oldest)
    }

    /// Returns true if a process is a member of an active configuration.
    pub(super) fn is_active(&self, process: Name, cx: &Cx<'_>) -> bool {
        let Some(first) = &cx.config.members else { return true };
        self.active_configs(first, cx).iter().any(|(_, members)| members.contains(*process.real()))
    }

    /// Returns true if the latest active configuration is committed, and lacks this process.
    pub(super) fn has_left(&self, cx: &Cx<'_>) -> bool {
        let Some(first) = &cx.config.members else { return false };
        self.active_configs(first, cx).last().is_some_and(|(index, members)| {
            index <= self.commit.real() && !members.contains(*cx.me().real())
        })
    }

    /// Returns true if some real processes have a majority of every active configuration.
    pub(super) fn is_quorum(&self, voters: &ProcessSet, cx: &Cx<'_>) -> bool {
        let Some(first) = &cx.config.members else {
            return voters.len() >= cx.config.majority.in_group(cx.real_group());
        };

        let has_majority = |members: &ProcessSet| {
            2 * members.iter().filter(|p| voters.contains(*p)).count() > members.len()
        };
        let configs = self.active_configs(first, cx);
        if cx.has_mutation(UNION) {
            return has_majority(&configs.iter().flat_map(|(_, members)| members.iter()).collect());
        }
        configs.iter().all(|(_, members)| has_majority(members))
    }

    /// Returns true if `voters` is a quorum, or would be one with one more process.
    fn is_nearly_quorum(&self, voters: &ProcessSet, cx: &Cx<'_>) -> bool {
        let with = |other: Process| voters.iter().chain([other]).collect();
        cx.real_group().processes().any(|other| self.is_quorum(&with(other), cx))
    }

    /// Returns true if this process is a candidate that has enough votes.
    pub(super) fn is_elected(&mut self, cx: &Cx<'_>) -> bool {
        let needs_fewer = cx.has_mutation(ONE_VOTE_FEWER);
        match &mut self.role {
            Role::Candidate(votes) if cx.config.members.is_none() && needs_fewer => {
                cx.has_reached(votes, &half())
            }
            Role::Candidate(votes) if cx.config.members.is_none() => {
                cx.has_reached(votes, &cx.config.majority)
            }
            Role::Candidate(votes) => {
                let votes = votes.real().clone();
                if needs_fewer {
                    self.is_nearly_quorum(&votes, cx)
                } else {
                    self.is_quorum(&votes, cx)
                }
            }
            Role::Follower | Role::Leader(_) => false,
        }
    }

    /// Returns the highest index that a quorum has stored, if this process leads, and that index is
    /// new and has an entry of its term.
    pub(super) fn next_commit(&mut self, cx: &Cx<'_>) -> Option<Index> {
        let Role::Leader(lead) = &mut self.role else { return None };
        let needs_fewer = cx.has_mutation(ONE_COPY_FEWER);

        let index = if cx.config.members.is_some() {
            let match_index = lead.match_index.real().clone();
            let is_stored = |index: &u64| {
                let others = match_index.iter().filter(|(_, through)| *through >= index);
                let copies = others.map(|(p, _)| *p).chain([*cx.me().real()]).collect();
                if needs_fewer {
                    self.is_nearly_quorum(&copies, cx)
                } else {
                    self.is_quorum(&copies, cx)
                }
            };
            (self.commit.real() + 1..=*cx.log().last_index().real()).rev().find(is_stored)?.into()
        } else if needs_fewer {
            cx.reached_by(&mut lead.match_index, &half())
        } else {
            cx.reached_by(&mut lead.match_index, &cx.config.majority)
        };

        let is_own =
            || cx.has_mutation(ANY_TERM) || cx.log().term_at(index) == Some(cx.stable().term);
        (index > self.commit && is_own()).then_some(index)
    }

    /// Returns the picture of a candidate's votes. It is empty while two configurations count.
    pub(super) fn tally(&self, votes: &Votes, cx: &Cx<'_>) -> Figure {
        let all = ProcessSet::all(cx.real_group());
        let first = cx.config.members.as_ref().unwrap_or(&all);
        let [(_, members)] = self.active_configs(first, cx)[..] else { return Figure::None };
        let voters = votes.real().iter().filter(|voter| members.contains(*voter));
        let needed = members.len() / 2 + usize::from(!cx.has_mutation(ONE_VOTE_FEWER));

        // This bug keeps a duplicate under the name of a process that has not voted, so the names
        // would be false.
        if cx.has_mutation(COUNTS_TWICE) {
            let votes = voters.map(|_| "vote".into()).collect();
            return Figure::Tally { caption: "votes, with duplicates".into(), votes, needed };
        }
        Figure::voters("votes".into(), voters, needed)
    }

    /// Takes a request for a membership change, if this process leads.
    pub(super) fn request_change(
        &mut self,
        change: impl FnOnce(&mut Cx<'_>) -> MembershipChange,
        cx: &mut Cx<'_>,
    ) {
        if let Role::Leader(leader) = &mut self.role {
            leader.pending_change = Some(change(cx));
            self.try_change_members(cx);
        }
    }

    /// Appends the pending membership change once that is safe. Drops a change that is not allowed.
    pub(super) fn try_change_members(&mut self, cx: &mut Cx<'_>) {
        let Role::Leader(lead) = &mut self.role else { return };
        let Some(change) = &lead.pending_change else { return };
        let Some((at, latest)) = latest(u64::MAX.into(), cx) else { return };
        // A change must wait until an entry of this term is committed.
        let has_committed = cx.log().term_at(self.commit) == Some(cx.stable().term);
        let has_committed =
            has_committed || cx.has_mutation(CHANGE_BEFORE_TERM) || cx.has_mutation(WHEN_APPLIED);
        if !cx.config.majority_of_each && (at > *self.commit.real() || !has_committed) {
            return;
        }

        let mut members = latest.clone();
        for (process, target) in change.roles() {
            match target {
                TargetRole::Voter => members.insert(*process),
                _ => members.remove(*process),
            };
        }
        lead.pending_change = None;

        let processes = cx.real_group().processes();
        let differ = processes.filter(|p| members.contains(*p) != latest.contains(*p));
        if (cx.config.majority_of_each || differ.count() <= 1) && !members.is_empty() {
            cx.cite(CHANGE);
            cx.cite(APPEND);
            cx.cite(LATEST_CONFIG);
            self.append_real(Payload::Members(members), cx);
        }
    }
}

/// Chooses a change of the latest configuration: of one process, or of any number of them if every
/// configuration needs its own majority.
pub(super) fn random_change(cx: &mut Cx<'_>) -> MembershipChange {
    let group = cx.real_group();
    let latest = latest(u64::MAX.into(), cx).map_or(ProcessSet::all(group), |(_, all)| all.clone());
    let first = Process(cx.choose(group.n.into()) as u16);
    let is_changed = |p: &Process| *p == first || cx.config.majority_of_each && cx.choose(2) == 1;
    let role = |p: Process| if latest.contains(p) { TargetRole::Out } else { TargetRole::Voter };
    MembershipChange::of(group.processes().filter(is_changed).map(|p| (p, role(p))))
}
