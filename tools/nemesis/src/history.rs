//! Records the history of client operations in real-time order.

use std::sync::atomic::{AtomicU32, Ordering};
use std::sync::{Mutex, PoisonError};
use std::time::Instant;

use quorate_history::{History, ObjectType, Operation, OperationCall, Value};

/// One client operation in the history.
#[derive(Clone, Debug)]
pub(crate) struct RecordedOp {
    pub(crate) client: u32,
    pub(crate) key: String,
    pub(crate) call: OperationCall,
    /// The logical times of the invocation and the response. Without a response the outcome is
    /// indeterminate.
    pub(crate) invoked: u32,
    pub(crate) returned: Option<u32>,
    /// The etcd store revision in the response to this operation, or 0 if there was no response.
    pub(crate) revision: i64,
    /// True if the response shows that the operation modified the store, and so created the
    /// revision in that response.
    pub(crate) wrote: bool,
    pub(crate) ended: Instant,
}

/// The history of all clients, with its logical clock.
#[derive(Debug, Default)]
pub(crate) struct HistoryRecorder {
    clock: AtomicU32,
    done: Mutex<Vec<RecordedOp>>,
    refused: AtomicU32,
}

impl HistoryRecorder {
    /// Returns the next logical timestamp.
    pub(crate) fn now(&self) -> u32 {
        self.clock.fetch_add(1, Ordering::SeqCst)
    }

    /// Adds an operation to the history.
    pub(crate) fn record(&self, done: RecordedOp) {
        self.done.lock().unwrap_or_else(PoisonError::into_inner).push(done);
    }

    /// Counts an operation that definitely had no effect.
    pub(crate) fn count_refused(&self) {
        self.refused.fetch_add(1, Ordering::Relaxed);
    }

    /// Returns all operations so far, in invocation order.
    pub(crate) fn all(&self) -> Vec<RecordedOp> {
        let mut all = self.done.lock().unwrap_or_else(PoisonError::into_inner).clone();
        all.sort_unstable_by_key(|one| one.invoked);
        all
    }

    /// Returns the number of client operations that failed and definitely had no effect.
    pub(crate) fn refused(&self) -> u32 {
        self.refused.load(Ordering::Relaxed)
    }
}

/// Converts a key's value to a history value for the linearizability checker: a string, or nil if
/// the key is absent.
pub(crate) fn history_value(value: Option<&str>) -> Value {
    value.map_or(Value::Nil, |value| Value::Text(value.into()))
}

/// Builds the history for the linearizability checker, omitting unanswered reads.
pub(crate) fn history(all: &[RecordedOp]) -> History {
    let informative = all.iter().filter(|one| one.call != OperationCall::read(None));
    let operations = informative.map(|one| Operation {
        process: Value::Symbol(format!("c{}", one.client)),
        key: Some(Value::Text(one.key.clone())),
        call: one.call.clone(),
        invoked: one.invoked,
        returned: one.returned,
        line: one.invoked.saturating_add(1),
    });
    History { object: ObjectType::Cas, operations: operations.collect(), failed: Vec::new() }
}

/// Returns the longest time in seconds between `from` and `until` without an acknowledged write.
pub(crate) fn longest_write_gap(all: &[RecordedOp], from: Instant, until: Instant) -> f64 {
    let written = all.iter().filter(|one| one.wrote && one.returned.is_some());
    let mut times: Vec<Instant> = written.map(|one| one.ended).collect();
    times.extend([from, until]);
    times.retain(|at| (from..=until).contains(at));
    times.sort_unstable();
    let gaps = times.windows(2).map(|two| (two[1] - two[0]).as_secs_f64());
    gaps.fold(0.0, f64::max)
}
