//! Pairs invocations with their completions, which turns events into operations.

use std::mem::discriminant;

use rustc_hash::{FxHashMap, FxHashSet};

use crate::abbreviate::format_value;
use crate::event::{EventType, HistoryError, HistoryEvent};
use crate::history::{History, Operation, OperationCall};
use crate::parse::{has_no_argument, is_plain_write};
use crate::transactions::{has_steps, steps_in};
use crate::value::Value;
use crate::workloads::is_kafka;

/// Pairs each completion with the pending invocation of its process.
#[derive(Default)]
pub(crate) struct Pairing {
    pending: FxHashMap<Value, Operation>,
    /// The processes that had an `info`. Jepsen may log that twice.
    crashed: FxHashSet<Value>,
    events: u32,
    /// Whether a completion has named a key that its invocation lacks.
    has_late_keys: bool,
    /// The first line of an operation that has no key, and may have taken effect.
    first_without_key: Option<u32>,
    /// Whether an `info` had results, which nothing relies on.
    pub(crate) has_partial_results: bool,
}

impl Pairing {
    /// Takes the next event. If that ends an operation, returns it and whether it has failed.
    pub(crate) fn add(
        &mut self,
        event: HistoryEvent,
    ) -> Result<Option<(Operation, bool)>, HistoryError> {
        let HistoryEvent { process, kind, name, key, value, line } = event;
        let (position, refuse) =
            (self.events, |message: String| Err(HistoryError::new(line, message)));
        self.events += 1;
        let mut one = match (self.pending.remove(&process), kind) {
            (None, EventType::Invoke) => {
                let own = if process == Value::Nil {
                    Value::Symbol(format!("?{}", position / 2))
                } else {
                    process.clone()
                };
                let call = OperationCall::new(name, value);
                self.pending.insert(
                    process,
                    Operation { process: own, key, call, invoked: position, returned: None, line },
                );
                return Ok(None);
            }
            (None, EventType::Info) if self.crashed.contains(&process) => return Ok(None),
            (None, _) => {
                return refuse(format!("process {process} has a completion but no invocation"));
            }
            (Some(_), EventType::Invoke) if process == Value::Nil => {
                return refuse(
                    "operations overlap, so each event needs a field process: add it, \
                    or name yours with --map NAME=process"
                        .into(),
                );
            }
            (Some(Operation { line, .. }), EventType::Invoke) => {
                return refuse(format!(
                    "process {process} invokes an operation while that of line {line} is pending; \
                        if its outcome is unknown, write an info event and continue as a new \
                            process"
                ));
            }
            (Some(one), _) => one,
        };
        self.take_key(&mut one, key.as_ref(), kind);
        if name.trim_start_matches("final-") != one.call.name.trim_start_matches("final-")
            || key.is_some() && key != one.key
        {
            let key = key.map(|key| format!(" on key {key}")).unwrap_or_default();
            return refuse(format!(
                "process {process} completes {name}{key}, but invoked {} in line {}",
                one.call, one.line
            ));
        } else if name.starts_with("final-") {
            one.call.name = name;
        }
        match kind {
            EventType::Ok => (one.returned, one.call.output) = (Some(position), Some(value)),
            EventType::Info => {
                if value != Value::Nil && value != one.call.input {
                    if has_other_argument(&one, &value) {
                        return refuse(format!(
                            "this has {}, but line {} has {}: an invocation must list all that \
                            the operation may do",
                            format_value(&value),
                            one.line,
                            format_value(&one.call.input)
                        ));
                    }
                    self.has_partial_results = true;
                }
                self.crashed.insert(process);
            }
            _ => {}
        }
        Ok(Some((one, kind == EventType::Fail)))
    }

    /// Gives an operation the key of its completion, if its invocation has none.
    fn take_key(&mut self, one: &mut Operation, key: Option<&Value>, kind: EventType) {
        if one.key.is_none() && key.is_some() {
            (one.key, self.has_late_keys) = (key.cloned(), true);
        } else if one.key.is_none() && kind != EventType::Fail {
            self.first_without_key.get_or_insert(one.line);
        }
    }

    /// Adds the operations that never ended, and puts all in the order of their invocations.
    pub(crate) fn finish(self, history: &mut History) -> Result<(), HistoryError> {
        let open = self.pending.values().filter(|one| one.key.is_none()).map(|one| one.line);
        if let Some(line) = open.chain(self.first_without_key).min().filter(|_| self.has_late_keys)
        {
            let message = "unlike others, this operation has no key: add it to each invocation";
            return Err(HistoryError::new(line, message));
        }
        history.operations.extend(self.pending.into_values());
        history.operations.sort_by_cached_key(|one| one.invoked);
        history.failed.sort_by_cached_key(|one| one.invoked);
        Ok(())
    }
}

/// Returns true if the value of an `info`, which differs from the argument of its invocation, is
/// not just a part of the result.
fn has_other_argument(one: &Operation, reported: &Value) -> bool {
    let OperationCall { name, input, .. } = &one.call;
    if has_steps(input) || is_kafka(one) || has_steps(reported) && !has_no_argument(name) {
        let Some((key, steps)) = steps_in(reported) else { return false };
        let (invoked_key, invoked) = steps_in(input).unwrap_or_default();
        let mut invoked = invoked.iter();
        return key != invoked_key
            || !steps.iter().all(|step| invoked.any(|asked| is_same_step(asked, step)));
    }
    is_plain_write(name)
        || matches!(&**name, "cas" | "add" | "remove")
            && discriminant(input) == discriminant(reported)
}

/// Returns true if a reported step is the invoked one, perhaps with its result.
fn is_same_step(invoked: &Value, reported: &Value) -> bool {
    let (Some([name, asked @ ..]), Some([same, told @ ..])) =
        (invoked.as_list(), reported.as_list())
    else {
        return false;
    };
    name == same
        && match (name.as_name(), asked, told) {
            _ if asked == told => true,
            (Some("poll"), ..) => true,
            (Some("r" | "read"), ..) => asked.first() == told.first(),
            (Some("send"), [key, message], [same_key, Value::List(with_offset)]) => {
                key == same_key && with_offset.last() == Some(message)
            }
            _ => false,
        }
}

/// Returns the operations of events, with their names and values as they were written.
pub(crate) fn pair_events(events: Vec<HistoryEvent>) -> Result<History, HistoryError> {
    let (mut pairing, mut history) = (Pairing::default(), History::EMPTY);
    for event in events {
        if let Some((operation, has_failed)) = pairing.add(event)? {
            history.push(operation, has_failed);
        }
    }
    pairing.finish(&mut history)?;
    Ok(history)
}
