//! A protocol of your own, with its invariants.
//!
//! A [`Subject`] collects a protocol and its requirements in a catalogue entry, which is the form
//! in which the engines take any protocol. A *property* is a requirement that is a predicate on
//! global states, and its *modality* says when the predicate must hold, such as always or in the
//! end.
//!
//! A *monitor* judges a requirement on the inputs and outputs of a run. `Reads` says which parts of
//! the global state a predicate sees, so that a search may reorder the steps that change none of
//! them.

use std::marker::PhantomData;

use quorate_catalogue::{Catalogue, CatalogueEntry};
use quorate_kernel::any::{Modality, NO_DEADLOCK, Reads, State, StateProperty, Truth};
use quorate_kernel::{
    CataloguedRoundProtocol, Description, Monitor, Problem, Process, Protocol, Requirement,
};
use quorate_threshold::voting::{Anonymous, AnonymousCode};
use quorate_threshold::{Extract, SymbolicCode};

use crate::ask::ask;
use crate::error::{Error, Result};
use crate::experiment::NEVER;
use crate::judge::Verdict;
use crate::question::{Method, Question};

/// A protocol under test: protocol `P` for problem `Q`, with any additional invariants and
/// properties. Check it against a [`Question`], or add it to a `Program` of the crate
/// `quorate-commands`.
#[derive(Clone, Debug)]
pub struct Subject<P, Q> {
    pub(crate) entry: CatalogueEntry,
    types: PhantomData<fn(P, Q)>,
}

/// Makes the message-passing protocol `P` available for checking.
pub fn protocol<P: Protocol>() -> Subject<P, P::Problem> {
    protocol_as(P::describe())
}

/// Makes the message-passing protocol `P` available for checking, with a description other than its
/// own, such as one built at run time. [`Protocol::configure`] still decides which parameters it
/// accepts.
pub fn protocol_as<P: Protocol>(description: Description) -> Subject<P, P::Problem> {
    Subject { entry: CatalogueEntry::of::<P>(description, P::configure), types: PhantomData }
}

/// Makes the synchronous round-based protocol `R` available for checking.
pub fn rounds<R: CataloguedRoundProtocol>() -> Subject<R, R::Problem> {
    rounds_as(R::describe())
}

/// Makes the synchronous round-based protocol `R` available for checking, with a description other
/// than its own.
pub fn rounds_as<R: CataloguedRoundProtocol>(description: Description) -> Subject<R, R::Problem> {
    Subject { entry: CatalogueEntry::of_rounds::<R>(description, R::configure), types: PhantomData }
}

impl<P: 'static, Q: Problem> Subject<P, Q> {
    /// Returns the protocol's name on the command line.
    pub fn name(&self) -> &'static str {
        self.entry.descriptor.name
    }

    /// Lets `all-sizes` prove the protocol for every n and f. Its handlers must only count
    /// messages: see [`threshold`](crate::threshold). The proof needs this crate's feature
    /// `all-sizes`.
    #[must_use]
    pub fn with_automaton(mut self) -> Self
    where
        P: Extract,
    {
        self.entry.code.symbolic = Some(SymbolicCode::of::<P>());
        self
    }

    /// Lets `all-sizes` prove the protocol for every n and f and for all ballots, and lets a check
    /// without options try that first. Its handlers must be anonymous: see
    /// [`voting`](crate::threshold::voting). The proof needs this crate's feature `all-sizes`.
    #[must_use]
    pub fn with_voters(mut self) -> Self
    where
        P: Anonymous,
    {
        self.entry.code.anonymous = Some(AnonymousCode::of::<P>());
        self
    }

    /// Requires that a predicate holds in every global state: initially and after each step or
    /// round. This is `INVARIANT` in TLA+ and `always` in Stateright.
    ///
    /// `name` is the name of the requirement. A search then skips no step that changes a state or a
    /// message, so it visits more states than one that checks only inputs and outputs.
    #[must_use]
    pub fn invariant(
        self,
        name: &'static str,
        holds: impl Fn(&State<'_, P>) -> bool + Send + Sync + 'static,
    ) -> Self {
        self.with(property(name, Modality::Always, move |state, _| {
            Truth::of(holds(state), "it is false")
        }))
    }

    /// Requires an invariant that also sees the outputs so far, in their order. If outputs never
    /// end, neither does a search.
    #[must_use]
    pub fn invariant_with_outputs(
        self,
        name: &'static str,
        holds: impl Fn(&State<'_, P>, &[(Process, &Q::Output)]) -> bool + Send + Sync + 'static,
    ) -> Self {
        let reads = Reads { messages: true, outputs: true, ..Reads::default() };
        self.with(StateProperty::new(name, Modality::Always, reads, move |state, _| {
            Truth::of(holds(state, &Vec::from_iter(state.outputs::<Q>())), "it is false")
        }))
    }

    /// Requires that a predicate holds for every two outputs of a run, each with its process. It is
    /// asked in both orders, and also for one output and itself.
    ///
    /// Unlike [`Subject::invariant_with_outputs`], this can be proved for all ballots. For example,
    /// "one leader per term" is `|(p, term), (q, other)| term != other || p == q`.
    #[must_use]
    pub fn invariant_of_output_pairs<F>(self, name: &'static str, holds: F) -> Self
    where
        F: Fn((Process, &Q::Output), (Process, &Q::Output)) -> bool + Send + Sync + 'static,
    {
        let reads = Reads { outputs: true, ..Reads::default() };
        let mut property =
            StateProperty::new(name, Modality::Always, reads, move |state: &State<'_, P>, _| {
                let outputs = Vec::from_iter(state.outputs::<Q>());
                let holds_with_all = |first: &(Process, &Q::Output)| {
                    outputs.iter().all(|second| holds(*first, *second))
                };
                Truth::of(outputs.iter().all(holds_with_all), "it is false for two outputs")
            });
        property.witnesses = Ok(quorate_kernel::monotone::Witnesses::Two);
        self.with(property)
    }

    /// Says in which states a process may be when nothing can happen any more, as the end labels of
    /// SPIN do. Any other such state violates `no-deadlock`, even if timers that change nothing
    /// still fire in it.
    #[must_use]
    pub fn is_final(self, is_final: impl Fn(&P) -> bool + Send + Sync + 'static) -> Self {
        self.with(of_each(NO_DEADLOCK, Modality::Final, move |process| {
            Truth::of(is_final(process), "the state is not final")
        }))
    }

    /// Declares that some run reaches a state in which a predicate holds. A check is inconclusive
    /// unless one does. The requirement `never NAME` gives the shortest such run, or the proof that
    /// there is none.
    #[must_use]
    pub fn reachable(
        self,
        name: &str,
        holds: impl Fn(&State<'_, P>) -> bool + Send + Sync + 'static,
    ) -> Self {
        let name = format!("{NEVER}{name}").leak();
        self.with(property(name, Modality::Never, move |state, _| {
            Truth::of(!holds(state), "it is true")
        }))
    }

    /// Requires that in every fair run, a predicate holds from some time on: `<>[]` in TLA+.
    #[must_use]
    pub fn eventually_always(
        self,
        name: &'static str,
        holds: impl Fn(&State<'_, P>) -> bool + Send + Sync + 'static,
    ) -> Self {
        self.with(property(name, Modality::EventuallyAlways, move |state, _| {
            Truth::of(holds(state), "")
        }))
    }

    /// Requires [`leads_to`](Self::leads_to) of each process on its own, such as that it does not
    /// starve. It does not wait while it is down, but goes on waiting after a restart.
    #[must_use]
    pub fn each_leads_to(
        self,
        name: &'static str,
        trigger: impl Fn(&P) -> bool + Send + Sync + 'static,
        response: impl Fn(&P) -> bool + Send + Sync + 'static,
    ) -> Self {
        self.with(of_each(name, Modality::LeadsTo, move |process| {
            Truth::leads_to(trigger(process), response(process))
        }))
    }

    fn with(mut self, property: StateProperty) -> Self {
        self.entry.require_property(property);
        self
    }

    /// Requires that in every fair run, whenever `trigger` holds, `response` holds then or later.
    /// This is `trigger ~> response` in TLA+. With a trigger that is always true, it means
    /// "infinitely often".
    #[must_use]
    pub fn leads_to(
        self,
        name: &'static str,
        trigger: impl Fn(&State<'_, P>) -> bool + Send + Sync + 'static,
        response: impl Fn(&State<'_, P>) -> bool + Send + Sync + 'static,
    ) -> Self {
        self.with(property(name, Modality::LeadsTo, move |state, _| {
            Truth::leads_to(trigger(state), response(state))
        }))
    }

    /// Adds a requirement on inputs and outputs to those of the problem.
    #[must_use]
    pub fn require(mut self, requirement: Requirement<Q>) -> Self {
        // Wrap the monitor, so that what is known of a standard problem's monitors is not applied
        // to it.
        let monitor = requirement.monitor.clone();
        let monitor = Monitor::shared(move |observations, end| monitor.check(observations, end));
        // The declaration that a requirement stays violated once it is (that it is monotone) must
        // outlast the wrapping.
        let declaration = requirement.declaration();
        let mut wrapped = Requirement { monitor, ..requirement };
        if let Some(declaration) = declaration {
            wrapped = wrapped.declared(declaration);
        }

        self.entry.require(Requirement::of(wrapped));
        self
    }

    /// Model-checks all runs of this protocol within the bounds that `question` specifies.
    ///
    /// # Errors
    /// If the question is invalid. A violation is not an error: see [`Verdict`].
    pub fn check(&self, question: &Question) -> Result<Verdict> {
        self.answer_with(Method::Check, question)
    }

    /// Simulates one run of this protocol, with the group size, inputs and faults that `question`
    /// specifies.
    ///
    /// # Errors
    /// If the question is invalid.
    pub fn run(&self, question: &Question) -> Result<Verdict> {
        self.answer_with(Method::Run, question)
    }

    /// Simulates `runs` random runs of this protocol in virtual time.
    ///
    /// # Errors
    /// If the question is invalid.
    pub fn sweep(&self, question: &Question, runs: u64) -> Result<Verdict> {
        self.answer_with(Method::Sweep, &question.clone().runs(runs))
    }

    /// Asks the question of a catalogue that has only this protocol.
    fn answer_with(&self, method: Method, question: &Question) -> Result<Verdict> {
        let name = self.name();
        if let Some(named) = &question.subject.protocol
            && named != name
        {
            return Err(Error::question(format!(
                "the question names the protocol {named}, but is asked of {name}: leave its field \
                 `protocol` empty"
            )));
        }

        let catalogue = Catalogue::from_iter([self.entry.clone()]);
        ask(&catalogue, &Question { method, ..question.clone().protocol(name) })
    }
}

/// Returns a property of the global state. A closure cannot be inspected, so the property is taken
/// to read every field and every message, and no search skips a step that it could see.
fn property<P: 'static>(
    name: &'static str,
    modality: Modality,
    truth: impl Fn(&State<'_, P>, Option<Process>) -> Truth + Send + Sync + 'static,
) -> StateProperty {
    StateProperty::new(name, modality, Reads { messages: true, ..Reads::default() }, truth)
}

/// Returns a property of each process that is up and honest.
fn of_each<P: 'static>(
    name: &'static str,
    modality: Modality,
    truth: impl Fn(&P) -> Truth + Send + Sync + 'static,
) -> StateProperty {
    let reads = Reads { other_processes: false, ..Reads::default() };
    let mut property = StateProperty::new(name, modality, reads, move |state, who| {
        who.and_then(|who| state.process(who)).map_or(Truth::Vacuous, &truth)
    });
    property.is_of_each = true;
    property
}

impl<P: Protocol> Subject<P, P::Problem> {
    /// Requires that a predicate holds in every global state for the stable storage of the
    /// processes. It gets that of each process that is honest and has booted, also if it is down.
    ///
    /// A proof for all ballots forgets much of the volatile state, such as the tallies of a
    /// learner. So it can often decide this where it cannot decide an
    /// [`invariant`](Self::invariant).
    #[must_use]
    pub fn invariant_of_disks(
        self,
        name: &'static str,
        holds: impl Fn(&[(Process, &P::Stable)]) -> bool + Send + Sync + 'static,
    ) -> Self {
        let reads = Reads { volatile_state: false, ..Reads::default() };
        let truth = move |state: &State<'_, P>, _| {
            let disks = state.everybody().filter_map(|who| Some((who, state.stable(who)?)));
            Truth::of(holds(&Vec::from_iter(disks)), "it is false")
        };
        self.with(StateProperty::new(name, Modality::Always, reads, truth))
    }
}

impl<P, Q> From<Subject<P, Q>> for CatalogueEntry {
    fn from(subject: Subject<P, Q>) -> Self {
        subject.entry
    }
}
