//! The guided searches of a library (decision 0057).
//!
//! A step that is new to the adapter takes hundreds of times as long as any other, so the work is
//! mostly counted in those. The jobs share their steps and run in turn. Their order is fixed, so a
//! budget decides only how far they get.

use std::cell::{Cell, OnceCell};
use std::sync::atomic::Ordering::Relaxed;

use quorate_adapter::Config;
use quorate_checker::StopReason;
use quorate_fuzzer::{Followed, FoundBy, Job, Method, NamedEvent, Random};
use quorate_kernel::Process;
use quorate_simulator::RunPlan;
use quorate_trace::{EventKind, Trace};

use crate::engine::NetworkRunner;
use crate::evidence::{Evidence, Finding, Source, Stop};
use crate::progress::simulating;

/// The work of a step that is new to the adapter, in units of a memoised step.
const STEP_WORK: u64 = 400;

/// The jobs of the first pass, each with its work in new steps.
const PASS: [(Method, u64); 6] = [
    (Method::NarrowScenes, 6_000),
    (Method::Scenes, 6_000),
    (Method::FewFaults, 800),
    (Method::MixedFaults, 800),
    (Method::Walks, 200),
    (Method::RandomRuns, 200),
];

/// The work of each pass, as a multiple of that of the first. With a budget, the last is repeated.
const GROWTH: [u64; 4] = [1, 4, 16, 48];

/// The passes of a check without a budget.
const USUAL_PASSES: usize = 2;

impl NetworkRunner<'_> {
    /// Does the jobs until one has a violation, or the work or the budget is spent.
    pub(super) fn search_library(&self) -> Evidence {
        let (experiment, question) = (self.experiment, &self.experiment.question);
        let is_endless = question.budget.budget.is_some() && question.search.guided.is_none();
        let passes = 0..if is_endless { usize::MAX } else { USUAL_PASSES };
        let mut jobs = passes.flat_map(|pass| PASS.map(|(method, steps)| (pass, method, steps)));
        let (mut evidence, mut random) =
            (Evidence::new(experiment), Random::new(experiment.seed()));
        // The progress counts seconds of a budget, or else jobs.
        let seconds = question.budget.budget.filter(|_| is_endless).map(|time| time.as_secs());
        let found = simulating(seconds.unwrap_or((USUAL_PASSES * PASS.len()) as u64), |progress| {
            let (polls, stopped) = (Cell::new(0u64), OnceCell::new());
            let is_stopped = || {
                if progress.stop.load(Relaxed) {
                    stopped.get_or_init(|| Stop::HALT);
                } else if experiment.is_time_up() {
                    stopped.get_or_init(|| Stop::TIME);
                } else if polls.replace(polls.get() + 1).is_multiple_of(1_024) {
                    if is_endless {
                        progress.runs.store(experiment.started.elapsed().as_secs(), Relaxed);
                    }
                    if question.budget.is_memory_full() {
                        stopped.get_or_init(|| Stop::Engine(StopReason::Memory));
                    }
                }
                stopped.get().is_some()
            };
            loop {
                let (pass, method, steps) = jobs.next()?;
                let work =
                    experiment.share_of(STEP_WORK * steps * GROWTH[pass.min(GROWTH.len() - 1)]);
                let seed = random.bits() >> 32;
                let result = self
                    .with_job(|job| Job { seed, work, is_stopped: &is_stopped, ..job }.run(method));
                evidence.statistics.runs += result.runs;
                evidence.statistics.views += result.views;
                evidence.statistics.scenes += result.scenes;
                progress.runs.fetch_add((!is_endless).into(), Relaxed);
                // Once every method has had its turn, the end of the budget is the planned end.
                let is_planned = |why: &Stop| *why == Stop::TIME && is_endless && pass > 0;
                evidence.stopped = stopped.get().copied().filter(|why| !is_planned(why));
                if result.finding.is_some() || stopped.get().is_some() {
                    return result.finding;
                }
            }
        });
        evidence.findings = match found {
            None => self.required.iter().map(|required| (*required, Finding::Sampled)).collect(),
            Some(quorate_fuzzer::Finding { plan, requirement, found_by }) => {
                let (plan, source) = match found_by {
                    FoundBy::RandomRun => (self.minimised(&plan, requirement), Source::Random),
                    FoundBy::Walk => (plan, Source::Random),
                    FoundBy::Scenes => (plan, Source::Scenes),
                    FoundBy::Views | FoundBy::CoinGame => (plan, Source::Views),
                };
                vec![self.violation(&plan, requirement, source)]
            }
        };
        evidence
    }

    fn with_job<T>(&self, work: impl FnOnce(Job<'_>) -> T) -> T {
        let session = &self.instance.config.get::<Config>().session;
        work(Job {
            instance: &self.instance.as_dyn(),
            runner: &*self.simulator(),
            judged: u64::MAX,
            seed: self.experiment.seed(),
            work: 0,
            handler_cost: 1,
            external_work: &|| STEP_WORK * session.take_new_steps(),
            is_stopped: &|| false,
        })
    }

    /// Makes a run of a library with the events of a trace, as far as they can happen. Also
    /// returns the number of those events.
    pub(crate) fn follow(&self, trace: &Trace, minimises: bool) -> (Followed, usize) {
        let (config, mut events) = (self.instance.config.get::<Config>(), Vec::new());
        let mut is_unnamed = false;
        for event in trace.events.iter().filter(|event| event.process < trace.header.n) {
            let named = match &event.kind {
                // A message of a node to itself belongs to the step that sent it.
                &EventKind::Receive { from, sent } | &EventKind::Duplicate { from, sent }
                    if from != event.process =>
                {
                    let sent = trace.events.get(sent as usize).map(|it| &it.kind);
                    let Some(EventKind::Send { message, .. }) = sent else { continue };
                    NamedEvent::Receive(Process(from), message.clone())
                }
                EventKind::Timer { timer, .. } => NamedEvent::Timeout(timer.clone()),
                EventKind::Request { .. } => NamedEvent::Request(None),
                EventKind::Restart { .. } => NamedEvent::Restart,
                // The first output of a call has its name. Another version may list it elsewhere.
                EventKind::Output { value } => {
                    if let Some((_, NamedEvent::Request(choice))) =
                        events.last_mut().filter(|_| std::mem::take(&mut is_unnamed))
                    {
                        *choice = value.split(' ').next().and_then(|name| config.choice_of(name));
                    }
                    continue;
                }
                _ => continue,
            };
            is_unnamed = matches!(named, NamedEvent::Request(_));
            events.push((Process(event.process), named));
        }
        (self.with_job(|job| job.follow(&events, minimises)), events.len())
    }

    /// Returns a random run of a library with only the steps that its violation needs, if the
    /// fuzzer can repeat it. The simulator's minimiser would run many new steps.
    pub(super) fn fewest_steps(&self, plan: &RunPlan, name: &str) -> Option<RunPlan> {
        let (Followed { plan, .. }, _) = self.follow(&self.record(plan).trace?, true);
        self.record(&plan).violates(name).then_some(plan)
    }
}
