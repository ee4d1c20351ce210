//! Renders the result of `harden` as text, JSON and SVG.

use std::fmt::Write;

use quorate_diagram::plot::{ProbabilityBar, probabilities_svg};
use serde_json::{Value as Json, json};

use super::failure_probability::{HitCountStratum, RadiationFailureExample};
use super::probability_interval::ProbabilityInterval;
use super::radiation_exposure::{DecisionOutcome, RadiationHit};
use super::units::two_significant_digits;
use super::{ProtectionSchemeEvaluation, RadiationHardeningReport};
use crate::commands;
use crate::engine::reproduce_command;
use quorate_cli::command_error::CommandError;
use quorate_cli::output::OutputArgs;
use quorate_cli::output::colour;
use quorate_cli::text::{grouped, plural, wrapped};

/// The legend printed below the table that compares protections against bit flips.
const LEGEND: &str = "
  memory, messages  bits of all states and records, and of all messages of one execution
  work              time for the code, as words of 64 bits encoded or decoded in one execution
  missing, wrong    probability that any decision of the whole mission is missing, or wrong
";

/// The column headings of the table that compares protections against bit flips.
const COLUMNS: [&str; 6] = ["protection", "memory", "messages", "work", "missing", "wrong"];

impl RadiationHardeningReport<'_> {
    /// Renders the comparison of protection schemes as text; only the headline if `quiet`.
    pub(super) fn text(&self, quiet: bool) -> Result<String, CommandError> {
        let mut out = self.headline();
        if quiet {
            return Ok(out);
        }
        out.push('\n');
        self.table(&mut out);
        out.push_str(LEGEND);
        if self.is_inconclusive() {
            out.push_str("\nThe target lies within an estimate. More --samples may decide it.\n");
        }
        if let Some((row, found)) = self.failing_example() {
            out.push_str(&self.example(row, found)?);
        }
        Ok(out)
    }

    /// Returns true if the target failure probability lies inside the estimated interval of some
    /// protection scheme.
    pub(super) fn is_inconclusive(&self) -> bool {
        let has_target = |row: &ProtectionSchemeEvaluation| {
            (row.failure().low..row.failure().high).contains(&self.mission.target)
        };
        self.rows.iter().any(has_target)
    }

    fn headline(&self) -> String {
        let (experiment, mission) = (self.experiment, &self.mission);
        let what = match self.cheapest_sufficient {
            Some(at) => format!("enough: {}", self.rows[at].protection.name()),
            None if self.is_inconclusive() => "inconclusive: the estimates are too wide".into(),
            None => "not enough: no protection here meets the target".into(),
        };
        let inputs = match self.tried {
            (_, 1) => String::new(),
            (tried, all) if tried as u128 == all => ", any inputs".into(),
            (tried, all) => format!(", {tried} of {} inputs", grouped(all)),
        };
        format!(
            "{what} ({}, n = {}, f = {}{inputs}; {} executions, target {})\n",
            experiment.descriptor.name,
            experiment.group.n,
            experiment.group.f,
            grouped(mission.executions as u128),
            two_significant_digits(mission.target),
        )
    }

    fn table(&self, out: &mut String) {
        let line = |row: &ProtectionSchemeEvaluation| {
            let bits = |count: u64| format!("{} bits", grouped(count.into()));
            [
                row.protection.name(),
                bits(row.memory_bits),
                bits(row.message_bits),
                grouped(row.words_coded.into()),
                format_probability(row.missing),
                format_probability(row.wrong),
            ]
        };
        let mut lines = vec![COLUMNS.map(String::from)];
        lines.extend(self.rows.iter().map(line));
        let width =
            |at: usize| lines.iter().map(|line| line[at].chars().count()).max().unwrap_or(0);
        let widths: Vec<usize> = (0..COLUMNS.len()).map(width).collect();
        for (number, line) in lines.iter().enumerate() {
            let mark =
                if number > 0 && self.cheapest_sufficient == Some(number - 1) { '*' } else { ' ' };
            let _ = write!(out, "{mark} {:<1$}", line[0], widths[0]);
            for (cell, width) in line.iter().zip(&widths).skip(1) {
                let _ = write!(out, "  {cell:>width$}");
            }
            out.push('\n');
        }
    }

    /// Returns the most expensive protection scheme that is cheaper than the recommended one and
    /// has a known failure, with that failure. If no scheme suffices, returns the most reliable
    /// such scheme.
    fn failing_example(&self) -> Option<(&ProtectionSchemeEvaluation, &RadiationFailureExample)> {
        let failing = match self.cheapest_sufficient {
            Some(at) => self.rows[..at].iter().rev().collect::<Vec<_>>(),
            None => {
                let mut all: Vec<&ProtectionSchemeEvaluation> = self.rows.iter().collect();
                all.sort_by(|a, b| a.failure().high.total_cmp(&b.failure().high));
                all
            }
        };
        failing.into_iter().find_map(|row| Some((row, row.likeliest_failure.as_ref()?)))
    }

    fn command(
        &self,
        row: &ProtectionSchemeEvaluation,
        found: &RadiationFailureExample,
    ) -> Result<String, CommandError> {
        let experiment = self.study.experiment_with_hits(row, &found.hits)?;
        Ok(match experiment.timed {
            Some(_) => reproduce_command::command("run", &experiment),
            None => reproduce_command::command("run", &experiment),
        })
    }

    fn example(
        &self,
        row: &ProtectionSchemeEvaluation,
        found: &RadiationFailureExample,
    ) -> Result<String, CommandError> {
        let experiment = self.study.experiment_with_hits(row, &found.hits)?;
        let Some(report) = crate::catch_panics::contain(|| commands::run_experiment(&experiment))
            .ok()
            .transpose()?
        else {
            let (causes, name) = (describe_hits(&found.hits), row.protection.name());
            return Ok(format!("\nWith {name}, {causes} can make the protocol's code panic.\n"));
        };
        let what = match found.outcome {
            DecisionOutcome::Wrong => "a wrong decision",
            _ => "a missing decision",
        };
        let name = match row.protection.is_none() {
            true => "Without protection".into(),
            false => format!("With {}", row.protection.name()),
        };
        let caption = format!("{name}, {} can lead to {what}:", describe_hits(&found.hits));
        let mut picture = report.text(&OutputArgs::default(), colour());
        if !picture.contains("\nreproduce: ") {
            let _ = writeln!(picture, "reproduce: {}", self.command(row, found)?);
        }
        Ok(format!("\n{}\n\n{picture}", wrapped(&caption, "")))
    }

    /// Renders the comparison of protection schemes as JSON.
    pub(super) fn json(&self) -> Result<Json, CommandError> {
        let (experiment, mission) = (self.experiment, &self.mission);
        let row = |row: &ProtectionSchemeEvaluation| {
            let example = row.likeliest_failure.as_ref().map(|found| self.command(row, found));
            Ok(json!({
                "protection": row.protection.name(),
                "memory_bits": row.memory_bits,
                "message_bits": row.message_bits,
                "words_coded": row.words_coded,
                "missing": interval(row.missing),
                "wrong": interval(row.wrong),
                "enough": row.failure().high <= mission.target,
                "by_hits": row.strata.iter().map(stratum).collect::<Vec<_>>(),
                "example": example.transpose()?,
            }))
        };
        let rows = self.rows.iter().map(row).collect::<Result<Vec<Json>, CommandError>>()?;
        Ok(json!({
            "schema": "quorate/harden",
            "version": 1,
            "protocol": experiment.descriptor.name,
            "n": experiment.group.n,
            "f": experiment.group.f,
            "executions": mission.executions,
            "target": mission.target,
            "inputs_tried": self.tried.0,
            "enough": self.cheapest_sufficient.map(|at| self.rows[at].protection.name()),
            "protections": rows,
        }))
    }

    /// Plots each protection scheme's failure probability on a logarithmic scale, as SVG.
    pub(super) fn svg(&self) -> String {
        let (experiment, mission) = (self.experiment, &self.mission);
        let power = |row: (usize, &ProtectionSchemeEvaluation)| {
            let (at, row) = row;
            let failure = row.failure();
            ProbabilityBar {
                name: row.protection.name(),
                note: format!(
                    "{}; {} bits",
                    format_probability(failure),
                    grouped(row.cost_bits().into())
                ),
                low: failure.low.log10(),
                high: failure.high.log10(),
                highlighted: self.cheapest_sufficient == Some(at),
            }
        };
        let rows: Vec<ProbabilityBar> = self.rows.iter().enumerate().map(power).collect();
        let group = experiment.group;
        let title = format!("{}, n = {}, f = {}", experiment.descriptor.name, group.n, group.f);
        let subtitle = format!(
            "Probability that any decision of {} executions is wrong or missing, by protection; \
             cheapest first",
            grouped(mission.executions as u128)
        );
        probabilities_svg(&title, &subtitle, &rows, mission.target.log10())
    }
}

/// Summarises radiation hits, as in `2 flipped bits and 1 latch-up`.
fn describe_hits(hits: &[RadiationHit]) -> String {
    let flipped = |hit: &RadiationHit| match hit {
        RadiationHit::Flips { bits, .. } => bits.len(),
        RadiationHit::LatchUp { .. } => 0,
    };
    let flipped: usize = hits.iter().map(flipped).sum();
    let stopped = hits.iter().filter(|hit| matches!(hit, RadiationHit::LatchUp { .. })).count();
    let parts = [(flipped, "flipped bit"), (stopped, "latch-up")];
    let parts = parts.iter().filter(|(count, _)| *count > 0);
    parts.map(|(count, noun)| plural(*count as u128, noun)).collect::<Vec<_>>().join(" and ")
}

/// Formats a probability interval as a value, an upper bound or a range.
fn format_probability(interval: ProbabilityInterval) -> String {
    let ProbabilityInterval { low, high } = interval;
    match () {
        () if high == 0.0 => "0".into(),
        () if low == 0.0 => format!("< {}", two_significant_digits(high)),
        () if high < 1.02 * low => two_significant_digits(high),
        () => format!("{} to {}", two_significant_digits(low), two_significant_digits(high)),
    }
}

fn interval(interval: ProbabilityInterval) -> Json {
    json!([interval.low, interval.high])
}

fn stratum(one: &HitCountStratum) -> Json {
    json!({
        "hits": one.hits,
        "probability": one.probability,
        "missing": interval(one.missing),
        "wrong": interval(one.wrong),
        "samples": one.samples,
    })
}
