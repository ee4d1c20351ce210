//! The answer of `harden`, for people and for programs.

use std::fmt::Write;

use quorate_diagram::plot::{Powers, powers_svg};
use serde_json::{Value as Json, json};

use super::estimate::{Found, Stratum};
use super::execution::{Hit, Outcome};
use super::interval::Interval;
use super::units::short;
use super::{Hardened, Row};
use crate::ask;
use crate::engine::reproduce;
use quorate_cli::failure::Failure;
use quorate_cli::output::OutputArgs;
use quorate_cli::output::colour;
use quorate_cli::text::{grouped, plural, wrapped};

/// The explanation of the columns.
const LEGEND: &str = "
  memory, messages  bits of all states and records, and of all messages of one execution
  work              time for the code, as words of 64 bits encoded or decoded in one execution
  missing, wrong    probability that any decision of the whole mission is missing, or wrong
";

/// The columns of the table.
const COLUMNS: [&str; 6] = ["protection", "memory", "messages", "work", "missing", "wrong"];

impl Hardened<'_> {
    /// The answer for people.
    pub(super) fn text(&self, quiet: bool) -> Result<String, Failure> {
        let mut out = self.headline();
        if quiet {
            return Ok(out);
        }
        out.push('\n');
        self.table(&mut out);
        out.push_str(LEGEND);
        if self.is_undecided() {
            out.push_str("\nThe target lies within an estimate. More --samples may decide it.\n");
        }
        if let Some((row, found)) = self.next_cheaper() {
            out.push_str(&self.example(row, found)?);
        }
        Ok(out)
    }

    /// True if the target lies within the interval of some protection.
    pub(super) fn is_undecided(&self) -> bool {
        let has_target =
            |row: &Row| (row.failure().low..row.failure().high).contains(&self.mission.target);
        self.rows.iter().any(has_target)
    }

    fn headline(&self) -> String {
        let (experiment, mission) = (self.experiment, &self.mission);
        let what = match self.enough {
            Some(at) => format!("enough: {}", self.rows[at].protection.word()),
            None if self.is_undecided() => "inconclusive: the estimates are too wide".into(),
            None => "not enough: no protection here meets the target".into(),
        };
        let inputs = match self.tried {
            (_, 1) => String::new(),
            (tried, all) if tried as u128 == all => ", any inputs".into(),
            (tried, all) => format!(", {tried} of {} inputs", grouped(all)),
        };
        format!(
            "{what} ({}, n = {}, f = {}{inputs}; {} executions, target {})\n",
            experiment.card.name,
            experiment.group.n,
            experiment.group.f,
            grouped(mission.executions as u128),
            short(mission.target),
        )
    }

    fn table(&self, out: &mut String) {
        let line = |row: &Row| {
            let bits = |count: u64| format!("{} bits", grouped(count.into()));
            [
                row.protection.word(),
                bits(row.memory_bits),
                bits(row.message_bits),
                grouped(row.words.into()),
                probability(row.missing),
                probability(row.wrong),
            ]
        };
        let mut lines = vec![COLUMNS.map(String::from)];
        lines.extend(self.rows.iter().map(line));
        let width =
            |at: usize| lines.iter().map(|line| line[at].chars().count()).max().unwrap_or(0);
        let widths: Vec<usize> = (0..COLUMNS.len()).map(width).collect();
        for (number, line) in lines.iter().enumerate() {
            let mark = if number > 0 && self.enough == Some(number - 1) { '*' } else { ' ' };
            let _ = write!(out, "{mark} {:<1$}", line[0], widths[0]);
            for (cell, width) in line.iter().zip(&widths).skip(1) {
                let _ = write!(out, "  {cell:>width$}");
            }
            out.push('\n');
        }
    }

    /// The protection just below the cheapest that is enough, and what it lets through; if none is
    /// enough, the best of them.
    fn next_cheaper(&self) -> Option<(&Row, &Found)> {
        let failing = match self.enough {
            Some(at) => self.rows[..at].iter().rev().collect::<Vec<_>>(),
            None => {
                let mut all: Vec<&Row> = self.rows.iter().collect();
                all.sort_by(|a, b| a.failure().high.total_cmp(&b.failure().high));
                all
            }
        };
        failing.into_iter().find_map(|row| Some((row, row.found.as_ref()?)))
    }

    fn command(&self, row: &Row, found: &Found) -> Result<String, Failure> {
        let experiment = self.study.shown(row, &found.hits)?;
        Ok(match experiment.timed {
            Some(_) => reproduce::command("run", &experiment),
            None => reproduce::command("run", &experiment),
        })
    }

    fn example(&self, row: &Row, found: &Found) -> Result<String, Failure> {
        let experiment = self.study.shown(row, &found.hits)?;
        let Some(report) = crate::panics::contain(|| ask::made(&experiment)).ok().transpose()?
        else {
            let (causes, name) = (causes(&found.hits), row.protection.word());
            return Ok(format!("\nWith {name}, {causes} can make the protocol's code panic.\n"));
        };
        let what = match found.outcome {
            Outcome::Wrong => "a wrong decision",
            _ => "a missing decision",
        };
        let name = match row.protection.is_none() {
            true => "Without protection".into(),
            false => format!("With {}", row.protection.word()),
        };
        let said = format!("{name}, {} can lead to {what}:", causes(&found.hits));
        let mut picture = report.text(&OutputArgs::default(), colour());
        if !picture.contains("\nreproduce: ") {
            let _ = writeln!(picture, "reproduce: {}", self.command(row, found)?);
        }
        Ok(format!("\n{}\n\n{picture}", wrapped(&said, "")))
    }

    /// The answer for programs.
    pub(super) fn json(&self) -> Result<Json, Failure> {
        let (experiment, mission) = (self.experiment, &self.mission);
        let row = |row: &Row| {
            let example = row.found.as_ref().map(|found| self.command(row, found));
            Ok(json!({
                "protection": row.protection.word(),
                "memory_bits": row.memory_bits,
                "message_bits": row.message_bits,
                "words_coded": row.words,
                "missing": interval(row.missing),
                "wrong": interval(row.wrong),
                "enough": row.failure().high <= mission.target,
                "by_hits": row.strata.iter().map(stratum).collect::<Vec<_>>(),
                "example": example.transpose()?,
            }))
        };
        let rows = self.rows.iter().map(row).collect::<Result<Vec<Json>, Failure>>()?;
        Ok(json!({
            "schema": "quorate/harden",
            "version": 1,
            "protocol": experiment.card.name,
            "n": experiment.group.n,
            "f": experiment.group.f,
            "executions": mission.executions,
            "target": mission.target,
            "inputs_tried": self.tried.0,
            "enough": self.enough.map(|at| self.rows[at].protection.word()),
            "protections": rows,
        }))
    }

    /// The probabilities as a picture.
    pub(super) fn svg(&self) -> String {
        let (experiment, mission) = (self.experiment, &self.mission);
        let power = |row: (usize, &Row)| {
            let (at, row) = row;
            let failure = row.failure();
            Powers {
                name: row.protection.word(),
                note: format!("{}; {} bits", probability(failure), grouped(row.cost_bits().into())),
                low: failure.low.log10(),
                high: failure.high.log10(),
                marked: self.enough == Some(at),
            }
        };
        let rows: Vec<Powers> = self.rows.iter().enumerate().map(power).collect();
        let group = experiment.group;
        let title = format!("{}, n = {}, f = {}", experiment.card.name, group.n, group.f);
        let subtitle = format!(
            "Probability that any decision of {} executions is wrong or missing, by protection; \
             cheapest first",
            grouped(mission.executions as u128)
        );
        powers_svg(&title, &subtitle, &rows, mission.target.log10())
    }
}

/// The effects of radiation in a run, in words.
fn causes(hits: &[Hit]) -> String {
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

/// A probability for people.
fn probability(interval: Interval) -> String {
    let Interval { low, high } = interval;
    match () {
        () if high == 0.0 => "0".into(),
        () if low == 0.0 => format!("< {}", short(high)),
        () if high < 1.02 * low => short(high),
        () => format!("{} to {}", short(low), short(high)),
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
