//! Objects as a search sees them: states, operations and intervals are numbers.

use std::collections::HashMap;
use std::time::Instant;

use rustc_hash::FxBuildHasher;

/// An object for a search. States are numbers that it gives out itself.
pub trait Specification {
    /// The first state.
    fn start(&self) -> u32;

    /// Adds every state that an operation can lead to from here, with the answer that it gave:
    /// none, if it cannot have happened here; several, if the object is not deterministic.
    fn step(&mut self, state: u32, operation: u32, next: &mut Vec<u32>);

    /// True if an operation never changes the state that it is asked in.
    fn observes(&self, operation: u32) -> bool;

    /// True if an operation fits every state and leads to the same one from each, as a write does.
    fn overwrites(&self, operation: u32) -> bool {
        let _ = operation;
        false
    }

    /// True if an operation fits every state, as a write or an append does.
    fn fits_always(&self, operation: u32) -> bool {
        self.overwrites(operation)
    }

    /// Two operations with the same number do the same in every state. Asked of those without
    /// answer.
    fn class(&self, operation: u32) -> u64;

    /// The place of the last answer that can depend on this operation, which has no answer itself.
    fn matters_until(&self, operation: u32) -> u32;

    /// The bytes that it holds.
    fn bytes(&self) -> usize {
        0
    }

    /// A state, for people.
    fn show(&self, state: u32) -> String {
        state.to_string()
    }
}

/// A state in which no answer fits any more until something is overwritten. It is tried last.
pub(crate) const LOST: u32 = u32::MAX - 1;

/// The interval in which an operation was under way.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Span {
    /// The place of its invocation. No two events have one place.
    pub invoked: u32,
    /// The place of its answer, if there was one.
    pub returned: Option<u32>,
}

/// The limits at which a search gives up.
#[derive(Clone, Copy, Debug)]
pub struct Limits {
    /// A point in time.
    pub deadline: Option<Instant>,
    /// The bytes that may be held.
    pub bytes: usize,
    /// The configurations that may be looked at.
    pub configurations: u64,
    /// The configurations that are looked at in depth for each operation, before all are followed
    /// through time.
    pub early: u64,
    /// True if the fewest operations that show a violation are looked for. If not, a witness may
    /// have only the operation at which the history broke.
    pub shrinks: bool,
}

impl Limits {
    /// Without end.
    pub const NONE: Self = Self {
        deadline: None,
        bytes: usize::MAX,
        configurations: u64::MAX,
        early: 10,
        shrinks: true,
    };

    /// True if the deadline has passed.
    pub(crate) fn is_late(&self) -> bool {
        self.deadline.is_some_and(|deadline| Instant::now() >= deadline)
    }

    /// The limit that a search has met which has looked at so much, and holds so many bytes.
    pub(crate) fn spent(&self, configurations: u64, bytes: usize) -> Option<Spent> {
        if configurations > self.configurations {
            Some(Spent::Configurations)
        } else if self.is_late() {
            Some(Spent::Time)
        } else {
            (bytes > self.bytes).then_some(Spent::Memory)
        }
    }
}

/// The limit that was reached.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Spent {
    /// The time.
    Time,
    /// The memory.
    Memory,
    /// The number of configurations.
    Configurations,
    /// Nothing, but the methods at hand do not decide this history.
    Methods,
}

/// The outcome of a search.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Outcome {
    /// An order that explains all answers.
    Linearizable(Vec<u32>),
    /// There is none.
    Not(Stuck),
    /// It was given up.
    Stopped(Spent),
}

/// The first answer that no order explains, even if nothing of what comes later counts.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Stuck {
    /// The place of that answer.
    pub place: u32,
    /// States that the object can have had when it came: up to [`Stuck::STATES_MAX`] of them.
    pub states: Vec<u32>,
}

impl Stuck {
    /// The largest number of states that are kept.
    pub const STATES_MAX: usize = 8;

    pub(crate) fn enter(&mut self, place: u32, state: u32) {
        if place > self.place {
            self.place = place;
            self.states.clear();
        }
        if place == self.place
            && self.states.len() < Self::STATES_MAX
            && !self.states.contains(&state)
        {
            self.states.push(state);
        }
    }
}

/// Operations without an answer that do the same.
pub(crate) struct Class {
    pub(crate) operations: Vec<u32>,
    /// The place at which each was asked for, in order.
    invoked: Vec<u32>,
    pub(crate) matters_until: u32,
    pub(crate) used: u32,
}

impl Class {
    /// The first that is left and was asked for before a place.
    pub(crate) fn next(&self, before: u32) -> Option<u32> {
        self.at(self.used, before)
    }

    /// The one after the first `used`, if it was asked for before a place and matters behind it.
    pub(crate) fn at(&self, used: u32, before: u32) -> Option<u32> {
        let at = used as usize;
        (*self.invoked.get(at)? < before).then(|| self.operations[at])
    }
}

/// The operations without an answer, by what they do.
pub(crate) fn classes(object: &dyn Specification, spans: &[Span]) -> Vec<Class> {
    let mut classes: Vec<Class> = Vec::new();
    let mut known: HashMap<u64, usize, FxBuildHasher> = HashMap::default();
    let open = spans.iter().enumerate().filter(|(_, span)| span.returned.is_none());
    let mut open: Vec<(u32, u32)> = open.map(|(at, span)| (span.invoked, at as u32)).collect();
    open.sort_unstable();
    for (invoked, operation) in open {
        let matters_until = object.matters_until(operation);
        if matters_until < invoked {
            continue;
        }
        let at = *known.entry(object.class(operation)).or_insert(classes.len());
        if at == classes.len() {
            let (operations, invoked) = (Vec::new(), Vec::new());
            classes.push(Class { operations, invoked, matters_until, used: 0 });
        }
        classes[at].operations.push(operation);
        classes[at].invoked.push(invoked);
        classes[at].matters_until = classes[at].matters_until.max(matters_until);
    }
    classes
}
