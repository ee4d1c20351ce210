//! Launches the nodes of a local cluster, waits for them to finish, and judges their run.

use std::fs;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use quorate::Experiment;
use quorate::internal::NetworkRunner;
use quorate_files::write_private;
use quorate_report::Answer;
use quorate_report::failure::Failure;
use quorate_terminal::command_error::{CommandError, exit};
use quorate_terminal::executables::{arguments, name};
use quorate_terminal::file_io::check_outputs;
use quorate_terminal::text::{TICKS_PER_MS, quoted};
use quorate_trace::{Event, EventKind};
use quorate_wal::private_files::{create_dir_all, restrict, temporary_dir};
use serde_json::json;

use crate::node::Config;
use crate::options::DecisionArgs;
use crate::processes::{LocalNodeProcess, addresses, random_id, system_error};

/// The interval at which the launcher polls the exit status and traces of the local cluster's
/// nodes.
const POLL_INTERVAL: Duration = Duration::from_millis(20);
/// The minimum time without activity after which an idle cluster is quiescent. Twice the delay
/// bound is used if that is longer.
const QUIET_MS: u64 = 200;

/// Runs a cluster in the `--keep` folder, or in a temporary folder. That folder is kept if the
/// verdict is a violation or is inconclusive. Returns the exit code of the verdict.
///
/// # Errors
/// If the folder is in use, or a process cannot be started or fails.
pub fn launch(experiment: &Experiment, args: &DecisionArgs) -> Result<u8, Failure> {
    check_outputs(&args.output, &[])?;

    if let Some(folder) = &args.keep {
        // The members of a store keep their configuration in p0.toml, p1.toml and so on.
        if folder.join("p0.toml").exists() {
            let folder = folder.display();
            return Err(Failure::usage(format!(
                "{folder} has a store: take another folder for --keep"
            )));
        }
        return run_cluster(experiment, args, folder);
    }
    let temporary = temporary_dir(&std::env::temp_dir(), "quorate-").map_err(system_error)?;
    let code = run_cluster(experiment, args, temporary.path())?;
    if code != exit::AS_EXPECTED {
        let _ = temporary.keep();
    }
    Ok(code)
}

fn run_cluster(experiment: &Experiment, args: &DecisionArgs, folder: &Path) -> Result<u8, Failure> {
    // The question is validated before any process starts.
    if !experiment.descriptor.roles.is_empty() {
        return Err(
            quorate::Error::question("roles do not run on sockets: take `quorate run`").into()
        );
    }
    let runner = NetworkRunner::new(experiment)?;
    runner.plan()?;
    let cluster = random_id()?;
    let mut running = start(experiment, cluster, folder)?;
    let ended = wait(&mut running, experiment, folder);
    for node in &mut running {
        node.kill();
    }
    ended?;
    let files: Vec<PathBuf> = running.iter().map(|node| trace_of(node, folder)).collect();
    let verdict = crate::verdict::judge(&runner, cluster, &files)?;
    let words = arguments().iter().skip(1).map(|word| quoted(&word.to_string_lossy()));
    let mut answer = Answer::new(&verdict);
    answer.command = "up";
    answer.reproduce = format!("{} {}", name(), Vec::from_iter(words).join(" "));
    answer.present(&args.output)
}

fn trace_of(node: &LocalNodeProcess, folder: &Path) -> PathBuf {
    folder.join(format!("{}.jsonl", node.name))
}

fn start(
    experiment: &Experiment,
    cluster: u64,
    folder: &Path,
) -> Result<Vec<LocalNodeProcess>, Failure> {
    create_dir_all(folder).map_err(system_error)?;
    // A folder with other files is the user's, and keeps its mode. The new files are private
    // anyway, so it does no harm if the mode cannot be changed.
    if fs::read_dir(folder).is_ok_and(|mut entries| entries.next().is_none()) {
        let _ = restrict(folder);
    }

    let peers: Vec<String> =
        addresses(experiment.group.n, None)?.into_iter().map(|node| node.peers).collect();
    let mut all = Vec::new();
    for number in 0..experiment.group.n {
        let name = format!("p{number}");
        let config = folder.join(format!("{name}.json"));
        if config.exists() {
            return Err(Failure::usage(format!(
                "{} has a run already: take another folder for --keep",
                folder.display()
            )));
        }
        let question = experiment.question.clone();
        let text = json!(Config { process: number, cluster, peers: peers.clone(), question });
        write_private(&config, text.to_string().as_bytes()).map_err(system_error)?;
        all.push(LocalNodeProcess::new(name, config));
    }
    for node in &mut all {
        node.start("node", folder)?;
    }
    Ok(all)
}

/// Waits until all nodes have exited successfully: at their own deadline, or on SIGTERM, which is
/// sent once all have decided or the cluster is quiescent.
fn wait(
    running: &mut [LocalNodeProcess],
    experiment: &Experiment,
    folder: &Path,
) -> Result<(), Failure> {
    let bound = experiment.setup().delay_ticks / TICKS_PER_MS;
    let quiet = Duration::from_millis(QUIET_MS.max(2 * bound));
    let mut last_change = (Vec::new(), Instant::now());
    let mut is_stopping = false;
    loop {
        let mut left = 0;
        for node in &mut *running {
            let Some(status) = node.poll_exit() else {
                left += usize::from(node.is_running());
                continue;
            };
            if !status.success() {
                let text =
                    format!("{} has not run to its end: {}", node.name, node.last_log_line(folder));
                return Err(CommandError { code: exit::NOT_AS_EXPECTED, text }.into());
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
            last_change.1.elapsed() > quiet && running.iter().all(|node| is_idle(node, folder));
        if !is_stopping && (is_quiescent || have_decided(running, experiment, folder)) {
            is_stopping = true;
            running.iter().for_each(LocalNodeProcess::terminate);
        }
        std::thread::sleep(POLL_INTERVAL);
    }
}

fn trace_sizes(running: &[LocalNodeProcess], folder: &Path) -> Vec<u64> {
    let size =
        |node: &LocalNodeProcess| fs::metadata(trace_of(node, folder)).map_or(0, |data| data.len());
    running.iter().map(size).collect()
}

/// Returns true if a node reports that it has no pending timer.
fn is_idle(node: &LocalNodeProcess, folder: &Path) -> bool {
    fs::read(folder.join(format!("{}.idle", node.name))).is_ok_and(|content| content == b"yes")
}

/// Returns true if the trace of every non-Byzantine node contains a decision.
fn have_decided(running: &[LocalNodeProcess], experiment: &Experiment, folder: &Path) -> bool {
    let is_traitor = |at: usize| experiment.traitors.iter().any(|(who, _)| who.index() == at);
    let decided = |node: &LocalNodeProcess| {
        let text = fs::read_to_string(trace_of(node, folder)).unwrap_or_default();
        let mut events = text.lines().flat_map(serde_json::from_str::<Event>);
        events.any(|event| matches!(event.kind, EventKind::Decide { .. }))
    };
    running.iter().enumerate().all(|(at, node)| is_traitor(at) || decided(node))
}
