//! The command `up` for protocols that decide once: runs them as real processes, with sockets and
//! disks, and judges their run.
//!
//! `quorate-store` uses this crate for the built-in protocols. A program with protocols of its own
//! passes [`run`] to `quorate_commands::Program::with_cluster`, and so does not compile the store.
//!
//! ```
//! assert!(quorate_cluster::processes::checked_size(0).is_err());
//! ```

mod escapes;
mod launch_cluster;
mod node;
mod options;
pub mod processes;
mod verdict;

use std::path::PathBuf;

use clap::{Parser, Subcommand};
use quorate::Catalogue;
use quorate_terminal::command_error::CommandError;

pub use self::launch_cluster::launch;
pub use self::node::serve as serve_node;
pub use self::options::DecisionArgs;

#[derive(Parser, Debug)]
#[command(name = "quorate", version, max_term_width = 100)]
struct Cli {
    #[command(subcommand)]
    command: Command,
}

#[derive(Subcommand, Debug)]
enum Command {
    /// Run a protocol as real processes on this machine, and judge their run
    Up(Box<DecisionArgs>),
    /// Run one of the processes that `up` starts
    #[command(hide = true)]
    Node {
        #[arg(long)]
        config: PathBuf,
    },
}

/// Runs the command line of this process, which begins with `up` or `node`, for a protocol of the
/// catalogue. Returns the exit code.
///
/// # Errors
/// If the command fails. The error has the exit code, and says what to do.
pub fn run(catalogue: &Catalogue) -> Result<u8, CommandError> {
    let result = match Cli::parse().command {
        Command::Up(args) => {
            args.experiment(catalogue).and_then(|experiment| launch(&experiment, &args))
        }
        Command::Node { config } => serve_node(catalogue, &config),
    };
    result.map_err(|failure| failure.0)
}
