//! The bounds and resource limits passed to a search.

use quorate_cli::command_error::CommandError;

use crate::engine::reproduce_command;
use crate::input::args::SearchFileArgs;
use crate::input::experiment::ExperimentConfig;
use crate::input::question::{Question, SearchBounds};
/// A callback that validates the user's options (a `Question`) and resolves them into a configured
/// protocol and fault model (an `ExperimentConfig`).
pub(crate) type ResolveQuestionFn<'a> =
    &'a (dyn Fn(&Question) -> Result<ExperimentConfig, CommandError> + Sync);

/// The bounds, resource limits and checkpoint options of one model-checking search.
pub(crate) struct SearchArgs<'a> {
    pub(crate) bounds: &'a SearchBounds,
    pub(crate) threads: usize,
    pub(crate) memory_bytes: u64,
    pub(crate) files: &'a SearchFileArgs,
    /// True if the search uses the protocol's default bounds, which skips or shortens the liveness
    /// search.
    pub(crate) has_default_bounds: bool,
    /// The number of states at which the search stops, since random runs can answer instead.
    pub(crate) states_max: Option<u64>,
    /// When the command started. `--budget` is measured from this instant.
    pub(crate) started: std::time::Instant,
}

/// Returns the command line that repeats this search.
pub(crate) fn reproduce_command(experiment: &ExperimentConfig, bounds: &SearchBounds) -> String {
    Question { search: bounds.clone(), ..reproduce_command::question("check", experiment) }
        .command("check")
}
