//! The others: who they are, and whether they have the same state.

use bytes::Bytes;
use quorate_kernel::Process;
use quorate_mvcc::Quota;
use quorate_problems::Membership;
use quorate_replication::Log;

use super::{CLAIM, Kv, roster};

/// The first members of a group whose members may change.
#[derive(Clone, Debug)]
pub struct Founders {
    /// The members, by number.
    pub members: Vec<quorate_mvcc::Member>,
    /// The number of members that the group can ever have.
    pub seats: u16,
    /// What this process says of itself: its name, and where clients reach it.
    pub own: (String, Vec<String>),
}

impl<L: Log> Kv<L> {
    /// The same, which lets the store have so many bytes at most once this process leads.
    #[must_use]
    pub fn limited(self, quota: Quota) -> Self {
        Self { quota, ..self }
    }

    /// The same in a group whose members may change.
    #[must_use]
    pub fn founded_by(self, founders: Option<Founders>) -> Self {
        Self { founders, ..self }
    }

    /// Tells the others what is in a part of the state.
    pub(super) fn compare(&mut self) {
        self.roster.waits();
        let claim = self.comparison.claim(&self.shared.store(), self.applied);
        let words = Bytes::from([&[CLAIM], &claim[..]].concat());
        // One that is no member yet, or not any more, says something too, and is answered.
        let others = self.roster.others();
        self.words.extend(others.map(|p| (p, words.clone())));
        self.tell_compared();
    }

    /// Another says whether it has the same there.
    pub(super) fn compared(&mut self, from: Process, answer: &[u8]) {
        if self.comparison.hears(from, answer) {
            tracing::error!(%from, "the state of another process differs from this one's");
        }
        self.tell_compared();
    }

    fn tell_compared(&self) {
        let mut known = self.shared.lock();
        let (_, odd, same) = self.comparison.found();
        if odd && !known.corrupt {
            tracing::error!(
                "no majority has the state of this process: it does not serve any more"
            );
        }
        (known.corrupt, known.compared, known.alarmed) = (odd, same, self.comparison.alarmed());
    }

    /// True if a process was removed, and nobody counts on it any more: until the protocol has
    /// followed the list, its vote may be needed.
    pub(super) fn has_left(&self, p: Process) -> bool {
        let counts = self.roster.members() & roster::bit(p) != 0;
        !counts && self.shared.store().members().has_removed(p.0)
    }

    pub(super) fn set_members(&mut self, members: &Membership) {
        self.roster.set(members);
        self.comparison.set_members(self.roster.members());
    }
}
