//! The headline of a report: the verdict, the model and bounds it applies to, and any violation.

use std::fmt::Write;

use quorate_kernel::Timing;

use super::{Verdict, VerificationReport, coloured};
use quorate_cli::text::{grouped, plural};

impl VerificationReport {
    pub(super) fn headline(&self, out: &mut String, colour: bool) {
        if let Some(title) = &self.title {
            let _ = writeln!(out, "{title}");
        }
        if let Some(claim) = self.all_sizes.as_ref().and_then(|it| it.headline.as_ref()) {
            let _ = writeln!(out, "{}{claim}", coloured(self.verdict.word(), self.verdict, colour));
            return;
        }
        let signed = if self.descriptor.signed { ", signed messages" } else { "" };
        let last = match self.is_timed {
            true => {
                self.timing.name().to_string()
                    + if self.timing == Timing::Partial { " synchrony" } else { "" }
            }
            false => plural(u128::from(self.rounds), "round"),
        };
        let model = format!(
            "{}, n = {}, f = {}, {} faults{signed}, {last}",
            self.descriptor.name,
            self.group.n,
            self.group.f,
            match self.faults.as_str() {
                "none" if self.has_crashes() => "no permanent",
                "none" => "no",
                faults => faults,
            },
        );
        // For a violation, state only the premises that its run may depend on: links and explicit
        // settings.
        let is_limited =
            self.verdict != Verdict::Violated && matches!(self.command, "check" | "sweep");
        let is_named = |one: &&String| {
            self.violation_premises.contains(one)
                || !self.bounds.is_empty() && one.starts_with("inputs ")
        };
        let premises = self.premises.iter().filter(|one| is_limited || is_named(one));
        let scope = [&self.scope].into_iter().filter(|scope| !scope.is_empty()).chain(premises);
        let model = match scope.cloned().collect::<Vec<String>>().join(", ") {
            scope if scope.is_empty() => model,
            scope => format!("{model}; {scope}"),
        };
        let what = match (self.verdict, self.decisive_violation()) {
            (Verdict::Violated, Some(line)) if line.promised => format!(": {}", line.name),
            (Verdict::Violated, Some(line)) => format!(" (not promised here): {}", line.name),
            (Verdict::Proved, _) => match &self.work {
                Some(done) if done.by_state => {
                    format!(": all {} states", grouped(done.work.states.into()))
                }
                Some(done) => format!(": all {} runs", grouped(done.work.runs)),
                None => String::new(),
            },
            (Verdict::Holds, _) => ": this run".into(),
            (Verdict::NoViolation, _) => format!(" in {}", self.explored_text()),
            _ => String::new(),
        };
        let word = coloured(self.verdict.word(), self.verdict, colour);
        let _ = writeln!(out, "{word}{what} ({model})");
        if let Some(line) = self.decisive_violation() {
            let _ = writeln!(out, "  broken: {}", line.text);
            if !line.because.is_empty() {
                let _ = writeln!(out, "  shown:  {}", line.because);
            }
        }
    }

    /// Returns true if the report is of a batch of random runs in which some process crashed.
    fn has_crashes(&self) -> bool {
        self.sweep_summary.as_ref().is_some_and(|swept| swept.tally.crashes > 0)
    }

    /// Formats the number of states and runs examined by a check that was not exhaustive.
    fn explored_text(&self) -> String {
        let runs = self.sampled.max(self.runs_made());
        let states = self.work.filter(|work| work.by_state).map(|work| work.work.states);
        let searched = self.work.filter(|done| !done.by_state).map_or(0, |done| done.work.runs);
        match (states, runs) {
            (Some(states), 0) => plural(states.into(), "state"),
            (Some(states), runs) => {
                format!("{} and {}", plural(states.into(), "state"), plural(runs.into(), "run"))
            }
            (None, runs) => format!("{} (not a proof)", plural(searched + u128::from(runs), "run")),
        }
    }
}
