//! Checks linearizability of stacks with unique values in O(n log n) time.
//!
//! A value is certainly present from the completion of its put (push) to the invocation of its take
//! (pop). A stack can be empty only while no value is certainly present. While it is
//! continuously non-empty, one value stays at its bottom; with that value removed, the same holds
//! recursively for the rest (Bouajjani, Emmi, Enea and Hamza, "On reducing linearizability to state
//! reachability", ICALP 2015, section 4).

use std::collections::{BTreeMap, HashMap};
use std::ops::Range;

use rustc_hash::FxBuildHasher;

use crate::models::interval_cover::IntervalCoverageCounts;
use crate::search::RealTimeInterval;

/// The completion time given to an indeterminate operation: later than every real event.
const NEVER_COMPLETED: u32 = u32::MAX - 2;
/// The invocation time of the fictitious pop of a value that is never removed: later
/// than all other times.
const NEVER_REMOVED: u32 = u32::MAX - 1;

/// The limit on the total size of the lists of concurrent pushes in a stack history. Beyond it, the
/// fast linearizability check gives way to a search.
const MAX_CONCURRENT_PUSHES: usize = 1 << 25;

/// An operation on a stack of interned values.
#[derive(Clone, Copy, Debug)]
pub(super) enum StackAction {
    Put(u32),
    /// A pop that returned this value.
    Take(u32),
    /// A pop that found the stack empty.
    Empty,
    /// A pop whose result is unknown.
    IndeterminateTake,
}

/// The real-time intervals of the insertion and the removal of one value of a stack, and the
/// indices of those two operations.
#[derive(Clone, Copy, Debug)]
struct ValueLifetime {
    put: (u32, u32),
    take: (u32, u32),
    operations: [Option<u32>; 2],
}

impl ValueLifetime {
    fn is_certain(&self) -> bool {
        self.put.1 < self.take.0
    }

    /// Returns whether no completed pop returned this value.
    fn is_lost(&self) -> bool {
        self.take.1 == u32::MAX
    }
}

/// A linearization, or a small set of operations that has none. `None` means that a search is
/// needed.
pub(super) type FastPathVerdict = Option<Result<Vec<u32>, Vec<u32>>>;

fn completion_time(span: RealTimeInterval) -> u32 {
    span.returned.unwrap_or(NEVER_COMPLETED)
}

/// Checks the operations on an initially empty stack with unique values for
/// linearizability, without a search.
pub(super) fn check(all: &[(StackAction, RealTimeInterval)]) -> FastPathVerdict {
    let mut lifetimes: HashMap<u32, ValueLifetime, FxBuildHasher> = HashMap::default();
    for (at, (action, span)) in (0..).zip(all) {
        if let StackAction::Put(value) = action {
            let put = (span.invoked, completion_time(*span));
            let lifetime = ValueLifetime {
                put,
                take: (NEVER_REMOVED, u32::MAX),
                operations: [Some(at), None],
            };
            if lifetimes.insert(*value, lifetime).is_some() {
                return None;
            }
        }
    }
    let (mut empty, mut guesses) = (Vec::new(), Vec::new());
    for (at, (action, span)) in (0..).zip(all) {
        match action {
            StackAction::Take(_) if span.returned.is_none() => return None,
            StackAction::Take(value) => {
                let Some(lifetime) = lifetimes.get_mut(value) else { return Some(Err(vec![at])) };
                if let Some(other) = lifetime.operations[1].replace(at) {
                    return Some(Err(vec![other, at]));
                }
                lifetime.take = (span.invoked, completion_time(*span));
                if lifetime.take.1 < lifetime.put.0 {
                    return Some(Err(lifetime.operations.into_iter().flatten().collect()));
                }
            }
            StackAction::Empty => {
                empty.extend(span.returned.map(|returned| ((span.invoked, returned), at)))
            }
            StackAction::IndeterminateTake => guesses.push((span.invoked, at)),
            StackAction::Put(_) => {}
        }
    }
    // An indeterminate put whose value is never taken is assumed not to have happened.
    let mut lifetimes: Vec<ValueLifetime> = lifetimes.into_values().collect();
    lifetimes
        .retain(|lifetime| lifetime.operations[1].is_some() || lifetime.put.1 != NEVER_COMPLETED);
    lifetimes.sort_unstable_by_key(|lifetime| (lifetime.put.1, lifetime.put.0));
    let found = linearize(&lifetimes, &empty)?;
    if found.is_ok() || guesses.is_empty() {
        return Some(found);
    }
    guesses.sort_unstable();
    check_with_indeterminate_takes(&lifetimes, &empty, &guesses)
}

/// A pop that found the stack empty: its interval and its operation index.
type EmptyPop = ((u32, u32), u32);

/// The maximum number of attempts to match indeterminate removals to the values that nobody
/// received, each with an earlier deadline for one value, before the check falls back on a search.
const MAX_REPAIRS: usize = 200;

/// Checks a stack whose indeterminate takes may have removed the values that no completed take
/// returned. `guesses` holds their invocation times and indices, in order. They are assigned to
/// values by earliest deadline first.
fn check_with_indeterminate_takes(
    lifetimes: &[ValueLifetime],
    empty: &[EmptyPop],
    guesses: &[(u32, u32)],
) -> FastPathVerdict {
    let mut due = deadlines(lifetimes, empty);
    due.sort_unstable_by_key(|due| due.0);
    let is_missed = |at: &usize| guesses.get(*at).is_none_or(|guess| guess.0 > due[*at].0);
    if let Some(last) = (0..due.len()).find(is_missed) {
        let lost = due[..=last].iter().flat_map(|(_, lifetime, because)| {
            [&operations_of([&lifetimes[*lifetime]])[..], because].concat()
        });
        return Some(Err(sorted_unique(lost.chain(guesses.iter().map(|guess| guess.1)).collect())));
    }
    // A violation that remains when the first indeterminate take may remove every lost value holds
    // for any assignment.
    let lenient =
        |lifetime: &ValueLifetime| ValueLifetime { take: (guesses[0].0, u32::MAX), ..*lifetime };
    let relaxed: Vec<ValueLifetime> = lifetimes
        .iter()
        .map(|lifetime| if lifetime.is_lost() { lenient(lifetime) } else { *lifetime })
        .collect();
    if let Err(culprits) = linearize(&relaxed, empty)? {
        return Some(Err(sorted_unique(
            culprits.into_iter().chain(guesses.iter().map(|guess| guess.1)).collect(),
        )));
    }
    let mut due: Vec<(u32, usize)> =
        due.into_iter().map(|(due, lifetime, _)| (due, lifetime)).collect();
    for _ in 0..MAX_REPAIRS {
        let mut guessed = lifetimes.to_vec();
        for ((_, lifetime), (invoked, at)) in due.iter().zip(guesses) {
            (guessed[*lifetime].take.0, guessed[*lifetime].operations[1]) = (*invoked, Some(*at));
        }
        let culprits = match linearize(&guessed, empty)? {
            Ok(order) => return Some(Ok(order)),
            Err(culprits) => culprits,
        };
        // A lost value blocks the linearization, so move its removal deadline earlier.
        let is_pinned = |lifetime: &ValueLifetime| {
            lifetime.operations[0].is_some_and(|put| culprits.contains(&put))
        };
        let completions =
            guessed.iter().filter(|lifetime| is_pinned(lifetime)).map(|lifetime| lifetime.take.1);
        let in_the_way = (0..lifetimes.len())
            .filter(|at| lifetimes[*at].is_lost() && is_pinned(&lifetimes[*at]));
        let lifetime = in_the_way.max_by_key(|at| guessed[*at].take.0)?;
        let by = completions
            .filter(|completion| *completion > lifetimes[lifetime].put.1)
            .min()
            .unwrap_or(NEVER_COMPLETED);
        due.retain(|(_, other)| *other != lifetime);
        let by = by.min(guessed[lifetime].take.0.checked_sub(1)?);
        due.insert(due.partition_point(|(other, _)| *other < by), (by, lifetime));
        if due.len() > guesses.len() || guesses[0].0 > by {
            break;
        }
    }
    None
}

fn sorted_unique(mut operations: Vec<u32>) -> Vec<u32> {
    operations.sort_unstable();
    operations.dedup();
    operations
}

/// Returns the values that no completed removal returned but that must have been removed, because
/// they would block another removal or the stack was found empty. Each entry has the deadline,
/// the index in `lifetimes`, and the operations that force it.
fn deadlines(lifetimes: &[ValueLifetime], empty: &[EmptyPop]) -> Vec<(u32, usize, Vec<u32>)> {
    // A value put before one of these intervals starts must be removed by the end of that interval.
    let mut later: Vec<((u32, u32), Vec<u32>)> =
        empty.iter().map(|(span, at)| (*span, vec![*at])).collect();
    let found = || lifetimes.iter().filter(|lifetime| !lifetime.is_lost());
    later.sort_unstable_by_key(|(span, _)| span.0);
    let mut soonest: Vec<usize> = (0..later.len()).collect();
    for at in (1..later.len()).rev() {
        if later[soonest[at]].0.1 < later[at - 1].0.1 {
            soonest[at - 1] = soonest[at];
        }
    }
    let mut lost: Vec<usize> = (0..lifetimes.len()).filter(|at| lifetimes[*at].is_lost()).collect();
    lost.sort_unstable_by_key(|at| lifetimes[*at].put.0);
    // The values certainly below the current one, keyed by the completion time of
    // their pops.
    let (mut earlier, mut below) = (found().peekable(), BTreeMap::new());
    let deadline = |at: usize| {
        let lifetime = &lifetimes[at];
        while let Some(other) = earlier.next_if(|other| other.put.1 < lifetime.put.0) {
            below.insert(other.take.1, other);
        }
        let covered =
            below.range(lifetime.put.1..).find(|(_, other)| other.take.0 > lifetime.put.1);
        let covered = covered.map(|(by, other)| (*by, operations_of([*other])));
        let first = soonest.get(later.partition_point(|(span, _)| span.0 < lifetime.put.1));
        let first = first.map(|first| (later[*first].0.1, later[*first].1.clone()));
        covered.into_iter().chain(first).min().map(|(by, because)| (by, at, because))
    };
    lost.into_iter().filter_map(deadline).collect()
}

/// Linearizes a stack from the lifetimes of its values, which must be sorted by the completion
/// of their puts.
fn linearize(lifetimes: &[ValueLifetime], empty: &[EmptyPop]) -> FastPathVerdict {
    let certain: Vec<ValueLifetime> =
        lifetimes.iter().filter(|lifetime| lifetime.is_certain()).copied().collect();
    // The maximal intervals in which the stack is certainly non-empty.
    let mut filled: Vec<(u32, u32)> = Vec::new();
    for lifetime in &certain {
        match filled.last_mut().filter(|last| lifetime.put.1 < last.1) {
            Some(last) => last.1 = last.1.max(lifetime.take.0),
            None => filled.push((lifetime.put.1, lifetime.take.0)),
        }
    }
    // Each operation with its linearization point: an event index, and a rank that breaks ties.
    let mut points: Vec<((u32, i64), Option<u32>)> = Vec::new();
    for &((invoked, returned), at) in empty {
        let before = filled[..filled.partition_point(|time| time.0 < invoked)].last();
        let point = before.map_or(invoked, |time| time.1.max(invoked));
        if point > returned {
            let chain = covering_chain(&certain, invoked, returned).unwrap_or(certain);
            return Some(Err(operations_of(&chain).into_iter().chain([at]).collect()));
        }
        points.push(((point, i64::MAX), Some(at)));
    }
    let times = match check_lifo(&certain)? {
        Ok(times) => times,
        Err(culprits) => return Some(Err(culprits)),
    };
    for (depth, (lifetime, from, until)) in (1..).zip(times) {
        points.push(((from, depth), lifetime.operations[0]));
        points.push(((until, -depth), lifetime.operations[1].filter(|_| until != NEVER_REMOVED)));
    }
    // A value whose put and take overlap is removed immediately after its insertion.
    for lifetime in lifetimes.iter().filter(|lifetime| !lifetime.is_certain()) {
        points.extend(lifetime.operations.map(|by| ((lifetime.put.0.max(lifetime.take.0), 0), by)));
    }
    points.sort_by_key(|(point, _)| *point);
    Some(Ok(points.into_iter().filter_map(|(_, at)| at).collect()))
}

fn operations_of<'l>(lifetimes: impl IntoIterator<Item = &'l ValueLifetime>) -> Vec<u32> {
    lifetimes.into_iter().flat_map(|lifetime| lifetime.operations).flatten().collect()
}

/// Greedily picks a few values such that at least one is certainly in the stack at every moment
/// from `from` to `until`. Returns `None` if there are no such values.
fn covering_chain(certain: &[ValueLifetime], from: u32, until: u32) -> Option<Vec<ValueLifetime>> {
    let (mut chain, mut at, mut reached) = (Vec::new(), 0, from);
    while reached <= until {
        let mut best: Option<ValueLifetime> = None;
        while let Some(lifetime) = certain.get(at).filter(|lifetime| lifetime.put.1 <= reached) {
            if best.is_none_or(|best| best.take.0 < lifetime.take.0) {
                best = Some(*lifetime);
            }
            at += 1;
        }
        let best = best.filter(|best| best.take.0 > reached)?;
        reached = best.take.0;
        chain.push(best);
    }
    Some(chain)
}

/// A value with the event indices at which its push and its pop take effect.
type StackResidence = (ValueLifetime, u32, u32);

/// Checks a stack by repeatedly removing a value that can be at the bottom throughout a non-empty
/// period. Returns the values with their push and pop times, each after those below it.
fn check_lifo(certain: &[ValueLifetime]) -> Option<Result<Vec<StackResidence>, Vec<u32>>> {
    let mut positions: Vec<u32> =
        certain.iter().flat_map(|lifetime| [lifetime.put.1, lifetime.take.0]).collect();
    positions.sort_unstable();
    positions.dedup();
    let cell = |position: u32| positions.partition_point(|one| *one < position);
    let cells: Vec<Range<usize>> =
        certain.iter().map(|lifetime| cell(lifetime.put.1)..cell(lifetime.take.0)).collect();
    let concurrent = concurrent_pushes(certain)?;
    let mut cover = IntervalCoverageCounts::new(positions.len(), cells.iter().cloned());
    let mut is_left = vec![true; certain.len()];
    let (mut parts, mut stays) = (cover.covered_ranges(0..positions.len()), Vec::new());
    while let Some(part) = parts.pop() {
        let (from, until) = (positions[part.start], positions[part.end]);
        let first = certain.partition_point(|lifetime| lifetime.put.1 < from);
        let spans = |at: &&u32| {
            let lifetime = &certain[**at as usize];
            is_left[**at as usize] && lifetime.take.0 <= until && until < lifetime.take.1
        };
        let Some(bottom) = concurrent[first].iter().find(spans).map(|at| *at as usize) else {
            let left = certain.iter().zip(&is_left).filter(|(_, is_left)| **is_left);
            let left: Vec<ValueLifetime> = left.map(|(lifetime, _)| *lifetime).collect();
            let chain = covering_chain(&left, from, until - 1).unwrap_or(left);
            return Some(Err(operations_of(&chain)));
        };
        is_left[bottom] = false;
        stays.push((certain[bottom], from, until));
        cover.remove(cells[bottom].clone());
        parts.extend(cover.covered_ranges(part));
    }
    Some(Ok(stays))
}

/// Returns, for each push, the pushes in flight when it completed, including itself. Returns `None`
/// if there are too many in total.
fn concurrent_pushes(certain: &[ValueLifetime]) -> Option<Vec<Vec<u32>>> {
    let mut invoked: Vec<(u32, u32)> =
        (0..).zip(certain).map(|(at, lifetime)| (lifetime.put.0, at)).collect();
    invoked.sort_unstable();
    let mut invoked = invoked.into_iter().peekable();
    let (mut now, mut count): (Vec<u32>, usize) = (Vec::new(), 0);
    let mut all = Vec::with_capacity(certain.len());
    for lifetime in certain {
        while let Some((_, at)) = invoked.next_if(|(position, _)| *position < lifetime.put.1) {
            now.push(at);
        }
        now.retain(|at| certain[*at as usize].put.1 >= lifetime.put.1);
        count += now.len();
        if count > MAX_CONCURRENT_PUSHES {
            return None;
        }
        all.push(now.clone());
    }
    Some(all)
}
