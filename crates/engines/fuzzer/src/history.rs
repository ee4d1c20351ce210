//! Interns the observations of runs, and memoises their updates and verdicts.

use indexmap::IndexSet;
use quorate_kernel::any::AnyObservations;
use rustc_hash::{FxBuildHasher, FxHashMap};

use crate::transitions::Id;

/// What changes the observations at a node.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub(crate) enum Update {
    /// It receives the input with this id.
    Input(Id),
    /// It takes a step with the transition of this index.
    Step(Id),
    /// The same, but the outputs that only liveness needs are left out.
    StepForSafety(Id),
    Restart,
}

/// The observations that a search has met.
#[derive(Default)]
pub(crate) struct Histories {
    all: IndexSet<AnyObservations, FxBuildHasher>,
    updates: FxHashMap<(Id, u8, Update), Id>,
    /// The first violated requirement, by observations, Byzantine nodes and whether the run is
    /// complete.
    pub(crate) verdicts: FxHashMap<(Id, u16, bool), Option<usize>>,
}

impl Histories {
    pub(crate) fn get(&self, id: Id) -> &AnyObservations {
        &self.all[id as usize]
    }

    pub(crate) fn intern(&mut self, observations: AnyObservations) -> Id {
        self.all.insert_full(observations).0 as Id
    }

    /// Applies `change` to the observations `id`. It is skipped if an earlier call had the same
    /// `key`, which must then determine the change. Returns true if it was applied.
    #[inline]
    pub(crate) fn update(
        &mut self,
        id: &mut Id,
        key: Option<(u8, Update)>,
        change: impl FnOnce(&mut AnyObservations),
    ) -> bool {
        let key = key.map(|(node, update)| (*id, node, update));
        if let Some(known) = key.and_then(|key| self.updates.get(&key)) {
            *id = *known;
            return false;
        }
        let mut observations = self.get(*id).clone();
        change(&mut observations);
        *id = self.intern(observations);
        self.updates.extend(key.map(|key| (key, *id)));
        true
    }
}
