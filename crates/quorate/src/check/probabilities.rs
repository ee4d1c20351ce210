//! `check --probabilities`: bounds the probability of a decision by each round, over all
//! adversaries.

use quorate_checker::network::DecisionProbabilities;

use super::search_args::SearchArgs;
use crate::engine::network_runner::NetworkRunner;
use crate::engine::progress_display;
use quorate_cli::command_error::CommandError;

impl NetworkRunner<'_> {
    /// Computes the least and greatest probability, over all adversaries, that all processes have
    /// decided by each round up to `last_round`, within the bounds of the search.
    pub(crate) fn decision_probabilities(
        &self,
        args: &SearchArgs<'_>,
        last_round: u32,
    ) -> Result<DecisionProbabilities, CommandError> {
        let options = self.search_options(args)?;
        let display = progress_display::SearchProgressDisplay::new("computing probabilities");
        let odds = self.protocol.decision_probabilities(&options, last_round, &display.progress);
        odds.map_err(|objection| CommandError::usage(format!("--probabilities: {objection}")))
    }
}
