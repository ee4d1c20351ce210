//! The results of a sweep on disk: to go on later, and to put parts together.

use std::path::{Path, PathBuf};

use quorate_simulator::Tally;
use serde::{Deserialize, Serialize};

use super::Sofar;
use quorate_cli::failure::Failure;

const SCHEMA: &str = "quorate/sweep";

/// The results of a part of a sweep.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Kept {
    schema: String,
    version: u32,
    /// The experiment, as a command without its runs and its part.
    experiment: String,
    /// The seeds of all parts: the first, and the one after the last.
    #[serde(default)]
    whole: (u64, u64),
    /// The number of this part, from 1, and the number of parts.
    #[serde(default)]
    shard: (u64, u64),
    /// The seeds of this part: the first, and the one after the last.
    pub(super) from: u64,
    pub(super) to: u64,
    /// The first seed that was not run yet.
    pub(super) next: u64,
    pub(super) seconds: f64,
    pub(super) tally: Tally,
}

impl Kept {
    /// The results of a part that has not begun.
    pub(super) fn new(experiment: &str, whole: (u64, u64), shard: (u64, u64)) -> Self {
        let (from, to) = seeds(whole, shard);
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
            tally: Tally::default(),
        }
    }
}

/// The seeds of the k-th of so many parts.
fn seeds(whole: (u64, u64), (k, parts): (u64, u64)) -> (u64, u64) {
    let runs = u128::from(whole.1.saturating_sub(whole.0));
    let end = |k: u64| whole.0 + (runs * u128::from(k) / u128::from(parts.max(1))) as u64;
    (end(k.saturating_sub(1)), end(k))
}

pub(super) fn keep(path: &Path, kept: &Kept) -> Result<(), Failure> {
    let shown = path.display();
    let text = serde_json::to_string(kept)
        .map_err(|error| Failure::internal(format!("{shown} cannot be written: {error}")))?;
    let beside = path.with_extension("part");
    let written =
        std::fs::write(&beside, text + "\n").and_then(|()| std::fs::rename(&beside, path));
    written.map_err(|error| Failure::file(format!("{shown} cannot be written: {error}")))
}

fn read_kept(path: &Path) -> Result<Kept, Failure> {
    let shown = path.display();
    let text = std::fs::read_to_string(path)
        .map_err(|error| Failure::file(format!("{shown} cannot be read: {error}")))?;
    let kept: Kept = serde_json::from_str(&text)
        .map_err(|error| Failure::file(format!("{shown} holds no results of a sweep: {error}")))?;
    if kept.schema != SCHEMA || kept.version != 1 || kept.next < kept.from || kept.to < kept.next {
        return Err(Failure::file(format!("{shown} holds no results of a sweep that fit")));
    }
    Ok(kept)
}

/// The results in a file, to go on from there.
pub(super) fn resumed(path: &Path, fresh: &Kept) -> Result<Kept, Failure> {
    let kept = read_kept(path)?;
    let same = kept.experiment == fresh.experiment && kept.from == fresh.from;
    if !same || kept.next > fresh.to {
        return Err(Failure::file(format!(
            "{} holds the results of another sweep ({}, seeds {} to {}): take another file",
            path.display(),
            kept.experiment,
            kept.from,
            kept.to
        )));
    }
    Ok(Kept { to: fresh.to, whole: fresh.whole, shard: fresh.shard, ..kept })
}

/// Puts parts together. A part that was made twice counts once, and what is missing is said.
pub(super) fn merged(paths: &[PathBuf], line: &str) -> Result<Sofar, Failure> {
    let (parts, mut notes) = once(read_all(paths, line)?)?;
    let whole = parts.iter().fold((u64::MAX, 0), |(from, to), (_, kept)| {
        (from.min(kept.whole.0).min(kept.from), to.max(kept.whole.1).max(kept.to))
    });
    let shards = parts.iter().map(|(_, kept)| kept.shard.1).max().unwrap_or(1);
    let mut missing = Vec::new();
    let mut next = whole.0;
    for (_, kept) in &parts {
        missing.extend((next < kept.from).then_some((next, kept.from)));
        next = kept.next;
    }
    missing.extend((next < whole.1).then_some((next, whole.1)));
    let mut all = parts.into_iter().map(|(_, kept)| kept);
    let Some(mut sum) = all.next() else {
        return Err(Failure::usage("there are no results to put together"));
    };
    for part in all {
        sum.tally.merge(&part.tally);
        sum.seconds += part.seconds;
        (sum.to, sum.next) = (part.to, part.next);
    }
    let is_cut = !missing.is_empty() && sum.tally.violations.is_empty();
    if is_cut {
        notes.extend(missing.into_iter().map(|range| missed(range, whole, shards)));
    }
    Ok(Sofar { kept: sum, failure: None, notes, is_cut })
}

/// The remark on seeds that are missing, with the parts that are to be run again.
fn missed((from, to): (u64, u64), whole: (u64, u64), shards: u64) -> String {
    let touches = |k: &u64| {
        let (begin, end) = seeds(whole, (*k, shards));
        begin < to && from < end
    };
    let parts: Vec<String> =
        (1..=shards).filter(touches).take(10).map(|k| format!("{k}/{shards}")).collect();
    format!(
        "Seeds {from} to {} are missing: run part {} again, with the same --results FILE.",
        to - 1,
        parts.join(", ")
    )
}

type Parts<'a> = Vec<(&'a Path, Kept)>;

/// The results in all files, by their first seeds.
fn read_all<'a>(paths: &'a [PathBuf], line: &str) -> Result<Parts<'a>, Failure> {
    let mut parts = Vec::new();
    for path in paths {
        let mut kept = read_kept(path)?;
        if kept.experiment != line {
            return Err(Failure::file(format!(
                "{} holds the results of another sweep: {}",
                path.display(),
                kept.experiment
            )));
        }
        if kept.shard.1 == 0 {
            (kept.whole, kept.shard) = ((kept.from, kept.to), (1, 1));
        }
        parts.push((path.as_path(), kept));
    }
    parts.sort_by_key(|(_, kept)| (kept.from, std::cmp::Reverse(kept.next)));
    Ok(parts)
}

/// Leaves out what was made twice: a scheduler may start a task again that it took for lost.
fn once(parts: Parts<'_>) -> Result<(Parts<'_>, Vec<String>), Failure> {
    let mut kept: Parts<'_> = Vec::new();
    let mut notes = Vec::new();
    for (path, part) in parts {
        match kept.last() {
            Some((other, known)) if (known.from, known.to) == (part.from, part.to) => {
                notes.push(format!(
                    "{} and {} have the same seeds: they count once.",
                    other.display(),
                    path.display()
                ));
            }
            Some((other, known)) if part.from < known.next => {
                return Err(Failure::file(format!(
                    "{} and {} share some seeds but not all: give parts of one division",
                    other.display(),
                    path.display()
                )));
            }
            _ => kept.push((path, part)),
        }
    }
    Ok((kept, notes))
}
