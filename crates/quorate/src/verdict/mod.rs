//! What a verdict says, and its forms as text and as JSON.
//!
//! The judge decides the outcomes, and puts them into a [`Report`]. This module adds what a reader
//! needs beside them: the statistics, the notes, and the commands that give the verdict again.
//! Nothing here changes an outcome.
//!
//! A report knows two experiments. `asked` is that of the user's question. The *subject* is the one
//! that the first line names. They differ if the counterexample that is *shown* was found in
//! another configuration, for example with more processes.
//!
//! Terms:
//! - An *experiment* is a question with its defaults filled in from its protocol.
//! - The *plan* chooses the *jobs* for a question, each of which is one search or one batch of
//!   runs. The *judge* makes the verdict from their results. The result of a job is its *evidence*.
//! - Of the outcomes, `Proved` is about every run of a scope, `NoViolation` only about the runs
//!   that were tried, and `Holds` about a single run. `NotTested` means that no run could have
//!   violated the requirement.
//! - A *claim* of the protocol says that a requirement holds in some model and for some groups. A
//!   requirement is *promised* if a claim applies to the question.
//! - The *descriptor* is what a protocol declares about itself, such as the faults, timing and
//!   links that it is made for. An experiment is *outside the bound* if it has more faults, or
//!   worse ones.
//! - Faults, timings and links are ordered from the mildest to the worst, so `a > b` means that `a`
//!   is worse.
//! - A question is *bounded* if it is about the runs within bounds, and not about every run.
//! - A *scenario* is a question that is saved as a TOML file. A question that was read from one has
//!   an `origin`.
//! - The `plan` of a run is the simulator's input for it, and exists only on a network.

mod clock_faults;
mod extent;
mod headline;
mod json;
mod summary;

use std::sync::Arc;

use quorate_catalogue::capabilities::Origin;
use quorate_kernel::any::is_no_panic;
use quorate_kernel::{Claim, Group, Problem as _, Process, Timing};
use quorate_problems::Consensus;
use quorate_simulator::RunPlan;
use quorate_simulator::semantics::SystemModel;
use quorate_threshold::theorem::Sizes;
use quorate_trace::{EventKind, Outcome, Trace};

pub use self::extent::{Bound, Extent};
pub(crate) use self::extent::{Proof, bounds_of_search};
pub use self::json::runs_json;
pub use self::summary::{Line, Topic};
pub use crate::assumed::{Assumed, Unbounded};
pub use crate::evidence::Condition;
use crate::evidence::{Evidence, Explored, Finding, Stop};
use crate::experiment::{Ambiguity, Experiment, ImpossibleOperand, Required};
pub use crate::note::{Note, Survival, Weight};
pub use crate::phrase::abridged;
use crate::question::{Bounds, Method, Question, SWEEP_RUNS, Sweep};
use crate::run::{Run, Witness};
pub use crate::scope::{Dimension, Gap, Limit};
pub use crate::statistics::{
    AllSizes, JobOutcome, JobRecord, SearchStatistics, SizeStatus, Statistics, SweepStatistics,
};
pub use crate::status::Status;
use crate::task::Task;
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
    /// What is known of the requirement.
    pub status: Status,
    /// The outcome that a verdict on this requirement alone would have, given its status.
    pub outcome: Outcome,
    /// What violates the requirement, or what is still to happen at the end of a single run.
    pub witness: Option<Witness>,
    /// What the outcome rests on, for people: `in all 20 states`.
    pub remark: String,
    /// The sizes for which the requirement is proved, if its proof is a theorem about them.
    pub sizes: Option<Sizes>,
}

impl Report {
    /// Returns the violation that the verdict's run shows.
    pub fn violation(&self) -> Option<&Judgment> {
        self.requirements.get(self.shown?)
    }

    /// Returns the words for the status of one of the requirements, such as `not tested`.
    pub fn words(&self, judgment: &Judgment) -> &'static str {
        judgment.status.words(self.asked.task.is_single_run())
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

    /// Returns true if the question is answered for all that it asks, whatever the plan had left to
    /// try beyond it.
    pub fn is_finished_proof(&self) -> bool {
        self.outcome == Outcome::Proved && !self.extent.is_within_bounds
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
        match &self.run {
            Some(run) if self.shown.is_some() => &run.experiment,
            _ => &self.asked,
        }
    }

    /// Returns the command that gives this verdict again.
    pub fn reproduce(&self) -> String {
        // A replayed run has the command that made it.
        if let Some(trace) = self.trace()
            && !trace.header.reproduce.is_empty()
        {
            return trace.header.reproduce.clone();
        }
        self.again().command()
    }

    /// Returns the question that gives this verdict again, unless it is that of a replay.
    pub fn again(&self) -> Question {
        let asked = &self.asked.question;
        let mut again = match &asked.origin {
            // The name of a scenario is shorter than its options.
            Some(origin) if !origin.is_changed => Question {
                node: asked.node.clone(),
                ..Question::default().method(asked.method).protocol(&origin.name)
            },
            _ => self.asked.explicit(),
        };

        // The resources decide how far a check gets, and how much its guided searches do.
        if self.asked.task.is_check() {
            again.budget.budget = asked.budget.budget;
            again.budget.memory = asked.budget.memory;
        }

        // A sweep must be long enough to reach the seed that failed.
        if let Some(seed) = self.first_failing_seed() {
            let needed = seed.wrapping_sub(self.asked.seed()).saturating_add(1);
            if again.sweep.runs.is_none() && needed > SWEEP_RUNS {
                again.sweep.runs = Some(needed);
            }
        }
        again
    }

    fn first_failing_seed(&self) -> Option<u64> {
        self.statistics.sweep.as_ref()?.first_failure
    }

    /// Returns the shortest question that gives the run which a check or a sweep has found.
    pub fn found_run(&self) -> Option<Question> {
        if self.asked.question.method == Method::Run {
            return None;
        }
        let run = self.run.as_ref()?;

        // A sweep of one seed is shorter to write than the script of its run.
        if let Some(seed) = self.first_failing_seed() {
            let no_minimise = self.asked.question.sweep.no_minimise;
            let sweep = Sweep { no_minimise, ..Sweep::default() };
            return Some(Question { sweep, ..self.asked.explicit() }.seed(seed).runs(1));
        }

        // A run that is too long to have a trace cannot be written as a script either.
        run.trace.as_ref()?;
        run.question().ok()
    }

    /// Adds the statistics and the notes of all `evidence`, which is what the jobs have found.
    ///
    /// `main` is the job that the verdict rests on: the one with the counterexample or the proof.
    /// `left_out` are the requirements that the protocol promises only in other models.
    pub(crate) fn annotate(
        &mut self,
        evidence: &[Evidence],
        main: Option<&Evidence>,
        left_out: Vec<&'static str>,
    ) {
        // A question that gives some bounds has the defaults of its search for the others. If it
        // names `any` restarts or timeouts, its bounds stay as they are.
        if let Some(main) = main
            && self.asked.is_bounded()
            && !self.asked.scope.limits.names_endless_runs()
        {
            self.bounds.clone_from(&main.experiment.question.bounds);
        }

        self.notes = self.premises();
        if let Some(run) = &self.run {
            let is_shown = self.is_about_its_run();
            let notes = run.notes.iter().filter(|note| is_shown || note.describes_example());
            self.notes.extend(notes.cloned());
        }

        // Searches overlap, so adding up their states would overstate the work. Only the main one
        // is described, and without a counterexample also the jobs that are no searches.
        for job in evidence {
            let is_main = main.is_some_and(|main| std::ptr::eq(main, job));
            if is_main || (self.shown.is_none() && job.statistics.search.is_none()) {
                self.add_job(job);
            }
        }
        self.statistics.seconds = self.asked.resources.elapsed().as_secs_f64();

        if self.shown.is_none() {
            let other_groups = self.other_groups_searched(evidence);
            if !other_groups.is_empty() {
                self.notes.push(Note::AlsoSearched(other_groups));
            }
            self.add_known_limits();
            if !left_out.is_empty() {
                self.notes.push(Note::LeftOut(left_out));
            }
        }
        // A smaller case is of no interest once the question itself has its answer.
        if matches!(self.outcome, Outcome::Proved | Outcome::Violated) {
            self.notes.retain(|note| !matches!(note, Note::SmallerCaseProved { .. }));
        }
        self.add_notes_on_conditions();

        // A saved trace carries the command, so that its replay can print it.
        let reproduce = self.reproduce();
        if let Some(trace) = self.run.as_mut().and_then(|run| Arc::make_mut(run).trace.as_mut()) {
            trace.header.reproduce = reproduce;
        }
    }

    /// Returns true if the verdict shows its run, so that the notes on that run belong to it.
    fn is_about_its_run(&self) -> bool {
        self.shown.is_some()
            || self.asked.task.is_single_run()
            || self.asked.question.search.weakest_bound
    }

    fn add_job(&mut self, job: &Evidence) {
        self.statistics.add(&job.statistics);
        for note in &job.notes {
            // Several jobs make random runs, and the reader wants one number for all of them.
            if let Note::Unsettled(runs) = note
                && let Some(Note::Unsettled(total)) =
                    self.notes.iter_mut().find(|note| matches!(note, Note::Unsettled(_)))
            {
                *total += runs;
                continue;
            }
            self.notes.push(note.clone());
        }
    }

    /// Adds the notes on the `proofs` that are theorems for all sizes, once the extent is known.
    pub(crate) fn note_theorem(&mut self, proofs: &[Proof<'_>], evidence: &[Evidence]) {
        if self.shown.is_some() {
            return;
        }

        let is_theorem = |proof: &&Proof<'_>| proof.evidence.theorem().is_some();
        let mut theorems = proofs.iter().filter(is_theorem);
        if theorems.clone().any(|proof| proof.is_conditional()) {
            self.notes.push(Note::TurnsOfAllSizes);
        }

        // The first line would else say that there is no proof, and not why. If the runs were cut
        // short, that is the reason.
        let has_tried = self.cut_short.is_none_or(|stop| stop == Stop::States);
        let open = self.names(Outcome::Inconclusive);
        let is_withdrawn = |found: &&Evidence| {
            has_tried
                && open.iter().any(|name| matches!(found.finding(name), Some(Finding::Vacuous)))
        };
        if let Some(theorem) = evidence.iter().filter(is_withdrawn).find_map(Evidence::theorem) {
            self.notes.push(Note::UnexercisedTheorem(theorem.sizes));
            return;
        }

        // After a theorem that was asked for has failed, the lines above say what is left of it.
        if self.asked.sizes.is_some() && self.outcome == Outcome::Inconclusive {
            return;
        }

        // The first line names the sizes only if every proof covers them.
        let sizes = theorems.find_map(|proof| proof.covered.start.sizes);
        let is_one_size = |sizes: &Sizes| sizes.n.is_some() && sizes.f.is_some();
        if let Some(sizes) =
            sizes.filter(|sizes| self.extent.sizes.is_none() && !is_one_size(sizes))
        {
            let mut except =
                Vec::from_iter(self.requirements.iter().map(|judged| judged.required.name));
            except.retain(|name| {
                proofs.iter().filter(is_theorem).all(|proof| proof.required.name != *name)
            });

            // Beside the bounds of other proofs, the theorem is what a reader would not expect.
            let mut names =
                Vec::from_iter(proofs.iter().filter(is_theorem).map(|proof| proof.required.name));
            names.retain(|name| !is_no_panic(name));
            self.notes.push(if self.extent.bounds.is_empty() || names.is_empty() {
                Note::AlsoProved { sizes, except }
            } else {
                Note::PartlyProved { sizes, names }
            });
        }
    }

    /// Returns the groups besides the asked one for which a search in rounds has finished.
    fn other_groups_searched(&self, evidence: &[Evidence]) -> Vec<Group> {
        let mut groups = Vec::new();
        for job in evidence {
            let group = job.experiment.group;
            let has_finished = matches!(job.explored, Explored::Rounds) && job.stopped.is_none();
            if has_finished && group != self.asked.group && !groups.contains(&group) {
                groups.push(group);
            }
        }
        groups
    }

    /// Warns of the requirements that were not checked because the protocol is known to violate
    /// them with this many faults. For example, two-phase commit can block.
    ///
    /// The protocol's claims say so: a claim has a bound on n and f, and lists sizes outside that
    /// bound at which the test suite finds a counterexample.
    fn add_known_limits(&mut self) {
        let asked = &self.asked;
        let question = &asked.question;
        // Who asks for one run, or names the requirements, does not expect all to be checked.
        if question.method == Method::Run || !question.subject.require.is_empty() {
            return;
        }
        // Another note says that the group is too small, which is no limit of the protocol.
        if !question.is_about_all_sizes() && asked.is_outside_bound() {
            return;
        }

        let settings = asked.settings();
        let applies =
            |claim: &&Claim| claim.faults == asked.faults && claim.applies_with(&settings);
        let claims = Vec::from_iter(asked.descriptor.claims.iter().filter(applies));
        for claim in &claims {
            let requirement = claim.requirement;
            let is_checked =
                self.requirements.iter().any(|judgment| judgment.required.name == requirement);
            let is_promised = claims.iter().any(|promise| {
                promise.requirement == requirement && (promise.within.admits)(asked.group)
            });
            let breaks_with_one_fault = claim.breaks.iter().any(|&(_, f)| f == 1);
            if asked.group.f > 0 && breaks_with_one_fault && !is_checked && !is_promised {
                let name = asked.descriptor.name;
                self.notes.push(Note::KnownLimit { name, requirement, faults: asked.faults });
            }
        }
    }

    /// Warns of conditions, such as `never accepted has 0`, that may not mean what their author
    /// thinks. Such a condition holds for the wrong reason.
    fn add_notes_on_conditions(&mut self) {
        let violated = self.violated();
        for condition in &self.asked.conditions {
            if !violated.contains(&condition.name) {
                let impossible = condition.impossible_operand(&self.asked);
                self.notes.extend(impossible.map(|operand| match operand {
                    ImpossibleOperand::UnknownWord { word, hint } => {
                        Note::UnknownWord { word, hint }
                    }
                    ImpossibleOperand::UnassignedWord { word, field } => {
                        Note::UnassignedWord { word, field }
                    }
                    ImpossibleOperand::UnknownName(name) => Note::UnknownName(name),
                    ImpossibleOperand::OtherForm(field) => Note::OtherForm(field),
                    ImpossibleOperand::NoHolder(clause) => Note::NoHolder(clause),
                }));
            }
            let unmatched = condition.unmatched();
            self.notes.extend(unmatched.map(|(field, values)| Note::NeverMatched(field, values)));

            match condition.ambiguous.get().cloned() {
                Some(Ambiguity::Content(field, content)) => {
                    self.notes.push(Note::Ambiguous(field, content));
                }
                // If a run violates the condition, the order within other steps does not matter.
                Some(Ambiguity::Order(clause)) if !violated.contains(&condition.name) => {
                    self.notes.push(Note::SameStep(clause));
                }
                _ => {}
            }
        }
    }

    /// Returns true if the script of a synchronous run changes the duration of a timer.
    fn is_untimely(&self) -> bool {
        self.asked.scope.has_exact_durations()
            && self.asked.timing() == Timing::Synchronous
            && self.run.as_ref().is_some_and(|run| run.is_untimely)
    }

    /// Returns each correct process of a run on a network, and whether it gets an input.
    fn correct_processes(&self) -> Vec<(Process, bool)> {
        let Some(run) = &self.run else { return Vec::new() };
        let Some(plan) = &run.plan else { return Vec::new() };

        let is_correct = |process: &Process| run.processes[process.index()].fault.is_none();
        let has_input = |process| plan.requests.iter().any(|request| request.process == process);
        let correct = run.experiment.group.processes().filter(is_correct);
        correct.map(|process| (process, has_input(process))).collect()
    }

    /// Returns true for a run of consensus in which no correct process gets an input.
    fn has_no_proposer(&self) -> bool {
        let correct = self.correct_processes();
        self.asked.descriptor.problem == Consensus::NAME
            && !correct.is_empty()
            && correct.iter().all(|(_, has_input)| !has_input)
    }

    fn is_termination_unexercised(&self) -> bool {
        self.asked.task.is_single_run() && self.names(Outcome::NotTested).contains(&"termination")
    }

    /// Returns true for a run in which a link between two correct processes is cut for ever.
    fn has_lasting_partition(&self) -> bool {
        let correct = self.correct_processes();
        let plans = self.run.iter().flat_map(|run| &run.plan);
        for (senders, receivers) in plans.flat_map(RunPlan::lasting_cuts) {
            for &(sender, _) in &correct {
                let is_cut_off = |&(receiver, _): &(Process, bool)| {
                    receiver != sender && receivers.contains(receiver)
                };
                if senders.contains(sender) && correct.iter().any(is_cut_off) {
                    return true;
                }
            }
        }
        false
    }

    /// Returns true for a run whose script gives every random choice the same result, and that
    /// still makes such choices in its second half. Liveness usually rests on their being random.
    fn has_endless_fixed_choices(&self) -> bool {
        // The run of a library has no script: it repeats what a search has found.
        if self.asked.task != Task::Run || self.asked.capabilities.has_opaque_states() {
            return false;
        }
        let Some(run) = &self.run else { return false };
        let (Some(plan), Some(trace)) = (&run.plan, &run.trace) else { return false };

        let since = plan.cycle_start.unwrap_or(plan.gst.midpoint(plan.end_time));
        let mut late = trace.events.iter().filter(|event| event.at >= Some(since));
        plan.default_choices && late.any(|event| matches!(event.kind, EventKind::Choose { .. }))
    }

    /// Returns true if the protocol promises a requirement for the run that is shown.
    ///
    /// A script can leave the model in which the promise is made: by breaking synchrony, or, for
    /// liveness, by giving no input, by a partition that never heals, or by fixing all choices.
    pub fn is_promised(&self, required: &Required) -> bool {
        if self.is_untimely() && !self.asked.promises_without_synchrony(required.name) {
            return false;
        }
        let cannot_progress = || {
            self.has_no_proposer()
                || self.has_lasting_partition()
                || self.has_endless_fixed_choices()
        };
        required.promised && !(required.class.is_liveness() && cannot_progress())
    }

    /// Returns the notes without which the outcome would be misunderstood.
    fn premises(&self) -> Vec<Note> {
        let subject = self.subject();
        let descriptor = &subject.descriptor;
        let question = &self.asked.question;
        let mut notes = self.notes_on_script();

        // Why the protocol may break: it has a bug, or is used outside its model.
        if let Some(mutant) = &subject.mutant {
            notes.push(Note::Mutant(mutant.text.to_string()));
            for &name in subject.code.symbolic.iter().flat_map(|code| code.thresholds) {
                if question.subject.set.contains_key(name) {
                    notes.push(Note::ThresholdOverBug(name));
                }
            }
        }
        let is_about_one_size = self.shown.is_some() || !question.is_about_all_sizes();
        if is_about_one_size && subject.is_outside_bound() {
            notes.extend(outside_bound(subject));
        }
        // The timing may matter for liveness alone, as in Paxos, and then excuses nothing else.
        let breaks_promise =
            self.violation().is_some_and(|broken| self.is_promised(&broken.required));
        if self.shown.is_some() && self.asked.timing() > descriptor.timing && !breaks_promise {
            notes.push(Note::WeakerTiming { name: descriptor.name, assumed: descriptor.timing });
        }

        // Why a clean verdict may say less than it seems to.
        let is_about_many_runs = question.method != Method::Run;
        if self.is_clean() && is_about_many_runs && is_about_one_size {
            let has_other_faults =
                |model: &SystemModel| model.restarts || model.roles.have_faults();
            let is_faultless =
                subject.group.f == 0 && !subject.model().is_some_and(has_other_faults);
            // Who has given f = 0, or has a single process, knows that nothing fails.
            if is_faultless && question.group.f.is_none() && subject.group.n > 1 {
                notes.push(Note::NothingFails);
            }
            if subject.timing() == Timing::Partial
                && self.requirements.iter().any(Judgment::is_tested_liveness)
            {
                notes.push(Note::NeedsGst);
            }
        }

        let is_users_protocol = subject.capabilities.origin != Origin::Catalogue;
        if is_users_protocol && is_about_many_runs && !quorate_fuzzer::is_optimised() {
            notes.push(Note::Unoptimised);
        }
        notes
    }

    /// Returns the notes on events that take the run out of the protocol's model, so that the
    /// protocol is not to blame for what follows.
    fn notes_on_script(&self) -> Vec<Note> {
        let subject = self.subject();
        let mut notes = Vec::new();

        if subject.assumptions().timing != subject.timing() || self.is_untimely() {
            notes.push(Note::BreaksSynchrony);
        }
        let silent = subject.silent_traitors();
        if !silent.is_empty() {
            notes.push(Note::SilentTraitors(subject.names.list(silent.iter())));
        }

        // A lasting partition is reason enough for a lack of progress, whatever the inputs are.
        let is_unmet = |judgment: &Judgment| {
            judgment.is_tested_liveness() && judgment.outcome != Outcome::Holds
        };
        if self.has_lasting_partition() && self.requirements.iter().any(is_unmet) {
            notes.push(Note::LastingPartition);
            return notes;
        }

        if self.has_endless_fixed_choices()
            && self.violation().is_some_and(Judgment::is_tested_liveness)
        {
            notes.push(Note::FixedChoices);
        }

        let is_undecided = subject.descriptor.problem == Consensus::NAME
            && self.violation().is_some_and(Judgment::is_tested_liveness);
        if self.has_no_proposer() && (is_undecided || self.is_termination_unexercised()) {
            notes.push(Note::NoProposer);
        } else if is_undecided {
            let mut without_input = self.correct_processes();
            without_input.retain(|(_, has_input)| !has_input);
            if !without_input.is_empty() {
                let processes = without_input.into_iter().map(|(process, _)| process);
                notes.push(Note::NoInput(subject.names.list(processes)));
            }
        }
        notes
    }
}

impl Judgment {
    /// Creates a judgment without a witness.
    pub(crate) fn new(
        asked: &Experiment,
        required: Required,
        status: Status,
        remark: String,
    ) -> Self {
        let outcome = status.outcome(asked.task.is_single_run());
        Self { required, status, outcome, witness: None, remark, sizes: None }
    }

    pub(crate) fn set_status(&mut self, asked: &Experiment, status: Status) {
        self.status = status;
        self.outcome = status.outcome(asked.task.is_single_run());
    }

    /// Returns true for a liveness requirement, unless no run could have violated it.
    fn is_tested_liveness(&self) -> bool {
        self.required.class.is_liveness() && self.outcome != Outcome::NotTested
    }
}

/// Says why an experiment is outside the resilience bound of its protocol, such as n > 3f.
fn outside_bound(subject: &Experiment) -> Option<Note> {
    let descriptor = &subject.descriptor;
    let group = subject.group;
    let mut sizes = group.n..=group.n.saturating_mul(16);
    let fewest = sizes.find(|&n| (descriptor.bound.admits)(Group { n, ..group }));

    // If there are enough processes, the kind of faults must be the reason.
    if fewest == Some(group.n) {
        let note = Note::WorseFaults { name: descriptor.name, tolerated: descriptor.faults };
        return subject.capabilities.declares_faults.then_some(note);
    }
    Some(Note::OutsideBound {
        name: descriptor.name,
        bound: descriptor.bound.text,
        f: group.f,
        fewest,
    })
}
