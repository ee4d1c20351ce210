//! Launches the nodes of a local cluster, waits for them to finish, and judges their run.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use quorate_catalogue::Catalogue;
use quorate_wal::durable_files::{create_dir_all, write_file};
use serde::Serialize;

use super::UpArgs;
use quorate_cli::local_cluster_processes::{
    LocalNodeProcess, addresses, parse_settings, random_id, system_error,
};

use crate::input::experiment::ExperimentConfig;
use quorate_cli::command_error::{CommandError, exit};
use quorate_cli::text::TICKS_PER_MS;

/// The interval at which the launcher polls the exit status and traces of the local cluster's
/// nodes.
const POLL_INTERVAL: Duration = Duration::from_millis(20);
/// The minimum time without activity after which an idle cluster is quiescent. Twice the delay
/// bound is used if that is longer.
const QUIET_MS: u64 = 200;

/// The configuration file of one node, as the `node` command reads it.
#[derive(Serialize)]
struct NodeConfigToWrite<'a> {
    process: String,
    cluster: String,
    peers: &'a [String],
    data: String,
    trace: String,
    scenario: ClusterRunOptions,
}

/// The protocol, group size and inputs that every node of a local cluster runs, with the keys of a
/// scenario file.
#[derive(Clone, Serialize)]
struct ClusterRunOptions {
    protocol: String,
    n: u16,
    #[serde(skip_serializing_if = "Option::is_none")]
    f: Option<u16>,
    #[serde(skip_serializing_if = "Option::is_none")]
    inputs: Option<Vec<String>>,
    #[serde(skip_serializing_if = "Option::is_none")]
    commander: Option<String>,
    traitor: Vec<String>,
    delay: String,
    set: BTreeMap<String, String>,
}

/// Runs a cluster in the `--keep` folder, or in a temporary folder. That folder is kept if the
/// verdict is a violation or is inconclusive.
pub(super) fn run(catalogue: &Catalogue, args: &UpArgs) -> Result<u8, CommandError> {
    if let Some(folder) = &args.keep {
        return run_cluster(catalogue, args, folder);
    }
    let temporary = tempfile::Builder::new().prefix("quorate-").tempdir().map_err(system_error)?;
    let code = run_cluster(catalogue, args, temporary.path())?;
    if code != exit::AS_EXPECTED {
        let _ = temporary.keep();
    }
    Ok(code)
}

fn run_cluster(catalogue: &Catalogue, args: &UpArgs, folder: &Path) -> Result<u8, CommandError> {
    let scenario = ClusterRunOptions {
        protocol: args.protocol.clone(),
        n: args.nodes,
        f: args.f,
        inputs: args.inputs.as_ref().map(|text| text.split(',').map(Into::into).collect()),
        commander: args.commander.clone(),
        traitor: args.traitor.clone(),
        delay: args.delay.clone(),
        set: parse_settings(&args.set)?,
    };
    // Validate the options before starting any process.
    let text =
        toml::to_string(&scenario).map_err(|error| CommandError::internal(error.to_string()))?;
    let question =
        toml::from_str(&text).map_err(|error| CommandError::internal(error.to_string()))?;
    let experiment = ExperimentConfig::read_as(catalogue, question, true)?;
    let runner = crate::engine::network_runner::NetworkRunner::new(&experiment)?;
    let cluster = random_id()?;
    let mut running = start(&scenario, cluster, folder)?;
    let ended = wait(&mut running, &experiment, folder);
    for one in &mut running {
        one.kill();
    }
    ended?;
    let files: Vec<PathBuf> = running.iter().map(|one| trace_of(one, folder)).collect();
    let report = super::verdict::judge(&runner, cluster, &files)?;
    crate::report::terminal::present(&report, &args.output, &Default::default())?;
    Ok(report.exit_code(None))
}

fn trace_of(one: &LocalNodeProcess, folder: &Path) -> PathBuf {
    folder.join(format!("{}.jsonl", one.name))
}

fn start(
    scenario: &ClusterRunOptions,
    cluster: u64,
    folder: &Path,
) -> Result<Vec<LocalNodeProcess>, CommandError> {
    create_dir_all(folder).map_err(system_error)?;
    let peers: Vec<String> =
        addresses(scenario.n, None)?.into_iter().map(|one| one.peers).collect();
    let mut all = Vec::new();
    for number in 0..scenario.n {
        let name = format!("p{number}");
        let config = folder.join(format!("{name}.toml"));
        if config.exists() {
            return Err(CommandError::usage(format!(
                "{} has a run already: take another folder for --keep",
                folder.display()
            )));
        }
        let node_config = NodeConfigToWrite {
            process: name.clone(),
            cluster: format!("{cluster:x}"),
            peers: &peers,
            data: name.clone(),
            trace: format!("{name}.jsonl"),
            scenario: scenario.clone(),
        };
        let text = toml::to_string(&node_config)
            .map_err(|error| CommandError::internal(error.to_string()))?;
        write_file(&config, text.as_bytes()).map_err(system_error)?;
        all.push(LocalNodeProcess::new(name, config));
    }
    for one in &mut all {
        one.start("node", folder)?;
    }
    Ok(all)
}

/// Waits until all nodes have exited successfully: at their own deadline, or on SIGTERM, which is
/// sent once all have decided or the cluster is quiescent.
fn wait(
    running: &mut [LocalNodeProcess],
    experiment: &ExperimentConfig,
    folder: &Path,
) -> Result<(), CommandError> {
    let bound = experiment.setup().delay_ticks / TICKS_PER_MS;
    let quiet = Duration::from_millis(QUIET_MS.max(2 * bound));
    let mut last_change = (Vec::new(), Instant::now());
    let mut is_stopping = false;
    loop {
        let mut left = 0;
        for one in &mut *running {
            let Some(status) = one.poll_exit() else {
                left += usize::from(one.is_running());
                continue;
            };
            if !status.success() {
                return Err(CommandError {
                    code: exit::NOT_AS_EXPECTED,
                    text: format!(
                        "{} has not run to its end: {}",
                        one.name,
                        one.last_log_line(folder)
                    ),
                });
            }
        }
        if left == 0 {
            return Ok(());
        }
        let trace_sizes = trace_sizes(running, folder);
        if trace_sizes != last_change.0 {
            last_change = (trace_sizes, Instant::now());
        }
        let is_quiescent =
            last_change.1.elapsed() > quiet && running.iter().all(|one| is_idle(one, folder));
        if !is_stopping && (is_quiescent || have_decided(running, experiment, folder)) {
            is_stopping = true;
            running.iter().for_each(LocalNodeProcess::terminate);
        }
        std::thread::sleep(POLL_INTERVAL);
    }
}

fn trace_sizes(running: &[LocalNodeProcess], folder: &Path) -> Vec<u64> {
    let size =
        |one: &LocalNodeProcess| fs::metadata(trace_of(one, folder)).map_or(0, |data| data.len());
    running.iter().map(size).collect()
}

/// Returns true if a node reports that it has no pending timer.
fn is_idle(one: &LocalNodeProcess, folder: &Path) -> bool {
    fs::read(folder.join(format!("{}.idle", one.name))).is_ok_and(|content| content == b"yes")
}

/// Returns true if the trace of every non-Byzantine node contains a decision.
fn have_decided(
    running: &[LocalNodeProcess],
    experiment: &ExperimentConfig,
    folder: &Path,
) -> bool {
    let is_traitor = |at: usize| experiment.traitors.iter().any(|(who, _)| who.index() == at);
    let decided = |one: &LocalNodeProcess| {
        let text = fs::read_to_string(trace_of(one, folder)).unwrap_or_default();
        text.contains("\"event\":\"decide\"")
    };
    running.iter().enumerate().all(|(at, one)| is_traitor(at) || decided(one))
}
