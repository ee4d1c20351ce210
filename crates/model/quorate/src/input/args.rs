//! The options of the commands, as clap reads them.
//!
//! The first paragraph of a comment is what `-h` prints; `--help` and the manual print all of it.
//! An option with a default that depends on others says so at its end, in square brackets.

use std::path::PathBuf;

use clap::{Args, ValueEnum};
use quorate_cli::output::{HEADING as OUTPUT, OutputArgs};

pub(crate) use super::files::KeptArgs;
use super::known::Known;

/// The group of options that say what may fail.
const FAULTS: &str = "Faults";
/// The group of options that say how processes communicate.
const NETWORK: &str = "Network";
/// The group of options that say how the answer is found.
const SEARCH: &str = "Search";
/// The verdict that a script expects.
#[derive(Clone, Copy, PartialEq, Eq, Debug, ValueEnum)]
pub(crate) enum Expect {
    /// No requirement is violated
    Holds,
    /// A requirement is violated
    Violated,
    /// A theorem says that it is impossible
    Impossible,
}

/// The options of `run`.
#[derive(Args, Debug)]
pub(crate) struct RunArgs {
    #[command(flatten)]
    pub(crate) experiment: ExperimentArgs,
    /// Print what can come next at this time, with the option that lets each come first: 5ms
    #[arg(long, value_name = "TIME", help_heading = NETWORK)]
    pub(crate) next: Option<String>,
    /// Find the last moment from which the run could still end well
    ///
    /// From there on, nothing more fails in the run that is compared.
    #[arg(long, help_heading = OUTPUT, conflicts_with = "next")]
    pub(crate) point_of_no_return: bool,
    #[command(flatten)]
    pub(crate) output: OutputArgs,
}

/// The options of `check`.
#[derive(Args, Debug)]
pub(crate) struct CheckArgs {
    #[command(flatten)]
    pub(crate) experiment: ExperimentArgs,
    /// Largest number of bits that flip in a run, in states and messages, at any time
    #[arg(long, value_name = "K", help_heading = FAULTS)]
    pub(crate) flips: Option<u16>,
    #[command(flatten)]
    pub(crate) bounds: BoundArgs,
    /// Number of threads [default: one for each core]
    #[arg(long, value_name = "N", help_heading = SEARCH)]
    pub(crate) threads: Option<usize>,
    /// Stop when the visited states take this much memory: 500M, 4G
    #[arg(long, value_name = "BYTES", default_value = "4G", help_heading = SEARCH)]
    pub(crate) memory: String,
    #[command(flatten)]
    pub(crate) kept: KeptArgs,
    #[command(flatten)]
    pub(crate) output: OutputArgs,
}

/// The bounds of a search on a network, which its verdict names, and its method.
#[derive(Args, Clone, Debug, Default)]
#[command(next_help_heading = SEARCH)]
pub(crate) struct BoundArgs {
    /// Largest number of timeouts before the last fault [default: 2]
    #[arg(long, value_name = "K")]
    pub(crate) timers: Option<u8>,
    /// Largest number of crashes [default: f; one more if processes restart]
    #[arg(long, value_name = "K", help_heading = FAULTS)]
    pub(crate) crashes: Option<u8>,
    /// Largest number of restarts [default: 1 if processes restart, else 0]
    #[arg(long, value_name = "K", help_heading = FAULTS)]
    pub(crate) restarts: Option<u8>,
    /// Largest number of messages from Byzantine processes [default: no limit]
    #[arg(long, value_name = "K", help_heading = FAULTS)]
    pub(crate) lies: Option<u16>,
    /// How a Byzantine process lies
    #[arg(long, value_enum, default_value_t = LiarWord::Words, help_heading = FAULTS)]
    pub(crate) liar: LiarWord,
    /// Deliver each message at most once over lossy links [default: any number of times]
    #[arg(long, help_heading = NETWORK)]
    pub(crate) once: bool,
    /// Make the requests of time 0 before any message arrives [default: at any time]
    #[arg(long, help_heading = NETWORK)]
    pub(crate) requests_first: bool,
    /// Search every order of deliveries, also where the order makes no difference
    #[arg(long)]
    pub(crate) no_reduction: bool,
    /// Search also what differs only in the names of processes or values
    #[arg(long)]
    pub(crate) no_symmetry: bool,
    /// On a network, search again without each reduction, and say how many states it saved
    #[arg(long)]
    pub(crate) savings: bool,
    /// Compare states by 128-bit fingerprints [default: 64 bits]
    #[arg(long)]
    pub(crate) wide: bool,
    /// Which infinite runs are fair: the others do not count as violations of termination
    #[arg(long, value_enum, default_value_t = FairnessWord::Weak)]
    pub(crate) fairness: FairnessWord,
    /// After the last fault: how often other timers may fire before a pending one must [default: 2]
    ///
    /// Between 1 and 15.
    #[arg(long, value_name = "K", value_parser = clap::value_parser!(u8).range(1..=15))]
    pub(crate) pace: Option<u8>,
    /// Show a fair run that stays undecided for this many steps
    ///
    /// The run begins in a state from which both decisions can still be reached (a bivalent
    /// state), and each of its steps keeps both within reach. This is the run of the theorem of
    /// Fischer, Lynch and Paterson.
    #[arg(long, value_name = "STEPS", value_parser = clap::value_parser!(u32).range(1..=2_000))]
    pub(crate) undecided: Option<u32>,
    /// Let the adversary choose the results of coins in infinite runs [default: chance does]
    #[arg(long)]
    pub(crate) any_lots: bool,
    /// Compute the probability that all correct processes have decided by round 1, 2, ... R
    ///
    /// Prints the exact minimum and maximum over all schedules and faults.
    #[arg(long, value_name = "R", value_parser = clap::value_parser!(u32).range(1..=64))]
    pub(crate) odds: Option<u32>,
    /// Order in which the states of a network are searched
    #[arg(long, value_enum, default_value_t = SearchWord::Breadth)]
    pub(crate) search: SearchWord,
}

/// The order of a search on a network.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, ValueEnum)]
pub(crate) enum SearchWord {
    /// Shortest runs first: the violation found is a shortest one
    #[default]
    Breadth,
    /// Longest runs first: needs less memory; without --rounds it may never end
    Depth,
    /// Runs first that decide, deliver or learn much in few steps
    Directed,
    /// Random runs from --seed until the time is up: for large groups; proves nothing
    Swarm,
}

/// The way in which a Byzantine process lies.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, ValueEnum)]
pub(crate) enum LiarWord {
    /// It sends any message that a receiver can tell from the others
    #[default]
    Words,
    /// It is two correct copies of the process under one name, each with its own input
    Twins,
}

/// The fairness that infinite runs have.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, ValueEnum)]
pub(crate) enum FairnessWord {
    /// A step that stays possible is taken at some time
    #[default]
    Weak,
    /// A step that is possible again and again is taken at some time
    Strong,
}

/// The options of `sweep`.
#[derive(Args, Debug)]
#[command(next_help_heading = SEARCH)]
pub(crate) struct SweepArgs {
    #[command(flatten)]
    pub(crate) experiment: ExperimentArgs,
    /// Number of runs [default: 10000]
    #[arg(long, value_name = "N")]
    pub(crate) runs: Option<u64>,
    /// Number of threads [default: one for each core]
    #[arg(long, value_name = "N")]
    pub(crate) threads: Option<usize>,
    /// Largest number of bits that flip in a run, in states, messages and stored records
    #[arg(long, value_name = "K", help_heading = FAULTS)]
    pub(crate) flips: Option<u16>,
    /// Count all violations [default: stop at the first]
    #[arg(long)]
    pub(crate) keep_going: bool,
    /// Make every run twice and compare the two step by step
    #[arg(long)]
    pub(crate) audit: bool,
    /// Make only one part of the runs: 3/16 is the third part of sixteen
    #[arg(long, value_name = "K/M")]
    pub(crate) shard: Option<String>,
    /// Save the counts to this file; if it exists, continue from there
    #[arg(long, value_name = "FILE")]
    pub(crate) results: Option<PathBuf>,
    /// Add up the saved counts of several parts; makes no runs
    #[arg(long, value_name = "FILE", num_args = 1.., conflicts_with_all = ["shard", "results"])]
    pub(crate) merge: Vec<PathBuf>,
    /// Show the first failing run as it was [default: show a simplified one]
    #[arg(long, help_heading = OUTPUT)]
    pub(crate) as_drawn: bool,
    /// Write the distributions to this file, as SVG
    #[arg(long, value_name = "FILE", help_heading = OUTPUT)]
    pub(crate) plot: Option<PathBuf>,
    #[command(flatten)]
    pub(crate) output: OutputArgs,
}

/// The options of `replay`.
#[derive(Args, Debug)]
pub(crate) struct ReplayArgs {
    /// A trace that `--trace` wrote
    pub(crate) file: PathBuf,
    #[command(flatten)]
    pub(crate) output: OutputArgs,
}

/// The options that define an experiment: the keys of a scenario file have the same names.
#[derive(Args, Clone, PartialEq, Eq, Debug, Default)]
#[command(next_help_heading = "Question")]
pub(crate) struct ExperimentArgs {
    /// A protocol, a built-in scenario, or a scenario file
    ///
    /// `quorate list` and `quorate list --scenarios` print the names.
    #[arg(value_name = "PROTOCOL|FILE", value_parser = Known::subject())]
    pub(crate) subject: String,
    /// Number of processes [default: the fewest for f]
    #[arg(short = 'n', value_name = "N", allow_negative_numbers = true)]
    pub(crate) n: Option<i64>,
    /// Largest number of faults [default: the most for n]
    #[arg(short = 'f', value_name = "F", allow_negative_numbers = true)]
    pub(crate) f: Option<i64>,
    /// The value that each process proposes: 0,1,1,0
    ///
    /// For generals: the order of the commander alone.
    #[arg(long, value_name = "V,V,...", allow_hyphen_values = true)]
    pub(crate) inputs: Option<String>,
    /// The values that can be proposed: how many (3), or their names (1pm,3pm,4pm) [default: 2]
    #[arg(long, value_name = "K|NAME,...")]
    pub(crate) values: Option<String>,
    /// Crash a process: p3@2 in round 2, p3@150ms in time
    ///
    /// p3@2 crashes before it sends in round 2. With p3@2:p0,p1 its messages of that round reach
    /// p0 and p1, and nobody else.
    ///
    /// p3@150ms crashes at that time. With p3@150ms:p0 it crashes in its next step after that
    /// time, and only the messages to p0 leave. With p3@150ms/2 its disk loses the last two
    /// records.
    #[arg(long, value_name = "P@R[:Q,...]", help_heading = FAULTS)]
    pub(crate) crash: Vec<String>,
    /// Make a process Byzantine: p3, p3=silent
    ///
    /// Other manners are random, equivocate, flip and worst. The default is worst: the lies that
    /// break a requirement, if there are any.
    #[arg(long, value_name = "P[=MANNER]", help_heading = FAULTS)]
    pub(crate) traitor: Vec<String>,
    /// Count a process as faulty although it follows the protocol: p3
    #[arg(long, value_name = "P", help_heading = FAULTS)]
    pub(crate) faulty: Vec<String>,
    /// Change one message of a Byzantine process: p3@2:p1=0
    ///
    /// p3@2:p1=0 sends 0 to p1 in round 2, and p3@2:p1= sends nothing. On a network, 'p3>p1#2=0'
    /// changes the message number 2 from p3 to p1; the first has the number 0.
    #[arg(long, value_name = "P@R:Q=WORD", help_heading = FAULTS)]
    pub(crate) lie: Vec<String>,
    /// Drop a message at its sender: p3@2:p1
    ///
    /// p3@2:p1 does not send to p1 in round 2. On a network, 'p3>p1#2' does not send the message
    /// number 2 from p3 to p1; the first has the number 0.
    #[arg(long, value_name = "P@R:Q", help_heading = FAULTS)]
    pub(crate) omit: Vec<String>,
    /// Drop a message at its receiver: p3@2:p1
    ///
    /// p3@2:p1 does not receive what p1 sends to it in round 2. On a network, 'p1>p3#2' does not
    /// receive the message number 2 from p1 to p3; the first has the number 0.
    #[arg(long, value_name = "P@R:Q", help_heading = FAULTS)]
    pub(crate) miss: Vec<String>,
    /// Flip a bit (a single event upset): p2@3 in round 3, p2@30ms at a time
    ///
    /// p2@3 flips a bit of the state or of a message of p2. p2@3#5 flips bit 5 of its state, and
    /// p2@3:p1#0 flips bit 0 of its message to p1. p2@30ms:disk0#1 flips bit 1 of its first stored
    /// record. p2@30ms:p1+1#0 lets one message to p1 pass, and hits the next.
    #[arg(long, value_name = "P@R[:Q][#BIT]", help_heading = FAULTS)]
    pub(crate) flip: Vec<String>,
    /// Protect data against flipped bits: parity, crc, secded, tmr [default: none]
    ///
    /// The protocol itself is not changed. `messages=crc,states=secded,records=crc` gives each kind
    /// of data its own code. A message with a detected error is dropped, and a process with one in
    /// its state stops. Flips then name bits of the codeword: the data come first.
    #[arg(long, value_name = "CODE", help_heading = FAULTS, value_parser = Known::codes())]
    pub(crate) protect: Option<String>,
    /// The kind of faults
    #[arg(long, value_name = "KIND", help_heading = FAULTS, value_parser = Known::faults())]
    pub(crate) faults: Option<String>,
    /// What is known about delays
    #[arg(long, value_name = "KIND", help_heading = NETWORK, value_parser = Known::timing())]
    pub(crate) timing: Option<String>,
    /// Use the variant of the protocol that signs its messages
    #[arg(long)]
    pub(crate) signed: bool,
    /// Seed of everything random
    #[arg(long, value_name = "S", help_heading = SEARCH)]
    pub(crate) seed: Option<u64>,
    /// Number of rounds [default: as many as the protocol needs]
    #[arg(long, value_name = "R")]
    pub(crate) rounds: Option<u16>,
    /// The commander, the first king or the first leader [default: p0]
    #[arg(long, value_name = "P")]
    pub(crate) commander: Option<String>,
    /// Run the protocol with a known mistake
    ///
    /// `quorate explain PROTOCOL` lists them.
    #[arg(long, value_name = "NAME")]
    pub(crate) mutant: Option<String>,
    /// Set a parameter of the protocol
    ///
    /// `quorate explain PROTOCOL` lists them.
    #[arg(long = "set", value_name = "KEY=VALUE")]
    pub(crate) set: Vec<String>,
    /// Requirements to test [default: all promised ones]
    #[arg(long, value_name = "NAME,...")]
    pub(crate) require: Option<String>,
    /// Exit with code 0 if this is the verdict, else with 1
    #[arg(long, value_enum, help_heading = OUTPUT)]
    pub(crate) expect: Option<Expect>,
    /// Stop after this time: 500ms, 60s, 5m
    #[arg(long, value_name = "TIME", help_heading = SEARCH)]
    pub(crate) budget: Option<String>,
    #[command(flatten)]
    pub(crate) network: NetworkArgs,
}

impl ExperimentArgs {
    /// True if nothing but the subject defines the experiment.
    pub(crate) fn is_bare(&self) -> bool {
        let subject = self.subject.clone();
        let (expect, budget) = (self.expect, self.budget.clone());
        *self == Self { subject, expect, budget, ..Self::default() }
    }
}

/// The options that define a network with delays. An experiment that uses one of them runs in
/// time, and so does a protocol that does not work in rounds.
#[derive(Args, Clone, PartialEq, Eq, Debug, Default)]
#[command(next_help_heading = NETWORK)]
pub(crate) struct NetworkArgs {
    /// Restart a crashed process: p3@900ms
    #[arg(long, value_name = "P@TIME", help_heading = FAULTS)]
    pub(crate) restart: Vec<String>,
    /// Separate groups for a while: 'p0,p1|p2,p3@100ms..2s'
    ///
    /// With > in place of |, only messages from the left to the right are lost.
    #[arg(long, value_name = "P,...|P,...@FROM..TO", help_heading = FAULTS)]
    pub(crate) partition: Vec<String>,
    /// Stop a process for a while; it does not notice: p1@10ms..40ms
    #[arg(long, value_name = "P@FROM..TO", help_heading = FAULTS)]
    pub(crate) pause: Vec<String>,
    /// Change a clock: p1@20ms+5ms
    ///
    /// With p1@20ms+5ms the timers of p1 fire 5 ms early, with -5ms late. With p1@20ms*1.1 its
    /// clock runs 10 % fast from then on.
    #[arg(long, value_name = "P@TIME+TIME", help_heading = FAULTS)]
    pub(crate) clock: Vec<String>,
    /// Send a request to a process at a time: p1@7.5ms=1
    ///
    /// There are no other requests then.
    #[arg(long, value_name = "P@TIME=V")]
    pub(crate) ask: Vec<String>,
    /// Set what happens to one message: 'p0>p1#2=25ms', =lost, =twice or =never
    ///
    /// 'p0>p1#2=25ms' delays the message number 2 from p0 to p1 by 25 ms; the first has the
    /// number 0. Of a message that never arrives, the run ends before it does.
    #[arg(long, value_name = "P>Q#K=FATE")]
    pub(crate) message: Vec<String>,
    /// The kind of links
    ///
    /// Strong links deliver every message. Reliable ones may lose it if an end crashes. Lossy ones
    /// lose and repeat messages, but deliver what is sent again and again.
    #[arg(long, value_name = "KIND", value_parser = Known::links())]
    pub(crate) links: Option<String>,
    /// Deliver the messages of each link in the order of sending
    #[arg(long)]
    pub(crate) fifo: bool,
    /// Delay of messages: 5ms, or 1ms..10ms
    #[arg(long, value_name = "TIME[..TIME]")]
    pub(crate) delay: Option<String>,
    /// Percentage of messages that are lost before GST
    #[arg(long, value_name = "PERCENT")]
    pub(crate) loss: Option<String>,
    /// Percentage of messages that take up to ten times as long
    ///
    /// With partial synchrony, only before GST.
    #[arg(long, value_name = "PERCENT")]
    pub(crate) slow: Option<String>,
    /// Percentage of messages that arrive twice before GST
    #[arg(long, value_name = "PERCENT")]
    pub(crate) repeat: Option<String>,
    /// Time after which there are no more faults and all delays are bounded (GST)
    #[arg(long, value_name = "TIME", visible_alias = "gst")]
    pub(crate) calm: Option<String>,
    /// Latest time at which the run ends
    #[arg(long, value_name = "TIME")]
    pub(crate) until: Option<String>,
    /// Let disks lose, in a crash, records that they had confirmed
    #[arg(long, help_heading = FAULTS)]
    pub(crate) forgetful: bool,
    /// Set the results of random choices of processes: drawn, plain, or p1=2,0
    ///
    /// drawn takes them from the seed, and plain always takes the first option. p1=2,0 sets the
    /// first two choices of p1.
    #[arg(long, value_name = "WORD|P=K,...")]
    pub(crate) lots: Vec<String>,
    /// Set the length of one timeout: 'p1#2=5ms', or =never
    ///
    /// 'p1#2=5ms' is for the timer number 2 that p1 sets; the first has the number 0.
    #[arg(long, value_name = "P#K=TIME")]
    pub(crate) timeout: Vec<String>,
}

/// Reads the options of a command; the first word is its name.
pub(crate) fn read_options<'w, A: Args>(
    line: impl Iterator<Item = &'w str>,
) -> Result<A, clap::Error> {
    let command = A::augment_args(clap::Command::new("quorate"));
    A::from_arg_matches(&command.try_get_matches_from(line)?)
}
