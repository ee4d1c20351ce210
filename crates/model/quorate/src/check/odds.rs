//! `check --odds`: how likely decisions are, round by round, whatever the adversary does.

use quorate_checker::network::Odds;

use super::given::Given;
use crate::engine::network::NetworkRunner;
use crate::engine::progress;
use quorate_cli::failure::Failure;

impl NetworkRunner<'_> {
    /// Computes the probabilities within the same bounds.
    pub(crate) fn weigh(&self, given: &Given<'_>, last: u32) -> Result<Odds, Failure> {
        let orders = self.orders(given)?;
        let shown = progress::Shown::new("weighing");
        let odds = self.place.odds(&orders, last, &shown.progress);
        odds.map_err(|objection| Failure::usage(format!("--odds: {objection}")))
    }
}
