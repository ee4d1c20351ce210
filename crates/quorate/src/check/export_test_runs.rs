//! `check --export-runs`: exports runs as model-based tests for another implementation.

use std::io::ErrorKind;

use quorate_checker::network::{CoverageCriterion, GeneratedTestStep, TestStimulus};
use quorate_testkit::{Draws, Effects, Event, ExportedStep};

use super::search_args::SearchArgs;
use crate::engine::network_runner::NetworkRunner;
use crate::engine::progress_display;
use crate::input::search_file_args::CoverageGoal;
use crate::report::trace_files;
use quorate_cli::command_error::CommandError;
use quorate_cli::text::plural;

impl NetworkRunner<'_> {
    /// Checks, before any work is done, that `--export-runs` supports the fault model and names a
    /// new or empty folder.
    pub(super) fn refuse_export(&self, args: &SearchArgs<'_>) -> Result<(), CommandError> {
        let Some(folder) = &args.files.export_runs else { return Ok(()) };
        if self.experiment.flips > 0 || self.timed.conditions.lossy_disks {
            return Err(CommandError::usage(
                "exported runs cannot flip bits or lose stored records: leave these faults out",
            ));
        }
        match std::fs::read_dir(folder).map(Iterator::count) {
            Ok(0) => Ok(()),
            Err(error) if error.kind() == ErrorKind::NotFound => Ok(()),
            _ => Err(CommandError::file(format!(
                "{} must be a new or empty folder",
                folder.display()
            ))),
        }
    }

    /// Writes test runs for another implementation if `--export-runs` is given, and returns a note
    /// on their coverage.
    pub(super) fn export(&self, args: &SearchArgs<'_>) -> Result<Option<String>, CommandError> {
        let Some(folder) = &args.files.export_runs else { return Ok(None) };
        let (goal, noun, whose) = match args.files.cover {
            CoverageGoal::Transitions => {
                (CoverageCriterion::Transitions, "transition", "the processes")
            }
            CoverageGoal::Edges => (CoverageCriterion::Edges, "edge", "the state graph"),
        };
        let display = progress_display::SearchProgressDisplay::new("making runs");
        let _guard =
            progress_display::MemoryLimitWatchdog::new(&display.progress, args.memory_bytes);
        let mut runs: Vec<String> = Vec::new();
        let mut take = |run: &[GeneratedTestStep]| runs.push(run.iter().map(json_line).collect());
        let name = |value| self.experiment.names.of(value);
        let cover = self.protocol.export(
            (&self.search_options(args)?, goal),
            &display.progress,
            &name,
            &mut take,
        );
        let rest = cover.partial.map_or_else(String::new, |states| {
            let states = plural(states.into(), "state");
            format!(" The search stopped after {states}. For all, fix --inputs or lower a bound.")
        });
        let all = if rest.is_empty() { "all " } else { "" };
        let path = folder.display();
        std::fs::create_dir_all(folder)
            .map_err(|error| CommandError::file(format!("{path} cannot be made: {error}")))?;
        for (run, number) in runs.iter().zip(1..) {
            trace_files::write(&folder.join(format!("run-{number:05}.jsonl")), run.as_bytes())?;
        }
        Ok(Some(format!(
            "Wrote {} with {} to {path}. They cover {all}{} of {whose}, with crashes only between \
             steps.{rest}",
            plural(cover.runs.into(), "run"),
            plural(cover.steps.into(), "step"),
            plural(cover.covered.into(), noun),
        )))
    }
}

/// Serialises one step of an exported test run as a line of JSON.
fn json_line(step: &GeneratedTestStep) -> String {
    let GeneratedTestStep { process, stimulus, choices, coins, sends, outputs } = step.clone();
    let step = ExportedStep {
        process: process.0,
        event: match stimulus {
            TestStimulus::Start => Event::Start,
            TestStimulus::Request(input) => Event::Request { input },
            TestStimulus::Receive(from, message) => Event::Receive { from: from.0, message },
            TestStimulus::Timeout(timer) => Event::Timeout { timer },
            TestStimulus::Crash => Event::Crash,
        },
        draws: Draws { choices: choices.into(), coins: coins.into() },
        effects: Effects {
            sends: sends.into_iter().map(|(to, text)| (to.0, text)).collect(),
            outputs,
        },
    };
    serde_json::to_string(&step).unwrap_or_default() + "\n"
}
