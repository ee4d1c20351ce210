//! Decides whether a run meets the goal of an exercise.

use quorate_trace::{Event, EventKind, Trace};

use super::toml_format::ExerciseGoal;

/// The maximum number of steps for which a message may stay undelivered in a student's run that
/// keeps all processes undecided.
const DELAY_STEPS_MAX: u32 = 12;

/// Whether a student's answer to an exercise is correct, with an explanation.
pub(super) struct ExerciseGrade {
    pub(super) solved: bool,
    pub(super) text: String,
}

impl ExerciseGrade {
    pub(super) fn new(solved: bool, text: impl Into<String>) -> Self {
        Self { solved, text: text.into() }
    }
}

/// Grades a run against the exercise's goal.
pub(super) fn grade(goal: ExerciseGoal<'_>, trace: &Trace) -> ExerciseGrade {
    match goal {
        ExerciseGoal::Violate(name) => {
            let requirement = trace.footer.requirements.iter().find(|one| one.name == name);
            match requirement.filter(|one| one.verdict == "violated") {
                Some(requirement) => {
                    ExerciseGrade::new(true, format!("{name} is violated: {}", requirement.because))
                }
                None => ExerciseGrade::new(false, format!("{name} holds in this run")),
            }
        }
        ExerciseGoal::Undecided(steps) => grade_undecided(&trace.events, steps),
        ExerciseGoal::Traitor(_) => ExerciseGrade::new(false, "name a process"),
    }
}

/// Checks that no process decides within `steps` steps, with no loss, crash or overlong delay.
fn grade_undecided(events: &[Event], steps: u32) -> ExerciseGrade {
    let mut step = 0;
    let mut in_flight: Vec<(u32, u32)> = Vec::new();
    for event in events {
        match &event.kind {
            EventKind::Decide { value } => {
                let who = event.process;
                return ExerciseGrade::new(false, format!("p{who} decides {value} in step {step}"));
            }
            EventKind::Send { .. } => in_flight.push((event.i, step)),
            EventKind::Lost { .. } | EventKind::Crash { .. } => {
                return ExerciseGrade::new(false, format!("something fails in step {step}"));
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
            return ExerciseGrade::new(false, text);
        }
        if step >= steps {
            return ExerciseGrade::new(true, format!("nobody has decided after {steps} steps"));
        }
    }
    ExerciseGrade::new(false, format!("the run ends after {step} of {steps} steps"))
}
