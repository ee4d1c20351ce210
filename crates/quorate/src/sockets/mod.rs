//! The `up` command for single-decision protocols: runs them as real processes, with sockets and
//! disks.

#[cfg(feature = "sockets")]
mod launch_cluster;
#[cfg(feature = "sockets")]
pub(crate) mod node;
#[cfg(feature = "sockets")]
mod verdict;

use std::path::PathBuf;

use clap::Args;
use quorate_catalogue::Catalogue;
use quorate_cli::command_error::CommandError;
use quorate_cli::output::OutputArgs;

use crate::input::option_parsers::find_protocol;
use crate::input::shell_completion::ShellCompletionParser;

/// The options of the `up` command, which runs a protocol as real processes on this machine.
#[derive(Args, Debug)]
pub(crate) struct UpArgs {
    /// The protocol
    #[arg(value_parser = ShellCompletionParser::protocol())]
    protocol: String,
    /// Number of processes
    #[arg(short = 'n', long, value_name = "N", default_value_t = 3)]
    nodes: u16,
    /// Largest number of faulty processes [default: as many as the protocol tolerates]
    #[arg(short, value_name = "F")]
    f: Option<u16>,
    /// Keep the logs and traces of the processes in this folder
    #[arg(long, value_name = "DIR")]
    keep: Option<PathBuf>,
    /// Set a parameter of the protocol; `quorate explain PROTOCOL` lists them
    #[arg(long, value_name = "KEY=VALUE")]
    set: Vec<String>,
    /// The value that each process proposes, in order: 0,1,1,0
    #[arg(long, value_name = "V,V,...", allow_hyphen_values = true)]
    inputs: Option<String>,
    /// Make a process Byzantine: p3=silent|random|equivocate|flip
    #[arg(long, value_name = "P[=STRATEGY]")]
    traitor: Vec<String>,
    /// The commander, the first king or the first leader [default: p0]
    #[arg(long, value_name = "P")]
    commander: Option<String>,
    /// Longest delay of a message, which is also the length of a round
    #[arg(long, value_name = "TIME", default_value = "50ms")]
    delay: String,
    #[command(flatten)]
    output: OutputArgs,
}

/// Runs a cluster until it has decided, and returns the exit code of the verdict.
pub(crate) fn up(catalogue: &Catalogue, args: &UpArgs) -> Result<u8, CommandError> {
    find_protocol(catalogue, &args.protocol, false)?;
    if !(1..=64).contains(&args.nodes) {
        return Err(CommandError::usage("a group has between 1 and 64 processes: --nodes 3"));
    }
    #[cfg(feature = "sockets")]
    return launch_cluster::run(catalogue, args);
    #[cfg(not(feature = "sockets"))]
    Err(crate::subcommand_dispatch::missing_feature(&format!("`up {}`", args.protocol), "sockets"))
}
