//! The answers of nodes, and verdicts on them.

use std::fmt;

use serde_json::Value as Json;

/// The outcome of a request.
#[derive(Clone, PartialEq, Debug)]
pub(crate) enum Answer {
    /// The body of the answer.
    Ok(Json),
    /// It certainly did not happen.
    Failed(u64),
    /// Nobody knows.
    Unknown,
}

/// The errors after which a request certainly did not happen.
const DEFINITE: [u64; 9] = [1, 10, 11, 12, 14, 20, 21, 22, 30];

/// The error that says that there is no such key.
pub(crate) const NO_KEY: u64 = 20;

/// The error that says that a compare-and-set found another value.
pub(crate) const OTHER_VALUE: u64 = 22;

impl Answer {
    /// True if the request was carried out, whatever it found.
    pub(crate) fn is_served(&self) -> bool {
        matches!(self, Self::Ok(_) | Self::Failed(NO_KEY | OTHER_VALUE))
    }

    pub(crate) fn of(body: Json) -> Self {
        let code = body["code"].as_u64().unwrap_or_default();
        match body["type"].as_str() {
            Some("error") if DEFINITE.contains(&code) => Self::Failed(code),
            Some("error") => Self::Unknown,
            _ => Self::Ok(body),
        }
    }
}

/// A request with its answer.
#[derive(Clone, Debug)]
pub(crate) struct Asked {
    pub(crate) node: usize,
    pub(crate) body: Json,
    pub(crate) answer: Answer,
    /// True if it was read after all faults were over.
    pub(crate) is_last: bool,
}

impl Asked {
    /// The body of the answer, if the request succeeded.
    pub(crate) fn reply(&self) -> Option<&Json> {
        if let Answer::Ok(body) = &self.answer { Some(body) } else { None }
    }
}

/// The verdict on all answers of a run.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Verdict {
    /// They are right.
    Holds,
    /// They are wrong.
    Violated(Wrong),
    /// They show too little, for this reason.
    Inconclusive(String),
}

/// The reason why the answers are wrong.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Wrong {
    /// In one sentence.
    pub says: String,
    /// The operations that show it, drawn; empty if the sentence says all.
    pub drawn: String,
    /// The numbers of the requests that show it, as far as they are known.
    pub suspects: Vec<usize>,
}

impl Wrong {
    pub(crate) fn new(says: String) -> Self {
        Self { says, drawn: String::new(), suspects: Vec::new() }
    }
}

impl fmt::Display for Wrong {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.write_str(&self.says)
    }
}
