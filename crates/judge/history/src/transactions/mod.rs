//! Checks multi-key transactions against isolation levels, by dependency graphs as in Adya's thesis
//! and Elle.
//!
//! A key holds either an append-only list or a register. docs/reference/consistency-models.md
//! defines the levels. The reads reveal which version each transaction observed (`versions`), as in
//! Elle (Kingsbury and Alvaro, VLDB 2020). Each level turns this into a graph that must be acyclic
//! (`constraints`). Where the reads leave the version order open, `version_order_solver` searches
//! for one. No verdict is given before a verifier has checked its certificate.
//!
//! ```
//! use quorate_history::transactions::{IsolationLevel, Transactions, Verdict, check};
//! use quorate_history::{History, InitialValue, Limits, parse_events};
//!
//! // Write skew: each transaction reads the key that the other writes, and misses the write.
//! let text = "0 :invoke :txn [[:r x nil] [:w y 1]]\n1 :invoke :txn [[:r y nil] [:w x 1]]\n\
//!             0 :ok :txn [[:r x nil] [:w y 1]]\n1 :ok :txn [[:r y nil] [:w x 1]]\n";
//! let all = Transactions::of(&History::new(parse_events(text, None)?, None)?)?;
//! let verdict = |level| check(&all, level, &InitialValue::Default, Limits::NONE);
//! let Verdict::Violated(anomaly) = verdict(IsolationLevel::SERIALIZABLE) else { panic!() };
//! assert_eq!(anomaly.name, "G2-item");
//! assert!(matches!(verdict(IsolationLevel::SNAPSHOT_ISOLATION), Verdict::Holds(_)));
//! # Ok::<(), quorate_history::HistoryError>(())
//! ```

mod anomaly;
mod check;
mod constraints;
mod dependency_graph;
mod from_events;
mod initial_values;
mod isolation_level;
mod lost_append;
mod precedence_graph;
mod ranking;
mod strict_serializability;
mod table;
mod verify;
mod version_order_solver;
mod versions;
mod visibility;

use std::fmt::{self, Display};

use crate::value::Value;

pub use anomaly::{Anomaly, DependencyEdge};
pub use check::{Verdict, check, verify_certificate};
pub use dependency_graph::DependencyKind;
pub(crate) use from_events::{has_steps, steps_in};
pub use isolation_level::{Isolation, IsolationLevel, Precedence};
pub use ranking::{Ranking, strongest};
pub use table::Transactions;
pub(crate) use table::{InternedMicroOp, NONE, TransactionsBuilder};

/// Evidence that a history satisfies an isolation level: a commit order and the snapshot of each
/// read.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct IsolationCertificate {
    /// The history indices of the transactions that took effect, in commit order.
    pub order: Vec<u32>,
    /// The prefix of the commit order that each transaction, or each of its reads, reads from.
    pub snapshots: VisibleCommits,
}

/// The snapshots in an [`IsolationCertificate`]. Snapshot k is the state after the first k commits.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum VisibleCommits {
    /// Each transaction sees all commits before its own.
    Latest,
    /// For each transaction, by its position in the history, the number of commits that its
    /// snapshot includes.
    Transactions(Vec<u32>),
    /// For each read or write of each transaction, indexed as in [`Transactions::steps`], the
    /// number of commits that its snapshot includes.
    Steps(Vec<u32>),
}

/// A transaction: a sequence of reads and writes that a client invokes as one atomic operation.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Transaction {
    /// The invoking process, or nil if the transaction belongs to no session.
    pub process: Value,
    /// The reads and writes of the transaction, in program order.
    pub steps: Vec<TransactionStep>,
    /// The index of the invocation among the events of the history.
    pub invoked: u32,
    /// The event index of the completion, if the transaction is known to have committed.
    pub returned: Option<u32>,
    /// Whether the transaction committed, aborted or is indeterminate.
    pub outcome: TransactionOutcome,
    /// The 1-based number of the input line that records the transaction's invocation.
    pub line: u32,
}

/// One read, write or append within a transaction (a micro-operation in Elle).
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum TransactionStep {
    /// A read of a register or of a whole list.
    Read {
        /// The key that this step of the transaction reads.
        key: Value,
        /// The value that the transaction's read returned, or `None` if it is unknown.
        value: Option<Value>,
    },
    /// A write of a register.
    Write {
        /// The key of the register that this step of the transaction writes.
        key: Value,
        /// The value that the transaction writes to the register.
        value: Value,
    },
    /// An append to a list.
    Append {
        /// The key of the list to which the transaction appends.
        key: Value,
        /// The element that the transaction appends to the list.
        value: Value,
    },
}

impl Display for TransactionStep {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Read { key, value: Some(value) } => write!(out, "read {key}: {value}"),
            Self::Read { key, value: None } => write!(out, "read {key}"),
            Self::Write { key, value } => write!(out, "write {key}: {value}"),
            Self::Append { key, value } => write!(out, "append {key}: {value}"),
        }
    }
}

/// The outcome of a transaction, as its client saw it.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum TransactionOutcome {
    /// The transaction committed.
    Committed,
    /// The client did not learn the outcome. The transaction counts as committed if a committed one
    /// read its writes.
    Indeterminate,
    /// The transaction certainly had no effect.
    Aborted,
}
