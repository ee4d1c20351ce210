//! Renders the statistics of a sweep (a batch of seeded random runs) as text and JSON.

use std::fmt::Write;

use quorate_diagram::TextOptions;
use quorate_diagram::plot::{EmpiricalDistribution, histogram_text};
use quorate_simulator::{Histogram, SweepStats};
use serde_json::{Value as Json, json};

use super::coverage::{faults_by_rule_json, faults_by_rule_text};
use quorate_cli::text::{TICKS_PER_MS, grouped, plural};

/// The statistics of a sweep (a batch of seeded random runs): counts, distributions, seeds and
/// duration.
#[derive(Clone, Debug)]
pub(crate) struct SweepSummary {
    pub(crate) tally: SweepStats,
    pub(crate) seeds: (u64, u64),
    pub(crate) seconds: f64,
    pub(crate) threads: usize,
    /// The theoretical probability that some process is undecided after each round.
    /// `expected_exact` tells whether it is exact or a bound.
    pub(crate) expected: Vec<(u32, f64)>,
    pub(crate) expected_exact: bool,
    pub(crate) rule_ids: Vec<&'static str>,
    pub(crate) first_failure: Option<u64>,
}

impl SweepSummary {
    /// Renders the counts, percentiles and fault coverage of a batch of random runs as text.
    pub(crate) fn text(&self) -> String {
        let mut out = String::new();
        let tally = &self.tally;
        let rate = tally.events as f64 / self.seconds.max(1e-9);
        let _ = writeln!(
            out,
            "{} (seeds {} to {}), {} events, in {:.1} s with {}: {} events a second",
            plural(tally.runs.into(), "run"),
            self.seeds.0,
            self.seeds.1.saturating_sub(1),
            grouped(tally.events.into()),
            self.seconds,
            plural(self.threads as u128, "thread"),
            grouped(rate as u128),
        );
        let _ = writeln!(
            out,
            "crashes: {}, restarts: {}, lost messages: {}, lies: {}, unfinished runs: {}",
            grouped(tally.crashes.into()),
            grouped(tally.restarts.into()),
            grouped(tally.lost.into()),
            grouped(tally.lies.into()),
            grouped(tally.undone.into()),
        );
        if tally.broken > 0 {
            let _ = writeln!(
                out,
                "The protocol assumes synchronous rounds, but {} messages arrived outside their \
                 round.",
                grouped(tally.broken.into())
            );
        }
        self.write_percentiles(&mut out);
        let title = "\nFaults tried, by the last rule that the process had executed";
        out.push_str(&faults_by_rule_text(&tally.met, &self.rule_ids, title));
        out
    }

    /// Returns the distributions of rounds (if the protocol has any), messages and completion time.
    pub(crate) fn distributions(&self) -> Vec<EmpiricalDistribution> {
        let all = self.histograms().into_iter().map(|(name, spread, scale)| {
            let counts = spread.counts().map(|(number, count)| (number as f64 / scale, count));
            let unit = if name == "latency (ms)" { "ms" } else { name };
            let title = match name {
                "rounds" => "duration until the last correct process finished",
                "messages" => "traffic between different processes",
                _ => "time until the last correct process finished",
            };
            let unfinished = if name == "messages" { 0 } else { self.tally.undone };
            let distribution = EmpiricalDistribution::new(title, unit, counts, unfinished);
            if name != "rounds" || self.expected.is_empty() {
                return distribution;
            }
            let tail = self.expected.iter().map(|(round, left)| (f64::from(*round), *left));
            let label = if self.expected_exact { "theory" } else { "bound" };
            distribution.with_theory(tail.collect(), self.expected_exact, label)
        });
        all.collect()
    }

    /// Renders the distributions of rounds, messages and latency over the random runs as text
    /// histograms.
    pub(crate) fn bars(&self, options: &TextOptions) -> String {
        let all = self.distributions();
        let texts: Vec<String> = all.iter().map(|one| histogram_text(one, options)).collect();
        texts.join("\n")
    }

    fn histograms(&self) -> Vec<(&'static str, &Histogram, f64)> {
        let tally = &self.tally;
        let mut all = vec![
            ("messages", &tally.messages, 1.0),
            ("latency (ms)", &tally.ticks, TICKS_PER_MS as f64),
        ];
        if tally.rounds.max() > 0 {
            all.insert(0, ("rounds", &tally.rounds, 1.0));
        }
        all
    }

    fn write_percentiles(&self, out: &mut String) {
        let _ = writeln!(
            out,
            "\n  {:<12} {:>10} {:>10} {:>10} {:>10} {:>10}",
            "", "mean", "median", "p95", "p99", "max"
        );
        for (name, spread, scale) in self.histograms() {
            let at = |percent| format_statistic(spread.percentile(percent) as f64 / scale);
            let _ = writeln!(
                out,
                "  {name:<12} {:>10} {:>10} {:>10} {:>10} {:>10}",
                format_statistic(spread.mean() / scale),
                at(50),
                at(95),
                at(99),
                format_statistic(spread.max() as f64 / scale),
            );
        }
    }

    pub(crate) fn json(&self) -> Json {
        let tally = &self.tally;
        let spread = |spread: &Histogram, scale: f64| {
            json!({
                "runs": spread.runs(),
                "mean": spread.mean() / scale,
                "p50": spread.percentile(50) as f64 / scale,
                "p95": spread.percentile(95) as f64 / scale,
                "p99": spread.percentile(99) as f64 / scale,
                "max": spread.max() as f64 / scale,
                "counts": spread.counts()
                    .map(|(number, count)| json!([number as f64 / scale, count]))
                    .collect::<Vec<Json>>(),
            })
        };
        json!({
            "seeds": {"from": self.seeds.0, "to": self.seeds.1},
            "threads": self.threads,
            "seconds": self.seconds,
            "events": tally.events,
            "crashes": tally.crashes,
            "restarts": tally.restarts,
            "lost": tally.lost,
            "lies": tally.lies,
            "broken": tally.broken,
            "undone": tally.undone,
            "unsettled": tally.unsettled,
            "violations": tally.violations.iter()
                .map(|(name, (count, seed))| json!({"name": name, "runs": count, "seed": seed}))
                .collect::<Vec<Json>>(),
            "first_failure": self.first_failure,
            "rounds": spread(&tally.rounds, 1.0),
            "messages": spread(&tally.messages, 1.0),
            "ms": spread(&tally.ticks, TICKS_PER_MS as f64),
            "expected": self.expected.iter()
                .map(|(round, left)| json!([round, left])).collect::<Vec<Json>>(),
            "expected_exact": self.expected_exact,
            "met": faults_by_rule_json(&tally.met, &self.rule_ids),
        })
    }
}

/// Formats a number with two decimals, or with none if it is whole or at least 1,000.
fn format_statistic(number: f64) -> String {
    if number >= 1000.0 || number.fract() == 0.0 {
        grouped(number.round() as u128)
    } else {
        format!("{number:.2}")
    }
}
