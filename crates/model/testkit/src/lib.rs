//! Replays the runs of `quorate check --export-runs` against another implementation, step by step,
//! and names the first difference.
//!
//! A run is a file with one [`ExportedStep`] per line, as JSON. Implement [`Process`], and call
//! [`replay`] in a test. `examples/exported-runs` is a whole program.
//!
//! ```
//! use quorate_testkit::{Draws, Effects, Event, Process, replay};
//!
//! struct Idle;
//!
//! impl Process for Idle {
//!     fn handle(&mut self, _: &Event, _: &mut Draws) -> Effects {
//!         Effects::default()
//!     }
//! }
//!
//! let folder = std::env::temp_dir().join(format!("quorate-testkit-{}", std::process::id()));
//! std::fs::create_dir_all(&folder)?;
//! let step = r#"{"process":0,"event":"start","sends":[[1,"prepare"]],"outputs":[]}"#;
//! std::fs::write(folder.join("run.jsonl"), step)?;
//! let difference = replay(&folder, |_| Idle).expect_err("it does not send `prepare`");
//! assert_eq!(difference.line, 1);
//! std::fs::remove_dir_all(folder)?;
//! # Ok::<(), std::io::Error>(())
//! ```

use std::collections::{BTreeMap, VecDeque};
use std::fmt;
use std::path::{Path, PathBuf};

use serde::{Deserialize, Serialize};

/// An event at a process. Inputs, messages and timers are given as the texts that Quorate's
/// diagrams show.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(tag = "event", rename_all = "kebab-case")]
pub enum Event {
    /// The process starts, for the first time or from its stable storage.
    Start,
    /// The process receives an input from its client.
    Request {
        /// The client's input, as display text.
        input: String,
    },
    /// The process receives a message.
    Receive {
        /// The id of the process that sent the received message.
        from: u16,
        /// The received message, as display text.
        message: String,
    },
    /// One of the process's timers fires.
    Timeout {
        /// The id of the timer that fires, as display text.
        timer: String,
    },
    /// The process crashes and loses its volatile state.
    Crash,
}

/// The messages and outputs that a process produces when it handles one event.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct Effects {
    /// The messages that the process sends, as (receiver, display text). Only the order of those to
    /// one receiver is compared.
    pub sends: Vec<(u16, String)>,
    /// The decisions, deliveries and other outputs, in order.
    pub outputs: Vec<String>,
}

/// The random values that a process must consume in a step, in order.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct Draws {
    /// The results of the process's local random choices in this step, each the index of an option
    /// from 0.
    #[serde(default, skip_serializing_if = "VecDeque::is_empty")]
    pub choices: VecDeque<u32>,
    /// The results of the process's tosses of the common coin in this step.
    #[serde(default, skip_serializing_if = "VecDeque::is_empty")]
    pub coins: VecDeque<bool>,
}

/// One step of an exported run: an event at a process and its expected effects. Messages of a
/// process to itself are handled within the step, and not listed.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct ExportedStep {
    /// The id of the process that takes the step, from 0.
    pub process: u16,
    /// The event that the process handles.
    #[serde(flatten)]
    pub event: Event,
    /// The random values that the process must use in this step.
    #[serde(flatten)]
    pub draws: Draws,
    /// The expected effects, as produced by Quorate's implementation of the protocol.
    #[serde(flatten)]
    pub effects: Effects,
}

/// One process of the implementation under test.
pub trait Process {
    /// Handles an event and returns its effects. The harness delivers self-addressed messages
    /// immediately.
    fn handle(&mut self, event: &Event, draws: &mut Draws) -> Effects;
}

/// The first mismatch between the implementation and a run, or an error in reading the runs.
#[derive(Clone, PartialEq, Eq)]
pub struct ReplayFailure {
    /// The file or folder of exported runs whose replay failed.
    pub path: PathBuf,
    /// The line of the exported run at which the replay failed, from 1; 0 if the error concerns the
    /// whole file or folder.
    pub line: usize,
    /// The reason why the replay failed: the expected and the actual effects, or a read error.
    pub reason: String,
}

impl fmt::Display for ReplayFailure {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.line {
            0 => write!(out, "{}: {}", self.path.display(), self.reason),
            line => write!(out, "{}, line {line}: {}", self.path.display(), self.reason),
        }
    }
}

/// Delegates to `Display`, because a failing test prints its error with `Debug`.
impl fmt::Debug for ReplayFailure {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, out)
    }
}

impl std::error::Error for ReplayFailure {}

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

/// The maximum number of self-addressed messages that the test harness delivers to a process within
/// one step.
const OWN_MESSAGES_MAX: usize = 10_000;

/// Replays all exported runs in a folder against the implementation under test, each with new
/// processes, and returns the number of runs.
///
/// # Errors
///
/// The first step whose effects differ; a file that is no run; a folder without runs.
pub fn replay<P: Process>(
    folder: impl AsRef<Path>,
    mut new: impl FnMut(u16) -> P,
) -> Result<usize, ReplayFailure> {
    let folder = folder.as_ref();
    let failure = |path: &Path, line, reason| ReplayFailure { path: path.into(), line, reason };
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
            let step: ExportedStep = serde_json::from_str(text)
                .map_err(|error| failure(file, line, format!("no step: {error}")))?;
            let process = processes.entry(step.process).or_insert_with(|| new(step.process));
            compare(process, step).map_err(|reason| failure(file, line, reason))?;
        }
    }
    Ok(files.len())
}

/// Executes one step on the process and compares its effects with the expected ones.
fn compare(process: &mut impl Process, step: ExportedStep) -> Result<(), String> {
    let ExportedStep { process: me, event, mut draws, effects: mut expected } = step;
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
