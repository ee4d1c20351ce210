//! The words of a verdict.

/// The outcome of checking requirements in a run, a sweep or a search.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Outcome {
    /// No violation occurred in this single run.
    Holds,
    /// The search was exhaustive, and no run within its bounds has a violation.
    Proved,
    /// No violation was found in the runs examined, which were not all runs.
    NoViolation,
    /// Some run violates a requirement.
    Violated,
    /// There is no answer, for example because the time or memory limit was reached.
    Inconclusive,
    /// The requirement holds only vacuously: no run could have violated it.
    NotTested,
}

impl core::fmt::Display for Outcome {
    fn fmt(&self, out: &mut core::fmt::Formatter<'_>) -> core::fmt::Result {
        out.write_str(self.word())
    }
}

impl Outcome {
    /// All outcomes.
    pub const ALL: [Self; 6] = [
        Self::Holds,
        Self::Proved,
        Self::NoViolation,
        Self::Violated,
        Self::Inconclusive,
        Self::NotTested,
    ];

    /// Returns the verdict's name in reports and in JSON.
    pub fn word(self) -> &'static str {
        match self {
            Self::Holds => "holds",
            Self::Proved => "proved",
            Self::NoViolation => "no-violation",
            Self::Violated => "violated",
            Self::Inconclusive => "inconclusive",
            Self::NotTested => "not-tested",
        }
    }
}
