//! The outcomes of client requests, and the verdict on a run.

use std::fmt;

use serde::{Deserialize, Serialize};
use serde_json::Value as Json;

/// The outcome of a request.
#[derive(Clone, PartialEq, Debug)]
pub(crate) enum RequestOutcome {
    /// The request succeeded, with this reply body.
    Ok(Json),
    /// The request definitely had no effect; holds Maelstrom's error code.
    Failed(u64),
    /// The request may or may not have taken effect (Jepsen's `info`).
    Unknown,
}

/// Maelstrom's definite error codes, which guarantee that a request had no effect.
const DEFINITE_ERRORS: [u64; 9] = [1, 10, 11, 12, 14, 20, 21, 22, 30];

/// Maelstrom's error code `not-supported`.
pub(crate) const NOT_SUPPORTED: u64 = 10;

/// Maelstrom's error code `key-does-not-exist`.
pub(crate) const KEY_DOES_NOT_EXIST: u64 = 20;

/// Maelstrom's error code `precondition-failed`: a compare-and-set found another value.
pub(crate) const PRECONDITION_FAILED: u64 = 22;

impl RequestOutcome {
    /// Returns whether the request was executed, even if it found no key or another value.
    pub(crate) fn is_served(&self) -> bool {
        matches!(self, Self::Ok(_) | Self::Failed(KEY_DOES_NOT_EXIST | PRECONDITION_FAILED))
    }

    /// As in Maelstrom, an error may have any fields, and is indefinite unless its code is known.
    pub(crate) fn from_reply(body: Json) -> Self {
        let code = body["code"].as_u64().unwrap_or_default();
        match body["type"].as_str() {
            Some("error") if DEFINITE_ERRORS.contains(&code) => Self::Failed(code),
            Some("error") => Self::Unknown,
            _ => Self::Ok(body),
        }
    }
}

/// A client request with its outcome.
#[derive(Clone, Debug)]
pub(crate) struct CompletedRequest {
    pub(crate) node: usize,
    pub(crate) body: Json,
    pub(crate) outcome: RequestOutcome,
    /// True if this is a final read or poll, made after all faults had ended.
    pub(crate) is_final: bool,
}

impl CompletedRequest {
    /// Returns the reply body, if the request succeeded.
    pub(crate) fn reply(&self) -> Option<&Json> {
        if let RequestOutcome::Ok(body) = &self.outcome { Some(body) } else { None }
    }
}

/// The verdict on the client history of a run.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Verdict {
    /// Verdict: the nodes' replies satisfy the workload's specification.
    Holds,
    /// The replies violate the workload's specification.
    Violated(WorkloadViolation),
    /// Verdict: the run neither confirms nor violates the workload's specification. Holds the
    /// reason.
    Inconclusive(String),
}

/// A violation of a workload's specification, with its evidence.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct WorkloadViolation {
    /// A one-sentence description of the violation.
    pub message: String,
    /// A text diagram of the operations that show the violation; empty if the message suffices.
    pub diagram: String,
    /// The sequence numbers of the client requests involved in the violation, as far as they are
    /// known.
    pub suspects: Vec<usize>,
}

impl WorkloadViolation {
    pub(crate) fn new(message: String) -> Self {
        Self { message, diagram: String::new(), suspects: Vec::new() }
    }
}

impl fmt::Display for WorkloadViolation {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.write_str(&self.message)
    }
}
