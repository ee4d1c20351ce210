//! Faults on the real processes of a group, each in a network namespace of its own, under the load
//! of several clients; and whether what the clients saw, and what is left, is as it has to be.
//!
//! ```text
//! cargo run -p quorate-nemesis -- --quick
//! cargo run -p quorate-nemesis -- --seconds 120 kill-leader partition-s3
//! cargo run -p quorate-nemesis -- --shapes --seconds 3600
//! ```
//!
//! It needs Linux, root, and the programs `ip` and `nft`; and Quorate's program, built before.
//! With `--shapes` the nodes are on loopback, which needs neither root nor those two programs.
#![allow(clippy::print_stderr, clippy::print_stdout)]

mod ask;
mod disks;
mod durability;
mod folders;
mod group;
mod images;
mod load;
mod locking;
mod net;
mod play;
mod power;
mod record;
mod report;
mod scenarios;
mod shapes;
mod stage;
mod verdict;
mod watching;

use std::path::PathBuf;
use std::process::ExitCode;
use std::time::Duration;

use clap::{Parser, ValueEnum};
use serde_json::json;
use tokio::signal::unix::{SignalKind, signal};

use group::{Disks, Made, Peer};
use play::{Play, play};
use report::Report;
use scenarios::{ALL, Scenario};
use shapes::Shapes;

/// Does things to groups of real processes under load, and judges what clients saw
#[derive(Parser, Debug)]
#[command(name = "quorate-nemesis", version)]
struct Words {
    /// What to do to them, as --list has it; everything, if nothing is named
    scenarios: Vec<String>,
    /// A short form: a few seconds each
    #[arg(long, conflicts_with = "seconds")]
    quick: bool,
    /// How long each goes on with faults
    #[arg(long, value_name = "S", default_value_t = 60)]
    seconds: u64,
    /// Run rounds whose load is drawn, in place of the scenarios: for --seconds in all, and at
    /// least one. The first has the seed --seed, and each further one the next
    #[arg(long, conflicts_with_all = ["scenarios", "durability", "format"])]
    shapes: bool,
    /// Say what there is
    #[arg(long)]
    list: bool,
    /// What draws: who is killed, which bit, what clients ask for
    #[arg(long, value_name = "N", default_value_t = 1)]
    seed: u64,
    /// The number of nodes, in place of the scenario's own number
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u16).range(3..=9))]
    nodes: Option<u16>,
    /// Whose processes
    #[arg(long, value_enum, default_value_t = Peer::Quorate)]
    peer: Peer,
    /// The protocol of Quorate's processes
    #[arg(long, default_value = "raft")]
    protocol: String,
    /// Quorate's program; beside this one, if not given
    #[arg(long, value_name = "FILE")]
    program: Option<PathBuf>,
    /// Leave here what processes said, where something is wrong
    #[arg(long, value_name = "DIR")]
    keep: Option<PathBuf>,
    /// How to print what came of it
    #[arg(long, value_enum, default_value_t = Format::Text)]
    format: Format,
    /// Count which of 60 acknowledged writes survive a power cut of all three nodes of a group that
    /// `quorate up` started: so many times, as a line of the table in docs/durability.md
    #[arg(long, value_name = "TIMES", conflicts_with_all = ["scenarios", "quick", "peer"])]
    durability: Option<u32>,
    /// End well where namespaces cannot be made
    #[arg(long)]
    skip_if_impossible: bool,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, ValueEnum)]
enum Format {
    /// A line for each
    Text,
    /// One object
    Json,
}

/// Nothing was tried.
const UNUSABLE: u8 = 2;

fn chosen(words: &Words) -> Result<Vec<Scenario>, String> {
    let all = named(words)?;
    let larger = |one: &&Scenario| one.kind.bar().is_some() && words.nodes.is_some_and(|n| n < 5);
    match all.iter().find(larger) {
        Some(one) => Err(format!("{} needs five nodes at least: --nodes 5", one.name)),
        None => Ok(all),
    }
}

/// The scenarios that are named, or all that fit.
fn named(words: &Words) -> Result<Vec<Scenario>, String> {
    if words.scenarios.is_empty() {
        let own = words.peer == Peer::Quorate;
        return Ok(ALL.iter().filter(|one| own || !one.kind.is_own()).copied().collect());
    }
    let find = |name: &String| {
        let found = ALL.iter().find(|one| one.name == name);
        let found = found.ok_or_else(|| format!("there is no scenario {name}: --list has all"))?;
        if found.kind.is_own() && words.peer != Peer::Quorate {
            return Err(format!("{name} can be done to Quorate's processes only"));
        }
        Ok(*found)
    };
    words.scenarios.iter().map(find).collect()
}

/// Quorate's program.
fn program(words: &Words) -> Result<PathBuf, String> {
    let beside = || Some(std::env::current_exe().ok()?.with_file_name("quorate-store"));
    let program = words.program.clone().or_else(beside).ok_or("name a --program")?;
    if words.peer == Peer::Quorate && !program.is_file() {
        let shown = program.display();
        return Err(format!(
            "{shown} is not there: cargo build -p quorate-store, or name a --program"
        ));
    }
    std::path::absolute(program).map_err(|error| error.to_string())
}

async fn run(words: &Words, scenarios: &[Scenario], program: PathBuf) -> bool {
    let text = words.format == Format::Text;
    if text {
        print!("{}", Report::heading());
    }
    let mut reports = Vec::new();
    let no_images = scenarios.iter().any(|one| one.kind.disks() == Disks::Images);
    let no_images = if no_images { images::missing() } else { None };
    for (number, scenario) in (0..).zip(scenarios) {
        if let Some(why) = no_images.as_ref().filter(|_| scenario.kind.disks() == Disks::Images)
            && words.skip_if_impossible
        {
            eprintln!(
                "{} skipped: no file system in an image can be mounted: {why}",
                scenario.name
            );
            continue;
        }
        let made = Made {
            n: words.nodes.unwrap_or(scenario.nodes),
            peer: words.peer,
            program: program.clone(),
            protocol: words.protocol.clone(),
            snapshot: scenario.kind.snapshot(),
            disks: scenario.kind.disks(),
            loopback: false,
        };
        let seconds = if words.quick { scenario.quick_seconds } else { words.seconds };
        let one = Play { made, seconds, seed: words.seed, number, keep: words.keep.clone() };
        let report = play(*scenario, &one).await;
        if text {
            print!("{}", report.line());
        }
        reports.push(report);
    }
    if !text {
        let all: Vec<_> = reports.iter().map(Report::json).collect();
        println!("{:#}", json!({ "schema": "quorate/faults", "version": 1, "scenarios": all }));
    }
    reports.iter().all(Report::holds)
}

/// The rounds with drawn loads.
fn shapes(words: &Words) -> Result<Shapes, String> {
    let made = Made {
        n: words.nodes.unwrap_or(3),
        peer: words.peer,
        program: program(words)?,
        protocol: words.protocol.clone(),
        snapshot: None,
        disks: Disks::Shared,
        loopback: true,
    };
    let time = (!words.quick).then(|| Duration::from_secs(words.seconds));
    Ok(Shapes { made, seed: words.seed, time, keep: words.keep.clone() })
}

/// Runs what was asked for. Returns true if all of it holds.
async fn run_all(words: &Words) -> Result<bool, String> {
    let scenarios = chosen(words)?;
    if words.shapes {
        return shapes(words)?.run().await;
    }
    let is_whole = words.quick && words.scenarios.is_empty() && words.format == Format::Text;
    let holds = !is_whole || shapes(words)?.run().await?;
    let missing = match words.durability {
        Some(_) => images::missing(),
        None => net::missing(),
    };
    if let Some(why) = missing {
        if words.skip_if_impossible {
            println!("faults on real processes skipped: {why}");
            return Ok(holds);
        }
        return Err(why);
    }
    let program = program(words)?;
    match words.durability {
        Some(times) => durability::print(&program, &words.protocol, times).await,
        None => Ok(run(words, &scenarios, program).await && holds),
    }
}

/// Runs all, unless it is told to end: then everything is removed all the same.
fn attend(words: &Words) -> Result<ExitCode, String> {
    let made = tokio::runtime::Builder::new_multi_thread().enable_all().build();
    let runtime = made.map_err(|error| error.to_string())?;
    runtime.block_on(async {
        let told = |kind| signal(kind).map_err(|error| error.to_string());
        let (mut int, mut term) = (told(SignalKind::interrupt())?, told(SignalKind::terminate())?);
        tokio::select! {
            good = run_all(words) => Ok(if good? { ExitCode::SUCCESS } else { ExitCode::FAILURE }),
            _ = int.recv() => Err("interrupted".into()),
            _ = term.recv() => Err("ended".into()),
        }
    })
}

fn main() -> ExitCode {
    let words = Words::parse();
    if words.list {
        for one in ALL {
            println!("{:17} {} nodes: {}", one.name, one.nodes, one.about);
        }
        return ExitCode::SUCCESS;
    }
    match attend(&words) {
        Ok(code) => code,
        Err(why) => {
            eprintln!("{why}");
            ExitCode::from(UNUSABLE)
        }
    }
}
