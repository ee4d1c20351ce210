//! Linearizability of clients' operations against a sequential object (Herlihy, Wing 1990).
//!
//! The observations are not the history, but the set of its linearizations, each reduced to what
//! matters from now on (Lowe 2017). So runs with different pasts can meet in one state.

use alloc::collections::{BTreeMap, BTreeSet};
use alloc::string::String;
use alloc::vec::Vec;
use alloc::{format, vec};
use core::marker::PhantomData;

use quorate_kernel::{
    Data, Group, Observation, Observations, Problem, Process, Reflect, Renamed, Requirement,
    RequirementClass, RunEnd, Value, Violation, marked_text, substitute_names,
};

/// The deterministic specification of an object. Its default is its first state.
pub trait Sequential: Data + Default + Ord + Renamed {
    /// An operation with its arguments.
    type Operation: Data + Ord + Reflect + Renamed;
    /// The result of an operation.
    type Response: Data + Ord + Reflect + Renamed;

    /// Performs one operation at once.
    fn apply(&mut self, operation: &Self::Operation) -> Self::Response;

    /// Returns true if a client's result is as good as the one that `apply` has given.
    fn accepts(&self, expected: &Self::Response, actual: &Self::Response) -> bool {
        expected == actual
    }
}

/// The problem of implementing the object `S`.
#[derive(Clone, Data)]
pub struct Linearizable<S>(PhantomData<S>);

/// What a client reports of its operations, as in Jepsen.
#[derive(Clone, Data)]
pub enum OperationEvent<O, R> {
    /// It begins an operation. An earlier one without a response may still take effect at any time.
    Invoke(O),
    /// Its operation ends with this result.
    Respond(R),
    /// Its operation ends, and has had no effect.
    Fail,
}

/// One order of the operations so far.
#[derive(Clone, Data)]
struct Linearization<S: Sequential> {
    object: S,
    /// The results of the pending operations that have taken effect.
    results: BTreeMap<Process, S::Response>,
    /// The operations that were given up and have not taken effect, sorted.
    abandoned: Vec<S::Operation>,
}

/// The observations of [`Linearizable`].
#[derive(Clone, Data)]
pub struct Linearizations<S: Sequential> {
    pending: BTreeMap<Process, S::Operation>,
    possible: BTreeSet<Linearization<S>>,
    /// The first client whose event fits no order, with its result. The rest stays as it was then.
    misfit: Option<(Process, Option<S::Response>)>,
}

impl<S: Sequential> Linearizations<S> {
    /// Returns the observations before any operation on `object`.
    pub fn of(object: S) -> Self {
        let first = Linearization { object, results: BTreeMap::new(), abandoned: Vec::new() };
        Self { pending: BTreeMap::new(), possible: [first].into(), misfit: None }
    }

    fn invoke(&mut self, who: Process, operation: &S::Operation) {
        let earlier = self.pending.insert(who, operation.clone());
        let mut open = Vec::from_iter(core::mem::take(&mut self.possible));
        for one in &mut open {
            if one.results.remove(&who).is_none() {
                one.abandoned.extend(earlier.clone());
                one.abandoned.sort();
            }
        }
        while let Some(one) = open.pop() {
            if self.possible.contains(&one) {
                continue;
            }
            for (who, operation) in
                self.pending.iter().filter(|call| !one.results.contains_key(call.0))
            {
                let mut next = one.clone();
                next.results.insert(*who, next.object.apply(operation));
                open.push(next);
            }
            for at in 0..one.abandoned.len() {
                let mut next = one.clone();
                next.object.apply(&next.abandoned.remove(at));
                open.push(next);
            }
            self.possible.insert(one);
        }
    }

    fn end(&mut self, who: Process, result: Option<&S::Response>) {
        let fitting = self.possible.iter().cloned();
        let fitting: BTreeSet<_> = fitting
            .filter_map(|mut order| {
                let fits = match (order.results.remove(&who), result) {
                    (Some(expected), Some(actual)) => order.object.accepts(&expected, actual),
                    (expected, actual) => expected.is_none() && actual.is_none(),
                };
                fits.then_some(order)
            })
            .collect();
        match !fitting.is_empty() && self.pending.remove(&who).is_some() {
            true => self.possible = fitting,
            false => self.misfit = Some((who, result.cloned())),
        }
    }

    fn check(&self, _: &RunEnd) -> Result<(), Violation> {
        let Some((who, result)) = &self.misfit else { return Ok(()) };
        let allowed =
            BTreeSet::from_iter(self.possible.iter().filter_map(|order| order.results.get(who)));
        let allowed = Vec::from_iter(allowed.iter().map(|result| marked_text(result))).join(" or ");
        let text = match (self.pending.get(who).map(|call| marked_text(call)), result) {
            (None, _) => format!("{who} ends an operation, and has none pending"),
            (Some(operation), None) => format!("{operation} of {who} fails, but has taken effect"),
            (Some(operation), Some(result)) => {
                let result = marked_text(result);
                format!("{operation} of {who} returns {result}, and can only return {allowed}")
            }
        };
        Err(Violation { witnesses: vec![*who], text })
    }
}

impl<S: Sequential> Observations<Linearizable<S>> for Linearizations<S> {
    fn open(_: Group) -> Self {
        Self::of(S::default())
    }

    fn observe(&mut self, who: Process, _: u64, observation: Observation<'_, Linearizable<S>>) {
        let (Observation::Output(event), None) = (observation, &self.misfit) else { return };
        match event {
            OperationEvent::Invoke(operation) => self.invoke(who, operation),
            OperationEvent::Respond(result) => self.end(who, Some(result)),
            OperationEvent::Fail => self.end(who, None),
        }
    }
}

impl<S: Sequential> Problem for Linearizable<S> {
    const NAME: &'static str = "linearizable-object";
    type Input = Value;
    type Output = OperationEvent<S::Operation, S::Response>;
    type Observations = Linearizations<S>;
    const WATCHES_CRASHES: bool = false;

    fn requirements() -> &'static [Requirement<Self>] {
        const TEXT: &str = "each operation takes effect at one instant while it is pending";
        const {
            &[Requirement::new(
                "linearizability",
                TEXT,
                RequirementClass::Safety,
                Linearizations::check,
            )]
        }
    }

    fn show(event: &Self::Output, name: &dyn Fn(Value) -> String) -> String {
        let text = match event {
            OperationEvent::Invoke(operation) => format!("invokes {}", marked_text(operation)),
            OperationEvent::Respond(result) => format!("returns {}", marked_text(result)),
            OperationEvent::Fail => "fails".into(),
        };
        substitute_names(&text, name)
    }

    fn is_response(event: &Self::Output) -> bool {
        matches!(event, OperationEvent::Respond(_))
    }

    fn precedes_messages(event: &Self::Output) -> bool {
        matches!(event, OperationEvent::Invoke(_))
    }
}
