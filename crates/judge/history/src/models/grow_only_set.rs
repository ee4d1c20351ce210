//! Checks linearizability of grow-only sets with whole-set reads in O(n log n) time.
//!
//! The sets that the reads return must form a chain under inclusion. The chain ranks every read and
//! addition, and the ranking must respect real-time precedence.

use std::collections::HashMap;

use rustc_hash::FxBuildHasher;

use crate::search::RealTimeInterval;

/// An operation on a grow-only set of interned values.
pub(super) enum GrowOnlySetOperation {
    Add(u32),
    /// A read of the whole set, with the values sorted.
    Read(Vec<u32>),
}

/// An operation with its rank in the linearization. Reads of the same set share a rank, as do the
/// additions between two successive reads.
struct RankedSetOperation {
    rank: usize,
    at: u32,
    span: RealTimeInterval,
    /// False if this operation adds a value that an earlier one already added to the set; it may
    /// then take effect later than its rank in the linearization.
    is_first: bool,
}

/// Checks the operations on an initially empty set. Returns a linearization, or a small set of
/// operations that has none.
pub(super) fn check(
    all: &[(GrowOnlySetOperation, RealTimeInterval)],
) -> Result<Vec<u32>, Vec<u32>> {
    let read =
        |(at, (action, span)): (u32, &'_ (GrowOnlySetOperation, RealTimeInterval))| match action {
            GrowOnlySetOperation::Read(values) => Some((at, values.clone(), *span)),
            GrowOnlySetOperation::Add(_) => None,
        };
    let mut reads: Vec<(u32, Vec<u32>, RealTimeInterval)> =
        (0..).zip(all).filter_map(read).collect();
    if let Some((at, ..)) = find_thin_air_read(&reads, all) {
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
        ranks.push(RankedSetOperation {
            rank: 2 * groups.len(),
            at: *at,
            span: *span,
            is_first: true,
        });
    }
    let mut adds: Vec<(u32, u32, RealTimeInterval)> = Vec::new();
    for (at, (action, span)) in (0..).zip(all) {
        if let GrowOnlySetOperation::Add(value) = action {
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
        ranks.push(RankedSetOperation { rank, at, span, is_first });
    }
    check_precedence(ranks, &groups)
}

/// Returns a read that contains a value that was never added.
fn find_thin_air_read<'r>(
    reads: &'r [(u32, Vec<u32>, RealTimeInterval)],
    all: &[(GrowOnlySetOperation, RealTimeInterval)],
) -> Option<&'r (u32, Vec<u32>, RealTimeInterval)> {
    let add = |(action, _): &(GrowOnlySetOperation, RealTimeInterval)| {
        if let GrowOnlySetOperation::Add(value) = action { Some(*value) } else { None }
    };
    let mut added: Vec<u32> = all.iter().filter_map(add).collect();
    added.sort_unstable();
    reads.iter().find(|(_, values, _)| values.iter().any(|it| added.binary_search(it).is_err()))
}

fn check_precedence(
    mut ranks: Vec<RankedSetOperation>,
    groups: &[u32],
) -> Result<Vec<u32>, Vec<u32>> {
    ranks.sort_unstable_by_key(|one| (one.rank, one.span.invoked));
    let mut points = Vec::new();
    // Track the latest invocation among operations of lower rank, and among those of the current
    // rank.
    let (mut before, mut same) = (None, None);
    let mut rank_now = 0;
    for one in ranks {
        if one.rank != rank_now {
            (before, same, rank_now) = (before.max(same), None, one.rank);
        }
        if let (Some((began, earlier, rank)), Some(completed)) = (before, one.span.returned)
            && completed < began
        {
            let between = groups.get(rank / 2).filter(|_| rank % 2 == 1);
            let mut culprits: Vec<u32> =
                between.copied().into_iter().chain([earlier, one.at]).collect();
            culprits.sort_unstable();
            culprits.dedup();
            return Err(culprits);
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
