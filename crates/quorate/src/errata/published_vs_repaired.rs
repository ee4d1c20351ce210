//! Checks the published and the repaired version of a protocol for one erratum, and formats both
//! results.

use std::fmt::Write;

use quorate_catalogue::Catalogue;
use quorate_trace::{EventKind, Trace};
use serde_json::{Value as Json, json};

use super::published_errors::{IncorrectPublishedRule, PublishedProtocolError};
use crate::report::{Verdict, VerificationReport};
use quorate_cli::command_error::CommandError;
use quorate_cli::output::OutputArgs;
use quorate_cli::text::{grouped, hanging, plural};

/// One case of an erratum, with the reports on the published and the repaired protocol.
pub(super) struct ErratumComparison {
    pub(super) erratum: &'static PublishedProtocolError,
    pub(super) case: &'static IncorrectPublishedRule,
    pub(super) published: VerificationReport,
    pub(super) repaired: VerificationReport,
    /// The command lines that check the published and the repaired protocol, in that order.
    commands: [String; 2],
}

impl ErratumComparison {
    /// Checks the published and the repaired version of the protocol, each with the time limit
    /// `budget`.
    pub(super) fn run(
        catalogue: &Catalogue,
        erratum: &'static PublishedProtocolError,
        case: &'static IncorrectPublishedRule,
        budget: &str,
    ) -> Result<Self, CommandError> {
        let trials = case.trials();
        let published = trials[0].answer(catalogue, budget)?;
        let repaired = trials[1].answer(catalogue, budget)?;
        Ok(Self { erratum, case, published, repaired, commands: trials.map(|it| it.command()) })
    }

    /// Returns true if the published version violates the expected requirement (or its schedule
    /// makes no progress) and the repaired version violates none.
    pub(super) fn is_as_expected(&self) -> bool {
        let lines = &self.published.requirements;
        let breaks = lines.iter().any(|line| line.is_violated(&self.case.requirement()));
        (breaks || self.is_livelock()) && self.repaired.decisive_violation().is_none()
    }

    /// Returns true if the check of the published version is a single scripted run whose verdict is
    /// inconclusive, which stands for a livelock.
    fn is_livelock(&self) -> bool {
        self.published.command == "run" && self.published.verdict == Verdict::Inconclusive
    }

    /// Returns true if the time limit expired before a violation of the published version was
    /// found.
    pub(super) fn has_timed_out(&self) -> bool {
        self.published.verdict == Verdict::Inconclusive && !self.is_livelock()
    }

    /// Formats the length of the counterexample, in the form of [`IncorrectPublishedRule::length`].
    pub(super) fn length_text(&self) -> String {
        if !self.published.is_timed {
            return plural(self.published.rounds.into(), "round");
        }
        let is_liveness =
            self.published.decisive_violation().is_some_and(|line| line.class.is_liveness());
        let count =
            self.published.trace.as_ref().map_or(0, |trace| count_steps(trace, is_liveness));
        plural(count.into(), "step")
    }

    /// Returns the command that checks the published version.
    pub(super) fn command(&self) -> &str {
        &self.commands[0]
    }

    pub(super) fn json(&self) -> Json {
        let PublishedProtocolError {
            name, title, year, published, flaw, repair, found, note, ..
        } = self.erratum;
        json!({
            "schema": "quorate/erratum", "version": 1,
            "name": name, "title": title, "year": year, "case": self.case.name,
            "story": {"published": published, "flaw": flaw, "repair": repair, "note": note},
            "found": found, "sources": self.erratum.sources,
            "length": self.length_text(), "length_in_source": self.case.in_source,
            "as_told": self.is_as_expected(),
            "published": self.published.json(), "repaired": self.repaired.json(),
        })
    }

    pub(super) fn text(&self, output: &OutputArgs, colour: bool) -> String {
        let mut out = String::new();
        if !output.quiet {
            self.write_description(&mut out);
        }
        let [published, repaired] = &self.commands;
        let (searched_text, length) = (search_effort(&self.published), self.length_text());
        let _ = match self.has_timed_out() {
            true => writeln!(out, "As published: the time was up after {searched_text}"),
            false => writeln!(out, "As published: {length}, found in {searched_text}"),
        };
        if !self.case.in_source.is_empty() {
            let _ = writeln!(out, "  in the source: {}", self.case.in_source);
        }
        let _ = writeln!(out, "  {published}\n");
        if output.quiet {
            out.push_str(&self.published.text(output, colour));
        } else {
            out.push_str(&self.published.brief(colour));
        }
        if self.is_livelock() {
            let _ = writeln!(
                out,
                "\nNo progress is made for as long as this schedule lasts. It can be continued in \
                 the same way,\nbut a run that ends cannot show that: so the verdict is \
                 inconclusive."
            );
        }
        let _ = writeln!(out, "\nAs repaired: {}", search_effort(&self.repaired));
        let _ = writeln!(out, "  {repaired}\n");
        let quiet = OutputArgs { quiet: true, ..OutputArgs::default() };
        out.push_str(&self.repaired.text(&quiet, colour));
        if self.repaired.verdict == Verdict::Inconclusive {
            let _ = writeln!(
                out,
                "  Nothing was found before the time was up. Search for longer with --budget 10m."
            );
        }
        if !self.is_as_expected() && !self.has_timed_out() {
            let _ = writeln!(out, "\nThis is not what the entry says. Please report it.");
        }
        self.write_other_cases(&mut out);
        out
    }

    /// Writes the published rules, the error, its repair, its discoverer and the sources.
    fn write_description(&self, out: &mut String) {
        let PublishedProtocolError { title, year, published, flaw, repair, found, note, .. } =
            self.erratum;
        let _ = writeln!(out, "{title} ({year})\n");
        let sources = self.erratum.sources.join("; ");
        let parts = [
            ("published", published),
            ("flaw", flaw),
            ("repair", repair),
            ("found by", found),
            ("note", note),
            ("sources", &sources),
        ];
        for (name, text) in parts.into_iter().filter(|(_, text)| !text.is_empty()) {
            let _ = writeln!(out, "{}", hanging(&format!("  {name:<9}  "), text));
        }
        out.push('\n');
    }

    /// Writes the commands that show the other incorrect rules of the same published protocol.
    fn write_other_cases(&self, out: &mut String) {
        let name = &self.erratum.name;
        let others = self.erratum.cases.iter().filter(|case| case.name != self.case.name);
        for (at, case) in others.enumerate() {
            if at == 0 {
                let _ = writeln!(out, "\nThe other wrong rules:");
            }
            let _ = writeln!(out, "  quorate errata {name} --mutant {}", case.name);
        }
    }
}

/// Formats the number of states or runs examined, and the time taken.
pub(super) fn search_effort(report: &VerificationReport) -> String {
    match (&report.work, &report.sweep_summary) {
        (Some(done), _) if done.by_state || done.work.runs == 0 => {
            format!("{} in {:.1} s", plural(done.work.states.into(), "state"), done.seconds)
        }
        (Some(done), _) => format!("{} runs in {:.1} s", grouped(done.work.runs), done.seconds),
        (None, Some(swept)) => {
            format!("{} runs in {:.1} s", grouped(swept.tally.runs.into()), swept.seconds)
        }
        (None, None) => format!("1 run in {:.1} s", report.seconds),
    }
}

/// Counts the steps of a message-passing run. For a liveness violation with a GST later than 0,
/// only the steps up to GST count.
fn count_steps(trace: &Trace, is_liveness: bool) -> u64 {
    let gst = trace.header.time.as_ref().map(|time| time.gst);
    let last = gst.filter(|at| is_liveness && *at > 0).unwrap_or(u64::MAX);
    let is_step = |kind: &EventKind| {
        matches!(
            kind,
            EventKind::Input { .. }
                | EventKind::Request { .. }
                | EventKind::Receive { .. }
                | EventKind::Duplicate { .. }
                | EventKind::Timer { .. }
                | EventKind::Crash { within: None, .. }
                | EventKind::Restart { .. }
        )
    };
    let until = trace.events.iter().take_while(|event| event.at.is_none_or(|at| at <= last));
    until.filter(|event| is_step(&event.kind)).count() as u64
}
