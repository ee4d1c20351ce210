//! The history of the clients' invocations and responses.

use std::collections::BTreeSet;

use quorate_history::{History, ObjectType, Operation, OperationCall, Value};

/// A change of a key that was acknowledged to a client.
#[derive(Clone, Debug)]
pub(crate) struct AcknowledgedWrite {
    pub(crate) revision: i64,
    pub(crate) key: String,
    /// The value that the acknowledged write gave the key; `None` for a deletion.
    pub(crate) value: Option<i64>,
}

/// The operations of all clients, and the revisions that they observed.
#[derive(Default)]
pub(crate) struct ClientHistory {
    operations: Vec<Operation>,
    /// The logical time of the latest invocation or response in the history.
    position: u32,
    /// The highest revision returned to any client.
    pub(crate) revision: i64,
    pub(crate) changes: Vec<AcknowledgedWrite>,
    revisions: BTreeSet<i64>,
    /// The values that clients tried to write.
    pub(crate) values: BTreeSet<i64>,
    /// For each of those values, the time from its invocation to its client's deadline.
    pub(crate) times: std::collections::BTreeMap<i64, std::ops::Range<u64>>,
}

/// Converts a key's value to the linearizability checker's type, with nil for an absent key.
pub(crate) fn history_value(value: Option<i64>) -> Value {
    value.map_or(Value::Nil, Value::Int)
}

impl ClientHistory {
    /// Records a client's invocation and returns its index in the history. If the operation never
    /// completes, it is checked as `call`.
    pub(crate) fn invoke(&mut self, client: usize, key: &str, call: OperationCall) -> usize {
        self.position += 1;
        self.operations.push(Operation {
            process: Value::Int(client as i64),
            key: Some(Value::Text(key.into())),
            call,
            invoked: self.position,
            returned: None,
            line: self.operations.len() as u32 + 1,
        });
        self.operations.len() - 1
    }

    /// Records a response at `revision`, which must not be below `floor`, the highest revision
    /// returned before the invocation.
    pub(crate) fn complete(
        &mut self,
        at: usize,
        call: OperationCall,
        (floor, revision): (i64, i64),
    ) -> Result<(), String> {
        self.position += 1;
        let operation = &mut self.operations[at];
        (operation.call, operation.returned) = (call, Some(self.position));
        if revision < floor {
            return Err(format!(
                "{} is answered at revision {revision}, and somebody was told {floor} before it \
                 was asked for",
                operation.call
            ));
        }
        self.revision = self.revision.max(revision);
        Ok(())
    }

    /// Records an acknowledged write, whose revision must be unique and above `floor`.
    pub(crate) fn record_write(
        &mut self,
        floor: i64,
        change: AcknowledgedWrite,
    ) -> Result<(), String> {
        if change.revision <= floor || !self.revisions.insert(change.revision) {
            return Err(format!("{change:?} is at a revision that was taken; {floor} was known"));
        }
        self.changes.push(change);
        Ok(())
    }

    /// Returns the history for the linearizability checker.
    pub(crate) fn history(self) -> History {
        History { object: ObjectType::Kv, operations: self.operations, failed: Vec::new() }
    }
}
