//! Groups the indeterminate operations by their effect, and tells which groups matter at an event.

use std::collections::HashMap;
use std::ops::Range;

use rustc_hash::FxBuildHasher;

use super::specification::{RealTimeInterval, SequentialSpecification};

/// An equivalence class of indeterminate operations, which all have the same effect.
pub(crate) struct IndeterminateOperationClass {
    pub(crate) operations: Vec<u32>,
    /// The event index of each operation's invocation, in ascending order.
    invoked: Vec<u32>,
    pub(crate) matters_until: u32,
    pub(crate) used: u32,
}

impl IndeterminateOperationClass {
    /// Returns the first indeterminate operation of this class that is not yet linearized, if it
    /// was invoked before the event index `before`.
    pub(crate) fn next(&self, before: u32) -> Option<u32> {
        self.at(self.used, before)
    }

    /// Returns the indeterminate operation of this class that follows its first `used` ones, if it
    /// was invoked before the event index `before`.
    pub(crate) fn at(&self, used: u32, before: u32) -> Option<u32> {
        let at = used as usize;
        (*self.invoked.get(at)? < before).then(|| self.operations[at])
    }
}

/// Groups the indeterminate operations by effect, dropping those that no completion can depend on.
pub(crate) fn indeterminate_classes(
    object: &dyn SequentialSpecification,
    intervals: &[RealTimeInterval],
) -> Vec<IndeterminateOperationClass> {
    let mut classes: Vec<IndeterminateOperationClass> = Vec::new();
    let mut known: HashMap<u64, usize, FxBuildHasher> = HashMap::default();
    let indeterminate =
        intervals.iter().enumerate().filter(|(_, interval)| interval.returned.is_none());
    let mut indeterminate: Vec<(u32, u32)> =
        indeterminate.map(|(at, interval)| (interval.invoked, at as u32)).collect();
    indeterminate.sort_unstable();
    for (invoked, operation) in indeterminate {
        let matters_until = object.matters_until(operation);
        if matters_until < invoked {
            continue;
        }
        let at = *known.entry(object.class(operation)).or_insert(classes.len());
        if at == classes.len() {
            let (operations, invoked) = (Vec::new(), Vec::new());
            classes.push(IndeterminateOperationClass {
                operations,
                invoked,
                matters_until,
                used: 0,
            });
        }
        classes[at].operations.push(operation);
        classes[at].invoked.push(invoked);
        classes[at].matters_until = classes[at].matters_until.max(matters_until);
    }
    classes
}

/// The number of events before and after the present one for which [`LiveClasses`] looks ahead.
const NEARBY_EVENTS: u32 = 1024;

/// The classes that matter at one event: one of their operations has been invoked, and a completion
/// that can depend on it is still to come.
///
/// A long history has thousands of classes, of which a few are live at a time. Looking at all of
/// them in each step would make a search quadratic.
#[derive(Default)]
pub(crate) struct LiveClasses {
    /// The numbers of the live classes, in ascending order.
    pub(crate) numbers: Vec<u32>,
    /// The classes that are live at any event of `window`.
    nearby: Vec<u32>,
    window: Range<u32>,
}

impl LiveClasses {
    /// Moves forwards or backwards to the event with this index.
    pub(crate) fn move_to(&mut self, event: u32, classes: &[IndeterminateOperationClass]) {
        let is_live = |number: &u32, first: u32, last: u32| {
            let class = &classes[*number as usize];
            class.invoked[0] < last && class.matters_until >= first
        };
        if !self.window.contains(&event) {
            self.window = event.saturating_sub(NEARBY_EVENTS)..event.saturating_add(NEARBY_EVENTS);
            let Range { start, end } = self.window;
            self.nearby =
                (0..classes.len() as u32).filter(|number| is_live(number, start, end)).collect();
        }
        self.numbers.clear();
        self.numbers.extend(self.nearby.iter().filter(|number| is_live(number, event, event)));
    }
}
