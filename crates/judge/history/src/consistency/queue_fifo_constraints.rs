//! Infers ordering constraints for queues with unique elements from the FIFO property.

use std::collections::HashMap;
use std::time::Instant;

use rustc_hash::FxBuildHasher;

use crate::consistency::forced_order::{ForcedPartialOrder, SaturationResult};
use crate::consistency::reads_from::{ReadSource, RegisterAccess, RegisterAccesses, sorted};
use crate::history::{History, Operation};
use crate::linearizability::KeyOperations;
use crate::object_type::ObjectType;
use crate::search::{Limits, StopReason};
use crate::value::Value;

/// Models queue operations as accesses: a dequeue reads from the matching enqueue, or from the
/// initial state if it finds the queue empty. Returns `None` if the object is not a queue, or if an
/// element is enqueued or dequeued twice.
pub(crate) fn queue_accesses(
    history: &History,
    keys: &[KeyOperations<'_>],
) -> Option<RegisterAccesses> {
    if history.object != ObjectType::Queue {
        return None;
    }
    let mut processes: HashMap<&Value, u32, FxBuildHasher> = HashMap::default();
    let mut enqueue: HashMap<(u32, &Value), u32, FxBuildHasher> = HashMap::default();
    let mut all = Vec::new();
    let mut of: Vec<&Operation> = Vec::new();
    for (key, (_, operations)) in (0..).zip(keys) {
        for (history_index, one) in operations {
            let fresh = processes.len() as u32;
            let process = *processes.entry(&one.process).or_insert(fresh);
            let is_new = one.call.name != "enqueue"
                || enqueue.insert((key, &one.call.input), all.len() as u32).is_none();
            if !is_new {
                return None;
            }
            of.push(one);
            let writes = one.call.name == "enqueue";
            all.push(RegisterAccess::new(*history_index, process, key, writes, one.returned));
        }
    }
    let mut is_dequeued = vec![false; all.len()];
    for (access, one) in all.iter_mut().zip(of) {
        let taken = one.call.output.as_ref().filter(|_| one.call.name == "dequeue");
        if taken == Some(&Value::Nil) {
            access.source = ReadSource::Initial;
            continue;
        }
        if let Some(write) = taken.and_then(|value| enqueue.get(&(access.key, value))) {
            if std::mem::replace(&mut is_dequeued[*write as usize], true) {
                return None;
            }
            access.source = ReadSource::Write(*write);
        }
    }
    Some(RegisterAccesses {
        all: sorted(&all),
        keys: keys.len() as u32,
        ..RegisterAccesses::default()
    })
}

/// The operations on one queue, with one row per process, in program order.
#[derive(Clone, Default)]
struct QueueOperationsByProcess {
    /// For each process, its enqueues whose element was dequeued, in program order.
    enqueues: Vec<Vec<u32>>,
    /// For each process, its dequeues that returned an element, in program order.
    dequeues: Vec<Vec<u32>>,
    /// For each process, its dequeues that found the queue empty, in program order.
    empty: Vec<Vec<u32>>,
}

/// Adds the FIFO constraints to `forced` up to a fixed point. Two elements are dequeued in the
/// order in which they were enqueued, and conversely. An empty dequeue does not fall between the
/// enqueue and the dequeue of an element. If `is_whole`, elements that are never dequeued are
/// enqueued last.
pub(crate) fn saturate(
    forced: &mut ForcedPartialOrder<'_>,
    is_whole: bool,
    limits: Limits,
) -> SaturationResult {
    let dequeues = (0..).zip(forced.all).filter_map(|(dequeue, one)| match one.source {
        ReadSource::Write(enqueue) => Some((enqueue, dequeue)),
        _ => None,
    });
    let dequeues: Vec<(u32, u32)> = dequeues.collect();
    let mut partner: Vec<Option<u32>> = vec![None; forced.all.len()];
    for (enqueue, dequeue) in &dequeues {
        partner[*enqueue as usize] = Some(*dequeue);
        partner[*dequeue as usize] = Some(*enqueue);
    }
    let rows = queue_rows(forced, &partner);
    for at in (0..forced.all.len()).filter(|_| is_whole) {
        let one = &forced.all[at];
        if one.writes && partner[at].is_none() {
            let QueueOperationsByProcess { enqueues, empty, .. } = &rows[one.key as usize];
            for last in enqueues.iter().chain(empty).filter_map(|row| row.last()) {
                forced.successors[*last as usize].push(at as u32);
            }
        }
    }
    loop {
        if limits.deadline.is_some_and(|deadline| Instant::now() >= deadline) {
            return Err(StopReason::Time);
        }
        if !forced.update_clocks() {
            return Ok(false);
        }
        let mut found = Vec::new();
        for (enqueue, dequeue) in &dequeues {
            let rows = &rows[forced.all[*enqueue as usize].key as usize];
            infer_fifo_edges(forced, &partner, (*enqueue, *dequeue), &rows.enqueues, &mut found);
            infer_fifo_edges(forced, &partner, (*dequeue, *enqueue), &rows.dequeues, &mut found);
            for row in &rows.empty {
                let after = row.partition_point(|at| !forced.is_before(*enqueue, *at));
                let before = row.partition_point(|at| forced.is_before(*at, *dequeue));
                found.extend(row.get(after).map(|at| (*dequeue, *at)));
                found.extend(row[..before].last().map(|at| (*at, *enqueue)));
            }
        }
        found.retain(|(from, to)| !forced.is_before(*from, *to));
        if found.is_empty() {
            return Ok(true);
        }
        found.into_iter().for_each(|(from, to)| forced.successors[from as usize].push(to));
    }
}

/// Infers FIFO ordering edges. For each process's first enqueue (or dequeue) after `one`, orders
/// the dequeue (or enqueue) of the same element after `other`, the corresponding operation for
/// `one`.
fn infer_fifo_edges(
    forced: &ForcedPartialOrder<'_>,
    partner: &[Option<u32>],
    (one, other): (u32, u32),
    rows: &[Vec<u32>],
    found: &mut Vec<(u32, u32)>,
) {
    for row in rows {
        let next = row.partition_point(|at| !forced.is_before(one, *at));
        let next = row[next..].iter().find(|at| **at != one);
        found.extend(next.and_then(|at| partner[*at as usize]).map(|later| (other, later)));
    }
}

fn queue_rows(
    forced: &ForcedPartialOrder<'_>,
    partner: &[Option<u32>],
) -> Vec<QueueOperationsByProcess> {
    let keys = forced.all.iter().map(|one| one.key + 1).max().unwrap_or(0);
    let mut rows = vec![QueueOperationsByProcess::default(); keys as usize];
    let mut last: HashMap<(u32, u8), usize, FxBuildHasher> = HashMap::default();
    for (chain, all) in forced.chains.iter().enumerate() {
        for at in all {
            let one = &forced.all[*at as usize];
            let QueueOperationsByProcess { enqueues, dequeues, empty } =
                &mut rows[one.key as usize];
            let (kind, of_kind) = match (one.source, partner[*at as usize]) {
                (ReadSource::Initial, _) => (0, empty),
                (_, None) => continue,
                _ if one.writes => (1, enqueues),
                _ => (2, dequeues),
            };
            if last.insert((one.key, kind), chain) != Some(chain) {
                of_kind.push(Vec::new());
            }
            of_kind.last_mut().into_iter().for_each(|row| row.push(*at));
        }
    }
    rows
}
