//! Replays the runs of `quorate check --export-runs` against another implementation, step by step,
//! and names the first difference.
//!
//! A run is a file with one [`Step`] a line, as JSON. Implement [`Process`], and call [`replay`] in
//! a test. `docs/implementers.md` has an example.

use std::collections::{BTreeMap, VecDeque};
use std::fmt;
use std::path::{Path, PathBuf};

use serde::{Deserialize, Serialize};

/// An event at a process. Inputs, messages and timers have the texts that Quorate's pictures show.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(tag = "event", rename_all = "kebab-case")]
pub enum Event {
    /// The process starts, for the first time or with what it has stored.
    Start,
    /// It is given an input.
    Request {
        /// The input.
        input: String,
    },
    /// It receives a message.
    Receive {
        /// The sender.
        from: u16,
        /// The message.
        message: String,
    },
    /// One of its timers fires.
    Timeout {
        /// The timer.
        timer: String,
    },
    /// It crashes, and loses all that it has not stored.
    Crash,
}

/// The visible effects of an event.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct Effects {
    /// The messages, each with its receiver. Only the order of those to one receiver counts.
    pub sends: Vec<(u16, String)>,
    /// The decisions, deliveries and other outputs, in order.
    pub outputs: Vec<String>,
}

/// The random values that a process must use in a step, from the front.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct Draws {
    /// The results of its own choices, each from 0.
    #[serde(default, skip_serializing_if = "VecDeque::is_empty")]
    pub choices: VecDeque<u32>,
    /// The results of the common coin.
    #[serde(default, skip_serializing_if = "VecDeque::is_empty")]
    pub coins: VecDeque<bool>,
}

/// One line of a run. Messages of a process to itself are handled within the step, and not listed.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Step {
    /// The process, from 0.
    pub process: u16,
    /// The event.
    #[serde(flatten)]
    pub event: Event,
    /// The random values.
    #[serde(flatten)]
    pub draws: Draws,
    /// The effects in Quorate's protocol.
    #[serde(flatten)]
    pub effects: Effects,
}

/// One process of the implementation under test.
pub trait Process {
    /// Handles an event. Messages to the process itself come back to it at once.
    fn handle(&mut self, event: &Event, draws: &mut Draws) -> Effects;
}

/// The first difference, or the reason why runs cannot be read.
#[derive(Clone, PartialEq, Eq)]
pub struct Failure {
    /// The file or folder.
    pub path: PathBuf,
    /// The line, from 1; 0 for the whole file.
    pub line: usize,
    /// The explanation.
    pub reason: String,
}

impl fmt::Display for Failure {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.line {
            0 => write!(out, "{}: {}", self.path.display(), self.reason),
            line => write!(out, "{}, line {line}: {}", self.path.display(), self.reason),
        }
    }
}

/// The same text, since tests print their errors in this form.
impl fmt::Debug for Failure {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, out)
    }
}

impl std::error::Error for Failure {}

impl fmt::Display for Event {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Start => write!(out, "starts"),
            Self::Request { input } => write!(out, "is given `{input}`"),
            Self::Receive { from, message } => write!(out, "receives `{message}` from p{from}"),
            Self::Timeout { timer } => write!(out, "has the timeout `{timer}`"),
            Self::Crash => write!(out, "crashes"),
        }
    }
}

impl fmt::Display for Effects {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        let sends = self.sends.iter().map(|(to, message)| format!("sends `{message}` to p{to}"));
        let all: Vec<_> =
            sends.chain(self.outputs.iter().map(|one| format!("outputs `{one}`"))).collect();
        if all.is_empty() { out.write_str("does nothing") } else { out.write_str(&all.join(", ")) }
    }
}

/// The number of messages that a process may send to itself in one step.
const OWN_MESSAGES_MAX: usize = 10_000;

/// Replays all runs of a folder, each with new processes, and returns the number of runs.
///
/// # Errors
///
/// The first step whose effects differ; a file that is no run; a folder without runs.
pub fn replay<P: Process>(
    folder: impl AsRef<Path>,
    mut new: impl FnMut(u16) -> P,
) -> Result<usize, Failure> {
    let folder = folder.as_ref();
    let failure = |path: &Path, line, reason| Failure { path: path.into(), line, reason };
    let mut files: Vec<PathBuf> = std::fs::read_dir(folder)
        .and_then(|entries| entries.map(|entry| Ok(entry?.path())).collect())
        .map_err(|error| failure(folder, 0, error.to_string()))?;
    files.retain(|file| file.extension().is_some_and(|ending| ending == "jsonl"));
    files.sort();
    if files.is_empty() {
        return Err(failure(folder, 0, "no runs: use `quorate check --export-runs`".into()));
    }
    for file in &files {
        let text =
            std::fs::read_to_string(file).map_err(|why| failure(file, 0, why.to_string()))?;
        let mut processes = BTreeMap::new();
        for (text, line) in text.lines().zip(1..) {
            let step: Step = serde_json::from_str(text)
                .map_err(|error| failure(file, line, format!("no step: {error}")))?;
            let process = processes.entry(step.process).or_insert_with(|| new(step.process));
            compare(process, step).map_err(|reason| failure(file, line, reason))?;
        }
    }
    Ok(files.len())
}

/// Lets a process take a step, and compares the effects.
fn compare(process: &mut impl Process, step: Step) -> Result<(), String> {
    let Step { process: me, event, mut draws, effects: mut expected } = step;
    let mut found = process.handle(&event, &mut draws);
    for _ in 0..OWN_MESSAGES_MAX {
        let Some(own) = found.sends.iter().position(|(to, _)| *to == me) else { break };
        let (from, message) = found.sends.remove(own);
        let more = process.handle(&Event::Receive { from, message }, &mut draws);
        found.sends.extend(more.sends);
        found.outputs.extend(more.outputs);
    }
    found.sends.sort_by_key(|(to, _)| *to);
    expected.sends.sort_by_key(|(to, _)| *to);
    if found == expected {
        return Ok(());
    }
    Err(format!("p{me} {event}\n  the protocol {expected}\n  the implementation {found}"))
}
