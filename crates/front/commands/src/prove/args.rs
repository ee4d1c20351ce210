//! The options of the `prove` command, which decides whether any algorithm solves agreement in a
//! model.

use std::path::PathBuf;
use std::time::Duration;

use clap::{Args, Subcommand, ValueEnum};
use quorate::internal::Resources;
use quorate_terminal::units::{read_bytes, read_time};

use crate::failure::Failure;
use crate::limits;

use quorate_terminal::output::OutputFormat;

/// The options of the `prove` command, which decides whether any algorithm solves agreement in a
/// model.
#[derive(Args, Debug)]
pub(crate) struct ProveArgs {
    /// The solvability question to decide, or `verify` to check a certificate
    #[command(subcommand)]
    pub(crate) theorem: Theorem,
}

#[derive(Subcommand, Debug)]
pub(crate) enum Theorem {
    /// How many rounds does agreement need if processes crash?
    #[command(aliases = ["f+1", "f+1-rounds", "f-plus-one-rounds", "lower-bound"])]
    Rounds(RoundsArgs),
    /// Is agreement possible with Byzantine processes?
    #[command(aliases = ["3f+1", "n>3f", "three-generals", "three-are-too-few"])]
    Traitors(TraitorsArgs),
    /// Can two armies agree to attack if messages are lost?
    #[command(aliases = ["two-generals", "coordinated-attack"])]
    TwoArmies(TwoArmiesArgs),
    /// Is agreement possible if there is no bound on delays?
    #[command(aliases = ["flp", "FLP", "fischer-lynch-paterson", "asynchronous"])]
    Asynchrony(AsynchronyArgs),
    /// Verify a certificate, with a checker that shares no code with the search
    Verify(VerifyArgs),
    #[command(external_subcommand)]
    Unknown(Vec<String>),
}

/// The options of `prove rounds`, which decides whether a number of rounds suffices despite
/// crashes.
#[derive(Args, Debug)]
pub(crate) struct RoundsArgs {
    /// Number of processes [default: f + 2, the fewest that need f + 1 rounds]
    #[arg(short = 'n', value_name = "N")]
    pub(crate) n: Option<u16>,
    /// Largest number of faulty processes
    #[arg(short = 'f', value_name = "F", default_value_t = 1)]
    pub(crate) f: u16,
    /// Number of rounds after which all decide [default: f]
    #[arg(long, value_name = "R")]
    pub(crate) rounds: Option<u16>,
    /// Build the whole indistinguishability graph, even if a part of it decides the question
    #[arg(long)]
    pub(crate) whole: bool,
    #[command(flatten)]
    pub(crate) output: ProofOutputArgs,
}

/// The options of `prove traitors`, which decides whether agreement is solvable with Byzantine
/// processes.
#[derive(Args, Debug)]
pub(crate) struct TraitorsArgs {
    /// Number of processes [default: 3f, the most that fail without signatures]
    #[arg(short = 'n', value_name = "N")]
    pub(crate) n: Option<u16>,
    /// Largest number of faulty processes
    #[arg(short = 'f', value_name = "F", default_value_t = 1)]
    pub(crate) f: u16,
    /// Number of rounds after which all decide [default: f + 1]
    #[arg(long, value_name = "R")]
    pub(crate) rounds: Option<u16>,
    /// Numbers of faults of several kinds, in place of -f: byzantine=1,manifest=2
    ///
    /// A manifest fault is one that every receiver notices, as silence or a failed check.
    #[arg(long, value_name = "KIND=N,...", conflicts_with_all = ["f", "late", "protocol"])]
    pub(crate) faults: Option<String>,
    /// Messages are signed
    #[arg(long)]
    pub(crate) signed: bool,
    /// Messages are signed but may be late: each round, a process may miss those of f others
    #[arg(long, conflicts_with = "whole")]
    pub(crate) late: bool,
    /// Run two copies of this protocol in a ring, and show which requirement it violates
    #[arg(long, value_name = "NAME", conflicts_with_all = ["signed", "late", "whole"])]
    #[arg(conflicts_with_all = ["certificate", "graph"])]
    pub(crate) protocol: Option<String>,
    /// Build the whole indistinguishability graph, even if three executions decide the question
    #[arg(long)]
    pub(crate) whole: bool,
    #[command(flatten)]
    pub(crate) output: ProofOutputArgs,
}

impl TraitorsArgs {
    /// Returns the number of processes, of which `f` lie and `silent` have other faults.
    pub(super) fn n(&self, f: u16, silent: u16) -> u16 {
        self.n.unwrap_or(f.max(1).saturating_mul(3).saturating_add(silent))
    }
}

/// The options of `prove two-armies`, which decides whether coordinated attack is solvable despite
/// lost messages.
#[derive(Args, Debug)]
pub(crate) struct TwoArmiesArgs {
    /// Number of messages; the armies take turns to send
    #[arg(long, value_name = "K", default_value_t = 3)]
    pub(crate) messages: u16,
    /// Number of rounds, in each of which both armies send
    #[arg(long, value_name = "R", conflicts_with = "messages")]
    pub(crate) rounds: Option<u16>,
    /// The possible losses, with --rounds: any, one-a-round, of-p0, or a total number
    ///
    /// Or, for each round, a list drawn from none, p0, p1 and both: none,p0,p1/none,p0/none. The
    /// last list also applies to all later rounds.
    #[arg(long, value_name = "SET", conflicts_with = "messages")]
    pub(crate) loss: Option<String>,
    #[command(flatten)]
    pub(crate) output: ProofOutputArgs,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, ValueEnum)]
pub(crate) enum CommunicationModel {
    /// Messages: each round, a process may miss those of f others
    Messages,
    /// Shared memory: each round, a process takes an immediate snapshot
    ImmediateSnapshot,
    /// Shared memory: each round, a process takes a snapshot
    Snapshot,
}

/// The options of `prove asynchrony`, which decides whether agreement is solvable without a bound
/// on delays.
#[derive(Args, Debug)]
pub(crate) struct AsynchronyArgs {
    /// A protocol: show a run of it that stays undecided
    ///
    /// The same as `quorate check PROTOCOL --undecided`.
    #[arg(conflicts_with_all = ["certificate", "graph", "expect", "order", "by", "rounds"])]
    pub(crate) protocol: Option<String>,
    /// Number of processes [default: f + 2, or the fewest for the protocol]
    #[arg(short = 'n', value_name = "N")]
    pub(crate) n: Option<u16>,
    /// Number of processes that may be late in a round [default: 1, or what the protocol tolerates]
    #[arg(short = 'f', value_name = "F")]
    pub(crate) f: Option<u16>,
    /// How the processes communicate
    #[arg(long, value_enum, default_value_t = CommunicationModel::Messages)]
    pub(crate) by: CommunicationModel,
    /// All must decide the value of p0 (Byzantine generals)
    #[arg(long, conflicts_with = "by")]
    pub(crate) order: bool,
    /// Number of rounds after which all decide
    #[arg(long, value_name = "R", default_value_t = 2)]
    pub(crate) rounds: u16,
    /// With a protocol: the value that each process proposes, in order (0,1,-) [default: all]
    #[arg(long, value_name = "V,V,...", requires = "protocol")]
    pub(crate) inputs: Option<String>,
    /// With a protocol: number of steps that the run stays undecided
    #[arg(long, value_name = "STEPS", requires = "protocol", default_value_t = 30)]
    pub(crate) undecided: u16,
    /// Set a parameter of the protocol; `quorate explain PROTOCOL` lists them
    #[arg(long, value_name = "KEY=VALUE", requires = "protocol")]
    pub(crate) set: Vec<String>,
    #[command(flatten)]
    pub(crate) output: ProofOutputArgs,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, ValueEnum)]
pub(crate) enum ExpectedSolvability {
    /// No algorithm solves the problem
    Impossible,
    /// Some algorithm solves the problem
    Solvable,
}

/// The output options and resource limits of `prove`.
#[derive(Args, Clone, Debug)]
pub(crate) struct ProofOutputArgs {
    /// Write the certificate of the answer to this file
    #[arg(long, value_name = "FILE")]
    pub(crate) certificate: Option<PathBuf>,
    /// Draw the proof of an impossibility, as SVG
    #[arg(long, value_name = "FILE")]
    pub(crate) svg: Option<PathBuf>,
    /// Draw the indistinguishability graph of views, as SVG, if it is small
    #[arg(long, value_name = "FILE")]
    pub(crate) graph: Option<PathBuf>,
    /// Exit with code 0 if this is the answer, else with 1
    #[arg(long, value_enum)]
    pub(crate) expect: Option<ExpectedSolvability>,
    /// Stop after this time: 500ms, 60s, 5m
    #[arg(long, value_name = "TIME", default_value = "60s")]
    pub(crate) budget: String,
    /// Stop when the graph takes this much memory: 500M, 4G
    #[arg(long, value_name = "BYTES", default_value = "4G")]
    pub(crate) memory: String,
    /// Output format
    #[arg(long, value_enum, default_value_t = OutputFormat::Text)]
    pub(crate) format: OutputFormat,
    /// Print only the verdict
    #[arg(short, long, conflicts_with = "verbose")]
    pub(crate) quiet: bool,
    /// Print the whole chain of executions
    #[arg(short, long)]
    pub(crate) verbose: bool,
}

/// The options of `prove verify`, which checks a certificate of solvability or impossibility.
#[derive(Args, Debug)]
pub(crate) struct VerifyArgs {
    /// A certificate that --certificate wrote
    pub(crate) file: PathBuf,
    /// Stop after this time: 500ms, 60s, 5m
    #[arg(long, value_name = "TIME", value_parser = read_time)]
    pub(crate) budget: Option<Duration>,
    /// Stop when the work takes this much memory: 500M, 4G
    #[arg(long, value_name = "BYTES", value_parser = read_bytes)]
    pub(crate) memory: Option<u64>,
    /// Output format
    #[arg(long, value_enum, default_value_t = OutputFormat::Text)]
    pub(crate) format: OutputFormat,
}

impl ProofOutputArgs {
    /// Lets the budget begin to run.
    pub(super) fn start_budget(&self) -> Result<Resources, Failure> {
        Ok(limits::start(Some(read_time(&self.budget)?), Some(read_bytes(&self.memory)?)))
    }
}
