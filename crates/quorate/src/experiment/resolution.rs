//! Works out which runs a question means. Nothing else reads the options that select runs in order
//! to decide that, and no resource is read here (decision 0075).
//!
//! Terms:
//! - A *scope* is a set of runs: the group, the inputs, the model, and the *limits*, which say how
//!   often something such as a crash may happen.
//! - The *descriptor* is what a protocol declares about itself, such as the faults, timing and
//!   links that it is made for.
//! - The *durations* of timers are `Ignored` (any running timer may fire next), `Ordered` (none
//!   fires before a shorter one that its process has set no later), or `Exact` (timers and messages
//!   keep to their times while the network is timely).
//! - A *traitor* is a Byzantine process. *Twins* are two correct copies of a process that together
//!   play one traitor.
//! - A task *needs the state graph* if its answer is read off the graph of all states, as for
//!   `undecided` and `probabilities`.
//! - *GST* is the time from which a partially synchronous network is timely.

use std::collections::BTreeMap;

use quorate_catalogue::capabilities;
use quorate_checker::network::Durations;
use quorate_kernel::any::StateProperty;
use quorate_kernel::{Faults, Timing};

use crate::error::{Result, refuse};
use crate::experiment::Experiment;
use crate::question::{Adversary, Fairness, Max};
use crate::scope::{Clocks, InfiniteRuns, Limits, Model, Scope, Start, USUAL_TIMER_RATIO};
use crate::script::Event;

impl Experiment {
    /// Returns the scope of the question, once its group, model and requirements are known.
    ///
    /// An option that names its default gives the same scope as leaving the option out.
    pub(super) fn resolve_scope(&self) -> Result<Scope> {
        let search = &self.question.search;
        let timer_ratio = self.question.bounds.timer_ratio.unwrap_or(USUAL_TIMER_RATIO);
        let durations = self.durations();
        if durations == Durations::Exact && timer_ratio != USUAL_TIMER_RATIO {
            refuse!("timer-ratio" => "the timers of {} keep to their durations, so `timer-ratio` \
                has nothing to bound: leave it out, or add `untimed` to ignore the durations",
                self.descriptor.name);
        }

        let model = match self.model() {
            None => Model::Rounds(self.fault_model()),
            Some(system) => Model::Network {
                system: system.clone(),
                lossy_covers_all_links: self.may_weaken_links(),
            },
        };
        let delay_ticks = self.network.as_ref().and_then(|network| network.scripted.delay_ticks);
        Ok(Scope {
            start: self.start(),
            model,
            adversary: search.adversary.unwrap_or(Adversary::Messages),
            clocks: Clocks {
                durations,
                least_delay_ticks: delay_ticks.map_or(0, |(least, _)| least),
            },
            infinite_runs: InfiniteRuns {
                fairness: search.fairness.unwrap_or(Fairness::Weak),
                has_adversarial_coins: search.adversarial_coins,
                timer_ratio: Max::Count(timer_ratio),
            },
            limits: Limits::of(&self.question),
            incomplete: Vec::new(),
        })
    }

    fn start(&self) -> Start {
        let mut settings = BTreeMap::new();
        for parameter in self.descriptor.parameters {
            // The first value of a parameter is its default.
            settings.insert(parameter.key.to_owned(), parameter.values[0].to_owned());
        }
        settings.extend(self.settings());

        let mut events = self.question.script.events.clone();
        // The named traitors have a field of their own.
        events.retain(|event| !matches!(event, Event::Traitor { .. }));

        Start {
            group: self.group,
            sizes: None,
            domain: self.domain,
            commander: self.distinguished,
            settings,
            rounds: if self.descriptor.in_rounds {
                self.question.subject.last_round()
            } else {
                None
            },
            inputs: self.inputs.clone(),
            traitors: self.traitors.iter().map(|(traitor, _)| *traitor).collect(),
            events,
            has_optional_requests: self.has_optional_requests(),
            // Rounds begin with all inputs anyway.
            has_requests_first: self.question.model.requests_first && self.network.is_some(),
        }
    }

    /// Returns what the durations of timers and messages mean (see "Time" in
    /// docs/reference/fault-model.md).
    fn durations(&self) -> Durations {
        if self.question.search.untimed || self.descriptor.in_rounds {
            return Durations::Ignored;
        }
        if self.clocks().is_some() {
            return Durations::Exact;
        }

        // A user's protocol may rely on its durations, whereas those of the catalogue claim to be
        // correct with any. Under synchrony all rely on them, unless they only wait for messages.
        let is_relied_on = self.capabilities.durations == capabilities::Durations::Matter;
        let needs_synchrony = self.timing() == Timing::Synchronous && !self.waits_for_messages();
        let is_ever_timely = self.timing() != Timing::Asynchronous;
        if (is_relied_on || needs_synchrony) && is_ever_timely && self.has_model_of_timely_runs() {
            Durations::Exact
        } else if is_relied_on {
            Durations::Ordered
        } else {
            Durations::Ignored
        }
    }

    /// Returns false for the faults and tasks for which exact durations are not defined. A timely
    /// network then means that messages are faster than timers, and the verdict says so.
    fn has_model_of_timely_runs(&self) -> bool {
        // With signatures, a search may have to play the traitors as twins, which cannot forge.
        let has_twins = self.question.search.adversary == Some(Adversary::Twins)
            || self.descriptor.signed && self.faults == Faults::Byzantine;
        !has_twins && !self.has_omissions() && self.flips == 0 && !self.task.needs_state_graph()
    }

    /// Returns true if the protocol assumes synchrony and declares a search, which says that none
    /// of its timers is faster than a message. A search without durations can then model synchrony.
    pub(crate) fn waits_for_messages(&self) -> bool {
        let descriptor = &self.descriptor;
        descriptor.timing == Timing::Synchronous
            && !descriptor.in_rounds
            && descriptor.search.enabled
    }

    /// Returns true if each run on better links is also a run on links that lose, duplicate and
    /// reorder, as far as the requirements can tell. That fails if a requirement counts losses or
    /// reads the messages in flight, and under any synchrony, where links stop losing.
    pub(crate) fn may_weaken_links(&self) -> bool {
        self.timing() == Timing::Asynchronous
            && self.clocks().is_none()
            && !self.descriptor.counts_losses
            && !self.instrumentation().properties.iter().any(StateProperty::reads_messages)
    }
}
