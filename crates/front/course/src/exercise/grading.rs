//! Checks a student's answer.

use quorate::question::Values;
use quorate::{Catalogue, Error, Experiment, Question, Result};
use quorate_trace::text::plural;
use quorate_trace::{Event, EventKind, Outcome, Trace};
use serde::Serialize;

use super::{Goal, IMPOSSIBLE, Task};
use crate::exercise::traitors::suspects;
use crate::input;
use crate::scene::Recorded;

/// The most steps for which a message may wait in a run that is to stay undecided.
const DELAY_STEPS_MAX: u32 = 12;

/// What an answer is worth.
#[derive(Debug, Serialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
pub struct Grade {
    /// Whether it is right.
    pub solved: bool,
    /// Why.
    pub text: String,
}

impl Grade {
    pub(super) fn new(solved: bool, text: impl Into<String>) -> Self {
        Self { solved, text: text.into() }
    }
}

impl Task {
    /// Checks an answer: options to add, a whole run, the possible traitors, or `impossible`.
    ///
    /// # Errors
    /// If the answer or the task is invalid, or no search settles whether the task is impossible.
    pub fn check(&self, catalogue: &Catalogue, answer: &str) -> Result<Grade> {
        match self.goal()? {
            Goal::Traitor(observers) => self.check_suspects(catalogue, &observers, answer),
            _ if answer.trim() == IMPOSSIBLE => self.check_impossible(catalogue),
            _ => {
                let base = Recorded::new(catalogue, &self.run)?.question;
                self.check_run(catalogue, &input::read(&answer.into(), &base)?)
            }
        }
    }

    /// The search may know faults that the task forbids, so its run refutes the claim only if it is
    /// itself an answer.
    fn check_impossible(&self, catalogue: &Catalogue) -> Result<Grade> {
        let solution = self.solve(catalogue)?;
        let is_answer = |run: &Recorded| {
            self.undecided.is_some()
                || self.check_run(catalogue, &run.question).is_ok_and(|grade| grade.solved)
        };
        if solution.is_impossible {
            Ok(Grade::new(true, format!("there is no such run. {}", solution.headline)))
        } else if solution.runs.iter().any(is_answer) {
            Ok(Grade::new(false, "there is such a run"))
        } else {
            Err(Error::File(format!(
                "not graded: the search cannot tell whether this task has a solution. Give the \
                 task a solution, or solution = \"{IMPOSSIBLE}\""
            )))
        }
    }

    /// The answer is run only after it is compared, so that it cannot start a run of any size.
    pub(super) fn check_run(&self, catalogue: &Catalogue, answer: &Question) -> Result<Grade> {
        let base = Recorded::new(catalogue, &self.run)?.question;
        let allowed = self.options.join(", ");
        let mut added = answer.script.events.clone();
        let has_base = base.script.iter().all(|event| {
            added.iter().position(|other| other == event).map(|at| added.remove(at)).is_some()
        });
        let forbidden =
            added.iter().find(|event| !self.options.iter().any(|kind| kind == event.kind()));
        let most = self.changes.unwrap_or(usize::MAX);
        let changed = base.script(answer.script.clone());
        let refusal = if let Some(event) = forbidden {
            format!("the event {} may not be used here, only {allowed}", event.kind())
        } else if !has_base || setting(catalogue, answer)? != setting(catalogue, &changed)? {
            format!(
                "only events of the kind {allowed} may be added to: {}",
                input::brief(&self.run).command()
            )
        } else if added.len() > most {
            format!("this takes {}, and {most} may be made", plural(added.len() as u128, "change"))
        } else {
            return Ok(self.goal()?.grade(&self.make(catalogue, &changed)?.trace));
        };
        Ok(Grade::new(false, refusal))
    }

    /// Checks that the answer lists exactly the processes that could be the traitor.
    fn check_suspects(
        &self,
        catalogue: &Catalogue,
        observers: &[u16],
        answer: &str,
    ) -> Result<Grade> {
        let truth = Recorded::new(catalogue, &self.run)?;
        let (n, mut named) = (truth.trace.header.n, Vec::new());
        for name in answer.split(',').map(str::trim) {
            match self.run.clone().process(name) {
                Ok(who) if who < n => named.push(who),
                _ => return Ok(Grade::new(false, format!("{name:?} is none of p0 to p{}", n - 1))),
            }
        }
        named.sort_unstable();
        let right: Vec<u16> = suspects(catalogue, &truth, observers)?.into_keys().collect();
        let all = Vec::from_iter(right.iter().map(|who| format!("p{who}"))).join(", ");
        let text = match named.iter().find(|who| !right.contains(who)) {
            Some(who) => {
                format!("p{who} cannot have lied alone: the others would have seen other messages")
            }
            None if right.iter().any(|who| !named.contains(who)) => {
                "somebody else can have lied too".into()
            }
            None if named != right => "name each process once".into(),
            None if right.len() == 1 => format!("only {all} can have lied"),
            None => format!("each of {all} can have lied, and nobody can tell which"),
        };
        Ok(Grade::new(named == right, text))
    }
}

/// Returns a question with its defaults filled in, so that two ways to write it are equal. The
/// requirements are no part of a run, and the kind of faults follows from the script.
fn setting(catalogue: &Catalogue, question: &Question) -> Result<Question> {
    let asked = Experiment::new(catalogue, question)?;
    let mut question = asked.explicit().inputs(asked.input_names(&asked.run_inputs()));
    question.subject.require.clear();
    question.subject.values = Some(Values::Names(asked.names.values.clone()));
    question.model.faults = None;
    question.model.links = asked.model().map(|model| model.links).or(question.model.links);
    Ok(question.seed(asked.seed()).timing(asked.timing()))
}

impl Goal<'_> {
    /// Grades a run against the exercise's goal.
    pub(super) fn grade(&self, trace: &Trace) -> Grade {
        match *self {
            Self::Violate(name) => {
                let requirement = trace.footer.requirements.iter().find(|one| one.name == name);
                match requirement.filter(|one| one.verdict == Outcome::Violated) {
                    Some(requirement) => {
                        Grade::new(true, format!("{name} is violated: {}", requirement.because))
                    }
                    None => Grade::new(false, format!("{name} holds in this run")),
                }
            }
            Self::Undecided(steps) => grade_undecided(&trace.events, steps),
            Self::Traitor(_) => Grade::new(false, "name a process"),
        }
    }
}

/// Checks that no process decides within `steps` steps, with no loss, crash or overlong delay.
fn grade_undecided(events: &[Event], steps: u32) -> Grade {
    let mut step = 0;
    let mut in_flight: Vec<(u32, u32)> = Vec::new();
    for event in events {
        match &event.kind {
            EventKind::Decide { value } => {
                let who = event.process;
                return Grade::new(false, format!("p{who} decides {value} in step {step}"));
            }
            EventKind::Send { .. } => in_flight.push((event.i, step)),
            EventKind::Lost { .. } | EventKind::Crash { .. } => {
                return Grade::new(false, format!("something fails in step {step}"));
            }
            EventKind::Receive { sent, .. } => {
                step += 1;
                in_flight.retain(|(index, _)| index != sent);
            }
            EventKind::Request { .. } | EventKind::Timer { .. } => step += 1,
            _ => {}
        }
        if let Some((index, since)) =
            in_flight.iter().find(|(_, since)| step > since + DELAY_STEPS_MAX)
        {
            let text = format!(
                "the message of event {index}, sent in step {since}, waits for more than \
                 {DELAY_STEPS_MAX} steps: let it arrive"
            );
            return Grade::new(false, text);
        }
        if step >= steps {
            return Grade::new(true, format!("nobody has decided after {steps} steps"));
        }
    }
    Grade::new(false, format!("the run ends after {step} of {steps} steps"))
}
