//! Saves the results of a sweep (a batch of seeded random runs) to disk, to resume it or to merge
//! its shards.

use std::path::{Path, PathBuf};

use quorate_simulator::SweepStats;
use serde::{Deserialize, Serialize};

use crate::error::{Error, Result};
use crate::evidence::Stop;
use crate::note::Note;

const SCHEMA: &str = "quorate/sweep";

/// The saved statistics and progress of one shard (a range of seeds) of a batch of random runs.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct SweepShardResults {
    schema: String,
    version: u32,
    /// The command line of the sweep to which these results belong, without `runs` and `shard`.
    experiment: String,
    /// The half-open range of seeds of all shards of the sweep together.
    whole: (u64, u64),
    /// The number of this shard of the sweep's seeds, from 1, and the number of shards.
    shard: (u64, u64),
    /// The first seed of this shard's half-open range `from..to`.
    pub(super) from: u64,
    pub(super) to: u64,
    /// The first seed that has not been run yet.
    pub(super) next: u64,
    pub(super) seconds: f64,
    pub(super) tally: SweepStats,
}

/// The runs of a sweep, as far as they were made.
pub(super) struct Swept {
    pub(super) results: SweepShardResults,
    pub(super) stopped: Option<Stop>,
    /// Whether some of the runs that were asked for are missing.
    pub(super) is_incomplete: bool,
    pub(super) notes: Vec<Note>,
}

impl SweepShardResults {
    /// Creates the results of one shard of a sweep, with its range of seeds and no runs yet.
    pub(super) fn new(experiment: &str, whole: (u64, u64), shard: (u64, u64)) -> Self {
        let (from, to) = shard_seeds(whole, shard);
        Self {
            schema: SCHEMA.into(),
            version: 1,
            experiment: experiment.into(),
            whole,
            shard,
            from,
            to,
            next: from,
            seconds: 0.0,
            tally: SweepStats::default(),
        }
    }
}

/// Returns the half-open seed range of shard `k` of `parts`.
fn shard_seeds(whole: (u64, u64), (k, parts): (u64, u64)) -> (u64, u64) {
    let runs = u128::from(whole.1.saturating_sub(whole.0));
    let end = |k: u64| whole.0 + (runs * u128::from(k) / u128::from(parts.max(1))) as u64;
    (end(k.saturating_sub(1)), end(k))
}

pub(super) fn save_results(path: &Path, results: &SweepShardResults) -> Result<()> {
    let name = path.display();
    let text = serde_json::to_string(results)
        .map_err(|error| Error::Defect(format!("{name} cannot be written: {error}")))?;
    let temporary = path.with_extension("part");
    let written =
        std::fs::write(&temporary, text + "\n").and_then(|()| std::fs::rename(&temporary, path));
    written.map_err(Error::writing(path))
}

fn read_results(path: &Path) -> Result<SweepShardResults> {
    let name = path.display();
    let text = std::fs::read_to_string(path).map_err(Error::reading(path))?;
    let results: SweepShardResults = serde_json::from_str(&text)
        .map_err(|error| Error::File(format!("{name} holds no results of a sweep: {error}")))?;
    if results.schema != SCHEMA
        || results.version != 1
        || results.next < results.from
        || results.to < results.next
    {
        return Err(Error::File(format!("{name} holds no results of a sweep that fit")));
    }
    Ok(results)
}

/// Loads saved results to resume from, checking that they belong to the same sweep.
pub(super) fn resume_results(path: &Path, fresh: &SweepShardResults) -> Result<SweepShardResults> {
    let results = read_results(path)?;
    let same = results.experiment == fresh.experiment && results.from == fresh.from;
    if !same || results.next > fresh.to {
        return Err(Error::File(format!(
            "{} holds the results of another sweep ({}, seeds {} to {}): take another file",
            path.display(),
            results.experiment,
            results.from,
            results.to
        )));
    }
    Ok(SweepShardResults { to: fresh.to, whole: fresh.whole, shard: fresh.shard, ..results })
}

/// Merges the results of shards. A duplicated shard counts once, and missing seeds are reported.
pub(super) fn merge_shards(paths: &[PathBuf], line: &str) -> Result<Swept> {
    let (parts, mut notes) = deduplicate(read_all(paths, line)?)?;
    let whole = parts.iter().fold((u64::MAX, 0), |(from, to), (_, results)| {
        (from.min(results.whole.0).min(results.from), to.max(results.whole.1).max(results.to))
    });
    let shards = parts.iter().map(|(_, results)| results.shard.1).max().unwrap_or(1);
    let mut missing = Vec::new();
    let mut next = whole.0;
    for (_, results) in &parts {
        missing.extend((next < results.from).then_some((next, results.from)));
        next = results.next;
    }
    missing.extend((next < whole.1).then_some((next, whole.1)));
    let mut all = parts.into_iter().map(|(_, results)| results);
    let Some(mut sum) = all.next() else {
        return Err(Error::question("there are no results to put together"));
    };
    for part in all {
        sum.tally.merge(&part.tally);
        sum.seconds += part.seconds;
        (sum.to, sum.next) = (part.to, part.next);
    }
    let is_cut = !missing.is_empty() && sum.tally.violations.is_empty();
    if is_cut {
        notes.extend(missing.into_iter().map(|range| missing_seeds_note(range, whole, shards)));
    }
    Ok(Swept { results: sum, stopped: None, notes, is_incomplete: is_cut })
}

/// Returns the note on a range of missing seeds, naming the shards to run again.
fn missing_seeds_note((from, to): (u64, u64), whole: (u64, u64), shards: u64) -> Note {
    let touches = |k: &u64| {
        let (begin, end) = shard_seeds(whole, (*k, shards));
        begin < to && from < end
    };
    Note::SeedsMissing {
        seeds: from..to,
        parts: (1..=shards).filter(touches).take(10).collect(),
        shards,
    }
}

type LoadedShardResults<'a> = Vec<(&'a Path, SweepShardResults)>;

/// Reads the result files of all shards of a sweep, sorted by first seed.
fn read_all<'a>(paths: &'a [PathBuf], line: &str) -> Result<LoadedShardResults<'a>> {
    let mut parts = Vec::new();
    for path in paths {
        let results = read_results(path)?;
        if results.experiment != line {
            return Err(Error::File(format!(
                "{} holds the results of another sweep: {}",
                path.display(),
                results.experiment
            )));
        }
        parts.push((path.as_path(), results));
    }
    parts.sort_by_key(|(_, results)| (results.from, std::cmp::Reverse(results.next)));
    Ok(parts)
}

/// Drops the results of shards that cover the same seeds as another: a batch scheduler may restart
/// a task that it believed lost.
fn deduplicate(parts: LoadedShardResults<'_>) -> Result<(LoadedShardResults<'_>, Vec<Note>)> {
    let mut results: LoadedShardResults<'_> = Vec::new();
    let mut notes = Vec::new();
    for (path, part) in parts {
        match results.last() {
            Some((other, known)) if (known.from, known.to) == (part.from, part.to) => {
                notes.push(Note::SameSeeds(other.into(), path.into()));
            }
            Some((other, known)) if part.from < known.next => {
                return Err(Error::File(format!(
                    "{} and {} share some seeds but not all: give parts of one division",
                    other.display(),
                    path.display()
                )));
            }
            _ => results.push((path, part)),
        }
    }
    Ok((results, notes))
}
