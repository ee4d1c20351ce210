//! The search for one order of all operations that keeps the order of each process: in depth, with
//! a memory of what was seen.

use crate::search::{Class, Limits, Seen, Spent};

/// Orders that are built step by step.
pub(crate) trait Ways {
    /// An operation that comes next, and what is needed to take it back.
    type Step: Copy;

    /// True if all operations are in the order.
    fn is_done(&self) -> bool;

    /// Adds what can come next; the last is tried first. True if it is only one, and whatever is
    /// possible now is so after it.
    fn next(&mut self, steps: &mut Vec<Self::Step>) -> bool;

    /// Puts an operation at the end of the order.
    fn take(&mut self, step: Self::Step);

    /// The place in the history of the operation that a step is about to take. It is asked once for
    /// each step of a complete order.
    fn operation(&mut self, step: Self::Step) -> usize;

    /// Takes the last operation back.
    fn give_back(&mut self, step: Self::Step);

    /// Adds all that the rest of the order depends on, but for the classes.
    fn key(&self, key: &mut Vec<u32>);

    /// Operations without an answer that need not take effect.
    fn classes(&self) -> &[Class] {
        &[]
    }

    /// The bytes that it holds.
    fn bytes(&self) -> usize;
}

/// What is known of some operations.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) enum Known {
    /// There is an order, and this shows it.
    Holds(Proof),
    /// There is none.
    Broken,
    /// The search was given up.
    Stopped(Spent),
}

/// Orders of operations, by their places in the history.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) enum Proof {
    /// One order for all processes.
    Sequence(Vec<usize>),
    /// An order for each process that reads, which is known by one of its operations, and the write
    /// that each read saw.
    Views(Vec<(usize, Vec<usize>)>, rustc_hash::FxHashMap<usize, usize>),
}

/// How often the limits are looked at, in configurations.
const LOOK_EVERY: u64 = 64;

/// Searches an order. The configurations that were looked at are added to `looked`; the limit on
/// them is for this search alone.
pub(crate) fn explore<W: Ways>(ways: &mut W, limits: Limits, looked: &mut u64) -> Known {
    let mut seen = Seen::default();
    let (mut steps, mut key): (Vec<W::Step>, Vec<u32>) = (Vec::new(), Vec::new());
    // Each step that was taken, and where the steps that could come there begin.
    let mut taken: Vec<(W::Step, usize)> = Vec::new();
    let mut base = 0;
    let mut count = 0;
    while !ways.is_done() {
        count += 1;
        *looked += 1;
        if count % LOOK_EVERY == 1 {
            let stack = steps.capacity() * size_of::<W::Step>()
                + taken.capacity() * size_of::<(W::Step, usize)>();
            if let Some(spent) = limits.spent(count, stack + seen.bytes() + ways.bytes()) {
                return Known::Stopped(spent);
            }
        }
        let is_sure = ways.next(&mut steps);
        if !is_sure && steps.len() > base {
            key.clear();
            ways.key(&mut key);
            if !seen.insert(&key, ways.classes(), 0) {
                steps.truncate(base);
            }
        }
        loop {
            if steps.len() > base
                && let Some(step) = steps.pop()
            {
                taken.push((step, base));
                base = steps.len();
                ways.take(step);
                break;
            }
            let Some((step, before)) = taken.pop() else { return Known::Broken };
            ways.give_back(step);
            base = before;
        }
    }
    taken.iter().rev().for_each(|(step, _)| ways.give_back(*step));
    let again = |(step, _)| {
        let operation = ways.operation(step);
        ways.take(step);
        operation
    };
    Known::Holds(Proof::Sequence(taken.into_iter().map(again).collect()))
}
