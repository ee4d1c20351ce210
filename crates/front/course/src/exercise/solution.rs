//! Solves an exercise with the model checker.

use quorate::script::{Event, NEVER};
use quorate::verdict::Note;
use quorate::{Catalogue, Method, Outcome, Question, Result};
use quorate_kernel::Faults;
use quorate_trace::text::TICKS_PER_MS;
use quorate_trace::{EventKind, Trace};
use serde_json::{Value as Json, json};

use super::{Goal, IMPOSSIBLE, Task};
use crate::exercise::traitors::suspects;
use crate::input;
use crate::scene::{Recorded, truncate};

/// The solution of an exercise.
#[derive(Debug, Default)]
pub struct Solution {
    /// True if no run meets the goal: by an exhaustive search, or by the author's word.
    pub(super) is_impossible: bool,
    /// The answer in words.
    pub(crate) headline: String,
    pub(crate) runs: Vec<Recorded>,
    /// The question that shows it, if one does.
    pub(super) question: Option<Question>,
}

impl Task {
    /// Returns a run that meets the goal, a proof that none does, or the possible traitors.
    ///
    /// # Errors
    /// If the task is invalid.
    pub fn solve(&self, catalogue: &Catalogue) -> Result<Solution> {
        let (base, mut solution) = (self.make(catalogue, &self.run)?, Solution::default());
        match (self.goal()?, &self.solution) {
            (Goal::Traitor(observers), _) => {
                let found = suspects(catalogue, &base, &observers)?;
                let all = Vec::from_iter(found.keys().map(|who| format!("p{who}"))).join(" and ");
                let see =
                    self.seen.join(" and ") + if observers.len() == 1 { " sees" } else { " see" };
                solution.headline = match found.len() {
                    1 => format!("Only {all} can have lied: {see} this in no other run."),
                    _ => format!("Each of {all} can have lied: {see} the same in all these runs."),
                };
                solution.runs.extend(found.into_values());
            }
            (_, Some(given)) if given == IMPOSSIBLE => {
                solution.is_impossible = true;
                solution.headline = "The author of the exercise says so.".into();
            }
            (goal, Some(given)) => {
                let mut run = self.make(catalogue, &input::read(given, &base.question)?)?;
                solution.headline = goal.grade(&run.trace).text;
                if let Goal::Undecided(steps) = goal {
                    run.trace = while_undecided(run.trace, steps);
                }
                solution.question = Some(run.question.clone());
                solution.runs.push(run);
            }
            (_, None) => return self.search(catalogue, base),
        }
        Ok(solution)
    }

    fn search(&self, catalogue: &Catalogue, base: Recorded) -> Result<Solution> {
        let (mut question, is_in_rounds) =
            (base.question.method(Method::Check), base.trace.header.time.is_none());
        let covering =
            self.covering_faults().filter(|_| is_in_rounds && question.model.faults.is_none());
        question.model.faults = question.model.faults.or(covering);
        question.search.undecided = self.undecided.map(|it| it.try_into().unwrap_or(u16::MAX));
        let verdict = quorate::ask(catalogue, &question)?;
        let mut lines = vec![verdict.leading_outcome().word().to_owned() + &verdict.headline()];
        lines.extend(verdict.lines().iter().map(|line| format!("  {line}")));
        let kept = verdict.notes.iter().find(|it| matches!(it, Note::Bivalent { .. }));
        let is_proved = verdict.outcome == Outcome::Proved && self.undecided.is_none();
        if is_proved && covering.is_none() {
            lines.push(
                "That search may lack faults that the task allows, so it does not settle it."
                    .into(),
            );
        }
        let is_found = kept.is_some() || verdict.violation().is_some();
        let run = Recorded::of(&verdict)?.filter(|_| is_found).map(in_flight);
        // The script of a run on a network is too long to print.
        let short = run.as_ref().filter(|_| is_in_rounds).map(|it| it.question.clone());
        Ok(Solution {
            is_impossible: is_proved && covering.is_some(),
            headline: kept.map_or_else(|| lines.join("\n"), Note::to_string),
            runs: Vec::from_iter(run),
            question: short.or(Some(question)),
        })
    }

    /// Returns the kind of faults whose search in rounds covers all that a student may add.
    fn covering_faults(&self) -> Option<Faults> {
        let of = |kind: &String| match &**kind {
            "crash" => Some(Faults::Crash),
            "omit" => Some(Faults::Omission),
            "omit-receive" => Some(Faults::GeneralOmission),
            "lie" | "traitor" => Some(Faults::Byzantine),
            _ => None,
        };
        self.options.iter().map(of).collect::<Option<Vec<_>>>()?.into_iter().max()
    }
}

/// Cuts a run off after the steps that the task is about, and before its first decision. In later
/// steps a value may be chosen, and then the network could no longer prevent a decision.
fn while_undecided(trace: Trace, steps: u32) -> Trace {
    let mut all_steps = trace.events.iter().filter(|event| {
        matches!(
            event.kind,
            EventKind::Receive { .. } | EventKind::Request { .. } | EventKind::Timer { .. }
        )
    });
    let last = all_steps.nth(steps.saturating_sub(1) as usize).and_then(|event| event.at);
    let decision = trace.events.iter().find(|event| matches!(event.kind, EventKind::Decide { .. }));
    let before = decision.and_then(|event| event.at?.checked_sub(1));
    let end = last.into_iter().chain(before).min();
    truncate(trace, end.map(|ticks| ticks as f64 / TICKS_PER_MS as f64))
}

/// Marks the undelivered messages of a run without losses as still in flight.
fn in_flight(mut run: Recorded) -> Recorded {
    let loses = run.trace.events.iter().any(|it| matches!(it.kind, EventKind::Lost { .. }));
    for event in run.question.script.events.iter_mut().filter(|_| !loses) {
        if let Event::Deliver { delays, .. } = event
            && delays.is_empty()
        {
            delays.push(NEVER);
        }
    }
    run
}

impl Solution {
    /// Returns what `exercise --solution --format json` prints.
    pub fn json(&self) -> Json {
        json!({
            "proof": self.is_impossible && self.question.is_some(),
            "text": self.headline,
            "runs": Vec::from_iter(self.runs.iter().map(|run| &run.question)),
            "command": self.question.as_ref().map(Question::command).unwrap_or_default(),
        })
    }
}
