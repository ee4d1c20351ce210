//! The processes of a group on this machine: their ports, their start and end, and their logs.

use std::collections::BTreeMap;
use std::fs;
use std::fs::File;
use std::net::TcpListener;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, ExitStatus, Stdio};

use rustix::process::{Pid, Signal, kill_process};

use tracing_subscriber::filter::{LevelFilter, Targets};
use tracing_subscriber::prelude::*;

use crate::failure::{Failure, exit};

/// A child process that runs the same program as this one.
#[derive(Debug)]
pub struct Running {
    /// Its name in the group: p0, p1, ...
    pub name: String,
    /// The file with its settings.
    pub config: PathBuf,
    child: Option<Child>,
}

impl Running {
    /// A process that is not started yet.
    pub fn new(name: String, config: PathBuf) -> Self {
        Self { name, config, child: None }
    }

    /// Starts it as `PROGRAM VERB --config FILE`. It prints to `NAME.log` in the folder.
    ///
    /// # Errors
    /// If the log cannot be opened, or the program cannot be started.
    pub fn start(&mut self, verb: &str, folder: &Path) -> Result<(), Failure> {
        let log = File::options()
            .create(true)
            .append(true)
            .open(folder.join(format!("{}.log", self.name)))
            .map_err(system)?;
        let program = std::env::current_exe().map_err(system)?;
        let mut command = Command::new(program);
        command.arg(verb).arg("--config").arg(&self.config);
        command.stdin(Stdio::null()).stdout(log.try_clone().map_err(system)?).stderr(log);
        self.child = Some(command.spawn().map_err(system)?);
        Ok(())
    }

    /// Its exit status, if it has ended since the last call.
    pub fn ended(&mut self) -> Option<ExitStatus> {
        let status = self.child.as_mut()?.try_wait().ok().flatten()?;
        self.child = None;
        Some(status)
    }

    /// True if it was started, and its end has not been seen.
    pub fn lives(&self) -> bool {
        self.child.is_some()
    }

    /// The last line that it printed.
    pub fn last(&self, folder: &Path) -> String {
        let log = folder.join(format!("{}.log", self.name));
        let text = fs::read_to_string(log).unwrap_or_default();
        text.lines().last().unwrap_or("it said nothing").into()
    }

    /// Sends it SIGTERM.
    pub fn tell_to_end(&self) {
        if let Some(pid) = i32::try_from(self.pid()).ok().and_then(Pid::from_raw) {
            let _ = kill_process(pid, Signal::TERM);
        }
    }

    /// Kills it, if it has not ended.
    pub fn stop(&mut self) {
        if let Some(child) = &mut self.child {
            let _ = child.kill().and_then(|()| child.wait());
            self.child = None;
        }
    }

    /// Its process ID, or 0 if it does not run.
    pub fn pid(&self) -> u32 {
        self.child.as_ref().map_or(0, Child::id)
    }
}

/// A random number, to identify a new group or log.
///
/// # Errors
/// If the system has no source of randomness.
pub fn fresh() -> Result<u64, Failure> {
    getrandom::u64().map_err(|error| Failure::internal(error.to_string()))
}

/// The step between the ports of one process and those of the next, where they are chosen.
const PORTS: u16 = 10;

/// Where a process listens, each as HOST:PORT.
#[derive(Debug)]
pub struct Addresses {
    /// For the other processes.
    pub peers: String,
    /// For clients.
    pub clients: String,
}

/// The addresses of `n` processes on this machine. With a port, clients reach p0 there, p1 ten
/// higher and so on, and the processes reach each other at the port after it; without, all are free
/// ports. They are held until all are found, so that no two are the same.
///
/// # Errors
/// If a port is in use or too high.
pub fn addresses(n: u16, port: Option<u16>) -> Result<Vec<Addresses>, Failure> {
    let listen = |port: u16| {
        TcpListener::bind(("127.0.0.1", port)).map_err(|error| {
            let other = "choose another --port, or leave it out for free ports";
            Failure::usage(format!("port {port} cannot be used: {error}; {other}"))
        })
    };
    let chosen = |number: u16, offset: u16| match port {
        None => Ok(0),
        Some(port) => {
            let port = number.checked_mul(PORTS).and_then(|step| port.checked_add(step + offset));
            port.ok_or_else(|| Failure::usage(format!("--port is too high for {n} processes")))
        }
    };
    let pair = |at| Ok((listen(chosen(at, 1)?)?, listen(chosen(at, 0)?)?));
    let held = (0..n).map(pair).collect::<Result<Vec<_>, Failure>>()?;
    let text = |one: &TcpListener| one.local_addr().map(|at| at.to_string()).map_err(system);
    held.iter()
        .map(|(peers, clients)| Ok(Addresses { peers: text(peers)?, clients: text(clients)? }))
        .collect()
}

/// Parameters as they are written: KEY=VALUE.
///
/// # Errors
/// If one has no `=`.
pub fn split(set: &[String]) -> Result<BTreeMap<String, String>, Failure> {
    let pair = |one: &String| {
        let (key, value) = one.split_once('=').ok_or_else(|| {
            Failure::usage(format!("--set {one:?} is not KEY=VALUE, as in --set snapshot=1000"))
        })?;
        Ok((key.to_string(), value.to_string()))
    };
    set.iter().map(pair).collect()
}

/// The failure of a folder or a process.
pub fn system(error: std::io::Error) -> Failure {
    Failure { code: exit::NOT_AS_EXPECTED, text: error.to_string() }
}

/// The number of threads that serve the sockets, unless TOKIO_WORKER_THREADS says it: half of the
/// cores. The owners of nodes and the kernel have work for the others, and threads that wait for
/// each other's cores cost more than they do.
fn threads() -> usize {
    let said = std::env::var("TOKIO_WORKER_THREADS").ok().and_then(|many| many.parse().ok());
    let half = || std::thread::available_parallelism().map_or(1, |cores| cores.get() / 2);
    said.unwrap_or_else(half).max(1)
}

/// A runtime for the sockets.
///
/// # Errors
/// If no thread can be started.
pub fn sockets() -> Result<tokio::runtime::Runtime, Failure> {
    let made =
        tokio::runtime::Builder::new_multi_thread().worker_threads(threads()).enable_all().build();
    made.map_err(|error| Failure::internal(format!("no thread can be started: {error}")))
}

/// Logs to standard error, at the levels that `QUORATE_LOG` names; by default at `info`.
pub fn log() {
    let asked = std::env::var("QUORATE_LOG").ok().and_then(|text| text.parse().ok());
    let filter = asked.unwrap_or_else(|| Targets::new().with_default(LevelFilter::INFO));
    let to = tracing_subscriber::fmt::layer().with_writer(std::io::stderr);
    let _ = tracing_subscriber::registry().with(to.with_filter(filter)).try_init();
}
