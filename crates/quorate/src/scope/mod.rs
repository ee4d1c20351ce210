//! One value that says which runs are meant (decision 0075).
//!
//! A question is resolved once into the `Scope` that is *asked*. An engine takes that scope or a
//! narrower one, and returns the scope that it has *covered*. The judge compares the two. Each
//! respect in which the covered scope has fewer runs is a [`Gap`]. Without a gap the verdict is
//! "proved", and otherwise the gaps are the bounds in "proved within bounds".
//!
//! Two relations must agree, and the tests of this module check on random runs that they do: if a
//! scope leaves no gap in another (`gaps.rs`), it admits each run that the other admits
//! (`admission.rs`).
//!
//! Terms:
//!
//! - A *traitor* is a Byzantine process, and a *lie* is a message that it sends in place of the
//!   honest one.
//! - *GST* is the time from which a partially synchronous network is timely.
//! - A *script* is the list of events that a question gives, such as a crash or a request.
//! - A *flip* is a fault that changes one bit of a message or of a state.
//! - The *plan* chooses the jobs of the engines, and the *judge* draws the verdict from their
//!   results. A limit is *named* if it is given, as a number or as `any`.

mod admission;
mod gaps;
mod limits;

use std::collections::BTreeMap;

use quorate_checker::network::Durations;
use quorate_kernel::{Domain, Faults, Group, Process, Timing, Value};
use quorate_simulator::semantics::{FaultModel, SystemModel};
use quorate_threshold::theorem::Sizes;

pub(crate) use self::admission::RunFacts;
pub use self::gaps::{Dimension, Gap};
pub use self::limits::Limit;
pub(crate) use self::limits::Limits;
use crate::question::{Adversary, Fairness, Max};
use crate::script::Event;

/// After GST, how often other timers may fire before a pending timer must, unless the question
/// gives another number.
pub(crate) const USUAL_TIMER_RATIO: u8 = 2;

/// A set of runs of one protocol.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct Scope {
    pub(crate) start: Start,
    pub(crate) model: Model,
    /// Whether a traitor sends any message, or is two correct copies of a process.
    pub(crate) adversary: Adversary,
    pub(crate) clocks: Clocks,
    pub(crate) infinite_runs: InfiniteRuns,
    /// The limits as they are named. [`Scope::limit`] gives what they amount to in the model.
    pub(crate) limits: Limits,
    /// The dimensions in which an engine has left out runs without being able to say which, for
    /// example because the protocol does not declare its lies. An asked scope has none.
    pub(crate) incomplete: Vec<Dimension>,
}

/// How the runs begin, and the events that all of them have.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct Start {
    pub(crate) group: Group,
    /// The sizes whose groups take the place of `group`, if a theorem is about several.
    pub(crate) sizes: Option<Sizes>,
    pub(crate) domain: Domain,
    /// The commander, the first king or the first leader.
    pub(crate) commander: Process,
    /// The value of each parameter of the protocol, whether it is given or the default.
    pub(crate) settings: BTreeMap<String, String>,
    /// For a protocol in rounds, the number of rounds if it is given. That number is no limit,
    /// because the protocol decides in its last round, so fewer rounds give other runs.
    pub(crate) rounds: Option<u16>,
    /// The input of each process, or `None` for every vector of inputs.
    pub(crate) inputs: Option<Vec<Option<Value>>>,
    /// The processes that are traitors in every run. If it is empty, any f processes may be.
    pub(crate) traitors: Vec<Process>,
    /// The scripted events, besides those that name traitors.
    pub(crate) events: Vec<Event>,
    /// Whether some processes may never make their request.
    pub(crate) has_optional_requests: bool,
    /// Whether all requests are made before the first message arrives.
    pub(crate) has_requests_first: bool,
}

/// What may fail.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) enum Model {
    Rounds(FaultModel),
    Network {
        system: SystemModel,
        /// Whether the requirements cannot tell a run on better links from one on lossy links. If
        /// so, lossy links stand for all kinds of links.
        lossy_covers_all_links: bool,
    },
}

/// What the durations of timers and messages mean.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct Clocks {
    pub(crate) durations: Durations,
    /// The least delay of a message, in ticks.
    pub(crate) least_delay_ticks: u64,
}

/// Which infinite runs count as counterexamples to liveness.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct InfiniteRuns {
    pub(crate) fairness: Fairness,
    /// Whether the adversary chooses the results of coins. If not, runs of probability 0 are left
    /// out.
    pub(crate) has_adversarial_coins: bool,
    /// After GST, how often other timers may fire before a pending timer must.
    pub(crate) timer_ratio: Max<u8>,
}

impl Scope {
    /// Returns the runs of a group in which nothing fails, in synchronous rounds.
    pub(crate) fn faultless(group: Group, domain: Domain) -> Self {
        let start = Start {
            group,
            sizes: None,
            domain,
            commander: Process::default(),
            settings: BTreeMap::new(),
            rounds: None,
            inputs: None,
            traitors: Vec::new(),
            events: Vec::new(),
            has_optional_requests: false,
            has_requests_first: false,
        };
        Self {
            start,
            model: Model::Rounds(FaultModel::of(group, Faults::None)),
            adversary: Adversary::Messages,
            clocks: Clocks { durations: Durations::Ignored, least_delay_ticks: 0 },
            infinite_runs: InfiniteRuns::USUAL,
            limits: Limits::default(),
            incomplete: Vec::new(),
        }
    }

    /// Returns the model of the network, or `None` in synchronous rounds.
    pub(crate) fn system(&self) -> Option<&SystemModel> {
        match &self.model {
            Model::Rounds(_) => None,
            Model::Network { system, .. } => Some(system),
        }
    }

    pub(crate) fn timing(&self) -> Timing {
        self.system().map_or(Timing::Synchronous, |system| system.timing)
    }

    /// Returns true if no timer fires before a shorter one that its process has set no later.
    pub(crate) fn keeps_timer_order(&self) -> bool {
        self.clocks.durations != Durations::Ignored
    }

    /// Returns true if timers and messages keep to their durations while the network is timely,
    /// which is always under synchrony, and after GST under partial synchrony.
    pub(crate) fn has_exact_durations(&self) -> bool {
        self.clocks.durations == Durations::Exact
    }

    /// Returns the number of processes that may crash and stay down.
    pub(crate) fn lasting_crashes(&self) -> u16 {
        let (faults, faulty_max) = match &self.model {
            Model::Rounds(model) => (model.faults, model.faulty_max),
            Model::Network { system, .. } => (system.faults, system.faulty_max),
        };
        match faults {
            // A traitor that falls silent has not crashed.
            Faults::None | Faults::Byzantine => 0,
            _ => faulty_max,
        }
    }

    /// Returns how often something can happen in a run of this scope.
    ///
    /// This is the only place that knows how limits depend on each other and on the model. For
    /// example, with f = 1 and one restart no run has three crashes, whatever bound is named.
    pub(crate) fn limit(&self, limit: Limit) -> Max<u16> {
        let named = self.limits.get(limit);
        let Some(system) = self.system() else {
            // Rounds have no timers and no restarts, and their search refuses to count crashes or
            // lies.
            return if limit == Limit::Losses { named } else { Max::Any };
        };

        match limit {
            Limit::Restarts if !system.restarts => Max::Count(0),
            // A process that detects a flipped bit restarts without a crash.
            Limit::Restarts if system.flips_max > 0 => named,
            Limit::Restarts => named.min(self.limits.get(Limit::Crashes)),
            // Only so many processes stay down, so each further crash needs a restart.
            Limit::Crashes => match self.limit(Limit::Restarts) {
                Max::Count(restarts) => {
                    named.min(Max::Count(self.lasting_crashes().saturating_add(restarts)))
                }
                Max::Any => named,
            },
            Limit::Lies if system.faults != Faults::Byzantine || system.faulty_max == 0 => Max::Any,
            _ => named,
        }
    }

    /// Returns all runs of the same protocol in the same model: with any inputs, any traitors, no
    /// script and no limits. The gaps of a proof in that scope are what its reader must be told.
    pub(crate) fn unrestricted(&self) -> Self {
        let start = Start {
            inputs: None,
            traitors: Vec::new(),
            events: Vec::new(),
            has_requests_first: false,
            ..self.start.clone()
        };
        Self { start, adversary: Adversary::Messages, limits: Limits::default(), ..self.clone() }
    }

    /// Returns the scope with the smallest bounds that a check may choose for the limits that are
    /// not named.
    ///
    /// Who gives one bound asks for a bounded search, and leaves the other bounds to Quorate. Such
    /// a check is finished once it covers the returned scope. That scope still has each kind of
    /// fault, so "crash faults" are never proved without a crash.
    pub(crate) fn with_least_defaults(&self) -> Self {
        let mut limits = self.limits.clone();

        limits.set_default(Limit::Timeouts, 0);
        limits.set_default(Limit::Retries, 0);
        limits.set_default(Limit::Code, 0);
        if self.limits.names_endless_runs() {
            limits.set_default(Limit::Rounds, 0);
        }
        // A synchronous network has no time before GST, in which timeouts would be counted.
        if self.timing() == Timing::Synchronous {
            limits.set(Limit::Timeouts, 0);
        }

        // Each restart needs a crash, and each crash beyond the lasting ones needs a restart.
        let lasting = self.lasting_crashes();
        let named_crashes = self.limits.count(Limit::Crashes).unwrap_or(0);
        limits.set_default(Limit::Restarts, named_crashes.saturating_sub(lasting));
        limits.set_default(Limit::Crashes, limits.get(Limit::Restarts).max(Max::Count(lasting)));

        Self { limits, ..self.clone() }
    }
}

impl InfiniteRuns {
    /// Weak fairness and random coins, which hold unless the question says otherwise.
    pub(crate) const USUAL: Self = Self {
        fairness: Fairness::Weak,
        has_adversarial_coins: false,
        timer_ratio: Max::Count(USUAL_TIMER_RATIO),
    };
}

#[cfg(test)]
mod tests;
