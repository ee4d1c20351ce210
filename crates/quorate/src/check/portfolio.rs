//! The searches that `check` makes beyond its exhaustive one: random runs and searches by views, of
//! the question and of variations of it (decision 0047).
//!
//! The jobs, their seeds and their work are fixed, and the first job with a violation counts. So
//! the result depends neither on the load nor on the number of threads.

use std::collections::BTreeSet;
use std::ops::RangeInclusive;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::time::{Duration, Instant};

use quorate_cli::command_error::CommandError;
use quorate_cli::text::plural;
use quorate_fuzzer::{Finding, FoundBy, Job, JobResult, Method, Random};
use quorate_kernel::{Faults, Group};
use quorate_simulator::{SweepProgress, run_in_parallel};

use super::group_sizes;
use super::question_swarm::draw_variation;
use super::search_args::ResolveQuestionFn;
use crate::engine::network_runner::NetworkRunner;
use crate::engine::progress_display::SweepProgressDisplay;
use crate::input::experiment::ExperimentConfig;
use crate::input::question::Question;
use crate::report::{Verdict, VerificationReport};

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

/// The first job. It ends at once for a protocol without a common coin, so its work is not counted.
const COIN_GAME: Batch = Batch { jobs: 1, method: Method::CoinGame, work: 30_000_000, group: &[0] };

/// The work of all other jobs without `--budget`: five to ten seconds of one core.
const USUAL_WORK: u64 = 34_000_000;

/// The budget for which `check` does as much work as without one.
const USUAL_BUDGET: Duration = Duration::from_secs(10);

/// Longer budgets count as this one, so that the work fits into 64 bits.
const BUDGET_MAX: Duration = Duration::from_secs(1 << 30);

/// If the question itself is proved, the work on its variations is divided by this.
const PROVED_DIVISOR: u64 = 8;

const COIN_NOTE: &str = "The scheduler sees each common coin once a process has asked for it. In \
    every round of the cycle it has an answer to either result. The run shows one sequence \
    of coins.";

/// How often a variation is drawn again if the protocol refuses it.
const DRAWS_MAX: u32 = 8;

/// The searches beyond the exhaustive one, for one question.
pub(crate) struct Portfolio<'a> {
    pub(crate) question: &'a Question,
    pub(crate) experiment: &'a ExperimentConfig,
    pub(crate) read: ResolveQuestionFn<'a>,
    /// Whether an exhaustive search has covered every run of the question itself.
    pub(crate) is_proved: bool,
    /// The requirements that no run of the question itself could have violated.
    pub(crate) untested: Vec<&'static str>,
    pub(crate) threads: usize,
    pub(crate) until: Option<Instant>,
}

/// What the jobs of a portfolio covered without finding a violation.
#[derive(Default)]
pub(crate) struct PortfolioCoverage {
    pub(crate) runs: u64,
    views: u64,
    /// The rules that fired: bit k stands for rule k.
    pub(crate) cited: u64,
    questions: BTreeSet<String>,
    groups: Vec<Group>,
    /// The requirements that a random run of a variation could have violated.
    tested: BTreeSet<&'static str>,
    /// The parameters that were varied.
    keys: BTreeSet<String>,
    /// Whether the time was up, or the user stopped the search.
    pub(crate) is_stopped: bool,
}

/// A job that has ended, with its index and its question.
struct FinishedJob {
    index: u64,
    question: Question,
    experiment: ExperimentConfig,
    result: JobResult,
    /// The requirements that the job's first random run could have violated.
    tested: Vec<&'static str>,
}

impl Portfolio<'_> {
    /// Runs the jobs. Returns the report of the first violation, or else what was covered.
    pub(crate) fn run(
        &self,
    ) -> Result<Result<PortfolioCoverage, Box<VerificationReport>>, CommandError> {
        let pass = self.pass();
        let (jobs, progress) = (self.jobs(&pass), Arc::<SweepProgress>::default());
        let display = SweepProgressDisplay::of(&progress, jobs, "searches");
        let (next, first_violated) = (AtomicU64::new(0), AtomicU64::new(jobs));
        let is_late = || {
            progress.stop.load(Relaxed) || self.until.is_some_and(|until| Instant::now() >= until)
        };
        let work = |_| {
            let (mut coverage, mut violated) = (PortfolioCoverage::default(), None);
            loop {
                let index = next.fetch_add(1, Relaxed);
                let is_needless = || index >= first_violated.load(Relaxed);
                if is_needless() {
                    return (coverage, violated);
                }
                let batch = index
                    .checked_sub(1)
                    .map_or(COIN_GAME, |at| pass[(at % pass.len() as u64) as usize]);
                let finished = self.run_job(index, batch, &|| is_needless() || is_late());
                progress.runs.fetch_add(1, Relaxed);
                match finished {
                    Some(job) if job.result.finding.is_some() => {
                        first_violated.fetch_min(index, Relaxed);
                        violated = Some(job);
                    }
                    Some(job) => coverage.add(&job, self.question),
                    None => {}
                }
                if is_late() {
                    return (PortfolioCoverage { is_stopped: true, ..coverage }, violated);
                }
            }
        };
        let (covered, violated): (Vec<_>, Vec<_>) =
            run_in_parallel(0..self.threads, work).into_iter().unzip();
        drop(display);
        match violated.into_iter().flatten().min_by_key(|job| job.index) {
            Some(job) => Ok(Err(Box::new(self.report(job)?))),
            None => Ok(Ok(covered.into_iter().fold(Default::default(), PortfolioCoverage::merge))),
        }
    }

    /// Returns the jobs that are repeated until the work is done. The more parameters a protocol
    /// has, the more of them are broad.
    fn pass(&self) -> Vec<Batch> {
        let ranges = if self.is_open() { self.experiment.descriptor.ranges.len() } else { 0 };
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

    /// Returns the number of jobs, whose work is proportional to the budget.
    fn jobs(&self, pass: &[Batch]) -> u64 {
        let divisor = match (self.is_proved, self.is_open()) {
            (false, _) => 1,
            (true, true) => PROVED_DIVISOR,
            (true, false) => return 0,
        };
        let budget = self.experiment.budget.unwrap_or(USUAL_BUDGET).min(BUDGET_MAX);
        let work =
            USUAL_WORK / divisor / USUAL_BUDGET.as_millis() as u64 * budget.as_millis() as u64;
        let per_pass: u64 = pass.iter().map(|job| job.work).sum();
        let mut left = work % per_pass;
        let fits = |job: &&Batch| left.checked_sub(job.work).map(|rest| left = rest).is_some();
        1 + work / per_pass * pass.len() as u64 + pass.iter().take_while(fits).count() as u64
    }

    /// Returns true if the user has left the group, the values and the model open.
    fn is_open(&self) -> bool {
        group_sizes::are_unspecified(self.question, &self.experiment.descriptor)
    }

    /// Draws the question of a job and searches it. Returns `None` if the protocol refuses all
    /// draws.
    fn run_job(
        &self,
        index: u64,
        batch: Batch,
        is_stopped: &dyn Fn() -> bool,
    ) -> Option<FinishedJob> {
        let mut random = Random::new(Random::new(self.experiment.seed).bits() ^ index);
        (0..DRAWS_MAX).find_map(|_| {
            let question = match self.is_open() && batch.method != Method::CoinGame {
                true => draw_variation(
                    self.question,
                    self.experiment,
                    random.pick(batch.group),
                    &mut random,
                ),
                false => self.question.clone(),
            };
            let is_given = question == *self.question;
            let experiment = match is_given {
                true => Some(self.experiment.clone()).filter(|_| !self.is_proved)?,
                false => without_unclaimed_restarts((self.read)(&question).ok()?, &mut random),
            };
            let runner = NetworkRunner::new(&experiment).ok()?;
            let job = Job {
                instance: &runner.protocol.instance(),
                runner: &*runner.protocol.runner(),
                judged: if is_given { u64::MAX } else { judged(&runner)? },
                seed: random.bits() >> 32,
                work: batch.work,
                handler_cost: experiment.code.handler_cost,
                is_stopped,
            };
            let result = job.run(batch.method);
            let all = runner.requirements.iter().enumerate();
            let untested = all.clone().filter(|(_, one)| self.untested.contains(&one.name));
            let tested = match untested.map(|(at, _)| 1 << at).sum::<u64>() & job.judged {
                wanted if wanted == 0 || batch.method != Method::RandomRuns => 0,
                wanted => job.runner.tested(&job.runner.plan(job.seed), wanted),
            };
            let tested =
                all.filter(|(at, _)| tested >> at & 1 == 1).map(|(_, it)| it.name).collect();
            Some(FinishedJob { index, question, experiment: experiment.clone(), result, tested })
        })
    }

    /// Validates the run that a job found, and returns its report.
    fn report(&self, job: FinishedJob) -> Result<VerificationReport, CommandError> {
        let Some(Finding { plan, requirement, found_by }) = job.result.finding else {
            return Err(CommandError::internal("a job without a violation has no run to show"));
        };
        let runner = NetworkRunner::new(&job.experiment)?;
        let (plan, remark) = match found_by {
            FoundBy::RandomRun => (runner.minimised(&plan, requirement).0, "in a random run"),
            FoundBy::Views => (plan, "in a search by views"),
            FoundBy::CoinGame => (plan, "against the common coin"),
        };
        let mut report = runner.with_all_lines(runner.empty_report("check", Verdict::Violated));
        report.requirements[requirement].remark = remark.into();
        (report.reproduce, report.seed) = (self.question.command("check"), self.experiment.seed);
        let line = report.reproduce.clone();
        runner.show_plan(&mut report, &plan, requirement, &line)?;
        report.notes.extend((found_by == FoundBy::CoinGame).then(|| COIN_NOTE.into()));
        if job.question != *self.question {
            let options = Question { budget: None, expect: None, seed: None, ..job.question };
            report.notes.push(format!("The run is of a variation of the question: {options}."));
        }
        Ok(report)
    }
}

/// Sometimes makes crashes permanent, if the protocol claims a requirement only for that case.
fn without_unclaimed_restarts(mut it: ExperimentConfig, random: &mut Random) -> ExperimentConfig {
    let has_claim = it.descriptor.claims.iter().any(|claim| claim.is_promise() && !claim.restarts);
    if let Some(timed) = it.timed.as_mut().filter(|_| has_claim && random.chance(3)) {
        timed.conditions.restarts = false;
    }
    it
}

/// Returns the requirements that count in a variation, or `None` if it cannot break any claim.
fn judged(runner: &NetworkRunner<'_>) -> Option<u64> {
    let claimed = runner.protocol.claimed()?;
    if runner.experiment.inputs.is_none() {
        return Some(claimed);
    }
    // A process without an input is one whose request has not come yet.
    let all = runner.requirements.iter().enumerate();
    let safety: u64 = all.filter(|(_, one)| !one.class.is_liveness()).map(|(at, _)| 1 << at).sum();
    runner.protocol.instance().plan_generator.late_requests.then_some(claimed & safety)
}

impl PortfolioCoverage {
    fn add(&mut self, job: &FinishedJob, given: &Question) {
        self.runs += job.result.runs;
        self.views += job.result.views;
        self.cited |= job.result.cited;
        self.tested.extend(&job.tested);
        self.questions.extend((job.question != *given).then(|| job.question.to_string()));
        if !self.groups.contains(&job.experiment.group) {
            self.groups.push(job.experiment.group);
        }
        let varied = job.question.set.iter().filter(|setting| !given.set.contains(setting));
        self.keys.extend(varied.map(|(key, _)| key.clone()));
    }

    fn merge(mut self, other: Self) -> Self {
        (self.runs, self.views) = (self.runs + other.runs, self.views + other.views);
        self.cited |= other.cited;
        self.is_stopped |= other.is_stopped;
        self.questions.extend(other.questions);
        self.groups.extend(other.groups);
        self.keys.extend(other.keys);
        self.tested.extend(other.tested);
        self
    }

    /// Returns true if a variation tested this requirement, which the question itself did not.
    pub(crate) fn has_tested(&self, name: &str) -> bool {
        self.tested.contains(name)
    }

    /// Says what was tried, given that `more_runs` random runs were made before.
    pub(crate) fn notes(&self, more_runs: u64) -> Vec<String> {
        let runs = plural((self.runs + more_runs).into(), "random run");
        let mut notes = match (self.runs + more_runs, self.views) {
            (0, 0) => Vec::new(),
            (_, 0) => vec![format!("No violation either in {runs} with every fault of the model.")],
            (_, views) => vec![format!(
                "No violation either in {runs} with every fault of the model, or in a \
                 coverage-guided search of {}.",
                plural(views.into(), "view")
            )],
        };
        if !self.questions.is_empty() {
            let span = |of: fn(&Group) -> u16| {
                let all = || self.groups.iter().map(of);
                range_text(all().min().unwrap_or(0)..=all().max().unwrap_or(0))
            };
            let keys: Vec<&str> = self.keys.iter().map(String::as_str).collect();
            let keys = match keys.is_empty() {
                true => String::new(),
                false => format!(", and other values of {}", keys.join(", ")),
            };
            notes.push(format!(
                "They include {} of the question, with n = {}, f = {}{keys}.",
                plural(self.questions.len() as u128, "variation"),
                span(|group| group.n),
                span(|group| group.f),
            ));
        }
        notes.extend(self.is_stopped.then(|| "The time was up before all were made.".into()));
        notes
    }
}

fn range_text(range: RangeInclusive<u16>) -> String {
    match range.into_inner() {
        (least, most) if least == most => least.to_string(),
        (least, most) => format!("{least} to {most}"),
    }
}
