//! The scheduler runs the jobs that the stages of the plan choose, and keeps their ledger.
//!
//! The verdict is defined by the order of the jobs on one thread. Further threads only begin the
//! jobs of a batch early, and what they find beyond the first violation is discarded. So the
//! verdict depends on the question and the seed, and not on the machine or the number of threads.
//!
//! Terms:
//!
//! - *Evidence* is the result of one job of an engine, with a *finding* for each requirement that
//!   it speaks of. Only the *judge* draws a verdict from it.
//! - The *ledger* holds the evidence (the results) of a question's jobs so far. It is *clean* if
//!   nothing is violated and the user has not interrupted.
//! - *Work* is computation that is counted and not timed, so a job ends at the same point on any
//!   machine. The *budget* is the user's limit on real time.
//! - The *saturated* search decides only the *monotone* requirements, which stay violated once they
//!   are. It keeps every sent message deliverable for ever, so it has the runs of links that lose,
//!   duplicate and reorder.
//! - A *ballot* is a numbered attempt to lead, such as a term of Raft. The *search by ballots* is a
//!   saturated search that proves safety for any number of them. `Task::AllBallots` asks for that
//!   proof.

use std::sync::atomic::Ordering::Relaxed;
use std::sync::atomic::{AtomicBool, AtomicU64};

use quorate_simulator::{SweepProgress, run_in_parallel};
use quorate_trace::Outcome;

use super::ledger::Ledger;
use super::so_far::SoFar;
use crate::engine::{Engine, Job, Worker};
use crate::error::Result;
use crate::evidence::{Evidence, Stop};
use crate::experiment::Experiment;
use crate::judge::judge;
use crate::note::Note;
use crate::progress::{Progress, report, simulating};
use crate::work::Work;

/// Runs the jobs of one question.
pub(super) struct Scheduler {
    pub(super) ledger: Ledger,
    /// It is `None` for a follow-up question, whose verdict nobody waits for.
    interim: Option<Interim>,
    /// A counterexample of which later stages are expected to find a shorter one.
    reserve: Option<Evidence>,
}

/// What the user has been told of the verdict so far.
struct Interim {
    /// The line that was reported last, which is empty before the first report.
    line: String,
    /// Whether evidence has been accepted since, so that the verdict may have changed.
    has_news: bool,
    so_far: SoFar,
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
    /// Creates the scheduler of a question. With `so_far`, each change of the verdict goes there
    /// and to the progress handler.
    pub(super) fn new(asked: &Experiment, so_far: Option<&SoFar>) -> Self {
        let interim =
            so_far.cloned().map(|so_far| Interim { line: String::new(), has_news: true, so_far });
        Self { ledger: Ledger::new(asked), interim, reserve: None }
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

    /// Runs a job and records it, but leaves its evidence to the caller. After an interruption no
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
        self.execute(purpose, experiment, engine, work)
    }

    /// Runs a job and records it, even after an interruption.
    pub(super) fn execute(
        &mut self,
        purpose: &'static str,
        experiment: &Experiment,
        engine: Engine,
        work: Option<Work>,
    ) -> Result<Evidence> {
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
        if let Some(interim) = &mut self.interim {
            interim.has_news = true;
        }
        self.ledger.evidence.push(evidence);
    }

    /// Keeps the evidence of a counterexample, in case that no later stage finds one.
    pub(super) fn keep_in_reserve(&mut self, evidence: Evidence) {
        assert!(evidence.is_violated(), "only a counterexample is worth keeping");
        self.reserve.get_or_insert(evidence);
    }

    /// Gives the counterexample in reserve to the ledger, unless that has one.
    pub(super) fn fall_back_on_reserve(&mut self) {
        if let Some(evidence) = self.reserve.take()
            && self.ledger.violation().is_none()
        {
            self.accept(evidence);
        }
    }

    /// Gives evidence to the ledger in place of the latest saturated search of its kind, which it
    /// improves on.
    pub(super) fn replace_saturated(&mut self, evidence: Evidence) {
        let is_same_kind = |earlier: &Evidence| {
            earlier.is_saturated() && earlier.ballots().is_some() == evidence.ballots().is_some()
        };
        if let Some(index) = self.ledger.evidence.iter().rposition(is_same_kind) {
            self.ledger.evidence.remove(index);
        }
        self.accept(evidence);
    }

    /// Takes back what the searches that have stopped for this reason have left open. What they
    /// have decided stays.
    pub(super) fn forget_searches(&mut self, stopped: Stop) {
        for evidence in &mut self.ledger.evidence {
            if evidence.stopped == Some(stopped) {
                evidence.stopped = None;
                evidence.findings.retain(|(_, finding)| !finding.is_open());
                if evidence.findings.is_empty() {
                    *evidence = Evidence::new(&evidence.experiment);
                }
            }
        }
    }

    /// Notes that the plan is not carried out whole.
    pub(super) fn stop(&mut self, why: Stop) {
        self.accept(Evidence { stopped: Some(why), ..Evidence::new(&self.ledger.asked) });
    }

    /// Gives the evidence of a follow-up question to the ledger.
    pub(super) fn adopt(&mut self, evidence: impl IntoIterator<Item = Evidence>) {
        for evidence in evidence {
            self.accept(evidence);
        }
    }

    /// Lets some `stages` answer a follow-up question, and returns that question's ledger. Its jobs
    /// are recorded here too, with this `purpose`.
    pub(super) fn ask(
        &mut self,
        purpose: &'static str,
        follow_up: &Experiment,
        stages: impl FnOnce(&mut Self, &Experiment) -> Result<()>,
    ) -> Result<Ledger> {
        let ledger = self.ask_aside(purpose, follow_up, stages)?;

        // If the follow-up question was stopped, the plan of this question is not whole either.
        let mut stops = ledger.evidence.iter().filter_map(|evidence| evidence.stopped);
        if let Some(spent) = stops.find(|stop| !matches!(*stop, Stop::States | Stop::HALT)) {
            self.stop(spent);
        }
        Ok(ledger)
    }

    /// Does what [`Self::ask`] does, for a question with a budget of its own. Only an interruption
    /// of it stops this question too.
    pub(super) fn ask_aside(
        &mut self,
        purpose: &'static str,
        follow_up: &Experiment,
        stages: impl FnOnce(&mut Self, &Experiment) -> Result<()>,
    ) -> Result<Ledger> {
        // The checkpoint and the hosts are for the search of the first question.
        let mut follow_up = follow_up.clone();
        follow_up.resources.sharing = None;

        let mut scheduler = Self::new(&follow_up, None);
        if self.report_verdict() {
            stages(&mut scheduler, &follow_up)?;
        }
        let ledger = scheduler.ledger;

        for mut record in ledger.records.iter().cloned() {
            record.purpose = purpose;
            record.question.get_or_insert_with(|| Box::new(follow_up.question.bare()));
            self.ledger.records.push(record);
        }
        if ledger.is_interrupted() {
            self.stop(Stop::HALT);
        }
        Ok(ledger)
    }

    /// Runs the stage `first`, and then the jobs of a batch until one has a violation or is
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
        let followers = (1..batch.experiment.resources.threads).map(|_| None);
        let finished = run_in_parallel([leader].into_iter().chain(followers), |leader| {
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
        let is_interrupted = self.ledger.is_interrupted();
        if !is_wanted? && (!is_interrupted || self.ledger.violation().is_some()) {
            return Ok(Vec::new());
        }
        if state.progress.stop.load(Relaxed) && !is_interrupted {
            self.stop(Stop::HALT);
        }

        // One thread would not have begun the jobs after the first violation, so they do not count.
        let mut finished = Vec::from_iter(finished.into_iter().flatten());
        finished.retain(|(index, ..)| *index < state.end.load(Relaxed));
        finished.sort_by_key(|(index, ..)| *index);

        let mut results = Vec::new();
        for (_, job, evidence) in finished {
            let evidence = evidence?;
            self.ledger.record(batch.purpose, &job, &evidence);
            results.push(evidence);
        }
        Ok(results)
    }

    /// Reports the verdict so far if it has changed. Returns false if the user has interrupted.
    ///
    /// This is done before a job and not after it, so the last change is left to the final verdict.
    fn report_verdict(&mut self) -> bool {
        if self.ledger.is_interrupted() {
            return false;
        }
        let Some(interim) = &mut self.interim else { return true };
        if !std::mem::take(&mut interim.has_news) {
            return true;
        }
        interim.so_far.update(&self.ledger);
        // Once the budget is spent, the final verdict follows at once.
        if self.ledger.asked.is_time_up() {
            return true;
        }

        let line = match interim_line(&self.ledger) {
            Some(line) => line,
            None if interim.line.is_empty() => {
                format!("no violation found ({})", self.ledger.asked.descriptor.name)
            }
            None => return true,
        };
        line == interim.line || self.report_line(line)
    }

    /// Tells the user some notes at once, which the verdict will have too.
    pub(super) fn report_notes<'n>(&mut self, notes: impl Iterator<Item = &'n Note>) {
        for note in notes {
            self.report_line(note.to_string());
        }
        // The verdict so far says less than these notes, so it must not follow them.
        if let Some(interim) = &mut self.interim {
            interim.so_far.update(&self.ledger);
            interim.has_news = false;
        }
    }

    /// Tells the user what is known so far. Returns false if the user has interrupted.
    pub(super) fn report_line(&mut self, line: String) -> bool {
        let Some(interim) = &mut self.interim else { return true };
        interim.line.clone_from(&line);

        let must_stop = report(&Progress::Verdict(line));
        if must_stop {
            self.stop(Stop::HALT);
        }
        !must_stop
    }
}

/// Returns the first line of the verdict so far, if that is a violation or a proof.
fn interim_line(ledger: &Ledger) -> Option<String> {
    let asked = &ledger.asked;
    if ledger.evidence.is_empty() {
        return None;
    }
    let verdict = judge(asked, &ledger.evidence).ok()?;

    match verdict.leading_outcome() {
        Outcome::Violated => Some(format!("{}{}", Outcome::Violated.word(), verdict.headline())),
        _ if ledger.may_be_vacuous() => None,
        _ => verdict.proved_claim(),
    }
}

impl BatchState {
    /// Takes jobs from the batch until none is left that is needed.
    fn work(&self, batch: &Batch<'_>) -> Vec<Finished> {
        let recorded = batch.experiment.recorded();
        let worker = Worker::new(&recorded);
        let mut finished = Vec::new();

        loop {
            let index = self.next.fetch_add(1, Relaxed);
            let is_cancelled =
                || index >= self.end.load(Relaxed) || self.progress.stop.load(Relaxed);
            if is_cancelled() || self.is_stopped.load(Relaxed) {
                return finished;
            }

            let job = (batch.job)(index);
            let result = worker.run(&job, &is_cancelled);
            match &result {
                Ok(evidence) if !evidence.is_violated() => {
                    self.is_stopped.fetch_or(evidence.stopped.is_some(), Relaxed);
                }
                // A violation or an error ends the batch. The earlier jobs must still finish,
                // because one of them may have a violation too, and then comes first.
                _ => {
                    self.end.fetch_min(index + 1, Relaxed);
                }
            }
            finished.push((index, job, result));
            self.progress.runs.fetch_add(1, Relaxed);
        }
    }
}
