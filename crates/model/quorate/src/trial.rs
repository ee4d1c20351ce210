//! A question together with the engine that answers it, as the museum and the errata store them.

use quorate_catalogue::Catalogue;
use quorate_cli::failure::Failure;
use serde::Deserialize;

use crate::ask;
use crate::input::args::{CheckArgs, RunArgs, SweepArgs};
use crate::input::question::Question;
use crate::report::Report;

/// The engine that answers a question.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Engine {
    Run,
    #[default]
    Check,
    /// So many random runs.
    Sweep(u64),
}

impl Engine {
    /// Answers a question.
    pub(crate) fn answer(
        self,
        catalogue: &Catalogue,
        question: Question,
    ) -> Result<Report, Failure> {
        let asked = match self {
            Self::Run => ask::run(catalogue, &RunArgs { question, ..RunArgs::default() }),
            Self::Check => ask::check(catalogue, &CheckArgs::of(&question)),
            Self::Sweep(runs) => {
                let args = SweepArgs { question, runs: Some(runs), ..SweepArgs::default() };
                ask::sweep(catalogue, &args)
            }
        };
        Ok(asked?.report)
    }
}

/// A question and its engine.
#[derive(Clone, PartialEq, Eq, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Trial {
    pub(crate) question: Question,
    #[serde(default)]
    pub(crate) engine: Engine,
}

impl Trial {
    /// The command that a reader can type to ask it.
    pub(crate) fn command(&self) -> String {
        match self.engine {
            Engine::Run => self.question.command("run"),
            Engine::Check => self.question.command("check"),
            Engine::Sweep(runs) => format!("{} --runs {runs}", self.question.command("sweep")),
        }
    }

    /// Answers it within a time such as `60s`.
    pub(crate) fn answer(&self, catalogue: &Catalogue, budget: &str) -> Result<Report, Failure> {
        let question = Question { budget: Some(budget.into()), ..self.question.clone() };
        self.engine.answer(catalogue, question)
    }
}
