//! One case of an error: what the published form and the repaired form of the protocol come to.

use std::fmt::Write;

use quorate_catalogue::Catalogue;
use quorate_trace::{Trace, What};
use serde_json::{Value as Json, json};

use super::data::{Case, Erratum};
use crate::report::{Report, Verdict};
use quorate_cli::failure::Failure;
use quorate_cli::output::OutputArgs;
use quorate_cli::text::{grouped, hanging, plural};

/// A case, and the answers to both of its questions.
pub(super) struct Shown {
    pub(super) erratum: &'static Erratum,
    pub(super) case: &'static Case,
    pub(super) published: Report,
    pub(super) repaired: Report,
    /// The commands of both questions.
    commands: [String; 2],
}

impl Shown {
    /// Asks both questions.
    pub(super) fn ask(
        catalogue: &Catalogue,
        erratum: &'static Erratum,
        case: &'static Case,
        budget: &str,
    ) -> Result<Self, Failure> {
        let trials = case.trials();
        let published = trials[0].answer(catalogue, budget)?;
        let repaired = trials[1].answer(catalogue, budget)?;
        Ok(Self { erratum, case, published, repaired, commands: trials.map(|it| it.command()) })
    }

    /// True if the published form breaks what it should, and nothing was found in the repaired one.
    /// A schedule may also go on without an end that could be judged.
    pub(super) fn is_as_told(&self) -> bool {
        let lines = &self.published.requirements;
        let breaks = lines.iter().any(|line| line.is_violated(&self.case.requirement()));
        (breaks || self.goes_on()) && self.repaired.decisive().is_none()
    }

    /// True if the published form is a schedule that ends before anything is decided.
    fn goes_on(&self) -> bool {
        self.published.command == "run" && self.published.verdict == Verdict::Inconclusive
    }

    /// True if the time was up before the published form broke.
    pub(super) fn is_unanswered(&self) -> bool {
        self.published.verdict == Verdict::Inconclusive && !self.goes_on()
    }

    /// The length of the run that is shown, as [`Case::length`] has it.
    pub(super) fn length_text(&self) -> String {
        if !self.published.in_time {
            return plural(self.published.rounds.into(), "round");
        }
        let never_comes = self.published.decisive().is_some_and(|line| line.class.is_liveness());
        let count = self.published.trace.as_ref().map_or(0, |trace| steps(trace, never_comes));
        plural(count.into(), "step")
    }

    /// The command that asks about the published form.
    pub(super) fn command(&self) -> &str {
        &self.commands[0]
    }

    pub(super) fn json(&self) -> Json {
        let Erratum { name, title, year, published, flaw, repair, found, note, .. } = self.erratum;
        json!({
            "schema": "quorate/erratum", "version": 1,
            "name": name, "title": title, "year": year, "case": self.case.name,
            "story": {"published": published, "flaw": flaw, "repair": repair, "note": note},
            "found": found, "sources": self.erratum.sources,
            "length": self.length_text(), "length_in_source": self.case.in_source,
            "as_told": self.is_as_told(),
            "published": self.published.json(), "repaired": self.repaired.json(),
        })
    }

    pub(super) fn text(&self, output: &OutputArgs, colour: bool) -> String {
        let mut out = String::new();
        if !output.quiet {
            self.story(&mut out);
        }
        let [published, repaired] = &self.commands;
        let (searched_text, length) = (searched(&self.published), self.length_text());
        let _ = match self.is_unanswered() {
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
        if self.goes_on() {
            let _ = writeln!(
                out,
                "\nNo progress is made for as long as this schedule lasts. It can be continued in \
                 the same way,\nbut a run that ends cannot show that: so the verdict is \
                 inconclusive."
            );
        }
        let _ = writeln!(out, "\nAs repaired: {}", searched(&self.repaired));
        let _ = writeln!(out, "  {repaired}\n");
        let quiet = OutputArgs { quiet: true, ..OutputArgs::default() };
        out.push_str(&self.repaired.text(&quiet, colour));
        if self.repaired.verdict == Verdict::Inconclusive {
            let _ = writeln!(
                out,
                "  Nothing was found before the time was up. Search for longer with --budget 10m."
            );
        }
        if !self.is_as_told() && !self.is_unanswered() {
            let _ = writeln!(out, "\nThis is not what the entry says. Please report it.");
        }
        self.others(&mut out);
        out
    }

    /// What was published, what was wrong with it, and who found it.
    fn story(&self, out: &mut String) {
        let Erratum { title, year, published, flaw, repair, found, note, .. } = self.erratum;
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

    /// The commands that show the other cases.
    fn others(&self, out: &mut String) {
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

/// How much was searched for an answer, and how long it took.
pub(super) fn searched(report: &Report) -> String {
    match (&report.work, &report.swept) {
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

/// The steps of a run on a network; those until the last fault if something never comes.
fn steps(trace: &Trace, never_comes: bool) -> u64 {
    let calm = trace.header.time.as_ref().map(|time| time.calm_from);
    let last = calm.filter(|at| never_comes && *at > 0).unwrap_or(u64::MAX);
    let is_step = |what: &What| {
        matches!(
            what,
            What::Input { .. }
                | What::Request { .. }
                | What::Receive { .. }
                | What::Again { .. }
                | What::Timer { .. }
                | What::Crash { within: None, .. }
                | What::Restart { .. }
        )
    };
    let until = trace.events.iter().take_while(|event| event.at.is_none_or(|at| at <= last));
    until.filter(|event| is_step(&event.what)).count() as u64
}
