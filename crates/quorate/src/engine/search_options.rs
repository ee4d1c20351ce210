//! Translates the scope of an experiment into the options of the checker for networks.
//!
//! What the checker cannot honour is refused, and never replaced by something similar. A limit that
//! the scope does not name gets the checker's default, and `covered_scope.rs` translates the
//! options back, so that the judge learns of every such default.
//!
//! Terms:
//!
//! - A *scope* is a set of runs. The question has the *asked* one, and a search reports the one
//!   that it has *covered*. A *gap* is a respect in which that lacks asked runs.
//! - *Work* is computation that is counted and not timed, so a job ends at the same point on any
//!   machine. The *budget* is the user's limit on real time.
//! - A search knows the *durations* of timers in one of three ways: `Ignored` lets any running
//!   timer fire, `Ordered` lets none overtake a shorter one, and `Exact` keeps a *zone* (a set of
//!   clock values) with each state.
//! - *GST* is the time from which a partially synchronous network is timely.
//! - A *traitor* is a Byzantine process, and a *lie* is a message that it sends in place of the
//!   honest one.
//! - *Twins* play a traitor by two correct copies of a process, which can tell only some of the
//!   possible lies.
//! - A *library* is outside code behind an adapter. Its states are *opaque* (`has_opaque_states`):
//!   the engines know only their names, and each new step is slow.
//! - *Progress* is liveness or the absence of deadlock. Any other requirement is *safety*, which a
//!   finite prefix of a run can violate.
//! - A protocol is `in_rounds` if it is written as synchronous rounds. On a network, timers
//!   simulate those rounds. An experiment without a `network` runs in the rounds themselves.
//! - A task *needs the state graph* if its answer is read off all states, as bivalence and
//!   probabilities are.
//! - A *flip* is a fault that changes one bit of a message or of a state.
//! - An *optional* search is one that the verdict can do without: if it is unfinished and has no
//!   counterexample, it has no findings.
//! - A *reduction* leaves out states or orders of steps that cannot change the result.

use std::collections::BTreeSet;

use quorate_checker::network::{
    ANY, Durations, LOSSES_MAX, NetworkSearchOptions, PersistentSets, SearchScope,
    TIMER_RATIO_GROUP_MAX,
};
use quorate_checker::{SearchBudget, network as checker};
use quorate_kernel::{Faults, Inputs, Links, Problem as _, ProcessSet, Timing, Value};
use quorate_problems::Unspecified;

use crate::engine::{NetworkRunner, check_unscripted, search_budget};
use crate::error::{Result, refuse};
use crate::question::{Adversary, Fairness, Max};
use crate::scope::{InfiniteRuns, Limit};
use crate::task::Task;
use crate::work::Work;

/// The work of a search after the first violation, to decide the other requirements.
const AFTER_VIOLATION: Work = Work::seconds(5.0);

/// The largest number of input vectors that a search enumerates.
const INPUT_VECTORS_MAX: usize = 1 << 16;

/// The depth at which an optional search stops, because a counter or a queue may grow for ever.
const SHORT_DEPTH: u32 = 200;

/// The time for a state with a zone (a set of clock values), as a multiple of the time for a state
/// without one.
const ZONE_COST: u64 = 4;

/// The least bound on delays with which the steps of a timed run can be put in order within it.
const DELAY_TICKS_MIN: u64 = 100;

/// The number of correct copies that play one traitor as twins.
const TWIN_COPIES: u8 = 2;

/// How a breadth-first search is done. None of this changes what a finished search has covered,
/// except that `any_timeouts` widens it.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Search {
    /// The work for infinite runs, beside that for the finite ones, or `None` for no limit.
    pub(crate) liveness: Option<Work>,
    /// Whether an unfinished search says nothing, because the verdict can do without it.
    pub(crate) is_optional: bool,
    /// Whether the search drops the bound on timeouts.
    pub(crate) any_timeouts: bool,
    /// Whether the search is only for a network with few links, and ends at once on any other.
    pub(crate) is_sparse: bool,
    /// Whether this is the search that the checkpoint and the hosts of the question are for.
    pub(crate) is_shared: bool,
}

impl Search {
    /// A search of the finite and the infinite runs that the verdict needs.
    pub(crate) const WHOLE: Self = Self {
        liveness: None,
        is_optional: false,
        any_timeouts: false,
        is_sparse: false,
        is_shared: false,
    };
    /// A search of the finite and the infinite runs that the verdict can do without.
    pub(crate) const OPTIONAL: Self = Self { is_optional: true, ..Self::WHOLE };
    /// An optional search of the finite runs alone.
    pub(crate) const FINITE: Self = Self { liveness: Some(Work::ZERO), ..Self::OPTIONAL };
}

/// Returns the factor by which these durations make each state and transition slower.
pub(super) fn cost_factor(durations: Durations) -> u64 {
    if durations == Durations::Exact { ZONE_COST } else { 1 }
}

/// Returns a bound as the checker takes it for crashes and restarts.
fn count_or_any(bound: Max<u16>) -> u8 {
    bound.count().map_or(ANY, small)
}

fn small(count: u16) -> u8 {
    u8::try_from(count).expect("the keys of these limits take only small numbers")
}

impl NetworkRunner<'_> {
    /// Refuses the models and the events that the checker cannot honour.
    pub(crate) fn check_searchable(&self) -> Result<()> {
        let experiment = self.experiment;
        let model = &self.network.model;

        if model.timing == Timing::Synchronous {
            let has_zones = experiment.scope.has_exact_durations();
            if experiment.descriptor.in_rounds && !has_zones && !experiment.waits_for_messages() {
                refuse!("timing" =>
                    "this protocol is written in synchronous rounds. An option about links or \
                    disks, such as `fifo`, makes timers simulate those rounds, which a search \
                    cannot follow under synchrony: leave that option out, take `timing = \
                    partial`, or sample runs with `method = sweep`");
            }
            if !has_zones && !experiment.waits_for_messages() {
                refuse!("timing" =>
                    "this search does not track time, so it cannot check synchrony: take `timing = \
                    partial` or asynchronous, or sample runs with `method = sweep`, which keeps \
                    every bound on time");
            }
            if has_zones && model.delay_ticks < DELAY_TICKS_MIN {
                refuse!("delay" => "a search puts simultaneous steps some microseconds apart, so \
                    it needs a `delay` of at least 100us: make all times longer by one factor");
            }
        }

        if experiment.has_omissions() {
            refuse!("faults" =>
                "a search on a network has no omission faults, because lossy links have the same \
                effect: take `links = lossy` with `faults = crash`, or make many runs with `method \
                = sweep`");
        }
        if !model.protection.is_none() && !model.restarts {
            refuse!("protect" =>
                "a process that detects a flipped bit restarts, so a search needs a protocol \
                that stores its state on a disk, as paxos does: take such a protocol, or sample \
                runs with `method = sweep`");
        }
        check_unscripted(experiment)
    }

    /// Returns the options of a search that stops after `work`. It knows as much of the durations
    /// as `durations` says, which may be less than the scope does, because that only adds runs.
    pub(super) fn options(
        &self,
        search: Search,
        work: Option<Work>,
        durations: Durations,
    ) -> Result<NetworkSearchOptions> {
        self.check_searchable()?;
        let experiment = self.experiment;

        let mut scope = SearchScope::for_model(&self.network.model, self.judges_liveness());
        self.set_limits(&mut scope)?;
        self.set_time(&mut scope, durations)?;
        if search.any_timeouts {
            scope.timeouts_max = None;
        }
        scope.twin_copies = if self.has_twins(&scope)? { TWIN_COPIES } else { 0 };
        self.set_reductions(&mut scope, search);

        scope.covers_code = !experiment.code_points.is_empty();
        scope.step_cost = experiment.capabilities.handler_cost;
        if work.is_some() {
            scope.depth_max = Some(if search.is_optional { SHORT_DEPTH } else { 10 * SHORT_DEPTH });
        }

        let faulty = if experiment.traitors.is_empty() {
            let watches_crashes = experiment.descriptor.watches_crashes;
            scope.faulty_sets(self.instance.group, &self.network.model, watches_crashes)
        } else {
            vec![(experiment.scope.start.traitors.iter().copied().collect(), ProcessSet::new())]
        };

        Ok(NetworkSearchOptions {
            scope,
            inputs: self.input_vectors()?,
            values: experiment.domain.values().collect(),
            faulty,
            budget: self.budget(search, work, durations),
            wide_fingerprints: experiment.question.search.wide_fingerprints,
            // Each thread skips the zones that it has covered itself, so with several threads the
            // number of states would depend on their timing.
            threads: if durations == Durations::Exact { 1 } else { experiment.resources.threads },
            checkpoint_file: None,
            hosts: None,
        })
    }

    /// Returns true if some requirement is about infinite runs.
    pub(crate) fn judges_liveness(&self) -> bool {
        self.required.iter().any(|required| required.class.is_liveness())
    }

    /// Refuses a bound that asks for crashes or restarts in a model with traitors.
    pub(crate) fn check_no_crash_beside_traitors(&self) -> Result<()> {
        let limits = &self.experiment.scope.limits;
        let is_asked = |limit| limits.named(limit) > Some(Max::Count(0));
        if self.network.model.faults == Faults::Byzantine
            && (is_asked(Limit::Crashes) || is_asked(Limit::Restarts))
        {
            refuse!(
                "a traitor can already act as if it had crashed, and a further crash would exceed \
                f faults: leave out `max-crashes` and `max-restarts`, or take `faults = crash`"
            );
        }
        Ok(())
    }

    /// Replaces the checker's default bounds by the limits that the experiment names.
    fn set_limits(&self, scope: &mut SearchScope) -> Result<()> {
        let limits = &self.experiment.scope.limits;
        let model = &self.network.model;

        // Rounds that are simulated with timers end by themselves, and need no bound.
        let ends_by_itself = self.experiment.descriptor.in_rounds;
        match limits.named(Limit::Timeouts) {
            Some(bound) => scope.timeouts_max = bound.count().map(small),
            None if ends_by_itself => scope.timeouts_max = None,
            None => {}
        }
        if !ends_by_itself {
            scope.rounds = limits.count(Limit::Rounds).map(u32::from);
        }

        if let Some(restarts) = limits.named(Limit::Restarts) {
            scope.restarts = count_or_any(restarts);
            // Each restart that is asked for needs a crash.
            scope.crashes = scope.crashes.max(scope.restarts);
        }
        if let Some(crashes) = limits.named(Limit::Crashes) {
            scope.crashes = count_or_any(crashes);
        }
        self.check_no_crash_beside_traitors()?;
        // Each crash beyond f needs a restart.
        let possible_crashes = model.faulty_max + u16::from(scope.restarts);
        scope.crashes = small(possible_crashes.min(scope.crashes.into()));
        scope.lossy_disks &= scope.crashes > 0;

        scope.lies = limits.count(Limit::Lies);
        if let Some(losses) = limits.count(Limit::Losses) {
            if losses > LOSSES_MAX.into() {
                refuse!("max-losses" =>
                    "a search counts at most {LOSSES_MAX} losses: to allow any number of them, \
                    leave out `max-losses` and take `links = lossy`");
            }
            // The checker counts each loss as a step, on links that are otherwise reliable.
            scope.links = Links::Reliable;
            scope.losses = Some(small(losses));
        }
        Ok(())
    }

    /// Sets what the search knows of time, and which infinite runs are fair.
    fn set_time(&self, scope: &mut SearchScope, durations: Durations) -> Result<()> {
        let experiment = self.experiment;
        scope.durations = durations;
        scope.least_delay_ticks = experiment.scope.clocks.least_delay_ticks;

        if experiment.timing() == Timing::Synchronous {
            // Without zones, synchrony is partial synchrony whose GST comes before any timeout.
            scope.has_gst = durations != Durations::Exact;
            if scope.has_gst {
                scope.timeouts_max = Some(0);
            }
        }

        // The ratio stands in for the durations after GST. A search of a large group cannot track
        // it, and then has the runs of every ratio.
        let InfiniteRuns { fairness, has_adversarial_coins, timer_ratio } =
            experiment.scope.infinite_runs;
        let needs_ratio = scope.has_gst && durations == Durations::Ignored;
        let can_track_ratio = experiment.everyone().n <= TIMER_RATIO_GROUP_MAX;
        if needs_ratio && !can_track_ratio && timer_ratio != InfiniteRuns::USUAL.timer_ratio {
            refuse!("timer-ratio" =>
                "`timer-ratio` takes at most {TIMER_RATIO_GROUP_MAX} processes: leave it out");
        }
        scope.timer_ratio = if needs_ratio && can_track_ratio { timer_ratio.count() } else { None };

        scope.fairness = Some(checker::Fairness {
            strong: fairness == Fairness::Strong,
            probabilistic: !has_adversarial_coins,
        });
        Ok(())
    }

    /// Returns true if traitors are twins. They must be if messages are signed and the protocol
    /// declares no lies, because a sampled message could have a forged signature. The covered scope
    /// then differs from the asked one, so nothing is proved. They also are if the question asks
    /// for twins, and then the asked scope has them too.
    fn has_twins(&self, scope: &SearchScope) -> Result<bool> {
        let experiment = self.experiment;
        let has_twins = experiment.scope.adversary == Adversary::Twins
            || !self.declares_lies && experiment.descriptor.signed;
        if !has_twins {
            return Ok(false);
        }

        if experiment.faults != Faults::Byzantine {
            refuse!("adversary" => "`adversary = twins` needs a traitor: add `faults = \
                byzantine`, or leave out `adversary`");
        }
        let seeks_bivalence = matches!(experiment.task, Task::Bivalence(_));
        if scope.lies.is_some() || scope.flips > 0 || seeks_bivalence {
            refuse!("adversary" =>
                "twins (two correct copies that play one traitor) are searched without other \
                faults, and their lies are not counted: leave out `max-lies`, `max-flips` and \
                `undecided`, or use `adversary = messages`");
        }
        Ok(true)
    }

    /// Turns on the reductions that lose no counterexample in this experiment.
    fn set_reductions(&self, scope: &mut SearchScope, search: Search) {
        let experiment = self.experiment;
        let switches = &experiment.question.search;
        let has_opaque_states = experiment.capabilities.has_opaque_states();

        scope.reduce_order = !switches.no_reduction;
        // Neither the name of a library's state nor the order of timers can be permuted.
        scope.symmetry =
            !switches.no_symmetry && !has_opaque_states && scope.durations == Durations::Ignored;
        scope.per_sender = self.has_independent_senders();
        scope.observes_inputs_and_outputs = experiment.descriptor.problem != <Unspecified>::NAME;

        // On a link that duplicates, one copy of a message can do all that two equal neighbours
        // can. That keeps safety, but not the number of deliveries that progress is owed.
        let duplicates_in_order = scope.fifo && scope.duplicates && scope.links == Links::Lossy;
        let has_only_safety = self.required.iter().all(|required| !required.class.is_progress());
        let has_plain_messages = experiment.flips == 0 && scope.twin_copies == 0;
        scope.merges_repeats = duplicates_in_order
            && has_only_safety
            && has_plain_messages
            && !scope.has_gst
            && experiment.scope.keeps_timer_order()
            && scope.durations != Durations::Exact;

        scope.persistent_sets = if has_opaque_states {
            // Learning the links would give a library messages that no run has.
            PersistentSets::Off
        } else if search.is_sparse {
            PersistentSets::Only
        } else {
            PersistentSets::Tried
        };
    }

    /// Returns true if the multicasts of each sender can be searched alone (decision 0040). The
    /// protocol must declare that for each requirement, and nothing else may relate two senders.
    fn has_independent_senders(&self) -> bool {
        let experiment = self.experiment;
        let declared = self.protocol.per_sender();

        // A flipped bit can move a message to another sender, and an invariant sees all senders.
        let relates_senders = experiment.flips > 0
            || !experiment.invariants.is_empty()
            || experiment.has_optional_requests()
            || experiment.has_requests()
            || experiment.task.needs_state_graph();
        !relates_senders
            && !declared.is_empty()
            && self.required.iter().all(|required| declared.contains(&required.name))
    }

    /// Returns true if a search can begin with each vector of inputs.
    pub(crate) fn has_few_inputs(&self) -> bool {
        let experiment = self.experiment;
        if experiment.inputs.is_some() || experiment.has_requests() {
            return true;
        }

        let kinds = experiment.input_kinds();
        let proposers = kinds.iter().filter(|kind| **kind == Inputs::Values).count() as u32;
        let count = experiment.domain.values().count().checked_pow(proposers);
        count.is_some_and(|count| count <= INPUT_VECTORS_MAX)
    }

    /// Returns the vectors of inputs with which the runs begin.
    pub(super) fn input_vectors(&self) -> Result<Vec<Vec<Option<Value>>>> {
        let experiment = self.experiment;
        if experiment.inputs.is_some() || experiment.has_requests() {
            return Ok(vec![experiment.run_inputs()]);
        }

        let values: Vec<Value> = experiment.domain.values().collect();
        let kinds = experiment.input_kinds();
        if !self.has_few_inputs() {
            refuse!("there are too many inputs to search them all: give one with `inputs`");
        }

        let mut vectors = checker::all_inputs(self.instance.group, &values, &|process| {
            kinds[process.index()] == Inputs::Values
        });
        // A process that never reads its input makes the same request with any value.
        for vector in &mut vectors {
            for (input, kind) in vector.iter_mut().zip(&kinds) {
                if *kind == Inputs::Unread {
                    *input = Some(Value(0));
                }
            }
        }

        if experiment.has_optional_requests() { with_fewer_requests(vectors) } else { Ok(vectors) }
    }

    /// Converts amounts of work into the checker's limits on states and transitions.
    fn budget(&self, search: Search, work: Option<Work>, durations: Durations) -> SearchBudget {
        let per_state = Work::STATE.times(cost_factor(durations));
        let per_transition = Work::TRANSITION.times(cost_factor(durations));
        // A search of a library would seldom come to an end after its first violation.
        let after_violation = if self.experiment.capabilities.has_opaque_states() {
            Work::ZERO
        } else {
            AFTER_VIOLATION
        };

        SearchBudget {
            steps_max: work.map(|work| work.count_of(per_state)),
            liveness_transitions: search.liveness.map(|work| work.count_of(per_transition)),
            ..search_budget(self.experiment, after_violation.count_of(per_state))
        }
    }
}

/// Returns the vectors of inputs, and all that have only some of their inputs, but at least one.
fn with_fewer_requests(mut vectors: Vec<Vec<Option<Value>>>) -> Result<Vec<Vec<Option<Value>>>> {
    let mut known = BTreeSet::from_iter(vectors.clone());

    // The list grows while it is read, so each vector with one request less is reduced again.
    let mut next = 0;
    while let Some(vector) = vectors.get(next).cloned() {
        for process in 0..vector.len() {
            let mut fewer = vector.clone();
            fewer[process] = None;
            if fewer.iter().any(Option::is_some) && known.insert(fewer.clone()) {
                vectors.push(fewer);
            }
        }

        if vectors.len() > INPUT_VECTORS_MAX {
            refuse!(
                "there are too many sets of requests to search them all: give one with `inputs`"
            );
        }
        next += 1;
    }
    Ok(vectors)
}
