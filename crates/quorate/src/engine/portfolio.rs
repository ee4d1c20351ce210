//! The searches that `check` makes beyond its exhaustive one: random runs, views and scenes, of
//! the question and of variations of it (decision 0047).
//!
//! The jobs, their seeds and their work are fixed, and the first job with a violation counts. So
//! the result depends neither on the load nor on the number of threads.

use std::collections::BTreeSet;
use std::sync::atomic::AtomicU64;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::{Mutex, OnceLock, PoisonError};
use std::time::Duration;

use quorate_fuzzer::{FoundBy, JobResult, Method, Random};
use quorate_kernel::any::is_no_panic;
use quorate_kernel::{Claim, Faults};
use quorate_protocols::claim_applies;
use quorate_simulator::{SweepProgress, run_in_parallel};

use crate::engine::NetworkRunner;
use crate::engine::variations::{draw_variation, tight_groups};
use crate::error::Result;
use crate::evidence::{Evidence, Finding, Source, Stop};
use crate::experiment::{Experiment, Required};
use crate::progress::simulating;
use crate::verdict::Note;

/// A number of jobs of one kind.
#[derive(Clone, Copy)]
struct Batch {
    jobs: u64,
    method: Method,
    /// The work of each job.
    work: u64,
    /// The probabilities, in eighths, from which a job draws that of varying the group.
    group: &'static [u8],
}

/// The jobs that try many questions briefly.
const BROAD: [Batch; 2] = [
    Batch { jobs: 48, method: Method::RandomRuns, work: 24_000, group: &[2, 6] },
    Batch { jobs: 8, method: Method::MixedFaults, work: 128_000, group: &[2, 6] },
];

/// The jobs that search a few questions at length, without traitors.
const DEEP: [Batch; 5] = [
    Batch { jobs: 2, method: Method::RandomRuns, work: 400_000, group: &[0, 4] },
    Batch { jobs: 4, method: Method::FewFaults, work: 300_000, group: &[0, 6] },
    Batch { jobs: 5, method: Method::MixedFaults, work: 400_000, group: &[1, 6] },
    Batch { jobs: 1, method: Method::FewFaults, work: 2_000_000, group: &[0] },
    Batch { jobs: 1, method: Method::FewFaults, work: 1_000_000, group: &[0, 6] },
];

/// The same with traitors.
const DEEP_BYZANTINE: [Batch; 5] = [
    Batch { jobs: 1, method: Method::RepeatedPolicies, work: 800_000, group: &[1] },
    Batch { jobs: 1, method: Method::FairRuns, work: 1_200_000, group: &[0] },
    Batch { jobs: 1, method: Method::FewFaults, work: 3_000_000, group: &[0] },
    Batch { jobs: 1, method: Method::RepeatedPolicies, work: 800_000, group: &[0] },
    Batch { jobs: 1, method: Method::MixedFaults, work: 600_000, group: &[4] },
];

/// The searches by scenes, which follow all other drawn jobs.
const SCENES: [Batch; 2] = [
    Batch { jobs: 1, method: Method::Scenes, work: SCENES_WORK, group: &[0, 0, 4] },
    Batch { jobs: 1, method: Method::NarrowScenes, work: SCENES_WORK, group: &[0, 0, 4] },
];
const SCENES_WORK: u64 = 1_000_000;

/// Together they get the work of the other drawn jobs, divided by this.
const SCENES_DIVISOR: u64 = 8;

/// The first drawn job. It ends at once for a protocol without a common coin, so its work is not
/// counted.
const COIN_GAME: Batch = Batch { jobs: 1, method: Method::CoinGame, work: 30_000_000, group: &[0] };

/// The work of splitting one group in two.
const SPLIT_WORK: u64 = 400_000;

/// The work of the random walks after an exhaustive search: a second or two.
const WALKS_WORK: u64 = 10_000_000;

/// The same if they take the place of that search.
const GUIDED_WALKS_WORK: u64 = 300_000_000;

/// The work of all other drawn jobs without `--budget`: five to ten seconds of one core.
const USUAL_WORK: u64 = 34_000_000;

/// The budget for which `check` does as much work as without one.
const USUAL_BUDGET: Duration = Duration::from_secs(10);

/// Longer budgets count as this one, so that the work fits into 64 bits.
const BUDGET_MAX: Duration = Duration::from_secs(1 << 30);

/// If the question itself is proved, the work on its variations is divided by this.
const PROVED_DIVISOR: u64 = 8;

/// How often a variation is drawn again if the protocol refuses it.
const DRAWS_MAX: u32 = 8;

/// The searches beyond the exhaustive one, for one question.
pub(super) struct Portfolio<'a> {
    pub(super) experiment: &'a Experiment,
    /// Whether every run of the question itself has been searched.
    pub(super) is_proved: bool,
    pub(super) earlier: &'a [Evidence],
}

/// What a thread gives to a job.
struct Worker<'w> {
    /// The position of the job among all.
    index: u64,
    /// The runner of the question itself.
    own: Option<&'w NetworkRunner<'w>>,
    is_stopped: &'w dyn Fn() -> bool,
    /// The requirements that no run so far could have violated. All threads share the set, since
    /// testing a run for vacuity takes longer than most jobs.
    vacuous: &'w Mutex<BTreeSet<&'static str>>,
}

/// A job that has ended.
struct Finished {
    index: u64,
    experiment: Experiment,
    result: JobResult,
    /// The requirements that its first run could have violated, and no earlier one could.
    tested: Vec<Required>,
}

impl Portfolio<'_> {
    pub(super) fn run(&self) -> Result<Evidence> {
        let (walks, pass, budget) = (self.walks(), self.pass(), &self.experiment.question.budget);
        let drawn = self.jobs(&pass, self.work(budget.budget));
        let scenes = if self.is_proved {
            0
        } else {
            self.work(budget.budget) / SCENES_DIVISOR / SCENES_WORK
        };
        let jobs = walks.len() as u64 + drawn + scenes;
        let (next, first_violated, stopped) =
            (AtomicU64::new(0), AtomicU64::new(jobs), OnceLock::new());
        let vacuous = Mutex::new(self.vacuous());
        let work = |progress: &SweepProgress| {
            let stop = || {
                progress
                    .stop
                    .load(Relaxed)
                    .then_some(Stop::HALT)
                    .or(self.experiment.is_time_up().then_some(Stop::TIME))
            };
            // The jobs of the question itself share the steps that an interpreter has memoised.
            let (own, mut finished) = (NetworkRunner::new(self.experiment).ok(), Vec::new());
            loop {
                let index = next.fetch_add(1, Relaxed);
                let is_needless = || index >= first_violated.load(Relaxed);
                if is_needless() || stopped.get().is_some() {
                    return finished;
                }
                let is_stopped = || is_needless() || stop().is_some();
                let worker =
                    Worker { index, own: own.as_ref(), is_stopped: &is_stopped, vacuous: &vacuous };
                let job = match walks.get(index as usize) {
                    Some((experiment, batch)) => {
                        self.search(&worker, experiment, *batch, &mut self.random(!index))
                    }
                    None => {
                        let job = index - walks.len() as u64;
                        self.draw_and_search(
                            &worker,
                            job,
                            if job < drawn { &pass } else { &SCENES },
                        )
                    }
                };
                if job.as_ref().is_some_and(|job| job.result.finding.is_some()) {
                    first_violated.fetch_min(index, Relaxed);
                }
                finished.extend(job);
                progress.runs.fetch_add(1, Relaxed);
                stop().map(|why| stopped.set(why));
            }
        };
        let finished =
            simulating(jobs, |progress| run_in_parallel(0..budget.threads(), |_| work(progress)));
        let mut finished: Vec<Finished> = finished.into_iter().flatten().collect();
        finished.sort_by_key(|job| job.index);
        if let Some((job, found)) =
            finished.iter().find_map(|job| Some((job, job.result.finding.as_ref()?)))
        {
            return self.violation(&job.experiment, found);
        }
        // A short budget plans fewer jobs than a plain check has.
        let is_short = drawn < self.jobs(&pass, self.work(None));
        Ok(Evidence {
            stopped: stopped.into_inner().or(is_short.then_some(Stop::TIME)),
            ..self.coverage(&finished)
        })
    }

    /// Returns the requirements that the last search or sample to judge them could not violate.
    fn vacuous(&self) -> BTreeSet<&'static str> {
        let searches = self.earlier.iter().filter(|evidence| !evidence.is_saturated());
        let last = |name| searches.clone().rev().find_map(|evidence| evidence.finding(name));
        let judged = searches.clone().flat_map(|evidence| &evidence.findings);
        let names = judged.map(|(required, _)| required.name);
        names.filter(|name| matches!(last(name), Some(Finding::Vacuous))).collect()
    }

    /// Returns the jobs that come before the drawn ones: each tight group is split in two, and the
    /// question gets random walks. The catalogue is left to its own tests.
    fn walks(&self) -> Vec<(Experiment, Batch)> {
        let asked = self.experiment;
        if !asked.is_user_defined {
            return Vec::new();
        }
        let batch = |method, work| Batch { jobs: 1, method, work, group: &[] };
        let own = (!self.is_proved).then(|| asked.clone());
        let others = tight_groups(asked)
            .into_iter()
            .filter(|group| asked.is_open() && *group != asked.group)
            .filter_map(|group| asked.with(asked.question.clone().group(group)).ok());
        let split = own.clone().into_iter().chain(others);
        let work =
            asked.question.search.guided.map_or(WALKS_WORK, |_| asked.share_of(GUIDED_WALKS_WORK));
        let walks = batch(Method::Walks, work);
        (split.map(|it| (it, batch(Method::SplitBrain, SPLIT_WORK))))
            .chain(own.map(|it| (it, walks)))
            .collect()
    }

    /// Returns the jobs that are repeated until the work is done. The more parameters a protocol
    /// has, the more of them are broad.
    fn pass(&self) -> Vec<Batch> {
        let ranges =
            if self.experiment.is_open() { self.experiment.descriptor.ranges.len() } else { 0 };
        let (broad, deep) = match ranges {
            _ if self.is_proved => (1, 0),
            0..=1 => (1, 3),
            2..=7 => (1, 2),
            _ => (3, 1),
        };
        let has_traitors =
            self.experiment.faults == Faults::Byzantine && self.experiment.group.f > 0;
        let deep = if has_traitors { DEEP_BYZANTINE.repeat(deep) } else { DEEP.repeat(deep) };
        let batches = BROAD.repeat(broad).into_iter().chain(deep);
        batches.flat_map(|batch| (0..batch.jobs).map(move |_| batch)).collect()
    }

    /// Returns the work of the drawn jobs. It grows with `--guided`, or else with the budget.
    fn work(&self, budget: Option<Duration>) -> u64 {
        let usual = USUAL_WORK / if self.is_proved { PROVED_DIVISOR } else { 1 };
        match budget.filter(|_| self.experiment.question.search.guided.is_none()) {
            Some(budget) => {
                // Half of a longer budget is left to the proofs.
                let budget = budget.min(budget / 2 + USUAL_BUDGET / 2);
                usual / USUAL_BUDGET.as_millis() as u64 * budget.min(BUDGET_MAX).as_millis() as u64
            }
            None => self.experiment.share_of(usual),
        }
    }

    /// Returns the number of drawn jobs that fit into `work`.
    fn jobs(&self, pass: &[Batch], work: u64) -> u64 {
        if self.is_proved && !self.experiment.is_open() {
            return 0;
        }
        let per_pass: u64 = pass.iter().map(|job| job.work).sum();
        let mut left = work % per_pass;
        let fits = |job: &&Batch| left.checked_sub(job.work).map(|rest| left = rest).is_some();
        1 + work / per_pass * pass.len() as u64 + pass.iter().take_while(fits).count() as u64
    }

    fn random(&self, job: u64) -> Random {
        Random::new(Random::new(self.experiment.seed()).bits() ^ job)
    }

    /// Draws the question of a job and searches it. Returns `None` if the protocol refuses all
    /// draws.
    fn draw_and_search(&self, worker: &Worker<'_>, job: u64, pass: &[Batch]) -> Option<Finished> {
        let (asked, mut random) = (self.experiment, self.random(job));
        let batch =
            job.checked_sub(1).map_or(COIN_GAME, |at| pass[(at % pass.len() as u64) as usize]);
        (0..DRAWS_MAX).find_map(|_| {
            let varies = asked.is_open() && batch.method != Method::CoinGame;
            let drawn =
                varies.then(|| draw_variation(asked, random.pick(batch.group), &mut random));
            let experiment = match drawn.filter(|drawn| *drawn != asked.question) {
                Some(drawn) => without_unclaimed_restarts(asked.with(drawn).ok()?, &mut random)?,
                None => Some(asked.clone()).filter(|_| !self.is_proved)?,
            };
            self.search(worker, &experiment, batch, &mut random)
        })
    }

    /// Does one job. Returns `None` if the protocol refuses its question, or claims nothing for it.
    fn search(
        &self,
        worker: &Worker<'_>,
        experiment: &Experiment,
        batch: Batch,
        random: &mut Random,
    ) -> Option<Finished> {
        let is_own = experiment.question == self.experiment.question;
        let runner = if is_own { worker.own? } else { &NetworkRunner::new(experiment).ok()? };
        let job = quorate_fuzzer::Job {
            instance: &runner.instance.as_dyn(),
            runner: &*runner.simulator(),
            judged: if is_own { u64::MAX } else { claimed(runner)? },
            seed: random.bits() >> 32,
            work: batch.work,
            handler_cost: experiment.code.handler_cost,
            external_work: &|| 0,
            is_stopped: worker.is_stopped,
        };
        let vacuous = || worker.vacuous.lock().unwrap_or_else(PoisonError::into_inner);
        let tested = match job.judged & mask(runner, |required| vacuous().contains(required.name)) {
            wanted if wanted == 0 || batch.method != Method::RandomRuns || self.is_proved => 0,
            wanted => job.runner.tested(&job.runner.plan(job.seed), wanted),
        };
        let tested = (0..).zip(&runner.required).filter(|(at, _)| tested >> at & 1 == 1);
        let tested = Vec::from_iter(tested.map(|(_, required)| *required));
        vacuous().retain(|name| tested.iter().all(|required| required.name != *name));
        let mut result = job.run(batch.method);
        // The guided searches know no durations.
        result.finding.take_if(|found| {
            let run = || runner.record(&found.plan);
            let run = (experiment.is_timed() && found.found_by != FoundBy::RandomRun).then(run);
            run.is_some_and(|run| run.misorders_timers || run.is_untimely)
        });
        Some(Finished { index: worker.index, experiment: experiment.clone(), result, tested })
    }

    fn violation(
        &self,
        experiment: &Experiment,
        found: &quorate_fuzzer::Finding,
    ) -> Result<Evidence> {
        let (runner, mut evidence) = (NetworkRunner::new(experiment)?, Evidence::new(experiment));
        let (plan, source) = match found.found_by {
            FoundBy::RandomRun => {
                (&runner.minimised(&found.plan, found.requirement), Source::Random)
            }
            FoundBy::Walk => (&found.plan, Source::Random),
            FoundBy::Scenes => (&found.plan, Source::Scenes),
            FoundBy::Views => (&found.plan, Source::Views),
            FoundBy::CoinGame => (&found.plan, Source::CoinGame),
        };
        evidence.findings.push(runner.violation(plan, found.requirement, source));
        evidence.notes.extend((found.found_by == FoundBy::CoinGame).then_some(Note::CoinGame));
        if experiment.question != self.experiment.question {
            evidence.notes.push(Note::Variation(Box::new(experiment.question.bare())));
        }
        Ok(evidence)
    }

    /// Says what the jobs have covered without finding a violation.
    fn coverage(&self, jobs: &[Finished]) -> Evidence {
        let (mut evidence, asked) = (Evidence::new(self.experiment), &self.experiment.question);
        let (mut questions, mut keys) = (BTreeSet::new(), BTreeSet::new());
        for Finished { experiment: Experiment { question, .. }, result, tested, .. } in jobs {
            evidence.statistics.runs += result.runs;
            evidence.statistics.views += result.views;
            evidence.statistics.scenes += result.scenes;
            evidence.statistics.fired_rules |= result.cited;
            evidence.findings.extend(tested.iter().map(|required| (*required, Finding::Sampled)));
            questions.extend((question != asked).then(|| question.to_string()));
            keys.extend(
                question
                    .subject
                    .set
                    .keys()
                    .filter(|key| !asked.subject.set.contains_key(*key))
                    .cloned(),
            );
        }
        let groups = jobs.iter().map(|job| job.experiment.group);
        let (n, f) = groups.map(|group| (group.n, group.f)).unzip();
        evidence.notes.extend((!questions.is_empty()).then_some(Note::Variations {
            count: questions.len(),
            n,
            f,
            keys,
        }));
        evidence
    }
}

/// Sometimes makes crashes permanent, if the protocol claims a requirement only for that case.
fn without_unclaimed_restarts(drawn: Experiment, random: &mut Random) -> Option<Experiment> {
    let has_claim =
        drawn.descriptor.claims.iter().any(|claim| claim.is_promise() && !claim.restarts);
    let mut question = drawn.question.clone();
    question.model.crash_stop = has_claim && random.chance(3) && drawn.model()?.restarts;
    drawn.with(question).ok()
}

/// Returns a set of requirements as the engines take it: bit k stands for requirement k.
fn mask(runner: &NetworkRunner<'_>, is_in: impl Fn(&Required) -> bool) -> u64 {
    (0..).zip(&runner.required).filter(|(_, it)| is_in(it)).map(|(index, _)| 1 << index).sum()
}

/// Returns the requirements that count in a variation, or `None` if it can break no claim.
fn claimed(runner: &NetworkRunner<'_>) -> Option<u64> {
    let (experiment, settings) = (runner.experiment, runner.experiment.settings());
    let applies =
        |it: &&Claim| claim_applies(it, experiment.assumptions()) && it.applies_with(&settings);
    let claims = experiment.descriptor.claims.iter().filter(applies);
    let claimed = mask(runner, |it| claims.clone().any(|claim| claim.requirement == it.name));
    let judged = (claimed != 0).then(|| claimed | mask(runner, |it| is_no_panic(it.name)))?;
    if experiment.inputs.is_none() {
        return Some(judged);
    }
    // A process without an input is one whose request has not come yet.
    runner
        .instance
        .plan_generator
        .late_requests
        .then(|| judged & mask(runner, |it| !it.class.is_progress()))
}
