//! The library's result types: `Verdict` and `Error`.

use std::fmt::{self, Debug, Display};

use quorate_cli::command_error::{CommandError, exit};
use quorate_cli::output::OutputArgs;
pub use quorate_cli::output::Verdict as Outcome;
use quorate_trace::Trace;

use crate::report::VerificationReport;

/// The result type of the library's functions.
pub type Result<T, E = Error> = std::result::Result<T, E>;

/// The reason why a check, run or sweep ends without a verdict. Each variant holds a message that
/// says what to do.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
#[non_exhaustive]
pub enum Error {
    /// The options of the check name an unknown protocol, requirement or value, or are
    /// inconsistent.
    #[error("{0}")]
    Question(String),
    /// A scenario or another file cannot be read or written, or is damaged.
    #[error("{0}")]
    File(String),
    /// The model checker and the simulator disagree, or Quorate has another bug. A nondeterministic
    /// handler causes this too.
    #[error("{0}")]
    Defect(String),
}

#[doc(hidden)]
impl From<CommandError> for Error {
    fn from(CommandError { code, text }: CommandError) -> Self {
        match code {
            exit::USAGE => Self::Question(text),
            exit::FILE => Self::File(text),
            _ => Self::Defect(text),
        }
    }
}

/// The result of model-checking or simulating a protocol as a [`Question`](crate::Question)
/// specifies. It displays as the program's text report.
///
/// In a test, call one of the `assert_` methods: each fails on an inconclusive result, and prints
/// the whole report with its run.
#[must_use = "a verdict may be a violation: call assert_proved(), or look at outcome()"]
#[derive(Clone)]
pub struct Verdict(pub(crate) VerificationReport);

impl Verdict {
    /// Returns the combined outcome of all requirements.
    pub fn outcome(&self) -> Outcome {
        self.0.verdict
    }

    /// Returns the name and outcome of each requirement that was checked.
    pub fn requirements(&self) -> impl Iterator<Item = (&'static str, Outcome)> {
        self.0.requirements.iter().map(|line| (line.name, line.verdict))
    }

    /// Returns the names of the requirements that some run violates.
    pub fn violated(&self) -> Vec<&'static str> {
        let violated = self.requirements().filter(|(_, outcome)| *outcome == Outcome::Violated);
        violated.map(|(name, _)| name).collect()
    }

    /// Returns the run that the report shows: the simplest counterexample found, if there is one.
    pub fn trace(&self) -> Option<&Trace> {
        self.0.trace.as_ref()
    }

    /// Returns the number of distinct states visited, or `None` if there was no search.
    pub fn states(&self) -> Option<u64> {
        self.0.work.map(|done| done.work.states)
    }

    /// Returns the verdict, with each requirement's outcome and the statistics, as the JSON object
    /// that `--format json` prints.
    pub fn json(&self) -> serde_json::Value {
        self.0.json()
    }

    /// Asserts that the outcome is `Proved`: an exhaustive search found no violation.
    ///
    /// # Panics
    /// Unless every run within the bounds was searched, and none violates a requirement.
    #[track_caller]
    pub fn assert_proved(&self) {
        assert!(self.outcome() == Outcome::Proved, "expected a proof\n{self}");
    }

    /// Asserts that no violation was found.
    ///
    /// # Panics
    /// If a requirement is violated, or the outcome is inconclusive.
    #[track_caller]
    pub fn assert_no_violation(&self) {
        let clean = [Outcome::Proved, Outcome::NoViolation, Outcome::Holds];
        assert!(clean.contains(&self.outcome()), "expected no violation\n{self}");
    }

    /// Asserts that the requirement `name` is violated.
    ///
    /// # Panics
    /// Unless some run violates it.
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
