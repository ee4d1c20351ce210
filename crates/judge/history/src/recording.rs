//! A file that has been read: its single operations, or its compact table of transactions.

use std::collections::{BTreeMap, BTreeSet};

use crate::history::{History, Operation};
use crate::object_type::ObjectType;
use crate::parse::{OtherOrder, Source};
use crate::transactions::{NONE, Transactions};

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
