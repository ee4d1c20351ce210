//! Checks linearizability in O(n log n) time when all written values are unique: registers by the
//! zones of Gibbons and Korach ("Testing shared memories", SIAM Journal on Computing 1997, section
//! 3), logs by the order that the longest read reveals.

use std::collections::HashMap;

use rustc_hash::FxBuildHasher;

use crate::subhistory::FastLinearizabilityResult;

use super::tokens::{TokenListOperation, TokenListSubhistory};

/// Checks a register or log without a search, if its written values are unique.
pub(super) fn check_unique_values(
    subhistory: &TokenListSubhistory<'_>,
) -> FastLinearizabilityResult {
    let all = |fits: fn(&TokenListOperation) -> bool| subhistory.actions.iter().all(fits);
    if all(|action| matches!(action, TokenListOperation::Read(_) | TokenListOperation::Push(_))) {
        check_log(subhistory)
    } else if all(|action| {
        matches!(action, TokenListOperation::Read(_) | TokenListOperation::Set(_))
    }) {
        check_register(subhistory)
    } else {
        FastLinearizabilityResult::NotApplicable
    }
}

const NEVER: u32 = u32::MAX;

/// The write of one value and the reads that returned it.
#[derive(Clone, Copy)]
struct WriteReadCluster {
    write: Option<u32>,
    /// The time of the earliest completion among a value's write and reads, and that operation's
    /// index.
    first_completion: (u32, u32),
    /// The time of the latest invocation among a value's write and reads, and that operation's
    /// index.
    last_invocation: (u32, u32),
    /// Whether any read returned the value of this write.
    was_read: bool,
}

impl WriteReadCluster {
    /// Returns false for an indeterminate write that is never read, which is assumed not to have
    /// happened.
    fn took_effect(&self) -> bool {
        self.was_read || (self.write.is_some() && self.first_completion.0 != NEVER)
    }

    /// Returns a value's write and the operations that bound its zone (Gibbons and Korach): the
    /// first to complete and the last to be invoked among that write and its reads.
    fn culprits(&self) -> impl Iterator<Item = u32> {
        let ends =
            [self.first_completion.1, self.last_invocation.1].into_iter().filter(|at| *at != NEVER);
        self.write.into_iter().chain(ends)
    }
}

/// The cluster (a write with its reads) of the register's initial value, which counts as written
/// before all events.
const INITIAL_CLUSTER: WriteReadCluster = WriteReadCluster {
    write: None,
    first_completion: (0, NEVER),
    last_invocation: (0, NEVER),
    was_read: false,
};

fn check_register(subhistory: &TokenListSubhistory<'_>) -> FastLinearizabilityResult {
    let mut clusters: HashMap<u32, WriteReadCluster, FxBuildHasher> = HashMap::default();
    let Some(&[first]) = subhistory.start() else {
        return FastLinearizabilityResult::NotApplicable;
    };
    clusters.insert(first, INITIAL_CLUSTER);
    for (at, (action, span)) in subhistory.actions.iter().zip(&subhistory.intervals).enumerate() {
        let TokenListOperation::Set(part) = action else { continue };
        let &[token] = subhistory.tokens(part) else {
            return FastLinearizabilityResult::NotApplicable;
        };
        let at = at as u32;
        // Event indices are shifted by 1 so that the initial value has time 0.
        let first_completion = (span.returned.map_or(NEVER, |position| position + 1), at);
        let cluster = WriteReadCluster {
            write: Some(at),
            first_completion,
            last_invocation: (span.invoked + 1, at),
            was_read: false,
        };
        if clusters.insert(token, cluster).is_some() {
            return FastLinearizabilityResult::NotApplicable;
        }
    }
    let mut violation = None;
    for (at, (action, span)) in subhistory.actions.iter().zip(&subhistory.intervals).enumerate() {
        let (TokenListOperation::Read(part), Some(returned)) = (action, span.returned) else {
            continue;
        };
        let &[token] = subhistory.tokens(part) else {
            return FastLinearizabilityResult::NotApplicable;
        };
        let at = at as u32;
        let Some(cluster) = clusters.get_mut(&token) else {
            return FastLinearizabilityResult::Violated(vec![at]);
        };
        let write =
            cluster.write.map(|write| (write, subhistory.intervals[write as usize].invoked));
        if let Some((write, invoked)) = write
            && returned < invoked
        {
            violation.get_or_insert_with(|| vec![write, at]);
        }
        cluster.was_read = true;
        cluster.first_completion = cluster.first_completion.min((returned + 1, at));
        cluster.last_invocation = cluster.last_invocation.max((span.invoked + 1, at));
    }
    if let Some(culprits) = violation.or_else(|| find_zone_conflict(clusters.values().copied())) {
        return FastLinearizabilityResult::Violated(culprits);
    }
    // Linearize the clusters in the order in which their zones start, each write before its reads.
    let point = |(at, action): (u32, &TokenListOperation)| {
        let (TokenListOperation::Read(part) | TokenListOperation::Set(part)) = action else {
            return None;
        };
        let cluster =
            clusters.get(subhistory.tokens(part).first()?).filter(|one| one.took_effect())?;
        let zone = if cluster.write.is_some() {
            cluster.first_completion.0.min(cluster.last_invocation.0)
        } else {
            0
        };
        Some((zone, cluster.write != Some(at), at))
    };
    let mut points: Vec<_> = (0..).zip(&subhistory.actions).filter_map(point).collect();
    points.sort_unstable_by_key(|(zone, is_read, at)| {
        (*zone, *is_read, subhistory.intervals[*at as usize].invoked)
    });
    FastLinearizabilityResult::Holds(points.into_iter().map(|(.., at)| at).collect())
}

/// Returns the operations of two clusters (each a write with its reads) whose zones conflict, as
/// defined by Gibbons and Korach: two forward zones overlap, or a backward zone lies within a
/// forward zone.
fn find_zone_conflict(clusters: impl Iterator<Item = WriteReadCluster>) -> Option<Vec<u32>> {
    let (mut forward, backward): (Vec<WriteReadCluster>, Vec<WriteReadCluster>) = clusters
        .filter(WriteReadCluster::took_effect)
        .partition(|one| one.first_completion.0 < one.last_invocation.0);
    forward.sort_unstable_by_key(|one| one.first_completion.0);
    let both = |a: &WriteReadCluster, b: &WriteReadCluster| {
        let mut culprits: Vec<u32> = a.culprits().chain(b.culprits()).collect();
        culprits.sort_unstable();
        culprits.dedup();
        Some(culprits)
    };
    if let Some(two) =
        forward.windows(2).find(|two| two[1].first_completion.0 < two[0].last_invocation.0)
    {
        return both(&two[0], &two[1]);
    }
    for one in &backward {
        let after = forward.partition_point(|zone| zone.first_completion.0 < one.last_invocation.0);
        let around = after.checked_sub(1).map(|at| &forward[at]);
        if let Some(zone) = around.filter(|zone| one.first_completion.0 < zone.last_invocation.0) {
            return both(one, zone);
        }
    }
    None
}

/// A read of a log, and the list that it returned.
struct LogRead<'s> {
    at: u32,
    list: &'s [u32],
}

fn check_log(subhistory: &TokenListSubhistory<'_>) -> FastLinearizabilityResult {
    let mut appended: HashMap<u32, u32, FxBuildHasher> = HashMap::default();
    for (at, action) in subhistory.actions.iter().enumerate() {
        if let TokenListOperation::Push(part) = action {
            let &[token] = subhistory.tokens(part) else {
                return FastLinearizabilityResult::NotApplicable;
            };
            if appended.insert(token, at as u32).is_some() {
                return FastLinearizabilityResult::NotApplicable;
            }
        }
    }
    if subhistory.start() != Some(&[]) {
        return FastLinearizabilityResult::NotApplicable;
    }
    let reads = subhistory.actions.iter().enumerate().filter_map(|(at, action)| match action {
        TokenListOperation::Read(part) => {
            Some(LogRead { at: at as u32, list: subhistory.tokens(part) })
        }
        _ => None,
    });
    let reads: Vec<LogRead<'_>> = reads.collect();
    let Some(longest) = reads.iter().max_by_key(|read| read.list.len()) else {
        let mut all: Vec<u32> = (0..subhistory.actions.len() as u32).collect();
        all.sort_by_key(|at| subhistory.intervals[*at as usize].invoked);
        return FastLinearizabilityResult::Holds(all);
    };
    let mut positions: HashMap<u32, usize, FxBuildHasher> = HashMap::default();
    for (position, token) in longest.list.iter().enumerate() {
        let Some(append) = appended.get(token) else {
            return FastLinearizabilityResult::Violated(vec![longest.at]);
        };
        if positions.insert(*token, position).is_some() {
            return FastLinearizabilityResult::Violated(vec![*append, longest.at]);
        }
    }
    for read in &reads {
        let Some(differs) = (0..read.list.len()).find(|at| read.list[*at] != longest.list[*at])
        else {
            continue;
        };
        let two = [read.list[differs], longest.list[differs]];
        let Some(append) = appended.get(&two[0]) else {
            return FastLinearizabilityResult::Violated(vec![read.at]);
        };
        if read.list[..differs].contains(&two[0]) {
            return FastLinearizabilityResult::Violated(vec![*append, read.at]);
        }
        return FastLinearizabilityResult::Violated(vec![
            *append,
            appended[&two[1]],
            read.at,
            longest.at,
        ]);
    }
    check_precedence(subhistory, longest, &appended, &positions)
}

/// Checks that the order of a log's appends and reads, as implied by its longest read, respects
/// real-time precedence.
fn check_precedence(
    subhistory: &TokenListSubhistory<'_>,
    longest: &LogRead<'_>,
    appended: &HashMap<u32, u32, FxBuildHasher>,
    positions: &HashMap<u32, usize, FxBuildHasher>,
) -> FastLinearizabilityResult {
    // A read of k elements comes after the append at position k - 1 and before that at position k.
    let mut ranked: Vec<(usize, u32, u32)> = Vec::with_capacity(subhistory.actions.len());
    for (at, action) in subhistory.actions.iter().enumerate() {
        let span = subhistory.intervals[at];
        let rank = match action {
            TokenListOperation::Push(part) => match positions.get(&subhistory.tokens(part)[0]) {
                Some(position) => 2 * position + 1,
                None if span.returned.is_some() => 2 * longest.list.len() + 1,
                None => continue,
            },
            TokenListOperation::Read(part) => 2 * subhistory.tokens(part).len(),
            _ => return FastLinearizabilityResult::NotApplicable,
        };
        ranked.push((rank, span.invoked, at as u32));
    }
    ranked.sort_unstable();
    // Track the latest invocation among operations of lower rank, and among those of the current
    // rank.
    let mut before: Option<(u32, u32)> = None;
    let mut same = None;
    let mut rank_now = 0;
    for &(rank, invoked, at) in &ranked {
        if rank != rank_now {
            (before, same, rank_now) = (before.max(same), None, rank);
        }
        if let (Some((last_invocation, earlier)), Some(completed)) =
            (before, subhistory.intervals[at as usize].returned)
            && completed < last_invocation
        {
            let mut culprits = vec![earlier, at, longest.at];
            if let TokenListOperation::Read(part) = &subhistory.actions[earlier as usize]
                && let Some(next) = longest.list.get(subhistory.tokens(part).len())
            {
                culprits.push(appended[next]);
            }
            culprits.sort_unstable();
            culprits.dedup();
            return FastLinearizabilityResult::Violated(culprits);
        }
        same = same.max(Some((invoked, at)));
    }
    FastLinearizabilityResult::Holds(ranked.into_iter().map(|(.., at)| at).collect())
}
