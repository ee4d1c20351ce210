//! `check --export-runs`: runs as tests for another implementation.

use std::io::ErrorKind;

use quorate_checker::network::{Goal, Stimulus, TestStep};
use quorate_testkit::{Draws, Effects, Event, Step};

use super::given::Given;
use crate::engine::network::NetworkRunner;
use crate::engine::progress;
use crate::input::files::CoverWord;
use crate::report::files;
use quorate_cli::failure::Failure;
use quorate_cli::text::plural;

impl NetworkRunner<'_> {
    /// Checks, before any work is done, that runs can be exported and replace no file.
    pub(super) fn refuse_export(&self, given: &Given<'_>) -> Result<(), Failure> {
        let Some(folder) = &given.kept.export_runs else { return Ok(()) };
        if self.experiment.flips > 0 || self.timed.conditions.forgetful {
            return Err(Failure::usage(
                "exported runs cannot flip bits or lose stored records: leave these faults out",
            ));
        }
        match std::fs::read_dir(folder).map(Iterator::count) {
            Ok(0) => Ok(()),
            Err(error) if error.kind() == ErrorKind::NotFound => Ok(()),
            _ => Err(Failure::file(format!("{} must be a new or empty folder", folder.display()))),
        }
    }

    /// Writes the runs, if they are asked for, and returns a sentence about them.
    pub(super) fn export(&self, given: &Given<'_>) -> Result<Option<String>, Failure> {
        let Some(folder) = &given.kept.export_runs else { return Ok(None) };
        let (goal, noun, whose) = match given.kept.cover {
            CoverWord::Transitions => (Goal::Transitions, "transition", "the processes"),
            CoverWord::Edges => (Goal::Edges, "edge", "the state graph"),
        };
        let shown = progress::Shown::new("making runs");
        let _guard = progress::MemoryGuard::new(&shown.progress, given.memory_bytes);
        let mut runs: Vec<String> = Vec::new();
        let mut take = |run: &[TestStep]| runs.push(run.iter().map(line).collect());
        let name = |value| self.experiment.names.of(value);
        let cover =
            self.place.export((&self.orders(given)?, goal), &shown.progress, &name, &mut take);
        let rest = cover.partial.map_or_else(String::new, |states| {
            let states = plural(states.into(), "state");
            format!(" The search stopped after {states}. For all, fix --inputs or lower a bound.")
        });
        let all = if rest.is_empty() { "all " } else { "" };
        let path = folder.display();
        std::fs::create_dir_all(folder)
            .map_err(|error| Failure::file(format!("{path} cannot be made: {error}")))?;
        for (run, number) in runs.iter().zip(1..) {
            files::write(&folder.join(format!("run-{number:05}.jsonl")), run.as_bytes())?;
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

/// A step as a line of JSON.
fn line(step: &TestStep) -> String {
    let TestStep { process, stimulus, choices, coins, sends, outputs } = step.clone();
    let step = Step {
        process: process.0,
        event: match stimulus {
            Stimulus::Start => Event::Start,
            Stimulus::Request(input) => Event::Request { input },
            Stimulus::Receive(from, message) => Event::Receive { from: from.0, message },
            Stimulus::Timeout(timer) => Event::Timeout { timer },
            Stimulus::Crash => Event::Crash,
        },
        draws: Draws { choices: choices.into(), coins: coins.into() },
        effects: Effects {
            sends: sends.into_iter().map(|(to, text)| (to.0, text)).collect(),
            outputs,
        },
    };
    serde_json::to_string(&step).unwrap_or_default() + "\n"
}
