//! Splits a history into connected components that share neither a process nor a key.

use std::collections::HashMap;

use rustc_hash::FxBuildHasher;

use crate::consistency::causal::check_causal;
use crate::consistency::forced_order::ForcedPartialOrder;
use crate::consistency::object_order::ObjectOrderBuilder;
use crate::consistency::queue_fifo_constraints::{queue_accesses, saturate};
use crate::consistency::reads_from::{ReadSource, RegisterAccess, RegisterAccesses};
use crate::consistency::register_order::RegisterOrderBuilder;
use crate::consistency::sequential_search::{SubsetConsistencyVerdict, search_order};
use crate::history::{History, Operation};
use crate::linearizability::{KeyOperations, operations_by_key, subhistory_of};
use crate::object_type::InitialValue;
use crate::search::{Limits, LinearizationOutcome, StopReason, search};
use crate::subhistory::{
    FastLinearizabilityResult, KeySubhistory, LinearizationProblem, merge_linearizations,
};
use crate::value::Value;

/// The maximum number of search configurations spent on trying to linearize a key before a weaker
/// consistency model is checked.
const LINEARIZATION_BUDGET: u64 = 100_000;

/// A maximal set of operations connected by shared processes or keys, which can be checked
/// independently.
pub(crate) struct HistoryComponent<'h> {
    operations: &'h [Operation],
    /// The history indices of the component's operations, in ascending order.
    pub(crate) all: Vec<u32>,
    subhistories: Vec<Box<dyn KeySubhistory + 'h>>,
    pub(crate) accesses: Option<RegisterAccesses>,
    /// The enqueues and dequeues, if the object is an initially empty queue with unique elements.
    queue_accesses: Option<RegisterAccesses>,
}

impl<'h> HistoryComponent<'h> {
    fn new(history: &'h History, keys: &[KeyOperations<'h>], initial: &InitialValue) -> Self {
        let part = |(_, some): &KeyOperations<'h>| subhistory_of(history.object, some, initial);
        let indices = keys.iter().flat_map(|(_, some)| some.iter().map(|(at, _)| *at as u32));
        let mut all: Vec<u32> = indices.collect();
        all.sort_unstable();
        Self {
            operations: &history.operations,
            all,
            subhistories: keys.iter().map(part).collect(),
            accesses: RegisterAccesses::new(history, keys, initial),
            queue_accesses: queue_accesses(history, keys)
                .filter(|_| *initial == InitialValue::Default),
        }
    }

    /// Returns the number of keys that this component of the history accesses.
    pub(crate) fn keys(&self) -> usize {
        self.subhistories.len()
    }

    /// Returns a flag for each operation of the history, set for those in `kept`.
    fn mask(&self, kept: &[u32]) -> Vec<bool> {
        let mut is_kept = vec![false; self.operations.len()];
        kept.iter().for_each(|at| is_kept[*at as usize] = true);
        is_kept
    }

    /// Returns a linearization of this connected component of the history, if one is found for
    /// every key within a small search budget.
    pub(crate) fn linearization(&self, limits: Limits, explored: &mut u64) -> Option<Vec<usize>> {
        let limits =
            Limits { configurations: LINEARIZATION_BUDGET.min(limits.configurations), ..limits };
        let mut orders = Vec::new();
        for part in &self.subhistories {
            let order = match part.fast_path() {
                FastLinearizabilityResult::Holds(order) => order,
                FastLinearizabilityResult::Violated(_)
                | FastLinearizabilityResult::ViolatedUnshrinkable(_) => {
                    return None;
                }
                FastLinearizabilityResult::NotApplicable => {
                    let LinearizationProblem { mut object, intervals: spans } = part.full_problem();
                    let LinearizationOutcome::Linearizable(order) =
                        search(&mut *object, &spans, limits, explored)
                    else {
                        return None;
                    };
                    order
                }
            };
            orders.push(order.into_iter().map(|at| part.history_index(at)).collect());
        }
        Some(merge_linearizations(&orders, |at: usize| self.operations[at].invoked))
    }

    /// Checks whether the operations `kept` are sequentially consistent, given that the others may
    /// take effect at any time.
    pub(crate) fn check_sequential(
        &self,
        kept: &[u32],
        limits: Limits,
        explored: &mut u64,
    ) -> SubsetConsistencyVerdict {
        let is_kept = self.mask(kept);
        let known = self.accesses.as_ref().or(self.queue_accesses.as_ref());
        let all = known.map(|known| known.restrict_to(&is_kept)).unwrap_or_default();
        if all.iter().any(|one| one.source == ReadSource::Unwritten) {
            return SubsetConsistencyVerdict::Violated;
        }
        let forced = known.map(|known| self.forced_order(&all, known.keys, kept, limits));
        let forced = match forced {
            Some(Ok(None)) => return SubsetConsistencyVerdict::Violated,
            Some(Ok(forced)) => forced,
            // Without a forced order, fall back on the plain search, which needs less memory than
            // the inference.
            _ => None,
        };
        if let (Some(accesses), Some(forced)) = (&self.accesses, &forced)
            && accesses.ambiguity.is_none()
        {
            return search_order(
                &mut RegisterOrderBuilder::new(forced, accesses.keys),
                limits,
                explored,
            );
        }
        let mut objects = ObjectOrderBuilder::new(&self.subhistories, self.operations, &is_kept);
        if let Some(forced) = &forced {
            objects.constrain(forced);
        }
        search_order(&mut objects, limits, explored)
    }

    /// Infers the ordering constraints among the accesses `all`. Returns `None` if they are
    /// contradictory.
    fn forced_order<'a>(
        &self,
        all: &'a [RegisterAccess],
        keys: u32,
        kept: &[u32],
        limits: Limits,
    ) -> Result<Option<ForcedPartialOrder<'a>>, StopReason> {
        let mut forced = ForcedPartialOrder::new(all, keys, limits)?;
        let fits = match &self.queue_accesses {
            Some(elements) => {
                // An indeterminate dequeue may have removed an element.
                let is_taking = |one: &RegisterAccess| !one.writes && one.returned.is_none();
                let is_whole = kept.len() == self.all.len() && !elements.all.iter().any(is_taking);
                saturate(&mut forced, is_whole, limits)?
            }
            None => forced.saturate(None, limits)?,
        };
        Ok(fits.then_some(forced))
    }

    /// Checks the operations `kept` against causal memory. Returns `None` unless all are reads and
    /// writes.
    pub(crate) fn check_causal(
        &self,
        kept: &[u32],
        limits: Limits,
    ) -> Option<SubsetConsistencyVerdict> {
        let accesses = self.accesses.as_ref().filter(|accesses| accesses.cas.is_none())?;
        Some(check_causal(accesses, &self.mask(kept), limits))
    }

    /// Checks this whole component of the history against causal memory, assuming that each
    /// ambiguous read observed its most likely write.
    pub(crate) fn check_causal_with_guesses(
        &self,
        limits: Limits,
    ) -> Option<SubsetConsistencyVerdict> {
        let accesses = self.accesses.as_ref().filter(|accesses| accesses.cas.is_none())?;
        Some(check_causal(&accesses.guessed(), &self.mask(&self.all), limits))
    }
}

/// Splits a history into connected components, which share neither a process nor a key.
pub(crate) fn components<'h>(
    history: &'h History,
    initial: &InitialValue,
) -> Vec<HistoryComponent<'h>> {
    let keys = operations_by_key(history);
    // Union-find over keys: `first` maps each process to the first key that it used, and `parent`
    // maps each key to itself or an earlier key.
    let mut first: HashMap<&Value, usize, FxBuildHasher> = HashMap::default();
    let mut parent: Vec<usize> = (0..keys.len()).collect();
    for (key, (_, operations)) in keys.iter().enumerate() {
        for (_, one) in operations {
            let other = *first.entry(&one.process).or_insert(key);
            let (one, other) = (find_root(&mut parent, key), find_root(&mut parent, other));
            parent[one.max(other)] = one.min(other);
        }
    }
    let mut groups: Vec<Vec<KeyOperations<'h>>> = keys.iter().map(|_| Vec::new()).collect();
    for (key, keyed) in keys.into_iter().enumerate() {
        groups[find_root(&mut parent, key)].push(keyed);
    }
    groups.retain(|group| !group.is_empty());
    groups.iter().map(|group| HistoryComponent::new(history, group, initial)).collect()
}

fn find_root(parent: &mut [usize], mut at: usize) -> usize {
    while parent[at] != at {
        parent[at] = parent[parent[at]];
        at = parent[at];
    }
    at
}
