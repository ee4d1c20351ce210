//! Groups of real processes.

mod address;
mod agree;
mod args;
#[cfg(feature = "lab")]
pub(crate) mod attach;
mod backup;
mod certs;
mod files;
mod join;
mod plain;
mod running;
mod serve;
pub(crate) mod status;
mod up;

use clap::Subcommand;
use quorate_edge::Catalogue;
use quorate_server::Failure as Broken;

use self::args::UpArgs;
use self::backup::{BackupArgs, RestoreArgs};
use self::certs::CertsArgs;
use self::join::JoinArgs;
use self::serve::ServeArgs;
use self::status::StatusArgs;
use crate::failure::Failure;

/// The commands for groups of real processes.
#[derive(Subcommand, Debug)]
pub(crate) enum Command {
    /// Start a group of real processes on this machine
    Up(Box<UpArgs>),
    /// Run one process of a real group
    Serve(ServeArgs),
    /// Show the state of the processes of a real group
    Status(StatusArgs),
    /// Add a process to a group that runs
    Join(JoinArgs),
    /// Save the store of a group to a file, in etcd's format
    Backup(BackupArgs),
    /// Make a new group from such a file
    Restore(RestoreArgs),
    /// Create the certificates with which the processes of a group identify themselves
    Certs(CertsArgs),
}

/// Carries out a command, and returns its exit code.
pub(crate) fn command(catalogue: &Catalogue, command: &Command) -> Result<u8, Failure> {
    match command {
        Command::Up(args) => up::up(catalogue, args),
        Command::Serve(args) => serve::serve(catalogue, args),
        Command::Status(args) => status::status(args),
        Command::Join(args) => join::join(args),
        Command::Backup(args) => backup::backup(args),
        Command::Restore(args) => backup::restore(args),
        Command::Certs(args) => certs::certs(args),
    }
}

/// What ended a process, with the exit code that says whose fault it is.
fn failed(broken: &Broken) -> Failure {
    let text = broken.to_string();
    match broken {
        Broken::Settings(_) => Failure::usage(text),
        Broken::Damage(..) | Broken::NoLog(..) | Broken::Forgot(..) => Failure::file(text),
        _ => Failure { code: 1, text },
    }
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
fn sockets() -> Result<tokio::runtime::Runtime, Failure> {
    let made =
        tokio::runtime::Builder::new_multi_thread().worker_threads(threads()).enable_all().build();
    made.map_err(|error| Failure::internal(format!("no thread can be started: {error}")))
}
