//! The options of `harden`.

use std::path::PathBuf;

use clap::Args;

use crate::input::known::Known;
use crate::input::question::{List, Question, read_setting};
use quorate_cli::output::Format;

/// The group of options that say what radiation does.
const RADIATION: &str = "Radiation";
/// The group of options that say what the mission is.
const MISSION: &str = "Mission";
/// The group of options that say where the answer goes.
const OUTPUT: &str = "Output";

/// The options of `harden`.
#[derive(Args, Debug)]
pub(crate) struct HardenArgs {
    /// A protocol
    #[arg(value_name = "PROTOCOL", value_parser = Known::protocol())]
    pub(crate) protocol: String,
    /// Number of processes [default: the fewest for f]
    #[arg(short = 'n', value_name = "N", allow_negative_numbers = true)]
    pub(crate) n: Option<i64>,
    /// Largest number of faults that the protocol is built for [default: the most for n]
    #[arg(short = 'f', value_name = "F", allow_negative_numbers = true)]
    pub(crate) f: Option<i64>,
    /// The value that each process proposes: 0,1,1,0 [default: the worst for each protection]
    #[arg(long, value_name = "V,V,...", allow_hyphen_values = true)]
    pub(crate) inputs: Option<List>,
    /// Set a parameter of the protocol
    #[arg(long, value_name = "KEY=VALUE", value_parser = read_setting)]
    pub(crate) set: Vec<(String, String)>,
    /// Another protection to compare, besides the usual ones: messages=crc,states=secded
    #[arg(long, value_name = "CODE", value_parser = Known::codes())]
    pub(crate) protect: Vec<String>,
    /// Rate of upsets: 1e-7/bit/day, 500FIT/Mbit
    #[arg(long, value_name = "RATE", default_value = "1e-7/bit/day", help_heading = RADIATION)]
    pub(crate) upsets: String,
    /// Number of neighbouring bits that one upset flips
    #[arg(long, value_name = "BITS", default_value_t = 1, help_heading = RADIATION,
        value_parser = clap::value_parser!(u32).range(1..=64))]
    pub(crate) burst: u32,
    /// Rate of latch-ups: 1e-3/process/day
    ///
    /// A latch-up stops a process until its power is cut: it is back for the next execution.
    #[arg(long, value_name = "RATE", default_value = "0/process/day", help_heading = RADIATION)]
    pub(crate) latchups: String,
    /// Duration of the mission: 10y, 90d, 8h
    #[arg(long = "for", value_name = "TIME", default_value = "10y", help_heading = MISSION)]
    pub(crate) mission: String,
    /// Time from the start of one execution to that of the next
    #[arg(long, value_name = "TIME", default_value = "1s", help_heading = MISSION)]
    pub(crate) every: String,
    /// Duration of a round, or the largest delay of a message
    #[arg(long, value_name = "TIME", default_value = "10ms", help_heading = MISSION)]
    pub(crate) round: String,
    /// Correct errors in memory this often [default: before each step]
    #[arg(long, value_name = "TIME", help_heading = MISSION)]
    pub(crate) scrub: Option<String>,
    /// Largest acceptable probability that any decision of the mission is wrong or missing
    #[arg(long, value_name = "P", default_value_t = 1e-9, help_heading = MISSION)]
    pub(crate) target: f64,
    /// Count a process that a flipped bit hit as faulty: its own decision may be wrong
    #[arg(long, help_heading = MISSION)]
    pub(crate) spare_hit: bool,
    /// Number of samples for each number of upsets where not every case can be tried
    #[arg(long, value_name = "N", default_value_t = 20_000, help_heading = OUTPUT,
        value_parser = clap::value_parser!(u64).range(1..=100_000_000))]
    pub(crate) samples: u64,
    /// Time for the comparison: 20s, 5m
    #[arg(long, value_name = "TIME", default_value = "60s", help_heading = OUTPUT)]
    pub(crate) budget: String,
    /// Seed of the samples
    #[arg(long, value_name = "S", default_value_t = 1, help_heading = OUTPUT)]
    pub(crate) seed: u64,
    /// Write the probabilities to this file, as SVG
    #[arg(long, value_name = "FILE", help_heading = OUTPUT)]
    pub(crate) svg: Option<PathBuf>,
    /// Form of the result
    #[arg(long, value_enum, default_value_t = Format::Text, help_heading = OUTPUT)]
    pub(crate) format: Format,
    /// Print the result alone, without the run that shows a failure
    #[arg(short, long, help_heading = OUTPUT)]
    pub(crate) quiet: bool,
}

impl HardenArgs {
    /// The protocol and its setup, as other commands have them.
    pub(crate) fn question(&self) -> Question {
        Question {
            protocol: Some(self.protocol.clone()),
            n: self.n,
            f: self.f,
            inputs: self.inputs.clone(),
            set: self.set.clone(),
            ..Question::default()
        }
    }
}
