//! Tracks the protocol's configuration, and reconciles it with the member list in the store.
//!
//! The list is the desired membership. The leader requests one configuration change at a time until
//! they agree: a new member joins as a learner, and becomes a voter once it is up and has caught
//! up. No change is requested that would leave no live majority. After a crash the next leader
//! continues from the list.

use quorate_kernel::Process;
use quorate_mvcc::Members;
use quorate_problems::{Membership, MembershipChange, TargetRole};

/// The number of corruption check rounds without a message after which a process counts as down:
/// one election timeout.
const SILENT_ROUNDS_MAX: u32 = 4;

/// A set of processes as a bit mask.
pub(crate) type ProcessMask = u64;

pub(crate) fn bit(p: Process) -> ProcessMask {
    1u64.checked_shl(p.0.into()).unwrap_or(0)
}

fn bits(all: &[Process]) -> ProcessMask {
    all.iter().fold(0, |all, p| all | bit(*p))
}

/// The applied configuration of the protocol, and which processes are up.
#[derive(Clone, Debug)]
pub(crate) struct MembershipTracker {
    me: Process,
    pub(crate) voters: ProcessMask,
    pub(crate) learners: ProcessMask,
    /// True while the protocol's configuration is joint, between an old and a new set of voters.
    joint: bool,
    /// The number of periodic corruption-check rounds since each process was last heard from, which
    /// tells whether it is up.
    silent: Vec<u32>,
    /// True while a requested configuration change has no result.
    pub(crate) change_pending: bool,
}

impl MembershipTracker {
    /// Returns whether this process is the only voter.
    pub(crate) fn is_sole_voter(&self) -> bool {
        self.voters == bit(self.me)
    }

    /// Creates a tracker in which all `n` processes vote, until the protocol reports its
    /// configuration.
    pub(crate) fn new(me: Process, n: u16) -> Self {
        let voters = (0..n).fold(0, |all, at| all | bit(Process(at)));
        let silent = vec![SILENT_ROUNDS_MAX; n.into()];
        Self { me, voters, learners: 0, joint: false, silent, change_pending: false }
    }

    pub(crate) fn members(&self) -> ProcessMask {
        self.voters | self.learners
    }

    /// Records the configuration that the protocol reports.
    pub(crate) fn set(&mut self, members: &Membership) {
        self.voters = bits(&members.voters) | members.old.as_ref().map_or(0, |old| bits(old));
        self.learners = bits(&members.learners) & !self.voters;
        self.joint = members.old.is_some();
    }

    pub(crate) fn heard_from(&mut self, from: Process) {
        if let Some(silent) = self.silent.get_mut(from.index()) {
            *silent = 0;
        }
    }

    /// Counts one more corruption-check round since each process was last heard from, for failure
    /// detection.
    pub(crate) fn tick(&mut self) {
        self.silent.iter_mut().for_each(|silent| *silent = silent.saturating_add(1));
    }

    /// Returns the processes heard from recently, including this one.
    pub(crate) fn alive(&self) -> ProcessMask {
        let up = (0..).zip(&self.silent).filter(|(_, silent)| **silent < SILENT_ROUNDS_MAX);
        up.fold(bit(self.me), |all, (at, _)| all | bit(Process(at)))
    }

    /// Returns all other members, and non-members that are up.
    pub(crate) fn others(&self) -> impl Iterator<Item = Process> + use<> {
        let all = (self.members() | self.alive()) & !bit(self.me);
        (0..ProcessMask::BITS as u16).map(Process).filter(move |p| all & bit(*p) != 0)
    }

    /// Returns the next voter after this process in cyclic order, or `None` if there is no other
    /// voter.
    pub(crate) fn next_voter(&self) -> Option<Process> {
        let n = self.silent.len() as u16;
        let others = (1..n).map(|step| Process((self.me.0 + step) % n));
        others.into_iter().find(|p| self.voters & bit(*p) != 0)
    }

    /// Returns the next change of the protocol's configuration that moves it towards the desired
    /// member list `list`, if one is needed and safe.
    pub(crate) fn next_change(&self, list: &Members) -> Option<MembershipChange> {
        if list.is_empty() || self.joint || self.change_pending {
            return None;
        }
        let aim = |p: Process| match list.get(p.0) {
            None if self.members() & bit(p) == 0 => None,
            None => has_quorum(self.voters & !bit(p), self.alive()).then_some(TargetRole::Out),
            Some(_) if self.members() & bit(p) == 0 => Some(TargetRole::Learner),
            Some(member) if member.learner || self.voters & bit(p) != 0 => None,
            // Promote only a live learner, since it then counts towards quorums.
            Some(_) => {
                let next = self.voters | bit(p);
                (self.alive() & bit(p) != 0 && has_quorum(next, self.alive()))
                    .then_some(TargetRole::Voter)
            }
        };
        let all = || (0..self.silent.len() as u16).map(Process);
        let mut next: Vec<(Process, TargetRole)> =
            all().filter_map(|p| Some((p, aim(p)?))).collect();
        // Add before removing, to keep as many voters as possible.
        next.sort_by_key(|(_, aim)| *aim == TargetRole::Out);
        next.first().map(|first| MembershipChange::of([*first]))
    }
}

/// Returns whether a majority of `voters` is alive; false if there are no voters.
pub(crate) fn has_quorum(voters: ProcessMask, alive: ProcessMask) -> bool {
    2 * (voters & alive).count_ones() > voters.count_ones()
}

#[cfg(test)]
mod tests {
    use quorate_mvcc::{Command, Member, MemberChange, Store};

    use super::*;

    fn store(changes: &[MemberChange]) -> Store {
        let mut store = Store::default();
        let found = MemberChange::Bootstrap { members: vec![Member::default(); 3], slots: 8 };
        for change in [found].iter().chain(changes) {
            store.apply(&Command::Members(change.clone())).expect("it fits");
        }
        store
    }

    /// Returns the sequence of configuration changes requested if each succeeds at once and the
    /// processes in `up` are alive.
    fn changes(store: &Store, up: &[u16]) -> Vec<String> {
        let mut tracker = MembershipTracker::new(Process(0), 8);
        let first = (0..3).map(Process).collect();
        tracker.set(&Membership { voters: first, ..Membership::default() });
        up.iter().for_each(|p| tracker.heard_from(Process(*p)));
        let mut all = Vec::new();
        while let Some(change) = tracker.next_change(store.members()) {
            all.push(change.show());
            for (p, aim) in change.roles() {
                tracker.voters &= !bit(*p);
                tracker.learners &= !bit(*p);
                match aim {
                    TargetRole::Voter => tracker.voters |= bit(*p),
                    TargetRole::Learner => tracker.learners |= bit(*p),
                    TargetRole::Out => {}
                }
            }
            assert!(all.len() < 10, "it does not end: {all:?}");
        }
        all
    }

    /// When p2 has failed permanently and p3 replaces it, the leader requests configuration changes
    /// in an order that keeps a live quorum.
    #[test]
    fn a_dead_member_is_replaced_without_losing_the_quorum() {
        let (add, remove) = (MemberChange::Add(Member::default()), MemberChange::Remove(2));
        for (list, up, expected) in [
            (vec![], &[1, 2][..], &[][..]),
            // A new member stays a learner while it is down.
            (vec![add.clone()], &[1], &["~3"]),
            (vec![add.clone()], &[1, 3], &["~3", "+3"]),
            (vec![add.clone(), remove.clone()], &[1, 3], &["~3", "+3", "-2"]),
            (vec![remove.clone(), add.clone()], &[1], &["~3", "-2"]),
            // With p2 down, removing p1 would leave no live quorum.
            (vec![MemberChange::Remove(1)], &[1], &[]),
            (vec![MemberChange::Remove(1)], &[1, 2], &["-1"]),
        ] {
            assert_eq!(changes(&store(&list), up), expected, "{list:?} with {up:?}");
        }
    }

    #[test]
    fn a_learner_stays_one_until_it_is_promoted() {
        let learner = MemberChange::Add(Member { learner: true, ..Member::default() });
        let promoted = [learner.clone(), MemberChange::Promote(3)];
        assert_eq!(changes(&store(&[learner]), &[1, 2, 3]), ["~3"]);
        assert_eq!(changes(&store(&promoted), &[1, 2, 3]), ["~3", "+3"]);
    }
}
