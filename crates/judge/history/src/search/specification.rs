//! The inputs and outputs of the linearizability search: specifications with integer states,
//! intervals, limits and outcomes.

use std::collections::HashMap;
use std::time::Instant;

use rustc_hash::FxBuildHasher;

/// The sequential specification of an object, as the search uses it. Operations are indices, and
/// states are integers that the implementation assigns.
pub trait SequentialSpecification {
    /// Returns the state of the object before any operation.
    fn initial_state(&self) -> u32;

    /// Appends to `next` every state that `operation`, with its recorded result, can lead to from
    /// `state`: none if it is illegal there, several if the object is non-deterministic.
    fn step(&mut self, state: u32, operation: u32, next: &mut Vec<u32>);

    /// Returns whether `operation` never changes the state.
    fn is_read_only(&self, operation: u32) -> bool;

    /// Returns whether `operation` is legal in every state and always leads to the same state, like
    /// a write.
    fn overwrites(&self, operation: u32) -> bool {
        let _ = operation;
        false
    }

    /// Returns whether `operation` is legal in every state, like a write or an append.
    fn is_always_legal(&self, operation: u32) -> bool {
        self.overwrites(operation)
    }

    /// Returns whether two completed operations are known to be legal in the same states, with the
    /// same effect. Of two such operations, the search takes the one that completes earlier first.
    fn are_interchangeable(&self, one: u32, other: u32) -> bool {
        one == other
    }

    /// Returns the equivalence class of an indeterminate operation. Operations in one class have
    /// the same effect in every state.
    fn class(&self, operation: u32) -> u64;

    /// Returns the event index of the last completion that can depend on the indeterminate
    /// `operation`, or 0 if none can.
    fn matters_until(&self, operation: u32) -> u32;

    /// Returns the memory that the specification's states use, in bytes, which counts against the
    /// search's limit.
    fn bytes(&self) -> usize {
        0
    }

    /// Formats the object state with this number for the report of a violation.
    fn format_state(&self, state: u32) -> String {
        state.to_string()
    }
}

/// A state that no read in the history matches, so that it must be overwritten first. The search
/// tries it last.
pub(crate) const UNOBSERVED_STATE: u32 = u32::MAX - 1;

/// The text of [`UNOBSERVED_STATE`], whose value is not known.
pub(crate) const UNOBSERVED_TEXT: &str = "a value that is never read";

/// The real-time interval of an operation, from its invocation to its completion.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct RealTimeInterval {
    /// The index of the operation's invocation among the history's events. No two events share an
    /// index.
    pub invoked: u32,
    /// The event index of the completion, or `None` if the operation is indeterminate.
    pub returned: Option<u32>,
}

/// The time, memory and work limits of a history check.
#[derive(Clone, Copy, Debug)]
pub struct Limits {
    /// The instant at which the check of a history gives up, if any.
    pub deadline: Option<Instant>,
    /// The maximum memory of a search, in bytes.
    pub bytes: usize,
    /// The maximum number of configurations that a search may explore.
    pub configurations: u64,
    /// The number of configurations per operation that the depth-first search may explore before
    /// just-in-time linearization takes over. It is multiplied if many operations are concurrent.
    pub depth_first_budget: u64,
    /// Whether a violation is shrunk to a minimal witness. If not, the witness may contain only the
    /// first failing operation.
    pub shrinks: bool,
}

impl Limits {
    /// No limit on time, memory or configurations.
    pub const NONE: Self = Self {
        deadline: None,
        bytes: usize::MAX,
        configurations: u64::MAX,
        depth_first_budget: 10,
        shrinks: true,
    };

    pub(crate) fn is_past_deadline(&self) -> bool {
        self.deadline.is_some_and(|deadline| Instant::now() >= deadline)
    }

    /// Returns the limit, if any, that a search has exceeded with this many configurations and
    /// bytes.
    pub(crate) fn exceeded(&self, configurations: u64, bytes: usize) -> Option<StopReason> {
        if configurations > self.configurations {
            Some(StopReason::Configurations)
        } else if self.is_past_deadline() {
            Some(StopReason::Time)
        } else {
            (bytes > self.bytes).then_some(StopReason::Memory)
        }
    }
}

/// Returns `limits` with half of the remaining time.
pub(crate) fn halve_time(limits: Limits) -> Limits {
    let now = Instant::now();
    let halved = |deadline: Instant| now + deadline.saturating_duration_since(now) / 2;
    Limits { deadline: limits.deadline.map(halved), ..limits }
}

/// The reason why a check stopped without a verdict.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum StopReason {
    /// The check ran out of time before reaching a verdict.
    Time,
    /// The check reached its memory limit before reaching a verdict.
    Memory,
    /// The check explored its maximum number of search configurations before reaching a verdict.
    Configurations,
    /// No limit was reached, but no available algorithm decides this history, or the verifier
    /// rejected the verdict.
    NoAlgorithm,
}

/// The outcome of a search for a linearization.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum LinearizationOutcome {
    /// The operations are linearizable in this order.
    Linearizable(Vec<u32>),
    /// No linearization exists.
    NotLinearizable(LinearizationFailurePoint),
    /// The search for a linearization reached a time, memory or work limit.
    Stopped(StopReason),
}

/// The earliest completion at which a prefix of the history ceases to be linearizable.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct LinearizationFailurePoint {
    /// The event index of the first completion that no linearization can explain.
    pub position: u32,
    /// Up to [`LinearizationFailurePoint::STATES_MAX`] states that the object could be in at the
    /// completion.
    pub states: Vec<u32>,
}

impl LinearizationFailurePoint {
    /// The maximum number of possible object states that are recorded where linearization fails.
    pub const STATES_MAX: usize = 8;

    pub(crate) fn record(&mut self, position: u32, state: u32) {
        if position > self.position {
            self.position = position;
            self.states.clear();
        }
        if position == self.position
            && self.states.len() < Self::STATES_MAX
            && !self.states.contains(&state)
        {
            self.states.push(state);
        }
    }
}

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
