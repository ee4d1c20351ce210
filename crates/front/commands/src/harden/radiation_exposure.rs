//! Models one protocol execution as a set of data that radiation can corrupt.

use quorate::Question;
use quorate_kernel::{Process, RequirementClass};
use quorate_simulator::semantics::{BitFlipProtection, ErrorControlCode};

use crate::failure::Failure;

/// A state, message or stable record that a single-event upset can corrupt.
#[derive(Clone, PartialEq, Debug)]
pub(crate) struct Datum {
    pub(crate) kind: DatumKind,
    /// The process that holds the state or record, or that sent the message.
    pub(crate) process: Process,
    /// The size of the state, message or record in bits, excluding check bits.
    pub(crate) width: u32,
    /// How long the datum exists and is exposed to radiation.
    pub(crate) seconds: f64,
}

/// The kinds of data that can be corrupted. Each may have its own protecting code.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum DatumKind {
    /// The state of a process, which is exposed to bit flips from one step to the next.
    State,
    /// A message, which is exposed to bit flips until its receiver reads it.
    Message,
    /// A record in stable storage, which is exposed to bit flips while it is on disk.
    Record,
}

impl DatumKind {
    /// Returns the error-detecting or error-correcting code that protects this kind of data.
    pub(crate) fn code(self, protection: BitFlipProtection) -> ErrorControlCode {
        match self {
            Self::State => protection.states,
            Self::Message => protection.messages,
            Self::Record => protection.records,
        }
    }
}

/// A radiation event in one execution: bit flips or a latch-up.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) enum Hit {
    /// A radiation hit that flips bits in the codeword of a state, message or stable record.
    Flips {
        /// The index of the corrupted state, message or record in [`Execution::data`].
        datum: usize,
        /// The positions of the flipped bits in the codeword.
        bits: Vec<u32>,
    },
    /// A radiation-induced latch-up, which stops a process until it is power-cycled.
    LatchUp {
        /// The process that the latch-up stops.
        process: Process,
        /// The index of the point in time at which the latch-up occurs, less than
        /// [`Execution::moments`].
        moment: usize,
    },
}

/// Whether an execution ends in correct, missing or wrong decisions.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) enum DecisionOutcome {
    /// Every running process decides correctly.
    Correct,
    /// Some running process never decides, or no process is running.
    Missing,
    /// Some running process decides wrongly.
    Wrong,
}

impl DecisionOutcome {
    /// Returns the outcome of a run that does not meet requirements of these classes.
    pub(crate) fn of(unmet: impl Iterator<Item = RequirementClass>) -> Self {
        let each = unmet.map(|class| if class.is_liveness() { Self::Missing } else { Self::Wrong });
        each.max().unwrap_or(Self::Correct)
    }
}

/// One execution of a protocol: the data that radiation can hit, and the outcome of given hits.
pub(crate) trait Execution {
    /// Returns the states, messages and stable records of the fault-free execution, which radiation
    /// can corrupt.
    fn data(&self) -> &[Datum];

    /// Returns the duration of one execution of the protocol, in seconds.
    fn seconds(&self) -> f64;

    /// Returns the number of processes.
    fn processes(&self) -> u16;

    /// Returns the number of equally likely points in time at which a latch-up can occur.
    fn moments(&self) -> usize;

    /// Returns the question whose run has these hits.
    fn question(&self, hits: &[Hit]) -> Question;

    /// Runs the protocol with the bit flips and latch-ups in `hits` injected, and returns whether
    /// the decisions are correct, missing or wrong. A hit on data that no longer exists has no
    /// effect.
    ///
    /// # Errors
    /// If the engine rejects the run, which is an internal error.
    fn outcome(
        &self,
        protection: BitFlipProtection,
        hits: &[Hit],
    ) -> Result<DecisionOutcome, Failure>;
}
