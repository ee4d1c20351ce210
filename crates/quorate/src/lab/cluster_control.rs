//! Lets the web page of `quorate lab` observe and control a running cluster.

use std::io::{self, BufRead, BufReader, Write};
use std::path::{Path, PathBuf};
use std::process::{Child, Stdio};
use std::sync::{Mutex, PoisonError};

use quorate_cli::command_error::CommandError;
use quorate_cli::executables::STORE;

/// A running cluster that the web page of `quorate lab` can query and inject faults into.
pub(crate) trait ClusterControl: Sync {
    /// Returns the status that the processes report, as JSON.
    fn state(&self) -> String;

    /// Executes a command from the web page on the cluster, such as `kill p1`.
    ///
    /// # Errors
    /// A message that explains why the command cannot be executed.
    fn execute(&self, command: &str) -> Result<(), String>;
}

/// The cluster whose data is in a folder, controlled through `quorate-store control`.
pub(crate) struct AttachedCluster {
    folder: PathBuf,
    /// Idle `quorate-store control` child processes. A write to a leaderless cluster takes seconds,
    /// so each pending request uses its own child. They exit with this program.
    idle: Mutex<Vec<Child>>,
}

impl AttachedCluster {
    /// Attaches to the cluster in `folder`.
    ///
    /// # Errors
    /// If `quorate-store` is not installed, or the folder has no group.
    pub(crate) fn new(folder: &Path) -> Result<Self, CommandError> {
        let group = Self { folder: folder.into(), idle: Mutex::default() };
        group.request_once("state").map_err(CommandError::usage)?;
        Ok(group)
    }

    fn request_once(&self, request: &str) -> Result<String, String> {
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

/// Sends one request line to a child process and reads its response.
fn exchange(child: &mut Child, request: &str) -> io::Result<Result<String, String>> {
    let pipes = child.stdin.as_mut().zip(child.stdout.as_mut());
    let (input, output) = pipes.ok_or(io::ErrorKind::BrokenPipe)?;
    writeln!(input, "{request}")?;
    let mut line = String::new();
    BufReader::new(output).read_line(&mut line)?;
    Ok(serde_json::from_str(&line)?)
}

impl ClusterControl for AttachedCluster {
    fn state(&self) -> String {
        self.request_once("state")
            .unwrap_or_else(|why| serde_json::json!({"processes": [], "error": why}).to_string())
    }

    fn execute(&self, command: &str) -> Result<(), String> {
        self.request_once(command).map(drop)
    }
}
