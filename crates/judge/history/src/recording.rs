//! Reads a file into single operations, or into the compact table of transactions.

use std::collections::{BTreeMap, BTreeSet};
use std::io::Read;

use crate::event::{HistoryError, ReadError};
use crate::history::{History, Operation, Pairing};
use crate::object_type::ObjectType;
use crate::parse::{self, OtherOrder, Source};
use crate::query::HistoryQuery;
use crate::transactions::{NONE, Transactions, TransactionsBuilder, has_steps};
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
    /// The same operations in each order of `time` or `index` that contradicts the lines.
    pub(crate) reordered: Vec<(OtherOrder, Recording)>,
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

    /// Returns true if `time` or `index` contradicts the order of the lines.
    #[must_use]
    pub fn has_other_orders(&self) -> bool {
        !self.reordered.is_empty()
    }

    /// Returns true if some polls are `ok` without their messages, which another file may have.
    #[must_use]
    pub fn lacks_polls(&self) -> bool {
        self.source.lacks_polls
    }

    /// Returns a recording of the same file with other operations.
    pub(crate) fn with_history(&self, history: History) -> Self {
        let (content, source) = (Content::Operations(history), self.source.clone());
        Self { content, source, bytes: self.bytes, reordered: Vec::new() }
    }

    /// Returns the same operations, of which all that touch are concurrent.
    pub(crate) fn without_ties(&self) -> Self {
        let mut other = self.clone();
        let mut events: Vec<(bool, &mut u32)> = Vec::new();
        match &mut other.content {
            Content::Operations(history) => {
                for one in history.operations.iter_mut().chain(&mut history.failed) {
                    events.push((false, &mut one.invoked));
                    events.extend(one.returned.as_mut().map(|at| (true, at)));
                }
            }
            Content::Transactions(all) => {
                for one in &mut all.records {
                    one.process = NONE;
                    events.extend([(false, &mut one.invoked), (true, &mut one.returned)]);
                }
            }
        }
        let ties = std::mem::take(&mut other.source.ties);
        events.retain(|(_, at)| ties.contains_key(at));
        // The dequeues of one drain can share their events.
        let order =
            BTreeSet::from_iter(events.iter().map(|(is_end, at)| (ties[at], *is_end, **at)));
        let indices = BTreeSet::from_iter(order.iter().map(|it| it.2));
        let moved = BTreeMap::from_iter(order.iter().map(|it| it.2).zip(indices));
        for (_, at) in events {
            *at = moved[at];
        }
        other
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
        let mut source = parse::read(&mut file, self, &mut |event| {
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
            let (mut history, mut table) = (history.clone(), table.clone());
            history.reorder(&positions);
            table.reorder(&positions);
            reordered.push((order, self.recording(history, table, object, source.clone(), bytes)?));
        }
        Ok(Recording { reordered, ..self.recording(history, table, object, source, bytes)? })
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
        let (history, reordered) = (history.normalised(object, &mut source, self)?, Vec::new());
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
