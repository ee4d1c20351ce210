//! Who takes part: the members by the protocol's log, and how the leader has it follow the list of
//! members in the store.
//!
//! The list says who is to be a member. The leader asks the protocol for one change at a time until
//! it is so: a new member learns first, and votes once it runs and has everything. A change that
//! would leave no majority of running voters is not asked for. So whoever crashes in between, the
//! next leader goes on.

use quorate_kernel::Process;
use quorate_mvcc::Members;
use quorate_problems::{Aim, Change, Membership};

/// After how many comparisons without a word from a process it is taken to be down: an election
/// timeout.
const SILENCE: u32 = 4;

/// A set of processes, a bit for each.
pub(crate) type Bits = u64;

pub(crate) fn bit(p: Process) -> Bits {
    1u64.checked_shl(p.0.into()).unwrap_or(0)
}

fn bits(all: &[Process]) -> Bits {
    all.iter().fold(0, |all, p| all | bit(*p))
}

/// The members by the protocol's log, as far as it is applied, and who of them is up.
#[derive(Clone, Debug)]
pub(crate) struct Roster {
    me: Process,
    pub(crate) voters: Bits,
    pub(crate) learners: Bits,
    /// True while voters come or go.
    joint: bool,
    /// For how many comparisons each process was silent.
    silent: Vec<u32>,
    /// True if a change was asked for, and has no result.
    pub(crate) asks: bool,
}

impl Roster {
    /// True if this process has the only vote.
    pub(crate) fn is_alone(&self) -> bool {
        self.voters == bit(self.me)
    }

    /// All of `n` processes vote, until the protocol says otherwise.
    pub(crate) fn new(me: Process, n: u16) -> Self {
        let voters = (0..n).fold(0, |all, at| all | bit(Process(at)));
        let silent = vec![SILENCE; n.into()];
        Self { me, voters, learners: 0, joint: false, silent, asks: false }
    }

    pub(crate) fn members(&self) -> Bits {
        self.voters | self.learners
    }

    /// The protocol says who the members are.
    pub(crate) fn set(&mut self, members: &Membership) {
        self.voters = bits(&members.voters) | members.old.as_ref().map_or(0, |old| bits(old));
        self.learners = bits(&members.learners) & !self.voters;
        self.joint = members.old.is_some();
    }

    pub(crate) fn hears(&mut self, from: Process) {
        if let Some(silent) = self.silent.get_mut(from.index()) {
            *silent = 0;
        }
    }

    /// Some time has gone.
    pub(crate) fn waits(&mut self) {
        self.silent.iter_mut().for_each(|silent| *silent = silent.saturating_add(1));
    }

    /// The processes that are up, this one included.
    pub(crate) fn alive(&self) -> Bits {
        let up = (0..).zip(&self.silent).filter(|(_, silent)| **silent < SILENCE);
        up.fold(bit(self.me), |all, (at, _)| all | bit(Process(at)))
    }

    /// All members but this one, and others that are up.
    pub(crate) fn others(&self) -> impl Iterator<Item = Process> + use<> {
        let all = (self.members() | self.alive()) & !bit(self.me);
        (0..Bits::BITS as u16).map(Process).filter(move |p| all & bit(*p) != 0)
    }

    /// The process that is next after this one and votes.
    pub(crate) fn next_voter(&self) -> Option<Process> {
        let n = self.silent.len() as u16;
        let others = (1..n).map(|step| Process((self.me.0 + step) % n));
        others.into_iter().find(|p| self.voters & bit(*p) != 0)
    }

    /// The next change that the protocol is to make, so that its members become those of a list.
    pub(crate) fn next_change(&self, list: &Members) -> Option<Change> {
        if list.is_empty() || self.joint || self.asks {
            return None;
        }
        let aim = |p: Process| match list.get(p.0) {
            None if self.members() & bit(p) == 0 => None,
            None => has_quorum(self.voters & !bit(p), self.alive()).then_some(Aim::Out),
            Some(_) if self.members() & bit(p) == 0 => Some(Aim::Learner),
            Some(member) if member.learner || self.voters & bit(p) != 0 => None,
            // It has to run, since from then on it counts.
            Some(_) => {
                let next = self.voters | bit(p);
                (self.alive() & bit(p) != 0 && has_quorum(next, self.alive())).then_some(Aim::Voter)
            }
        };
        let all = || (0..self.silent.len() as u16).map(Process);
        let mut next: Vec<(Process, Aim)> = all().filter_map(|p| Some((p, aim(p)?))).collect();
        // Who can come comes before others go, so that there are never fewer voters than need be.
        next.sort_by_key(|(_, aim)| *aim == Aim::Out);
        next.first().map(|first| Change::of([*first]))
    }
}

/// True if a majority of these voters is up; there has to be one.
pub(crate) fn has_quorum(voters: Bits, alive: Bits) -> bool {
    2 * (voters & alive).count_ones() > voters.count_ones()
}

#[cfg(test)]
mod tests {
    use quorate_mvcc::{Command, Member, MemberChange, Store};

    use super::*;

    fn store(changes: &[MemberChange]) -> Store {
        let mut store = Store::default();
        let found = MemberChange::Found { members: vec![Member::default(); 3], seats: 8 };
        for change in [found].iter().chain(changes) {
            store.apply(&Command::Members(change.clone())).expect("it fits");
        }
        store
    }

    /// What the protocol is asked for, one change after the other, if it makes each at once, and
    /// these processes are up.
    fn changes(store: &Store, up: &[u16]) -> Vec<String> {
        let mut roster = Roster::new(Process(0), 8);
        let first = (0..3).map(Process).collect();
        roster.set(&Membership { voters: first, ..Membership::default() });
        up.iter().for_each(|p| roster.hears(Process(*p)));
        let mut all = Vec::new();
        while let Some(change) = roster.next_change(store.members()) {
            all.push(change.show());
            for (p, aim) in change.aims() {
                roster.voters &= !bit(*p);
                roster.learners &= !bit(*p);
                match aim {
                    Aim::Voter => roster.voters |= bit(*p),
                    Aim::Learner => roster.learners |= bit(*p),
                    Aim::Out => {}
                }
            }
            assert!(all.len() < 10, "it does not end: {all:?}");
        }
        all
    }

    /// p2 is dead for good, and p3 takes its place.
    #[test]
    fn a_dead_member_is_replaced_without_losing_the_quorum() {
        let (add, remove) = (MemberChange::Add(Member::default()), MemberChange::Remove(2));
        for (list, up, due) in [
            (vec![], &[1, 2][..], &[][..]),
            // It is not waited for while it does not run.
            (vec![add.clone()], &[1], &["~3"]),
            (vec![add.clone()], &[1, 3], &["~3", "+3"]),
            (vec![add.clone(), remove.clone()], &[1, 3], &["~3", "+3", "-2"]),
            (vec![remove.clone(), add.clone()], &[1], &["~3", "-2"]),
            // Without p1 and p2 nobody goes: what is left could do nothing.
            (vec![MemberChange::Remove(1)], &[1], &[]),
            (vec![MemberChange::Remove(1)], &[1, 2], &["-1"]),
        ] {
            assert_eq!(changes(&store(&list), up), due, "{list:?} with {up:?}");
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
