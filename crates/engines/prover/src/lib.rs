//! Decides whether any r-round algorithm solves agreement at a given size, and produces a checkable
//! certificate.
//!
//! In a full-information protocol every process sends all it knows in every round. Any
//! deterministic algorithm is therefore a function from *views* to decisions. Two views are
//! adjacent if two processes that must agree have them in one execution. An algorithm exists if and
//! only if no component of this graph contains both a view from an execution that must decide 0 and
//! one from an execution that must decide 1. This mechanises the indistinguishability argument of
//! Fischer and Lynch (1982) and of Dwork and Moses (1990).
//!
//! [`prove`] builds the graph and finds either a chain of executions from 0 to 1 or a decision for
//! every view. [`verify`] checks the result and shares no code with the search.
//!
//! ```
//! use quorate_prover::{Answer, Certificate, ProofSearchLimits, Question, RoundModel};
//! use quorate_prover::{prove, verify};
//!
//! let question = Question::new(RoundModel::Crash, 3, 1, 1);
//! let proof = prove(question, ProofSearchLimits::NONE)?;
//! let Answer::Impossible { chain } = &proof.answer else { panic!() };
//! assert_eq!(chain.len(), 7);
//! verify(&Certificate::new(question, proof.answer)).expect("it is true");
//! # Ok::<(), quorate_prover::SearchStopped>(())
//! ```

#![forbid(unsafe_code)]

mod certificate;
mod replayed_execution;
mod search;
mod verify;

pub use certificate::{
    Answer, Certificate, ChainLink, DecisionMap, Execution, Question, RoundModel, SCHEMA,
    SmallByteList, VERSION,
};
pub use replayed_execution::{FaultDescription, MessageOutcome, ReplayedExecution};
pub use search::{
    DrawableView, DrawableViewGraph, ExecutionsExamined, ProofSearchLimits, ProofSearchResult,
    ProofSearchStatistics, SearchStopped, drawable_graph, prove, prove_by,
};
pub use verify::{InvalidCertificate, VerifiedCertificateSummary, verify};
