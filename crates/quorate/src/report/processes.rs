//! Renders the per-process lines of a report: input, output and fault.

use std::fmt::Write;

use serde_json::{Value as Json, json};

use crate::report::VerificationReport;
use quorate_cli::text::{TICKS_PER_MS, ms_text};

/// The time of an event: a round number, or virtual time.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum EventTime {
    /// The event happened by the end of this synchronous round.
    Round(u64),
    /// The event happened this many ticks of virtual time after the start of the run.
    Ticks(u64),
}

impl EventTime {
    pub(crate) fn text(self) -> String {
        match self {
            Self::Round(round) => format!("in round {round}"),
            Self::Ticks(ticks) => format!("at {}", ms_text(ticks)),
        }
    }

    pub(crate) fn json(self) -> Json {
        match self {
            Self::Round(round) => json!({"round": round}),
            Self::Ticks(ticks) => json!({"ms": ticks as f64 / TICKS_PER_MS as f64}),
        }
    }
}

impl VerificationReport {
    /// Formats a process's first output, its time, and the number of further outputs.
    fn output_text(&self, value: &str, at: EventTime, more: usize) -> String {
        let many = ["multicast", "failure-detection", "leader-election", "replicated-log"];
        let decided = if many.contains(&self.descriptor.problem) { "" } else { "decided " };
        let more = match more {
            0 => String::new(),
            more => format!(", and {more} more"),
        };
        format!("{decided}{value} {}{more}", at.text())
    }

    /// Returns the wording of a report for this problem: the verb for an input (such as
    /// `proposed`), and the phrase for a process without output.
    fn problem_verbs(&self) -> (&'static str, &'static str) {
        match self.descriptor.problem {
            "multicast" => ("multicast", "delivered nothing"),
            "failure-detection" => ("was given", "suspected nobody"),
            "leader-election" => ("was given", "follows nobody"),
            "replicated-log" => ("requested", "learned nothing"),
            _ => ("proposed", "did not decide"),
        }
    }

    pub(crate) fn write_processes(&self, out: &mut String) {
        if self.processes.is_empty() || !["run", "up"].contains(&self.command) {
            return;
        }
        let most = 24;
        let longest =
            self.processes.iter().filter_map(|line| Some(line.input.as_ref()?.len())).max();
        let width = (self.problem_verbs().0.len() + 1 + longest.unwrap_or(0)).clamp(14, 24);
        let _ = writeln!(out);
        for line in self.processes.iter().take(most) {
            let (proposed, silent) = self.problem_verbs();
            let input = line.input.as_ref().map(|v| format!("{proposed} {v}")).unwrap_or_default();
            let output = match (&line.output, line.at) {
                (Some(value), Some(at)) => self.output_text(value, at, line.further_outputs),
                _ if line.fault.as_deref() == Some("traitor") => "(a traitor)".into(),
                _ => silent.into(),
            };
            let fault = match line.fault.as_deref() {
                Some("crash") => "  (crashed)",
                Some("omission") => "  (loses messages)",
                Some("flip") => "  (hit by a flipped bit)",
                _ => "",
            };
            let leads = line.leads.as_ref().map(|text| format!("  ({text})")).unwrap_or_default();
            let _ = writeln!(out, "  p{:<4} {input:<width$} {output}{fault}{leads}", line.process);
        }
        if self.processes.len() > most {
            self.write_remaining_processes(out, most);
        }
    }

    fn write_remaining_processes(&self, out: &mut String, most: usize) {
        let mut groups: Vec<(String, usize)> = Vec::new();
        for line in &self.processes[most..] {
            let what = match (&line.output, line.at) {
                (Some(value), Some(at)) => self.output_text(value, at, line.further_outputs),
                _ => self.problem_verbs().1.into(),
            };
            match groups.iter_mut().find(|(known, _)| *known == what) {
                Some((_, count)) => *count += 1,
                None => groups.push((what, 1)),
            }
        }
        for (what, count) in groups.iter().take(8) {
            let _ = writeln!(out, "  {count} more {what}");
        }
    }
}
