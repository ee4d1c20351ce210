//! The stages that look for a run at the sizes for which a theorem has failed.
//!
//! A *size* is a number n of processes with a number f of faults. The provers are incomplete, so a
//! failed proof is no violation: only a run of the real code is. Each size without a proof gets a
//! follow-up question, from the smallest on. A size with neither a proof nor a run is *open*.

mod ballots;
mod thresholds;

use quorate_kernel::Group;
use quorate_kernel::any::is_no_panic;
use quorate_threshold::theorem::Sizes;
use quorate_trace::Outcome;

use super::Stages;
use super::scheduler::Scheduler;
use crate::error::Result;
use crate::evidence::{Counterexample, Evidence, Finding, Stop};
use crate::experiment::{Experiment, Required};
use crate::judge::{judge, violations};
use crate::note::Note;
use crate::question::{Method, Question, Search};

/// The violations at one size. The one that is to be shown comes first.
type Violations = Vec<(Required, Counterexample)>;

/// What the judge says of a question about one size.
#[derive(Default)]
struct OneSize {
    violations: Violations,
    /// Whether all requirements are proved, within no bounds of the plan's choice.
    is_proved: bool,
}

/// What the checks of the sizes without a proof have found.
#[derive(Default)]
struct Smallest {
    /// The violations at the last size that was checked.
    violations: Violations,
    /// The open sizes before it.
    open: Vec<Group>,
    /// The sizes below all of those, if they are proved.
    proved: Option<Sizes>,
}

/// Asks the follow-up questions of a question about all sizes.
struct Asker<'a> {
    scheduler: &'a mut Scheduler,
    asked: &'a Experiment,
    answer: Stages,
}

/// Adds to a `theorem` what runs show of the sizes that it does not prove.
pub(super) fn examine(
    scheduler: &mut Scheduler,
    asked: &Experiment,
    theorem: &mut Evidence,
    answer: Stages,
) -> Result<()> {
    let asker = Asker { scheduler, asked, answer };
    if theorem.is_of_all_ballots() {
        ballots::examine(asker, theorem)
    } else {
        thresholds::examine(asker, theorem)
    }
}

impl Asker<'_> {
    /// Returns the check of some requirements in one group. Its theorem is known to fail.
    fn question_about(&self, group: Group, requirements: Vec<String>) -> Question {
        let given = &self.asked.question;
        let search = Search { no_theorem: true, ..Search::default() };
        let mut question = Question { search, budget: given.budget.clone(), ..given.bare() };
        question.subject.require = requirements;
        question.group(group)
    }

    /// Answers a question about one size.
    fn ask(&mut self, mut question: Question) -> Result<OneSize> {
        // The other methods refuse what steers or limits a search.
        if question.method != Method::Check {
            question.search.no_theorem = false;
            question.budget.memory = None;
        }

        let one_size = self.asked.with(question)?;
        let ledger = self.scheduler.ask_aside("one size", &one_size, self.answer)?;
        let verdict = judge(&one_size, &ledger.evidence)?;
        let is_whole = !verdict.extent.is_within_bounds && verdict.extent.only_if.is_empty();

        // A small group may have no run that could violate a requirement, as one process cannot
        // disagree. Once a proof has covered it, that size is not open.
        let is_vacuous = verdict.outcome == Outcome::NotTested && ledger.has_other_proof();

        let found = violations(&one_size, &ledger.evidence).into_iter();
        let found = found.map(|violation| (*violation.required, violation.counterexample.clone()));
        Ok(OneSize {
            violations: found.collect(),
            is_proved: (verdict.outcome == Outcome::Proved || is_vacuous) && is_whole,
        })
    }

    /// Returns true if no further size may be checked, after so many `checks`. A budget replaces
    /// the limit on them.
    fn is_spent(&self, checks: usize, checks_max: usize) -> bool {
        let has_budget = self.asked.deadline().is_some();
        self.scheduler.ledger.is_interrupted()
            || self.asked.is_time_up()
            || !has_budget && checks >= checks_max
    }
}

impl Smallest {
    fn add_to(self, theorem: &mut Evidence) {
        let Self { violations, open, proved } = self;
        let summary = theorem.statistics.all_sizes.as_mut().expect("a theorem has a summary");

        // That no handler fails is no theorem by itself, at any size.
        let mut names = theorem.findings.iter().map(|(required, _)| required.name);
        let covers_nothing = !summary.uncovered.is_empty()
            && names.all(|name| is_no_panic(name) || summary.uncovered.contains(&name));
        let proved = if covers_nothing { None } else { proved };
        summary.proved = proved;

        // A violation is known to be the smallest only if no size before it is open. If n is
        // given, the largest f has come first.
        if !open.is_empty() {
            theorem.notes.push(Note::OpenSizes(open));
        } else if !violations.is_empty() && summary.sizes.n.is_none() {
            theorem.notes.push(Note::SmallestSize(proved));
        }

        if violations.is_empty() {
            theorem.notes.push(Note::Incomplete);
            theorem.stopped = theorem.experiment.is_time_up().then_some(Stop::TIME);
        } else {
            // A counterexample says more than the prover's reasons.
            summary.lemmas.retain(|_| !summary.is_of_ballots);
            theorem.notes.retain(|note| {
                !matches!(note, Note::NoProofOfSizes { .. } | Note::VerifiedRules { .. })
            });
        }

        // The violations come before the other findings, in their order.
        let violated =
            violations.into_iter().map(|(required, found)| (required, Finding::Violated(found)));
        theorem.findings.splice(..0, violated);
    }
}
