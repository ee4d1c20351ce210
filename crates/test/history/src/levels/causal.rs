//! Causal memory, by the patterns that a history must not contain.

use crate::levels::accesses::{Access, Accesses, Source};
use crate::levels::explore::{Known, Proof};
use crate::levels::forced::Forced;
use crate::search::{Limits, Spent};

/// Looks for the bad patterns of causal memory among some reads and writes (Bouajjani, Enea,
/// Guerraoui and Hamza, "On verifying causal consistency", POPL 2017).
///
/// The causal order is the order of each process with every write before its reads. It must have no
/// circle (`CyclicCO`), and no value may come from nowhere (`ThinAirRead`). Then, for each process,
/// the writes that come before one of its reads come before the write that it saw. This must lead
/// to no circle (`CyclicHB`, which contains `WriteCORead`), and to no write before a read of what
/// was there at first (`WriteHBInitRead`, which contains `WriteCOInitRead`).
///
/// If it is known what each read saw, a history without these patterns is causal. It takes time in
/// proportion to the accesses times the square of the processes, for each round of the rules.
pub(crate) fn judge_causal(accesses: &Accesses, is_kept: &[bool], limits: Limits) -> Known {
    let all = accesses.among(is_kept);
    if all.iter().any(|one| one.source == Source::Nobody) {
        return Known::Broken;
    }
    // A part of the history needs no proof.
    let is_whole = accesses.all.iter().all(|one| is_kept[one.origin as usize]);
    let mut views = Vec::new();
    let mut add_views = |forced: &Forced<'_>, lines: &[u32]| {
        let sorted = if is_whole { forced.sorted() } else { return Ok(()) };
        for line in lines {
            let mut own = forced.lines[*line as usize].iter().map(|at| &all[*at as usize]);
            views.extend(
                own.find(|one| !one.writes)
                    .map(|read| (read.origin as usize, forced.view(*line, &sorted))),
            );
            limits.spent(0, views.len() * size_of_val(&sorted[..]) * 2).map_or(Ok(()), Err)?;
        }
        Ok(())
    };
    let mut fits = || -> Result<bool, Spent> {
        let mut causal = Forced::new(&all, accesses.keys, limits)?;
        if !causal.close() {
            return Ok(false);
        }
        let lines = 0..causal.lines.len() as u32;
        let (closed, open): (Vec<u32>, Vec<u32>) =
            lines.partition(|line| causal.is_saturated(*line));
        add_views(&causal, &closed)?;
        // What follows for several processes together contains what follows for each. So they are
        // looked at one by one only where their reads contradict each other.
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
    let source = |one: &Access| match one.source {
        Source::Write(write) => Some((one.origin as usize, all[write as usize].origin as usize)),
        _ => None,
    };
    match fits() {
        Ok(true) => Known::Holds(Proof::Views(views, all.iter().filter_map(source).collect())),
        Ok(false) => Known::Broken,
        Err(spent) => Known::Stopped(spent),
    }
}
