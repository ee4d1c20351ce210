//! Collects the results of a soak run, and prints them at its end.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::time::Duration;

use anyhow::Result;

use super::failures::Failure;
use super::shell;
use super::units::Unit;

/// The number of skipped units that are named for each reason. Over a hundred need root.
const SKIPPED_NAMES_MAX: usize = 3;

/// The results of a soak run so far.
#[derive(Default)]
pub(super) struct Summary {
    passes: usize,
    /// Each failure, with the path of its log.
    failures: Vec<(Failure, PathBuf)>,
    /// Why each skipped unit cannot run, by its name.
    skipped: BTreeMap<String, String>,
    /// The longest time of each unit that has passed slowly, by its name.
    slow: BTreeMap<String, Duration>,
    /// The wall-clock time of the units, without their builds.
    time: Duration,
}

impl Summary {
    /// Marks the units whose tools this machine lacks as skipped.
    pub(super) fn skip_units_without_tools(&mut self, units: &[&Unit]) -> Result<()> {
        // Hundreds of units have the same few needs, so each list of needs is tested only once.
        let mut reasons = BTreeMap::new();
        for unit in units.iter().filter(|unit| !unit.needs.is_empty()) {
            if !reasons.contains_key(&unit.needs) {
                reasons.insert(&unit.needs, shell::missing_tools(&unit.needs)?);
            }
            if let Some(reason) = &reasons[&unit.needs] {
                self.skipped.insert(unit.name.clone(), reason.clone());
            }
        }
        Ok(())
    }

    pub(super) fn add_pass(&mut self) {
        self.passes += 1;
    }

    pub(super) fn add_failure(&mut self, failure: Failure, log: PathBuf) {
        self.failures.push((failure, log));
    }

    pub(super) fn add_slow_unit(&mut self, unit: &Unit, time: Duration) {
        let longest = self.slow.entry(unit.name.clone()).or_default();
        *longest = time.max(*longest);
    }

    pub(super) fn add_time(&mut self, time: Duration) {
        self.time += time;
    }

    pub(super) fn time(&self) -> Duration {
        self.time
    }

    pub(super) fn is_skipped(&self, unit: &Unit) -> bool {
        self.skipped.contains_key(&unit.name)
    }

    pub(super) fn has_skips(&self) -> bool {
        !self.skipped.is_empty()
    }

    /// Returns true if a unit may get a new seed. After a failure it gets none, because a unit that
    /// is plainly broken would record every seed that it is given.
    pub(super) fn can_run(&self, unit: &Unit) -> bool {
        let has_failed = self.failures.iter().any(|(failure, _)| failure.unit == unit.name);
        !has_failed && !self.is_skipped(unit)
    }

    pub(super) fn is_success(&self) -> bool {
        self.passes > 0 && self.failures.is_empty()
    }

    pub(super) fn print(&self) {
        say!(
            "\nsoak: {} passed, {} failed, {} skipped, in {}",
            self.passes,
            self.failures.len(),
            self.skipped.len(),
            humantime::format_duration(Duration::from_secs(self.time.as_secs())),
        );

        let mut names_by_reason: BTreeMap<&str, Vec<&str>> = BTreeMap::new();
        for (name, reason) in &self.skipped {
            names_by_reason.entry(reason).or_default().push(name);
        }
        for (reason, names) in names_by_reason {
            let (shown, hidden) = names.split_at(names.len().min(SKIPPED_NAMES_MAX));
            let mut line = shown.join(", ");
            if !hidden.is_empty() {
                line += &format!(" and {} more", hidden.len());
            }
            say!("skipped  {line}\n    {reason}");
        }

        for (name, time) in &self.slow {
            say!("slow     {name} took {} s", time.as_secs());
        }

        for (Failure { unit, seed }, log) in &self.failures {
            say!("FAILED   {unit}");
            say!("    repeat: cargo xtask soak --unit {unit} --seed {seed}");
            say!("    log:    {}", log.display());
        }

        if self.passes == 0 && self.failures.is_empty() {
            say!("No unit has run to its end, so nothing was tested.");
        }
    }
}
