//! The scheduler runs the jobs that the strategies choose, and keeps their ledger.
//!
//! The verdict is defined by the order of the jobs on one thread. Further threads only begin the
//! jobs of a batch early, and what they find beyond the first violation is discarded. So the
//! verdict depends on the question and the seed, and not on the machine or the number of threads.

use std::sync::atomic::Ordering::Relaxed;
use std::sync::atomic::{AtomicBool, AtomicU64};

use quorate_simulator::{SweepProgress, run_in_parallel};
use quorate_trace::Outcome;

use super::ledger::Ledger;
use crate::engine::{Engine, Job, Worker};
use crate::error::Result;
use crate::evidence::{Evidence, Stop};
use crate::experiment::Experiment;
use crate::judge::judge;
use crate::progress::{Progress, report, simulating};
use crate::work::Work;

/// Runs the jobs of one question.
pub(super) struct Scheduler {
    pub(super) ledger: Ledger,
    /// The interim verdict that was reported last, and the number of times that evidence has been
    /// accepted since. It is `None` for a follow-up question, whose verdict nobody waits for.
    interim: Option<(String, usize)>,
}

/// Jobs about one experiment that do not depend on each other. They are made on demand, since
/// a long budget asks for millions.
pub(super) struct Batch<'b> {
    pub(super) purpose: &'static str,
    pub(super) experiment: &'b Experiment,
    pub(super) count: u64,
    pub(super) job: &'b (dyn Fn(u64) -> Job + Sync),
}

/// What the threads of a batch share.
#[derive(Default)]
struct BatchState {
    next: AtomicU64,
    /// The index from which on no job is needed, because an earlier one has ended the batch.
    end: AtomicU64,
    is_stopped: AtomicBool,
    progress: SweepProgress,
}

type Finished = (u64, Job, Result<Evidence>);

impl Scheduler {
    /// Creates the scheduler of a question. If `reports` is set, each change of the verdict goes to
    /// the progress handler.
    pub(super) fn new(asked: &Experiment, reports: bool) -> Self {
        Self { ledger: Ledger::new(asked), interim: reports.then(|| (String::new(), 1)) }
    }

    /// Runs a job and gives its evidence to the ledger.
    pub(super) fn run(
        &mut self,
        purpose: &'static str,
        experiment: &Experiment,
        engine: Engine,
        work: Option<Work>,
    ) -> Result<()> {
        let evidence = self.attempt(purpose, experiment, engine, work)?;
        self.accept(evidence);
        Ok(())
    }

    /// Runs a job and records it, but leaves its evidence to the strategy. After an interruption no
    /// job is run any more, and the evidence says nothing.
    pub(super) fn attempt(
        &mut self,
        purpose: &'static str,
        experiment: &Experiment,
        engine: Engine,
        work: Option<Work>,
    ) -> Result<Evidence> {
        if !self.report_verdict() {
            return Ok(Evidence::new(experiment));
        }
        let job = Job { experiment: experiment.recorded(), engine, work };
        let evidence = Worker::new(&job.experiment).run(&job, &|| false)?;
        self.ledger.record(purpose, &job, &evidence);
        if evidence.stopped == Some(Stop::HALT) {
            self.stop(Stop::HALT);
        }
        Ok(evidence)
    }

    /// Gives evidence to the ledger, and so to the judge.
    pub(super) fn accept(&mut self, evidence: Evidence) {
        self.interim.iter_mut().for_each(|(_, accepted)| *accepted += 1);
        self.ledger.evidence.push(evidence);
    }

    /// Gives evidence to the ledger in place of the latest saturated search of its kind, which it
    /// improves on.
    pub(super) fn replace_saturated(&mut self, evidence: Evidence) {
        let all = &mut self.ledger.evidence;
        let is_alike = |old: &Evidence| {
            old.is_saturated() && old.ballots().is_some() == evidence.ballots().is_some()
        };
        all.iter().rposition(is_alike).map(|index| all.remove(index));
        self.accept(evidence);
    }

    /// Notes that the plan is not carried out whole.
    pub(super) fn stop(&mut self, why: Stop) {
        self.accept(Evidence { stopped: Some(why), ..Evidence::new(&self.ledger.asked) });
    }

    /// Lets a strategy answer another question, and returns that question's ledger. Its jobs are
    /// recorded here too, with this `purpose`.
    pub(super) fn ask(
        &mut self,
        purpose: &'static str,
        other: &Experiment,
        strategy: impl FnOnce(&mut Self, &Experiment) -> Result<()>,
    ) -> Result<Ledger> {
        let mut scheduler = Self::new(other, false);
        if self.report_verdict() {
            strategy(&mut scheduler, other)?;
        }
        for mut record in scheduler.ledger.records.iter().cloned() {
            record.purpose = purpose;
            record.question.get_or_insert_with(|| Box::new(other.question.bare()));
            self.ledger.records.push(record);
        }
        let mut stops = scheduler.ledger.evidence.iter().filter_map(|evidence| evidence.stopped);
        let interrupted = scheduler.ledger.is_interrupted().then_some(Stop::HALT);
        if let Some(why) = interrupted.or(stops.find(|stop| *stop != Stop::States)) {
            self.stop(why);
        }
        Ok(scheduler.ledger)
    }

    /// Runs the strategy `first`, and then the jobs of a batch until one has a violation or is
    /// stopped. Returns their evidence in order, for the caller to combine.
    ///
    /// While this thread is busy with `first`, the others begin the batch. If `first` returns
    /// false, the batch is not wanted after all, and their work is discarded.
    pub(super) fn run_batch(
        &mut self,
        first: impl FnOnce(&mut Self) -> Result<bool> + Send,
        batch: &Batch<'_>,
    ) -> Result<Vec<Evidence>> {
        let state = BatchState { end: batch.count.into(), ..BatchState::default() };
        let mut is_wanted = Ok(false);
        let leader = Some((&mut *self, first, &mut is_wanted));
        let others = (1..batch.experiment.question.budget.threads()).map(|_| None);
        let finished = run_in_parallel([leader].into_iter().chain(others), |leader| {
            let Some((scheduler, first, is_wanted)) = leader else {
                return state.work(batch);
            };
            *is_wanted = first(scheduler);
            if matches!(is_wanted, Ok(true)) && scheduler.report_verdict() {
                return simulating(&state.progress, batch.count, || state.work(batch));
            }
            state.progress.stop.store(true, Relaxed);
            Vec::new()
        });
        // After an interruption, a violation that another thread has found is still worth showing.
        let is_wanted = is_wanted?;
        if !is_wanted && (!self.ledger.is_interrupted() || self.ledger.violation().is_some()) {
            return Ok(Vec::new());
        } else if state.progress.stop.load(Relaxed) && !self.ledger.is_interrupted() {
            self.stop(Stop::HALT);
        }
        let mut finished = Vec::from_iter(finished.into_iter().flatten());
        finished.retain(|(index, ..)| *index < state.end.load(Relaxed));
        finished.sort_by_key(|(index, ..)| *index);
        let record = |(_, job, evidence): Finished| {
            evidence.inspect(|evidence| self.ledger.record(batch.purpose, &job, evidence))
        };
        finished.into_iter().map(record).collect()
    }

    /// Reports the verdict so far if it has changed. Returns false if the user has interrupted.
    ///
    /// This is done before a job and not after it, so the last change is left to the final verdict.
    fn report_verdict(&mut self) -> bool {
        let Ledger { asked, evidence, .. } = &self.ledger;
        if self.ledger.is_interrupted() {
            return false;
        }
        let Some((last, accepted @ 1..)) = &mut self.interim else { return true };
        *accepted = 0;
        let verdict = (!evidence.is_empty()).then(|| judge(asked, evidence).ok()).flatten();
        // A proof may be empty until all that the protocol says can happen has been reached.
        let may_be_empty =
            asked.reachability().count() > 0 && asked.question.subject.require.is_empty();
        let line = match verdict.as_ref().map(|verdict| (verdict.leading_outcome(), verdict)) {
            // Once the budget is spent, the final verdict follows at once.
            _ if asked.is_time_up() => return true,
            Some((outcome, verdict))
                if outcome == Outcome::Violated || outcome == Outcome::Proved && !may_be_empty =>
            {
                let bounds = verdict.extent.bounds.join(", ");
                let up_to = if bounds.is_empty() || outcome == Outcome::Violated {
                    String::new()
                } else {
                    format!(", up to {bounds}")
                };
                format!("{}{}{up_to}", outcome.word(), verdict.headline())
            }
            _ if last.is_empty() => format!("no violation found ({})", asked.descriptor.name),
            _ => return true,
        };
        if std::mem::replace(last, line.clone()) != line && report(Progress::Verdict(line)) {
            self.stop(Stop::HALT);
        }
        !self.ledger.is_interrupted()
    }
}

impl BatchState {
    /// Takes jobs from the batch until none is left that is needed.
    fn work(&self, batch: &Batch<'_>) -> Vec<Finished> {
        let recorded = batch.experiment.recorded();
        let (worker, mut finished) = (Worker::new(&recorded), Vec::new());
        loop {
            let index = self.next.fetch_add(1, Relaxed);
            let is_cancelled =
                || index >= self.end.load(Relaxed) || self.progress.stop.load(Relaxed);
            if is_cancelled() || self.is_stopped.load(Relaxed) {
                return finished;
            }
            let job = (batch.job)(index);
            let evidence = worker.run(&job, &is_cancelled);
            match &evidence {
                Ok(evidence) if !evidence.is_violated() => {
                    self.is_stopped.fetch_or(evidence.stopped.is_some(), Relaxed);
                }
                _ => _ = self.end.fetch_min(index + 1, Relaxed),
            }
            finished.push((index, job, evidence));
            self.progress.runs.fetch_add(1, Relaxed);
        }
    }
}
