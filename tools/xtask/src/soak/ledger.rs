//! Reads and writes `.ci/soak.tsv`, which has the last result of each unit.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io::ErrorKind;

use anyhow::{Context, Result, ensure};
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
    /// A hash of the names of the Rust tests that the unit had, or `-` for a command.
    pub(super) tests: String,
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
        let text = match fs::read_to_string(PATH) {
            Err(error) if error.kind() == ErrorKind::NotFound => return Ok(Self(BTreeMap::new())),
            read => read.context(PATH)?,
        };
        Self::parse(&text).with_context(|| {
            format!("{PATH} is damaged (after a merge, keep one row of each unit: the failed one)")
        })
    }

    fn parse(text: &str) -> Result<Self> {
        ensure!(text.is_empty() || text.starts_with("unit\tresult\t"), "it has no header");
        let mut rows = BTreeMap::new();
        for row in
            csv::ReaderBuilder::new().delimiter(b'\t').from_reader(text.as_bytes()).deserialize()
        {
            let row: Row = row?;
            ensure!(!rows.contains_key(&row.unit), "{} has two rows", row.unit);
            rows.insert(row.unit.clone(), row);
        }
        Ok(Self(rows))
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

    /// Returns the last run of a unit, if it has failed.
    pub(super) fn failure(&self, unit: &Unit) -> Option<&Row> {
        self.row(unit).filter(|row| row.result == Outcome::Failed)
    }

    /// Returns the failures of units that have since been renamed or removed.
    pub(super) fn orphaned_failures(&self, units: &[Unit]) -> Vec<&Row> {
        let is_orphaned = |row: &&Row| units.iter().all(|unit| unit.name != row.unit);
        self.0.values().filter(|row| row.result == Outcome::Failed).filter(is_orphaned).collect()
    }

    /// Adds the result of a run. A failure is replaced only by a run with the same seed.
    pub(super) fn record(&mut self, row: Row) {
        let hides_failure = |old: &Row| {
            old.result == Outcome::Failed
                && (row.result == Outcome::Skipped || row.seed != old.seed)
        };
        if !self.0.get(&row.unit).is_some_and(hides_failure) {
            self.0.insert(row.unit.clone(), row);
        }
    }

    /// Drops each row that has not failed and for which `is_valid` is false.
    pub(super) fn retain(&mut self, is_valid: impl Fn(&Row) -> bool) {
        self.0.retain(|_, row| row.result == Outcome::Failed || is_valid(row));
    }

    /// Changes the ledger in its file. Several shards may call this at once.
    pub(super) fn update(change: impl FnOnce(&mut Self)) -> Result<()> {
        let lock = File::open(".ci")?;
        lock.lock()?;
        let mut ledger = Self::read()?;
        change(&mut ledger);
        let mut writer = csv::WriterBuilder::new().delimiter(b'\t').from_writer(Vec::new());
        ledger.0.values().try_for_each(|row| writer.serialize(row))?;
        let new = format!("{PATH}.new");
        fs::write(&new, writer.into_inner()?).and_then(|()| fs::rename(&new, PATH)).context(PATH)
    }
}
