//! The options of `prove`.

use std::path::PathBuf;

use clap::{Args, Subcommand, ValueEnum};

use quorate_cli::output::Format;

use crate::input::question::{List, read_setting};

/// The options of `prove`.
#[derive(Args, Debug)]
pub(crate) struct ProveArgs {
    /// The question
    #[command(subcommand)]
    pub(crate) theorem: Theorem,
}

#[derive(Subcommand, Debug)]
pub(crate) enum Theorem {
    /// The number of rounds that does agreement need if processes crash or omit messages?
    Rounds(RoundsArgs),
    /// Is agreement possible if processes lie?
    Traitors(TraitorsArgs),
    /// Can two armies agree to attack if messages are lost?
    TwoArmies(ArmiesArgs),
    /// Is agreement possible if there is no bound on delays?
    Asynchrony(AsynchronyArgs),
    /// Check a certificate; the check uses no code of the search that made it
    Verify(VerifyArgs),
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, ValueEnum)]
pub(crate) enum FaultWord {
    /// A process stops; its last messages may reach only some of the others
    Crash,
    /// A process does not send some of its messages
    Omission,
    /// A process does not send some of its messages, or does not receive some
    GeneralOmission,
}

/// How large the group is.
#[derive(Args, Clone, Copy, Debug)]
pub(crate) struct SizeArgs {
    /// Number of processes
    #[arg(short = 'n', value_name = "N", default_value_t = 3)]
    pub(crate) n: u16,
    /// Largest number of faulty processes
    #[arg(short = 'f', value_name = "F", default_value_t = 1)]
    pub(crate) f: u16,
}

/// The options of `prove rounds`.
#[derive(Args, Debug)]
pub(crate) struct RoundsArgs {
    #[command(flatten)]
    pub(crate) size: SizeArgs,
    /// Number of rounds after which all decide [default: f, or f/k]
    #[arg(long, value_name = "R")]
    pub(crate) rounds: Option<u16>,
    /// The kind of faults
    #[arg(long, value_enum, default_value_t = FaultWord::Crash)]
    pub(crate) faults: FaultWord,
    /// Require that faulty processes agree too, if they decide
    #[arg(long)]
    pub(crate) uniform: bool,
    /// Allow up to k different decisions, with k + 1 values
    #[arg(short, long, value_name = "K", default_value_t = 1)]
    pub(crate) k: u16,
    /// Rounds in which correct processes decide if 0, 1, ... f processes fail: 2,2,3
    ///
    /// One number D means round f' + D if f' processes fail, but never a later one than --rounds
    /// (f + 1 without it).
    #[arg(long, value_name = "ROUNDS", conflicts_with_all = ["k", "whole"])]
    pub(crate) early: Option<String>,
    /// Build the whole graph, also where a part of it gives the answer
    #[arg(long)]
    pub(crate) whole: bool,
    #[command(flatten)]
    pub(crate) output: ProofArgs,
}

/// The options of `prove traitors`.
#[derive(Args, Debug)]
pub(crate) struct TraitorsArgs {
    #[command(flatten)]
    pub(crate) size: SizeArgs,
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
    /// Build two copies of this protocol into a ring, and show where it breaks
    #[arg(long, value_name = "NAME", conflicts_with_all = ["signed", "late", "whole"])]
    pub(crate) protocol: Option<String>,
    /// Build the whole graph, also where three executions give the answer
    #[arg(long)]
    pub(crate) whole: bool,
    #[command(flatten)]
    pub(crate) output: ProofArgs,
}

/// The options of `prove two-armies`.
#[derive(Args, Debug)]
pub(crate) struct ArmiesArgs {
    /// Number of messages; the armies send in turn
    #[arg(long, value_name = "K", default_value_t = 3)]
    pub(crate) messages: u16,
    /// Both armies send in each of this number of rounds
    #[arg(long, value_name = "R", conflicts_with = "messages")]
    pub(crate) rounds: Option<u16>,
    /// The messages that may be lost, with --rounds: any, one-a-round, of-p0, or a number in all
    ///
    /// Or a list for each round, of none, p0, p1 and both: none,p0,p1/none,p0/none. The last list
    /// is also that of all later rounds.
    #[arg(long, value_name = "SET", conflicts_with = "messages")]
    pub(crate) loss: Option<String>,
    #[command(flatten)]
    pub(crate) output: ProofArgs,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, ValueEnum)]
pub(crate) enum MemoryWord {
    /// Messages: each round, a process may miss those of f others
    Messages,
    /// Shared memory: each round, a process takes an immediate snapshot
    ImmediateSnapshot,
    /// Shared memory: each round, a process takes a snapshot
    Snapshot,
}

/// The options of `prove asynchrony`.
#[derive(Args, Debug)]
pub(crate) struct AsynchronyArgs {
    /// A protocol: show a run of it that stays undecided
    ///
    /// The same as `quorate check PROTOCOL --undecided`.
    pub(crate) protocol: Option<String>,
    /// Number of processes [default: 3, or the smallest group that the protocol tolerates]
    #[arg(short = 'n', value_name = "N")]
    pub(crate) n: Option<u16>,
    /// Number of processes that may be late in a round [default: 1, or what the protocol tolerates]
    #[arg(short = 'f', value_name = "F")]
    pub(crate) f: Option<u16>,
    /// How the processes communicate
    #[arg(long, value_enum, default_value_t = MemoryWord::Messages)]
    pub(crate) by: MemoryWord,
    /// All must decide the order of p0 (Byzantine generals)
    #[arg(long, conflicts_with_all = ["k", "by"])]
    pub(crate) order: bool,
    /// Number of rounds after which all decide
    #[arg(long, value_name = "R", default_value_t = 2)]
    pub(crate) rounds: u16,
    /// Allow up to k different decisions, with k + 1 values
    #[arg(short, long, value_name = "K", default_value_t = 1)]
    pub(crate) k: u16,
    /// With a protocol: the value that each process proposes, in order (0,1,-) [default: all]
    #[arg(long, value_name = "V,V,...", requires = "protocol")]
    pub(crate) inputs: Option<List>,
    /// With a protocol: number of steps that the run stays undecided [default: 30]
    #[arg(
        long, value_name = "STEPS", requires = "protocol",
        value_parser = clap::value_parser!(u32).range(1..=2_000),
    )]
    pub(crate) undecided: Option<u32>,
    /// Set a parameter of the protocol; `quorate explain PROTOCOL` lists them
    #[arg(long, value_name = "KEY=VALUE", value_parser = read_setting, requires = "protocol")]
    pub(crate) set: Vec<(String, String)>,
    #[command(flatten)]
    pub(crate) output: ProofArgs,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, ValueEnum)]
pub(crate) enum AnswerWord {
    /// No algorithm agrees
    Impossible,
    /// An algorithm agrees
    Solvable,
}

/// Where a proof goes, and how far it may go.
#[derive(Args, Clone, Debug)]
pub(crate) struct ProofArgs {
    /// Write the certificate of the answer to this file
    #[arg(long, value_name = "FILE")]
    pub(crate) certificate: Option<PathBuf>,
    /// Draw the proof of an impossibility, as SVG
    #[arg(long, value_name = "FILE")]
    pub(crate) svg: Option<PathBuf>,
    /// Draw the graph of views, as SVG, if it is small
    #[arg(long, value_name = "FILE")]
    pub(crate) graph: Option<PathBuf>,
    /// Exit with code 0 if this is the answer, else with 1
    #[arg(long, value_enum)]
    pub(crate) expect: Option<AnswerWord>,
    /// Stop after this time: 500ms, 60s, 5m
    #[arg(long, value_name = "TIME", default_value = "60s")]
    pub(crate) budget: String,
    /// Stop when the graph takes this much memory: 500M, 4G
    #[arg(long, value_name = "BYTES", default_value = "4G")]
    pub(crate) memory: String,
    /// Form of the result
    #[arg(long, value_enum, default_value_t = Format::Text)]
    pub(crate) format: Format,
    /// Print only the verdict
    #[arg(short, long, conflicts_with = "verbose")]
    pub(crate) quiet: bool,
    /// Print the whole chain of executions
    #[arg(short, long)]
    pub(crate) verbose: bool,
}

/// The options of `prove verify`.
#[derive(Args, Debug)]
pub(crate) struct VerifyArgs {
    /// A certificate that --certificate wrote
    pub(crate) file: PathBuf,
    /// Form of the result
    #[arg(long, value_enum, default_value_t = Format::Text)]
    pub(crate) format: Format,
}
