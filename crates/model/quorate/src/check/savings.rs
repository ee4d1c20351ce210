//! `check --savings`: the number of states that a search has without each of its reductions.

use std::time::{Duration, Instant};

use quorate_checker::network::{Findings, Orders, Scope};
use quorate_checker::{Budget, Progress};

use crate::engine::network::NetworkRunner;
use quorate_cli::text::grouped;

/// The time of a search for comparison: so many times that of the first, and at least so long.
const FACTOR: f64 = 10.0;
const LEAST: Duration = Duration::from_secs(5);

impl NetworkRunner<'_> {
    /// Searches again without each reduction that was used, and returns a sentence for each.
    pub(super) fn savings(&self, orders: &Orders, found: &Findings, seconds: f64) -> Vec<String> {
        if found.stopped.is_some() || !found.broken.is_empty() {
            return vec!["Savings are counted only for a search that has seen all states.".into()];
        }
        let scope = Scope { fairness: None, ..orders.scope.clone() };
        let others = [
            (
                !found.symmetry.is_none(),
                "--no-symmetry",
                Scope { symmetry: false, ..scope.clone() },
            ),
            (scope.collapse, "--no-reduction", Scope { collapse: false, ..scope }),
        ];
        let compare = |(is_used, option, scope): (bool, &str, Scope)| {
            if !is_used {
                return format!("{option} changes nothing here.");
            }
            let time = LEAST.max(Duration::from_secs_f64(FACTOR * seconds));
            let budget = Budget { deadline: Instant::now().checked_add(time), ..orders.budget };
            let orders = Orders { scope, budget, keep: None, hosts: None, ..orders.clone() };
            let began = Instant::now();
            let other = self.place.explore(&orders, None, &Progress::default()).findings;
            format!(
                "With {option}: {}{} states, {:.1} times as many, in {:.2} s.",
                if other.stopped.is_some() { "more than " } else { "" },
                grouped(other.explored.states.into()),
                other.explored.states as f64 / found.explored.states.max(1) as f64,
                began.elapsed().as_secs_f64()
            )
        };
        others.map(compare).into()
    }
}
