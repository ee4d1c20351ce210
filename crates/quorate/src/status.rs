//! What is known of one requirement, and the words for it.
//!
//! The judge gives each requirement one [`Status`], in a single run as in a check. The terminal,
//! the JSON, Python and the lab take its words from here.

use quorate_trace::Outcome;

/// What is known of one requirement. The variants are ordered from the weakest to the strongest.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Status {
    /// A run violates the requirement.
    Violated,
    /// A run violates the requirement, but lies outside what the protocol assumes for it.
    OutsideAssumption,
    /// The work has ended without an answer.
    Open,
    /// No run had anything that could have violated the requirement.
    NotExercised,
    /// Some runs have exercised the requirement, and none has violated it.
    Tested,
    /// The requirement holds in every run of a scope, which the verdict states.
    Proved,
}

impl Status {
    /// Returns the name of the status in JSON, such as `not-exercised`.
    pub fn name(self) -> &'static str {
        match self {
            Self::Violated => "violated",
            Self::OutsideAssumption => "outside-assumption",
            Self::Open => "open",
            Self::NotExercised => "not-exercised",
            Self::Tested => "tested",
            Self::Proved => "proved",
        }
    }

    /// Returns the words for people. `is_single_run` says whether the question is about one run.
    pub(crate) fn words(self, is_single_run: bool) -> &'static str {
        match self {
            Self::Violated => "violated",
            Self::OutsideAssumption => "violated (not promised here)",
            Self::Open => "open",
            Self::NotExercised => "not tested",
            Self::Tested if is_single_run => "holds",
            Self::Tested => "tested",
            Self::Proved => "proved",
        }
    }

    /// Returns the outcome of a verdict whose weakest requirement has this status.
    pub(crate) fn outcome(self, is_single_run: bool) -> Outcome {
        match self {
            Self::Violated | Self::OutsideAssumption => Outcome::Violated,
            Self::Open => Outcome::Inconclusive,
            Self::NotExercised => Outcome::NotTested,
            Self::Tested if is_single_run => Outcome::Holds,
            Self::Tested => Outcome::NoViolation,
            Self::Proved => Outcome::Proved,
        }
    }
}
