//! How the processes of a design fail, if it has roles beside its group.

use std::ops::Range;

use quorate_kernel::{Process, ProcessSet};

/// The faults of the n processes, or of those in one role.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct RoleFaults {
    /// The numbers of the processes.
    pub processes: Range<u16>,
    /// How many of them may fail for good.
    pub f: u16,
    /// Whether they may crash and restart.
    pub restarts: bool,
}

impl RoleFaults {
    /// Returns true if these processes can fail in some way.
    pub fn may_fail(&self) -> bool {
        self.f > 0 || self.restarts
    }
}

/// The faults of the n processes, and then those of each role. They add to the limits of the whole
/// [`SystemModel`](super::SystemModel). Without roles the list is empty, and limits nothing.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Roles(pub Vec<RoleFaults>);

impl Roles {
    /// Returns the faults of the roles, without those of the n processes.
    pub fn others(&self) -> &[RoleFaults] {
        self.0.get(1..).unwrap_or_default()
    }

    /// Returns the number of processes in roles. They are the last ones.
    pub fn nonmembers(&self) -> u16 {
        self.others().iter().map(|role| role.processes.len() as u16).sum()
    }

    /// Returns true if a process outside the group can fail.
    #[inline]
    pub fn have_faults(&self) -> bool {
        self.others().iter().any(RoleFaults::may_fail)
    }

    fn of(&self, who: Process) -> Option<&RoleFaults> {
        self.0.iter().find(|role| role.processes.contains(&who.0))
    }

    /// Returns false if the role of a process rules out that it crashes.
    pub fn may_crash(&self, who: Process) -> bool {
        self.of(who).is_none_or(RoleFaults::may_fail)
    }

    /// Returns false if the role of a process rules out that it restarts.
    pub fn may_restart(&self, who: Process) -> bool {
        self.of(who).is_none_or(|role| role.restarts)
    }

    /// Returns true if swapping two processes keeps the sets of processes that may fail together.
    /// For example, that is not so for two roles of which each may lose one process.
    pub fn fail_alike(&self, first: Process, second: Process) -> bool {
        self.of(first) == self.of(second) || !(self.may_crash(first) || self.may_crash(second))
    }

    /// Returns how many processes must restart until no role has more than its f down, or `None` if
    /// they cannot.
    #[inline]
    pub fn restarts_needed(&self, is_down: impl Fn(Process) -> bool) -> Option<u32> {
        self.0.iter().try_fold(0, |sum, role| {
            let down = role.processes.clone().filter(|id| is_down(Process(*id))).count() as u32;
            let excess = down.saturating_sub(role.f.into());
            (role.restarts || excess == 0).then_some(sum + excess)
        })
    }

    /// Returns true if no role has more than its f among these processes.
    pub fn tolerate(&self, faulty: &ProcessSet) -> bool {
        self.restarts_needed(|who| faulty.contains(who)) == Some(0)
    }
}
