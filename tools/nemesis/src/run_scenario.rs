//! Runs one fault injection scenario, from starting an empty cluster to reporting the verdict.

use std::sync::Arc;
use std::time::{Duration, Instant};

use quorate_server::{read_public_keys, stored_evidence};
use tokio::time::sleep;

use crate::client::EtcdNodeClient;
use crate::cluster::{ClusterSpec, TestCluster};
use crate::history::{HistoryRecorder, RecordedOp, longest_write_gap};
use crate::lease_workload::LeaseWorkload;
use crate::lock_workload::LockWorkload;
use crate::nemesis::Nemesis;
use crate::register_workload::{RegisterWorkload, read_all};
use crate::report::ScenarioReport;
use crate::scenarios::{FaultKind, FaultScenario};
use crate::verdict::{FINAL_TIMEOUT, Verdict, acknowledged};
use crate::watch_workload::WatchWorkload;

/// The time for which clients run before the first fault. `COOL_DOWN` is the time for which they
/// run after the last.
const WARM_UP: Duration = Duration::from_secs(1);
const COOL_DOWN: Duration = Duration::from_secs(1);
/// The id of the first client that does the final reads.
const FINAL_READER: u32 = 100;

/// The options for running one fault injection scenario: the cluster, the duration and the seed.
#[derive(Clone, Debug)]
pub(crate) struct ScenarioRunOptions {
    pub(crate) spec: ClusterSpec,
    pub(crate) seconds: u64,
    /// True if the clients make a light load.
    pub(crate) quick: bool,
    pub(crate) seed: u64,
    pub(crate) number: u32,
    /// The directory for the nodes' log output if a check fails.
    pub(crate) keep: Option<std::path::PathBuf>,
}

/// Runs a fault injection scenario on a fresh cluster and returns its report.
pub(crate) async fn run_scenario(
    scenario: FaultScenario,
    options: &ScenarioRunOptions,
) -> ScenarioReport {
    let began = Instant::now();
    let mut report = ScenarioReport::new(scenario, &options.spec, options.seed);
    if let Err(why) = run_on_cluster(scenario, options, &mut report).await {
        report.verdict.violations.push(why);
    }
    report.seconds = began.elapsed().as_secs_f64();
    report
}

/// A workload that runs alongside the register clients.
enum WatchOrLockWorkload {
    None,
    Watch(WatchWorkload),
    Lock(LockWorkload),
}

impl WatchOrLockWorkload {
    /// Stops the workload and checks its history. Returns the violations and a summary.
    async fn end(self, done: &[RecordedOp]) -> Result<(Vec<String>, Option<String>), String> {
        match self {
            Self::None => Ok((Vec::new(), None)),
            Self::Watch(watching) => watching.end(done).await,
            Self::Lock(locking) => locking.end().await,
        }
    }
}

async fn run_on_cluster(
    scenario: FaultScenario,
    options: &ScenarioRunOptions,
    report: &mut ScenarioReport,
) -> Result<(), String> {
    let mut group = TestCluster::make(options.spec.clone(), options.number)?;
    group.start_all()?;
    let all: Vec<u16> = (0..options.spec.n).collect();
    let mut nemesis = Nemesis::new(group, options.seed);
    nemesis.wait_until_serving(&all).await?;
    let endpoints = nemesis.cluster.write_endpoints();
    let extra = match scenario.kind {
        FaultKind::Watches => WatchOrLockWorkload::Watch(WatchWorkload::start(
            &endpoints,
            options.seed,
            options.spec.age.unwrap_or(1).max(1) as i64,
        )),
        FaultKind::Locks => {
            WatchOrLockWorkload::Lock(LockWorkload::start(&endpoints, options.seed))
        }
        _ => WatchOrLockWorkload::None,
    };
    let load = RegisterWorkload::start(&endpoints, options.seed, options.quick);
    let ttls = if options.quick { &[2, 2][..] } else { &[2, 2, 3, 3, 5, 5, 8, 8] };
    let leases = LeaseWorkload::start(&endpoints, options.seed, ttls);
    nemesis.history = load.history.clone();
    let from = Instant::now();
    sleep(WARM_UP).await;
    nemesis.until = Instant::now() + Duration::from_secs(options.seconds);
    let injected = scenario.kind.inject(&mut nemesis).await;
    leases.stop();
    let ended = finish(&mut nemesis, load, &all, injected.is_ok()).await;
    let done = nemesis.history.all();
    report.record_statistics(
        &nemesis,
        &done,
        longest_write_gap(&done, from, Instant::now() - COOL_DOWN),
    );
    report.verdict.check_history(&done);
    if ended.is_ok() {
        let compacts = matches!(extra, WatchOrLockWorkload::Watch(_));
        match extra.end(&done).await {
            Ok((violations, note)) => {
                report.verdict.add_violations(violations);
                report.notes.extend(note);
            }
            Err(why) => report.verdict.inconclusive.push(why),
        }
        check_nodes(&nemesis, &done, compacts, &mut report.verdict).await;
        let (violations, note) = leases.end().await;
        report.verdict.add_violations(violations);
        report.notes.push(note);
    }
    check_outputs(&nemesis.cluster, report);
    if options.spec.is_byzantine() {
        check_evidence(&nemesis.cluster, report)?;
    }
    if let (false, Some(folder)) = (injected.is_ok() && report.holds(), &options.keep) {
        nemesis.cluster.keep_logs(&folder.join(scenario.name))?;
    }
    injected.and(ended)
}

/// Heals all faults, waits until every node responds, stops the load, and reads every key through
/// each node. If the injection failed (`injected` is false), only stops the load and returns an
/// error.
async fn finish(
    nemesis: &mut Nemesis,
    load: RegisterWorkload,
    all: &[u16],
    injected: bool,
) -> Result<(), String> {
    let healed = if injected { nemesis.heal(None) } else { Ok(()) };
    let answered = match &healed {
        Ok(()) if injected => nemesis.wait_until_serving(all).await,
        _ => Ok(()),
    };
    sleep(COOL_DOWN).await;
    let record: Arc<HistoryRecorder> = load.end().await;
    healed.and(answered)?;
    if !injected {
        return Err("the final checks were skipped".into());
    }
    for (node, endpoint) in nemesis.cluster.correct_endpoints() {
        let known = EtcdNodeClient::connect(&endpoint, FINAL_TIMEOUT).await?;
        let read = read_all(&known, FINAL_READER + u32::from(node), &record).await;
        read.map_err(|why| format!("p{node} does not answer in the end: {why:?}"))?;
    }
    Ok(())
}

/// Checks that no assertion has failed, which a later kill or restart of the node would hide. Notes
/// how many snapshots were transferred.
fn check_outputs(cluster: &TestCluster, report: &mut ScenarioReport) {
    let mut snapshots = 0;
    for node in 0..cluster.spec.n {
        let output = cluster.output(node);
        let panics = output.lines().filter(|line| line.contains("panicked at"));
        report.verdict.add_violations(panics.map(|line| format!("p{node}: {line}")));
        snapshots += output.matches("installed a snapshot").count();
    }
    report.notes.extend((snapshots > 0).then(|| format!("transfers of a snapshot: {snapshots}")));
}

/// Checks that no correct member is convicted, and notes whether the traitor is.
fn check_evidence(cluster: &TestCluster, report: &mut ScenarioReport) -> Result<(), String> {
    let keys = read_public_keys(&cluster.disk(0).with_file_name("keys"));
    let keys = keys.map_err(|error| error.to_string())?;
    let all = (0..cluster.spec.n).flat_map(|node| stored_evidence(&cluster.disk(node), &keys));
    let (just, unjust): (Vec<_>, _) = all.partition(|it| cluster.spec.lies(it.member().0));
    report.verdict.add_violations(unjust.iter().map(|evidence| format!("unjustly, {evidence}")));
    report.notes.extend(just.first().map(ToString::to_string));
    Ok(())
}

/// Compares the nodes with each other and with the acknowledged writes. A compacted history was
/// already checked by the watch workload.
async fn check_nodes(
    nemesis: &Nemesis,
    done: &[RecordedOp],
    compacted: bool,
    verdict: &mut Verdict,
) {
    let mut nodes = Vec::new();
    for (number, endpoint) in nemesis.cluster.correct_endpoints() {
        match EtcdNodeClient::connect(&endpoint, FINAL_TIMEOUT).await {
            Ok(node) => nodes.push((number, node)),
            Err(why) => verdict.inconclusive.push(format!("p{number} {why}")),
        }
    }
    verdict.check_hashes(&nodes).await;
    // The hashes are equal, so checking one node covers all.
    if let Some((_, node)) = nodes.first().filter(|_| !compacted) {
        verdict.check_durability(done, node).await;
    }
    if acknowledged(done).next().is_none() {
        verdict.inconclusive.push("no write was acknowledged: nothing was tested".into());
    }
}
