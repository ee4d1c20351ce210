//! The strategies that prove nothing, and reach far beyond any bounds: random runs, walks, views,
//! scenes and long runs, of the question and of variations of it (decisions 0047, 0057 and 0065).

use std::collections::BTreeSet;
use std::time::Duration;

use quorate_adapter::{Config, Facts};
use quorate_fuzzer::{Method, Random};
use quorate_kernel::any::is_no_panic;
use quorate_kernel::{Faults, Timing};

use super::ledger::Ledger;
use super::scheduler::{Batch, Scheduler};
use crate::engine::{ADAPTER_STEP, Engine, GuidedSearch, Job, NetworkRunner, Target, tight_groups};
use crate::error::Result;
use crate::evidence::{Evidence, Finding, Stop};
use crate::experiment::Experiment;
use crate::note::Note;
use crate::question::Shard;
use crate::work::Work;

/// A number of jobs of one kind.
#[derive(Clone, Copy)]
struct Kind {
    jobs: usize,
    method: Method,
    /// The work of each job, in known steps.
    steps: u64,
    /// The probabilities, in eighths, from which a job draws that of varying the group.
    group: &'static [u8],
}

/// The jobs that try many questions briefly.
const BROAD: [Kind; 2] = [
    Kind { jobs: 48, method: Method::RandomRuns, steps: 24_000, group: &[2, 6] },
    Kind { jobs: 8, method: Method::MixedFaults, steps: 128_000, group: &[2, 6] },
];

/// The jobs that search a few questions at length, without traitors.
const DEEP: [Kind; 5] = [
    Kind { jobs: 2, method: Method::RandomRuns, steps: 400_000, group: &[0, 4] },
    Kind { jobs: 4, method: Method::FewFaults, steps: 300_000, group: &[0, 6] },
    Kind { jobs: 5, method: Method::MixedFaults, steps: 400_000, group: &[1, 6] },
    Kind { jobs: 1, method: Method::FewFaults, steps: 2_000_000, group: &[0] },
    Kind { jobs: 1, method: Method::FewFaults, steps: 1_000_000, group: &[0, 6] },
];

/// The jobs that search a few questions at length, with traitors.
const DEEP_BYZANTINE: [Kind; 5] = [
    Kind { jobs: 1, method: Method::RepeatedPolicies, steps: 800_000, group: &[1] },
    Kind { jobs: 1, method: Method::FairRuns, steps: 1_200_000, group: &[0] },
    Kind { jobs: 1, method: Method::FewFaults, steps: 3_000_000, group: &[0] },
    Kind { jobs: 1, method: Method::RepeatedPolicies, steps: 800_000, group: &[0] },
    Kind { jobs: 1, method: Method::MixedFaults, steps: 600_000, group: &[4] },
];

/// The searches by scenes, which follow the other jobs and get an eighth of their work.
const SCENES: [Kind; 2] = [
    Kind { jobs: 1, method: Method::Scenes, steps: 1_000_000, group: &[0, 0, 4] },
    Kind { jobs: 1, method: Method::NarrowScenes, steps: 1_000_000, group: &[0, 0, 4] },
];

/// The long runs, which come last and get half of the work of the scenes.
const LONG_RUNS: [Kind; 1] =
    [Kind { jobs: 1, method: Method::LongRuns, steps: 1_000_000, group: &[0, 0, 4] }];

/// The game against the coin is the first job. It ends at once for a protocol without a common
/// coin, so its work is not counted.
const COIN_GAME: Kind = Kind { jobs: 1, method: Method::CoinGame, steps: 30_000_000, group: &[] };

/// The work of the first sample on a network. In rounds, a sample has a fixed number of runs.
const SAMPLE_WORK: Work = Work::EVENT.times(1_000_000);
/// The work of splitting one group in two.
const SPLIT_WORK: Work = Work::STEP.times(400_000);
/// The work of the random walks, if no search has shown any safety to hold.
const WALKS_WORK: Work = Work::STEP.times(10_000_000);
/// The work of the random walks if they take the place of all searches, which have about as much.
const ONLY_WALKS_WORK: Work = Work::STEP.times(30_000_000);
/// The share of the usual work, in per cent, from which on the walks get all of that.
const ONLY_WALKS_PERCENT: u16 = 10;
/// The work of the broad and deep jobs without a budget.
const USUAL_WORK: Work = Work::STEP.times(34_000_000);
/// If the question itself is proved, the work on its variations is divided by this.
const PROVED_DIVISOR: u64 = 8;
/// The budget for which a check does as much work as without one.
const USUAL_BUDGET: Duration = Duration::from_secs(10);
/// The longest budget that counts. A longer one counts as this, so that the work fits into 64 bits.
const BUDGET_MAX: Duration = Duration::from_secs(1 << 30);
/// The number of jobs whose first run is examined for the requirements that are still vacuous.
const VACUITY_JOBS: u64 = 24;

/// The jobs of the first pass over a library, each with its work in new steps.
const PASS: [(Method, u64); 3] =
    [(Method::LongRuns, 8_000), (Method::NarrowScenes, 4_000), (Method::Scenes, 2_000)];
/// The same if the nodes stop after some round, as they do early in a long run.
const PASS_WITH_LAST_ROUND: [(Method, u64); 3] =
    [(Method::NarrowScenes, 10_000), (Method::Scenes, 2_000), (Method::LongRuns, 2_000)];
/// The work that it also gives to runs whose faults end, if liveness is judged.
const RECOVERY_STEPS: u64 = 4_000;
/// The work of each pass, as a multiple of that of the first. With a budget, the last is repeated.
const GROWTH: [u64; 4] = [1, 4, 16, 48];
/// The passes of a check without a budget.
const USUAL_PASSES: usize = 2;

/// Makes thousands of random runs.
pub(super) fn sample(scheduler: &mut Scheduler, experiment: &Experiment) -> Result<()> {
    let work = experiment.network.is_some().then_some(SAMPLE_WORK);
    scheduler.run("sample", experiment, Engine::Sample, work)
}

/// Makes the guided searches.
pub(super) fn search(scheduler: &mut Scheduler, asked: &Experiment) -> Result<()> {
    search_after(scheduler, asked, |_| Ok(()), |_, ()| Ok(()))
}

/// Runs the strategy `prove`, a few guided searches, the strategy `widen` with what `prove` has
/// returned, and then the other guided searches. On several threads those run beside all that.
///
/// If the question itself is proved, only its variations are searched, with less work.
pub(super) fn search_after<T>(
    scheduler: &mut Scheduler,
    asked: &Experiment,
    prove: impl FnOnce(&mut Scheduler) -> Result<T> + Send,
    widen: impl FnOnce(&mut Scheduler, T) -> Result<()> + Send,
) -> Result<()> {
    let portfolio = Portfolio::new(&scheduler.ledger, asked, false);
    // Where the walks take the place of all searches, they are the longest job, and come last.
    let walks_last = asked.question.search.guided.is_some();
    let first = |scheduler: &mut Scheduler| {
        let proof = prove(scheduler)?;
        if scheduler.ledger.is_unproved() {
            portfolio.run_early(scheduler)?;
        }
        widen(scheduler, proof)?;
        if scheduler.ledger.is_unproved() && !walks_last {
            walk(scheduler, asked, false)?;
        }
        Ok(scheduler.ledger.is_unproved())
    };
    if scheduler.ledger.is_unproved() {
        portfolio.run(scheduler, first)?;
    } else {
        first(scheduler)?;
    }
    if scheduler.ledger.is_unproved() && walks_last {
        walk(scheduler, asked, false)?;
    }
    if asked.has_variations && scheduler.ledger.is_clean() && scheduler.ledger.is_proved() {
        walk(scheduler, asked, true)?;
        let portfolio = Portfolio::new(&scheduler.ledger, asked, true);
        portfolio.run(scheduler, |scheduler| Ok(scheduler.ledger.is_clean()))?;
    }
    Ok(())
}

/// Returns the source of the random choices of one job.
fn random(asked: &Experiment, job: u64) -> Random {
    Random::new(Random::new(asked.seed()).bits() ^ job)
}

/// Runs the strategy `first`, and then the share of `count` jobs that the question's shard has.
fn run_shard(
    scheduler: &mut Scheduler,
    (purpose, asked): (&'static str, &Experiment),
    first: impl FnOnce(&mut Scheduler) -> Result<bool> + Send,
    count: u64,
    job: impl Fn(u64) -> (GuidedSearch, Work) + Sync,
) -> Result<Vec<Evidence>> {
    let Shard { number, count: shards } = asked.question.sweep.shard.unwrap_or(Shard::WHOLE);
    let job = &|index| {
        let (search, work) = job(index * shards + number - 1);
        Job { experiment: asked.clone(), engine: Engine::Guided(search), work: Some(work) }
    };
    let count = (count + shards - number) / shards;
    scheduler.run_batch(first, &Batch { purpose, experiment: asked, count, job })
}

/// Splits each tight group in two, and gives the question random walks unless it `is_proved`.
fn walk(scheduler: &mut Scheduler, asked: &Experiment, is_proved: bool) -> Result<()> {
    let own = (!is_proved).then_some(Target::Question);
    let others = tight_groups(asked)
        .into_iter()
        .filter(|group| asked.has_variations && *group != asked.group)
        .filter_map(|group| asked.with(asked.question.clone().group(group)).ok())
        .map(|other| Target::Variation(Box::new(other)));
    let splits = own.clone().into_iter().chain(others);
    let work = walks_work(&scheduler.ledger, asked)?;
    // Each shard takes a part of the walks, since they are the longest job.
    let shards = asked.question.sweep.shard.unwrap_or(Shard::WHOLE).count;
    let jobs = Vec::from_iter(splits.map(|target| (Method::SplitBrain, target, SPLIT_WORK)));
    let walks = (Method::Walks, Target::Question, work.divided_by(shards));
    let count = jobs.len() as u64 + if is_proved { 0 } else { shards };
    let job = |index: u64| {
        let (method, target, work) = jobs.get(index as usize).unwrap_or(&walks).clone();
        (GuidedSearch { method, random: random(asked, !index), target, vacuous: Vec::new() }, work)
    };
    let all = run_shard(scheduler, ("walks", asked), |_| Ok(true), count, job)?;
    scheduler.accept(without_count(combined(asked, all)));
    Ok(())
}

/// Returns the work of the random walks. They judge only safety, with few timeouts and restarts, so
/// they mostly repeat what a proof within bounds has covered. Their work is the share of the safety
/// requirements that are still open, and at least a quarter.
fn walks_work(ledger: &Ledger, asked: &Experiment) -> Result<Work> {
    if let Some(percent) = asked.question.search.guided {
        // Walks find the simple errors soonest, so they are most of a short check.
        let first = ONLY_WALKS_WORK.times(percent.min(ONLY_WALKS_PERCENT).into());
        let first = first.divided_by(ONLY_WALKS_PERCENT.into());
        return Ok(first.max(Work(asked.share_of(WALKS_WORK.0))));
    }
    let mut safety = asked.requirements()?.required;
    safety.retain(|required| !required.class.is_progress() && !is_no_panic(required.name));
    let open = safety.iter().filter(|required| !ledger.has_bounded_proof(required.name)).count();
    let share = WALKS_WORK.times(open as u64).divided_by(safety.len().max(1) as u64);
    Ok(share.max(WALKS_WORK.divided_by(4)))
}

/// The jobs that draw their own variation of the question.
struct Portfolio<'p> {
    asked: &'p Experiment,
    /// Whether every run of the question itself has been searched.
    is_proved: bool,
    /// The jobs that are repeated until the work is done.
    pass: Vec<Kind>,
    vacuous: Vec<&'static str>,
}

impl<'p> Portfolio<'p> {
    fn new(ledger: &Ledger, asked: &'p Experiment, is_proved: bool) -> Self {
        // The more parameters a protocol has, the more of the jobs are broad.
        let ranges = if asked.has_variations { asked.descriptor.ranges.len() } else { 0 };
        let (broad, deep) = match ranges {
            _ if is_proved => (1, 0),
            0..=1 => (1, 3),
            2..=7 => (1, 2),
            _ => (3, 1),
        };
        let has_traitors = asked.faults == Faults::Byzantine && asked.group.f > 0;
        let deep = if has_traitors { DEEP_BYZANTINE.repeat(deep) } else { DEEP.repeat(deep) };
        let kinds = BROAD.repeat(broad).into_iter().chain(deep);
        let pass = kinds.flat_map(|kind| std::iter::repeat_n(kind, kind.jobs)).collect();
        let vacuous = if is_proved { Vec::new() } else { ledger.vacuous() };
        Self { asked, is_proved, pass, vacuous }
    }

    /// Returns the number of jobs that come before the others. They are the first random runs,
    /// which find most errors that need other parameters, and take a moment.
    fn early_jobs(&self) -> u64 {
        let drawn = self.jobs_within(self.work(self.asked.resources.time));
        if self.is_proved { 0 } else { (BROAD[0].jobs as u64).min(drawn - 1) }
    }

    fn run_early(&self, scheduler: &mut Scheduler) -> Result<()> {
        let job = |index| self.job(1 + index, &self.pass);
        let all =
            run_shard(scheduler, ("guided", self.asked), |_| Ok(true), self.early_jobs(), job)?;
        scheduler.accept(without_count(combined(self.asked, all)));
        Ok(())
    }

    /// Runs the other jobs, after the strategy `first` or beside it.
    fn run(
        &self,
        scheduler: &mut Scheduler,
        first: impl FnOnce(&mut Scheduler) -> Result<bool> + Send,
    ) -> Result<()> {
        let work = self.work(self.asked.resources.time);
        let drawn = self.jobs_within(work);
        let scenes = work.count_of(Work::STEP.times(8 * SCENES[0].steps));
        let count = drawn + if self.is_proved { 0 } else { scenes + scenes / 2 };
        let early = self.early_jobs();
        let job = |index| {
            let index = if index == 0 { 0 } else { index + early };
            match u64::checked_sub(index, drawn) {
                None => self.job(index, &self.pass),
                Some(later) if later < scenes => self.job(index, &SCENES),
                Some(_) => self.job(index, &LONG_RUNS),
            }
        };
        let all = run_shard(scheduler, ("guided", self.asked), first, count - early, job)?;
        // A short budget plans fewer jobs than a plain check has.
        let is_short = !all.is_empty() && drawn < self.jobs_within(self.work(None));
        let mut evidence = combined(self.asked, all);
        evidence.stopped = evidence.stopped.or(is_short.then_some(Stop::TIME));
        scheduler.accept(evidence);
        Ok(())
    }

    /// Returns the work of the broad and deep jobs. It grows with the share that the question asks
    /// for, or else with the budget.
    fn work(&self, budget: Option<Duration>) -> Work {
        let usual = USUAL_WORK.divided_by(if self.is_proved { PROVED_DIVISOR } else { 1 });
        match budget.filter(|_| self.asked.question.search.guided.is_none()) {
            Some(budget) => {
                // Half of a longer budget is left to the proofs.
                let budget = budget.min(budget / 2 + USUAL_BUDGET / 2).min(BUDGET_MAX);
                usual.divided_by(USUAL_BUDGET.as_millis() as u64).times(budget.as_millis() as u64)
            }
            None => Work(self.asked.share_of(usual.0)),
        }
    }

    /// Returns the number of jobs that fit into `work`, with the game against the coin.
    fn jobs_within(&self, work: Work) -> u64 {
        let (steps, per_pass) =
            (work.count_of(Work::STEP), self.pass.iter().map(|job| job.steps).sum::<u64>());
        let mut left = steps % per_pass;
        let fits = |job: &&Kind| left.checked_sub(job.steps).map(|rest| left = rest).is_some();
        1 + steps / per_pass * self.pass.len() as u64
            + self.pass.iter().take_while(fits).count() as u64
    }

    fn job(&self, index: u64, pass: &[Kind]) -> (GuidedSearch, Work) {
        let Kind { method, steps, group, .. } =
            index.checked_sub(1).map_or(COIN_GAME, |at| pass[(at % pass.len() as u64) as usize]);
        let target = match self.asked.has_variations && index > 0 {
            true => Target::Drawn { group_eighths: group, must_differ: self.is_proved },
            false => Target::Question,
        };
        let examines = method == Method::RandomRuns && index <= VACUITY_JOBS;
        let vacuous = if examines { self.vacuous.clone() } else { Vec::new() };
        let steps = if self.is_proved && index == 0 { 0 } else { steps };
        let search = GuidedSearch { method, random: random(self.asked, index), target, vacuous };
        (search, Work::STEP.times(steps))
    }
}

/// Returns the jobs of the first pass over a library, each with its work in new steps.
fn first_pass(asked: &Experiment) -> Result<Vec<(Method, u64)>> {
    let runner = NetworkRunner::new(asked)?;
    let config = runner.instance.config.get::<Config>();
    let all = PASS.iter().map(|(_, steps)| steps).sum();
    // Every question judges panics, but they get searches of their own only if they are named.
    let named = &asked.question.subject.require;
    let is_liveness = |name: &String| [Facts::PROGRESS, Facts::CONVERGES].contains(&name.as_str());
    let mut pass = match asked.timing() {
        _ if !named.is_empty() && named.iter().all(is_liveness) => Vec::new(),
        Timing::Synchronous => vec![(Method::RandomRuns, all)],
        // Scenes fire timers in any order.
        _ if config.session.has_exact_durations() => vec![(Method::LongRuns, all)],
        _ if asked.question.subject.set.contains_key("rounds") => PASS_WITH_LAST_ROUND.to_vec(),
        _ => PASS.to_vec(),
    };
    if config.judged.has_liveness() {
        let may_crash = config.knows_majorities(asked.group.n);
        let steps = if pass.is_empty() { all } else { RECOVERY_STEPS };
        pass.push((Method::Recovery { may_crash }, steps));
    }
    Ok(pass)
}

/// Returns false for a lack of progress if the adapter has never written a line that would show
/// any.
fn is_measurable(asked: &Experiment, stuck: &Evidence) -> bool {
    let shows_progress = |runner: NetworkRunner<'_>| {
        runner.instance.config.get::<Config>().session.coverage(u32::MAX).shows_progress()
    };
    stuck.counterexamples().all(|(required, _)| required.name != Facts::PROGRESS)
        || NetworkRunner::new(asked).is_ok_and(shows_progress)
}

/// Searches a library in passes of growing work. A step that is new to the adapter takes hundreds
/// of times as long as any other, so the work is mostly counted in those. The order of the jobs is
/// fixed, so a budget decides only how far they get.
///
/// A group that is stuck must not hide a wrong answer, so safety still gets the usual passes then.
pub(super) fn in_passes(scheduler: &mut Scheduler, asked: &Experiment) -> Result<()> {
    let is_endless = asked.deadline().is_some() && asked.question.search.guided.is_none();
    let (shard, mut kinds) =
        (asked.question.sweep.shard.unwrap_or(Shard::WHOLE), first_pass(asked)?);
    // One job is too large a part of the work, so each shard has all jobs, with seeds of its own.
    let (mut random, mut all) = (Random::new(asked.seed() ^ (shard.number - 1) << 32), Vec::new());
    let (mut pass, mut stuck) = (0, None);
    while !kinds.is_empty() && (pass < USUAL_PASSES || is_endless && stuck.is_none()) {
        let jobs = Vec::from_iter(kinds.iter().map(|&(method, steps)| {
            let steps = steps * GROWTH[pass.min(GROWTH.len() - 1)];
            let work = Work(asked.share_of(ADAPTER_STEP.times(steps).0)).divided_by(shard.count);
            let (target, vacuous) = (Target::Question, Vec::new());
            let search = GuidedSearch { method, random: random.clone(), target, vacuous };
            random.bits();
            Job { experiment: asked.clone(), engine: Engine::Guided(search), work: Some(work) }
        }));
        let job = &|index| jobs[index as usize].clone();
        let batch = Batch { purpose: "guided", experiment: asked, count: jobs.len() as u64, job };
        all.extend(scheduler.run_batch(|_| Ok(true), &batch)?);
        let is_stuck =
            |last: &mut Evidence| last.counterexamples().any(|(it, _)| it.class.is_liveness());
        if let Some(found) = all.pop_if(is_stuck) {
            stuck = Some(found).filter(|found| is_measurable(asked, found));
            kinds.pop();
        }
        let has_ended = |last: &Evidence| last.stopped.is_some() || last.is_violated();
        if all.last().is_some_and(has_ended) || scheduler.ledger.is_interrupted() {
            break;
        }
        pass += 1;
    }
    // Once every method has had its turn, the end of the budget is the planned end.
    let mut evidence = combined(asked, all);
    evidence.stopped.take_if(|why| is_endless && pass > 0 && *why == Stop::TIME);
    if !evidence.is_violated() {
        let required = asked.requirements()?.required.into_iter();
        evidence.findings = required.map(|required| (required, Finding::Sampled)).collect();
    }
    [evidence].into_iter().chain(stuck).for_each(|evidence| scheduler.accept(evidence));
    Ok(())
}

/// Removes the note that counts variations. A verdict has only that of the last guided searches.
fn without_count(mut evidence: Evidence) -> Evidence {
    evidence.notes.retain(|note| !matches!(note, Note::Variations { .. }));
    evidence
}

/// Returns the evidence of the job that has a violation, or else what all jobs have covered.
fn combined(asked: &Experiment, mut all: Vec<Evidence>) -> Evidence {
    if let Some(violation) = all.pop_if(|last| last.is_violated()) {
        return violation;
    }
    let (mut evidence, mut questions, mut keys) =
        (Evidence::new(asked), BTreeSet::new(), BTreeSet::new());
    for Evidence { experiment, findings, stopped, statistics, .. } in &all {
        evidence.statistics.add(statistics);
        evidence.findings.extend(findings.iter().cloned());
        evidence.stopped = evidence.stopped.or(*stopped);
        let question = &experiment.question;
        questions.extend((*question != asked.question).then(|| question.to_string()));
        let is_varied = |key: &&String| !asked.question.subject.set.contains_key(*key);
        keys.extend(question.subject.set.keys().filter(is_varied).cloned());
    }
    let covered = all.iter().filter_map(|job| job.covered.as_ref());
    evidence.covered = covered.clone().next().map(|_| covered.collect());
    let (n, f) = all.iter().map(|job| (job.experiment.group.n, job.experiment.group.f)).unzip();
    let count = questions.len();
    evidence.notes.extend((count > 0).then_some(Note::Variations { count, n, f, keys }));
    evidence
}
