//! The options of `drive`.

use std::path::PathBuf;

use clap::Args;
use clap::builder::{PossibleValuesParser, TypedValueParser};
use quorate_history::Promise;
use quorate_maelstrom::Workload;

use crate::judge::args::one_of;
use quorate_cli::output::{Format, OutputArgs};

fn workloads() -> impl TypedValueParser<Value = Workload> {
    PossibleValuesParser::new(Workload::ALL.map(|(name, _)| name)).try_map(|said| {
        let known = Workload::ALL.into_iter().find(|(name, _)| *name == said);
        known.map(|(_, workload)| workload).ok_or("there is no such workload")
    })
}

/// The options of `drive`.
#[derive(Args, Debug)]
pub(crate) struct DriveArgs {
    /// The command that starts a node, after `--`
    #[arg(required = true, last = true, value_name = "COMMAND")]
    pub(crate) command: Vec<String>,
    /// Requests of the clients
    #[arg(short, long, value_name = "NAME", value_parser = workloads())]
    pub(crate) workload: Workload,
    /// Number of nodes
    #[arg(short, long, value_name = "N", default_value_t = 5,
        value_parser = clap::value_parser!(u16).range(1..=64))]
    pub(crate) nodes: u16,
    /// Number of clients of each node; with more than one, requests overlap inside a node
    #[arg(long, value_name = "N", default_value_t = 2,
        value_parser = clap::value_parser!(u16).range(1..=64))]
    pub(crate) clients: u16,
    /// Number of requests
    #[arg(long, value_name = "N", default_value_t = 200,
        value_parser = clap::value_parser!(u32).range(1..=1_000_000))]
    pub(crate) requests: u32,
    /// Time over which requests and faults are spread [default: 2ms a request]
    ///
    /// It is waited for only while a node has a timer. For nodes that elect a leader, take many
    /// election timeouts.
    #[arg(long, value_name = "TIME")]
    pub(crate) time: Option<String>,
    /// Number of runs, each with the next seed; the first that fails is shown
    #[arg(long, value_name = "N", default_value_t = 1,
        value_parser = clap::value_parser!(u32).range(1..))]
    pub(crate) runs: u32,
    /// The consistency level that a store promises
    #[arg(long, value_name = "LEVEL", default_value = "linearizable",
        value_parser = one_of(&Promise::ALL, Promise::word, Promise::about))]
    pub(crate) consistency: Promise,
    /// Messages between nodes that are lost, in per cent
    #[arg(long, value_name = "PERCENT", default_value_t = 0,
        value_parser = clap::value_parser!(u8).range(0..=100))]
    pub(crate) loss: u8,
    /// Messages between nodes that arrive twice, in per cent
    #[arg(long, value_name = "PERCENT", default_value_t = 0,
        value_parser = clap::value_parser!(u8).range(0..=100))]
    pub(crate) duplicates: u8,
    /// Number of times that the network is cut in two parts
    #[arg(long, value_name = "N", default_value_t = 0,
        value_parser = clap::value_parser!(u16).range(0..=1000))]
    pub(crate) partitions: u16,
    /// Number of times that a node crashes, and keeps its files
    ///
    /// Each node has a working directory of its own, which is new in each run.
    #[arg(long, value_name = "N", default_value_t = 0,
        value_parser = clap::value_parser!(u16).range(0..=1000))]
    pub(crate) crashes: u16,
    /// Number of times that a node crashes, and loses its files
    #[arg(long, value_name = "N", default_value_t = 0,
        value_parser = clap::value_parser!(u16).range(0..=1000))]
    pub(crate) wipes: u16,
    /// Number of times that a node stops for a while
    #[arg(long, value_name = "N", default_value_t = 0,
        value_parser = clap::value_parser!(u16).range(0..=1000))]
    pub(crate) pauses: u16,
    /// Seed of the requests, the delays and the faults
    #[arg(long, value_name = "SEED", default_value_t = 1)]
    pub(crate) seed: u64,
    /// Longest time to look for a simpler run that fails
    #[arg(long, value_name = "TIME", default_value = "6s")]
    pub(crate) budget: String,
    /// Existing folder for what nodes print to standard error
    #[arg(long, value_name = "FOLDER")]
    pub(crate) log: Option<PathBuf>,
    /// Write what the clients saw, for `quorate judge`
    #[arg(long, value_name = "FILE")]
    pub(crate) history: Option<PathBuf>,
    /// Save the run: `quorate replay FILE` makes it again
    #[arg(long, value_name = "FILE")]
    pub(crate) trace: Option<PathBuf>,
    /// Draw the run, as SVG: if it fails, the simplest one that does
    #[arg(long, value_name = "FILE")]
    pub(crate) svg: Option<PathBuf>,
    /// Write a web page that steps through the run
    #[arg(long, value_name = "FILE")]
    pub(crate) html: Option<PathBuf>,
    /// Form of the result
    #[arg(long, value_enum, default_value_t = Format::Text)]
    pub(crate) format: Format,
    /// Print only the verdict
    #[arg(short, long)]
    pub(crate) quiet: bool,
}

/// The options of `replay`.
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
