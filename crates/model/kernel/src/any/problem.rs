//! Type-erased problems: inputs, outputs, observations and requirements.

use alloc::format;
use alloc::string::String;
use alloc::sync::Arc;
use alloc::vec::Vec;
use core::any::Any;
use core::cmp::Ordering;
use core::fmt::{self, Debug};
use core::hash::Hasher;

use super::call::Call;
use super::data::{AnyData, DynData, Erased, impl_erased, order};
use super::instrumentation::{Panic, PanicCatcher, PanickedObservations, run_guarded};
use crate::monotone::{History, LocalEvent, Monotone};
use crate::{
    DataType, Form, Group, Monitor, Observation, Observations, Problem, Process, Reflect, Renamed,
    Renaming, Requirement, RunEnd, Term, Value, Violation,
};

/// The type-erased problem specification (inputs, outputs and requirements) that an
/// [`AnyProtocol`](super::AnyProtocol) solves.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct AnyProblem;

impl Problem for AnyProblem {
    const NAME: &'static str = "any";
    // Only the concrete problem knows, and it has said so where its outputs were made.
    const ORDERS_OUTPUTS: bool = false;
    type Input = AnyData;
    type Output = AnyOutput;
    type Observations = AnyObservations;

    /// Returns no requirements: they depend on the concrete protocol, so they come from the
    /// configuration.
    fn requirements() -> &'static [Requirement<Self>] {
        &[]
    }

    fn show(output: &AnyOutput, name: &dyn Fn(Value) -> String) -> String {
        output.0.show(name)
    }

    fn precedes_messages(output: &AnyOutput) -> bool {
        output.0.precedes_messages()
    }

    fn is_auxiliary(output: &AnyOutput) -> bool {
        output.0.is_auxiliary()
    }

    fn is_panic(output: &AnyOutput) -> bool {
        Panic::of(output.0.as_any()).is_some()
    }
}

/// A type-erased output of a process.
pub type AnyOutput = Erased<dyn DynOutput>;
/// Type-erased observations: the history of a run on which requirements are checked.
pub type AnyObservations = Erased<dyn DynObservations>;

/// Object-safe cloning, ordering and display of a process's output; backs [`AnyOutput`].
pub trait DynOutput: DynData + Reflect + Renamed {
    /// Clones the output into a new `Arc`.
    fn copy(&self) -> Arc<dyn DynOutput>;
    /// Compares the output with `other`; values of different types are ordered by `TypeId`.
    fn order(&self, other: &dyn Any) -> Ordering;
    /// Formats the output for display, using `name` to print values.
    fn show(&self, name: &dyn Fn(Value) -> String) -> String;
    /// See [`Problem::precedes_messages`].
    fn precedes_messages(&self) -> bool {
        false
    }
    /// See [`Problem::is_auxiliary`].
    fn is_auxiliary(&self) -> bool {
        false
    }
}

/// An output of the concrete problem `P`.
struct TypedOutput<P: Problem>(P::Output);

impl<P: Problem> Debug for TypedOutput<P> {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(out)
    }
}

impl<P: Problem> DynData for TypedOutput<P> {
    fn as_any(&self) -> &dyn Any {
        &self.0
    }

    fn as_any_mut(&mut self) -> &mut dyn Any {
        &mut self.0
    }

    fn dyn_eq(&self, other: &dyn Any) -> bool {
        self.0.dyn_eq(other)
    }

    fn dyn_hash(&self, hasher: &mut dyn Hasher) {
        self.0.dyn_hash(hasher);
    }
}

impl<P: Problem> Reflect for TypedOutput<P> {
    fn to_term(&self, form: Form) -> Term {
        self.0.to_term(form)
    }

    fn data_type() -> DataType {
        P::Output::data_type()
    }
}

impl<P: Problem> Renamed for TypedOutput<P> {
    fn rename(&mut self, by: &Renaming) {
        self.0.rename(by);
    }
}

impl<P: Problem> DynOutput for TypedOutput<P> {
    fn copy(&self) -> Arc<dyn DynOutput> {
        Arc::new(Self(self.0.clone()))
    }

    fn order(&self, other: &dyn Any) -> Ordering {
        order(&self.0, other)
    }

    fn show(&self, name: &dyn Fn(Value) -> String) -> String {
        P::show(&self.0, name)
    }

    fn precedes_messages(&self) -> bool {
        P::precedes_messages(&self.0)
    }

    fn is_auxiliary(&self) -> bool {
        P::is_auxiliary(&self.0)
    }
}

impl_erased!(DynOutput, ordered);

impl AnyOutput {
    /// Erases the type of an output of problem `P`.
    pub fn of<P: Problem>(output: P::Output) -> Self {
        Self(Arc::new(TypedOutput::<P>(output)))
    }
}

/// Object-safe operations on the observations of a run (its recorded inputs and outputs); backs
/// [`AnyObservations`].
pub trait DynObservations: DynData + Renamed {
    /// Clones these observations (the recorded inputs and outputs of a run) into a new `Arc`.
    fn copy(&self) -> Arc<dyn DynObservations>;
    /// Compares these observations (the recorded inputs and outputs of a run) with those in
    /// `other`, in a total order.
    fn order(&self, other: &dyn Any) -> Ordering;
    /// Returns the function, if any, that catches panics while a run's events are recorded or its
    /// requirements are checked.
    fn catch(&self) -> Option<PanicCatcher>;

    /// Returns a copy of these observations (the recorded inputs and outputs of a run) that catches
    /// panics with `catch`.
    fn with_catch(&self, catch: Option<PanicCatcher>) -> AnyObservations;

    /// Returns the problem's own record of inputs and outputs, if `self` wraps that record to track
    /// the global state too.
    fn wrapped(&self) -> Option<&AnyObservations> {
        None
    }

    /// Records an input or output of process `who` at time or round `at`: see
    /// [`Observations::observe`].
    fn observe(&mut self, who: Process, at: u64, observation: Observation<'_, AnyProblem>);
    /// Records that process `who` crashed at time or round `at`: see [`Observations::crashed`].
    fn crashed(&mut self, who: Process, at: u64);
    /// Records that process `who` restarted from stable storage at time `at`: see
    /// [`Observations::restarted`].
    fn restarted(&mut self, who: Process, at: u64);
    /// Records the process states after a step or round. The default ignores them.
    fn stepped(&mut self, _: Process, _: &dyn Any) {}
    /// Returns true if every process selected by `required` has met all its liveness obligations,
    /// so that the run may end: see [`Observations::complete`].
    fn complete(&self, required: &dyn Fn(Process) -> bool) -> bool;
    /// Returns the output of process `who` that a report shows as its decision, with its time or
    /// round: see [`Observations::decision`].
    fn decision(&self, who: Process) -> Option<(AnyOutput, u64)>;
}

/// The recorded inputs and outputs of a run of the concrete problem `P`, with an optional panic
/// catcher.
struct TypedObservations<P: Problem>(P::Observations, Option<PanicCatcher>);

impl<P: Problem> Debug for TypedObservations<P> {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(out)
    }
}

impl<P: Problem> DynData for TypedObservations<P> {
    fn as_any(&self) -> &dyn Any {
        &self.0
    }

    fn as_any_mut(&mut self) -> &mut dyn Any {
        &mut self.0
    }

    fn dyn_eq(&self, other: &dyn Any) -> bool {
        self.0.dyn_eq(other)
    }

    fn dyn_hash(&self, hasher: &mut dyn Hasher) {
        self.0.dyn_hash(hasher);
    }
}

impl<P: Problem> Renamed for TypedObservations<P> {
    fn rename(&mut self, by: &Renaming) {
        self.0.rename(by);
    }
}

impl<P: Problem> DynObservations for TypedObservations<P> {
    fn copy(&self) -> Arc<dyn DynObservations> {
        Arc::new(Self(self.0.clone(), self.1))
    }

    fn catch(&self) -> Option<PanicCatcher> {
        self.1
    }

    fn with_catch(&self, catch: Option<PanicCatcher>) -> AnyObservations {
        Erased(Arc::new(Self(self.0.clone(), catch)))
    }

    fn order(&self, other: &dyn Any) -> Ordering {
        order(&self.0, other)
    }

    fn observe(&mut self, who: Process, at: u64, observation: Observation<'_, AnyProblem>) {
        self.0.observe(
            who,
            at,
            match observation {
                Observation::Input(input) => Observation::Input(input.get()),
                Observation::Output(output) => Observation::Output(output.get()),
            },
        );
    }

    fn crashed(&mut self, who: Process, at: u64) {
        self.0.crashed(who, at);
    }

    fn restarted(&mut self, who: Process, at: u64) {
        self.0.restarted(who, at);
    }

    fn complete(&self, required: &dyn Fn(Process) -> bool) -> bool {
        self.0.complete(required)
    }

    fn decision(&self, who: Process) -> Option<(AnyOutput, u64)> {
        self.0.decision(who).map(|(output, at)| (AnyOutput::of::<P>(output), at))
    }
}

impl_erased!(DynObservations, ordered);

impl AnyObservations {
    /// Erases the type of the observations (the recorded inputs and outputs of a run) of problem
    /// `P`.
    pub fn of<P: Problem>(observations: P::Observations) -> Self {
        Self(Arc::new(TypedObservations::<P>(observations, None)))
    }

    /// Downcasts to the concrete observations; returns `None` after a panic. Recurses because
    /// `Lockstep` erases the type twice.
    fn typed<L: 'static>(&self) -> Option<&L> {
        let observations = self.0.as_any();
        let inner = || observations.downcast_ref().or(self.0.wrapped());
        observations.downcast_ref().or_else(|| inner()?.typed())
    }

    /// Records an event of process `who` by calling `event`. If that panics, replaces all that was
    /// recorded with the panic.
    #[inline]
    fn record_guarded(&mut self, who: Process, event: impl FnOnce(&mut dyn DynObservations)) {
        let call = || Call::Observe(who);
        if let Err(panic) = run_guarded(self.0.catch(), call, || event(self.change())) {
            self.0 = Arc::new(PanickedObservations { who, panic, in_observations: true });
        }
    }
}

impl Observations<AnyProblem> for AnyObservations {
    /// # Panics
    /// Always. Use [`Protocol::observations`](crate::Protocol::observations), which knows the
    /// concrete problem.
    fn open(_: Group) -> Self {
        panic!("type-erased observations are created by Protocol::observations")
    }

    fn observe(&mut self, who: Process, at: u64, observation: Observation<'_, AnyProblem>) {
        if let Observation::Output(output) = observation
            && self.0.catch().is_some()
            && let Some(panic) = Panic::of(output.0.as_any()).cloned()
        {
            self.0 = Arc::new(PanickedObservations { who, panic, in_observations: false });
            return;
        }
        self.record_guarded(who, |observations| observations.observe(who, at, observation));
    }

    fn crashed(&mut self, who: Process, at: u64) {
        self.record_guarded(who, |observations| observations.crashed(who, at));
    }

    fn restarted(&mut self, who: Process, at: u64) {
        self.record_guarded(who, |observations| observations.restarted(who, at));
    }

    fn stepped(&mut self, who: Process, step: &dyn Any) {
        self.record_guarded(who, |observations| observations.stepped(who, step));
    }

    fn complete(&self, required: &dyn Fn(Process) -> bool) -> bool {
        self.0.complete(required)
    }

    fn decision(&self, who: Process) -> Option<(AnyOutput, u64)> {
        self.0.decision(who)
    }
}

impl Requirement<AnyProblem> {
    /// Lifts a requirement of problem `P` to type-erased observations. A caught panic in its
    /// monitor counts as a violation.
    pub fn of<P: Problem>(one: Requirement<P>) -> Self {
        // If the problem does not count losses, its standard requirements never read `lost`, so the
        // copy that hides it is skipped.
        let hides_losses = !P::COUNTS_LOSSES && !one.is_standard();
        let (monitor, name) = (one.monitor.clone(), one.name);
        let declaration = one.declaration().map(Monotone::erased);
        let erased = one.with_monitor(move |observations: &AnyObservations, end: &RunEnd| {
            let Some(typed) = observations.typed() else { return Ok(()) };
            let hidden = hides_losses.then(|| RunEnd { lost: None, ..end.clone() });
            let end = hidden.as_ref().unwrap_or(end);
            run_guarded(
                observations.0.catch(),
                || Call::Monitor(name),
                || monitor.check(typed, end),
            )
            .unwrap_or_else(|Panic(text)| {
                Err(Violation { witnesses: Vec::new(), text: format!("its monitor {text}") })
            })
        });
        declaration.into_iter().fold(erased, Self::declared)
    }

    /// Converts this requirement to one of the concrete problem `P`. Each check clones the
    /// observations.
    pub fn typed<P: Problem>(self) -> Requirement<P> {
        let monitor = self.monitor.clone();
        self.with_monitor(move |observations: &P::Observations, end: &RunEnd| {
            monitor.check(&AnyObservations::of::<P>(observations.clone()), end)
        })
    }
}

impl<P: Problem> Requirement<P> {
    /// Returns this requirement with its monitor replaced by one for problem `Q`.
    fn with_monitor<Q: Problem>(
        self,
        check: impl Fn(&Q::Observations, &RunEnd) -> Result<(), Violation> + Send + Sync + 'static,
    ) -> Requirement<Q> {
        let monitor = match self.is_standard() {
            true => Monitor::Standard(Arc::new(check)),
            false => Monitor::shared(check),
        };
        let Self { name, aliases, text, source, class, .. } = self;
        Requirement { name, aliases, text, source, class, monitor }
    }
}

impl<P: Problem> Monotone<P> {
    fn erased(self) -> Monotone<AnyProblem> {
        let typed = |events: &[LocalEvent<AnyProblem>]| {
            History::<P>::from_iter(events.iter().filter_map(|event| {
                Some(match event {
                    LocalEvent::Input(input) => LocalEvent::Input(input.get::<P::Input>().clone()),
                    LocalEvent::Output(output) if AnyProblem::is_panic(output) => return None,
                    LocalEvent::Output(output) => {
                        LocalEvent::Output(output.get::<P::Output>().clone())
                    }
                    LocalEvent::Crashed => LocalEvent::Crashed,
                    LocalEvent::Restarted => LocalEvent::Restarted,
                })
            }))
        };
        let erased = |events: History<P>| {
            History::from_iter(events.into_iter().map(|event| match event {
                LocalEvent::Input(input) => LocalEvent::Input(AnyData::new(input)),
                LocalEvent::Output(output) => LocalEvent::Output(AnyOutput::of::<P>(output)),
                LocalEvent::Crashed => LocalEvent::Crashed,
                LocalEvent::Restarted => LocalEvent::Restarted,
            }))
        };
        let facts_of = move |summary: &mut History<AnyProblem>, step: &[LocalEvent<AnyProblem>]| {
            let mut after = typed(summary);
            let facts = (self.facts_of)(&mut after, &typed(step));
            *summary = erased(after);
            facts.into_iter().map(erased).collect()
        };
        Monotone { witnesses: self.witnesses, facts_of: Arc::new(facts_of) }
    }
}
