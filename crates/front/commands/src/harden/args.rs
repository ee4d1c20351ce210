//! The options of the `harden` command, which compares protections against radiation.

use std::path::PathBuf;
use std::time::Duration;

use clap::Args;
use quorate_terminal::output::OutputFormat;
use quorate_terminal::units::read_time;

use super::units::{parse_rate, parse_seconds};
use crate::completion::ShellCompletionParser;

/// The help heading of the radiation options.
const RADIATION: &str = "Radiation";
/// The help heading of the options that describe a mission: its duration, frequency of executions
/// and reliability target.
const MISSION: &str = "Mission";
/// The help heading of the output options.
const OUTPUT: &str = "Output";

/// The options of the `harden` command, which finds the cheapest sufficient protection against bit
/// flips.
#[derive(Args, Debug)]
pub(crate) struct HardenArgs {
    /// The protocol to analyse
    #[arg(value_name = "PROTOCOL", value_parser = ShellCompletionParser::protocol())]
    pub(crate) protocol: String,
    /// Number of processes [default: the fewest for f]
    #[arg(short = 'n', value_name = "N", allow_negative_numbers = true)]
    pub(crate) n: Option<u16>,
    /// Largest number of faults that the protocol is built for [default: the most for n]
    #[arg(short = 'f', value_name = "F", allow_negative_numbers = true)]
    pub(crate) f: Option<u16>,
    /// The value that each process proposes: 0,1,1,0 [default: the worst for each protection]
    #[arg(long, value_name = "V,V,...", allow_hyphen_values = true)]
    pub(crate) inputs: Option<String>,
    /// Set a parameter of the protocol
    #[arg(long, value_name = "KEY=VALUE")]
    pub(crate) set: Vec<String>,
    /// Another protection to compare, besides the usual ones: messages=crc,states=secded
    #[arg(long, value_name = "CODE", value_parser = ShellCompletionParser::codes())]
    pub(crate) protect: Vec<String>,
    /// Rate of single-event upsets (bit flips): 1e-7/bit/day, 500FIT/Mbit
    #[arg(long, value_name = "RATE", default_value = "1e-7/bit/day", help_heading = RADIATION)]
    #[arg(value_parser = |text: &str| parse_rate(text, "bit"))]
    pub(crate) upsets: f64,
    /// Number of neighbouring bits that one upset flips
    #[arg(long, value_name = "BITS", default_value_t = 1, help_heading = RADIATION,
        value_parser = clap::value_parser!(u32).range(1..=64))]
    pub(crate) burst: u32,
    /// Rate of latch-ups: 1e-3/process/day
    ///
    /// A latch-up stops a process until it is power-cycled; it is back for the next execution.
    #[arg(long, value_name = "RATE", default_value = "0/process/day", help_heading = RADIATION)]
    #[arg(value_parser = |text: &str| parse_rate(text, "process"))]
    pub(crate) latchups: f64,
    /// Duration of the mission: 10y, 90d, 8h
    #[arg(long = "for", value_name = "TIME", default_value = "10y", help_heading = MISSION)]
    #[arg(value_parser = parse_seconds)]
    pub(crate) mission: f64,
    /// Time from the start of one execution to that of the next
    #[arg(long, value_name = "TIME", default_value = "1s", help_heading = MISSION)]
    #[arg(value_parser = parse_seconds)]
    pub(crate) every: f64,
    /// Duration of a round, or the largest delay of a message
    #[arg(long, value_name = "TIME", default_value = "10ms", help_heading = MISSION)]
    #[arg(value_parser = parse_seconds)]
    pub(crate) round: f64,
    /// Interval of memory scrubbing [default: before each step]
    #[arg(long, value_name = "TIME", help_heading = MISSION)]
    #[arg(value_parser = parse_seconds)]
    pub(crate) scrub: Option<f64>,
    /// Largest acceptable probability that any decision of the mission is wrong or missing
    #[arg(long, value_name = "P", default_value_t = 1e-9, help_heading = MISSION)]
    pub(crate) target: f64,
    /// Count a process hit by a bit flip as faulty, so that its own decision may be wrong
    #[arg(long, help_heading = MISSION)]
    pub(crate) spare_hit: bool,
    /// Number of random runs for each estimate that cannot be computed exactly
    #[arg(long, value_name = "N", default_value_t = 20_000, help_heading = OUTPUT,
        value_parser = clap::value_parser!(u64).range(1..=100_000_000))]
    pub(crate) samples: u64,
    /// Time limit for the comparison: 20s, 5m
    #[arg(long, value_name = "TIME", default_value = "60s", help_heading = OUTPUT)]
    #[arg(value_parser = read_time)]
    pub(crate) budget: Duration,
    /// Random seed for sampling
    #[arg(long, value_name = "S", default_value_t = 1, help_heading = OUTPUT)]
    pub(crate) seed: u64,
    /// Plot the failure probabilities to this SVG file
    #[arg(long, value_name = "FILE", help_heading = OUTPUT)]
    pub(crate) svg: Option<PathBuf>,
    /// Output format
    #[arg(long, value_enum, default_value_t = OutputFormat::Text, help_heading = OUTPUT)]
    pub(crate) format: OutputFormat,
    /// Print only the result, without an example of a failing run
    #[arg(short, long, help_heading = OUTPUT)]
    pub(crate) quiet: bool,
}
