//! Raft cluster configurations and their quorums, including joint consensus (paper, 6; thesis, 4).

use alloc::sync::Arc;
use alloc::vec::Vec;
use core::cmp::Ordering;

use quorate_kernel::{
    Bits, Coded, Data, DecodeError, Domain, Notation, Process, Reader, Reflect, Renamed, Renaming,
    Term, Writer,
};
use quorate_problems::{Membership, MembershipChange, TargetRole};

use super::ids::RequestId;

/// The role of a member in a configuration. A joint configuration has an old and a new set of
/// voters, and needs a majority of each.
#[derive(Clone, Copy, Data)]
pub enum MemberRole {
    /// The member is a voter. In a joint configuration, it votes in both halves.
    Voter,
    /// The member votes only in the new half of a joint configuration.
    Incoming,
    /// The member votes in the old half of a joint configuration, and is not in the new one.
    Outgoing,
    /// The member votes in the old half of a joint configuration, and is a learner in the new one.
    Demoted,
    /// The member receives the log but does not vote.
    Learner,
}

/// One half of a joint configuration: the old voters or the new ones.
#[derive(Clone, Copy)]
enum JointConfigHalf {
    Old,
    New,
}

impl MemberRole {
    fn votes_in(self, half: JointConfigHalf) -> bool {
        match half {
            JointConfigHalf::Old => self.votes_in_old(),
            JointConfigHalf::New => self.votes_in_new(),
        }
    }

    fn votes_in_old(self) -> bool {
        matches!(self, Self::Voter | Self::Outgoing | Self::Demoted)
    }

    fn votes_in_new(self) -> bool {
        matches!(self, Self::Voter | Self::Incoming)
    }

    /// Returns a process's role in the joint configuration that moves it from `before` to `target`,
    /// or `None` if it is a member of neither half.
    fn during_change(before: Option<Self>, target: TargetRole) -> Option<Self> {
        let was_voter = before.is_some_and(Self::votes_in_new);
        match (target, was_voter) {
            (TargetRole::Voter, true) => Some(Self::Voter),
            (TargetRole::Voter, false) => Some(Self::Incoming),
            (TargetRole::Learner, true) => Some(Self::Demoted),
            (TargetRole::Learner, false) => Some(Self::Learner),
            (TargetRole::Out, true) => Some(Self::Outgoing),
            (TargetRole::Out, false) => None,
        }
    }

    /// Returns the role after leaving the joint configuration, or `None` if the member is removed.
    fn after_change(self) -> Option<Self> {
        match self {
            Self::Voter | Self::Incoming => Some(Self::Voter),
            Self::Demoted | Self::Learner => Some(Self::Learner),
            Self::Outgoing => None,
        }
    }
}

/// A Raft cluster configuration: the members and their roles. It may be joint.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Default, Reflect)]
#[data(notation)]
pub struct ClusterConfig {
    /// Each member with its role, sorted by process.
    roles: Vec<(Process, MemberRole)>,
    /// True if the old and new voters differ. This and the number of new voters are cached, because
    /// every reply needs them.
    joint: bool,
    voter_count: usize,
    /// For each client, its last membership change that this configuration includes.
    last_changes: Vec<(Process, RequestId)>,
}

impl Notation for ClusterConfig {
    fn notation(&self) -> Term {
        Term::words(self.to_membership().show())
    }
}

impl Coded for ClusterConfig {
    fn encode(&self, to: &mut Writer<'_>) {
        self.roles.encode(to);
        self.last_changes.encode(to);
    }

    fn decode(from: &mut Reader<'_>) -> Result<Self, DecodeError> {
        let roles = from.ascending(|(member, _): &(Process, MemberRole)| *member)?;
        let last_changes = from.ascending(|(process, _): &(Process, RequestId)| *process)?;
        Ok(Self::new(roles, last_changes))
    }
}

impl Bits for ClusterConfig {
    fn bits(&self, domain: Domain) -> u32 {
        self.roles.bits(domain)
    }

    fn flip(&mut self, bit: u32, domain: Domain) {
        self.roles.flip(bit, domain);
        *self =
            Self::new(core::mem::take(&mut self.roles), core::mem::take(&mut self.last_changes));
    }
}

impl Renamed for ClusterConfig {
    fn rename(&mut self, by: &Renaming) {
        self.roles.rename(by);
        self.roles.sort_unstable();
        self.last_changes.rename(by);
        self.last_changes.sort_unstable();
    }
}

impl ClusterConfig {
    /// Returns the configuration whose voters are the first `count` processes.
    pub(in crate::log::raft) fn first_n(count: u16) -> Self {
        Self::new((0..count).map(|at| (Process(at), MemberRole::Voter)).collect(), Vec::new())
    }

    fn new(roles: Vec<(Process, MemberRole)>, last_changes: Vec<(Process, RequestId)>) -> Self {
        let joint = roles.iter().any(|(_, role)| role.votes_in_old() != role.votes_in_new());
        let voter_count = roles.iter().filter(|(_, role)| role.votes_in_new()).count();
        Self { roles, joint, voter_count, last_changes }
    }

    #[inline]
    fn role(&self, p: Process) -> Option<MemberRole> {
        // Fast path: usually all processes are members, so the process id is the index.
        if let Some((_, role)) = self.roles.get(p.index()).filter(|(member, _)| *member == p) {
            return Some(*role);
        }
        let at = self.roles.binary_search_by_key(&p, |(member, _)| *member).ok()?;
        Some(self.roles[at].1)
    }

    /// Returns true if `p` is a member in any role.
    pub(in crate::log::raft) fn contains(&self, p: Process) -> bool {
        self.role(p).is_some()
    }

    /// Returns true if `p` votes in the old or the new configuration.
    #[inline]
    pub(in crate::log::raft) fn is_voter(&self, p: Process) -> bool {
        self.role(p).is_some_and(|role| role.votes_in_old() || role.votes_in_new())
    }

    /// Returns all members, including learners.
    pub(in crate::log::raft) fn all(&self) -> impl Iterator<Item = Process> + '_ {
        self.roles.iter().map(|(member, _)| *member)
    }

    /// Returns the processes that a joint configuration adds as voters: those that vote after the
    /// change but not before it.
    pub(in crate::log::raft) fn incoming(&self) -> impl Iterator<Item = Process> + '_ {
        self.roles
            .iter()
            .filter(|(_, role)| *role == MemberRole::Incoming)
            .map(|(member, _)| *member)
    }

    /// Returns true if this is a joint configuration, in which the old and new voters differ.
    pub(in crate::log::raft) fn is_joint(&self) -> bool {
        self.joint
    }

    /// Returns the number of voters in the new configuration.
    pub(in crate::log::raft) fn voter_count(&self) -> usize {
        self.voter_count
    }

    /// Returns the number of voters that are being added or removed.
    pub(in crate::log::raft) fn changed_voters(&self) -> usize {
        self.roles.iter().filter(|(_, role)| role.votes_in_old() != role.votes_in_new()).count()
    }

    /// Returns the voter sets that each need a quorum: one, or two in a joint configuration.
    fn halves(&self, new_half_only: bool) -> impl Iterator<Item = JointConfigHalf> + use<> {
        let joint = self.is_joint();
        let before = (!joint || !new_half_only).then_some(JointConfigHalf::Old);
        before.into_iter().chain(joint.then_some(JointConfigHalf::New))
    }

    fn half(&self, half: JointConfigHalf) -> impl Iterator<Item = Process> + '_ {
        self.roles.iter().filter(move |(_, role)| role.votes_in(half)).map(|(member, _)| *member)
    }

    /// Returns true if the processes that satisfy `has` form a quorum of the voters, or of both the
    /// old and the new voters in a joint configuration. Only an injected bug sets `new_half_only`.
    pub(in crate::log::raft) fn is_quorum(
        &self,
        size: &dyn Fn(usize) -> usize,
        new_half_only: bool,
        has: impl Fn(Process) -> bool,
    ) -> bool {
        self.halves(new_half_only).all(|half| {
            let (all, matching) = self
                .half(half)
                .fold((0, 0), |(all, matching), p| (all + 1, matching + usize::from(has(p))));
            matching >= size(all)
        })
    }

    /// Returns the highest log index that a quorum has reached, where `at` gives each process's
    /// index, if it exceeds `above`. Otherwise the result is at most `above`.
    pub(in crate::log::raft) fn quorum_index(
        &self,
        size: &dyn Fn(usize) -> usize,
        new_half_only: bool,
        above: u64,
        at: impl Fn(Process) -> u64,
    ) -> u64 {
        let of = |half| {
            let (mut all, mut ahead, mut least) = (0, 0, u64::MAX);
            for index in self.half(half).map(&at) {
                all += 1;
                if index > above {
                    (ahead, least) = (ahead + 1, least.min(index));
                }
            }
            let quorum = size(all);
            match quorum.cmp(&ahead) {
                _ if quorum == 0 => u64::MAX,
                Ordering::Greater => 0,
                Ordering::Equal => least,
                Ordering::Less => {
                    let mut index: Vec<u64> = self.half(half).map(&at).collect();
                    index.sort_unstable_by(|a, b| b.cmp(a));
                    index[quorum - 1]
                }
            }
        };
        self.halves(new_half_only).map(of).min().unwrap_or(0)
    }

    /// Returns the joint configuration that leads from this cluster configuration to the one that
    /// `change` requests.
    pub(in crate::log::raft) fn during_change(&self, change: &MembershipChange) -> Self {
        let mut roles = self.roles.clone();
        for (process, target) in change.roles() {
            let role = MemberRole::during_change(self.role(*process), *target);
            let index = roles.binary_search_by_key(process, |(member, _)| *member);
            match (index, role) {
                (Ok(at), Some(role)) => roles[at].1 = role,
                (Ok(at), None) => _ = roles.remove(at),
                (Err(at), Some(role)) => roles.insert(at, (*process, role)),
                (Err(_), None) => {}
            }
        }
        Self::new(roles, self.last_changes.clone())
    }

    /// Returns the new configuration that follows this joint one.
    pub(in crate::log::raft) fn after_change(&self) -> Self {
        let settle = |(p, role): &(Process, MemberRole)| role.after_change().map(|role| (*p, role));
        Self::new(self.roles.iter().filter_map(settle).collect(), self.last_changes.clone())
    }

    /// Records `request_id` as the client's last membership change.
    pub(in crate::log::raft) fn with_change(
        mut self,
        client: Process,
        request_id: RequestId,
    ) -> Self {
        match self.last_changes.binary_search_by_key(&client, |(known, _)| *known) {
            Ok(at) => self.last_changes[at].1 = request_id,
            Err(at) => self.last_changes.insert(at, (client, request_id)),
        }
        self
    }

    /// Returns the id of the client's last membership change, or the default id if there is none.
    pub(in crate::log::raft) fn last_change(&self, client: Process) -> RequestId {
        let known = self.last_changes.iter().find(|(known, _)| *known == client);
        known.map(|(_, request_id)| *request_id).unwrap_or_default()
    }

    /// Converts this Raft cluster configuration to the protocol-independent `Membership` that a
    /// server outputs when it applies the configuration.
    pub(in crate::log::raft) fn to_membership(&self) -> Membership {
        let joint = self.is_joint();
        let learners =
            self.roles.iter().filter(|(_, role)| role.after_change() == Some(MemberRole::Learner));
        let learners = learners.map(|(member, _)| *member);
        let last_changes = |(p, request_id): &(Process, RequestId)| {
            (*p, request_id.incarnation, request_id.number)
        };
        Membership {
            voters: self.half(JointConfigHalf::New).collect(),
            old: joint.then(|| self.half(JointConfigHalf::Old).collect()),
            learners: learners.collect(),
            applied_changes: self.last_changes.iter().map(last_changes).collect(),
        }
    }
}

/// The cluster configuration in effect, with the index of the log entry that introduced it.
#[derive(Clone, Default, Data)]
#[data(notation)]
pub struct ActiveClusterConfig {
    /// The index of the configuration entry, or 0 for the initial configuration.
    pub index: u64,
    /// The members of the cluster configuration in effect, with their roles.
    pub members: Arc<ClusterConfig>,
}

impl Notation for ActiveClusterConfig {
    fn notation(&self) -> Term {
        Term::shown(&self.members)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use alloc::vec;

    const fn p(at: u16) -> Process {
        Process(at)
    }

    fn majority(voters: usize) -> usize {
        voters / 2 + 1
    }

    /// For every change of up to four processes from every set of voters, a quorum needs a majority
    /// of both the old and the new voters, and the resulting voters are the requested ones.
    #[test]
    fn joint_quorums_need_old_and_new_majorities() {
        let aims = [TargetRole::Voter, TargetRole::Learner, TargetRole::Out];
        for old in 1..16u16 {
            let voters: Vec<Process> = (0..4).filter(|at| old >> at & 1 == 1).map(p).collect();
            let start = ClusterConfig::default()
                .during_change(&MembershipChange::of(
                    voters.iter().map(|one| (*one, TargetRole::Voter)),
                ))
                .after_change();
            for code in 0..81usize {
                let target = |at: u16| aims[code / 3usize.pow(at.into()) % 3];
                let change = MembershipChange::of((0..4).map(|at| (p(at), target(at))));
                let next = start.during_change(&change);
                let after: Vec<Process> =
                    (0..4).map(p).filter(|q| target(q.0) == TargetRole::Voter).collect();
                assert_eq!(next.is_joint(), after != voters);
                assert_eq!(next.after_change().to_membership().voters, after);
                for matching in 0..16u16 {
                    let has = |q: Process| matching >> q.0 & 1 == 1;
                    let count = |half: &[Process]| half.iter().filter(|q| has(**q)).count();
                    let need = |half: &[Process]| count(half) >= majority(half.len());
                    let wanted = need(&voters) && (after == voters || need(&after));
                    assert_eq!(
                        next.is_quorum(&majority, false, has),
                        wanted,
                        "{next:?} {matching}"
                    );
                    let index = next.quorum_index(&majority, false, 0, |q| u64::from(has(q)));
                    assert_eq!(index >= 1, wanted, "{next:?} {matching}");
                }
            }
        }
    }

    #[test]
    fn last_change_is_recorded_per_client() {
        let request_id = |number| RequestId { incarnation: 1, number };
        let members = ClusterConfig::first_n(3)
            .with_change(p(2), request_id(1))
            .with_change(p(0), request_id(4));
        assert_eq!(members.last_change(p(2)), request_id(1));
        assert_eq!(members.last_change(p(1)), RequestId::default());
        let members = members.with_change(p(2), request_id(2));
        assert_eq!(members.to_membership().applied_changes, vec![(p(0), 1, 4), (p(2), 1, 2)]);
    }
}
