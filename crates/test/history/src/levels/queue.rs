//! Orders that follow from what was taken out of queues, where no element was put in twice: what
//! came in first goes out first.

use std::collections::HashMap;
use std::time::Instant;

use rustc_hash::FxBuildHasher;

use crate::history::{History, Operation};
use crate::judge::Keyed;
use crate::levels::accesses::{Access, Accesses, Source, sorted};
use crate::levels::forced::{Fits, Forced};
use crate::object::Object;
use crate::search::{Limits, Spent};
use crate::value::Value;

/// The operations on queues, each that takes an element out with the one that put it in. Who finds
/// a queue empty finds it as it was at first. Nothing if an element was put in or taken out twice.
pub(crate) fn elements(history: &History, keys: &[Keyed<'_>]) -> Option<Accesses> {
    if history.object != Object::Queue {
        return None;
    }
    let mut processes: HashMap<&Value, u32, FxBuildHasher> = HashMap::default();
    let mut put: HashMap<(u32, &Value), u32, FxBuildHasher> = HashMap::default();
    let mut all = Vec::new();
    let mut of: Vec<&Operation> = Vec::new();
    for (key, (_, operations)) in (0..).zip(keys) {
        for (origin, one) in operations {
            let fresh = processes.len() as u32;
            let process = *processes.entry(&one.process).or_insert(fresh);
            let is_new = one.call.name != "enqueue"
                || put.insert((key, &one.call.input), all.len() as u32).is_none();
            if !is_new {
                return None;
            }
            of.push(one);
            let writes = one.call.name == "enqueue";
            all.push(Access::new(*origin, process, key, writes, one.returned));
        }
    }
    let mut is_out = vec![false; all.len()];
    for (access, one) in all.iter_mut().zip(of) {
        let taken = one.call.output.as_ref().filter(|_| one.call.name == "dequeue");
        if taken == Some(&Value::Nil) {
            access.source = Source::First;
            continue;
        }
        if let Some(write) = taken.and_then(|value| put.get(&(access.key, value))) {
            if std::mem::replace(&mut is_out[*write as usize], true) {
                return None;
            }
            access.source = Source::Write(*write);
        }
    }
    Some(Accesses { all: sorted(&all), keys: keys.len() as u32, ..Accesses::default() })
}

/// The operations on one queue, by line and in order.
#[derive(Clone, Default)]
struct Rows {
    /// Those that put an element in that was taken out.
    puts: Vec<Vec<u32>>,
    /// Those that took one out.
    takes: Vec<Vec<u32>>,
    /// Those that found the queue empty.
    empty: Vec<Vec<u32>>,
}

/// Adds to an order what follows for queues, until nothing new does: of two elements, the one that
/// was put in first is taken out first, and the other way round; and who finds a queue empty comes
/// before or after all that happens to an element. If `is_whole`, what was never taken out was put
/// in last.
pub(crate) fn saturate(forced: &mut Forced<'_>, is_whole: bool, limits: Limits) -> Fits {
    let takes = (0..).zip(forced.all).filter_map(|(take, one)| match one.source {
        Source::Write(put) => Some((put, take)),
        _ => None,
    });
    let takes: Vec<(u32, u32)> = takes.collect();
    let mut partner: Vec<Option<u32>> = vec![None; forced.all.len()];
    for (put, take) in &takes {
        partner[*put as usize] = Some(*take);
        partner[*take as usize] = Some(*put);
    }
    let rows = rows(forced, &partner);
    for at in (0..forced.all.len()).filter(|_| is_whole) {
        let one = &forced.all[at];
        if one.writes && partner[at].is_none() {
            let Rows { puts, empty, .. } = &rows[one.key as usize];
            for last in puts.iter().chain(empty).filter_map(|row| row.last()) {
                forced.after[*last as usize].push(at as u32);
            }
        }
    }
    loop {
        if limits.deadline.is_some_and(|deadline| Instant::now() >= deadline) {
            return Err(Spent::Time);
        }
        if !forced.close() {
            return Ok(false);
        }
        let mut found = Vec::new();
        for (put, take) in &takes {
            let rows = &rows[forced.all[*put as usize].key as usize];
            in_turn(forced, &partner, (*put, *take), &rows.puts, &mut found);
            in_turn(forced, &partner, (*take, *put), &rows.takes, &mut found);
            for row in &rows.empty {
                let after = row.partition_point(|at| !forced.is_before(*put, *at));
                let before = row.partition_point(|at| forced.is_before(*at, *take));
                found.extend(row.get(after).map(|at| (*take, *at)));
                found.extend(row[..before].last().map(|at| (*at, *put)));
            }
        }
        found.retain(|(from, to)| !forced.is_before(*from, *to));
        if found.is_empty() {
            return Ok(true);
        }
        found.into_iter().for_each(|(from, to)| forced.after[from as usize].push(to));
    }
}

/// What comes after `one` in its rows has a partner that comes after `other`, its own partner.
fn in_turn(
    forced: &Forced<'_>,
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

fn rows(forced: &Forced<'_>, partner: &[Option<u32>]) -> Vec<Rows> {
    let keys = forced.all.iter().map(|one| one.key + 1).max().unwrap_or(0);
    let mut rows = vec![Rows::default(); keys as usize];
    let mut last: HashMap<(u32, u8), usize, FxBuildHasher> = HashMap::default();
    for (line, all) in forced.lines.iter().enumerate() {
        for at in all {
            let one = &forced.all[*at as usize];
            let Rows { puts, takes, empty } = &mut rows[one.key as usize];
            let (kind, of_kind) = match (one.source, partner[*at as usize]) {
                (Source::First, _) => (0, empty),
                (_, None) => continue,
                _ if one.writes => (1, puts),
                _ => (2, takes),
            };
            if last.insert((one.key, kind), line) != Some(line) {
                of_kind.push(Vec::new());
            }
            of_kind.last_mut().into_iter().for_each(|row| row.push(*at));
        }
    }
    rows
}
