//! A Jepsen-style fault injection test: runs real processes in network namespaces under client
//! load, injects faults, and checks the clients' history and the final state.
//!
//! ```text
//! cargo run -p quorate-nemesis -- --quick
//! cargo run -p quorate-nemesis -- --seconds 120 kill-leader partition-s3
//! cargo run -p quorate-nemesis -- --shapes --seconds 3600
//! ```
//!
//! It needs Linux, root, `ip`, `nft`, and a built Quorate binary. With `--shapes` the nodes run on
//! loopback, which needs only the binary.
#![allow(clippy::print_stderr, clippy::print_stdout)]

mod client;
mod cluster;
mod data_dir_faults;
mod disk_faults;
mod disk_images;
mod durability;
mod history;
mod late_writes;
mod lease_workload;
mod lock_workload;
mod nemesis;
mod net;
mod power_cuts;
mod random_workloads;
mod register_workload;
mod report;
mod run_scenario;
mod scenarios;
mod verdict;
mod watch_workload;

use std::path::PathBuf;
use std::process::ExitCode;
use std::sync::Arc;
use std::time::Duration;

use clap::{Parser, ValueEnum};
use quorate_server::TraitorStrategy;
use serde_json::json;
use tokio::signal::unix::{SignalKind, signal};
use tokio::sync::Semaphore;

use cluster::{ClusterSpec, NodeStorageKind, SIMPLEX, SystemUnderTest, TWIN};
use random_workloads::RandomWorkloadOptions;
use report::ScenarioReport;
use run_scenario::{ScenarioRunOptions, run_scenario};
use scenarios::{ALL, FaultScenario};

/// Injects faults into a cluster of real processes under load, and checks the clients' history
#[derive(Parser, Debug)]
#[command(name = "quorate-nemesis", version)]
struct NemesisArgs {
    /// The scenarios to run (see --list); all by default
    scenarios: Vec<String>,
    /// Run each scenario for only a few seconds, under a light load, and several at once
    #[arg(long, conflicts_with = "seconds")]
    quick: bool,
    /// The duration of the faults in each scenario, in seconds
    #[arg(long, value_name = "S", default_value_t = 60)]
    seconds: u64,
    /// Run rounds with randomised workloads instead of the scenarios, for --seconds in total and at
    /// least once. Rounds use consecutive seeds from --seed
    #[arg(long, conflicts_with_all = ["scenarios", "durability", "format"])]
    shapes: bool,
    /// List the scenarios
    #[arg(long)]
    list: bool,
    /// The seed for the choice of faults and client operations
    #[arg(long, value_name = "N", default_value_t = 1)]
    seed: u64,
    /// The number of nodes, overriding the scenario's default
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u16).range(3..=9))]
    nodes: Option<u16>,
    /// The system to test
    #[arg(long, value_enum, default_value_t = SystemUnderTest::Quorate)]
    peer: SystemUnderTest,
    /// The replication protocol that Quorate runs
    #[arg(long, default_value = "raft")]
    protocol: String,
    /// With simplex, which has four members and two gateways: how p2 lies, as for `up --traitor`
    #[arg(long, value_name = "HOW")]
    traitor: Option<TraitorStrategy>,
    /// Start all counters of protocol, log, store and links at this number
    #[arg(long, value_name = "N", conflicts_with_all = ["shapes", "durability", "peer"])]
    age: Option<u64>,
    /// The path of Quorate's binary; by default next to this program
    #[arg(long, value_name = "FILE")]
    program: Option<PathBuf>,
    /// Save the nodes' log output in this directory if a check fails
    #[arg(long, value_name = "DIR")]
    keep: Option<PathBuf>,
    /// The format of the report: text or JSON
    #[arg(long, value_enum, default_value_t = Format::Text)]
    format: Format,
    /// Run this many power cuts of a three-node `quorate up` cluster, and count how many of 60
    /// acknowledged writes survive. Prints a row of the table in
    /// docs/explanation/store-durability.md
    #[arg(long, value_name = "TIMES", conflicts_with_all = ["scenarios", "quick", "peer"])]
    durability: Option<u32>,
    /// Exit successfully if network namespaces or disk images are unavailable
    #[arg(long)]
    skip_if_impossible: bool,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, ValueEnum)]
enum Format {
    /// Print the report as text, with one line per scenario
    Text,
    /// Print the report as one JSON object
    Json,
}

/// The exit code when the tests could not be run or were interrupted.
const EXIT_UNUSABLE: u8 = 2;
/// The number of scenarios that `--quick` runs at once. They spend most of their time waiting.
const QUICK_CLUSTERS: usize = 3;

fn selected_scenarios(args: &NemesisArgs) -> Result<Vec<FaultScenario>, String> {
    let mut all = named_scenarios(args)?;
    if args.protocol == SIMPLEX {
        all.retain(|one| one.kind.suits_gateways());
        let is_unsuited = all.len() < args.scenarios.len() || args.peer != SystemUnderTest::Quorate;
        if is_unsuited || args.shapes || args.durability.is_some() || args.nodes.is_some() {
            let suited = ALL.iter().filter(|one| one.kind.suits_gateways()).map(|one| one.name);
            let names = suited.collect::<Vec<_>>().join(", ");
            return Err(format!("simplex runs on six nodes, in these scenarios only: {names}"));
        }
    } else if args.traitor.is_some() {
        return Err("--traitor needs --protocol simplex".into());
    }
    let larger = |one: &&FaultScenario| {
        one.kind.recovery_bound().is_some() && args.nodes.is_some_and(|n| n < 5)
    };
    match all.iter().find(larger) {
        Some(one) => Err(format!("{} needs five nodes at least: --nodes 5", one.name)),
        None => Ok(all),
    }
}

/// Returns the scenarios named on the command line, or else all that apply to the system under
/// test.
fn named_scenarios(args: &NemesisArgs) -> Result<Vec<FaultScenario>, String> {
    if args.scenarios.is_empty() {
        let own = args.peer == SystemUnderTest::Quorate;
        return Ok(ALL.iter().filter(|one| own || !one.kind.is_quorate_only()).copied().collect());
    }
    let find = |name: &String| {
        let found = ALL.iter().find(|one| one.name == name);
        let found = found.ok_or_else(|| format!("there is no scenario {name}: --list has all"))?;
        if found.kind.is_quorate_only() && args.peer != SystemUnderTest::Quorate {
            return Err(format!("{name} can be done to Quorate's processes only"));
        }
        Ok(*found)
    };
    args.scenarios.iter().map(find).collect()
}

/// Returns the absolute path of Quorate's binary.
fn program(args: &NemesisArgs) -> Result<PathBuf, String> {
    let beside = || Some(std::env::current_exe().ok()?.with_file_name("quorate-store"));
    let program = args.program.clone().or_else(beside).ok_or("name a --program")?;
    if args.peer == SystemUnderTest::Quorate && !program.is_file() {
        let shown = program.display();
        return Err(format!(
            "{shown} is not there: cargo build -p quorate-store, or name a --program"
        ));
    }
    std::path::absolute(program).map_err(|error| error.to_string())
}

async fn run(args: &NemesisArgs, scenarios: &[FaultScenario], program: PathBuf) -> bool {
    let text = args.format == Format::Text;
    if text {
        print!("{}", ScenarioReport::heading());
    }
    let (mut running, mut reports) = (Vec::new(), Vec::new());
    // Signatures keep the processes of Simplex busy.
    let at_once = if args.quick && args.protocol != SIMPLEX { QUICK_CLUSTERS } else { 1 };
    let turns = Arc::new(Semaphore::new(at_once));
    let no_images = scenarios.iter().any(|one| one.kind.disks() == NodeStorageKind::Images);
    let no_images = if no_images { disk_images::unavailable_reason() } else { None };
    for (number, scenario) in (0..).zip(scenarios) {
        if let Some(why) =
            no_images.as_ref().filter(|_| scenario.kind.disks() == NodeStorageKind::Images)
            && args.skip_if_impossible
        {
            eprintln!(
                "{} skipped: no file system in an image can be mounted: {why}",
                scenario.name
            );
            continue;
        }
        let spec = ClusterSpec {
            n: match args.protocol == SIMPLEX {
                true => TWIN + u16::from(args.traitor == Some(TraitorStrategy::Twins)),
                false => args.nodes.unwrap_or(scenario.nodes),
            },
            peer: args.peer,
            program: program.clone(),
            protocol: args.protocol.clone(),
            snapshot: scenario.kind.snapshot(args.quick),
            disks: scenario.kind.disks(),
            loopback: false,
            traitor: args.traitor,
            age: args.age,
        };
        let seconds = if args.quick { scenario.quick_seconds } else { args.seconds };
        let (quick, seed, keep) = (args.quick, args.seed, args.keep.clone());
        let options = ScenarioRunOptions { spec, seconds, quick, seed, number, keep };
        let (scenario, turns) = (*scenario, turns.clone());
        running.push(tokio::spawn(async move {
            let _turn = turns.acquire().await;
            run_scenario(scenario, &options).await
        }));
    }
    for scenario in running {
        let report = scenario.await.expect("a scenario does not panic");
        if text {
            print!("{}", report.line());
        }
        reports.push(report);
    }
    if !text {
        let all: Vec<_> = reports.iter().map(ScenarioReport::json).collect();
        println!("{:#}", json!({ "schema": "quorate/faults", "version": 1, "scenarios": all }));
    }
    reports.iter().all(ScenarioReport::holds)
}

/// Builds, from the command-line arguments, the options for the test rounds with randomised
/// workloads (`--shapes`).
fn shapes(args: &NemesisArgs) -> Result<RandomWorkloadOptions, String> {
    let spec = ClusterSpec {
        n: args.nodes.unwrap_or(3),
        peer: args.peer,
        program: program(args)?,
        protocol: args.protocol.clone(),
        snapshot: None,
        disks: NodeStorageKind::Shared,
        loopback: true,
        traitor: None,
        age: None,
    };
    let time = (!args.quick).then(|| Duration::from_secs(args.seconds));
    Ok(RandomWorkloadOptions { spec, seed: args.seed, time, keep: args.keep.clone() })
}

/// Runs the requested tests. Returns true if all pass.
async fn run_all(args: &NemesisArgs) -> Result<bool, String> {
    let scenarios = selected_scenarios(args)?;
    if args.shapes {
        return shapes(args)?.run().await;
    }
    let is_whole = args.quick && args.scenarios.is_empty() && args.format == Format::Text;
    let holds = !is_whole || args.protocol == SIMPLEX || shapes(args)?.run().await?;
    let missing = match args.durability {
        Some(_) => disk_images::unavailable_reason(),
        None => net::unavailable_reason(),
    };
    if let Some(why) = missing {
        if args.skip_if_impossible {
            println!("faults on real processes skipped: {why}");
            return Ok(holds);
        }
        return Err(why);
    }
    let program = program(args)?;
    match args.durability {
        Some(times) => durability::run_and_report(&program, &args.protocol, times).await,
        None => Ok(run(args, &scenarios, program).await && holds),
    }
}

/// Runs the tests until they finish or a signal arrives, and cleans up in either case.
fn run_until_signal(args: &NemesisArgs) -> Result<ExitCode, String> {
    // A scenario blocks its thread while it mounts a disk or changes the network.
    let threads = QUICK_CLUSTERS + std::thread::available_parallelism().map_or(1, usize::from);
    let made =
        tokio::runtime::Builder::new_multi_thread().worker_threads(threads).enable_all().build();
    let runtime = made.map_err(|error| error.to_string())?;
    runtime.block_on(async {
        let listen = |kind| signal(kind).map_err(|error| error.to_string());
        let (mut int, mut term) =
            (listen(SignalKind::interrupt())?, listen(SignalKind::terminate())?);
        tokio::select! {
            good = run_all(args) => Ok(if good? { ExitCode::SUCCESS } else { ExitCode::FAILURE }),
            _ = int.recv() => Err("interrupted".into()),
            _ = term.recv() => Err("ended".into()),
        }
    })
}

fn main() -> ExitCode {
    let args = NemesisArgs::parse();
    if args.list {
        for one in ALL {
            println!("{:17} {} nodes: {}", one.name, one.nodes, one.about);
        }
        return ExitCode::SUCCESS;
    }
    match run_until_signal(&args) {
        Ok(code) => code,
        Err(why) => {
            eprintln!("{why}");
            ExitCode::from(EXIT_UNUSABLE)
        }
    }
}
