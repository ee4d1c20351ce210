//! Membership changes of a replicated log, and the observations of them.

use alloc::collections::{BTreeMap, BTreeSet};
use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;
use core::fmt::Debug;

use quorate_kernel::{
    Bits, Coded, Data, DecodeError, Domain, Notation, Process, Reader, Reflect, Renamed, Renaming,
    Term, Writer,
};

/// The role that a membership change gives a process.
#[derive(Clone, Copy, Data)]
pub enum TargetRole {
    /// A voting member.
    Voter,
    /// A non-voting member that receives the log.
    Learner,
    /// The membership change removes the process from the cluster.
    Out,
}

/// An atomic membership change: a new role for each of some processes.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Default, Reflect)]
#[data(notation)]
pub struct MembershipChange(Vec<(Process, TargetRole)>);

impl MembershipChange {
    /// Creates a change from (process, role) pairs. If a process occurs twice, the last role
    /// applies.
    pub fn of(roles: impl IntoIterator<Item = (Process, TargetRole)>) -> Self {
        let roles: BTreeMap<Process, TargetRole> = roles.into_iter().collect();
        Self(roles.into_iter().collect())
    }

    /// Returns the new role that this membership change gives each affected process, sorted by
    /// process.
    pub fn roles(&self) -> &[(Process, TargetRole)] {
        &self.0
    }

    /// Formats the change as in `+3~4-0`: add voter p3, add learner p4, remove p0.
    pub fn show(&self) -> String {
        let sign = |role: TargetRole| match role {
            TargetRole::Voter => '+',
            TargetRole::Learner => '~',
            TargetRole::Out => '-',
        };
        self.0.iter().map(|(process, role)| format!("{}{}", sign(*role), process.0)).collect()
    }
}

impl Coded for MembershipChange {
    fn encode(&self, to: &mut Writer<'_>) {
        self.0.encode(to);
    }

    fn decode(from: &mut Reader<'_>) -> Result<Self, DecodeError> {
        from.ascending(|(process, _): &(Process, TargetRole)| *process).map(Self)
    }
}

impl Notation for MembershipChange {
    fn notation(&self) -> Term {
        Term::words(self.show())
    }
}

impl Bits for MembershipChange {
    fn bits(&self, domain: Domain) -> u32 {
        self.0.bits(domain)
    }

    fn flip(&mut self, bit: u32, domain: Domain) {
        self.0.flip(bit, domain);
    }
}

impl Renamed for MembershipChange {
    fn rename(&mut self, by: &Renaming) {
        self.0.rename(by);
        self.0.sort_unstable();
    }
}

/// The reason why a membership change was refused.
#[derive(Clone, Copy, Default, Data)]
pub enum ChangeRefusal {
    /// The membership change is refused because another one is in progress.
    #[default]
    Busy,
    /// The membership change is refused because it would leave the membership as it is.
    Same,
    /// The membership change is refused because too few voters would be left.
    Few,
    /// More than one voter would be added or removed, but only single-server changes are allowed.
    Many,
    /// The membership change is refused because it names a process that does not exist.
    Unknown,
    /// The membership change is refused because the new voter does not catch up with the log.
    Slow,
}

impl ChangeRefusal {
    /// Returns the reason for refusing a membership change as a phrase for display.
    pub fn text(self) -> &'static str {
        match self {
            Self::Busy => "another change is under way",
            Self::Same => "nothing would change",
            Self::Few => "too few voters would be left",
            Self::Many => "only one voter at a time may come or go",
            Self::Unknown => "there is no such process",
            Self::Slow => "the new voter does not catch up",
        }
    }
}

/// The unique id of a membership change: the requesting process, its incarnation and a sequence
/// number within that.
pub type ChangeId = (Process, u64, u64);

/// A cluster configuration: the voters and learners of a replicated log.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Default, Reflect)]
pub struct Membership {
    /// The voting members of the cluster; during joint consensus, those of the new configuration.
    pub voters: Vec<Process>,
    /// The voters of the old configuration during joint consensus, while their majority is also
    /// required.
    pub old: Option<Vec<Process>>,
    /// The processes that receive the log but do not vote.
    pub learners: Vec<Process>,
    /// For each process, the id of the last membership change that it requested and that has been
    /// applied.
    pub applied_changes: Vec<ChangeId>,
}

impl Renamed for Membership {
    fn rename(&mut self, by: &Renaming) {
        for list in [&mut self.voters, &mut self.learners].into_iter().chain(&mut self.old) {
            list.rename(by);
            list.sort_unstable();
        }
        self.applied_changes.rename(by);
        self.applied_changes.sort_unstable();
    }
}

impl Membership {
    /// Formats the cluster's voters and learners for display.
    pub fn show(&self) -> String {
        let list = |all: &[Process]| -> String {
            let names: Vec<String> = all.iter().map(|p| format!("{p}")).collect();
            names.join(" ")
        };
        let mut text = match &self.old {
            Some(old) => format!("{} and {}", list(old), list(&self.voters)),
            None => list(&self.voters),
        };
        if !self.learners.is_empty() {
            text += &format!(", learning {}", list(&self.learners));
        }
        text
    }

    fn has(&self, p: Process) -> bool {
        self.voters.contains(&p) || self.learners.contains(&p)
    }
}

/// The observations of membership changes: the latest configuration and the status of each request.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default)]
pub(super) struct MembershipObservations {
    /// The latest applied configuration, with its slot. If `None`, every process is a member.
    last: Option<(u64, Membership)>,
    /// The ids of the membership changes that took effect. The next field, `refused`, holds those
    /// that were reported as refused.
    pub(super) applied_changes: BTreeSet<ChangeId>,
    pub(super) refused: BTreeSet<ChangeId>,
    /// The number of membership changes requested from each process in its current incarnation.
    requested: BTreeMap<Process, u64>,
    /// The requested membership changes that have had no response yet, by process and sequence
    /// number.
    pub(super) pending: BTreeSet<(Process, u64)>,
}

impl Renamed for MembershipObservations {
    fn rename(&mut self, by: &Renaming) {
        self.last.rename(by);
        self.applied_changes.rename(by);
        self.refused.rename(by);
        self.requested.rename(by);
        self.pending.rename(by);
    }
}

impl MembershipObservations {
    pub(super) fn requested(&mut self, who: Process) {
        let number = self.requested.entry(who).or_default();
        *number = number.saturating_add(1);
        self.pending.insert((who, *number));
    }

    pub(super) fn applied(&mut self, slot: u64, members: &Membership) {
        self.applied_changes.extend(members.applied_changes.iter().copied());
        if self.last.as_ref().is_none_or(|(last, _)| *last < slot) {
            self.last = Some((slot, members.clone()));
        }
    }

    /// Records the configuration in an installed snapshot. The process that applied its entry may
    /// have crashed before reporting it.
    pub(super) fn installed(&mut self, through: u64, members: &Membership) {
        if self.last.as_ref().is_none_or(|(_, known)| known != members) {
            self.applied(through, members);
        }
    }

    pub(super) fn answered(&mut self, id: ChangeId, refused: bool) {
        self.pending.remove(&(id.0, id.2));
        if refused {
            self.refused.insert(id);
        }
    }

    pub(super) fn crashed(&mut self, who: Process) {
        self.pending.retain(|(id, _)| *id != who);
        self.requested.remove(&who);
    }

    /// Returns true if `p` is a member of the latest configuration.
    pub(super) fn is_member(&self, p: Process) -> bool {
        self.last.as_ref().is_none_or(|(_, members)| members.has(p))
    }
}
