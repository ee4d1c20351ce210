//! The operations on one key of an object, as a judge needs them.

use crate::search::{Span, Specification};

/// The outcome of judging without a search.
#[derive(PartialEq, Eq, Debug)]
pub(crate) enum Fast {
    /// It cannot tell: values are not unique, or there are other operations.
    Unfit,
    /// This order of them is a linearization.
    Holds(Vec<u32>),
    /// These operations cannot be explained: a few, and not always the least.
    Violated(Vec<u32>),
    /// The same, in so long a history that a search would take too much.
    Shown(Vec<u32>),
}

/// The operations on one key, ready to be searched. Their numbers count from 0 in the order of
/// their invocations.
pub(crate) trait Part {
    /// The number of operations.
    fn count(&self) -> u32;

    /// The place of an operation in the history.
    fn origin(&self, operation: u32) -> usize;

    /// The interval in which an operation was under way.
    fn span(&self, operation: u32) -> Span;

    /// The operation whose answer has this place among all events.
    fn answered_at(&self, place: u32) -> Option<u32> {
        (0..self.count()).find(|at| self.span(*at).returned == Some(place))
    }

    /// Judges all of them without a search, if their values allow it.
    fn fast(&self) -> Fast {
        Fast::Unfit
    }

    /// The object with the operations in `kept`, ready for a search. The others may have taken
    /// effect at any time, or never.
    fn machine(&self, kept: &[u32]) -> Machine<'_>;

    /// The object with all its operations.
    fn whole(&self) -> Machine<'_> {
        self.machine(&(0..self.count()).collect::<Vec<u32>>())
    }

    /// The same object from one place among all events to another, with an unknown state at first.
    /// The first numbers are those of operations that were under way; it gives how many.
    fn between(&self, from: u32, until: u32) -> Option<(Box<dyn Part + '_>, u32)> {
        let _ = (from, until);
        None
    }

    /// True if two operations have a value in common.
    fn related(&self, one: u32, other: u32) -> bool;
}

/// The operations in `kept` with their intervals, and behind them all others, which may have taken
/// effect at any time, or never.
pub(crate) fn with_others(spans: &[Span], kept: &[u32]) -> Vec<(u32, Span)> {
    let mut outside = vec![true; spans.len()];
    kept.iter().for_each(|at| outside[*at as usize] = false);
    let outside = (0..spans.len() as u32).filter(|at| outside[*at as usize]);
    let free = Span { invoked: 0, returned: None };
    let inside = kept.iter().map(|at| (*at, spans[*at as usize]));
    inside.chain(outside.map(|at| (at, free))).collect()
}

/// An object and the intervals of its operations. Behind those that were asked for may come others,
/// without an answer.
pub(crate) struct Machine<'p> {
    pub(crate) object: Box<dyn Specification + 'p>,
    pub(crate) spans: Vec<Span>,
}

/// Merges linearizations of independent objects into one (Herlihy and Wing, TOPLAS 1990, theorem
/// 1). An operation's linearization point is the latest invocation up to it in its own order.
pub(crate) fn merged<T: Copy>(orders: &[Vec<T>], invoked: impl Fn(T) -> u32) -> Vec<T> {
    let mut points = Vec::new();
    for order in orders {
        let mut point = 0;
        for operation in order {
            point = point.max(invoked(*operation));
            points.push((point, *operation));
        }
    }
    points.sort_by_key(|(point, _)| *point);
    points.into_iter().map(|(_, operation)| operation).collect()
}
