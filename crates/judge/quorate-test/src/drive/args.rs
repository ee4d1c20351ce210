//! The command-line options of `drive`, which runs Maelstrom nodes on a simulated faulty network,
//! and of `replay`.

use std::ffi::OsStr;
use std::path::PathBuf;

use clap::builder::{PossibleValue, PossibleValuesParser, TypedValueParser};
use clap::error::ErrorKind;
use clap::{Arg, Args, Command};
use quorate_history::ConsistencyModel;
use quorate_maelstrom::Workload;

use quorate_terminal::output::{OutputArgs, OutputFormat};

use crate::levels;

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
    /// Time between the last fault and the final reads [default: 10s]
    ///
    /// It really passes only while a node has a timer.
    #[arg(long, value_name = "TIME")]
    pub(crate) recovery: Option<String>,
    /// Number of runs, each with the next seed; the first that fails is shown
    #[arg(long, value_name = "N", default_value_t = 1,
        value_parser = clap::value_parser!(u32).range(1..))]
    pub(crate) runs: u32,
    /// Isolation level to check, for workloads with transactions [default: linearizable]
    #[arg(long, value_name = "LEVEL", value_parser = LevelParser)]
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
    /// Each node has its own copy of the current folder, which is new in each run.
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
    /// Time limit of the command [default: none, and 6s to shrink]
    ///
    /// What the runs leave of it is spent on shrinking a run that fails. With 0s, the runs have no
    /// limit, and nothing is shrunk.
    #[arg(long, value_name = "TIME")]
    pub(crate) budget: Option<String>,
    /// Memory limit of the command, without the nodes [default: 2G]
    #[arg(long, value_name = "SIZE")]
    pub(crate) memory: Option<String>,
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
    /// Time limit of the command [default: none]
    #[arg(long, value_name = "TIME")]
    pub(crate) budget: Option<String>,
    /// Memory limit of the command, without the nodes [default: 2G]
    #[arg(long, value_name = "SIZE")]
    pub(crate) memory: Option<String>,
    #[command(flatten)]
    pub(crate) output: OutputArgs,
}

/// Parses a consistency model, and lists all of them in the help.
#[derive(Clone)]
struct LevelParser;

impl TypedValueParser for LevelParser {
    type Value = ConsistencyModel;

    fn parse_ref(
        &self,
        command: &Command,
        arg: Option<&Arg>,
        given: &OsStr,
    ) -> Result<ConsistencyModel, clap::Error> {
        let name = levels::spelled(&given.to_string_lossy())
            .map_err(|why| clap::Error::raw(ErrorKind::InvalidValue, format!("{why}\n")))?;
        let names = PossibleValuesParser::new(ConsistencyModel::ALL.map(ConsistencyModel::as_str));
        let parser = names.try_map(|name| ConsistencyModel::named(&name).ok_or("unknown level"));
        parser.parse_ref(command, arg, name.as_ref())
    }

    fn possible_values(&self) -> Option<Box<dyn Iterator<Item = PossibleValue> + '_>> {
        let value =
            |model: ConsistencyModel| PossibleValue::new(model.as_str()).help(model.description());
        Some(Box::new(ConsistencyModel::ALL.into_iter().map(value)))
    }
}
