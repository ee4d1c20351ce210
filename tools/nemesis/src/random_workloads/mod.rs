//! Test rounds that each run a randomised workload on a fresh cluster: the sizes, counts and kinds
//! of requests are drawn from a seed. Every round is checked for safety. Without faults it must
//! also have no election, no failed request, and fast small requests.

mod bulk_keys;
mod latency_probes;
mod leases;
mod maintenance;
mod shared_round_state;
mod watches;
mod workload_spec;

use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::Ordering::SeqCst;
use std::time::{Duration, Instant};

use rustix::process::Signal;
use tokio::task::JoinSet;
use tokio::time::{sleep, timeout};

use self::latency_probes::LatencyProbeThreads;
use self::shared_round_state::{
    CheckResult, NamedCounters, REQUEST_TIMEOUT, SharedWorkloadState, lock,
};
use self::watches::WorkloadWatchStreams;
use self::workload_spec::RandomWorkloadSpec;
use crate::client::EtcdNodeClient;
use crate::cluster::{ClusterSpec, TestCluster};
use crate::history::HistoryRecorder;
use crate::nemesis::Nemesis;
use crate::register_workload::{RegisterWorkload, read_all};
use crate::verdict::Verdict;

/// The latency bound of a small request without faults. `--quick` allows three times as long.
const LATENCY_BOUND: Duration = Duration::from_secs(1);
/// The time limit for the workload of one randomised test round, and again for the comparison of
/// the members afterwards. Exceeding it counts as a violation.
const ROUND_TIMEOUT: Duration = Duration::from_secs(240);
/// The number of test rounds with randomised workloads that `--quick` runs: one for each kind of
/// value size.
const QUICK_ROUNDS: u64 = 3;
/// The id of the first client that does the final reads.
const FINAL_READER: u32 = 100;

type WorkloadTaskSet = JoinSet<CheckResult>;

/// Waits for all tasks, or for the first violation.
async fn join(mut tasks: WorkloadTaskSet) -> CheckResult {
    while let Some(ended) = tasks.join_next().await {
        ended.map_err(|error| error.to_string())??;
    }
    Ok(())
}

/// The options for a series of rounds with randomised workloads.
pub(crate) struct RandomWorkloadOptions {
    pub(crate) spec: ClusterSpec,
    /// The seed of the first test round's random workload. Each further round has the next seed.
    pub(crate) seed: u64,
    /// The time after which no further test round starts. `None` selects the quick mode, with a
    /// fixed number of rounds.
    pub(crate) time: Option<Duration>,
    /// The directory in which to save the nodes' log output if a test round fails.
    pub(crate) keep: Option<PathBuf>,
}

/// The verdict and statistics of one test round with a randomised workload.
#[derive(Default)]
struct WorkloadRoundOutcome {
    verdict: Verdict,
    counts: NamedCounters,
    slowest: Duration,
}

/// Writes the initial keys of a test round, and then runs its writers, readers, leases and
/// maintenance requests concurrently for the configured time.
async fn load(round: &Arc<SharedWorkloadState>) -> CheckResult {
    let shape = &round.spec;
    *lock(&round.phase) = "loading keys";
    round.fill().await?;
    round.count("keys", round.keys());
    *lock(&round.phase) = "the mixed load";
    let mut tasks: WorkloadTaskSet =
        (0..shape.writers).map(|at| round.clone().overwrite(at)).collect();
    for number in 0..shape.slow_readers {
        tasks.spawn(round.clone().slow_reader(number));
    }
    tasks.spawn(round.clone().small_leases());
    (shape.pages > 0).then(|| tasks.spawn(round.clone().pages()));
    (shape.leased_keys > 0).then(|| tasks.spawn(round.clone().large_lease()));
    shape.long_transactions.then(|| tasks.spawn(round.clone().long_transactions()));
    shape.compactions.then(|| tasks.spawn(round.clone().compactions()));
    shape.hashes.then(|| tasks.spawn(round.clone().hashes()));
    shape.snapshots.then(|| tasks.spawn(round.clone().snapshots()));
    let timer = async {
        sleep(shape.mix_time).await;
        round.stop.store(true, SeqCst);
        Ok(())
    };
    tokio::try_join!(join(tasks), timer).map(drop)
}

/// Checks the store's keys, watch events and leases after a test round's workload, also deleting
/// all keys and compacting if the workload includes that.
async fn check(round: &Arc<SharedWorkloadState>, watches: &WorkloadWatchStreams) -> CheckResult {
    *lock(&round.phase) = "reading all keys";
    round.scan().await?;
    if round.spec.delete {
        *lock(&round.phase) = "deleting all keys";
        round.delete().await?;
        round.scan().await?;
    }
    *lock(&round.phase) = "waiting for events";
    watches.check(round).await?;
    *lock(&round.phase) = "waiting for leases to expire";
    round.check_leases().await?;
    if round.spec.compactions {
        *lock(&round.phase) = "the last compaction";
        round.compact(round.revision().await?).await?;
    }
    Ok(())
}

/// Repeatedly kills or pauses one member, or kills all, until the test round's concurrent workload
/// ends. Does nothing if the round has no faults.
async fn inject_faults(nemesis: &mut Nemesis, round: &SharedWorkloadState) -> CheckResult {
    let all: Vec<u16> = (0..nemesis.n()).collect();
    while round.spec.faults && round.is_running() {
        nemesis.sleep_between(500, 4_000).await;
        let node = if nemesis.random_below(2) == 0 {
            nemesis.leader().await?.0
        } else {
            nemesis.random_below(nemesis.n())
        };
        match nemesis.random_below(7) {
            0 => all.iter().for_each(|node| nemesis.cluster.kill(*node)),
            1..4 => nemesis.cluster.kill(node),
            _ => nemesis.cluster.signal(node, Signal::STOP),
        }
        round.count("faults", 1);
        nemesis.sleep_between(200, 3_000).await;
        nemesis.heal(None)?;
        nemesis.wait_until_serving(&all).await?;
    }
    Ok(())
}

/// Runs one test round's workload with its watches while injecting faults, and then checks the
/// store.
async fn work(nemesis: &mut Nemesis, round: &Arc<SharedWorkloadState>) -> CheckResult {
    let mut followers = WorkloadTaskSet::new();
    let watches = WorkloadWatchStreams::start(round, &mut followers);
    let work = async {
        tokio::try_join!(load(round), inject_faults(nemesis, round))?;
        check(round, &watches).await
    };
    tokio::select! {
        done = timeout(ROUND_TIMEOUT, work) => done.unwrap_or(Err("the round does not end".into())),
        Some(ended) = followers.join_next() => ended.map_err(|error| error.to_string())?,
    }
}

/// Compares the members with each other and with the acknowledged writes, after a full restart if
/// the workload has one.
async fn compare(
    nemesis: &mut Nemesis,
    round: &Arc<SharedWorkloadState>,
    record: &HistoryRecorder,
    to: &mut Verdict,
) -> CheckResult {
    let all: Vec<u16> = (0..nemesis.n()).collect();
    if round.spec.restart {
        all.iter().for_each(|node| nemesis.cluster.kill(*node));
    }
    nemesis.heal(None)?;
    nemesis.wait_until_serving(&all).await?;
    round.reconnect();
    round.scan().await?;
    round.check_leases().await?;
    let mut nodes = Vec::new();
    for (number, url) in (0..).zip(nemesis.cluster.endpoints()) {
        let node = EtcdNodeClient::connect(&url, REQUEST_TIMEOUT).await?;
        let read = read_all(&node, FINAL_READER + u32::from(number), record).await;
        read.map_err(|why| format!("p{number} does not answer in the end: {why:?}"))?;
        nodes.push((number, node));
    }
    round.next_revision().await?;
    to.check_hashes(&nodes).await;
    let mut done = record.all();
    done.retain(|one| one.revision > round.compacted.load(SeqCst));
    to.check_durability(&done, &nodes[0].1).await;
    Ok(())
}

impl RandomWorkloadOptions {
    async fn round(
        &self,
        nemesis: &mut Nemesis,
        shape: RandomWorkloadSpec,
        outcome: &mut WorkloadRoundOutcome,
    ) -> CheckResult {
        let WorkloadRoundOutcome { verdict, counts, slowest } = outcome;
        nemesis.cluster.start_all()?;
        nemesis.wait_until_serving(&(0..nemesis.n()).collect::<Vec<_>>()).await?;
        let (urls, (_, term)) = (nemesis.cluster.endpoints(), nemesis.leader().await?);
        let round = Arc::new(SharedWorkloadState::new(shape, urls.clone())?);
        let clients = RegisterWorkload::start(&urls, round.spec.seed, self.time.is_none());
        let threads = LatencyProbeThreads::start(&round, urls);
        let worked = work(nemesis, &round).await;
        verdict.add_violations(
            worked.clone().err().map(|why| format!("{}: {why}", lock(&round.phase))),
        );
        let (record, probed) = tokio::join!(clients.end(), threads.end());
        round.count("operations in histories", record.all().len() as u64);
        *counts = lock(&round.counts).clone();
        let phase;
        (*slowest, phase) = probed.slowest;
        if !round.spec.faults {
            let bound = if self.time.is_some() { LATENCY_BOUND } else { 3 * LATENCY_BOUND };
            let last =
                nemesis.statuses().await.into_iter().flatten().map(|status| status.term).max();
            let (took, failures) = (slowest.as_secs_f64(), probed.failures);
            let violations = [
                (last != Some(term)).then(|| format!("the term went from {term} to {last:?}")),
                (*slowest > bound).then(|| format!("{phase}: a small request took {took:.2} s")),
                (failures > 0).then(|| format!("{failures} small requests failed")),
            ];
            verdict.add_violations(violations.into_iter().flatten());
        }
        let compared = match worked {
            Ok(()) => timeout(ROUND_TIMEOUT, compare(nemesis, &round, &record, verdict)).await,
            Err(_) => Ok(nemesis.heal(None)),
        };
        verdict.check_history(&record.all());
        compared.unwrap_or(Err("the comparison of the members does not end".into()))
    }

    /// Runs the test rounds with randomised workloads, printing a line for each and then the
    /// totals. Returns true if all pass.
    pub(crate) async fn run(&self) -> CheckResult<bool> {
        let (began, mut total, mut slowest) =
            (Instant::now(), NamedCounters::new(), Duration::ZERO);
        let mut holds = true;
        for seed in self.seed.. {
            let shape = RandomWorkloadSpec::draw(seed, self.time.is_none());
            let (round_began, mut outcome) = (Instant::now(), WorkloadRoundOutcome::default());
            let mut nemesis =
                Nemesis::new(TestCluster::make(self.spec.clone(), seed as u32)?, seed);
            let ended = self.round(&mut nemesis, shape.clone(), &mut outcome).await;
            let WorkloadRoundOutcome { mut verdict, counts, slowest: took } = outcome;
            verdict.add_violations(ended.err());
            println!(
                "seed {seed}: {} after {:.0} s, {} keys loaded, slowest probe {} ms; {shape}",
                verdict.word(),
                round_began.elapsed().as_secs_f64(),
                counts.get("keys").unwrap_or(&0),
                took.as_millis(),
            );
            verdict
                .violations
                .iter()
                .chain(&verdict.inconclusive)
                .for_each(|what| println!("    {what}"));
            if let (false, Some(folder)) = (verdict.holds(), &self.keep) {
                nemesis.cluster.keep_logs(&folder.join(format!("seed-{seed}")))?;
            }
            holds &= verdict.holds();
            slowest = slowest.max(if shape.faults { Duration::ZERO } else { took });
            let rounds = [
                ("rounds", 1),
                ("rounds with faults", shape.faults.into()),
                ("rounds that do not hold", (!verdict.holds()).into()),
            ];
            for (name, count) in counts.into_iter().chain(rounds) {
                *total.entry(name).or_default() += count;
            }
            if self.time.map_or(total["rounds"] == QUICK_ROUNDS, |time| began.elapsed() >= time) {
                break;
            }
        }
        total.iter().for_each(|(name, count)| println!("{count:>14} {name}"));
        println!("{:>14} ms for the slowest probe without faults", slowest.as_millis());
        Ok(holds)
    }
}
