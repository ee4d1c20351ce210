//! A running group, as the page of the lab needs it.

use std::io::{self, BufRead, BufReader, Write};
use std::path::{Path, PathBuf};
use std::process::{Child, Stdio};
use std::sync::{Mutex, PoisonError};

use quorate_cli::failure::Failure;
use quorate_cli::program::STORE;

/// A running group that the page shows.
pub(crate) trait Group: Sync {
    /// What its processes say of themselves, as JSON.
    fn state(&self) -> String;

    /// Does something to a process, by the words of the page: `kill p1`.
    ///
    /// # Errors
    /// A sentence that says why it cannot be done.
    fn order(&self, words: &str) -> Result<(), String>;
}

/// The group in a folder, reached through `quorate-store control`.
pub(crate) struct Attached {
    folder: PathBuf,
    /// The children that wait for a request. A write to a group without a leader takes seconds, so
    /// each pending request has its own. They end when this program does.
    idle: Mutex<Vec<Child>>,
}

impl Attached {
    /// Attaches to a group.
    ///
    /// # Errors
    /// If `quorate-store` is not installed, or the folder has no group.
    pub(crate) fn new(folder: &Path) -> Result<Self, Failure> {
        let group = Self { folder: folder.into(), idle: Mutex::default() };
        group.ask("state").map_err(Failure::usage)?;
        Ok(group)
    }

    fn ask(&self, request: &str) -> Result<String, String> {
        let idle = || self.idle.lock().unwrap_or_else(PoisonError::into_inner);
        let failed = |error| format!("{} does not answer: {error}", STORE.name);
        let waiting = idle().pop();
        let mut child = match waiting {
            Some(child) => child,
            None => {
                let mut command = STORE.command().map_err(|failure| failure.text)?;
                command.args(["control", "--"]).arg(&self.folder);
                command.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().map_err(failed)?
            }
        };
        let answer = exchange(&mut child, request).map_err(failed)?;
        idle().push(child);
        answer
    }
}

/// Writes one line to a child, and reads its answer.
fn exchange(child: &mut Child, request: &str) -> io::Result<Result<String, String>> {
    let pipes = child.stdin.as_mut().zip(child.stdout.as_mut());
    let (input, output) = pipes.ok_or(io::ErrorKind::BrokenPipe)?;
    writeln!(input, "{request}")?;
    let mut line = String::new();
    BufReader::new(output).read_line(&mut line)?;
    Ok(serde_json::from_str(&line)?)
}

impl Group for Attached {
    fn state(&self) -> String {
        self.ask("state")
            .unwrap_or_else(|why| serde_json::json!({"processes": [], "error": why}).to_string())
    }

    fn order(&self, words: &str) -> Result<(), String> {
        self.ask(words).map(drop)
    }
}
