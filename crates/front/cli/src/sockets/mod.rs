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
use quorate::{Experiment, Method, Question};
use quorate_catalogue::Catalogue;
use quorate_terminal::file_io::check_outputs;
use quorate_terminal::output::OutputArgs;
use serde_json::json;

use crate::completion::ShellCompletionParser;
use crate::failure::Failure;
use crate::question_args::with_keys;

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
pub(crate) fn up(catalogue: &Catalogue, args: &UpArgs) -> Result<u8, Failure> {
    if !(1..=64).contains(&args.nodes) {
        return Err(Failure::usage("a group has between 1 and 64 processes: --nodes 3"));
    }
    let UpArgs { protocol, nodes, f, set, inputs, traitor, commander, delay, .. } = args;
    let keys = json!({
        "protocol": protocol, "n": nodes, "f": f, "set": set, "inputs": inputs,
        "traitor": traitor, "commander": commander, "delay": delay,
    });
    let question = with_keys(Question::default().method(Method::Run), keys)?;
    let experiment = Experiment::new(catalogue, &question)?;
    check_outputs(&args.output, &[])?;
    #[cfg(feature = "sockets")]
    return launch_cluster::run(&experiment, args);
    #[cfg(not(feature = "sockets"))]
    Err(Failure::usage(format!(
        "`up {}` needs the feature `sockets` of the crate quorate-cli. In Quorate's repository, \
         run: cargo install --path {} --features sockets",
        experiment.descriptor.name,
        quorate_terminal::executables::QUORATE.folder
    )))
}
