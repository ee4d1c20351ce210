//! Whether a run is what an exercise asks for.

use quorate_trace::{Event, Trace, What};

use super::file::Goal;
use quorate_cli::failure::Failure;

/// The most steps for which something that can happen may wait.
const PATIENCE: u32 = 12;

/// Whether an answer is right, and why.
pub(super) struct Outcome {
    pub(super) solved: bool,
    pub(super) text: String,
}

impl Outcome {
    pub(super) fn of(solved: bool, text: impl Into<String>) -> Self {
        Self { solved, text: text.into() }
    }
}

/// Whether a run is what is asked for.
pub(super) fn judged(goal: Goal<'_>, trace: &Trace) -> Outcome {
    match goal {
        Goal::Break(name) => {
            let broken = trace.closing.requirements.iter().find(|one| one.name == name);
            match broken.filter(|one| one.verdict == "violated") {
                Some(broken) => {
                    Outcome::of(true, format!("{name} is violated: {}", broken.because))
                }
                None => Outcome::of(false, format!("{name} holds in this run")),
            }
        }
        Goal::Undecided(steps) => undecided(&trace.events, steps),
        Goal::Traitor(_) => Outcome::of(false, "name a process"),
    }
}

/// Whether nobody decides for so many steps, and nothing is lost or waits for too long.
fn undecided(events: &[Event], steps: u32) -> Outcome {
    let mut step = 0;
    let mut waiting: Vec<(u32, u32)> = Vec::new();
    for event in events {
        match &event.what {
            What::Decide { value } => {
                let who = event.process;
                return Outcome::of(false, format!("p{who} decides {value} in step {step}"));
            }
            What::Send { .. } => waiting.push((event.i, step)),
            What::Lost { .. } | What::Crash { .. } => {
                return Outcome::of(false, format!("something fails in step {step}"));
            }
            What::Receive { sent, .. } => {
                step += 1;
                waiting.retain(|(index, _)| index != sent);
            }
            What::Request { .. } | What::Timer { .. } => step += 1,
            _ => {}
        }
        if let Some((index, since)) = waiting.iter().find(|(_, since)| step > since + PATIENCE) {
            let text = format!(
                "the message of event {index}, sent in step {since}, waits for more than \
                 {PATIENCE} steps: let it arrive"
            );
            return Outcome::of(false, text);
        }
        if step >= steps {
            return Outcome::of(true, format!("nobody has decided after {steps} steps"));
        }
    }
    Outcome::of(false, format!("the run ends after {step} of {steps} steps"))
}

/// Processes by their numbers.
pub(super) fn processes(names: &[String]) -> Result<Vec<u16>, Failure> {
    let read = |name: &String| {
        let number = name.trim().strip_prefix('p').and_then(|number| number.parse::<u16>().ok());
        number.ok_or_else(|| Failure::file(format!("{name:?} is no process: write p1")))
    };
    names.iter().map(read).collect()
}
