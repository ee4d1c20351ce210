//! Reads and writes `.ci/soak.tsv`, which has the last result of each unit.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io::ErrorKind;
use std::path::Path;

use anyhow::{Context, Result};
use serde::{Deserialize, Serialize};

use super::units::Unit;

/// The path of the ledger, relative to the project root.
pub(super) const PATH: &str = ".ci/soak.tsv";

/// How a run of a unit ended.
#[derive(Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub(super) enum Outcome {
    Passed,
    Failed,
    /// The machine lacked a tool, so the unit has tested nothing.
    Skipped,
}

/// The last run of a unit.
#[derive(Clone, Serialize, Deserialize)]
pub(super) struct Row {
    pub(super) unit: String,
    pub(super) result: Outcome,
    /// The commit that was checked out, with `-dirty` if files differed from it.
    pub(super) commit: String,
    pub(super) seed: u32,
    /// The CPU time of all processes of the unit.
    pub(super) cpu_seconds: u64,
    /// The start of the run, as in RFC 3339.
    pub(super) date: String,
    /// The [`Unit::fingerprint`] at the time of the build. Unlike the commit, it stays right after
    /// a rebase, and for changes that were not yet committed.
    pub(super) fingerprint: String,
}

/// What is known about a unit for the files as they are now. Units run in this order.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Status {
    Failed,
    /// The unit has never run, or its command or its guarded files have changed since it passed.
    Stale,
    Skipped,
    Passed,
}

/// The rows of the ledger, by the names of their units.
pub(super) struct Ledger(BTreeMap<String, Row>);

impl Ledger {
    /// Reads the ledger. A missing file is an empty ledger.
    pub(super) fn read() -> Result<Self> {
        let file = match File::open(PATH) {
            Err(error) if error.kind() == ErrorKind::NotFound => return Ok(Self(BTreeMap::new())),
            opened => opened.context(PATH)?,
        };
        let rows = csv::ReaderBuilder::new().delimiter(b'\t').from_reader(file).into_deserialize();
        let rows = rows.map(|row| row.map(|row: Row| (row.unit.clone(), row)));
        Ok(Self(rows.collect::<Result<_, _>>().context(PATH)?))
    }

    pub(super) fn row(&self, unit: &Unit) -> Option<&Row> {
        self.0.get(&unit.name)
    }

    pub(super) fn status(&self, unit: &Unit) -> Status {
        match self.row(unit) {
            Some(Row { result: Outcome::Failed, .. }) => Status::Failed,
            Some(Row { result: Outcome::Skipped, .. }) => Status::Skipped,
            Some(row) if row.fingerprint == unit.fingerprint => Status::Passed,
            _ => Status::Stale,
        }
    }

    /// Returns the seed with which a unit has failed, until it passes with that seed.
    pub(super) fn failed_seed(&self, unit: &Unit) -> Option<u32> {
        self.row(unit).filter(|row| row.result == Outcome::Failed).map(|row| row.seed)
    }

    /// Writes a row into the file, and drops the rows of units that are no longer listed. A failure
    /// is replaced only by a run with the same seed. Several shards may call this at once.
    pub(super) fn record(row: Row, units: &[Unit], lock: &Path) -> Result<()> {
        let lock = File::create(lock)?;
        lock.lock()?;
        let Self(mut rows) = Self::read()?;
        let hides_failure = |old: &Row| {
            old.result == Outcome::Failed
                && (row.result == Outcome::Skipped || row.seed != old.seed)
        };
        if !rows.get(&row.unit).is_some_and(hides_failure) {
            rows.insert(row.unit.clone(), row);
        }
        let mut writer = csv::WriterBuilder::new().delimiter(b'\t').from_writer(Vec::new());
        let is_listed = |row: &&Row| units.iter().any(|unit| unit.name == row.unit);
        rows.values().filter(is_listed).try_for_each(|row| writer.serialize(row))?;
        let new = format!("{PATH}.new");
        fs::write(&new, writer.into_inner()?).and_then(|()| fs::rename(&new, PATH)).context(PATH)
    }
}
