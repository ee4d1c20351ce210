//! Checks histories of concurrent operations for linearizability (Herlihy and Wing, TOPLAS 1990),
//! sequential consistency and transactional isolation.
//!
//! A history is parsed from text and checked key by key ([`check_linearizability`]). If all written
//! values are unique, the zone algorithm of Gibbons and Korach decides in O(n log n) time.
//! Otherwise a search, which can be bounded in time and memory, looks for a linearization. If there
//! is none, the violation is shrunk to a minimal set of operations, which [`draw_timeline`]
//! renders. Sequential consistency of registers is checked as transactions of one step.
//!
//! [`transactions`] checks multi-key transactions for serializability and weaker isolation levels.
//! [`workloads`] checks workloads that have invariants. [`HistoryQuery`] selects the checker that
//! fits a history. A history passes only after an independent verifier has replayed the order that
//! was found.
//!
//! ```
//! use quorate_history::{HistoryQuery, Outcome, Violation};
//!
//! let text = "0 :invoke :write 1\n0 :ok :write 1\n1 :invoke :read nil\n1 :ok :read nil\n";
//! let query = HistoryQuery::default();
//! let answer = query.check(&query.read(text.as_bytes())?)?;
//! let Outcome::Violated(Violation::Operations(witness, _)) = answer.outcome else { panic!() };
//! assert_eq!(witness.operations, [0, 1]);
//! # Ok::<(), quorate_history::ReadError>(())
//! ```

#![forbid(unsafe_code)]

mod abbreviate;
mod answer;
mod certificate;
mod check;
mod conditional_put;
mod consistency_model;
mod event;
mod history;
mod infer_object;
mod limits;
mod linearizability;
mod model;
mod models;
mod normalise;
mod object_type;
mod pairing;
mod parse;
mod query;
mod quick_xplain;
mod recording;
mod remedies;
mod search;
mod sequential;
mod subhistory;
mod timeline;
mod token_lists;
pub mod transactions;
mod vacuity_and_coverage;
mod value;
mod value_shapes;
mod verify;
mod violation_explanation;
mod witness;
pub mod workloads;

pub use abbreviate::abbreviate;
pub use answer::{Answer, InconclusiveReason, Outcome, Proof, Violation, WeakerLevels};
pub use certificate::{Certificate, CertificateHeader};
pub use consistency_model::{ConsistencyModel, OperationConsistency};
pub use event::{EventType, HistoryError, HistoryEvent, OperationName, ReadError};
pub use history::{History, Operation, OperationCall, REFUSED_CAS};
pub use limits::{Limits, StopReason};
pub use linearizability::{
    ConsistencyCheckResult, Verdict, ViolationWitness, WitnessMinimality, WitnessOrder,
    check_linearizability, check_with_model,
};
pub use model::Model;
pub use object_type::{InitialValue, ObjectType};
pub use parse::{FieldMap, HistoryFormat, ParsedEvents, Source, parse_events};
pub use query::HistoryQuery;
pub use recording::{Content, Recording};
pub use search::{
    LinearizationFailurePoint, LinearizationOutcome, RealTimeInterval, SequentialSpecification,
    search,
};
pub use timeline::draw_timeline;
pub use vacuity_and_coverage::OperationCounts;
pub use value::Value;
