//! Builds transactions from events whose values are lists of steps: `[[:r 12 nil] [:append 4 2]]`.

use std::io::Read;

use rustc_hash::FxHashMap;

use super::{TransactionOutcome, Transactions, TransactionsBuilder};
use crate::event::{EventType, HistoryError, HistoryEvent};
use crate::history::History;
use crate::object_type::ObjectType;
use crate::parse::{self, HistoryFormat, StreamParseError};
use crate::value::Value;

impl Transactions {
    /// Extracts the transactions of a history. A step is a list of its kind (`r`, `w` or `append`),
    /// its key and its value.
    ///
    /// # Errors
    ///
    /// Fails if an operation is not a transaction, if a completion does not match its invocation,
    /// or if lists and registers are mixed.
    pub fn of(history: &History) -> Result<Self, HistoryError> {
        let mut builder = TransactionsBuilder::default();
        let failed = history.failed.iter().map(|one| (one, TransactionOutcome::Aborted));
        let others = history.operations.iter().map(|one| {
            (
                one,
                if one.returned.is_some() {
                    TransactionOutcome::Committed
                } else {
                    TransactionOutcome::Indeterminate
                },
            )
        });
        for (one, outcome) in others.chain(failed) {
            let process = if one.has_process() { &one.process } else { &Value::Nil };
            builder.begin(process, outcome, (one.invoked, one.returned), one.line);
            add_steps(&mut builder, &one.call.input, one.call.output.as_ref())
                .map_err(|message| HistoryError { line: one.line, column: None, message })?;
        }
        builder.finish(history.object == ObjectType::Lists)
    }

    /// Parses transactions from a stream without keeping the text or its events in memory. Returns
    /// them with the parser's warnings. `has_lists` is as for [`Transactions::new`].
    ///
    /// # Errors
    ///
    /// Fails if the transactions need more than `bytes_max` bytes, or unless the input is EDN or
    /// JSON events in real-time order with plain lists of steps.
    /// [`parse_events`](crate::parse_events) accepts every format and gives better error messages.
    pub fn stream(
        text: impl Read,
        format: Option<HistoryFormat>,
        has_lists: bool,
        bytes_max: usize,
    ) -> Result<(Self, Vec<String>), StreamParseError> {
        let mut stream = StreamingTransactionBuilder::default();
        let notes = parse::stream(text, format, |event| {
            stream.add(event)?;
            if stream.builder.bytes() > bytes_max {
                Err(StreamParseError::TooLarge)
            } else {
                Ok(())
            }
        })?;
        let mut open: Vec<(u32, HistoryEvent)> =
            stream.open.drain().map(|(_, open)| open).collect();
        open.sort_unstable_by_key(|(invoked, _)| *invoked);
        open.into_iter().try_for_each(|open| stream.close(open, None))?;
        let all = stream.builder.finish(has_lists).map_err(StreamParseError::Malformed)?;
        if all.accesses.is_empty() { Err(StreamParseError::Unsupported) } else { Ok((all, notes)) }
    }
}

/// Pairs invocations with completions as events arrive, and stores the resulting transactions.
#[derive(Default)]
struct StreamingTransactionBuilder {
    builder: TransactionsBuilder,
    /// The pending invocation of each process, with its event index.
    open: FxHashMap<Value, (u32, HistoryEvent)>,
    position: u32,
}

impl StreamingTransactionBuilder {
    fn add(&mut self, event: HistoryEvent) -> Result<(), StreamParseError> {
        let position = self.position;
        self.position += 1;
        if event.kind == EventType::Invoke {
            let is_step = |step_value: &Value| step_value.as_list().is_some();
            let is_plain = event.value.as_list().is_some_and(|all| all.iter().all(is_step));
            let is_new = self.open.insert(event.process.clone(), (position, event)).is_none();
            return if is_plain && is_new { Ok(()) } else { Err(StreamParseError::Unsupported) };
        }
        match self.open.remove(&event.process) {
            Some(open) if event.name.is_none() || event.name == open.1.name => {
                self.close(open, Some((position, &event)))
            }
            None if event.kind == EventType::Info => Ok(()),
            _ => Err(StreamParseError::Unsupported),
        }
    }

    fn close(
        &mut self,
        (invoked, invocation): (u32, HistoryEvent),
        completion: Option<(u32, &HistoryEvent)>,
    ) -> Result<(), StreamParseError> {
        let outcome = match completion.map(|(_, completion)| completion.kind) {
            Some(EventType::Ok) => TransactionOutcome::Committed,
            Some(EventType::Fail) => TransactionOutcome::Aborted,
            _ => TransactionOutcome::Indeterminate,
        };
        let (returned, completion) =
            completion.filter(|_| outcome == TransactionOutcome::Committed).unzip();
        self.builder.begin(&invocation.process, outcome, (invoked, returned), invocation.line);
        add_steps(
            &mut self.builder,
            &invocation.value,
            completion.map(|completion| &completion.value),
        )
        .map_err(|message| {
            StreamParseError::Malformed(HistoryError {
                line: invocation.line,
                column: None,
                message,
            })
        })
    }
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum TransactionStepKind {
    Read,
    Write,
    Append,
}

/// Adds the steps of a transaction, taking the values read from its completion, if any.
fn add_steps(
    builder: &mut TransactionsBuilder,
    invocation: &Value,
    completion: Option<&Value>,
) -> Result<(), String> {
    let differs = || Err("the steps of the completion differ from the invocation".into());
    let invocation = steps(invocation)?;
    let completed_steps =
        completion.filter(|completion| **completion != Value::Nil).map(steps).transpose()?;
    if completed_steps.is_some_and(|completed_steps| completed_steps.len() != invocation.len()) {
        return differs();
    }
    for (at, step_value) in invocation.iter().enumerate() {
        let (kind, key, mut value) = step(step_value)?;
        // In an invocation, nil is a placeholder for the value to be read.
        value = value.filter(|value| kind != TransactionStepKind::Read || **value != Value::Nil);
        if let Some(completed_steps) = completed_steps {
            let completion = step(&completed_steps[at])?;
            if (completion.0, completion.1) != (kind, key)
                || value.is_some_and(|_| value != completion.2)
            {
                return differs();
            }
            value = completion.2;
        }
        match (kind, value) {
            (TransactionStepKind::Read, _) | (_, None) => builder.read(key, value),
            (_, Some(value)) => builder.write(key, value, kind == TransactionStepKind::Append),
        }
    }
    Ok(())
}

fn steps(value: &Value) -> Result<&[Value], String> {
    match value.as_list() {
        // A single step need not be wrapped in a list.
        Some([first, ..]) if first.as_name().is_some() => Ok(std::slice::from_ref(value)),
        Some(steps) => Ok(steps),
        None => Err(format!("a transaction is a list of steps, as [[:r 1 nil]], not {value}")),
    }
}

fn step(step_value: &Value) -> Result<(TransactionStepKind, &Value, Option<&Value>), String> {
    if let Some([name, key, rest @ ..]) = step_value.as_list() {
        match (name.as_name(), rest) {
            (Some("r" | "read" | "get"), [] | [_]) => {
                return Ok((TransactionStepKind::Read, key, rest.first()));
            }
            (Some("w" | "write" | "put"), [value]) => {
                return Ok((TransactionStepKind::Write, key, Some(value)));
            }
            (Some("append" | "a"), [value]) => {
                return Ok((TransactionStepKind::Append, key, Some(value)));
            }
            _ => {}
        }
    }
    Err(format!("a step is [:r key nil], [:w key value] or [:append key value], not {step_value}"))
}
