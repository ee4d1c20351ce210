//! The entry point for any history: a query, and how it reads a file into single operations or into
//! the compact table of transactions.

use std::io::Read;

use crate::consistency_model::ConsistencyModel;
use crate::event::{HistoryError, ReadError};
use crate::history::History;
use crate::limits::Limits;
use crate::object_type::{InitialValue, ObjectType};
use crate::pairing::Pairing;
use crate::parse::{self, FieldMap, HistoryFormat, ReadOptions, Source};
use crate::recording::{Content, Recording};
use crate::transactions::{TransactionsBuilder, has_steps};
use crate::value::Value;

/// The bytes that an operation takes with the tables of its search, besides its values.
const OPERATION_BYTES: usize = 640;

/// How a history is to be read, and what it is checked against.
#[derive(Clone, Debug)]
pub struct HistoryQuery {
    /// The format of the file. Without one, its first tokens tell it.
    pub format: Option<HistoryFormat>,
    /// The other names that the file has for fields and words.
    pub map: FieldMap,
    /// The type of the object. Without one, the operations tell it.
    pub object: Option<ObjectType>,
    /// The value of the object before the first operation.
    pub initial: InitialValue,
    /// The level. Without one it is the strongest, and transactions get the weaker ones too.
    pub consistency: Option<ConsistencyModel>,
    /// The time, memory and work that may be used.
    pub limits: Limits,
}

impl Default for HistoryQuery {
    fn default() -> Self {
        let (format, map, object, initial, consistency) = Default::default();
        Self { format, map, object, initial, consistency, limits: Limits::NONE }
    }
}

impl HistoryQuery {
    /// Reads a history in one pass, so it may come from a pipe. It is in UTF-8, unless a byte order
    /// mark says UTF-16.
    ///
    /// # Errors
    ///
    /// Fails if docs/reference/history-formats.md does not define it, or a limit is reached.
    pub fn read(&self, mut file: impl Read) -> Result<Recording, ReadError> {
        let (mut pairing, mut history) = (Pairing::default(), History::EMPTY);
        let (mut table, mut object, mut bytes) = (TransactionsBuilder::default(), self.object, 0);
        let mut events = 0;
        let mut source = parse::read(&mut file, &self.read_options(), &mut |event| {
            events += 1;
            if let Some(why) = self.limits.reached_at(events) {
                return Err(why.into());
            }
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
        source.unread.extend(pairing.has_partial_results.then(|| "the results of an info".into()));
        pairing.finish(&mut history)?;
        let (orders, mut reordered) = (std::mem::take(&mut source.other_orders), Vec::new());
        if (orders.len() + 1) * (bytes + table.bytes()) > self.limits.bytes {
            return Err(ReadError::TooLarge);
        }
        bytes *= orders.len() + 1;
        for (order, positions) in orders {
            if let Some(why) = self.limits.reached() {
                return Err(why.into());
            }
            let (mut history, mut table) = (history.clone(), table.clone());
            history.reorder(&positions);
            table.reorder(&positions);
            reordered.push((order, self.recording(history, table, object, source.clone(), bytes)?));
        }
        Ok(Recording { reordered, ..self.recording(history, table, object, source, bytes)? })
    }

    fn read_options(&self) -> ReadOptions {
        let (map, initial) = (self.map.clone(), self.initial.clone());
        ReadOptions { format: self.format, map, initial, limits: self.limits }
    }

    /// Builds a recording from the operations of a file, some of which may be in `table` already.
    fn recording(
        &self,
        history: History,
        mut table: TransactionsBuilder,
        object: Option<ObjectType>,
        mut source: Source,
        bytes: usize,
    ) -> Result<Recording, HistoryError> {
        let history = history.normalised(object, &mut source, &self.read_options())?;
        let reordered = Vec::new();
        if !history.object.has_transactions() {
            return Ok(Recording {
                content: Content::Operations(history),
                source,
                bytes,
                reordered,
            });
        }
        table.add_all(&history)?;
        let all = table.finish(history.object == ObjectType::Lists)?;
        let recording = Recording { content: Content::Transactions(all), source, bytes, reordered };
        if self.object.is_some_and(|given| given != recording.object()) {
            let message = format!(
                "these are transactions on {}: leave out --model",
                recording.object().name()
            );
            return Err(HistoryError::new(1, message));
        }
        Ok(recording)
    }
}
