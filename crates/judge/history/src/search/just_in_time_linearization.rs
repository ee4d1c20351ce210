//! Searches for a linearization by advancing the set of all reachable configurations through the
//! history.
//!
//! At each completion, other operations take effect only as needed to linearize the completing one:
//! just-in-time linearization (Lowe, "Testing for linearizability", CCPE 2017, section 5). The
//! number of live configurations depends on the concurrency, not on the length of the history. This
//! is faster than depth-first search if there is no linearization or many operations are
//! indeterminate; an existing linearization is usually found sooner depth-first.

use std::collections::HashMap;

use rustc_hash::FxBuildHasher;

use super::indeterminate_classes::{
    IndeterminateOperationClass, LiveClasses, indeterminate_classes,
};
use super::linearization_path_tree::{LinearizationPathTree, LinearizationStep};
use super::specification::{
    LinearizationFailurePoint, LinearizationOutcome, RealTimeInterval, SequentialSpecification,
};
use crate::limits::{Limits, StopReason};

type FastHashMap<K, V> = HashMap<K, V, FxBuildHasher>;

/// The maximum number of concurrent operations, not counting indeterminate ones, that just-in-time
/// linearization supports.
const MAX_IN_FLIGHT: usize = 128;

/// A search configuration: the object's state, a bit set of the in-flight operations already
/// linearized, and the usage count of each class of indeterminate operations.
#[derive(Clone, Copy)]
struct LinearizationConfiguration {
    state: u32,
    used: u32,
    done: u128,
    /// The in-flight operations that may already have taken effect invisibly, because they were
    /// overwritten or were no-ops in an intermediate state. The search need not branch on which of
    /// them did.
    hidden: u128,
    /// Whether the last operation was linearized early, so that the next one must observe it
    /// instead of overwriting it.
    must_observe: bool,
    /// The index, in the tree of linearization steps, of the last step on the path to this search
    /// configuration; `LinearizationPathTree::EMPTY` if the path has no step.
    trail: u32,
}

/// The numbers of the classes of indeterminate operations that the search has used, in ascending
/// order, each with how many of its operations were linearized.
type UsageCounts = Vec<(u32, u32)>;

fn count_of(uses: &[(u32, u32)], class: u32) -> u32 {
    uses.binary_search_by_key(&class, |(number, _)| *number).map_or(0, |at| uses[at].1)
}

/// Interned [`UsageCounts`].
#[derive(Default)]
struct IndeterminateUsageTable {
    all: Vec<UsageCounts>,
    numbers: FastHashMap<UsageCounts, u32>,
    bytes: usize,
}

impl IndeterminateUsageTable {
    fn intern(&mut self, uses: UsageCounts) -> u32 {
        if let Some(number) = self.numbers.get(&uses) {
            return *number;
        }
        let number = self.all.len() as u32;
        self.bytes += 2 * (size_of::<UsageCounts>() + size_of_val(&uses[..]));
        self.all.push(uses.clone());
        self.numbers.insert(uses, number);
        number
    }

    /// Counts one more operation of `class`. Only the classes that are `live` keep their counts:
    /// the others are never used or compared again.
    fn one_more(&mut self, used: u32, class: u32, live: &[u32]) -> u32 {
        debug_assert!(live.contains(&class), "the new count would be dropped");
        let mut uses = self.all[used as usize].clone();
        uses.retain(|(number, _)| live.binary_search(number).is_ok());
        match uses.binary_search_by_key(&class, |(number, _)| *number) {
            Ok(at) => uses[at].1 += 1,
            Err(at) => uses.insert(at, (class, 1)),
        }
        self.intern(uses)
    }
}

/// A set of configurations that rejects dominated ones: those that have used at least as many
/// indeterminate operations of every class as another with the same state and linearized set.
#[derive(Default)]
struct UndominatedConfigurations {
    all: Vec<LinearizationConfiguration>,
    by_state: FastHashMap<(u32, u128, bool), Vec<u32>>,
    /// The indices of the search configurations, grouped by their bit set of linearized in-flight
    /// operations.
    done: FastHashMap<u128, Vec<u32>>,
}

struct JustInTimeSearch<'s> {
    object: &'s mut dyn SequentialSpecification,
    classes: Vec<IndeterminateOperationClass>,
    live: LiveClasses,
    /// For a state, the classes of indeterminate operations that overwrite any state with it, as
    /// a write does.
    overwriting_classes: FastHashMap<u32, Vec<u32>>,
    uses: IndeterminateUsageTable,
    /// The in-flight operation that each bit position (slot) of a configuration's bit sets stands
    /// for, if any.
    slots: Vec<Option<u32>>,
    now: u32,
    explored: u64,
    next: Vec<u32>,
    trails: LinearizationPathTree,
}

/// Runs just-in-time linearization. Returns `None` if too many operations are concurrent.
pub(crate) fn search_just_in_time(
    object: &mut dyn SequentialSpecification,
    intervals: &[RealTimeInterval],
    limits: Limits,
    configurations: &mut u64,
) -> Option<LinearizationOutcome> {
    let mut events: Vec<(u32, bool, u32)> = Vec::with_capacity(2 * intervals.len());
    for (operation, span) in (0_u32..).zip(intervals) {
        if let Some(returned) = span.returned {
            events.extend([(span.invoked, false, operation), (returned, true, operation)]);
        }
    }
    events.sort_unstable();
    let classes = indeterminate_classes(object, intervals);
    let mut uses = IndeterminateUsageTable::default();
    let used = uses.intern(UsageCounts::new());
    let state = object.initial_state();
    let (slots, next) = (Vec::new(), Vec::new());
    let mut overwriting_classes: FastHashMap<u32, Vec<u32>> = FastHashMap::default();
    for (number, class) in (0..).zip(&classes) {
        if let Some(written) = overwritten(object, state, class) {
            overwriting_classes.entry(written).or_default().push(number);
        }
    }
    let mut frontier = JustInTimeSearch {
        object,
        classes,
        live: LiveClasses::default(),
        overwriting_classes,
        uses,
        slots,
        now: 0,
        explored: 0,
        next,
        trails: LinearizationPathTree::default(),
    };
    let mut all = vec![LinearizationConfiguration {
        state,
        used,
        done: 0,
        hidden: 0,
        must_observe: false,
        trail: LinearizationPathTree::EMPTY,
    }];
    let mut slot_of = vec![0; intervals.len()];
    let mut outcome = None;
    for (position, is_completion, operation) in events {
        frontier.now = position;
        if !is_completion {
            let slot = frontier.assign_slot(operation)?;
            slot_of[operation as usize] = slot;
            all.iter_mut().for_each(|one| frontier.apply_if_no_op(one, slot));
            continue;
        }
        match frontier.complete(&all, slot_of[operation as usize], limits) {
            Ok(Ok(next)) => {
                all = next;
                frontier.trails.collect_garbage(all.iter_mut().map(|one| &mut one.trail));
            }
            Ok(Err(states)) => {
                outcome = Some(LinearizationOutcome::NotLinearizable(LinearizationFailurePoint {
                    position,
                    states,
                }));
                break;
            }
            Err(spent) => {
                outcome = Some(LinearizationOutcome::Stopped(spent));
                break;
            }
        }
    }
    *configurations += frontier.explored;
    outcome.or_else(|| {
        Some(LinearizationOutcome::Linearizable(frontier.trails.order(
            all[0].trail,
            frontier.object,
            intervals,
        )))
    })
}

fn overwritten(
    object: &mut dyn SequentialSpecification,
    state: u32,
    class: &IndeterminateOperationClass,
) -> Option<u32> {
    let operation = class.at(0, u32::MAX).filter(|operation| object.overwrites(*operation))?;
    let mut next = Vec::new();
    object.step(state, operation, &mut next);
    next.first().copied()
}

impl JustInTimeSearch<'_> {
    /// Assigns a free bit position (slot) in the sets of in-flight operations to a newly invoked
    /// operation. Returns `None` if all are taken.
    fn assign_slot(&mut self, operation: u32) -> Option<usize> {
        let free = self.slots.iter().position(Option::is_none);
        let slot = free.unwrap_or(self.slots.len());
        if slot == self.slots.len() {
            if slot == MAX_IN_FLIGHT {
                return None;
            }
            self.slots.push(None);
        }
        self.slots[slot] = Some(operation);
        Some(slot)
    }

    /// Handles an in-flight operation that is a no-op in this configuration. A read is linearized
    /// at once; any other is marked as hidden, since it might have an effect later.
    fn apply_if_no_op(&mut self, one: &mut LinearizationConfiguration, slot: usize) {
        let bit = 1 << slot;
        let Some(operation) = self.slots[slot] else { return };
        if (one.done | one.hidden) & bit != 0 {
            return;
        }
        self.next.clear();
        self.object.step(one.state, operation, &mut self.next);
        if self.next != [one.state] {
            return;
        }
        if self.object.is_read_only(operation) {
            one.done |= bit;
            one.must_observe = false;
            one.trail = self.record_move(one.trail, operation, one.state);
        } else {
            one.hidden |= bit;
        }
    }

    /// Extends the path of linearization steps that ends at `trail` with an operation that takes
    /// effect now and leads to `state`. Returns the new end.
    fn record_move(&mut self, trail: u32, operation: u32, state: u32) -> u32 {
        self.trails.add(trail, LinearizationStep { operation, state, position: self.now })
    }

    /// Processes the completion of the operation in `slot`. Returns the configurations in which it
    /// has been linearized, with the slot freed, or else some of the states in which it is illegal.
    fn complete(
        &mut self,
        all: &[LinearizationConfiguration],
        slot: usize,
        limits: Limits,
    ) -> Result<Result<Vec<LinearizationConfiguration>, Vec<u32>>, StopReason> {
        let bit = 1 << slot;
        self.live.move_to(self.now, &self.classes);
        let mut after = UndominatedConfigurations::default();
        let mut before = UndominatedConfigurations::default();
        let without = |one: &LinearizationConfiguration| LinearizationConfiguration {
            done: one.done & !bit,
            hidden: one.hidden & !bit,
            must_observe: false,
            ..*one
        };
        for (step, one) in all.iter().enumerate() {
            if let Some(why) = limits.reached_at(step) {
                return Err(why);
            }
            if one.done & bit == 0 {
                before.insert(*one, self);
            }
            if (one.done | one.hidden) & bit != 0 {
                after.insert(without(one), self);
            }
        }
        let mut at = 0;
        while let Some(one) = before.all.get(at).copied() {
            at += 1;
            self.explored += 1;
            if self.explored.is_multiple_of(64) || self.live.numbers.len() > 64 {
                self.check_limits(limits, before.all.len() + after.all.len())?;
            }
            self.expand(one, |next, frontier| {
                // Stop expanding once the operation is linearized: whatever overwrites it can
                // equally follow later.
                if next.done & bit == 0 {
                    before.insert(next, frontier);
                } else {
                    after.insert(without(&next), frontier);
                }
            });
        }
        self.slots[slot] = None;
        if !after.all.is_empty() {
            return self.remove_dominated(after.all, limits).map(Ok);
        }
        let mut states: Vec<u32> = Vec::new();
        for one in before.all {
            if !states.contains(&one.state) && states.len() < LinearizationFailurePoint::STATES_MAX
            {
                states.push(one.state);
            }
        }
        Ok(Err(states))
    }

    /// Removes each search configuration for which an otherwise equivalent one has used fewer
    /// indeterminate operations.
    fn remove_dominated(
        &self,
        mut all: Vec<LinearizationConfiguration>,
        limits: Limits,
    ) -> Result<Vec<LinearizationConfiguration>, StopReason> {
        if self.classes.is_empty() {
            return Ok(all);
        }
        all.sort_by_cached_key(|configuration| {
            let uses = self.uses.all[configuration.used as usize].iter();
            uses.filter(|(class, _)| self.matters(*class)).map(|(_, count)| count).sum::<u32>()
        });

        let mut minimal = UndominatedConfigurations::default();
        for (step, configuration) in all.into_iter().enumerate() {
            if let Some(why) = limits.reached_at(step) {
                return Err(why);
            }
            minimal.insert(configuration, self);
        }
        Ok(minimal.all)
    }

    fn check_limits(&self, limits: Limits, held: usize) -> Result<(), StopReason> {
        let bytes = held * 2 * size_of::<LinearizationConfiguration>()
            + self.uses.bytes
            + self.object.bytes();
        limits.exceeded(self.explored, bytes + self.trails.bytes()).map_or(Ok(()), Err)
    }

    /// Calls `found` with every configuration reached by linearizing one more operation.
    fn expand(
        &mut self,
        one: LinearizationConfiguration,
        mut found: impl FnMut(LinearizationConfiguration, &mut Self),
    ) {
        for slot in 0..self.slots.len() {
            let Some(operation) = self.slots[slot] else { continue };
            let overwrites = self.object.overwrites(operation);
            if one.done & 1 << slot != 0 || one.must_observe && overwrites {
                continue;
            }
            let done = one.done | 1 << slot;
            let hidden = one.hidden | if overwrites { self.always_legal(one.done) } else { 0 };
            let must_observe = self.object.is_always_legal(operation);
            for state in self.steps(one.state, operation) {
                let trail = self.record_move(one.trail, operation, state);
                let next = LinearizationConfiguration {
                    state,
                    done,
                    hidden: hidden & !done,
                    must_observe,
                    trail,
                    ..one
                };
                self.emit(next, &mut found);
            }
        }
        // No result that is still to come depends on the other classes, so no order needs them.
        for at in 0..self.live.numbers.len() {
            let class = self.live.numbers[at];
            let uses = count_of(&self.uses.all[one.used as usize], class);
            let Some(operation) = self.classes[class as usize].at(uses, self.now) else { continue };
            let overwrites = self.object.overwrites(operation);
            if one.must_observe && overwrites {
                continue;
            }
            let hidden = one.hidden | if overwrites { self.always_legal(one.done) } else { 0 };
            for state in self.steps(one.state, operation) {
                // A write of the present value still matters if it can hide an operation in flight.
                if state != one.state || hidden != one.hidden {
                    let used = self.uses.one_more(one.used, class, &self.live.numbers);
                    let trail = self.record_move(one.trail, operation, state);
                    let next = LinearizationConfiguration {
                        state,
                        used,
                        hidden,
                        must_observe: true,
                        trail,
                        ..one
                    };
                    self.emit(next, &mut found);
                }
            }
        }
    }

    /// Returns the bit set of in-flight operations that are legal in every state and not in `done`.
    fn always_legal(&self, done: u128) -> u128 {
        let fits = |slot: &usize| {
            self.slots[*slot].is_some_and(|operation| self.object.is_always_legal(operation))
        };
        (0..self.slots.len()).filter(fits).fold(0, |all, slot| all | 1 << slot) & !done
    }

    fn steps(&mut self, state: u32, operation: u32) -> Vec<u32> {
        self.next.clear();
        self.object.step(state, operation, &mut self.next);
        self.next.clone()
    }

    fn emit(
        &mut self,
        mut next: LinearizationConfiguration,
        emit: &mut impl FnMut(LinearizationConfiguration, &mut Self),
    ) {
        for slot in 0..self.slots.len() {
            self.apply_if_no_op(&mut next, slot);
        }
        emit(next, self);
    }

    /// Returns whether the usage counts `one` of indeterminate operations are at least `other` in
    /// every equivalence class that a later completion can depend on, and strictly greater in the
    /// class `more`, if given.
    fn uses_at_least(&self, one: u32, other: u32, more: Option<u32>) -> bool {
        let (one, other) = (&self.uses.all[one as usize], &self.uses.all[other as usize]);
        let reaches =
            |class: u32, least: u32| !self.matters(class) || count_of(one, class) >= least;
        other.iter().all(|(class, count)| reaches(*class, *count))
            && more.is_none_or(|class| reaches(class, count_of(other, class) + 1))
    }

    /// Returns whether this completion or a later one can depend on the operations of a class.
    fn matters(&self, class: u32) -> bool {
        self.classes[class as usize].matters_until >= self.now
    }
}

impl UndominatedConfigurations {
    /// Inserts a configuration unless it is dominated: by one with the same state that has used no
    /// more indeterminate operations, or by one that can reach this state with an unused
    /// indeterminate write.
    fn insert(&mut self, one: LinearizationConfiguration, frontier: &JustInTimeSearch<'_>) {
        let same = self.by_state.entry((one.state, one.done, one.must_observe)).or_default();
        let known = |at: &u32| {
            let other = &self.all[*at as usize];
            one.hidden & !other.hidden == 0 && frontier.uses_at_least(one.used, other.used, None)
        };
        if same.iter().any(known) {
            return;
        }
        if !frontier.classes.is_empty() && !one.must_observe {
            let others = self.done.entry(one.done).or_default();
            let writers = frontier.overwriting_classes.get(&one.state).into_iter().flatten();
            let comes = writers.copied().any(|class| {
                others.iter().map(|at| &self.all[*at as usize]).any(|other| {
                    one.hidden & !other.hidden == 0
                        && frontier.uses_at_least(one.used, other.used, Some(class))
                })
            });
            if comes {
                return;
            }
            others.push(self.all.len() as u32);
        }
        same.push(self.all.len() as u32);
        self.all.push(one);
    }
}
