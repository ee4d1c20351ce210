//! Searches every run on a network within bounds.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Instant;

use quorate_checker::network::{
    ANY, Durations, LOSSES_MAX, NetworkSearchOptions, NetworkSearchResult, PersistentSets,
    SearchFindings, SearchScope, TIMER_RATIO_GROUP_MAX,
};
use quorate_checker::{SearchBudget, StopReason, network as checker};
use quorate_kernel::any::is_no_panic;
use quorate_kernel::{
    Faults, Inputs, Links, Problem as _, ProcessSet, RequirementClass, Timing, Value,
    substitute_names,
};
use quorate_problems::Unspecified;
use quorate_simulator::semantics::{ByzantineStrategy, FaultEvent};
use quorate_simulator::{CheckedRun, RunBounds, RunPlan};
use quorate_trace::EventKind;
use quorate_trace::validator::CounterexampleKind;

use crate::engine::{NetworkRunner, check_unscripted, checkpoint, search_budget};
use crate::error::{Error, Result, refuse};
use crate::evidence::{Counterexample, Evidence, Finding, Gap, Limit, Scope, Source, Stop};
use crate::note::Note;
use crate::progress::searching;
use crate::question::{Adversary, Bounds, Fairness, Max, Question};
use crate::run::Run;
use crate::statistics::SearchStatistics;
use crate::work::Work;

/// The work of a search after the first violation, to decide the other requirements.
const AFTER_VIOLATION: Work = Work::seconds(5.0);

/// The maximum number of input vectors that a search enumerates.
const INPUT_VECTORS_MAX: usize = 1 << 16;

/// Up to this many states, a user's protocol is searched with all senders together, without
/// trusting its declaration that senders are independent.
const UNSPLIT_STATES_MAX: u64 = 500_000;

/// The minimum total number of events in the random runs that cross-check a model-checking result:
/// about 30 ms.
const EVENTS_MIN: u64 = 40_000;

/// The cross-check simulates one event per this many search transitions: about 5% of the search
/// time.
const TRANSITIONS_PER_EVENT: u64 = 200;

/// The event limit of one random run that cross-checks a model-checking result.
const RUN_EVENTS: u64 = 2_000;

/// The cost of starting a random run, in events, as charged to the event budget of the cross-check.
const RUN_COST: u64 = 20;

/// The steps of a run at which an extra search stops, since a counter or a queue may grow for ever.
const SHORT_DEPTH: u32 = 200;

/// The time for a state with a zone, as a multiple of the time for a state without one.
const ZONE_COST: u64 = 4;

/// The least bound on delays with which the steps of a timed run can be put in order within it.
const DELAY_TICKS_MIN: u64 = 100;
/// The work after which a search with durations first gives way to one without.
const TIMED_WORK: Work = Work::STATE.times(400_000);
/// The work for infinite runs in that first search with durations.
const TIMED_LIVENESS: Work = Work::seconds(5.0);

/// The number of honest copies that play one traitor as twins.
const COPIES: u8 = 2;

/// The options of a breadth-first search.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Search {
    /// The work for infinite runs, beside that for the finite ones, or `None` for no limit.
    pub(crate) liveness: Option<Work>,
    /// Whether an unfinished search says nothing, because the verdict can do without it.
    pub(crate) is_optional: bool,
    /// Whether the search drops the bound on timeouts.
    pub(crate) any_timeouts: bool,
    /// Whether the search is only for a sparse network, and ends at once on any other.
    pub(crate) is_sparse: bool,
}

impl Search {
    /// A search of the finite and the infinite runs that the verdict needs.
    pub(crate) const WHOLE: Self =
        Self { liveness: None, is_optional: false, any_timeouts: false, is_sparse: false };
    /// A search of the finite and the infinite runs that the verdict can do without.
    pub(crate) const OPTIONAL: Self = Self { is_optional: true, ..Self::WHOLE };
    /// An optional search of the finite runs alone.
    pub(crate) const FINITE: Self = Self { liveness: Some(Work::ZERO), ..Self::OPTIONAL };
}

impl NetworkRunner<'_> {
    /// Refuses the models and the events that the checker cannot honour.
    pub(crate) fn check_searchable(&self) -> Result<()> {
        let (experiment, model) = (self.experiment, &self.network.model);
        let models_synchrony = experiment.waits_for_messages() || experiment.is_timed();
        if model.timing == Timing::Synchronous && !models_synchrony {
            refuse!("timing" =>
                "this search cannot follow the durations that synchrony needs: take `timing = \
                partial` or asynchronous, or sample runs with `method = sweep`, which keeps every \
                bound on time");
        }
        let has_zones = model.timing == Timing::Synchronous && experiment.is_timed();
        if has_zones && model.delay_ticks < DELAY_TICKS_MIN {
            refuse!("delay" => "a search puts simultaneous steps some microseconds apart, so it \
                needs a `delay` of at least 100us: make all times longer by one factor");
        }
        if matches!(model.faults, Faults::Omission | Faults::GeneralOmission) {
            refuse!("faults" =>
                "on a network a process that omits is one whose links lose messages: \
                take `links = lossy` with `faults = crash`, or make many runs with `method = \
                sweep`");
        }
        if !model.protection.is_none() && !model.restarts {
            refuse!("protect" => "a search on a network follows detected errors only if processes \
                restart: take a protocol that stores records, as paxos, or `method = sweep`");
        }
        check_unscripted(self.experiment)
    }

    fn scope(&self, durations: Durations) -> Result<SearchScope> {
        let (experiment, model) = (self.experiment, &self.network.model);
        let Question { subject, bounds, search, .. } = &experiment.question;
        let Bounds {
            max_timeouts,
            max_crashes,
            max_restarts,
            max_lies,
            max_losses,
            max_entries: _,
            timer_ratio,
        } = *bounds;
        let mut scope = SearchScope::for_model(
            model,
            self.required.iter().any(|required| required.class.is_liveness()),
        );
        // Rounds that are simulated with timers end by themselves.
        let is_endless = !experiment.descriptor.in_rounds;
        scope.timeouts_max =
            max_timeouts.map_or(scope.timeouts_max.filter(|_| is_endless), Max::count);
        scope.rounds = subject.last_round().filter(|_| is_endless).map(u32::from);
        scope.durations = durations;
        scope.least_delay_ticks = experiment.least_delay_ticks();
        scope.covers_code = !experiment.code_points.is_empty();
        match (model.timing, durations) {
            (Timing::Synchronous, Durations::Exact) => scope.has_gst = false,
            (Timing::Synchronous, _) => (scope.has_gst, scope.timeouts_max) = (true, Some(0)),
            _ => {}
        }
        let number = |max: Max<u8>| max.count().unwrap_or(ANY);
        // Each restart that is asked for needs a crash.
        let least_crashes = max_restarts.map_or(0, number);
        scope.crashes = max_crashes.map_or(scope.crashes.max(least_crashes), number);
        scope.restarts = max_restarts.map_or(scope.restarts, number);
        if model.faults == Faults::Byzantine && (scope.crashes > 0 || scope.restarts > 0) {
            refuse!(
                "a traitor can fall silent by itself, and a crash beside it would be more than f \
                faults: leave out `max-crashes` and `max-restarts`, or take `faults = crash`"
            );
        }
        // Each crash beyond f needs a restart.
        scope.crashes =
            (model.faulty_max + u16::from(scope.restarts)).min(scope.crashes.into()) as u8;
        scope.lossy_disks &= scope.crashes > 0;
        scope.lies = max_lies.and_then(Max::count);
        let max_losses = max_losses.and_then(Max::count);
        match max_losses {
            Some(..=LOSSES_MAX) => (scope.links, scope.losses) = (Links::Reliable, max_losses),
            Some(_) => {
                refuse!("max-losses" =>
                    "a search counts at most {LOSSES_MAX} losses: take `links = lossy`")
            }
            None => {}
        }
        scope.twin_copies = if self.has_twins(&scope)? { COPIES } else { 0 };
        scope.reduce_order = !search.no_reduction;
        scope.symmetry = !search.no_symmetry
            && !experiment.capabilities.has_opaque_states()
            && durations == Durations::Ignored;
        scope.per_sender = self.is_per_sender();
        let has_ratio = scope.has_gst
            && durations == Durations::Ignored
            && experiment.everyone().n <= TIMER_RATIO_GROUP_MAX;
        if scope.has_gst && !has_ratio && timer_ratio.is_some() {
            refuse!("timer-ratio" =>
                "`timer-ratio` takes at most {TIMER_RATIO_GROUP_MAX} processes: leave it out");
        }
        scope.timer_ratio = timer_ratio.or(scope.timer_ratio).filter(|_| has_ratio);
        let strong = search.fairness == Some(Fairness::Strong);
        scope.fairness =
            Some(checker::Fairness { strong, probabilistic: !search.adversarial_coins });
        Ok(scope)
    }

    /// Returns true if traitors are twins. They must be if their lies are signed and not declared.
    fn has_twins(&self, scope: &SearchScope) -> Result<bool> {
        let (experiment, search) = (self.experiment, &self.experiment.question.search);
        let has_twins = search.adversary == Some(Adversary::Twins)
            || !self.declares_lies && experiment.descriptor.signed;
        if has_twins && experiment.faults != Faults::Byzantine {
            refuse!("adversary" => "`adversary = twins` needs a traitor: add `faults = \
                byzantine`, or leave out `adversary`");
        }
        if has_twins && (scope.lies.is_some() || scope.flips > 0 || search.undecided.is_some()) {
            refuse!("adversary" =>
                "twins are searched without other faults, and their lies are not counted: \
                leave out `max-lies`, `max-flips` and `undecided`, or use `adversary = messages`");
        }
        Ok(has_twins)
    }

    /// Returns true if the multicasts of each sender can be searched alone (decision 0040).
    fn is_per_sender(&self) -> bool {
        let (experiment, search) = (self.experiment, &self.experiment.question.search);
        // A flipped bit can move a message to another sender.
        experiment.flips == 0
            && experiment.invariants.is_empty()
            && !experiment.has_optional_requests()
            && !experiment.has_requests()
            && search.undecided.or(search.probabilities).is_none()
            && !self.protocol.per_sender().is_empty()
            && self
                .required
                .iter()
                .all(|required| self.protocol.per_sender().contains(&required.name))
    }

    pub(super) fn options(
        &self,
        search: Search,
        work: Option<Work>,
        durations: Durations,
    ) -> Result<NetworkSearchOptions> {
        self.check_searchable()?;
        let (experiment, group, mut scope) =
            (self.experiment, self.instance.group, self.scope(durations)?);
        scope.timeouts_max.take_if(|_| search.any_timeouts);
        scope.merges_repeats = scope.fifo
            && scope.duplicates
            && scope.links == Links::Lossy
            && !scope.has_gst
            && experiment.is_timed()
            && durations != Durations::Exact
            && self.required.iter().all(|required| !required.class.is_progress());
        if work.is_some() {
            scope.depth_max = Some(if search.is_optional { SHORT_DEPTH } else { 10 * SHORT_DEPTH });
        }
        scope.observes_inputs_and_outputs = experiment.descriptor.problem != <Unspecified>::NAME;
        scope.persistent_sets = match search.is_sparse {
            // A library would be given messages that no run has.
            _ if experiment.capabilities.has_opaque_states() => PersistentSets::Off,
            true => PersistentSets::Only,
            false => PersistentSets::Tried,
        };
        scope.step_cost = experiment.capabilities.handler_cost;
        let faulty = match &experiment.traitors[..] {
            [] => {
                scope.faulty_sets(group, &self.network.model, experiment.descriptor.watches_crashes)
            }
            named => vec![(named.iter().map(|(who, _)| *who).collect(), ProcessSet::new())],
        };
        let values: Vec<Value> = experiment.domain.values().collect();
        let kinds = experiment.input_kinds();
        let proposers = kinds.iter().filter(|kind| **kind == Inputs::Values).count() as u32;
        let inputs = match values.len().checked_pow(proposers) {
            _ if experiment.inputs.is_some() || experiment.has_requests() => {
                vec![experiment.run_inputs()]
            }
            Some(..=INPUT_VECTORS_MAX) => {
                let mut all = checker::all_inputs(group, &values, &|who| {
                    kinds[who.index()] == Inputs::Values
                });
                let each = all.iter_mut().flat_map(|inputs| inputs.iter_mut().zip(&kinds));
                each.filter(|input| *input.1 == Inputs::Unread)
                    .for_each(|input| *input.0 = Some(Value(0)));
                if experiment.has_optional_requests() { with_fewer_requests(all)? } else { all }
            }
            _ => refuse!("there are too many inputs to search them all: give one with `inputs`"),
        };
        // A search of opaque states would seldom come to an end.
        let after_violation =
            if experiment.capabilities.has_opaque_states() { Work::ZERO } else { AFTER_VIOLATION };
        let cost = if durations == Durations::Exact { ZONE_COST } else { 1 };
        let (state, transition) = (Work::STATE.times(cost), Work::TRANSITION.times(cost));
        let budget = search_budget(experiment, after_violation.count_of(state));
        Ok(NetworkSearchOptions {
            scope,
            inputs,
            values,
            faulty,
            budget: SearchBudget {
                steps_max: work.map(|work| work.count_of(state)),
                liveness_transitions: search.liveness.map(|work| work.count_of(transition)),
                ..budget
            },
            wide_fingerprints: experiment.question.search.wide_fingerprints,
            // Each thread skips the zones that it has covered itself, so with several the states
            // would depend on their timing.
            threads: if durations == Durations::Exact {
                1
            } else {
                experiment.question.budget.threads()
            },
            checkpoint_file: None,
            hosts: None,
        })
    }

    /// Runs the checker. It leaves in `options` what was searched.
    fn explore(&self, options: &mut NetworkSearchOptions) -> Result<NetworkSearchResult> {
        let (files, instance) = (&self.experiment.question.files, self.instance.as_dyn());
        let search = |options: &NetworkSearchOptions, saved| {
            searching(self.experiment, |progress| {
                checker::search_instance(&instance, options, saved, progress)
            })
        };
        let is_trusted = self.experiment.capabilities.trusts_declarations();
        if !is_trusted && options.is_split() && !files.is_shared() {
            let mut whole = options.clone();
            (whole.scope.per_sender, whole.budget.steps_max) = (false, Some(UNSPLIT_STATES_MAX));
            let result = search(&whole, None);
            if result.findings.stopped.is_none() || !result.plans.is_empty() {
                *options = whole;
                return Ok(result);
            }
        }
        #[cfg(feature = "hosts")]
        let _connection = super::hosts::connect(self.experiment, options)?;
        if files.hosts.is_some() && options.hosts.is_none() {
            refuse!("hosts" => "this program was built without `hosts`. In Quorate's repository, \
                run: cargo install --locked --path crates/front/cli --features hosts. For a \
                program of your own, add features = [\"hosts\"] to its dependency quorate");
        }
        let saved = checkpoint::prepare(self.experiment, options)?;
        let result = search(options, saved);
        options.hosts = None;
        checkpoint::check_accepted(files, &result.findings).map(|()| result)
    }

    /// Searches with only as much of the timers' durations as the answer needs, since durations add
    /// states.
    pub(super) fn search(&self, search: Search, work: Option<Work>) -> Result<Evidence> {
        let has_liveness = self.required.iter().any(|required| required.class.is_liveness());
        let with = |durations| self.search_with(search, work, durations);
        match self.experiment.timing() {
            _ if !self.experiment.is_timed() => with(Durations::Ignored),
            Timing::Synchronous => with(Durations::Exact),
            Timing::Partial if has_liveness => self.search_after_gst(search, work),
            _ => match with(Durations::Ignored)? {
                found if found.counterexamples().any(|(_, found)| found.run.misorders_timers) => {
                    Ok(with(Durations::Ordered)?.after(found.work))
                }
                found => Ok(found),
            },
        }
    }

    /// Searches for liveness after GST. If the zones are too many, messages are assumed to be
    /// faster than timers, and the verdict says so. A violation counts only with the real
    /// durations.
    fn search_after_gst(&self, search: Search, work: Option<Work>) -> Result<Evidence> {
        let liveness = Some(search.liveness.map_or(TIMED_LIVENESS, |own| own.min(TIMED_LIVENESS)));
        let first = Search { liveness, ..search };
        let timed = self.search_with(first, work.or(Some(TIMED_WORK)), Durations::Exact)?;
        let is_open = timed.findings.is_empty()
            || timed.findings.iter().any(|(_, finding)| matches!(finding, Finding::Open(_)));
        if !is_open
            || search.is_optional
            || timed.is_violated()
            || timed.stopped == Some(Stop::HALT)
        {
            return Ok(timed);
        }
        let untimed = self.search_with(search, work, Durations::Ignored)?;
        Ok(match untimed.is_violated() {
            false => untimed.after(timed.work),
            true if work.is_some() => timed.after(untimed.work),
            true => {
                self.search_with(search, work, Durations::Exact)?.after(timed.work + untimed.work)
            }
        })
    }

    fn search_with(
        &self,
        search: Search,
        work: Option<Work>,
        durations: Durations,
    ) -> Result<Evidence> {
        let (mut options, started) = (self.options(search, work, durations)?, Instant::now());
        self.experiment.recorder.iter().for_each(|recorder| recorder.clear());
        let result = self.explore(&mut options)?;
        self.evidence_of_search(search, work.is_some(), &options, result, started)
    }

    /// Turns the result of a search into evidence, and verifies it. `has_limit` says whether the
    /// plan has limited the search's work.
    pub(super) fn evidence_of_search(
        &self,
        search: Search,
        has_limit: bool,
        options: &NetworkSearchOptions,
        NetworkSearchResult { findings: found, plans }: NetworkSearchResult,
        started: Instant,
    ) -> Result<Evidence> {
        let (experiment, mut evidence) = (self.experiment, Evidence::new(self.experiment));
        // The checker reports all of its limits on work as time.
        let is_limited = has_limit && options.budget.deadline > Some(Instant::now());
        let wants_cycles =
            !experiment.question.subject.require.is_empty() || experiment.is_bounded();
        let of_cycles = found
            .liveness
            .and_then(|liveness| liveness.stopped)
            .filter(|_| wants_cycles && search.liveness != Some(Work::ZERO));
        let stopped = found.stopped.or(of_cycles).map(|why| {
            if why == StopReason::Time && is_limited || why == StopReason::TooManySilentSteps {
                Stop::States
            } else {
                Stop::Engine(why)
            }
        });
        evidence.work = self.work_of(options, &found);
        evidence.statistics.fired_rules = found.fired_rules;
        // An unfinished extra search must not hide the bounds of the search that has proved
        // something.
        if search.is_optional && stopped.is_some() && plans.is_empty() {
            return Ok(Evidence {
                stopped: stopped.filter(|why| *why != Stop::States),
                ..evidence
            });
        }
        evidence.stopped = stopped;
        evidence.scope = Scope::Network(options.scope.clone(), options.bounds());
        for (index, required) in self.required.iter().enumerate() {
            let finding = match found
                .counterexamples
                .iter()
                .zip(&plans)
                .find(|(counterexample, _)| counterexample.requirement == index)
            {
                Some((counterexample, plan)) => self.replay(counterexample, plan, &found),
                None => self.finding(index, &options.scope, &found),
            };
            evidence.findings.push((*required, finding));
        }
        let search = SearchStatistics::of_network(&evidence, options, &found);
        evidence.statistics.search =
            Some(SearchStatistics { seconds: started.elapsed().as_secs_f64(), ..search });
        evidence.notes = self.search_notes(options, &found);
        // The random runs that follow go beyond the bounds before they are cut off.
        evidence.covered = experiment.recorder.as_ref().map(|all| all.covered(found.fired_rules));
        if plans.is_empty() && found.checkpoint_status.is_none() {
            self.cross_check(options, &found, &mut evidence)?;
        }
        if let Some(last) = experiment.question.search.probabilities {
            let odds = searching(experiment, |progress| {
                checker::decision_probabilities(
                    &self.instance.as_dyn(),
                    options,
                    last.into(),
                    progress,
                )
            });
            evidence.statistics.probabilities =
                Some(odds.map_err(|why| Error::key("probabilities", why))?);
        }
        Ok(evidence)
    }

    /// Returns the work of a breadth-first search. A part that has reached its limit counts for
    /// that limit, since its last states are discarded.
    fn work_of(&self, options: &NetworkSearchOptions, found: &SearchFindings) -> Work {
        let done = |count, stopped, limit: Option<u64>| {
            let is_limited = stopped == Some(StopReason::Time) && !self.experiment.is_time_up();
            limit.filter(|_| is_limited).unwrap_or(count)
        };
        let states = done(found.explored.states, found.stopped, options.budget.steps_max);
        let transitions = found.liveness.map_or(0, |liveness| {
            done(liveness.transitions, liveness.stopped, options.budget.liveness_transitions)
        });
        let cost = if options.scope.durations == Durations::Exact { ZONE_COST } else { 1 };
        (Work::STATE.times(states) + Work::TRANSITION.times(transitions)).times(cost)
    }

    /// Lets the simulator repeat a run of the checker.
    fn replay(
        &self,
        found: &checker::Counterexample,
        plan: &RunPlan,
        search: &SearchFindings,
    ) -> Finding {
        let (mut run, steps) = (self.record(plan), found.run.steps.len());
        if flips_one_copy(&found.run) && !run.violates(self.required[found.requirement].name) {
            return Finding::Open(Gap::FlippedCopy);
        }
        if !found.run.times.is_empty() {
            if run.is_untimely {
                return Finding::Open(Gap::Untimely);
            }
            // A script needs no timeouts if the timers give the same run by themselves.
            let natural = self.record(&RunPlan {
                timers: [].into(),
                end_time: found.run.times[steps - 1] + 1,
                ..plan.clone()
            });
            let required = self.required[found.requirement];
            if !required.class.is_progress()
                && natural.violates(required.name)
                && timeouts(&natural) <= timeouts(&run)
            {
                run = natural;
            }
        }
        let (source, note) = match found.run.cycle_start {
            Some(prefix) => (
                Source::Cycle(steps - prefix),
                Note::Cycle { prefix, steps: steps - prefix, shift: found.run.round_shift },
            ),
            None if search.saturation.is_some() => (Source::Saturated(steps), Note::Minimal(steps)),
            None if search.maybe_not_shortest >> found.requirement & 1 == 1 => {
                (Source::Shortest(steps), Note::Unminimised(steps))
            }
            None => (Source::Shortest(steps), Note::Shortest(steps)),
        };
        run.notes = vec![note];
        let has_times = self.network.requests.iter().any(|(at, ..)| *at > 0);
        run.notes.extend(
            (has_times && self.experiment.timing() != Timing::Synchronous)
                .then_some(Note::RetimedRequests),
        );
        if self.experiment.is_timed()
            && self.experiment.timing() != Timing::Synchronous
            && timeouts(&run) > 0
        {
            run.notes.push(if found.run.times.is_empty() {
                Note::Untimely
            } else {
                Note::EarlyTimers
            });
        }
        // The simulator itself sees that nothing is left to do in a deadlock.
        let is_deadlock = self.required[found.requirement].class == RequirementClass::Deadlock;
        let fair_until = plan.cycle_start.or((found.complete && !is_deadlock).then_some(u64::MAX));
        let ending = fair_until.map_or(CounterexampleKind::Prefix, CounterexampleKind::Fair);
        Finding::Violated(Counterexample { run: Arc::new(run), ending, source })
    }

    /// Says how far a requirement holds that has no counterexample.
    fn finding(&self, index: usize, scope: &SearchScope, found: &SearchFindings) -> Finding {
        let is_in = |set: u64| set >> index & 1 == 1;
        // The search for infinite runs has no bound on timeouts, except for those before GST.
        let is_live = is_in(found.liveness_requirements);
        // The search for infinite runs is complete only if it has met no panic.
        let has_cycles = (is_live || is_no_panic(self.required[index].name))
            && found.liveness.is_some_and(|liveness| liveness.is_complete());
        // The search ends once all other requirements are violated, so it may miss a later panic.
        let is_last = is_no_panic(self.required[index].name)
            && index > 0
            && found.counterexamples.len() == index;
        let gaps = [
            (Gap::Stopped, found.stopped.is_some()),
            (Gap::Preempted, is_last),
            (Gap::Unconfirmed, found.saturation.is_some_and(|stats| is_in(stats.alarms))),
            (Gap::BeyondMethod, found.saturation.is_some_and(|stats| !is_in(stats.holding))),
            (Gap::Tosses, found.cut_off.tosses),
            (Gap::BlockedTimers, found.blocks_timers),
            (Gap::HiddenStarvation, is_in(found.inconclusive)),
            (Gap::BeyondBounds, is_live && !has_cycles && found.cut_off.any()),
            (Gap::UncheckedCycles, is_live && !has_cycles && found.unchecked_cycles),
        ];
        if let Some((gap, _)) = gaps.into_iter().find(|(_, has)| *has) {
            return Finding::Open(gap);
        }
        let counts_before_gst = scope.has_gst
            && scope.timeouts_max.is_some()
            && self.experiment.timing() == Timing::Partial;
        let are_twins_asked = self.experiment.question.search.adversary == Some(Adversary::Twins);
        let limits = [
            (Limit::Timeouts, counts_before_gst || found.cut_off.timers && !has_cycles),
            (Limit::Rounds, found.cut_off.rounds),
            (Limit::Retries, found.saturation.is_some_and(|stats| stats.limits_retries)),
            (Limit::Entries, found.cut_off.entries),
            (Limit::SampledLies, !self.declares_lies && !are_twins_asked),
            (Limit::AbsentFault, !found.absent_faults.is_empty()),
        ];
        match Vec::from_iter(
            limits.into_iter().filter_map(|(limit, is_met)| is_met.then_some(limit)),
        ) {
            _ if !has_cycles && !is_in(found.tested) => Finding::Vacuous,
            limits if limits.is_empty() => Finding::Exhausted,
            limits => Finding::CutOff(limits),
        }
    }

    fn search_notes(&self, options: &NetworkSearchOptions, found: &SearchFindings) -> Vec<Note> {
        let (experiment, scope, absent) =
            (self.experiment, &options.scope, found.absent_faults.clone());
        let is_clean = found.counterexamples.is_empty();
        let is_unreached = !experiment.capabilities.trusts_declarations()
            && scope.rounds.is_some()
            && !(found.cut_off.rounds || experiment.question.bounds.has_any());
        let notes = [
            (is_clean && found.stopped.is_none() && !absent.is_empty())
                .then_some(Note::AbsentFaults(absent)),
            (!self.declares_lies && experiment.question.search.adversary != Some(Adversary::Twins))
                .then(|| Note::undeclared_lies(experiment)),
            found.blocks_timers.then_some(Note::BlockedTimers),
            (is_clean && is_unreached).then_some(Note::RoundsUnreached),
            (scope.twin_copies > 0).then_some(Note::Twins),
            options.is_split().then_some(Note::PerSender),
            found.uses_timestamps.then_some(Note::Timestamps),
        ];
        notes.into_iter().flatten().chain(checkpoint::notes(experiment, found)).collect()
    }

    /// Follows a search without a violation by random runs within its bounds. If one has a
    /// violation, that is a defect, unless the search was incomplete or rests on what the protocol
    /// declares.
    fn cross_check(
        &self,
        options: &NetworkSearchOptions,
        found: &SearchFindings,
        evidence: &mut Evidence,
    ) -> Result<()> {
        let events = EVENTS_MIN.max(found.explored.transitions / TRANSITIONS_PER_EVENT);
        let (runs, failing) = self.first_violation_within(
            options,
            found.saturation.map_or(u64::MAX, |stats| stats.holding),
            events,
        );
        evidence.work += Work::EVENT.times(events);
        let Some((plan, requirement)) = failing else {
            evidence.notes.push(Note::SimulatorAgrees(runs));
            return Ok(());
        };
        let why = match self.experiment.faults {
            _ if found.stopped.is_some() || found.cut_off.tosses => "the search had not reached it",
            Faults::Byzantine if !plan.traitors.is_empty() => {
                "its traitor sends what is not among the protocol's lies"
            }
            _ if found.uses_timestamps || options.scope.durations != Durations::Ignored => {
                "it depends on durations"
            }
            _ if found.cut_off.entries => "it has a longer log",
            _ if found.saturation.is_some_and(|stats| stats.limits_retries) => {
                "it repeats a request more often"
            }
            _ if found.saturation.is_some()
                && !self.instance.requirements[requirement].is_standard() =>
            {
                "the requirement is declared monotone, and is not"
            }
            _ if !self.experiment.capabilities.trusts_declarations() && options.is_split() => {
                "senders are not independent"
            }
            _ => {
                let (name, seed) = (self.required[requirement].name, plan.seed);
                return Err(Error::Defect(format!(
                    "the search has no violation of {name}, and the simulator has one with seed \
                        {seed}"
                )));
            }
        };
        evidence.notes.push(Note::Missed(why));
        // The simpler run must be within the bounds too.
        let simpler =
            self.run_within(self.minimised(&plan, requirement), options.bounds(), RUN_EVENTS);
        let plan =
            simpler.filter(|(_, run)| run.violates(requirement)).map_or(plan, |(plan, _)| plan);
        evidence.findings = vec![self.violation(&plan, requirement, Source::Random)];
        Ok(())
    }

    /// Simulates random runs within the bounds of a search until `events` are used up. Returns the
    /// number of runs, and the plan (inputs and faults) of the first violating run with the index
    /// of the violated requirement, which is among the bits of `judged`.
    fn first_violation_within(
        &self,
        options: &NetworkSearchOptions,
        judged: u64,
        mut events: u64,
    ) -> (u64, Option<(RunPlan, usize)>) {
        let (runner, bounds) = (self.simulator(), options.bounds());
        let (mut runs, mut seed) = (0, self.experiment.seed());
        while events > 0 {
            let mut plan = runner.plan(seed);
            seed = seed.wrapping_add(1);
            if options.scope.twin_copies > 0 {
                // Silence is the only simulator strategy that twins can reproduce.
                plan.traitors
                    .iter_mut()
                    .for_each(|(_, strategy)| *strategy = ByzantineStrategy::Silent);
                plan.fault_events
                    .retain(|(_, event)| !matches!(event, FaultEvent::SpontaneousLie { .. }));
            }
            events = events.saturating_sub(RUN_COST);
            let Some((plan, checked)) = self.run_within(plan, bounds, RUN_EVENTS) else {
                continue;
            };
            runs += 1;
            // A run that reaches a bound is executed twice.
            let times = if checked.outcome.quiescent { 1 } else { 2 };
            events = events.saturating_sub(times * checked.outcome.events);
            if let Some((requirement, _)) =
                checked.violations.iter().find(|(at, _)| judged >> at & 1 == 1)
            {
                return (runs, Some((plan, *requirement)));
            }
        }
        (runs, None)
    }

    /// Simulates the run that `plan` describes as far as it stays within the bounds of a search.
    /// Returns the truncated plan and the run's verdicts.
    pub(crate) fn run_within(
        &self,
        plan: RunPlan,
        bounds: RunBounds,
        events_max: u64,
    ) -> Option<(RunPlan, CheckedRun)> {
        let (plan, ran) = self.instance.as_dyn().run_within(plan, bounds, events_max)?;
        Some((plan, self.instance.check(&ran)))
    }

    /// Finds a run that stays bivalent, as in the proof of Fischer, Lynch and Paterson.
    pub(super) fn bivalent_run(&self, steps: usize) -> Result<Evidence> {
        let (experiment, options) =
            (self.experiment, self.options(Search::WHOLE, None, Durations::Ignored)?);
        let Some(found) = checker::find_bivalent_plan(&self.instance.as_dyn(), &options, steps)
        else {
            let stopped = (options.budget.deadline <= Some(Instant::now())).then_some(Stop::TIME);
            let notes = stopped.is_none().then_some(Note::NotBivalent).into_iter().collect();
            return Ok(Evidence { stopped, notes, ..Evidence::new(experiment) });
        };
        let mut run = self.record(&found.plan);
        run.notes = vec![Note::Bivalent { steps, wait: found.bivalent.longest_wait }];
        for (paths, after) in found.bivalent.witnesses.iter().zip([0, steps]) {
            let named = |result| substitute_names(result, &|value| experiment.names.of(value));
            let results =
                paths.iter().map(|(result, path)| (named(result), path.steps.len() - after));
            run.notes.push(Note::Reachable { after, results: results.collect() });
        }
        Ok(Evidence::of_run(run, &Source::Script))
    }
}

/// Counts the timers that fire in a run.
fn timeouts(run: &Run) -> usize {
    let events = run.trace.iter().flat_map(|trace| &trace.events);
    events.filter(|event| matches!(event.kind, EventKind::Timer { spontaneous: false, .. })).count()
}

/// Returns true if bits flip in a message that the run delivers more than once. The checker damages
/// one copy as it arrives, but the simulator damages a message as it is sent, with all its copies.
fn flips_one_copy(run: &checker::MessagePassingRun) -> bool {
    let steps = || run.steps.iter().chain(&run.final_deliveries);
    let is_repeated = |step: &checker::RunStep| {
        matches!(step.event, checker::RunEvent::Deliver { .. })
            && steps()
                .filter(|other| (other.process, &other.event) == (step.process, &step.event))
                .count()
                > 1
    };
    steps().any(|step| step.bits.is_some() && is_repeated(step))
}

/// Returns the vectors of inputs, and all that have only some of their inputs, but at least one.
fn with_fewer_requests(mut all: Vec<Vec<Option<Value>>>) -> Result<Vec<Vec<Option<Value>>>> {
    let mut known = BTreeSet::from_iter(all.clone());
    let mut next = 0;
    while let Some(inputs) = all.get(next).cloned() {
        for who in 0..inputs.len() {
            let mut fewer = inputs.clone();
            fewer[who] = None;
            if fewer.iter().any(Option::is_some) && known.insert(fewer.clone()) {
                all.push(fewer);
            }
        }
        if all.len() > INPUT_VECTORS_MAX {
            refuse!(
                "there are too many sets of requests to search them all: give one with `inputs`"
            );
        }
        next += 1;
    }
    Ok(all)
}
