//! The options of a check paired with the command (`run`, `check` or `sweep`) that evaluates them,
//! as `museum.toml` and `errata.toml` store them.

use quorate_catalogue::Catalogue;
use quorate_cli::command_error::CommandError;
use serde::Deserialize;

use crate::commands;
use crate::input::args::{CheckArgs, RunArgs, SweepArgs};
use crate::input::question::Question;
use crate::report::VerificationReport;

/// How a protocol is examined: by one simulated run (`run`), by model checking (`check`) or by many
/// random runs (`sweep`).
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum VerificationMethod {
    Run,
    #[default]
    Check,
    /// The protocol is examined by simulating this many random runs.
    Sweep(u64),
}

impl VerificationMethod {
    /// Runs, model-checks or sweeps the protocol that `question` specifies, with default resource
    /// and output options, and returns the report.
    pub(crate) fn answer(
        self,
        catalogue: &Catalogue,
        question: Question,
    ) -> Result<VerificationReport, CommandError> {
        let result = match self {
            Self::Run => commands::run(catalogue, &RunArgs { question, ..RunArgs::default() }),
            Self::Check => commands::check(catalogue, &CheckArgs::of(&question)),
            Self::Sweep(runs) => {
                let args = SweepArgs { question, runs: Some(runs), ..SweepArgs::default() };
                commands::sweep(catalogue, &args)
            }
        };
        Ok(result?.report)
    }
}

/// A protocol and fault model to examine, stored in a TOML file with the command (`run`, `check` or
/// `sweep`) that does so.
#[derive(Clone, PartialEq, Eq, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct StoredCheckCommand {
    pub(crate) question: Question,
    #[serde(default)]
    pub(crate) engine: VerificationMethod,
}

impl StoredCheckCommand {
    /// Returns the `quorate` command line that performs this stored run, check or sweep.
    pub(crate) fn command(&self) -> String {
        match self.engine {
            VerificationMethod::Run => self.question.command("run"),
            VerificationMethod::Check => self.question.command("check"),
            VerificationMethod::Sweep(runs) => {
                format!("{} --runs {runs}", self.question.command("sweep"))
            }
        }
    }

    /// Performs this stored run, check or sweep with a time limit such as `60s`, and returns the
    /// report.
    pub(crate) fn answer(
        &self,
        catalogue: &Catalogue,
        budget: &str,
    ) -> Result<VerificationReport, CommandError> {
        let question = Question { budget: Some(budget.into()), ..self.question.clone() };
        self.engine.answer(catalogue, question)
    }
}
