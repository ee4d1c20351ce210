//! The options of a search besides its experiment.

use crate::engine::reproduce;
use crate::input::args::KeptArgs;
use crate::input::experiment::Experiment;
use crate::input::question::{Bounds, Question};
/// The options of a search besides its experiment.
pub(crate) struct Given<'a> {
    pub(crate) bounds: &'a Bounds,
    pub(crate) threads: usize,
    pub(crate) memory_bytes: u64,
    pub(crate) kept: &'a KeptArgs,
    /// True if runs without end are left out.
    pub(crate) is_narrow: bool,
    /// The number of states at which the search stops, since random runs can answer instead.
    pub(crate) states_max: Option<u64>,
    /// When the question was asked. `--budget` counts from then.
    pub(crate) started: std::time::Instant,
}

/// The command that asks the same again.
pub(crate) fn line_of(experiment: &Experiment, bounds: &Bounds) -> String {
    Question { search: bounds.clone(), ..reproduce::question("check", experiment) }.command("check")
}
