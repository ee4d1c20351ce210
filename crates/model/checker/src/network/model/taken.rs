//! The local steps that were taken.

use rustc_hash::{FxHashMap, FxHashSet};

use super::transition::Case;

/// The phases in which a local step can be taken, as bits.
pub(crate) mod phase {
    pub(crate) const BEFORE_CALM: u8 = 1;
    pub(crate) const IN_CALM: u8 = 1 << 1;
}

/// A local step: where it begins, what happens, and where it leads.
#[derive(Clone, Copy, PartialEq, Eq, Hash, PartialOrd, Ord, Debug)]
pub(crate) struct LocalStep {
    pub(crate) seat: u32,
    pub(crate) event: u32,
    pub(crate) next: u32,
    /// True if it flips a bit on a disk.
    pub(crate) disk: bool,
}

/// The local steps that were taken, and what was judged.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub(crate) struct Taken {
    /// With the rules that fired, and when it was taken.
    pub(crate) steps: FxHashMap<LocalStep, (u64, u8)>,
    pub(crate) judged: FxHashSet<(u32, Case)>,
}

impl Taken {
    pub(crate) fn note(&mut self, step: LocalStep, cited: u64, when: u8) {
        let (rules, known) = self.steps.entry(step).or_default();
        *rules |= cited;
        *known |= when;
    }

    pub(crate) fn merge(&mut self, other: Self) {
        other.steps.into_iter().for_each(|(step, (cited, when))| self.note(step, cited, when));
        self.judged.extend(other.judged);
    }

    /// In order, so that what is made of it does not depend on how workers shared the work.
    pub(crate) fn sorted(&self) -> Vec<(LocalStep, u64, u8)> {
        let mut all: Vec<_> = self.steps.iter().map(|(step, (c, w))| (*step, *c, *w)).collect();
        all.sort_unstable_by_key(|(step, ..)| *step);
        all
    }
}
