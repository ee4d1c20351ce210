//! The first lines of a report: the verdict, and what it is about.

use std::fmt::Write;

use quorate_kernel::Timing;

use super::{Report, Verdict, painted};
use quorate_cli::text::{grouped, plural};

impl Report {
    pub(super) fn headline(&self, out: &mut String, colour: bool) {
        if let Some(title) = &self.title {
            let _ = writeln!(out, "{title}");
        }
        let signed = if self.card.signed { ", signed messages" } else { "" };
        let last = match self.in_time {
            true => {
                self.timing.word().to_string()
                    + if self.timing == Timing::Partial { " synchrony" } else { "" }
            }
            false => plural(u128::from(self.rounds), "round"),
        };
        let model = format!(
            "{}, n = {}, f = {}, {} faults{signed}, {last}",
            self.card.name,
            self.group.n,
            self.group.f,
            match self.faults.as_str() {
                "none" if self.has_crashes() => "no permanent",
                "none" => "no",
                faults => faults,
            },
        );
        // A violation names only what its run may depend on: links, and what the question has set.
        let is_limited =
            self.verdict != Verdict::Violated && matches!(self.command, "check" | "sweep");
        let is_named = |one: &&String| {
            self.circumstances.contains(one)
                || !self.bounds.is_empty() && one.starts_with("inputs ")
        };
        let premises = self.premises.iter().filter(|one| is_limited || is_named(one));
        let scope = [&self.scope].into_iter().filter(|scope| !scope.is_empty()).chain(premises);
        let model = match scope.cloned().collect::<Vec<String>>().join(", ") {
            scope if scope.is_empty() => model,
            scope => format!("{model}; {scope}"),
        };
        let what = match (self.verdict, self.decisive()) {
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
            (Verdict::NoViolation, _) => format!(" in {}", self.looked_at()),
            _ => String::new(),
        };
        let word = painted(self.verdict.word(), self.verdict, colour);
        let _ = writeln!(out, "{word}{what} ({model})");
        if let Some(line) = self.decisive() {
            let _ = writeln!(out, "  broken: {}", line.text);
            if !line.because.is_empty() {
                let _ = writeln!(out, "  shown:  {}", line.because);
            }
        }
    }

    /// True if processes crashed in the runs that were made.
    fn has_crashes(&self) -> bool {
        self.swept.as_ref().is_some_and(|swept| swept.tally.crashes > 0)
    }

    /// The states and runs that were looked at, if those were not all.
    fn looked_at(&self) -> String {
        let runs = self.sampled.max(self.runs_made());
        let states = self.work.filter(|work| work.by_state).map(|work| work.work.states);
        match (states, runs) {
            (Some(states), 0) => plural(states.into(), "state"),
            (Some(states), runs) => {
                format!("{} and {} runs", plural(states.into(), "state"), grouped(runs.into()))
            }
            (None, runs) => format!("{} runs (not a proof)", grouped(runs.into())),
        }
    }
}
