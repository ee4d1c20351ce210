//! The verdict, which only the judge can make.

use std::fmt::{self, Debug, Display};
use std::ops::Deref;

use quorate_trace::Outcome;

use crate::note::Note;
use crate::statistics::JobRecord;
use crate::verdict::Report;

/// The answer to a [`Question`](crate::Question). Only the judge makes one, and nothing can change
/// it. It dereferences to its contents, and displays as a short text.
///
/// In a test, call one of the `assert_` methods. Each fails on an inconclusive result.
#[must_use = "a verdict may be a violation: call assert_proved(), or look at outcome"]
#[derive(Clone)]
pub struct Verdict(pub(super) Report);

impl Deref for Verdict {
    type Target = Report;

    fn deref(&self) -> &Report {
        &self.0
    }
}

impl Verdict {
    /// Returns the verdict with the record of the jobs behind it, and the plan's notes on them.
    pub(crate) fn with_jobs(mut self, jobs: Vec<JobRecord>, notes: Vec<Note>) -> Self {
        self.0.jobs = jobs;
        self.0.notes.extend(notes);
        self
    }

    /// Asserts that every run within the bounds was searched, and none violates a requirement.
    ///
    /// # Panics
    /// If the outcome is not a proof.
    #[track_caller]
    pub fn assert_proved(&self) {
        self.expect(self.outcome == Outcome::Proved, "a proof");
    }

    /// Asserts that no violation was found.
    ///
    /// # Panics
    /// If a requirement is violated, or the outcome is inconclusive.
    #[track_caller]
    pub fn assert_no_violation(&self) {
        self.expect(self.is_clean(), "no violation");
    }

    /// Asserts that the requirement `name` is violated.
    ///
    /// # Panics
    /// Unless some run violates it.
    #[track_caller]
    pub fn assert_violated(&self, name: &str) {
        self.expect(self.violated().contains(&name), &format!("a violation of {name}"));
    }

    #[track_caller]
    fn expect(&self, is_so: bool, what: &str) {
        if !is_so {
            // The text has its scenario only if it is written before the panic.
            let text = self.to_string();
            panic!("expected {what}\n{text}");
        }
    }
}

/// Writes the answer, and a violation as the scenario that gives it.
impl Display for Verdict {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(out, "{}{}", self.leading_outcome().word(), self.headline())?;
        let lines = self.lines().into_iter().map(|line| line.to_string());
        lines
            .chain(self.notes.iter().map(Note::with_advice))
            .try_for_each(|line| writeln!(out, "  {line}"))?;
        // Writing the script runs handlers. If one panics while the message of another panic is
        // formatted, the process aborts.
        let may_run = !(std::thread::panicking() && self.asked.capabilities.contains_panics());
        let run = self
            .shown
            .and(self.run.as_ref())
            .filter(|_| may_run)
            .and_then(|run| run.question().ok());
        run.map_or(Ok(()), |run| write!(out, "\nThe run, as a scenario:\n{}", run.to_toml()))
    }
}

impl Debug for Verdict {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        Display::fmt(self, out)
    }
}
