//! The answer about one history, whatever its kind.

use std::fmt::{self, Display};

use crate::consistency_model::ConsistencyModel;
use crate::event::HistoryError;
use crate::limits::StopReason;
use crate::linearizability::{ViolationWitness, WitnessOrder};
use crate::transactions::{Anomaly, IsolationCertificate, IsolationLevel};

/// What [`HistoryQuery::check`](crate::HistoryQuery::check) has found out.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Answer {
    /// The verdict. No other field qualifies it.
    pub outcome: Outcome,
    /// The level that the verdict is about, unless the object has an invariant.
    pub consistency: ConsistencyModel,
    /// How transactions fare at the weaker levels, if no level was named and this one fails.
    pub weaker: Option<WeakerLevels>,
    /// What was read, and is not checked by the model.
    pub unchecked: Vec<String>,
    /// Remarks for people, such as that nothing was concurrent.
    pub notes: Vec<String>,
    /// The number of configurations that the search for a linearization has explored.
    pub configurations: u64,
}

/// The verdict on a history, with its evidence.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Outcome {
    /// The history keeps to its model.
    Holds(Proof),
    /// It does not.
    Violated(Violation),
    /// Neither is known.
    Inconclusive(InconclusiveReason),
}

/// Why a history holds.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Proof {
    /// The verifier has replayed these orders of single operations.
    Orders(Vec<WitnessOrder>),
    /// The verifier has replayed this order of transactions.
    Commits(IsolationCertificate),
    /// The invariant of a workload was evaluated directly. No verifier has run.
    Invariant,
}

/// Why a history does not hold.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Violation {
    /// These single operations break the model, as the sentence says.
    Operations(ViolationWitness, String),
    /// Transactions have this anomaly.
    Anomaly(Anomaly),
}

/// Why there is no verdict.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum InconclusiveReason {
    /// No result of the history could have been wrong.
    Vacuous(String),
    /// The history does not tell, or no algorithm decides it.
    Undecided(String),
    /// The file gives its events two orders, and they have different verdicts.
    Contradictory(HistoryError),
    /// A limit was reached.
    Stopped(StopReason),
    /// The verifier has rejected the checker's verdict, so one of them has a bug.
    Defect(String),
}

/// The levels below one that does not hold.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct WeakerLevels {
    /// The strongest that hold. Neither of two implies the other.
    pub holding: Vec<IsolationLevel>,
    /// The next level, which the anomaly of the verdict rules out.
    pub next: Option<IsolationLevel>,
    /// Those that were not decided.
    pub undecided: Vec<IsolationLevel>,
}

impl Outcome {
    /// Returns true if a verifier that shares no logic with the checker has confirmed it.
    #[must_use]
    pub fn is_verified(&self) -> bool {
        match self {
            Self::Holds(Proof::Invariant) | Self::Inconclusive(_) => false,
            Self::Holds(_) => true,
            Self::Violated(Violation::Operations(witness, _)) => witness.is_verified,
            Self::Violated(Violation::Anomaly(anomaly)) => anomaly.is_verified,
        }
    }

    /// Returns `holds`, `violated` or `inconclusive`.
    #[must_use]
    pub fn word(&self) -> &'static str {
        match self {
            Self::Holds(_) => "holds",
            Self::Violated(_) => "violated",
            Self::Inconclusive(_) => "inconclusive",
        }
    }
}

/// Writes why it does not hold, and else nothing.
impl Display for Outcome {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        use InconclusiveReason::{Contradictory, Defect, Stopped, Undecided, Vacuous};
        match self {
            Self::Holds(_) => Ok(()),
            Self::Violated(Violation::Anomaly(anomaly)) => anomaly.fmt(out),
            Self::Violated(Violation::Operations(_, why)) | Self::Inconclusive(Undecided(why)) => {
                out.write_str(why)
            }
            Self::Inconclusive(Contradictory(error)) => write!(out, "line {error}"),
            Self::Inconclusive(Vacuous(why)) => write!(out, "the history is vacuous: {why}"),
            Self::Inconclusive(Stopped(why)) => write!(out, "stopped by {}", why.option()),
            Self::Inconclusive(Defect(why)) => write!(out, "Quorate has a defect: {why}"),
        }
    }
}
