//! Decides the monotone requirements by the saturated search (decision 0055).
//!
//! A requirement is *monotone* if it stays violated once it is, as agreement does. The saturated
//! search treats every message that was ever sent as deliverable for ever, so it has the runs of
//! links that lose, duplicate and reorder, and far fewer states. It begins with a coarse
//! [`Abstraction`] that has even more runs, and refines it if that gives a spurious counterexample.
//!
//! Terms:
//!
//! - An *alarm* is a violation among the abstract states of a saturated search, which no real run
//!   may have. A *widened* search forgets volatile state, and so has fewer states and more alarms.
//! - *Evidence* is the result of one job of an engine, with a *finding* for each requirement that
//!   it speaks of. Only the *judge* draws a verdict from it.
//! - *Work* is computation that is counted and not timed, so a job ends at the same point on any
//!   machine. The *budget* is the user's limit on real time.
//! - An *optional* search is one that the verdict can do without: if it is unfinished and has no
//!   counterexample, it has no findings. `Search::FINITE` is optional and skips the infinite runs,
//!   and `Search::WHOLE` is not optional.
//! - A search knows the *durations* of timers in one of three ways: `Ignored` lets any running
//!   timer fire, `Ordered` lets none overtake a shorter one, and `Exact` keeps a *zone* (a set of
//!   clock values) with each state.
//! - *GST* is the time from which a partially synchronous network is timely.
//! - A task *needs the state graph* if its answer is read off all states, as bivalence and
//!   probabilities are.
//! - A *role* is a kind of process beside the n members of the group, with faults of its own.
//! - `no-panic` is the requirement that no handler of the protocol fails.

use std::time::Instant;

use quorate_checker::StopReason;
use quorate_checker::network::{
    Durations, NetworkSearchOptions, NetworkSearchResult, saturate_instance,
};
use quorate_kernel::Timing;
use quorate_kernel::any::is_no_panic;

use crate::engine::NetworkRunner;
use crate::engine::search_options::Search;
use crate::error::Result;
use crate::evidence::{Abstraction, Evidence, SaturationResult};
use crate::progress::searching;
use crate::question::SEARCHED_MAX;
use crate::scope::Limit;
use crate::work::Work;

/// The options of a saturated search.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Saturation {
    /// The abstraction to begin with.
    pub(crate) abstraction: Abstraction,
    /// Whether an unfinished search says nothing, because the verdict can do without it.
    pub(crate) is_optional: bool,
}

impl NetworkRunner<'_> {
    /// Returns the names of the requirements that the saturated search can decide in this scope. A
    /// requirement has a `declaration` if it is monotone. `no-panic` is left out, because it is no
    /// reason by itself to make this search.
    pub(crate) fn monotone(&self) -> Vec<&'static str> {
        // The monitors that read inputs are asked about the crashes of the n processes only.
        if !self.can_saturate() || self.network.model.roles.have_faults() {
            return Vec::new();
        }

        let mut names = Vec::new();
        for requirement in &self.instance.requirements {
            if requirement.declaration().is_some() && !is_no_panic(requirement.name) {
                names.push(requirement.name);
            }
        }
        names
    }

    /// Returns false if a step may depend on the absence of a message, as under synchrony, or if
    /// the scope has faults that the saturated search does not know.
    pub(super) fn can_saturate(&self) -> bool {
        let experiment = self.experiment;
        experiment.timing() != Timing::Synchronous
            && experiment.flips == 0
            && experiment.everyone().n <= SEARCHED_MAX
            && !experiment.question.search.no_reduction
            && !experiment.task.needs_state_graph()
            && self.check_searchable().is_ok()
    }

    /// Returns the options of a search on sets of local states, which counts its work itself.
    pub(super) fn saturation_options(
        &self,
        work: Option<Work>,
        durations: Durations,
    ) -> Result<NetworkSearchOptions> {
        let mut options = self.options(Search::OPTIONAL, work, durations)?;
        options.budget.steps_max = work.map(|work| work.0);
        // This search gathers whole quorums, so a state holds something of every process.
        options.scope.step_cost *= u64::from(self.experiment.group.n / 3).max(1);
        // Only safety is decided, and GST may come after any finite run.
        options.scope.has_gst = false;
        options.scope.timer_ratio = None;
        Ok(options)
    }

    /// Searches with at most so much work. If that is too little, the evidence has no findings.
    pub(super) fn saturate(&self, saturation: Saturation, work: Option<Work>) -> Result<Evidence> {
        let experiment = self.experiment;
        let started = Instant::now();
        let mut options = self.saturation_options(work, saturation.abstraction.durations)?;
        options.scope.is_widened = saturation.abstraction.is_widened;
        let retries = experiment.scope.limits.count(Limit::Retries);
        options.scope.retries = retries.and_then(|most| u8::try_from(most).ok());

        // The coverage of an earlier, coarser search has runs that this one may not have.
        if let Some(recorder) = &experiment.recorder {
            recorder.clear();
        }
        let result = searching(experiment, |progress| {
            saturate_instance(&self.instance.as_dyn(), &options, progress)
        });
        let found = &result.findings;
        let spent = Work(found.saturation.map_or(0, |stats| stats.work));

        if let Some((abstraction, work)) = self.refinement(saturation.abstraction, work, &result) {
            return Ok(self.saturate(Saturation { abstraction, ..saturation }, work)?.after(spent));
        }

        // The checker reports its limit on work as time. More work would not help if a process has
        // endless states, or if the work went into a counterexample that could not be completed.
        let has_alarm = found.saturation.is_some_and(|stats| stats.alarms != 0);
        let is_endless = found.stopped == Some(StopReason::TooManySilentSteps);
        let is_stopped = found.stopped == Some(StopReason::Time);
        let is_given_up = is_endless || has_alarm && is_stopped;
        let is_out_of_work = is_stopped && work.is_some() && !experiment.is_time_up();
        let summary = SaturationResult {
            abstraction: saturation.abstraction,
            work: spent,
            holding: found.saturation.map_or(0, |stats| stats.holding),
            tested: found.tested,
            cut_off: found.cut_off,
            limits_retries: found.saturation.is_some_and(|stats| stats.limits_retries),
            needs_more_work: is_out_of_work && !is_given_up,
            has_alarm,
            is_endless,
        };

        // In each of those cases another search follows, so this one must not say "inconclusive".
        let is_optional = saturation.is_optional || is_given_up || is_out_of_work;
        let search = Search { is_optional, ..Search::WHOLE };
        let has_limit = work.is_some() || is_given_up;
        let evidence = self.evidence_of_search(search, has_limit, &options, result, started)?;
        Ok(Evidence { work: spent, saturation: Some(summary), ..evidence })
    }

    /// Returns a finer abstraction and the work for it, if the violation in `result` may be due to
    /// the present abstraction.
    fn refinement(
        &self,
        abstraction: Abstraction,
        work: Option<Work>,
        result: &NetworkSearchResult,
    ) -> Option<(Abstraction, Option<Work>)> {
        // An alarm without a run is a violation among the abstract states only.
        let has_alarm = result.findings.saturation.is_some_and(|stats| stats.alarms != 0);
        if abstraction.is_widened && has_alarm && result.plans.is_empty() {
            return Some((Abstraction { is_widened: false, ..abstraction }, work));
        }

        let ignores_order = abstraction.durations == Durations::Ignored
            && self.experiment.scope.keeps_timer_order();
        if ignores_order && result.plans.iter().any(|plan| self.record(plan).misorders_timers) {
            // Each draw of a duration is now a state. The breadth-first search is better at that,
            // so this search gets less work.
            let ordered = Abstraction { durations: Durations::Ordered, ..abstraction };
            return Some((ordered, work.map(|work| work.divided_by(10))));
        }
        None
    }
}
