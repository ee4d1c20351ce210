//! Reads a file into single operations, or into the compact table of transactions.

use std::io::Read;

use crate::event::{HistoryError, ReadError};
use crate::history::{History, Operation, Pairing};
use crate::object_type::ObjectType;
use crate::parse::{self, Source};
use crate::query::HistoryQuery;
use crate::transactions::{Transactions, TransactionsBuilder, has_steps};
use crate::value::Value;

/// The bytes that an operation takes with the tables of its search, besides its values.
const OPERATION_BYTES: usize = 640;

/// A file that has been read.
#[derive(Clone, Debug)]
pub struct Recording {
    /// Its operations.
    pub content: Content,
    /// Its format, and what was not read.
    pub source: Source,
    /// About how many bytes its single operations take.
    pub(crate) bytes: usize,
}

/// The operations of a file.
#[derive(Clone, Debug)]
pub enum Content {
    /// Each is one call of an object.
    Operations(History),
    /// Each has several steps.
    Transactions(Transactions),
}

impl Recording {
    /// Returns the type of its object.
    #[must_use]
    pub fn object(&self) -> ObjectType {
        match &self.content {
            Content::Operations(history) => history.object,
            Content::Transactions(all) if all.has_lists() => ObjectType::Lists,
            Content::Transactions(_) => ObjectType::Registers,
        }
    }

    /// Returns the single operations that may have taken effect. Transactions have none.
    #[must_use]
    pub fn operations(&self) -> &[Operation] {
        match &self.content {
            Content::Operations(history) => &history.operations,
            Content::Transactions(_) => &[],
        }
    }
}

impl HistoryQuery {
    /// Reads a history in one pass, so it may come from a pipe.
    ///
    /// # Errors
    ///
    /// Fails if docs/history-formats.md does not define it, or it needs more than `limits.bytes`.
    pub fn read(&self, mut file: impl Read) -> Result<Recording, ReadError> {
        let (mut pairing, mut history) = (Pairing::default(), History::EMPTY);
        let (mut table, mut object, mut bytes) = (TransactionsBuilder::default(), self.object, 0);
        let source = parse::read(&mut file, self, &mut |event| {
            let Some((one, has_failed)) = pairing.add(event)? else { return Ok(()) };
            object = object.or_else(|| has_steps(&one.call.input).then_some(ObjectType::Registers));
            if object.is_some_and(ObjectType::has_transactions) {
                table.add(&one, has_failed)?;
            } else {
                bytes += OPERATION_BYTES
                    + 2 * (one.call.input.bytes()
                        + one.call.output.as_ref().map_or(0, Value::bytes));
                history.push(one, has_failed);
            }
            if bytes + table.bytes() > self.limits.bytes {
                Err(ReadError::TooLarge)
            } else {
                Ok(())
            }
        })?;
        pairing.finish(&mut history);
        let history = history.normalised(object, &source, &self.initial)?;
        if !history.object.has_transactions() {
            return Ok(Recording { content: Content::Operations(history), source, bytes });
        }
        table.add_all(&history)?;
        let all = table.finish(history.object == ObjectType::Lists)?;
        let recording = Recording { content: Content::Transactions(all), source, bytes };
        if self.object.is_some_and(|given| given != recording.object()) {
            let message = format!(
                "these are transactions on {}: leave out --model",
                recording.object().name()
            );
            return Err(HistoryError::new(1, message).into());
        }
        Ok(recording)
    }
}
