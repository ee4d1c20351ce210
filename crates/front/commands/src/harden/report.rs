//! Renders the result of `harden` as text, JSON and SVG.

use std::fmt::Write;

use quorate::{Error, Question};
use quorate_diagram::plot::{ProbabilityBar, probabilities_svg};
use quorate_terminal::output::{OutputArgs, colour};
use quorate_terminal::text::{grouped, plural, wrapped};
use serde_json::{Value as Json, json};

use super::failure_probability::{Example, Stratum};
use super::probability_interval::Interval;
use super::radiation_exposure::{DecisionOutcome, Hit};
use super::units::two_significant_digits;
use super::{Comparison, Row};
use crate::failure::Failure;
use crate::report::Answer;

/// The legend printed below the table that compares protections against bit flips.
const LEGEND: &str = "
  memory, messages  bits of all states and records, and of all messages of one execution
  work              time for the code, as words of 64 bits encoded or decoded in one execution
  missing, wrong    probability that any decision of the whole mission is missing, or wrong
";

/// The column headings of the table that compares protections against bit flips.
const COLUMNS: [&str; 6] = ["protection", "memory", "messages", "work", "missing", "wrong"];

impl Comparison<'_> {
    /// Renders the comparison of protection schemes as text; only the headline if `quiet`.
    pub(super) fn text(&self, quiet: bool) -> Result<String, Failure> {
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
        if let Some((found, question)) = self.failing_example() {
            out.push_str(&self.example(found, question)?);
        }
        Ok(out)
    }

    /// Returns true if the target failure probability lies inside the estimated interval of some
    /// protection scheme.
    pub(super) fn is_inconclusive(&self) -> bool {
        let has_target =
            |row: &Row| (row.failure().low..row.failure().high).contains(&self.mission.target);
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
        let line = |row: &Row| {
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

    /// Returns a failure of the most expensive protection that is cheaper than the recommended
    /// one. If none is enough, it is a failure of the most reliable.
    fn failing_example(&self) -> Option<&(Example, Question)> {
        let failing = match self.cheapest_sufficient {
            Some(at) => self.rows[..at].iter().rev().collect::<Vec<_>>(),
            None => {
                let mut all: Vec<&Row> = self.rows.iter().collect();
                all.sort_by(|a, b| a.failure().high.total_cmp(&b.failure().high));
                all
            }
        };
        failing.into_iter().find_map(|row| row.likeliest_failure.as_ref())
    }

    fn example(&self, found: &Example, question: &Question) -> Result<String, Failure> {
        let with = question.model.protect.map(|protection| format!("With {}", protection.name()));
        let cause = format!(
            "{}, {}",
            with.as_deref().unwrap_or("Without protection"),
            describe_hits(&found.hits)
        );
        let what = if found.outcome == DecisionOutcome::Wrong { "wrong" } else { "missing" };
        let caption = wrapped(&format!("{cause} can lead to a {what} decision"), "");
        let verdict = match quorate::contain(|| quorate::ask(self.catalogue, question)) {
            Err(_) => return Ok(format!("\n{cause} can make the protocol's code panic.\n")),
            // Radiation can stop every process, which a script cannot.
            Ok(Err(Error::Question { key: Some("f"), .. })) => {
                return Ok(format!("\n{caption}.\n"));
            }
            Ok(verdict) => verdict?,
        };
        let mut picture = Answer::new(&verdict).text(&OutputArgs::default(), colour());
        if verdict.is_clean() {
            let _ = writeln!(picture, "reproduce: {}", verdict.reproduce());
        }
        Ok(format!("\n{caption}:\n\n{picture}"))
    }

    /// Renders the comparison of protection schemes as JSON.
    pub(super) fn json(&self) -> Json {
        let (experiment, mission) = (self.experiment, &self.mission);
        let row = |row: &Row| {
            json!({
                "protection": row.protection.name(),
                "memory_bits": row.memory_bits,
                "message_bits": row.message_bits,
                "words_coded": row.words_coded,
                "missing": interval(row.missing),
                "wrong": interval(row.wrong),
                "enough": row.failure().high <= mission.target,
                "by_hits": row.strata.iter().map(stratum).collect::<Vec<_>>(),
                "example": row.likeliest_failure.as_ref().map(|(_, run)| run.command()),
            })
        };
        json!({
            "schema": "quorate/harden",
            "version": 1,
            "protocol": experiment.descriptor.name,
            "n": experiment.group.n,
            "f": experiment.group.f,
            "executions": mission.executions,
            "target": mission.target,
            "inputs_tried": self.tried.0,
            "enough": self.cheapest_sufficient.map(|at| self.rows[at].protection.name()),
            "protections": Json::from_iter(self.rows.iter().map(row)),
        })
    }

    /// Plots each protection scheme's failure probability on a logarithmic scale, as SVG.
    pub(super) fn svg(&self) -> String {
        let (experiment, mission) = (self.experiment, &self.mission);
        let power = |row: (usize, &Row)| {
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
fn describe_hits(hits: &[Hit]) -> String {
    let flipped = |hit: &Hit| match hit {
        Hit::Flips { bits, .. } => bits.len(),
        Hit::LatchUp { .. } => 0,
    };
    let flipped: usize = hits.iter().map(flipped).sum();
    let stopped = hits.iter().filter(|hit| matches!(hit, Hit::LatchUp { .. })).count();
    let parts = [(flipped, "flipped bit"), (stopped, "latch-up")];
    let parts = parts.iter().filter(|(count, _)| *count > 0);
    parts.map(|(count, noun)| plural(*count as u128, noun)).collect::<Vec<_>>().join(" and ")
}

/// Formats a probability interval as a value, an upper bound or a range.
fn format_probability(interval: Interval) -> String {
    let Interval { low, high } = interval;
    match () {
        () if high == 0.0 => "0".into(),
        () if low == 0.0 => format!("< {}", two_significant_digits(high)),
        () if high < 1.02 * low => two_significant_digits(high),
        () => format!("{} to {}", two_significant_digits(low), two_significant_digits(high)),
    }
}

fn interval(interval: Interval) -> Json {
    json!([interval.low, interval.high])
}

fn stratum(one: &Stratum) -> Json {
    json!({
        "hits": one.hits,
        "probability": one.probability,
        "missing": interval(one.missing),
        "wrong": interval(one.wrong),
        "samples": one.samples,
    })
}
