//! The stages that prove nothing, and reach far beyond any bounds (decisions 0047, 0057 and 0065).
//!
//! They make random runs, and searches that are guided by coverage: *views* keep the runs that show
//! a process something new, *scenes* let groups of processes talk in turn, and *walks* take random
//! steps of the checker. A job is about the question, or about a *variation* of it in which the
//! protocol also claims to be correct. Any counterexample is a real run, and any lack of one means
//! little, so no choice in this file can make a verdict wrong.
//!
//! The index of a job determines its method and its seed. So the result does not depend on the
//! number of threads, and a *shard* can take every k-th job.
//!
//! Terms:
//!
//! - The *ledger* holds the evidence (the results) of a question's jobs so far. It is *clean* if
//!   nothing is violated and the user has not interrupted.
//! - A ledger is *proved* if searches have covered every run of the question, without bounds of the
//!   plan's choice, and *unproved* if it is clean and not proved.
//! - *Work* is computation that is counted and not timed, so a job ends at the same point on any
//!   machine. The *budget* is the user's limit on real time.
//! - A *library* is outside code behind an adapter. Its states are *opaque* (`has_opaque_states`):
//!   the engines know only their names, and each new step is slow.
//! - *Progress* is liveness or the absence of deadlock. Any other requirement is *safety*, which a
//!   finite prefix of a run can violate.
//! - A requirement is *vacuous*, or not *tested*, if no run had anything that could have violated
//!   it.
//! - A *traitor* is a Byzantine process, and a *lie* is a message that it sends in place of the
//!   honest one.
//! - `has_variations` is true for a check that names no particular system, and so tries variations.
//!   `Task::Guided` asks for these stages alone, with a percentage of their usual work
//!   (`share_of`).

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
use crate::task::Task;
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

/// The work of the random runs that tell early whether anything breaks.
pub(super) const PROBE: Work = Work::EVENT.times(20_000);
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

/// Runs a few guided searches, the stage `prove`, the stage `widen` with what `prove` has returned,
/// and then the other guided searches. On several threads those run beside all that.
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
    let walks_last = matches!(asked.task, Task::Guided(_));

    // This returns whether the portfolio is still wanted afterwards.
    let first = |scheduler: &mut Scheduler| {
        if scheduler.ledger.is_unproved() {
            portfolio.run_early(scheduler)?;
        }
        let proof = prove(scheduler)?;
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

    // A proof is about one group and one setting, so the variations may still have a bug.
    if asked.has_variations && scheduler.ledger.is_clean() && scheduler.ledger.is_proved() {
        walk(scheduler, asked, true)?;
        let portfolio = Portfolio::new(&scheduler.ledger, asked, true);
        portfolio.run(scheduler, |scheduler| Ok(scheduler.ledger.is_clean()))?;
    }
    Ok(())
}

/// Returns the source of the random choices of the job with this index.
fn random(asked: &Experiment, index: u64) -> Random {
    Random::new(Random::new(asked.seed()).bits() ^ index)
}

fn shard_of(asked: &Experiment) -> Shard {
    asked.question.sweep.shard.unwrap_or(Shard::WHOLE)
}

/// Runs the stage `first`, and then those of `count` jobs that belong to the question's shard.
fn run_shard(
    scheduler: &mut Scheduler,
    purpose: &'static str,
    asked: &Experiment,
    first: impl FnOnce(&mut Scheduler) -> Result<bool> + Send,
    count: u64,
    job: impl Fn(u64) -> (GuidedSearch, Work) + Sync,
) -> Result<Vec<Evidence>> {
    // Shards are numbered from 1. The second of three has the jobs 1, 4, 7 and so on.
    let shard = shard_of(asked);
    let job = &|index| {
        let (search, work) = job(index * shard.count + shard.number - 1);
        Job { experiment: asked.clone(), engine: Engine::Guided(search), work: Some(work) }
    };
    let count = (count + shard.count - shard.number) / shard.count;
    scheduler.run_batch(first, &Batch { purpose, experiment: asked, count, job })
}

/// Looks for a split brain, in which two halves of a group decide apart, and makes random walks. If
/// the question itself `is_proved`, only its variations are searched.
fn walk(scheduler: &mut Scheduler, asked: &Experiment, is_proved: bool) -> Result<()> {
    // A wrong quorum shows in the smallest groups that tolerate a number of faults.
    let mut jobs = Vec::new();
    if !is_proved {
        jobs.push((Method::SplitBrain, Target::Question, SPLIT_WORK));
    }
    for group in tight_groups(asked) {
        if asked.has_variations
            && group != asked.group
            && let Ok(variation) = asked.with(asked.question.clone().group(group))
        {
            jobs.push((Method::SplitBrain, Target::Variation(Box::new(variation)), SPLIT_WORK));
        }
    }

    // The walks are the longest job, so they are divided into one job for each shard.
    let shards = shard_of(asked).count;
    let walks_work = walks_work(&scheduler.ledger, asked)?.divided_by(shards);
    let walks = (Method::Walks, Target::Question, walks_work);
    let count = jobs.len() as u64 + if is_proved { 0 } else { shards };

    // The inverted index gives other seeds than those of the portfolio.
    let job = |index: u64| {
        let (method, target, work) = jobs.get(index as usize).unwrap_or(&walks).clone();
        (GuidedSearch { method, random: random(asked, !index), target, vacuous: Vec::new() }, work)
    };
    let results = run_shard(scheduler, "walks", asked, |_| Ok(true), count, job)?;
    scheduler.accept(combined(asked, &results));
    Ok(())
}

/// Returns the work of the random walks. They judge only safety, with few timeouts and restarts, so
/// they mostly repeat what a proof within bounds has covered. Their work is the share of the safety
/// requirements that are still open, and at least a quarter.
fn walks_work(ledger: &Ledger, asked: &Experiment) -> Result<Work> {
    if let Task::Guided(percent) = asked.task {
        // Walks find the simple bugs soonest, so they are most of a short check.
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
///
/// Job 0 is the game against the coin. Then the pass is repeated while the work lasts, and then
/// come the scenes and the long runs.
struct Portfolio<'p> {
    asked: &'p Experiment,
    /// Whether every run of the question itself has been searched.
    is_proved: bool,
    /// The kind of each job of one pass.
    pass: Vec<Kind>,
    /// The requirements that no run so far could have violated.
    vacuous: Vec<&'static str>,
}

impl<'p> Portfolio<'p> {
    fn new(ledger: &Ledger, asked: &'p Experiment, is_proved: bool) -> Self {
        // The more parameters a protocol has, the more of the jobs are broad.
        let parameters = if asked.has_variations { asked.descriptor.ranges.len() } else { 0 };
        let (broad, deep) = match parameters {
            _ if is_proved => (1, 0),
            0..=1 => (1, 3),
            2..=7 => (1, 2),
            _ => (3, 1),
        };
        let has_traitors = asked.faults == Faults::Byzantine && asked.group.f > 0;
        let deep_kinds = if has_traitors { DEEP_BYZANTINE } else { DEEP };

        let mut pass = Vec::new();
        for kind in BROAD.repeat(broad).into_iter().chain(deep_kinds.repeat(deep)) {
            pass.extend(std::iter::repeat_n(kind, kind.jobs));
        }
        let vacuous = if is_proved { Vec::new() } else { ledger.vacuous() };
        Self { asked, is_proved, pass, vacuous }
    }

    /// Returns the number of jobs from job 1 on that run before the others. They are the first
    /// random runs, which find most bugs that need other parameters, and take a moment.
    fn early_jobs(&self) -> u64 {
        if self.is_proved {
            return 0;
        }
        let planned = self.jobs_within(self.work(self.asked.resources.time));
        (BROAD[0].jobs as u64).min(planned - 1)
    }

    /// Runs the early jobs of this shard, and gives their combined evidence to the ledger.
    fn run_early(&self, scheduler: &mut Scheduler) -> Result<()> {
        let job = |index| self.job(1 + index, &self.pass);
        let results =
            run_shard(scheduler, "guided", self.asked, |_| Ok(true), self.early_jobs(), job)?;
        scheduler.accept(combined(self.asked, &results));
        Ok(())
    }

    /// Runs the jobs that are not early, after the stage `first` or beside it.
    fn run(
        &self,
        scheduler: &mut Scheduler,
        first: impl FnOnce(&mut Scheduler) -> Result<bool> + Send,
    ) -> Result<()> {
        let work = self.work(self.asked.resources.time);
        let in_passes = self.jobs_within(work);
        let scenes =
            if self.is_proved { 0 } else { work.count_of(Work::STEP.times(8 * SCENES[0].steps)) };
        let long_runs = scenes / 2;
        let early = self.early_jobs();

        let job = |position| {
            let index = if position == 0 { 0 } else { position + early };
            if index < in_passes {
                self.job(index, &self.pass)
            } else if index < in_passes + scenes {
                self.job(index, &SCENES)
            } else {
                self.job(index, &LONG_RUNS)
            }
        };
        let count = in_passes + scenes + long_runs - early;
        let results = run_shard(scheduler, "guided", self.asked, first, count, job)?;

        let mut evidence = combined(self.asked, &results);
        if !evidence.is_violated() {
            evidence.notes.extend(note_on_variations(self.asked, &results));
        }
        scheduler.accept(evidence);
        Ok(())
    }

    /// Returns the work of the broad and deep jobs. It grows with the share that the question asks
    /// for, or else with a long budget. A short budget plans as much as none, so that a check which
    /// ends in time has its usual verdict.
    fn work(&self, budget: Option<Duration>) -> Work {
        let usual = USUAL_WORK.divided_by(if self.is_proved { PROVED_DIVISOR } else { 1 });
        match budget {
            Some(budget) if !matches!(self.asked.task, Task::Guided(_)) => {
                // Half of a longer budget is left to the proofs.
                let budget = (budget / 2 + USUAL_BUDGET / 2).clamp(USUAL_BUDGET, BUDGET_MAX);
                usual.divided_by(USUAL_BUDGET.as_millis() as u64).times(budget.as_millis() as u64)
            }
            _ => Work(self.asked.share_of(usual.0)),
        }
    }

    /// Returns the number of jobs that fit into `work`, with the game against the coin.
    fn jobs_within(&self, work: Work) -> u64 {
        let steps = work.count_of(Work::STEP);
        let steps_per_pass: u64 = self.pass.iter().map(|kind| kind.steps).sum();
        let mut jobs = 1 + steps / steps_per_pass * self.pass.len() as u64;

        // The last pass may be incomplete.
        let mut steps_left = steps % steps_per_pass;
        for kind in &self.pass {
            if kind.steps > steps_left {
                break;
            }
            steps_left -= kind.steps;
            jobs += 1;
        }
        jobs
    }

    /// Returns the job with this index, whose kind is one of `kinds` in turn.
    fn job(&self, index: u64, kinds: &[Kind]) -> (GuidedSearch, Work) {
        let random = random(self.asked, index);
        if index == 0 {
            // The game is about the question itself, so a proof makes it needless.
            let steps = if self.is_proved { 0 } else { COIN_GAME.steps };
            let target = Target::Question;
            let search = GuidedSearch { method: COIN_GAME.method, random, target, vacuous: vec![] };
            return (search, Work::STEP.times(steps));
        }

        let kind = kinds[((index - 1) % kinds.len() as u64) as usize];
        let target = if self.asked.has_variations {
            Target::Drawn { group_eighths: kind.group, must_differ: self.is_proved }
        } else {
            Target::Question
        };
        let tests_vacuity = kind.method == Method::RandomRuns && index <= VACUITY_JOBS;
        let vacuous = if tests_vacuity { self.vacuous.clone() } else { Vec::new() };
        (
            GuidedSearch { method: kind.method, random, target, vacuous },
            Work::STEP.times(kind.steps),
        )
    }
}

/// Returns the jobs of the first pass over a library, each with its work in new steps. If liveness
/// is judged, its job is the last.
fn first_pass(asked: &Experiment) -> Result<Vec<(Method, u64)>> {
    let runner = NetworkRunner::new(asked)?;
    let config = runner.instance.config.get::<Config>();
    let all_steps = PASS.iter().map(|(_, steps)| steps).sum();

    // Every question judges panics, but they get searches of their own only if they are named.
    let named = &asked.question.subject.require;
    let is_liveness = |name: &String| [Facts::PROGRESS, Facts::CONVERGES].contains(&name.as_str());
    let mut pass = if !named.is_empty() && named.iter().all(is_liveness) {
        Vec::new()
    } else if asked.timing() == Timing::Synchronous || asked.clocks().is_some() {
        // Only random runs keep to clocks, and to a bound on delays.
        vec![(Method::RandomRuns, all_steps)]
    } else if config.session.has_exact_durations() {
        // Scenes fire timers in any order.
        vec![(Method::LongRuns, all_steps)]
    } else if asked.question.subject.set.contains_key("rounds") {
        PASS_WITH_LAST_ROUND.to_vec()
    } else {
        PASS.to_vec()
    };

    if config.judged.has_liveness() {
        // A node may stay down only if it is known which nodes must then make progress.
        let may_crash = config.knows_majorities(asked.group.n);
        let steps = if pass.is_empty() { all_steps } else { RECOVERY_STEPS };
        pass.push((Method::Recovery { may_crash }, steps));
    }
    Ok(pass)
}

/// Returns false for a lack of progress if the adapter has never written a line that would show
/// any. The library may then be making progress that Quorate cannot see.
fn is_measurable(asked: &Experiment, stuck: &Evidence) -> bool {
    if stuck.counterexamples().all(|(required, _)| required.name != Facts::PROGRESS) {
        return true;
    }
    NetworkRunner::new(asked).is_ok_and(|runner| {
        runner.instance.config.get::<Config>().session.coverage(u32::MAX).shows_progress()
    })
}

/// Searches a library in passes of growing work. A step that is new to the adapter takes hundreds
/// of times as long as any other, so the work is mostly counted in those. The order of the jobs is
/// fixed, so a budget decides only how far they get.
///
/// A group that is stuck must not hide a wrong answer, so safety still gets the usual passes then.
pub(super) fn in_passes(scheduler: &mut Scheduler, asked: &Experiment) -> Result<()> {
    let fills_budget = asked.deadline().is_some() && !matches!(asked.task, Task::Guided(_));
    let mut kinds = first_pass(asked)?;
    // One job is too large a part of the work, so each shard has all jobs, with seeds of its own.
    let mut random = Random::new(asked.seed() ^ (shard_of(asked).number - 1) << 32);

    let mut results = Vec::new();
    let mut stuck = None;
    let mut passes = 0;
    while !kinds.is_empty() && (passes < USUAL_PASSES || fills_budget && stuck.is_none()) {
        let jobs = jobs_of_pass(asked, &kinds, passes, &mut random);
        let job = &|index| jobs[index as usize].clone();
        let batch = Batch { purpose: "guided", experiment: asked, count: jobs.len() as u64, job };
        results.extend(scheduler.run_batch(|_| Ok(true), &batch)?);

        // A batch ends with its violation. If that is of liveness, it is set aside with its job.
        let violates_liveness = |last: &mut Evidence| {
            last.counterexamples().any(|(required, _)| required.class.is_liveness())
        };
        if let Some(found) = results.pop_if(violates_liveness) {
            stuck = is_measurable(asked, &found).then_some(found);
            kinds.pop();
        }

        let has_ended =
            results.last().is_some_and(|last| last.stopped.is_some() || last.is_violated());
        if has_ended || scheduler.ledger.is_interrupted() {
            break;
        }
        passes += 1;
    }

    // Once every method has had its turn, the end of the budget is the planned end.
    let mut evidence = combined(asked, &results);
    if fills_budget && passes > 0 && evidence.stopped == Some(Stop::TIME) {
        evidence.stopped = None;
    }
    // The adapter's coverage later withdraws this for each requirement that was not tested.
    if !evidence.is_violated() {
        let required = asked.requirements()?.required.into_iter();
        evidence.findings = required.map(|required| (required, Finding::Sampled)).collect();
    }

    scheduler.accept(evidence);
    if let Some(stuck) = stuck {
        scheduler.accept(stuck);
    }
    Ok(())
}

/// Returns one job of each kind for the pass with this number, counted from 0.
fn jobs_of_pass(
    asked: &Experiment,
    kinds: &[(Method, u64)],
    pass: usize,
    random: &mut Random,
) -> Vec<Job> {
    let growth = GROWTH[pass.min(GROWTH.len() - 1)];

    let mut jobs = Vec::new();
    for &(method, steps) in kinds {
        let usual = ADAPTER_STEP.times(steps * growth);
        let work = Work(asked.share_of(usual.0)).divided_by(shard_of(asked).count);
        let target = Target::Question;
        let search = GuidedSearch { method, random: random.clone(), target, vacuous: Vec::new() };
        jobs.push(Job {
            experiment: asked.clone(),
            engine: Engine::Guided(search),
            work: Some(work),
        });
        // Advancing the generator gives the next job another seed.
        random.bits();
    }
    jobs
}

/// Returns the evidence of the job that has a violation, or else what all jobs together have
/// sampled. Only the last of the `results` can have a violation, because that ends a batch.
fn combined(asked: &Experiment, results: &[Evidence]) -> Evidence {
    if let Some(last) = results.last()
        && last.is_violated()
    {
        return last.clone();
    }

    let mut evidence = Evidence::new(asked);
    let mut cut_off = 0;
    for result in results {
        assert!(!result.is_violated(), "a violation ends its batch");
        evidence.statistics.add(&result.statistics);
        evidence.findings.extend(result.findings.iter().cloned());
        evidence.stopped = evidence.stopped.or(result.stopped);
        for note in &result.notes {
            if let Note::Unsettled(runs) = note {
                cut_off += runs;
            }
        }
    }
    if cut_off > 0 {
        evidence.notes.push(Note::Unsettled(cut_off));
    }

    let coverage = Vec::from_iter(results.iter().filter_map(|result| result.covered.as_ref()));
    if !coverage.is_empty() {
        evidence.covered = Some(coverage.into_iter().collect());
    }
    evidence
}

/// Returns the note that says which variations some jobs have tried, if they have tried any.
fn note_on_variations(asked: &Experiment, results: &[Evidence]) -> Option<Note> {
    let mut variations = BTreeSet::new();
    let mut keys = BTreeSet::new();
    for result in results {
        let question = &result.experiment.question;
        if *question != asked.question {
            variations.insert(question.to_string());
        }
        for key in question.subject.set.keys() {
            if !asked.question.subject.set.contains_key(key) {
                keys.insert(key.clone());
            }
        }
    }
    if variations.is_empty() {
        return None;
    }

    let groups = results.iter().map(|result| result.experiment.group);
    let (n, f) = groups.map(|group| (group.n, group.f)).unzip();
    Some(Note::Variations { count: variations.len(), n, f, keys })
}
