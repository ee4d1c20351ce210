//! `check --undecided`: a run that is kept undecided.

use std::time::Instant;

use quorate_checker::network::Shown;
use quorate_kernel::named;

use super::given::{Given, line_of};
use crate::engine::network::NetworkRunner;
use crate::report::{Report, Verdict};
use quorate_cli::failure::Failure;

/// Runs of up to so many steps are shown.
const SHOWN_MAX: u32 = 60;

impl NetworkRunner<'_> {
    /// Looks for a bivalent beginning, and keeps the run undecided from there.
    pub(crate) fn waver(&self, given: &Given<'_>, steps: u32) -> Result<Report, Failure> {
        let orders = self.orders(given)?;
        let line = line_of(self.experiment, given.bounds);
        let Some(kept) = self.place.waver(&orders, steps as usize) else {
            let mut report = self.blank("check", Verdict::Inconclusive);
            report.reproduce = line;
            let late = orders.budget.deadline.is_some_and(|deadline| Instant::now() >= deadline);
            report.notes.push(if late {
                "The time was up before a run was found that can be kept undecided. Give more \
                 time with --budget."
                    .into()
            } else {
                "No initial state was found from which both decisions are possible for so long. \
                 Give other inputs, or a larger f: a silent process, or the order of timers, \
                 must be able to change the decision."
                    .into()
            });
            return Ok(report);
        };
        let mut report = self.report(&kept.plan, "check", &line);
        report.notes.clear();
        if steps <= SHOWN_MAX {
            let shown = "Both decisions are possible in this initial state, and still are after \
                 this run:";
            report.showing = Some(shown.into());
        }
        let broken = report.requirements.iter().any(|line| line.verdict == Verdict::Violated);
        if !broken {
            report.verdict = Verdict::Holds;
        }
        let ways = |ways: &[(String, Shown)], from: &str| {
            let name = |value| self.experiment.names.of(value);
            let results: Vec<String> = ways
                .iter()
                .map(|(result, run)| {
                    let more = run.moves.len() - if from == "end" { steps as usize } else { 0 };
                    format!("{} in {more} steps", named(result, &name))
                })
                .collect();
            format!("From the {from} of the run: {}.", results.join(", or "))
        };
        report.notes.push(format!(
            "The run was kept undecided for {steps} steps. No pending event waited for more than \
             {} of them.",
            kept.undecided.waited
        ));
        report.notes.push(ways(&kept.undecided.ways[0], "beginning"));
        report.notes.push(ways(&kept.undecided.ways[1], "end"));
        report.reproduce = line;
        Ok(report)
    }
}
