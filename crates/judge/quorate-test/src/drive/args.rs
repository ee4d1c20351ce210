//! The command-line options of `drive`, which runs Maelstrom nodes on a simulated faulty network,
//! and of `replay`.

use std::path::PathBuf;

use clap::Args;
use clap::builder::{PossibleValue, PossibleValuesParser, TypedValueParser};
use quorate_history::ConsistencyModel;
use quorate_maelstrom::Workload;

use quorate_terminal::output::{OutputArgs, OutputFormat};

fn workloads() -> impl TypedValueParser<Value = Workload> {
    PossibleValuesParser::new(Workload::ALL.map(|(name, _)| name)).try_map(|given| {
        let known = Workload::ALL.into_iter().find(|(name, _)| *name == given);
        known.map(|(_, workload)| workload).ok_or("there is no such workload")
    })
}

/// The command-line options of `drive`, which runs Maelstrom nodes on a simulated faulty network.
#[derive(Args, Debug)]
pub(crate) struct DriveArgs {
    /// The command that starts a node, after `--`
    #[arg(required = true, last = true, value_name = "COMMAND")]
    pub(crate) command: Vec<String>,
    /// Maelstrom workload that the clients run
    #[arg(short, long, value_name = "NAME", value_parser = workloads())]
    pub(crate) workload: Workload,
    /// Number of nodes in the cluster
    #[arg(short, long, value_name = "N", default_value_t = 5,
        value_parser = clap::value_parser!(u16).range(1..=64))]
    pub(crate) nodes: u16,
    /// Number of clients of each node; with more than one, requests overlap inside a node
    #[arg(long, value_name = "N", default_value_t = 2,
        value_parser = clap::value_parser!(u16).range(1..=64))]
    pub(crate) clients: u16,
    /// Total number of client requests in a run
    #[arg(long, value_name = "N", default_value_t = 200,
        value_parser = clap::value_parser!(u32).range(1..=1_000_000))]
    pub(crate) requests: u32,
    /// Time over which requests and faults are spread [default: 2ms per request]
    ///
    /// This time really passes only while a node has a timer. For nodes that elect a leader, choose
    /// many election timeouts.
    #[arg(long, value_name = "TIME")]
    pub(crate) time: Option<String>,
    /// Number of runs, each with the next seed; the first that fails is shown
    #[arg(long, value_name = "N", default_value_t = 1,
        value_parser = clap::value_parser!(u32).range(1..))]
    pub(crate) runs: u32,
    /// Isolation level to check, for workloads with transactions [default: linearizable]
    #[arg(long, value_name = "LEVEL",
        value_parser = one_of(
            &ConsistencyModel::ALL, ConsistencyModel::as_str, ConsistencyModel::description,
        ))]
    pub(crate) consistency: Option<ConsistencyModel>,
    /// Percentage of messages between nodes that are lost
    #[arg(long, value_name = "PERCENT", default_value_t = 0,
        value_parser = clap::value_parser!(u8).range(0..=100))]
    pub(crate) loss: u8,
    /// Percentage of messages between nodes that are delivered twice
    #[arg(long, value_name = "PERCENT", default_value_t = 0,
        value_parser = clap::value_parser!(u8).range(0..=100))]
    pub(crate) duplicates: u8,
    /// Number of network partitions, each into two parts
    #[arg(long, value_name = "N", default_value_t = 0,
        value_parser = clap::value_parser!(u16).range(0..=1000))]
    pub(crate) partitions: u16,
    /// Number of node crashes that preserve the node's files
    ///
    /// Each node has a working directory of its own, which is new in each run.
    #[arg(long, value_name = "N", default_value_t = 0,
        value_parser = clap::value_parser!(u16).range(0..=1000))]
    pub(crate) crashes: u16,
    /// Number of node crashes that erase the node's files
    #[arg(long, value_name = "N", default_value_t = 0,
        value_parser = clap::value_parser!(u16).range(0..=1000))]
    pub(crate) wipes: u16,
    /// Number of times that a node is paused
    #[arg(long, value_name = "N", default_value_t = 0,
        value_parser = clap::value_parser!(u16).range(0..=1000))]
    pub(crate) pauses: u16,
    /// Seed of the requests, the delays and the faults
    #[arg(long, value_name = "SEED", default_value_t = 1)]
    pub(crate) seed: u64,
    /// Time limit for shrinking a failing run
    #[arg(long, value_name = "TIME", default_value = "6s")]
    pub(crate) budget: String,
    /// Existing folder for what nodes print to standard error
    #[arg(long, value_name = "FOLDER")]
    pub(crate) log: Option<PathBuf>,
    /// Write the history of client operations, for `quorate judge`
    #[arg(long, value_name = "FILE")]
    pub(crate) history: Option<PathBuf>,
    /// Save the run for `quorate replay FILE`
    #[arg(long, value_name = "FILE")]
    pub(crate) trace: Option<PathBuf>,
    /// Draw the run as SVG; a failing run is shrunk first
    #[arg(long, value_name = "FILE")]
    pub(crate) svg: Option<PathBuf>,
    /// Write a web page that steps through the run
    #[arg(long, value_name = "FILE")]
    pub(crate) html: Option<PathBuf>,
    /// Output format of the report: text or JSON
    #[arg(long, value_enum, default_value_t = OutputFormat::Text)]
    pub(crate) format: OutputFormat,
    /// Print only the verdict
    #[arg(short, long)]
    pub(crate) quiet: bool,
}

/// The command-line options of `replay`, which repeats a saved run of Maelstrom nodes.
#[derive(Args, Debug)]
pub(crate) struct ReplayArgs {
    /// A file that `drive --trace` wrote
    pub(crate) file: PathBuf,
    /// The command that starts a node [default: the saved one]
    #[arg(last = true, value_name = "COMMAND")]
    pub(crate) command: Vec<String>,
    #[command(flatten)]
    pub(crate) output: OutputArgs,
}

/// Returns a command-line parser that accepts the name of any element of `all`.
fn one_of<T: Copy + Send + Sync + 'static>(
    all: &'static [T],
    name: fn(T) -> &'static str,
    description: fn(T) -> &'static str,
) -> impl TypedValueParser<Value = T> {
    let possible = all.iter().map(move |one| {
        let value = PossibleValue::new(name(*one));
        if description(*one).is_empty() { value } else { value.help(description(*one)) }
    });
    PossibleValuesParser::new(possible.collect::<Vec<_>>()).try_map(move |given| {
        all.iter().copied().find(|one| name(*one) == given).ok_or("unknown value")
    })
}
