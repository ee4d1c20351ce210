//! The answer to a question, and the errors that stand in its place.

use std::fmt::{self, Debug, Display};

use quorate_cli::failure::{Failure, exit};
use quorate_cli::output::OutputArgs;
pub use quorate_cli::output::Verdict as Outcome;
use quorate_trace::Trace;

use crate::report::Report;

/// The result of the library's functions.
pub type Result<T, E = Error> = std::result::Result<T, E>;

/// The reason why a question has no verdict. Each has a sentence that says what to do.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
#[non_exhaustive]
pub enum Error {
    /// The question names what does not exist, or its parts do not fit together.
    #[error("{0}")]
    Question(String),
    /// A scenario or another file cannot be read or written, or is damaged.
    #[error("{0}")]
    File(String),
    /// Two engines disagree, or Quorate has another defect. A handler that is not deterministic
    /// causes this too.
    #[error("{0}")]
    Defect(String),
}

#[doc(hidden)]
impl From<Failure> for Error {
    fn from(Failure { code, text }: Failure) -> Self {
        match code {
            exit::USAGE => Self::Question(text),
            exit::FILE => Self::File(text),
            _ => Self::Defect(text),
        }
    }
}

/// The answer to a [`Question`](crate::Question). Printed, it is what the program prints.
///
/// In a test, call one of the `assert_` methods: each fails on an inconclusive answer, and prints
/// the whole report with its run.
#[must_use = "a verdict may be a violation: call assert_proved(), or look at outcome()"]
#[derive(Clone)]
pub struct Verdict(pub(crate) Report);

impl Verdict {
    /// What all requirements come to together.
    pub fn outcome(&self) -> Outcome {
        self.0.verdict
    }

    /// The name and the outcome of each requirement that was judged.
    pub fn requirements(&self) -> impl Iterator<Item = (&'static str, Outcome)> {
        self.0.requirements.iter().map(|line| (line.name, line.verdict))
    }

    /// The names of the requirements that some run violates.
    pub fn violated(&self) -> Vec<&'static str> {
        let violated = self.requirements().filter(|(_, outcome)| *outcome == Outcome::Violated);
        violated.map(|(name, _)| name).collect()
    }

    /// The run that is shown: the simplest violation that was found, if there is any.
    pub fn trace(&self) -> Option<&Trace> {
        self.0.trace.as_ref()
    }

    /// The number of distinct states that a search has visited; `None` if there was no search.
    pub fn states(&self) -> Option<u64> {
        self.0.work.map(|done| done.work.states)
    }

    /// The object that `--format json` prints.
    pub fn json(&self) -> serde_json::Value {
        self.0.json()
    }

    /// # Panics
    /// Unless every run within the bounds was searched, and none violates a requirement.
    #[track_caller]
    pub fn assert_proved(&self) {
        assert!(self.outcome() == Outcome::Proved, "expected a proof\n{self}");
    }

    /// # Panics
    /// Unless the answer is definite and has no violation: proved, or none in the runs made.
    #[track_caller]
    pub fn assert_no_violation(&self) {
        let clean = [Outcome::Proved, Outcome::NoViolation, Outcome::Holds];
        assert!(clean.contains(&self.outcome()), "expected no violation\n{self}");
    }

    /// # Panics
    /// Unless some run violates the requirement of this name.
    #[track_caller]
    pub fn assert_violated(&self, name: &str) {
        assert!(self.violated().contains(&name), "expected a violation of {name}\n{self}");
    }
}

impl Display for Verdict {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.write_str(&self.0.text(&OutputArgs::default(), false))
    }
}

impl Debug for Verdict {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        Display::fmt(self, out)
    }
}
