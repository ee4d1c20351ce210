//! Questions about one protocol: from its type, or by its name in the catalogue.

use std::marker::PhantomData;
use std::str::FromStr;

use quorate_catalogue::{Catalogue, Entry};
use quorate_kernel::any::{Property, State};
use quorate_kernel::{Description, Judge, Problem, Protocol, Requirement};
use quorate_protocols::Catalogued;

use crate::input::question::Question;
use crate::input::scenario::Scenario;
use crate::trial::Engine;
use crate::verdict::{Error, Result, Verdict};

/// Searches every run of a protocol or a scenario of the catalogue, as `quorate check` does.
///
/// # Errors
/// If the question cannot be asked. A violation is no error: see [`Verdict`].
pub fn check(question: &Question) -> Result<Verdict> {
    answer(Engine::Check, Catalogue::known(), question.clone())
}

/// Makes one run of a protocol or a scenario of the catalogue, as `quorate run` does.
///
/// # Errors
/// If the question cannot be asked.
pub fn run(question: &Question) -> Result<Verdict> {
    answer(Engine::Run, Catalogue::known(), question.clone())
}

/// Makes so many random runs of a protocol of the catalogue, as `quorate sweep` does.
///
/// # Errors
/// If the question cannot be asked.
pub fn sweep(question: &Question, runs: u64) -> Result<Verdict> {
    answer(Engine::Sweep(runs), Catalogue::known(), question.clone())
}

fn answer(engine: Engine, catalogue: &Catalogue, question: Question) -> Result<Verdict> {
    Ok(Verdict(engine.answer(catalogue, question)?))
}

/// A protocol `P` for a problem `Q`, with what else is required of it. Ask it a [`Question`], or
/// add it to a [`Program`](crate::Program).
#[derive(Clone, Debug)]
pub struct Subject<P, Q> {
    pub(crate) entry: Entry,
    types: PhantomData<fn(P, Q)>,
}

/// A protocol on a network.
pub fn protocol<P: Protocol>() -> Subject<P, P::Problem> {
    protocol_as(P::describe())
}

/// A protocol on a network with another description than its own, such as one made at run time.
/// [`Protocol::configure`] still decides which parameters it accepts.
pub fn protocol_as<P: Protocol>(description: Description) -> Subject<P, P::Problem> {
    Subject { entry: Entry::of::<P>(description, P::configure), types: PhantomData }
}

/// A synchronous protocol.
pub fn rounds<R: Catalogued>() -> Subject<R, R::Problem> {
    rounds_as(R::describe())
}

/// A synchronous protocol with another description than its own.
pub fn rounds_as<R: Catalogued>(description: Description) -> Subject<R, R::Problem> {
    Subject { entry: Entry::of_rounds::<R>(description), types: PhantomData }
}

impl<P: 'static, Q: Problem> Subject<P, Q> {
    /// The protocol's name on the command line.
    pub fn name(&self) -> &'static str {
        self.entry.card.name
    }

    /// Requires that a predicate is true in every global state: after the boots and after each
    /// step, or after each round. It is `INVARIANT` of TLA+, and `always` of Stateright.
    ///
    /// `name` is the name of the requirement. A search then leaves out no step that changes a state
    /// or a message, so that it has more states than one of inputs and outputs alone.
    #[must_use]
    pub fn invariant(
        mut self,
        name: &'static str,
        holds: impl Fn(&State<'_, P>) -> bool + Send + Sync + 'static,
    ) -> Self {
        self.entry.require_property(Property::invariant(name, holds));
        self
    }

    /// Requires that in every fair run, each state in which `trigger` is true is followed by one in
    /// which `response` is true, or is such a state. It is `trigger ~> response` of TLA+. With a
    /// trigger that is always true, it says "again and again".
    #[must_use]
    pub fn leads_to(
        mut self,
        name: &'static str,
        trigger: impl Fn(&State<'_, P>) -> bool + Send + Sync + 'static,
        response: impl Fn(&State<'_, P>) -> bool + Send + Sync + 'static,
    ) -> Self {
        self.entry.require_property(Property::leads_to(name, trigger, response));
        self
    }

    /// Requires something more of inputs and outputs than the problem does.
    #[must_use]
    pub fn require(mut self, requirement: Requirement<Q>) -> Self {
        // The rules of a standard problem are not those of somebody's own requirement.
        let judge = requirement.judge.clone();
        let judge = Judge::shared(move |ledger, end| judge.judge(ledger, end));
        self.entry.require(Requirement::of(Requirement { judge, ..requirement }));
        self
    }

    /// Searches every run within the question's bounds.
    ///
    /// # Errors
    /// If the question cannot be asked. A violation is no error: see [`Verdict`].
    pub fn check(&self, question: &Question) -> Result<Verdict> {
        self.ask(Engine::Check, question)
    }

    /// Makes one run.
    ///
    /// # Errors
    /// If the question cannot be asked.
    pub fn run(&self, question: &Question) -> Result<Verdict> {
        self.ask(Engine::Run, question)
    }

    /// Makes so many random runs in virtual time.
    ///
    /// # Errors
    /// If the question cannot be asked.
    pub fn sweep(&self, question: &Question, runs: u64) -> Result<Verdict> {
        self.ask(Engine::Sweep(runs), question)
    }

    fn ask(&self, engine: Engine, question: &Question) -> Result<Verdict> {
        let mut catalogue = Catalogue::known().clone();
        catalogue.add(self.entry.clone());
        answer(engine, &catalogue, question.clone().protocol(self.name()))
    }
}

/// Reads the text of a scenario file.
impl FromStr for Question {
    type Err = Error;

    fn from_str(text: &str) -> Result<Self> {
        Ok(Scenario::of("the scenario", text).parse()?)
    }
}
