//! Sets that only grow and are read as a whole, in n log n.
//!
//! What the reads found must grow from one to the next. So each read and each addition has a place
//! in one order, and nothing may come before what was over when it began.

use std::collections::HashMap;

use rustc_hash::FxBuildHasher;

use crate::search::Span;

/// An operation of a set. Values are numbers.
pub(super) enum Act {
    Add(u32),
    /// All values that were in it, in order.
    Read(Vec<u32>),
}

/// An operation and its rank: reads of the same values have one, and so have the additions between
/// two reads.
struct Ranked {
    rank: usize,
    at: u32,
    span: Span,
    /// False if it may as well come later.
    is_first: bool,
}

/// Judges the operations on a set that is empty at first: an order, or a few that have none.
pub(super) fn judge(all: &[(Act, Span)]) -> Result<Vec<u32>, Vec<u32>> {
    let read = |(at, (act, span)): (u32, &'_ (Act, Span))| match act {
        Act::Read(values) => Some((at, values.clone(), *span)),
        Act::Add(_) => None,
    };
    let mut reads: Vec<(u32, Vec<u32>, Span)> = (0..).zip(all).filter_map(read).collect();
    if let Some((at, ..)) = strange(&reads, all) {
        return Err(vec![*at]);
    }
    reads.sort_by_key(|(_, values, _)| values.len());
    // The first read of each rank, and the rank at which each value was added.
    let (mut groups, mut ranks) = (Vec::<u32>::new(), Vec::new());
    let mut added: HashMap<u32, usize, FxBuildHasher> = HashMap::default();
    let mut last: Option<(u32, &Vec<u32>)> = None;
    for (at, values, span) in &reads {
        if last.is_none_or(|(_, last)| last != values) {
            if let Some((other, last)) = last
                && !last.iter().all(|value| values.binary_search(value).is_ok())
            {
                return Err(vec![other, *at]);
            }
            groups.push(*at);
            for value in values {
                added.entry(*value).or_insert(2 * groups.len() - 1);
            }
            last = Some((*at, values));
        }
        ranks.push(Ranked { rank: 2 * groups.len(), at: *at, span: *span, is_first: true });
    }
    let mut adds: Vec<(u32, u32, Span)> = Vec::new();
    for (at, (act, span)) in (0..).zip(all) {
        if let Act::Add(value) = act {
            adds.push((*value, at, *span));
        }
    }
    adds.sort_unstable_by_key(|(value, _, span)| (*value, span.invoked));
    let mut before = None;
    for (value, at, span) in adds {
        let is_first = before.replace(value) != Some(value);
        let rank = match added.get(&value) {
            Some(rank) => *rank,
            None if span.returned.is_none() => continue,
            None => 2 * groups.len() + 1,
        };
        ranks.push(Ranked { rank, at, span, is_first });
    }
    in_order(ranks, &groups)
}

/// A read that found a value which nobody added.
fn strange<'r>(
    reads: &'r [(u32, Vec<u32>, Span)],
    all: &[(Act, Span)],
) -> Option<&'r (u32, Vec<u32>, Span)> {
    let add = |(act, _): &(Act, Span)| if let Act::Add(value) = act { Some(*value) } else { None };
    let mut added: Vec<u32> = all.iter().filter_map(add).collect();
    added.sort_unstable();
    reads.iter().find(|(_, values, _)| values.iter().any(|it| added.binary_search(it).is_err()))
}

fn in_order(mut ranks: Vec<Ranked>, groups: &[u32]) -> Result<Vec<u32>, Vec<u32>> {
    ranks.sort_unstable_by_key(|one| (one.rank, one.span.invoked));
    let mut points = Vec::new();
    // The latest invocation of all with a lower rank, and of those with the same.
    let (mut before, mut same) = (None, None);
    let mut rank_now = 0;
    for one in ranks {
        if one.rank != rank_now {
            (before, same, rank_now) = (before.max(same), None, one.rank);
        }
        if let (Some((began, earlier, rank)), Some(over)) = (before, one.span.returned)
            && over < began
        {
            let between = groups.get(rank / 2).filter(|_| rank % 2 == 1);
            let mut pins: Vec<u32> =
                between.copied().into_iter().chain([earlier, one.at]).collect();
            pins.sort_unstable();
            pins.dedup();
            return Err(pins);
        }
        if one.is_first {
            same = same.max(Some((one.span.invoked, one.at, one.rank)));
        }
        let point = before.max(same).map_or(0, |(invoked, ..)| invoked).max(one.span.invoked);
        points.push((point, one.at));
    }
    points.sort_by_key(|(point, _)| *point);
    Ok(points.into_iter().map(|(_, at)| at).collect())
}
