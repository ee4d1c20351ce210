//! Runs single units, and prints and records their results.

use std::collections::BTreeMap;

use anyhow::Result;

use super::failures::{self, Failure};
use super::shell::{Limits, ScriptFailure, Shell};
use super::summary::Summary;
use super::units::{Unit, UnitList};
use super::workspace::Workspace;

/// Runs units on one build of the workspace.
pub(super) struct Runner<'a> {
    list: &'a UnitList,
    workspace: Workspace,
    shell: Shell,
    /// Each further build that a unit has needed so far, with its failure if it had one.
    builds: BTreeMap<String, Option<ScriptFailure>>,
    summary: &'a mut Summary,
}

impl<'a> Runner<'a> {
    /// Builds the workspace.
    pub(super) fn new(list: &'a UnitList, summary: &'a mut Summary) -> Result<Self> {
        let workspace = Workspace::build(&list.units)?;
        let shell = Shell::new(workspace.bin.clone())?;
        Ok(Self { list, workspace, shell, builds: BTreeMap::new(), summary })
    }

    /// Returns the results so far.
    pub(super) fn summary(&self) -> &Summary {
        self.summary
    }

    /// Runs a unit with a seed. The file of failures is updated at once, so that a run that is
    /// interrupted later loses nothing.
    pub(super) fn run(&mut self, unit: &Unit, seed: u32) -> Result<()> {
        let row = Failure { unit: unit.name.clone(), seed };

        // The seed is not recorded if the build fails, because the unit has not run with it.
        if let Some(failure) = self.build_for(unit)? {
            say!("FAILED   {:48} because its build has failed", unit.name);
            self.summary.add_failure(row, failure.log);
            return Ok(());
        }

        let script = match &unit.run {
            Some(command) => command.clone(),
            None => self.workspace.script(unit)?,
        };
        let limits = self.list.limits();
        let exit = self.shell.run(&unit.name, &script, Some(seed), limits)?;
        self.summary.add_time(exit.elapsed);

        let word = if exit.failure.is_some() { "FAILED" } else { "passed" };
        let seconds = exit.elapsed.as_secs();
        let cpu_seconds = exit.cpu.as_secs();
        say!("{word:8} {:48} seed {seed:9}, {seconds:3} s, {cpu_seconds:3} s of CPU", unit.name);

        if let Some(failure) = exit.failure {
            print_indented(&failure.reason);
            self.summary.add_failure(row.clone(), failure.log);
            return failures::add(&row);
        }

        self.summary.add_pass();
        if exit.elapsed > limits.slow {
            self.summary.add_slow_unit(unit, exit.elapsed);
        }
        if failures::remove(&row)? {
            print_indented(&format!(
                "This seed had failed, and is now removed from {}.\n\
                If you have repaired nothing, that failure depends on timing or on the machine.",
                failures::PATH
            ));
        }
        Ok(())
    }

    /// Makes the build that a unit needs, unless it was tried before. Returns its failure, if any.
    fn build_for(&mut self, unit: &Unit) -> Result<Option<ScriptFailure>> {
        let Some(name) = &unit.build else { return Ok(None) };

        if !self.builds.contains_key(name) {
            say!("building {name}");
            let script = &self.list.builds[name];
            let exit = self.shell.run(&format!("builds/{name}"), script, None, Limits::NONE)?;
            if let Some(failure) = &exit.failure {
                print_indented(&failure.reason);
            }
            self.builds.insert(name.clone(), exit.failure);
        }
        Ok(self.builds[name].clone())
    }
}

fn print_indented(text: &str) {
    for line in text.lines() {
        say!("    {line}");
    }
}
