//! Transactions on several keys, and the isolation levels that they keep.
//!
//! A key holds a list that is appended to, or a register that is overwritten. docs/histories.md
//! defines the levels. Reads tell which version each transaction saw (`versions`), as in elle
//! (Kingsbury and Alvaro, VLDB 2020). A level turns that into a graph that must be acyclic
//! (`constraints`). Where reads leave the order of versions open, `solver` chooses it. No verdict
//! is given before a verifier has checked its certificate.
//!
//! ```
//! use quorate_history::transactions::{Level, Transactions, Verdict, judge};
//! use quorate_history::{History, Initial, Limits, recording};
//!
//! // Each reads what the other writes, and neither sees it: write skew.
//! let text = "0 :invoke :txn [[:r x nil] [:w y 1]]\n1 :invoke :txn [[:r y nil] [:w x 1]]\n\
//!             0 :ok :txn [[:r x nil] [:w y 1]]\n1 :ok :txn [[:r y nil] [:w x 1]]\n";
//! let all = Transactions::of(&History::new(recording(text, None)?, None)?)?;
//! let verdict = |level| judge(&all, level, &Initial::Usual, Limits::NONE);
//! let Verdict::Violated(anomaly) = verdict(Level::SERIALIZABLE) else { panic!() };
//! assert_eq!(anomaly.name, "G2-item");
//! assert!(matches!(verdict(Level::SNAPSHOT_ISOLATION), Verdict::Holds(_)));
//! # Ok::<(), quorate_history::BadHistory>(())
//! ```

mod anomaly;
mod constraints;
mod graph;
mod initial;
mod judge;
mod level;
mod reading;
mod serial;
mod solver;
mod table;
mod verify;
mod versions;
mod visibility;

use std::fmt::{self, Display};

use crate::value::Value;

pub use anomaly::{Anomaly, Dependency, Edge};
pub use judge::{Verdict, judge};
pub use level::{Isolation, Level, Precedence};
pub use table::Transactions;
pub(crate) use table::{Access, Builder, NONE};

/// The witness that a history keeps a level.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Certificate {
    /// The transactions that took effect, in commit order, by their places in the history.
    pub order: Vec<u32>,
    /// What they read from.
    pub snapshots: Snapshots,
}

/// The snapshots of a [`Certificate`]. Snapshot k is the state after the first k commits.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Snapshots {
    /// Each transaction sees all commits before its own.
    Latest,
    /// One for each transaction, by its place in the history.
    Transactions(Vec<u32>),
    /// One for each step, by its number: see [`Transactions::steps`].
    Steps(Vec<u32>),
}

/// A transaction: what a client asked for in one request, to take effect at once or not at all.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Transaction {
    /// The process that asked for it. Nil stands for none: it is in no session.
    pub process: Value,
    /// What it did, in order.
    pub steps: Vec<Step>,
    /// The place of its invocation among all events of the history.
    pub invoked: u32,
    /// The place of its answer, if it had one that says that it took effect.
    pub returned: Option<u32>,
    /// What became of it.
    pub outcome: Outcome,
    /// The line of its invocation, from 1.
    pub line: u32,
}

/// What a transaction does to one key.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Step {
    /// A read of a register or of a whole list.
    Read {
        /// The key.
        key: Value,
        /// What was there. Without a value, it is not known.
        value: Option<Value>,
    },
    /// A write of a register.
    Write {
        /// The key.
        key: Value,
        /// What is there from now on.
        value: Value,
    },
    /// An append to a list.
    Append {
        /// The key.
        key: Value,
        /// The new last element.
        value: Value,
    },
}

impl Display for Step {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Read { key, value: Some(value) } => write!(out, "read {key}: {value}"),
            Self::Read { key, value: None } => write!(out, "read {key}"),
            Self::Write { key, value } => write!(out, "write {key}: {value}"),
            Self::Append { key, value } => write!(out, "append {key}: {value}"),
        }
    }
}

/// What became of a transaction.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Outcome {
    /// It took effect.
    Committed,
    /// Nobody was told. If a committed transaction read what it wrote, it took effect.
    Unknown,
    /// It certainly took no effect.
    Aborted,
}
