//! Checks causal memory by searching for bad patterns.

use crate::consistency::forced_order::ForcedPartialOrder;
use crate::consistency::reads_from::{ReadSource, RegisterAccess, RegisterAccesses};
use crate::consistency::sequential_search::{ConsistencyProof, SubsetConsistencyVerdict};
use crate::search::{Limits, StopReason};

/// Looks for the bad patterns of causal memory among some reads and writes (Bouajjani, Enea,
/// Guerraoui and Hamza, "On verifying causal consistency", POPL 2017).
///
/// The causal order is the transitive closure of program order and reads-from. It must be acyclic
/// (`CyclicCO`), and every value read must have been written (`ThinAirRead`). Then, for each
/// process, every write that precedes one of its reads is ordered before the write that the read
/// observed. This must create no cycle (`CyclicHB`, which subsumes `WriteCORead`) and no write
/// before a read of the initial value (`WriteHBInitRead`, which subsumes `WriteCOInitRead`).
///
/// If the reads-from relation is known, a history without these patterns is causal. Each round of
/// inference takes O(accesses × processes²) time.
pub(crate) fn check_causal(
    accesses: &RegisterAccesses,
    is_kept: &[bool],
    limits: Limits,
) -> SubsetConsistencyVerdict {
    let all = accesses.restrict_to(is_kept);
    if all.iter().any(|one| one.source == ReadSource::Unwritten) {
        return SubsetConsistencyVerdict::Violated;
    }
    // Views are needed as proof only for the whole history, not for a subset tried while shrinking.
    let is_whole = accesses.all.iter().all(|one| is_kept[one.history_index as usize]);
    let mut views = Vec::new();
    let mut add_views = |forced: &ForcedPartialOrder<'_>, chains: &[u32]| {
        let sorted = if is_whole { forced.topological_order() } else { return Ok(()) };
        for chain in chains {
            let mut own = forced.chains[*chain as usize].iter().map(|at| &all[*at as usize]);
            views.extend(
                own.find(|one| !one.writes)
                    .map(|read| (read.history_index as usize, forced.view(*chain, &sorted))),
            );
            limits.exceeded(0, views.len() * size_of_val(&sorted[..]) * 2).map_or(Ok(()), Err)?;
        }
        Ok(())
    };
    let mut is_consistent = || -> Result<bool, StopReason> {
        let mut causal = ForcedPartialOrder::new(&all, accesses.keys, limits)?;
        if !causal.update_clocks() {
            return Ok(false);
        }
        let chains = 0..causal.chains.len() as u32;
        let (closed, open): (Vec<u32>, Vec<u32>) =
            chains.partition(|chain| causal.is_saturated(*chain));
        add_views(&causal, &closed)?;
        // The constraints inferred for a group of processes include those for each member, so a
        // group is split only if its reads contradict each other.
        let mut groups = vec![&open[..]];
        while let Some(group) = groups.pop() {
            let mut forced = causal.clone();
            if group.is_empty() || forced.saturate(Some(group), limits)? {
                add_views(&forced, group)?;
                continue;
            }
            if group.len() == 1 {
                return Ok(false);
            }
            let (some, others) = group.split_at(group.len() / 2);
            groups.extend([some, others]);
        }
        Ok(true)
    };
    let source = |one: &RegisterAccess| match one.source {
        ReadSource::Write(write) => {
            Some((one.history_index as usize, all[write as usize].history_index as usize))
        }
        _ => None,
    };
    match is_consistent() {
        Ok(true) => SubsetConsistencyVerdict::Holds(ConsistencyProof::Views(
            views,
            all.iter().filter_map(source).collect(),
        )),
        Ok(false) => SubsetConsistencyVerdict::Violated,
        Err(stop_reason) => SubsetConsistencyVerdict::Stopped(stop_reason),
    }
}
