//! Compares the order that the field `time` or `index` gives to events with that of their lines.

use rustc_hash::FxHashMap;

use super::timestamps::Time;
use crate::event::{EventType, HistoryError, HistoryEvent};
use crate::value::Value;

/// An order of the events that has other precedences than their lines have.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct OtherOrder {
    /// The field that gives this order, and the first line in which it goes back.
    pub(crate) field: &'static str,
    pub(crate) line: u32,
}

impl OtherOrder {
    /// Returns the error for a file whose verdict depends on which order is the true one.
    pub(crate) fn refusal(&self) -> HistoryError {
        let Self { field, line } = self;
        let message = format!(
            "the {field} goes back, so it contradicts the order of the lines, and the verdict \
            depends on which is right: sort them, or trust their order with --map {field}="
        );
        HistoryError::new(*line, message)
    }
}

/// The values of one such field, for all events so far.
#[derive(Default)]
pub(super) struct Clock {
    times: Vec<Time>,
    /// The largest time of the invocations, and that of the completions.
    latest: [Option<Time>; 2],
    by_process: FxHashMap<Value, Time>,
    contradiction: Option<OtherOrder>,
}

impl Clock {
    /// Takes the next event. One without a time comes after all earlier lines.
    pub(super) fn add(
        &mut self,
        field: &'static str,
        time: Option<Time>,
        event: &HistoryEvent,
        position: usize,
    ) -> Result<(), HistoryError> {
        let Some(mut now) = time.or(self.latest[0].max(self.latest[1])) else { return Ok(()) };
        let (side, order) =
            (usize::from(event.kind != EventType::Invoke), OtherOrder { field, line: event.line });
        // Two invocations may change places, and so may two completions: no precedence changes.
        self.latest[side] = self.latest[side].max(Some(now));
        let goes_back = self.latest[1 - side] > Some(now);
        // In any order, a process invokes an operation only after its last one has completed.
        let own = self.by_process.entry(event.process.clone()).or_insert(now);
        if goes_back && *own > now && event.kind != EventType::Invoke {
            return Err(order.refusal());
        }
        now = now.max(*own);
        *own = now;
        if goes_back {
            self.contradiction.get_or_insert(order);
        }
        self.times.resize(position, Time::MIN);
        self.times.push(now);
        Ok(())
    }

    pub(super) fn bytes(&self) -> usize {
        size_of_val(&self.times[..])
    }

    /// Returns the order of this clock with the position of each event in it, unless the lines
    /// have the same precedences. Events with equal times keep the order of their lines.
    pub(super) fn finish(self) -> Option<(OtherOrder, Vec<u32>)> {
        let order = self.contradiction?;
        let mut sorted = Vec::from_iter(0..self.times.len());
        sorted.sort_by_key(|event| self.times[*event]);
        let mut positions = vec![0; sorted.len()];
        (0..).zip(sorted).for_each(|(position, event)| positions[event] = position);
        Some((order, positions))
    }
}
