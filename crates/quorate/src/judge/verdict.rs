//! The verdict, which only the judge can make.
//!
//! The judge is the parent module, which weighs the evidence of the engines. A [`Verdict`] wraps a
//! [`Report`] in a field that only the judge can set, so no other code can claim a proof.

use std::fmt::{self, Debug, Display};
use std::ops::Deref;

use quorate_trace::Outcome;

use crate::note::Note;
use crate::statistics::{JobOutcome, JobRecord};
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

    /// Returns the verdict with the jobs of earlier attempts before its own. An interpreter may
    /// have to begin a check again, once it has learned more about the code.
    #[doc(hidden)]
    pub fn after_attempts(mut self, abandoned: Vec<JobRecord>) -> Self {
        let abandoned =
            abandoned.into_iter().map(|job| JobRecord { outcome: JobOutcome::Abandoned, ..job });
        self.0.jobs.splice(0..0, abandoned);
        self
    }

    /// Returns the first line with its bounds, if it says that something is proved.
    pub(crate) fn proved_claim(&self) -> Option<String> {
        if self.leading_outcome() != Outcome::Proved {
            return None;
        }

        let claim = format!("{}{}", Outcome::Proved.word(), self.headline());
        let bounds = Vec::from_iter(self.extent.bounds.iter().map(ToString::to_string));
        if bounds.is_empty() {
            return Some(claim);
        }
        Some(format!("{claim}, up to {}", bounds.join(", ")))
    }

    /// Asserts that every run within the bounds was searched, and none violates a requirement.
    ///
    /// # Panics
    /// If the outcome is not a proof, or the proof needs an assumption that nobody has declared.
    #[track_caller]
    pub fn assert_proved(&self) {
        self.expect(self.outcome == Outcome::Proved && !self.extent.is_conditional(), "a proof");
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

    /// Panics with the text of the verdict, unless the expectation `what` is met.
    #[track_caller]
    fn expect(&self, is_met: bool, what: &str) {
        if !is_met {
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
        for line in self.lines() {
            writeln!(out, "  {line}")?;
        }
        for note in &self.notes {
            for line in note.with_advice().lines() {
                writeln!(out, "  {line}")?;
            }
        }

        // Writing the script runs handlers. If a handler panics while the message of another panic
        // is formatted, the process aborts.
        if std::thread::panicking() && self.asked.capabilities.contains_panics() {
            return Ok(());
        }
        if self.shown.is_some()
            && let Some(run) = &self.run
            && let Ok(scenario) = run.question()
        {
            write!(out, "\nThe run, as a scenario:\n{}", scenario.to_toml())?;
        }
        Ok(())
    }
}

impl Debug for Verdict {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        Display::fmt(self, out)
    }
}
