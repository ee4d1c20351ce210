//! Decides whether one run is among the runs of a scope.
//!
//! A counterexample comes from an engine that was given some scope, and not always the asked one.
//! So the judge does not trust it. The validator of traces checks that the run keeps to the model
//! in which it was made. This module checks that that model allows no more than the asked one, and
//! counts the faults in the trace.
//!
//! Terms:
//!
//! - A *scope* is a set of runs. The question has the *asked* one, and a search reports the one
//!   that it has *covered*. A *gap* is a respect in which that lacks asked runs.
//! - A *traitor* is a Byzantine process, and a *lie* is a message that it sends in place of the
//!   honest one.
//! - *GST* is the time from which a partially synchronous network is timely.
//! - A *role* is a kind of process beside the n members of the group, with faults of its own.
//! - A *flip* is a fault that changes one bit of a message or of a state.

use quorate_kernel::{Links, Process, Timing};
use quorate_simulator::semantics::{FaultModel, SystemModel};
use quorate_trace::{EventKind, Fault, Trace};

use super::gaps::Dimension;
use super::limits::Limit;
use super::{Model, Scope};
use crate::question::Max;

/// What decides whether a run belongs to a scope.
pub(crate) struct RunFacts<'r> {
    /// The scope of the experiment in which the run was made.
    pub(crate) made_in: &'r Scope,
    /// The model that the simulator has obeyed, if the run is on a network.
    pub(crate) system: Option<&'r SystemModel>,
    /// The events of the run, unless they were too many to record.
    pub(crate) trace: Option<&'r Trace>,
    pub(crate) traitors: Vec<Process>,
    /// Whether the run is a finite prefix, and not a whole run that must be fair.
    pub(crate) is_prefix: bool,
    /// Whether GST comes within the run.
    pub(crate) has_gst: bool,
}

/// The dimensions in which a run lies outside a scope.
#[derive(Default)]
struct Departures(Vec<Dimension>);

impl Departures {
    fn require(&mut self, dimension: Dimension, is_kept: bool) {
        if !is_kept {
            self.0.push(dimension);
        }
    }
}

impl Scope {
    /// Returns the dimensions in which a run lies outside this scope. The scope admits the run if
    /// there are none.
    pub(crate) fn departures(&self, run: &RunFacts<'_>) -> Vec<Dimension> {
        let mut departures = Departures::default();
        self.check_start(run, &mut departures);

        match (&self.model, run.system, &run.made_in.model) {
            (Model::Network { system, .. }, Some(made), _) => {
                check_network(system, made, run.is_prefix, &mut departures);
            }
            (Model::Rounds(asked), None, Model::Rounds(made)) => {
                // The number of faulty processes is compared as a part of the group.
                let is_same = *made == FaultModel { faulty_max: made.faulty_max, ..asked.clone() };
                departures.require(Dimension::Faults, is_same);
            }
            _ => departures.0.push(Dimension::Timing),
        }

        if let Some(limit) = self.exceeded_limit(run) {
            departures.0.push(Dimension::Limit(limit));
        }
        departures.0
    }

    /// Checks that a run has the asked group and parameters, and the inputs and traitors that are
    /// named.
    fn check_start(&self, run: &RunFacts<'_>, departures: &mut Departures) {
        let asked = &self.start;
        let made = &run.made_in.start;

        departures.require(Dimension::N, made.group.n == asked.group.n);
        departures.require(Dimension::F, made.group.f == asked.group.f);
        departures.require(Dimension::Values, made.domain == asked.domain);
        departures.require(Dimension::Commander, made.commander == asked.commander);
        departures.require(Dimension::Rounds, made.rounds == asked.rounds);
        for key in made.settings.keys().chain(asked.settings.keys()) {
            let is_same = made.settings.get(key) == asked.settings.get(key);
            departures.require(Dimension::Setting(key.clone()), is_same);
        }

        let has_asked_inputs = asked.inputs.is_none() || made.inputs == asked.inputs;
        departures.require(Dimension::Inputs, has_asked_inputs);
        let has_asked_traitors = asked.traitors.iter().all(|named| run.traitors.contains(named));
        departures.require(Dimension::Traitors, has_asked_traitors);
        departures.require(
            Dimension::RequestsFirst,
            made.has_requests_first || !asked.has_requests_first,
        );
    }

    /// Returns the first limit that a run on a network exceeds.
    pub(crate) fn exceeded_limit(&self, run: &RunFacts<'_>) -> Option<Limit> {
        let system = self.system()?;

        // A trace does not show the round of a process, nor tell a lost message from one that is
        // still in flight. So for these two limits the engine's own bound counts.
        for limit in [Limit::Rounds, Limit::Losses] {
            if run.made_in.limit(limit) > self.limit(limit) {
                return Some(limit);
            }
        }

        let trace = run.trace?;
        let is_traitor = |id: u16| {
            let mut faulty = trace.header.faulty.iter();
            faulty.any(|faulty| faulty.process == id && faulty.kind == Fault::Traitor)
        };
        let exceeds = |limit: Limit, is_counted: &dyn Fn(&EventKind) -> bool| {
            let Max::Count(most) = self.limit(limit) else { return false };
            // What a traitor does to itself is no fault, since it may behave in any way.
            let correct = trace.events.iter().filter(|event| !is_traitor(event.process));
            correct.filter(|event| is_counted(&event.kind)).count() > most.into()
        };

        // Timeouts are counted only before GST, and not in a run that must be fair.
        let counts_timeouts = run.is_prefix && !run.has_gst && system.timing != Timing::Synchronous;
        let is_timeout =
            |kind: &EventKind| matches!(kind, EventKind::Timer { spontaneous: false, .. });
        if counts_timeouts && exceeds(Limit::Timeouts, &is_timeout) {
            return Some(Limit::Timeouts);
        }

        // Without a named bound, the model limits the crashes, and the validator checks that. A
        // process that detects a flipped bit stops and restarts by itself, which is not counted.
        let has_bound = self.limits.count(Limit::Crashes).is_some()
            || self.limits.count(Limit::Restarts).is_some();
        if has_bound && system.flips_max == 0 {
            if exceeds(Limit::Crashes, &|kind| matches!(kind, EventKind::Crash { .. })) {
                return Some(Limit::Crashes);
            }
            if exceeds(Limit::Restarts, &|kind| matches!(kind, EventKind::Restart { .. })) {
                return Some(Limit::Restarts);
            }
        }

        let is_lie =
            |kind: &EventKind| matches!(kind, EventKind::Receive { from, .. } if is_traitor(*from));
        exceeds(Limit::Lies, &is_lie).then_some(Limit::Lies)
    }
}

/// Checks that the model in which a run was `made` allows nothing that the `asked` one forbids.
fn check_network(
    asked: &SystemModel,
    made: &SystemModel,
    is_prefix: bool,
    departures: &mut Departures,
) {
    let SystemModel {
        timing,
        links,
        fifo,
        duplicates,
        queues_self_messages,
        delay_ticks: _,
        clocks,
        faults,
        // The number of faulty processes is compared as a part of the group and of the roles.
        faulty_max: _,
        ref roles,
        restarts,
        lossy_disks,
        flips_max,
        protection,
    } = *asked;

    // Any finite run is possible under partial synchrony, because GST may come after it.
    let is_before_gst = timing != Timing::Synchronous && is_prefix;
    let is_settled = timing == Timing::Asynchronous && made.timing == Timing::Partial;
    departures.require(Dimension::Timing, made.timing == timing || is_before_gst || is_settled);

    let has_asked_clocks = match (clocks, made.clocks) {
        (Some(asked), Some(made)) => asked.includes(made),
        (asked, made) => asked == made,
    };
    departures.require(Dimension::Clocks, has_asked_clocks);

    // Links are ordered from those that lose nothing to those that may lose anything.
    departures.require(Dimension::Links, made.links <= links);
    departures.require(Dimension::Fifo, made.fifo || !fifo);
    let may_duplicate = links == Links::Lossy && duplicates;
    let has_duplicates = made.links == Links::Lossy && made.duplicates;
    departures.require(Dimension::Duplicates, may_duplicate || !has_duplicates);
    departures.require(Dimension::SelfMessages, made.queues_self_messages == queues_self_messages);

    departures.require(Dimension::Faults, made.faults == faults);
    departures.require(Dimension::Roles, made.roles.others() == roles.others());
    departures.require(Dimension::Recovery, restarts || !made.restarts);
    departures.require(Dimension::Disks, lossy_disks || !made.lossy_disks);
    departures.require(Dimension::Flips, made.flips_max <= flips_max);
    departures.require(Dimension::Protection, made.protection == protection);
}
