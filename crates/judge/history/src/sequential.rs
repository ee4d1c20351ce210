//! Reduces sequential consistency of registers to strong session serializability: each read or
//! write becomes a transaction of one step.

use crate::event::HistoryError;
use crate::history::History;
use crate::linearizability::WitnessOrder;
use crate::object_type::{InitialValue, ObjectType};
use crate::transactions::TransactionOutcome::{Aborted, Committed, Indeterminate};
use crate::transactions::{Transactions, TransactionsBuilder};
use crate::value::Value;
use crate::verify::verify_sequential_order;

/// Returns the value that stands for `value`. In a key-value store, the empty string is nil.
fn canonical(object: ObjectType, value: &Value) -> &Value {
    match value {
        Value::Text(text) if object == ObjectType::Kv && text.is_empty() => &Value::Nil,
        _ => value,
    }
}

/// Returns one transaction for each operation, and the initial value in their terms. Fails unless
/// all read or write registers.
pub(crate) fn transactions(
    history: &History,
    initial: &InitialValue,
) -> Result<(Transactions, InitialValue), HistoryError> {
    let object = history.object;
    let is_register = matches!(object, ObjectType::Register | ObjectType::Cas | ObjectType::Kv);
    let only_key = Value::Symbol("(register)".into());
    let mut builder = TransactionsBuilder::of_registers();
    let possible = history
        .operations
        .iter()
        .map(|one| (one, if one.returned.is_some() { Committed } else { Indeterminate }));
    let failed_writes = history.failed.iter().filter(|one| one.call.name == "write");
    for (one, outcome) in possible.chain(failed_writes.map(|one| (one, Aborted))) {
        builder.begin(&one.process, outcome, (one.invoked, one.returned), one.line);
        let (key, call) = (one.key.as_ref().unwrap_or(&only_key), &one.call);
        match &*call.name {
            "read" if is_register => {
                builder.read(key, call.output.as_ref().map(|value| canonical(object, value)))
            }
            "write" if is_register => builder.write(key, canonical(object, &call.input), false),
            name => {
                let message = format!(
                    "sequential consistency is checked for reads and writes of registers, not for \
                     {name} of the model {}: leave out --consistency to check linearizability",
                    object.name()
                );
                return Err(HistoryError { line: one.line, column: None, message });
            }
        }
    }
    let initial =
        initial.known().map(|value| InitialValue::Value(canonical(object, value).clone()));
    Ok((builder.finish(false)?, initial.unwrap_or(InitialValue::Unknown)))
}

/// Turns a commit order into an order of the operations, and verifies that on the history itself.
pub(crate) fn witness_order(
    history: &History,
    initial: &InitialValue,
    all: &Transactions,
    commits: &[u32],
) -> Result<WitnessOrder, String> {
    let index = |at: &u32| {
        history.operations.binary_search_by_key(&all.invocation(*at).0, |one| one.invoked).ok()
    };
    let operations: Vec<usize> = commits.iter().filter_map(index).collect();
    let indices: Vec<usize> = (0..history.operations.len()).collect();
    verify_sequential_order(history, initial, &indices, &operations)?;
    Ok(WitnessOrder { key: None, operations })
}
