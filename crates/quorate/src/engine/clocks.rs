//! The search of a model with clocks (decision 0081). It decides the requirements of safety.

use std::sync::Arc;
use std::time::Instant;

use quorate_clocks::{Bounds, Ending, Findings, Options, Place, Refusal};
use quorate_kernel::{Faults, TimeBound, Timing};
use quorate_simulator::RunPlan;
use quorate_trace::validator::{CounterexampleKind, validate};

use crate::assumed::Assumed;
use crate::engine::{NetworkRunner, check_unscripted, search_budget};
use crate::error::{Result, refuse};
use crate::evidence::{Evidence, Explored, Finding, NetworkSearch, OpenReason, Source, Stop};
use crate::experiment::Experiment;
use crate::progress::searching;
use crate::question::Adversary;
use crate::scope::{Limit, Scope};
use crate::statistics::SearchStatistics;
use crate::task::Task;
use crate::work::Work;

/// The work of one step from a state with a zone.
const TRANSITION: Work = Work::STATE.times(4);

/// Refuses what a model with clocks does not have.
pub(crate) fn check_clocks(experiment: &Experiment) -> Result<()> {
    if experiment.clocks().is_none() {
        return Ok(());
    }
    let Some(model) = experiment.model().filter(|_| !experiment.descriptor.in_rounds) else {
        refuse!("clocks" => "a protocol in rounds has no clocks: leave out `clocks`");
    };

    let question = &experiment.question;
    let has_twins = question.search.adversary == Some(Adversary::Twins);
    if model.faults > Faults::Crash || has_twins || model.flips_max > 0 || model.lossy_disks {
        refuse!("faults" => "with clocks, processes can only pause, crash and restart: take \
            `faults = crash`, without flipped bits and lossy disks");
    }
    if experiment.capabilities.has_opaque_states()
        && let Some(clocks) = model.clocks
        && (clocks.resolution_ticks > 0 || clocks.jump.max(clocks.boots) > TimeBound::ZERO)
    {
        refuse!("clocks" => "the clocks of a library can only drift, pause and differ: leave out \
            `resolution`, `jump` and `boots`");
    }
    if question.search.untimed {
        refuse!("untimed" => "with clocks, timers keep to their durations: leave out `untimed`, \
            and take `clocks = pause=any` to let them be late");
    }
    if !matches!(experiment.task, Task::Run | Task::Sweep | Task::Check | Task::Guided(_)) {
        refuse!("this kind of proof knows no clocks: make a plain check");
    }
    if let Some(sharing) = &experiment.resources.sharing {
        let key = sharing.key();
        refuse!(key => "a search with clocks cannot be saved or shared: leave out `{key}`");
    }
    if experiment.scope.limits.count(Limit::Losses).is_some() {
        refuse!("max-losses" => "a search with clocks does not count lost messages: take \
            `links = lossy` or `links = tcp` in place of `max-losses`");
    }
    Ok(())
}

impl NetworkRunner<'_> {
    /// Searches every run within the limits of the experiment. If the work runs out, the evidence
    /// has no findings.
    pub(super) fn search_with_clocks(&self, work: Option<Work>) -> Result<Evidence> {
        let experiment = self.experiment;
        check_unscripted(experiment)?;
        if !self.instance.plan_generator.late_requests && !experiment.has_requests() {
            refuse!(
                "a search with clocks lets each request come at any time, and this check needs \
                all of them first: leave out `requests-first`, or take `timing = asynchronous`"
            );
        }

        let started = Instant::now();
        let options = self.clock_options(work)?;
        if let Some(recorder) = &experiment.recorder {
            recorder.clear();
        }
        let instance = self.instance.as_dyn();
        let is_confirmed = |plan: &RunPlan| !self.violated_in_time(plan).is_empty();
        let found = searching(experiment, |progress| {
            quorate_clocks::search(&instance, &options, progress, &is_confirmed)
        });

        let mut evidence = Evidence::new(experiment);
        evidence.work = TRANSITION.times(found.work);
        evidence.statistics.fired_rules = found.fired_rules;
        evidence.clock_use = found.clock_use;
        evidence.covered = experiment.recorder.as_ref().map(|it| it.covered(found.fired_rules));
        let covered = Arc::new(self.scope_with_clocks(&found));

        let mut violated = Vec::new();
        let usual = match &found.ending {
            Ending::Proved => Finding::Holds(Arc::clone(&covered)),
            Ending::Violated(plan, steps) => {
                for index in self.violated_in_time(plan) {
                    violated.push(self.violation(plan, index, Source::Shortest(*steps)));
                }
                Finding::Open(OpenReason::Preempted)
            }
            Ending::Unconfirmed => Finding::Open(OpenReason::NoRealTimes),
            Ending::TooManyInstants | Ending::OutOfWork => {
                evidence.stopped = Some(Stop::States);
                Finding::Open(OpenReason::Stopped)
            }
            Ending::Stopped(reason) => {
                evidence.stopped = Some(Stop::Engine(*reason));
                Finding::Open(OpenReason::Stopped)
            }
            Ending::Refused(refusal) => return self.refuse_use_of_clock(*refusal),
        };

        for required in &self.required {
            if required.class.is_progress() {
                evidence.findings.push((*required, Finding::Open(OpenReason::LivenessWithClocks)));
            } else if violated.iter().all(|(broken, _)| broken.name != required.name) {
                evidence.findings.push((*required, usual.clone()));
            }
        }
        evidence.findings.extend(violated);

        let timeouts_max = options.bounds.timeouts.and_then(|most| u8::try_from(most).ok());
        evidence.explored =
            Explored::Network(NetworkSearch { scope: covered, timeouts_max, has_gst: false });
        evidence.statistics.search = Some(SearchStatistics {
            runs: None,
            states: found.states,
            transitions: found.transitions,
            depth: found.depth,
            seconds: started.elapsed().as_secs_f64(),
            memory_bytes: experiment.resources.peak_bytes(),
            is_complete: matches!(found.ending, Ending::Proved),
            is_cut_off: found.cuts_off_timeouts || found.cuts_off_rounds,
            assumptions: Vec::from_iter(self.assumed_delays()),
            network: None,
        });
        Ok(evidence)
    }

    fn clock_options(&self, work: Option<Work>) -> Result<Options> {
        let scope = &self.experiment.scope;
        let budget = search_budget(self.experiment, 0);
        let safety = self.required.iter().enumerate().filter(|(_, it)| !it.class.is_progress());
        Ok(Options {
            inputs: self.input_vectors()?,
            judged: safety.map(|(index, _)| 1 << index).sum(),
            bounds: Bounds {
                // The model bounds the crashes too, and counting them needlessly would add states.
                crashes: scope.limits.count(Limit::Crashes),
                restarts: scope.limits.count(Limit::Restarts),
                timeouts: scope.limits.count(Limit::Timeouts),
                rounds: scope.limits.count(Limit::Rounds),
            },
            least_delay_ticks: scope.clocks.least_delay_ticks,
            work_max: work.map(|work| work.count_of(TRANSITION)),
            call_work: self.experiment.capabilities.handler_cost,
            deadline: budget.deadline,
            memory_bytes: budget.memory_bytes,
        })
    }

    /// Returns the scope of the experiment, without the limits that have cut off no run.
    fn scope_with_clocks(&self, found: &Findings) -> Scope {
        let mut scope = self.experiment.scope.clone();
        if !found.cuts_off_timeouts {
            scope.limits.name(Limit::Timeouts, None);
        }
        if !found.cuts_off_rounds {
            scope.limits.name(Limit::Rounds, None);
        } else if !self.experiment.own_bounds_met().is_empty() {
            scope.limits.set(Limit::Code, 0);
        } else {
            // A bound that has ended a run and has no known number counts as 0.
            scope.limits.set_default(Limit::Rounds, 0);
        }
        scope
    }

    fn assumed_delays(&self) -> Option<Assumed> {
        (self.experiment.timing() == Timing::Synchronous).then_some(Assumed::Delays {
            least_ticks: self.experiment.scope.clocks.least_delay_ticks,
            most_ticks: self.network.model.delay_ticks,
            after_gst: false,
        })
    }

    /// Returns the indices of the requirements of safety that a run violates, if the simulator and
    /// the validator find that it keeps to the model.
    fn violated_in_time(&self, plan: &RunPlan) -> Vec<usize> {
        let run = self.record(plan);
        let is_valid = |trace| validate(trace, CounterexampleKind::Prefix).is_ok();
        if run.is_untimely || !run.trace.as_ref().is_some_and(is_valid) {
            return Vec::new();
        }

        let all = self.required.iter().enumerate();
        let violated = all.filter(|(_, it)| !it.class.is_progress() && run.violates(it.name));
        violated.map(|(index, _)| index).collect()
    }

    fn refuse_use_of_clock(&self, refusal: Refusal) -> Result<Evidence> {
        let name = |process| self.experiment.names.list([process]);
        let describe = |place: Place| match place.line {
            Some((file, line)) => {
                format!("the clock of {} (read at {file}:{line})", name(place.process))
            }
            None => format!("the clock of {} (by a timer)", name(place.process)),
        };

        match refusal {
            Refusal::TwoClocks(first, second) => refuse!("clocks" =>
                "{} is compared with {}, which needs a bound on how far two clocks are apart: \
                state one, as with `clocks = skew=10ms` or `clocks = skew=any`",
                describe(first), describe(second)),
            Refusal::MovingInstant(place) => refuse!(
                "more and more time is added to one reading of {}, so each sum is another state: \
                add the period to a new reading instead",
                describe(place)
            ),
            Refusal::ReadingAfterEffect(place) => refuse!(
                "a step makes an output or sends a message and then looks at {}. Those take \
                effect when the step ends, so a proof would miss a pause in between: read the \
                clock in a later step, as after a timer of 0 ms",
                describe(place)
            ),
            Refusal::EndlessStep(process) => refuse!(
                "one step of {} reads its clock or makes choices without end. No time passes in a \
                step unless its process pauses, so wait with a timer and not with a loop",
                name(process)
            ),
            Refusal::PrintedInstant => refuse!(
                "a handler or a predicate prints or encodes an instant, which has no number in a \
                search: store, send and compare the instant itself"
            ),
            Refusal::InstantInTimer => refuse!(
                "the name of a timer holds an instant, where a search cannot compare it: keep the \
                instant in the state of its process"
            ),
            Refusal::MessagesInPredicate => refuse!(
                "a predicate reads the messages in flight, which a search with clocks does not \
                show: state it of the processes that receive them"
            ),
            Refusal::CommonCoin => refuse!(
                "a search with clocks has no common coin: sample runs with `method = sweep`"
            ),
        }
    }
}
