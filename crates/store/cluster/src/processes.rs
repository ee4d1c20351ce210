//! Manages the child processes of a local cluster: ports, start and stop, and logs.

use std::collections::BTreeMap;
use std::fs;
use std::io;
use std::net::{TcpListener, TcpStream};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, ExitStatus, Stdio};

use quorate_terminal::command_error::{CommandError, exit};
use quorate_terminal::output_queue;
use quorate_wal::private_files;
use rustix::process::{Pid, Signal, kill_process};
use tracing_subscriber::filter::{LevelFilter, Targets};
use tracing_subscriber::prelude::*;

use crate::escapes::EscapingWriter;

/// A node of a local cluster: a child process that runs this same executable.
#[derive(Debug)]
pub struct LocalNodeProcess {
    /// The node's name: p0, p1, ...
    pub name: String,
    /// The node's configuration file.
    pub config: PathBuf,
    child: Option<Child>,
}

impl LocalNodeProcess {
    /// Creates a node that has not been started yet.
    pub fn new(name: String, config: PathBuf) -> Self {
        Self { name, config, child: None }
    }

    /// Starts the node as `PROGRAM VERB --config FILE`, appending its output to `NAME.log` in
    /// `folder`.
    ///
    /// # Errors
    /// If the log cannot be opened, or the program cannot be started.
    pub fn start(&mut self, verb: &str, folder: &Path) -> Result<(), CommandError> {
        let log = private_files::writing()
            .append(true)
            .open(folder.join(format!("{}.log", self.name)))
            .map_err(system_error)?;
        let program = std::env::current_exe().map_err(system_error)?;
        let mut command = Command::new(program);
        command.arg(verb).arg("--config").arg(&self.config);
        command.stdin(Stdio::null()).stdout(log.try_clone().map_err(system_error)?).stderr(log);
        self.child = Some(command.spawn().map_err(system_error)?);
        Ok(())
    }

    /// Returns the exit status if the node has exited since the last call.
    pub fn poll_exit(&mut self) -> Option<ExitStatus> {
        let status = self.child.as_mut()?.try_wait().ok().flatten()?;
        self.child = None;
        Some(status)
    }

    /// Returns true if the node's child process was started and its exit has not been observed.
    pub fn is_running(&self) -> bool {
        self.child.is_some()
    }

    /// Returns the last line of the node's log.
    pub fn last_log_line(&self, folder: &Path) -> String {
        let log = folder.join(format!("{}.log", self.name));
        let text = fs::read_to_string(log).unwrap_or_default();
        text.lines().last().unwrap_or("its log is empty").into()
    }

    /// Sends SIGTERM to the node.
    pub fn terminate(&self) {
        if let Some(pid) = i32::try_from(self.pid()).ok().and_then(Pid::from_raw) {
            let _ = kill_process(pid, Signal::TERM);
        }
    }

    /// Kills the node and waits for it, unless it has already exited.
    pub fn kill(&mut self) {
        if let Some(child) = &mut self.child {
            let _ = child.kill().and_then(|()| child.wait());
            self.child = None;
        }
    }

    /// Returns the operating-system process id of the node, or 0 if it is not running.
    pub fn pid(&self) -> u32 {
        self.child.as_ref().map_or(0, Child::id)
    }
}

/// Returns the number of processes of a local cluster, if one machine can run that many.
///
/// # Errors
/// If `nodes` is 0, or more than 64.
pub fn checked_size(nodes: u16) -> Result<u16, CommandError> {
    match nodes {
        1..=64 => Ok(nodes),
        _ => Err(CommandError::usage("a cluster has between 1 and 64 processes: --nodes 3")),
    }
}

/// Returns a random id for a new cluster or log.
///
/// # Errors
/// If the system has no source of randomness.
pub fn random_id() -> Result<u64, CommandError> {
    getrandom::u64().map_err(|error| CommandError::internal(error.to_string()))
}

/// The distance between the ports of consecutive nodes when a base port is given.
const PORT_STRIDE: u16 = 10;

/// The addresses on which a node listens, each as HOST:PORT.
#[derive(Debug)]
pub struct NodeAddresses {
    /// The HOST:PORT address on which the node listens for its peers.
    pub peers: String,
    /// The HOST:PORT address on which the node listens for clients.
    pub clients: String,
}

/// Returns local addresses for `n` nodes. With a base port, node i serves clients at `port + 10 *
/// i` and peers one port higher; otherwise free ports are chosen. They are distinct, and the system
/// gives them to nobody else in the next minute, unless it is asked for them by number.
///
/// # Errors
/// If a port is in use or too high.
pub fn addresses(n: u16, port: Option<u16>) -> Result<Vec<NodeAddresses>, CommandError> {
    let listen = |port: u16| {
        TcpListener::bind(("127.0.0.1", port)).map_err(|error| {
            let other = "choose another --port, or leave it out for free ports";
            CommandError::usage(format!("port {port} cannot be used: {error}; {other}"))
        })
    };
    let chosen = |number: u16, offset: u16| match port {
        None => Ok(0),
        Some(port) => {
            let port =
                number.checked_mul(PORT_STRIDE).and_then(|step| port.checked_add(step + offset));
            port.ok_or_else(|| CommandError::usage(format!("--port is too high for {n} processes")))
        }
    };
    let pair = |at| Ok((listen(chosen(at, 1)?)?, listen(chosen(at, 0)?)?));
    let held = (0..n).map(pair).collect::<Result<Vec<_>, CommandError>>()?;
    let text = |listener: &TcpListener| reserve(listener).map_err(system_error);
    held.iter()
        .map(|(peers, clients)| Ok(NodeAddresses { peers: text(peers)?, clients: text(clients)? }))
        .collect()
}

/// Returns the address of a listener, and leaves a connection to it in the state TIME-WAIT.
///
/// A port that is merely closed may go to any outgoing connection before its node has started.
fn reserve(listener: &TcpListener) -> io::Result<String> {
    let address = listener.local_addr()?;
    let _client = TcpStream::connect(address)?;
    // The side that closes first is the one that waits.
    drop(listener.accept()?);
    Ok(address.to_string())
}

/// Parses `KEY=VALUE` parameters into a map.
///
/// # Errors
/// If one has no `=`.
pub fn parse_settings(set: &[String]) -> Result<BTreeMap<String, String>, CommandError> {
    let pair = |setting: &String| {
        let (key, value) = setting.split_once('=').ok_or_else(|| {
            CommandError::usage(format!(
                "--set {setting:?} is not KEY=VALUE, as in --set snapshot=1000"
            ))
        })?;
        Ok((key.to_string(), value.to_string()))
    };
    set.iter().map(pair).collect()
}

/// Converts an operating-system error into a `CommandError`.
pub fn system_error(error: io::Error) -> CommandError {
    CommandError { code: exit::NOT_AS_EXPECTED, text: error.to_string() }
}

/// Returns the number of network threads: `TOKIO_WORKER_THREADS`, or half the cores. The nodes'
/// event loops and the kernel need the other cores, and oversubscription costs more than it gains.
fn network_threads() -> usize {
    let configured = std::env::var("TOKIO_WORKER_THREADS").ok().and_then(|many| many.parse().ok());
    let half = || std::thread::available_parallelism().map_or(1, |cores| cores.get() / 2);
    configured.unwrap_or_else(half).max(1)
}

/// Builds the multi-threaded Tokio runtime for network I/O.
///
/// # Errors
/// If no thread can be started.
pub fn network_runtime() -> Result<tokio::runtime::Runtime, CommandError> {
    let runtime = tokio::runtime::Builder::new_multi_thread()
        .worker_threads(network_threads())
        .enable_all()
        .build();
    runtime.map_err(|error| CommandError::internal(format!("no thread can be started: {error}")))
}

/// Sets up logging to standard error, filtered by `QUORATE_LOG` (default `info`). A thread that
/// logs never waits for the reader.
pub fn init_logging() {
    output_queue::STDERR.start();
    let configured = std::env::var("QUORATE_LOG").ok().and_then(|text| text.parse().ok());
    let filter = configured.unwrap_or_else(|| Targets::new().with_default(LevelFilter::INFO));
    let to = tracing_subscriber::fmt::layer().with_writer(|| EscapingWriter(&output_queue::STDERR));
    let _ = tracing_subscriber::registry().with(to.with_filter(filter)).try_init();
}

#[cfg(all(test, target_os = "linux"))]
mod tests {
    use super::{TcpListener, addresses};

    /// A member once failed to start, since another program had got its port in the meantime.
    #[test]
    fn chosen_ports_are_kept_for_their_nodes() {
        let chosen = addresses(50, None).expect("ports are free").into_iter();
        let chosen = Vec::from_iter(chosen.flat_map(|it| [it.peers, it.clients]));
        for _ in 0..3_000 {
            let other = TcpListener::bind("127.0.0.1:0").and_then(|it| it.local_addr());
            assert!(!chosen.contains(&other.expect("a port is free").to_string()));
        }
        assert!(chosen.iter().all(|it| TcpListener::bind(it).is_ok()));
    }
}
