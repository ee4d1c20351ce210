//! Builds transactions from operations whose values are steps: `[[:r 12 nil] [:append 4 2]]`.

use std::borrow::Cow;

use super::{TransactionOutcome, Transactions, TransactionsBuilder};
use crate::event::HistoryError;
use crate::history::{History, Operation};
use crate::object_type::ObjectType;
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
        builder.add_all(history)?;
        builder.finish(history.object == ObjectType::Lists)
    }
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Kind {
    Read,
    Write,
    Append,
}

/// Returns the steps of a value, and the key of `jepsen.independent` if one comes before them.
pub(crate) fn steps_in(value: &Value) -> Option<(Option<&Value>, &[Value])> {
    Some(match value.as_list()? {
        [key, Value::List(steps)] if key.as_list().is_none() => (Some(key), steps),
        steps => (None, steps),
    })
}

fn step(step: &Value) -> Option<(Kind, &Value, Option<&Value>)> {
    let [name, key, rest @ ..] = step.as_list()? else { return None };
    let kind = match (name.as_name()?, rest) {
        ("r" | "read", [] | [_]) => Kind::Read,
        ("w" | "write", [_]) => Kind::Write,
        ("append", [_]) => Kind::Append,
        _ => return None,
    };
    Some((kind, key, rest.first()))
}

/// Returns true if a value begins with the step of a transaction.
pub(crate) fn has_steps(value: &Value) -> bool {
    steps_in(value).and_then(|(_, steps)| step(steps.first()?)).is_some()
}

impl TransactionsBuilder {
    pub(crate) fn add_all(&mut self, history: &History) -> Result<(), HistoryError> {
        history.operations.iter().try_for_each(|one| self.add(one, false))?;
        history.failed.iter().try_for_each(|one| self.add(one, true))
    }

    /// Adds an operation. What it has read is taken from its completion.
    pub(crate) fn add(&mut self, one: &Operation, has_failed: bool) -> Result<(), HistoryError> {
        let outcome = match one.returned {
            _ if has_failed => TransactionOutcome::Aborted,
            Some(_) => TransactionOutcome::Committed,
            None => TransactionOutcome::Indeterminate,
        };
        let process = if one.has_process() { &one.process } else { &Value::Nil };
        self.begin(process, outcome, (one.invoked, one.returned), one.line);
        self.add_steps(one).map_err(|message| HistoryError::new(one.line, message))
    }

    fn add_steps(&mut self, Operation { call, key, .. }: &Operation) -> Result<(), String> {
        let differs = || "the steps of the completion differ from the invocation".to_owned();
        let output = call.output.as_ref().filter(|output| **output != Value::Nil);
        // A read of all keys cannot list them beforehand.
        let reads_all = call.is_read()
            && (call.input == Value::Nil || matches!(call.input.as_list(), Some([_, Value::Nil])));
        let Some(input) = (if reads_all { output } else { Some(&call.input) }) else {
            return Ok(());
        };
        let (outer, invoked) = steps_in(input).ok_or_else(|| {
            format!(
                "the invocation of a transaction must list its steps, as [[:r 1 nil] [:w 2 \
                5]], and not be {input}"
            )
        })?;
        let fits = |it: &(_, &[Value])| it.0 == outer && it.1.len() == invoked.len();
        let completed =
            output.map(|value| steps_in(value).filter(fits).ok_or_else(differs)).transpose()?;
        for (at, whole) in invoked.iter().enumerate() {
            let (kind, inner, mut value) = step(whole).ok_or_else(|| {
                format!(
                    "a step is [:r key nil], [:w key value] or [:append key value], not {whole}"
                )
            })?;
            // In an invocation, nil is a placeholder for the value to be read.
            value = value.filter(|value| kind != Kind::Read || **value != Value::Nil);
            if let Some((_, completed)) = completed {
                let is_same = |it: &(Kind, &Value, Option<&Value>)| {
                    (it.0, it.1) == (kind, inner)
                        && it.2.is_some()
                        && value.is_none_or(|_| value == it.2)
                };
                value = step(&completed[at]).filter(is_same).ok_or_else(differs)?.2;
            }
            let key = match key.as_ref().or(outer) {
                None => Cow::Borrowed(inner),
                Some(_) => Cow::Owned(Value::List(
                    key.iter().chain(outer).chain([inner]).cloned().collect(),
                )),
            };
            match (kind, value) {
                (Kind::Read, _) | (_, None) => self.read(&key, value),
                (_, Some(value)) => self.write(&key, value, kind == Kind::Append),
            }
        }
        Ok(())
    }
}
