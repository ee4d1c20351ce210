//! Derives further experiments from the one that was asked.
//!
//! A derived experiment is resolved from a question like any other. So its scope is consistent,
//! and its question is a command that reproduces whatever an engine finds in it.
//!
//! Terms:
//! - An *experiment* is a question with its defaults filled in from its protocol.
//! - A *scope* is a set of runs: the group, the inputs, the model, and the *limits*, which say how
//!   often something such as a crash may happen. One scope *covers* another if it has all runs of
//!   that other.
//! - A *rule of the model* is something that the model takes for granted, such as that no message
//!   is duplicated.
//! - A *ballot* is a numbered attempt to decide, such as a term of Raft. A proof *for all ballots*
//!   covers any number of them.
//! - `unclaimed` says which requirements are judged besides those that the protocol promises in the
//!   model of the question.

use std::sync::Arc;

use quorate_catalogue::CatalogueEntry;
use quorate_kernel::{Assumption, Faults, Links, TimeBound, Timing};

use crate::error::Result;
use crate::experiment::{CALLS_FAIL, Experiment, Network, REPEAT_REQUESTS};
use crate::question::{Max, Question};
use crate::scope::{Limit, Limits};
use crate::script::Event;

/// The highest number to which a limit is raised.
pub(crate) const RAISED_MAX: u16 = 16;

/// The drift with which a proof is tested that assumes none. It is twice the rate at which NTP may
/// slew a clock.
const TESTED_DRIFT_PPM: u32 = 1_000;

/// The resolution with which a proof is tested that assumes exact readings. It is the millisecond,
/// in which most programs take their timestamps.
pub(crate) const TESTED_RESOLUTION_TICKS: u64 = 1_000;

/// One step from a scope to a wider one. Raising a bound of a proof and testing an assumption are
/// both such steps.
#[derive(Clone, Debug)]
pub(crate) enum Widening {
    /// Allows something to happen once more.
    Raise(Limit),
    /// Allows something to happen any number of times.
    Lift(Limit),
    /// Takes these inputs, or every vector of inputs if the list is empty.
    Inputs(Vec<String>),
    /// Lets any process be the traitor.
    AnyTraitor,
    /// Drops a rule of the model.
    Drop(Assumption),
}

impl Experiment {
    /// Checks another question about the same protocol. Its budget counts from the same instant.
    ///
    /// # Errors
    /// If the question is invalid.
    pub fn with(&self, mut question: Question) -> Result<Self> {
        // If a proof for all ballots fails, bounded searches follow, and those have no certificate.
        if self.question.has_any_rounds() && !question.has_any_rounds() {
            question.files.certificate = None;
            question.bounds.max_entries = None;
        }
        // These files are resources, which the new experiment inherits.
        question.files.checkpoint = None;
        question.files.hosts = None;

        Self::resolve(Arc::clone(&self.declared), question, Some(self))
    }

    /// Returns the experiment of another question, unless the protocol refuses that question.
    pub(crate) fn try_with(&self, question: Question) -> Option<Self> {
        let experiment = self.with(question).ok()?;
        experiment.requirements().ok()?;
        Some(experiment)
    }

    /// Returns the same experiment with other code for its protocol. It keeps the network of this
    /// one, whatever the new code declares.
    pub(crate) fn with_code(&self, entry: CatalogueEntry) -> Result<Self> {
        let experiment = Self::resolve(Arc::new(entry), self.question.clone(), Some(self))?;
        experiment.with_network(self.network.clone())
    }

    /// Returns the same experiment on another network, with the scope that follows from it.
    pub(crate) fn with_network(mut self, network: Option<Network>) -> Result<Self> {
        self.network = network;
        self.scope = self.resolve_scope()?;
        Ok(self)
    }

    /// Returns the experiment of `question` within `limits`. It judges the same requirements as
    /// this one, although a narrower model might promise more of them.
    pub(crate) fn restricted(&self, mut question: Question, limits: &Limits) -> Result<Self> {
        limits.write_to(&mut question);
        let mut experiment = self.with(question)?;
        // Some limits have no key in a question.
        experiment.scope.limits.clone_from(limits);
        experiment.unclaimed = self.unclaimed;
        Ok(experiment)
    }

    /// Returns the same experiment within other limits.
    pub(crate) fn with_limits(&self, limits: &Limits) -> Result<Self> {
        self.restricted(self.question.clone(), limits)
    }

    /// Returns the same experiment with another bound for one limit.
    pub(crate) fn with_limit(&self, limit: Limit, bound: impl Into<Max<u16>>) -> Result<Self> {
        let mut limits = self.scope.limits.clone();
        limits.set(limit, bound);
        self.with_limits(&limits)
    }

    /// Returns the experiment after one step of widening. Returns `None` if the step adds no run,
    /// or the protocol refuses the result.
    pub(crate) fn widen(&self, step: &Widening) -> Option<Self> {
        let mut question = self.question.clone();
        let mut limits = self.scope.limits.clone();
        match step {
            // Naming restarts would add them to a model without any, and a search has none beside
            // traitors.
            Widening::Raise(Limit::Restarts) | Widening::Lift(Limit::Restarts)
                if !self.has_restarts() || self.faults == Faults::Byzantine =>
            {
                return None;
            }
            Widening::Raise(limit) => {
                let raised = limits.count(*limit)?.checked_add(1)?;
                if raised > RAISED_MAX {
                    return None;
                }
                limits.set(*limit, raised);
            }
            // A search has no default bound on lies, so the command can do without the option.
            Widening::Lift(Limit::Lies) => limits.name(Limit::Lies, None),
            Widening::Lift(limit) => limits.set(*limit, Max::Any),
            Widening::Inputs(inputs) => question.subject.inputs.clone_from(inputs),
            Widening::AnyTraitor => {
                question.script.events.retain(|event| !matches!(event, Event::Traitor { .. }));
            }
            Widening::Drop(rule) => {
                drop_rule(*rule, self.clocks().is_some(), &mut question, &mut limits);
            }
        }

        let wider = self.restricted(question, &limits).ok()?;
        // Selecting the requirements configures the protocol, which may refuse the question.
        wider.requirements().ok()?;
        if self.scope.covers(&wider.scope) {
            return None;
        }
        Some(wider)
    }
}

/// Changes a question and its limits so that they also have the runs that break `rule`.
fn drop_rule(rule: Assumption, has_clocks: bool, question: &mut Question, limits: &mut Limits) {
    match rule {
        Assumption::ImmediateSelfMessages => question.model.queue_self_messages = true,
        Assumption::AllRequests => question.model.optional_requests = true,
        Assumption::RandomChoices => question.search.adversarial_coins = true,
        Assumption::NoDuplicates => question.model.links = Some(Links::Lossy),
        Assumption::Fifo => question.model.reorder = true,
        Assumption::NoRestarts => limits.set(Limit::Restarts, 1),
        Assumption::NoDrift => {
            question.model.clocks.get_or_insert_default().drift_ppm = Some(TESTED_DRIFT_PPM);
        }
        Assumption::NoPauses if has_clocks => {
            question.model.clocks.get_or_insert_default().pause = Some(TimeBound::Any);
        }
        // A pause makes the messages and the timers of its process late by any time. If every
        // process may pause, no bound on time is left.
        Assumption::NoPauses => {
            question.model.timing = Some(Timing::Asynchronous);
            question.script.events.retain(|event| !matches!(event, Event::Delay { .. }));
        }
        Assumption::NoRepeatedRequests => {
            question.subject.set.insert(REPEAT_REQUESTS.into(), "1".into());
        }
        Assumption::DistinctReadings => {
            let clocks = question.model.clocks.get_or_insert_default();
            clocks.resolution_ticks = Some(TESTED_RESOLUTION_TICKS);
        }
        Assumption::NoClockJumps => {
            question.model.clocks.get_or_insert_default().jump = Some(TimeBound::Any);
        }
        Assumption::BootTogether => {
            question.model.clocks.get_or_insert_default().boots = Some(TimeBound::Any);
        }
        Assumption::NoFailedCalls => {
            question.subject.set.insert(CALLS_FAIL.into(), "1".into());
        }
    }
}
