//! What a verdict says, and its forms as text and as JSON.

mod extent;
mod headline;
mod json;
mod summary;

use std::sync::Arc;

use quorate_catalogue::capabilities::Origin;
use quorate_kernel::{Group, Problem as _, Process, Timing};
use quorate_problems::Consensus;
use quorate_simulator::RunPlan;
use quorate_simulator::semantics::SystemModel;
use quorate_trace::{Outcome, Trace};

pub use self::extent::{Bound, Extent};
pub(crate) use self::extent::{Proof, bounds_of_search};
pub use self::json::runs_json;
pub use self::summary::Line;
pub use crate::assumed::{Assumed, Unbounded};
pub use crate::evidence::Condition;
use crate::evidence::{Evidence, Explored, Stop};
use crate::experiment::{Ambiguity, Experiment, Required};
pub use crate::note::{Note, Survival};
use crate::question::{Bounds, Method, Question, SWEEP_RUNS, Sweep};
use crate::run::{Run, Witness};
pub use crate::scope::{Dimension, Gap, Limit};
pub use crate::statistics::{
    AllSizes, JobOutcome, JobRecord, SearchStatistics, SizeStatus, Statistics, SweepStatistics,
};
pub use crate::work::Work;

/// The contents of a [`Verdict`](crate::Verdict).
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Report {
    /// The question that the verdict answers.
    pub asked: Experiment,
    /// The weakest outcome of the requirements.
    pub outcome: Outcome,
    /// The outcome of each requirement.
    pub requirements: Vec<Judgment>,
    /// The index of the requirement that `run` is shown for.
    pub(crate) shown: Option<usize>,
    /// Whether that run has another model or setting than the question.
    pub(crate) is_of_variation: bool,
    /// The simplest violation that was found, or the run that was asked for, or an example.
    pub run: Option<Arc<Run>>,
    /// Why the plan was not carried out whole. The rest of the plan might have found a violation.
    pub cut_short: Option<Stop>,
    /// The bounds of the search, if the question has any: those that are given, and the defaults.
    pub(crate) bounds: Bounds,
    /// The question of the search that has proved something only within the bounds of the plan.
    pub(crate) proof: Option<Experiment>,
    /// What the verdict covers, bounds and assumes, and what its runs never exercised.
    pub extent: Extent,
    /// The work behind the verdict.
    pub statistics: Statistics,
    /// The facts about the verdict that its outcomes do not state.
    pub notes: Vec<Note>,
    /// The ledger: each job that was run for the verdict, in the order of the plan.
    pub jobs: Vec<JobRecord>,
}

/// The outcome of one requirement.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Judgment {
    /// The requirement that is judged.
    pub required: Required,
    /// The requirement's outcome.
    pub outcome: Outcome,
    /// What violates the requirement, or what is still to happen at the end of a single run.
    pub witness: Option<Witness>,
    /// What the outcome rests on, for people: `in all 20 states`.
    pub remark: String,
}

impl Report {
    /// Returns the violation that the verdict's run shows.
    pub fn violation(&self) -> Option<&Judgment> {
        self.requirements.get(self.shown?)
    }

    /// Returns the names of the requirements with this outcome.
    pub fn names(&self, outcome: Outcome) -> Vec<&'static str> {
        self.requirements
            .iter()
            .filter(|judgment| judgment.outcome == outcome)
            .map(|judgment| judgment.required.name)
            .collect()
    }

    /// Returns the names of the requirements that some run violates.
    pub fn violated(&self) -> Vec<&'static str> {
        self.names(Outcome::Violated)
    }

    /// Returns true if the verdict is neither violated, nor inconclusive, nor untested.
    pub fn is_clean(&self) -> bool {
        matches!(self.outcome, Outcome::Proved | Outcome::NoViolation | Outcome::Holds)
    }

    /// Returns the events of the verdict's run.
    pub fn trace(&self) -> Option<&Trace> {
        self.run.as_ref()?.trace.as_ref()
    }

    /// Returns the number of distinct states of the exhaustive search, if there was one.
    pub fn states(&self) -> Option<u64> {
        self.statistics.search.as_ref().map(|search| search.states)
    }

    /// Returns what the verdict's first line names: the experiment of the violation, or else the
    /// asked one.
    pub fn subject(&self) -> &Experiment {
        self.shown.and(self.run.as_ref()).map_or(&self.asked, |run| &run.experiment)
    }

    /// Returns the command that gives this verdict again.
    pub fn reproduce(&self) -> String {
        // A replayed run has the command that made it.
        if let Some(trace) = self.trace().filter(|trace| !trace.header.reproduce.is_empty()) {
            return trace.header.reproduce.clone();
        }
        self.again().command()
    }

    /// Returns the question that gives this verdict again, unless it is that of a replay.
    pub fn again(&self) -> Question {
        let asked = &self.asked.question;
        let mut again = self.asked.explicit();
        if let Some(origin) = asked.origin.as_ref().filter(|origin| !origin.is_changed) {
            again = Question::default().method(asked.method).protocol(&origin.name);
            again.node.clone_from(&asked.node);
        }
        // The resources decide how far a check gets, and how much its guided searches do.
        if self.asked.task.is_check() {
            again.budget.budget = asked.budget.budget;
            again.budget.memory = asked.budget.memory;
        }
        if let Some(seed) = self.statistics.sweep.as_ref().and_then(|sweep| sweep.first_failure) {
            let needed = seed.wrapping_sub(self.asked.seed()).saturating_add(1);
            again.sweep.runs = again.sweep.runs.or((needed > SWEEP_RUNS).then_some(needed));
        }
        again
    }

    /// Returns the shortest question that gives the run which a check or a sweep has found.
    pub fn found_run(&self) -> Option<Question> {
        let run = self.run.as_ref().filter(|_| self.asked.question.method != Method::Run)?;
        let Some(seed) = self.statistics.sweep.as_ref().and_then(|sweep| sweep.first_failure)
        else {
            return run.trace.as_ref().and_then(|_| run.question().ok());
        };
        let sweep =
            Sweep { no_minimise: self.asked.question.sweep.no_minimise, ..Sweep::default() };
        Some(Question { sweep, ..self.asked.explicit() }.seed(seed).runs(1))
    }

    /// Adds the statistics and the notes. Of the searches, only the `main` one is described.
    pub(crate) fn annotate(
        &mut self,
        evidence: &[Evidence],
        main: Option<&Evidence>,
        left_out: Vec<&'static str>,
    ) {
        let is_main = |one: &Evidence| main.is_some_and(|main| std::ptr::eq(main, one));
        if let Some(main) = main
            .filter(|_| self.asked.is_bounded() && !self.asked.scope.limits.names_endless_runs())
        {
            self.bounds.clone_from(&main.experiment.question.bounds);
        }
        self.notes = self.premises();
        self.notes.extend(self.run.iter().flat_map(|run| run.notes.clone()));
        for one in evidence
            .iter()
            .filter(|one| is_main(one) || self.shown.is_none() && one.statistics.search.is_none())
        {
            self.statistics.add(&one.statistics);
            let is_apt = |note: &&Note| {
                self.outcome != Outcome::Inconclusive || !matches!(note, Note::AlsoProved { .. })
            };
            self.notes.extend(one.notes.iter().filter(is_apt).cloned());
        }
        self.statistics.seconds = self.asked.resources.elapsed().as_secs_f64();
        let finished = evidence
            .iter()
            .filter(|one| matches!(one.explored, Explored::Rounds) && one.stopped.is_none());
        let mut others = Vec::new();
        for group in
            finished.map(|one| one.experiment.group).filter(|group| *group != self.asked.group)
        {
            others.extend((!others.contains(&group)).then_some(group));
        }
        if self.shown.is_none() {
            self.notes.extend((!others.is_empty()).then_some(Note::AlsoSearched(others)));
            self.notes.extend((!left_out.is_empty()).then_some(Note::LeftOut(left_out)));
        }
        for condition in &self.asked.conditions {
            let unmatched = condition.unmatched();
            self.notes.extend(unmatched.map(|(field, others)| Note::NeverMatched(field, others)));
            let is_violated = self.names(Outcome::Violated).contains(&condition.name);
            self.notes.extend(match condition.ambiguous.get().cloned() {
                Some(Ambiguity::Content(field, content)) => Some(Note::Ambiguous(field, content)),
                Some(Ambiguity::Order(clause)) if !is_violated => Some(Note::SameStep(clause)),
                _ => None,
            });
        }
        let reproduce = self.reproduce();
        if let Some(trace) = self.run.as_mut().and_then(|run| Arc::make_mut(run).trace.as_mut()) {
            trace.header.reproduce = reproduce;
        }
    }

    /// Returns true if the script of a synchronous run changes the duration of a timer.
    fn is_untimely(&self) -> bool {
        self.asked.scope.has_exact_durations()
            && self.asked.timing() == Timing::Synchronous
            && self.run.as_ref().is_some_and(|run| run.is_untimely)
    }

    /// Returns each correct process of a run on a network, and whether it gets an input.
    fn correct_processes(&self) -> impl Iterator<Item = (Process, bool)> {
        let planned = self.run.iter().filter_map(|run| Some((run, run.plan.as_ref()?)));
        planned.flat_map(|(run, plan)| {
            let all = run.experiment.group.processes();
            all.filter(|who| run.processes[who.index()].fault.is_none())
                .map(|who| (who, plan.requests.iter().any(|request| request.process == who)))
        })
    }

    /// Returns true for a run of consensus in which no correct process gets an input.
    fn has_no_proposer(&self) -> bool {
        let mut correct = self.correct_processes().peekable();
        self.asked.descriptor.problem == Consensus::NAME
            && correct.peek().is_some()
            && correct.all(|(_, has_input)| !has_input)
    }

    /// Returns true for a run in which a link between two correct processes is cut for ever.
    fn has_lasting_partition(&self) -> bool {
        let correct = Vec::from_iter(self.correct_processes().map(|(who, _)| who));
        let mut cuts = self.run.iter().flat_map(|run| &run.plan).flat_map(RunPlan::lasting_cuts);
        cuts.any(|(from, to)| {
            let mut senders = correct.iter().filter(|who| from.contains(**who));
            senders.any(|one| correct.iter().any(|other| other != one && to.contains(*other)))
        })
    }

    /// Returns true if the protocol promises a requirement for the run that is shown.
    pub fn is_promised(&self, required: &Required) -> bool {
        required.promised
            && (!self.is_untimely() || self.asked.promises_without_synchrony(required.name))
            && !(required.class.is_liveness()
                && (self.has_no_proposer() || self.has_lasting_partition()))
    }

    /// Returns the notes without which the outcome would be misunderstood.
    fn premises(&self) -> Vec<Note> {
        let (subject, Question { method, group: given, .. }) =
            (self.subject(), &self.asked.question);
        let (own, group, is_of_many) = (&subject.descriptor, subject.group, *method != Method::Run);
        let (name, bound) = (own.name, own.bound.text);
        let fewest = (group.n..=group.n.saturating_mul(16))
            .find(|&n| (own.bound.admits)(Group { n, ..group }));
        let is_one_size = self.shown.is_some() || !self.asked.question.is_about_all_sizes();
        let is_live = |judgment: &Judgment| {
            judgment.required.class.is_liveness() && judgment.outcome != Outcome::NotTested
        };
        let is_unmet =
            |judgment: &Judgment| is_live(judgment) && judgment.outcome != Outcome::Holds;
        let is_clean = self.is_clean() && is_of_many && is_one_size;
        let is_stuck = self.violation().is_some_and(is_live) && own.problem == Consensus::NAME;
        let is_cut = self.has_lasting_partition() && self.requirements.iter().any(is_unmet);
        let idle = self.correct_processes().filter(|(_, has_input)| is_stuck && !has_input);
        let (idle, silent) = (Vec::from_iter(idle.map(|(who, _)| who)), subject.silent_traitors());
        let has_other_faults = |model: &SystemModel| model.restarts || model.roles.have_faults();
        let is_faultless = group.f == 0 && !subject.model().is_some_and(has_other_faults);
        let notes = [
            (subject.assumptions().timing != subject.timing() || self.is_untimely())
                .then_some(Note::BreaksSynchrony),
            (!silent.is_empty()).then(|| Note::SilentTraitors(subject.names.list(silent.iter()))),
            is_cut.then_some(Note::LastingPartition),
            (!idle.is_empty() && !is_cut).then(|| match self.has_no_proposer() {
                true => Note::NoProposer,
                false => Note::NoInput(subject.names.list(idle)),
            }),
            subject.mutant.as_ref().map(|mutant| Note::Mutant(mutant.text.to_string())),
            (is_one_size && subject.is_outside_bound()).then_some(match fewest == Some(group.n) {
                true => Note::WorseFaults { name, tolerated: own.faults },
                false => Note::OutsideBound { name, bound, f: group.f, fewest },
            }),
            (self.asked.timing() > own.timing && self.shown.is_some())
                .then_some(Note::WeakerTiming { name, assumed: own.timing }),
            (is_clean && is_faultless && given.f.is_none() && group.n > 1)
                .then_some(Note::NothingFails),
            (is_clean
                && subject.timing() == Timing::Partial
                && self.requirements.iter().any(is_live))
            .then_some(Note::NeedsGst),
            (subject.capabilities.origin != Origin::Catalogue
                && is_of_many
                && !quorate_fuzzer::is_optimised())
            .then_some(Note::Unoptimised),
        ];
        notes.into_iter().flatten().collect()
    }
}
