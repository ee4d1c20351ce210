//! Searches every run in synchronous rounds, and turns the result into evidence.
//!
//! The checker is not trusted alone: each of its counterexamples is replayed, and random runs
//! *cross-check* each finished search without one. If a group is too large to search, random runs
//! *sample* it, which proves nothing.
//!
//! Processes are *symmetric* if exchanging them maps runs to runs, so that the search needs only
//! one state of each such class. That is sound only if the protocol's declaration of symmetry is
//! true. A *traitor* is a Byzantine process, and its messages are *lies*.
//!
//! Terms:
//!
//! - *Evidence* is the result of one job of an engine, with a *finding* for each requirement that
//!   it speaks of. Only the *judge* draws a verdict from it.
//! - A *scope* is a set of runs. The question has the *asked* one, and a search reports the one
//!   that it has *covered*. A *gap* is a respect in which that lacks asked runs.
//! - *Work* is computation that is counted and not timed, so a job ends at the same point on any
//!   machine. The *budget* is the user's limit on real time.
//! - `trusts_declarations` is true for a built-in protocol, whose declarations (such as its
//!   symmetry and its lies) are tested. Those of a user's protocol may be wrong.
//! - A requirement is *vacuous*, or not *tested*, if no run had anything that could have violated
//!   it.
//! - A *shard* is the part of the random runs or jobs that one of several machines does.
//! - *Twins* play a traitor by two correct copies of a process, which can tell only some of the
//!   possible lies.
//! - A *property of states* is a requirement that reads the states of the processes, and not only
//!   their outputs.

use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;
use std::time::Instant;

use quorate_checker::search_erased;
use quorate_checker::{
    RoundsSearchResult, RoundsSearchStats, SearchBudget, SearchProgress, StopReason,
};
use quorate_fuzzer::Random;
use quorate_kernel::any::AnyRounds;
use quorate_kernel::{Faults, Rounds as _};
use quorate_simulator::SweepProgress;
use quorate_simulator::semantics::RoundSetup;
use quorate_trace::validator::CounterexampleKind;

use crate::assumed::Assumed;
use crate::engine::random_rounds::Seen;
use crate::engine::{RoundsRunner, check_unscripted, search_budget};
use crate::error::{Error, Result, refuse};
use crate::evidence::{Counterexample, Evidence, Explored, Finding, OpenReason, Source, Stop};
use crate::experiment::Required;
use crate::note::Note;
use crate::progress::{searching, simulating};
use crate::question::{Adversary, Max, Shard};
use crate::run::Run;
use crate::scope::{Dimension, Limit, Model, Scope};
use crate::script::Strategy;
use crate::statistics::SearchStatistics;
use crate::task::Task;
use crate::work::Work;

/// The work of a search after the first violation, to decide the other requirements.
const AFTER_VIOLATION: Work = Work::seconds(20.0);

/// The number of random runs made when the state space is too large to search.
const SAMPLE_RUNS: u64 = 2_000;

/// Up to this many steps, a user's protocol is searched without trusting its declared symmetry.
const UNREDUCED_STEPS_MAX: u64 = 2_000_000;

/// The minimum total number of messages in the random runs that cross-check a violation-free search
/// in synchronous rounds: about 20 ms.
const MESSAGES_MIN: u64 = 20_000;

/// The random runs that cross-check a violation-free search send one message per this many
/// transitions of the search: about 5% of its time.
const TRANSITIONS_PER_MESSAGE: u64 = 100;

/// The maximum number of random runs that cross-check a violation-free search.
const RUNS_MAX: u64 = 20_000;

impl RoundsRunner<'_> {
    /// Refuses what a search in rounds cannot honour, unless it has no effect.
    pub(crate) fn check_searchable(&self) -> Result<()> {
        let experiment = self.experiment;
        let limits = &experiment.scope.limits;
        let refuse_key = |key: &'static str, reason: &str| -> Result<()> {
            refuse!(key => "synchronous rounds {reason}: leave out `{key}`, or search a network \
                with `timing = asynchronous`");
        };

        match experiment.task {
            Task::Probabilities(_) => return refuse_key("probabilities", "have no scheduler"),
            Task::Bivalence(_) => return refuse_key("undecided", "have no scheduler"),
            _ => {}
        }
        if experiment.scope.adversary == Adversary::Twins {
            return refuse_key("adversary", "have every lie and no twins");
        }
        if let Some(sharing) = &experiment.resources.sharing {
            let reason = match sharing.hosts {
                Some(_) => "are searched on one host",
                None => "cannot be saved and resumed",
            };
            return refuse_key(sharing.key(), reason);
        }

        // The plan has refused timers and crashes beyond f, and the model has the losses.
        if limits.count(Limit::Crashes).is_some_and(|most| most < self.model.faulty_max) {
            return refuse_key("max-crashes", "bound the crashes by f alone");
        }
        if limits.count(Limit::Lies).is_some() && self.model.faults == Faults::Byzantine {
            return refuse_key("max-lies", "bound the traitors by f, and not their lies");
        }
        if limits.named(Limit::Restarts) > Some(Max::Count(0)) {
            return refuse_key("max-restarts", "have no restarts");
        }
        check_unscripted(experiment)
    }

    /// Returns the scope that a finished search has covered.
    fn covered_scope(&self) -> Arc<Scope> {
        let mut covered =
            Scope { model: Model::Rounds(self.model.clone()), ..self.experiment.scope.clone() };
        if !self.declares_lies {
            covered.incomplete.push(Dimension::UndeclaredLies);
        }
        Arc::new(covered)
    }

    /// Searches all runs, and returns a finding for each requirement. If that needs more than the
    /// given `work`, there is no finding, unless it is a violation.
    pub(super) fn search(&self, work: Option<Work>) -> Result<Evidence> {
        let experiment = self.experiment;
        let started = Instant::now();
        let (mut answer, is_assumed) =
            searching(experiment, |progress| self.search_with_symmetry(work, progress));

        let RoundsSearchStats { runs, states, transitions, depth, .. } = answer.work;
        let mut evidence = Evidence::new(experiment);
        evidence.work = Work::STEP.times(transitions);

        // The checker reports the end of its steps as that of its time.
        let is_too_large = match answer.stopped {
            None | Some(StopReason::Halt) => false,
            Some(_) => !experiment.is_time_up(),
        };
        if work.is_some() && is_too_large && answer.findings.is_empty() {
            return Ok(evidence);
        }

        evidence.explored = Explored::Rounds;
        evidence.stopped = answer.stopped.map(Stop::Engine);
        evidence.statistics.fired_rules = answer.fired_rules;
        evidence.statistics.search = Some(SearchStatistics {
            runs: Some(runs),
            states,
            transitions,
            depth: depth.into(),
            seconds: started.elapsed().as_secs_f64(),
            is_complete: answer.stopped.is_none(),
            assumptions: if is_assumed { vec![Assumed::DeclaredSymmetry] } else { Vec::new() },
            ..SearchStatistics::default()
        });
        if !self.declares_lies {
            evidence.notes.push(Note::undeclared_lies(experiment));
        }

        // The simplest violation comes first.
        answer.findings.sort_by_key(|found| (found.faults, found.lost, found.requirement));
        for found in &answer.findings {
            let source = match answer.stopped {
                None => Source::Rounds { violating: found.runs, all: runs },
                Some(_) => Source::Unfinished,
            };
            let run = self.replay(&found.run)?;
            evidence.findings.push(self.violation(run, found.requirement, source));
        }

        if answer.findings.is_empty() {
            match answer.stopped {
                None => self.cross_check(transitions, is_assumed, &mut evidence)?,
                Some(why) if self.has_traitors() && why != StopReason::Halt => {
                    self.add_samples(&mut evidence, None, &mut Seen::default())?
                }
                Some(_) => {}
            }
        }
        let was_missed = evidence.findings.len() > answer.findings.len();
        if evidence.findings.is_empty() {
            self.add_example(&answer, &mut evidence)?;
        }

        // If a random run has a violation that the search has missed, then the search says nothing
        // about the other requirements either.
        if was_missed {
            return Ok(evidence);
        }
        for (index, required) in self.required.iter().enumerate() {
            if evidence.finding(required.name).is_some() {
                continue;
            }
            let finding = match answer.stopped {
                Some(_) => Finding::Open(OpenReason::Stopped),
                None if answer.tested >> index & 1 == 0 => Finding::Vacuous,
                None => Finding::Holds(self.covered_scope()),
            };
            evidence.findings.push((*required, finding));
        }
        Ok(evidence)
    }

    /// Returns the finding that `run` violates the requirement with this index.
    fn violation(&self, run: Run, requirement: usize, source: Source) -> (Required, Finding) {
        let found =
            Counterexample { run: Arc::new(run), ending: CounterexampleKind::Prefix, source };
        (self.required[requirement], Finding::Violated(found))
    }

    /// Searches with as much symmetry as can be trusted. Also returns true if the result rests on
    /// symmetry that a user's protocol declares and that was not checked.
    fn search_with_symmetry(
        &self,
        work: Option<Work>,
        progress: &SearchProgress,
    ) -> (RoundsSearchResult<AnyRounds>, bool) {
        let experiment = self.experiment;
        let budget = SearchBudget {
            steps_max: work.map(|work| work.count_of(Work::STEP)),
            ..search_budget(experiment, AFTER_VIOLATION.count_of(Work::STEP))
        };
        let threads = experiment.resources.threads;
        // A property of states may tell apart processes that the protocol treats alike.
        let symmetry = !experiment.question.search.no_symmetry
            && experiment.instrumentation().properties.is_empty();
        let question = self.question(budget, symmetry);
        let RoundSetup { group, config, .. } = question.arena;

        // An interpreter can test the declared symmetry on the steps that a search has taken. A
        // failed test withdraws some of that symmetry, so the search is repeated until one passes.
        let must_stop = || {
            progress.halt.load(Relaxed)
                || progress.memory_full.load(Relaxed)
                || budget.deadline.is_some_and(|deadline| Instant::now() >= deadline)
        };
        let check_symmetry = || AnyRounds::check_symmetry(config, &must_stop);
        if symmetry && check_symmetry().is_some() {
            loop {
                let answer = search_erased(&question, threads, progress);
                if answer.stopped.is_some() || check_symmetry() == Some(true) {
                    return (answer, false);
                }
            }
        }

        // Otherwise a user's declaration is only assumed. A small search without symmetry needs no
        // such assumption, so it is tried first.
        let mut pairs = group.processes().flat_map(|p| group.others(p).map(move |q| (p, q)));
        let is_assumed = !experiment.capabilities.trusts_declarations()
            && symmetry
            && pairs.any(|(p, q)| AnyRounds::are_symmetric(p, q, group, config));
        if is_assumed {
            let budget = SearchBudget { steps_max: Some(UNREDUCED_STEPS_MAX), ..budget };
            let whole = search_erased(&self.question(budget, false), threads, progress);
            if whole.stopped.is_none() || !whole.findings.is_empty() {
                return (whole, false);
            }
        }
        (search_erased(&question, threads, progress), is_assumed)
    }

    /// Follows a search without a violation by random runs. If one has a violation, that is a
    /// defect, unless a wrong declaration in a user's protocol explains it.
    fn cross_check(
        &self,
        transitions: u64,
        is_assumed: bool,
        evidence: &mut Evidence,
    ) -> Result<()> {
        let messages_per_run =
            u64::from(self.experiment.group.n).pow(2) * u64::from(self.last_round).max(1);
        let messages = MESSAGES_MIN.max(transitions / TRANSITIONS_PER_MESSAGE);
        let mut seeds = 0..messages.div_ceil(messages_per_run).min(RUNS_MAX);
        let Some(found) =
            seeds.find_map(|seed| self.random_violation(seed, &mut Seen::default()).transpose())
        else {
            return Ok(());
        };

        let (run, requirement) = found.map_err(Error::Defect)?;
        evidence.notes.push(Note::Missed(match self.model.faults {
            _ if is_assumed => "processes declared symmetric behave differently",
            Faults::Byzantine if !self.experiment.capabilities.trusts_declarations() => {
                "the declared lies do not include silence"
            }
            _ => {
                let name = self.required[requirement].name;
                return Err(Error::Defect(format!(
                    "the search has no violation of {name}, and a random run has"
                )));
            }
        }));
        evidence.findings.push(self.violation(self.replay(&run)?, requirement, Source::Random));
        Ok(())
    }

    /// Makes random runs of a group that is too large to search.
    pub(super) fn sample(&self, work: Option<Work>) -> Result<Evidence> {
        let mut evidence = Evidence::new(self.experiment);
        let mut seen = Seen { rules: 0, unexercised: (1 << self.required.len()) - 1 };
        self.add_samples(&mut evidence, work, &mut seen)?;
        if evidence.findings.is_empty() && evidence.statistics.runs > 0 {
            for (index, required) in self.required.iter().enumerate() {
                let is_vacuous = seen.unexercised >> index & 1 == 1;
                let finding = if is_vacuous { Finding::Vacuous } else { Finding::Sampled };
                evidence.findings.push((*required, finding));
            }
        }
        if evidence.stopped.is_none() && self.experiment.is_time_up() {
            evidence.stopped = Some(Stop::TIME);
        }
        Ok(evidence)
    }

    /// Returns true if some process may be Byzantine.
    pub(super) fn has_traitors(&self) -> bool {
        self.model.faults == Faults::Byzantine && self.model.faulty_max > 0
    }

    /// Makes random runs until one has a violation, or the work is done. In three of four, traitors
    /// split the group.
    fn add_samples(
        &self,
        evidence: &mut Evidence,
        work: Option<Work>,
        seen: &mut Seen,
    ) -> Result<()> {
        let experiment = self.experiment;
        // Each shard of a check makes its share of the runs, from a seed of its own.
        let shard = experiment.question.sweep.shard.unwrap_or(Shard::WHOLE);
        let random = Random::new(experiment.seed() ^ ((shard.number - 1) << 32));
        let work_per_run = self.work_of_a_run();
        let affordable = work.map_or(u64::MAX, |work| work.count_of(work_per_run).max(1));
        let runs = experiment.share_of(SAMPLE_RUNS).div_ceil(shard.count).min(affordable);

        let progress = SweepProgress::default();
        simulating(&progress, runs, || self.add_runs(evidence, random, runs, &progress, seen))?;
        evidence.statistics.fired_rules |= seen.rules;
        evidence.work += work_per_run.times(evidence.statistics.runs);
        if progress.stop.into_inner() {
            evidence.stopped = Some(Stop::HALT);
        }
        Ok(())
    }

    /// Makes up to `runs` random runs, and adds the first counterexample, minimised, to `evidence`.
    fn add_runs(
        &self,
        evidence: &mut Evidence,
        mut random: Random,
        runs: u64,
        progress: &SweepProgress,
        seen: &mut Seen,
    ) -> Result<()> {
        let experiment = self.experiment;
        for run in 1..=runs {
            if experiment.is_time_up() || progress.stop.load(Relaxed) {
                break;
            }
            progress.runs.store(run, Relaxed);
            evidence.statistics.runs = run;

            let mut found = if self.has_traitors() && run % 4 > 0 {
                self.split_violation(random.bits(), seen)
            } else {
                self.random_violation(random.bits(), seen)
            };

            // Validity is about equal inputs, which a large group never draws by chance.
            if run == runs && seen.unexercised != 0 && experiment.inputs.is_none() {
                for input in experiment.domain.values().take(2) {
                    if matches!(found, Ok(None)) {
                        found = self.unanimous_violation(random.bits(), input, seen);
                    }
                }
            }

            if let Some((found, requirement)) = found.map_err(Error::Defect)? {
                let run = self.replay(&self.minimised(found, requirement))?;
                evidence.findings.push(self.violation(run, requirement, Source::Random));
                break;
            }
        }
        Ok(())
    }

    /// Adds the cost of a run without faults, and an example: the slowest run of a protocol that
    /// stops early, or else one in which a traitor equivocates, or else that without faults.
    fn add_example(
        &self,
        answer: &RoundsSearchResult<AnyRounds>,
        evidence: &mut Evidence,
    ) -> Result<()> {
        let mut given = self.experiment.clone();
        let traitor = given.traitors.first().map_or(given.distinguished, |(who, _)| *who);
        given.traitors.clear();
        given.question.script.events.clear();
        let mut example = self.follow(&given)?;
        evidence.statistics.usual_cost = Some(example.cost);

        // A protocol stops early if it promises an earlier decision for runs without failures.
        let promised =
            |failures| AnyRounds::deadline(self.experiment.group, self.protocol.config(), failures);
        let latest = answer.slowest.iter().rev().max_by_key(|slowest| slowest.round);
        if let Some(latest) = latest
            && promised(0) < promised(self.model.faulty_max)
        {
            evidence.notes.extend(answer.slowest.iter().map(|slowest| Note::Slowest {
                failures: slowest.failures,
                round: slowest.round,
                promised: promised(slowest.failures),
            }));
            example = self.replay(&latest.run)?;
        } else if self.has_traitors() {
            given.traitors.push((traitor, Strategy::Equivocate));
            example = self.follow(&given)?;
        }
        evidence.example = Some(Arc::new(example));
        Ok(())
    }
}
