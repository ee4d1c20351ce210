//! One execution of a protocol, as upsets see it.

use quorate_kernel::Process;
use quorate_semantics::{Code, Protection};

use quorate_cli::failure::Failure;

/// Data that an upset can hit.
#[derive(Clone, PartialEq, Debug)]
pub(crate) struct Datum {
    pub(crate) kind: Kind,
    /// The process that has it, or that sent it.
    pub(crate) process: Process,
    /// The number of bits, without those of a code.
    pub(crate) width: u32,
    /// For how long they are there.
    pub(crate) seconds: f64,
}

/// Kinds of data.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Kind {
    /// A state, from one step to the next.
    State,
    /// A message, until its receiver reads it.
    Message,
    /// A record on a disk.
    Record,
}

impl Kind {
    /// The code that protects it.
    pub(crate) fn code(self, protection: Protection) -> Code {
        match self {
            Self::State => protection.states,
            Self::Message => protection.messages,
            Self::Record => protection.records,
        }
    }
}

/// Something that radiation does in one execution.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) enum Hit {
    /// Bits of the codeword of a datum flip.
    Flips {
        /// The place of the datum in [`Execution::data`].
        datum: usize,
        /// The bits.
        bits: Vec<u32>,
    },
    /// A process stops until its power is cut.
    LatchUp {
        /// The process.
        process: Process,
        /// The number of the moment, below [`Execution::moments`].
        moment: usize,
    },
}

/// The result of an execution.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) enum Outcome {
    /// Whoever is up decides, and rightly.
    Right,
    /// Somebody who is up never decides, or nobody is up.
    Missing,
    /// Somebody who is up decides wrongly.
    Wrong,
}

/// One execution of a protocol: what upsets can hit, and what comes of it.
pub(crate) trait Execution {
    /// The data of the execution in which nothing fails.
    fn data(&self) -> &[Datum];

    /// The duration.
    fn seconds(&self) -> f64;

    /// The number of processes.
    fn processes(&self) -> u16;

    /// The number of moments at which a process can stop, all as likely.
    fn moments(&self) -> usize;

    /// The result if these things happen. A hit on data that are not there any more does nothing.
    ///
    /// # Errors
    /// If the engine refuses the run: a defect.
    fn outcome(&self, protection: Protection, hits: &[Hit]) -> Result<Outcome, Failure>;
}
