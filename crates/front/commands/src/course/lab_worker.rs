//! Answers each call of the served page in a process of its own. Such a worker can be killed at any
//! point, returns all its memory, and does not take the server with it if it crashes.
//!
//! A worker reads its call from standard input. It writes lines of JSON: any number of
//! `{"progress": TEXT}`, and then `{"reply": REPLY}`. Between them it writes empty lines as a
//! heartbeat, so that a write soon fails once the page or the server has gone.

use std::io::{self, Write};
use std::ops::ControlFlow;
use std::process::{Child, Command, Stdio};
use std::sync::{Mutex, PoisonError};
use std::time::Duration;

use quorate::Catalogue;
use quorate::internal::Resources;
use quorate::question::{Budget, Bytes};
use quorate_terminal::command_error::exit;
use quorate_terminal::executables::PYTHON;
use serde_json::{Value as Json, json};

use crate::failure::Failure;

const HEARTBEAT: Duration = Duration::from_millis(100);

/// The memory at which a worker gives up, whatever its question says. It is above the default of
/// `--memory`, at which a search ends with a verdict.
const MEMORY_GIB_MAX: u64 = 6;

/// Starts the workers of a server.
pub(super) struct Workers {
    /// The command of a worker, and the worker for the next call. That one is started ahead,
    /// because an interpreter takes a while to start.
    next: Mutex<(Command, Worker)>,
}

/// A process that is killed when it is dropped.
struct Worker(Child);

impl Drop for Worker {
    fn drop(&mut self) {
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

impl Workers {
    /// Starts the first worker. Inside Python, the running executable is the interpreter, so the
    /// workers are started by the command of the package.
    pub(super) fn new(is_in_python: bool) -> Result<Self, Failure> {
        let failed = |error| Failure::file(format!("quorate cannot start itself: {error}"));
        let mut command = match is_in_python {
            true => PYTHON.command()?,
            false => Command::new(std::env::current_exe().map_err(failed)?),
        };
        command.args(["lab", "--call"]).stdin(Stdio::piped()).stdout(Stdio::piped());
        let first = Worker(command.spawn().map_err(failed)?);
        Ok(Self { next: Mutex::new((command, first)) })
    }

    /// Writes the lines that answer a call to `page`. The work ends as soon as a write fails.
    pub(super) fn answer(&self, call: &[u8], page: &mut impl Write) -> io::Result<()> {
        self.relay(call, page).or_else(|error| {
            let error =
                format!("the program has failed: {error}; see the terminal of `quorate lab`");
            page.write_all(format!("\n{}\n", json!({"reply": {"error": error}})).as_bytes())
        })
    }

    fn relay(&self, call: &[u8], page: &mut impl Write) -> io::Result<()> {
        let Worker(process) = &mut self.take()?;
        process.stdin.take().expect("the input is piped").write_all(call)?;
        io::copy(process.stdout.as_mut().expect("the output is piped"), page)?;
        let status = process.wait()?;
        if status.success() { Ok(()) } else { Err(io::Error::other(status.to_string())) }
    }

    fn take(&self) -> io::Result<Worker> {
        let (command, waiting) = &mut *self.next.lock().unwrap_or_else(PoisonError::into_inner);
        Ok(std::mem::replace(waiting, Worker(command.spawn()?)))
    }
}

/// Does the work of a worker: answers the call on standard input.
pub(super) fn answer_call(catalogue: &Catalogue) -> Result<u8, Failure> {
    quorate_course::lab::prepare();
    let call = io::read_to_string(io::stdin())
        .map_err(|error| Failure::usage(format!("the call cannot be read: {error}")))?;
    quorate::set_progress_handler(|progress| {
        send(json!({"progress": progress.to_string()}));
        ControlFlow::Continue(())
    });
    std::thread::spawn(|| {
        let limit = Budget { memory: Some(Bytes(MEMORY_GIB_MAX << 30)), ..Budget::default() };
        let resources = Resources::start(&limit);
        while !resources.is_memory_full() {
            std::thread::sleep(HEARTBEAT);
            send("");
        }
        let error = format!("this takes more than {MEMORY_GIB_MAX} GiB: use the command line");
        reply(&json!({"error": error}))
    });
    reply(&quorate_course::lab::call(catalogue, &call))
}

fn reply(reply: &Json) -> ! {
    // The lock is held to the end, so that no other line follows the reply.
    let _output = io::stdout().lock();
    send(json!({"reply": reply}));
    std::process::exit(exit::AS_EXPECTED.into())
}

/// Writes one line, or ends the worker if nobody reads it any more.
fn send(line: impl std::fmt::Display) {
    if io::stdout().write_all(format!("{line}\n").as_bytes()).is_err() {
        std::process::exit(exit::INTERRUPTED.into());
    }
}
