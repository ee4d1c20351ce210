//! Saves the results of a sweep to disk, to resume it or to merge its shards.
//!
//! A *sweep* makes one random run for each seed of a range. A *shard* is a consecutive part of that
//! range, which one machine runs in order. Merging must count no seed twice, and must notice the
//! seeds that nobody has run, because a sweep with such a gap is incomplete.

use std::path::{Path, PathBuf};

use quorate_simulator::SweepStats;
use serde::{Deserialize, Serialize};

use crate::error::{Error, Result};
use crate::evidence::Stop;
use crate::note::Note;
use crate::stored::Format;

const SCHEMA: &str = "quorate/sweep";
const VERSION: u32 = 1;

/// The largest size of a file that is read.
const BYTES_MAX: u64 = 64 << 20;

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
    /// The time that the runs have taken, over all resumptions.
    pub(super) seconds: f64,
    /// The statistics of the runs of the seeds `from..next`.
    pub(super) tally: SweepStats,
}

/// The runs of a sweep, as far as they were made.
pub(super) struct Swept {
    pub(super) results: SweepShardResults,
    pub(super) stopped: Option<Stop>,
    /// Whether some of the runs that were asked for are missing.
    pub(super) is_incomplete: bool,
    pub(super) notes: Vec<Note>,
    /// What the first runs can violate, if that was examined before the sweep.
    pub(super) vacuity: Option<Vacuity>,
}

/// The requirements that the first runs of a sweep could not have violated.
pub(super) struct Vacuity {
    /// A bit for each of them.
    pub(super) untested: u64,
    /// The first seed whose run was not examined.
    pub(super) next: u64,
    /// Whether the budget has ended the test, so that some of them may be exercised after all.
    pub(super) is_cut_short: bool,
}

impl SweepShardResults {
    /// Creates the results of one shard of a sweep, with its range of seeds and no runs yet.
    pub(super) fn new(experiment: &str, whole: (u64, u64), shard: (u64, u64)) -> Self {
        let (from, to) = shard_seeds(whole, shard);
        Self {
            schema: SCHEMA.into(),
            version: VERSION,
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

/// Returns the half-open range of seeds of a shard, whose number counts from 1. Each shard begins
/// where the previous one ends, so together they have every seed once.
fn shard_seeds((first, end): (u64, u64), (number, shards): (u64, u64)) -> (u64, u64) {
    let runs = u128::from(end.saturating_sub(first));
    let end_of =
        |number: u64| first + (runs * u128::from(number) / u128::from(shards.max(1))) as u64;
    (end_of(number.saturating_sub(1)), end_of(number))
}

/// Writes the results. A process that is killed meanwhile leaves the previous ones intact.
pub(super) fn save_results(path: &Path, results: &SweepShardResults) -> Result<()> {
    let name = path.display();
    let text = serde_json::to_string(results)
        .map_err(|error| Error::Defect(format!("{name} cannot be written: {error}")))?;
    quorate_files::write(path, (text + "\n").as_bytes()).map_err(Error::writing(path))
}

/// Reads the results of a shard, and refuses a file of another format or with inconsistent seeds.
fn read_results(path: &Path) -> Result<SweepShardResults> {
    let name = path.display();
    let foreign = |error| Error::File(format!("{name} holds no results of a sweep: {error}"));
    let text = quorate_files::read_text(path, BYTES_MAX)?;
    Format::of(&text).map_err(foreign)?.check(path, SCHEMA, VERSION)?;

    let results: SweepShardResults = serde_json::from_str(&text).map_err(foreign)?;
    if results.next < results.from || results.to < results.next {
        return Err(Error::File(format!("{name} holds no results of a sweep that fit")));
    }
    Ok(results)
}

/// Loads saved results to resume from, checking that they belong to the same sweep.
pub(super) fn resume_results(path: &Path, fresh: &SweepShardResults) -> Result<SweepShardResults> {
    let results = read_results(path)?;
    let is_same_sweep = results.experiment == fresh.experiment && results.from == fresh.from;
    if !is_same_sweep || results.next > fresh.to {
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

/// Merges the results of shards of the sweep with this command `line`. A duplicated shard counts
/// once, and missing seeds are reported.
pub(super) fn merge_shards(paths: &[PathBuf], line: &str) -> Result<Swept> {
    let (parts, mut notes) = deduplicate(read_all(paths, line)?)?;

    // Each file names the seeds of the whole sweep, so a missing first or last shard is noticed.
    let mut first_seed = u64::MAX;
    let mut end_seed = 0;
    for (_, results) in &parts {
        first_seed = first_seed.min(results.whole.0).min(results.from);
        end_seed = end_seed.max(results.whole.1).max(results.to);
    }
    let whole = (first_seed, end_seed);
    let shards = parts.iter().map(|(_, results)| results.shard.1).max().unwrap_or(1);
    let missing = missing_seeds(&parts, whole);

    let mut parts = parts.into_iter().map(|(_, results)| results);
    let Some(mut sum) = parts.next() else {
        return Err(Error::question("there are no results to put together"));
    };
    for part in parts {
        sum.tally.merge(&part.tally);
        sum.seconds += part.seconds;
        sum.to = part.to;
        sum.next = part.next;
    }

    // A shard may stop at its first violation, so missing seeds are then expected.
    let is_incomplete = !missing.is_empty() && sum.tally.violations.is_empty();
    if is_incomplete {
        notes.extend(missing.into_iter().map(|range| missing_seeds_note(range, whole, shards)));
    }
    Ok(Swept { results: sum, stopped: None, notes, is_incomplete, vacuity: None })
}

/// Returns the half-open ranges of seeds that no part has run. The parts are sorted and disjoint.
fn missing_seeds(parts: &LoadedShardResults<'_>, (first, end): (u64, u64)) -> Vec<(u64, u64)> {
    let mut missing = Vec::new();
    let mut next = first;
    for (_, results) in parts {
        if next < results.from {
            missing.push((next, results.from));
        }
        next = results.next;
    }
    if next < end {
        missing.push((next, end));
    }
    missing
}

/// Returns the note on a range of missing seeds, naming the shards to run again.
fn missing_seeds_note((from, to): (u64, u64), whole: (u64, u64), shards: u64) -> Note {
    let touches = |number: &u64| {
        let (begin, end) = shard_seeds(whole, (*number, shards));
        begin < to && from < end
    };
    Note::SeedsMissing {
        seeds: from..to,
        parts: (1..=shards).filter(touches).take(10).collect(),
        shards,
    }
}

type LoadedShardResults<'a> = Vec<(&'a Path, SweepShardResults)>;

/// Reads the result files of all shards of a sweep, sorted by first seed. Of two with the same
/// first seed, the one with more runs comes first, and is the one that [`deduplicate`] keeps.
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
            Some((known_path, known)) if (known.from, known.to) == (part.from, part.to) => {
                notes.push(Note::SameSeeds(known_path.into(), path.into()));
            }
            Some((known_path, known)) if part.from < known.next => {
                return Err(Error::File(format!(
                    "{} and {} share some seeds but not all: give parts of one division",
                    known_path.display(),
                    path.display()
                )));
            }
            _ => results.push((path, part)),
        }
    }
    Ok((results, notes))
}
