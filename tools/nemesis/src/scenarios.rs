//! The catalogue of fault scenarios.

use std::time::{Duration, Instant};

use rustix::process::Signal;
use tokio::time::sleep;

use crate::cluster::NodeStorageKind;
use crate::data_dir_faults::{DataDirFault, misplace};
use crate::nemesis::{Nemesis, POLL_INTERVAL, in_election_timeouts};
use crate::net::NodeConnectivity;
use crate::power_cuts::{self, PowerCutScope};
use crate::{disk_faults, late_writes};

/// The number of election timeouts within which the cluster must recover from a partial partition.
const RECOVERY_BOUND: f64 = 4.0;
/// The maximum duration of a partition from which the cluster does not recover. It also limits the
/// wait for a leader after healing.
const PARTITION_TIMEOUT: Duration = Duration::from_secs(40);
/// The time for which one node is cut off from the leader beforehand, so that its log lags. It is
/// below the election timeout.
const LAG_TIME: Duration = Duration::from_millis(800);

/// The kind of fault that a scenario injects.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum FaultKind {
    KillAny,
    KillLeader,
    StopLeader,
    Halves,
    LeaderInMinority,
    Star,
    Bridge,
    Constrained,
    Partial,
    NoQuorum,
    DiskFull,
    SyncFails,
    BitInLog,
    BitInSnapshot,
    BitInValues,
    Misplaced(DataDirFault),
    PowerCut(PowerCutScope),
    /// Random kills, pauses and partitions under the watch workload; `Locks` uses the lock
    /// workload.
    Watches,
    Locks,
}

/// A named fault scenario with its default cluster size.
#[derive(Clone, Copy, Debug)]
pub(crate) struct FaultScenario {
    pub(crate) name: &'static str,
    pub(crate) kind: FaultKind,
    pub(crate) nodes: u16,
    /// The time in seconds for which the scenario injects faults when run with `--quick`.
    pub(crate) quick_seconds: u64,
    pub(crate) about: &'static str,
}

const fn scenario(
    name: &'static str,
    kind: FaultKind,
    nodes: u16,
    quick_seconds: u64,
    about: &'static str,
) -> FaultScenario {
    FaultScenario { name, kind, nodes, quick_seconds, about }
}

const fn misplaced(name: &'static str, fault: DataDirFault, about: &'static str) -> FaultScenario {
    scenario(name, FaultKind::Misplaced(fault), 3, 0, about)
}

const fn power(name: &'static str, scope: PowerCutScope, about: &'static str) -> FaultScenario {
    scenario(name, FaultKind::PowerCut(scope), 3, 2, about)
}

/// All fault injection scenarios, each with its name, fault, default cluster size and description.
pub(crate) const ALL: &[FaultScenario] = &[
    scenario("kill-any", FaultKind::KillAny, 3, 6, "kill -9 of any node, now and then of all"),
    scenario("kill-leader", FaultKind::KillLeader, 3, 6, "kill -9 of the leader, again and again"),
    scenario("stop-leader", FaultKind::StopLeader, 3, 8, "SIGSTOP of the leader, and SIGCONT"),
    scenario("partition-halves", FaultKind::Halves, 5, 6, "two parts that do not reach each other"),
    scenario("partition-leader", FaultKind::LeaderInMinority, 5, 6, "the leader with a minority"),
    scenario("partition-s1", FaultKind::Star, 5, 1, "a star: everybody reaches one follower only"),
    scenario("partition-s2", FaultKind::Bridge, 5, 1, "the leader reaches one follower only"),
    scenario(
        "partition-s3",
        FaultKind::Constrained,
        5,
        1,
        "the leader is alone, and the others reach only one whose log is behind",
    ),
    scenario("partition-s4", FaultKind::Partial, 5, 1, "the leader does not reach two of four"),
    scenario("no-quorum", FaultKind::NoQuorum, 3, 0, "writes time out at a node without a quorum"),
    scenario(
        "disk-full",
        FaultKind::DiskFull,
        3,
        6,
        "one node's disk fills up, and is freed again",
    ),
    scenario(
        "sync-fails",
        FaultKind::SyncFails,
        3,
        6,
        "a sync fails; the process is started again",
    ),
    scenario("bit-log", FaultKind::BitInLog, 3, 4, "one bit of a stopped node's log is flipped"),
    scenario(
        "bit-state",
        FaultKind::BitInSnapshot,
        3,
        4,
        "one bit of a node's snapshot is flipped",
    ),
    scenario("bit-values", FaultKind::BitInValues, 3, 0, "bits of a node's old values are flipped"),
    misplaced("folder-exchanged", DataDirFault::Exchanged, "two nodes have each other's folders"),
    misplaced("folder-copied", DataDirFault::Copied, "a node has a copy of another's folder"),
    misplaced("folder-older", DataDirFault::Older, "a node has an older copy of its own folder"),
    misplaced("folder-emptied", DataDirFault::Emptied, "a node has an empty folder"),
    misplaced(
        "folder-foreign",
        DataDirFault::Foreign,
        "a node has the folder of another cluster's node",
    ),
    power("power-cut-one", PowerCutScope::One, "one node loses power, and its unsynced data"),
    power("power-cut-majority", PowerCutScope::Majority, "two of three lose power at one moment"),
    power("power-cut-all", PowerCutScope::All, "all lose power at one moment"),
    scenario("watches", FaultKind::Watches, 3, 12, "kills, pauses and partitions, with watches"),
    scenario("locks", FaultKind::Locks, 3, 12, "kills, pauses and partitions, with a lock"),
];

impl FaultKind {
    /// Returns whether the scenario can run only against Quorate.
    pub(crate) fn is_quorate_only(self) -> bool {
        matches!(self, Self::SyncFails | Self::BitInLog | Self::BitInSnapshot | Self::DiskFull)
            || matches!(
                self,
                Self::Misplaced(_) | Self::PowerCut(_) | Self::Locks | Self::BitInValues
            )
    }

    /// Returns whether the scenario suits a group with gateways, in which nobody leads for long.
    pub(crate) fn suits_gateways(self) -> bool {
        matches!(self, Self::KillAny | Self::Halves | Self::Watches | Self::Locks)
            || matches!(self, Self::NoQuorum | Self::BitInValues)
            || matches!(self, Self::PowerCut(PowerCutScope::Majority | PowerCutScope::All))
    }

    /// Returns the number of log entries between snapshots, if the scenario needs them often.
    pub(crate) fn snapshot(self, quick: bool) -> Option<u32> {
        let often = matches!(self, Self::DiskFull | Self::BitInSnapshot | Self::KillAny)
            || matches!(self, Self::Watches | Self::Locks | Self::BitInValues);
        (often || matches!(self, Self::PowerCut(_))).then_some(if quick { 30 } else { 200 })
    }

    /// Returns the kind of disk that the scenario needs.
    pub(crate) fn disks(self) -> NodeStorageKind {
        match self {
            Self::DiskFull => NodeStorageKind::Small,
            Self::PowerCut(_) => NodeStorageKind::Images,
            _ => NodeStorageKind::Shared,
        }
    }

    /// Returns the bound on recovery after a partition, in election timeouts, if it is checked.
    pub(crate) fn recovery_bound(self) -> Option<f64> {
        let cut = matches!(self, Self::Star | Self::Bridge | Self::Constrained | Self::Partial);
        cut.then_some(RECOVERY_BOUND)
    }

    /// Injects this kind of fault into the cluster repeatedly, until the scenario's time is up.
    pub(crate) async fn inject(self, nemesis: &mut Nemesis) -> Result<(), String> {
        loop {
            match self {
                Self::KillAny => kill_any(nemesis).await?,
                Self::KillLeader => kill_leader(nemesis).await?,
                Self::StopLeader => stop_leader(nemesis).await?,
                Self::Halves => halves(nemesis).await?,
                Self::LeaderInMinority => leader_in_minority(nemesis).await?,
                Self::Star | Self::Bridge | Self::Constrained | Self::Partial => {
                    partial_partition(self, nemesis).await?;
                }
                Self::NoQuorum => late_writes::lose_quorum(nemesis).await?,
                Self::BitInValues => disk_faults::damage_values(nemesis).await?,
                Self::DiskFull => disk_faults::fill_disk(nemesis).await?,
                Self::SyncFails => disk_faults::sync_fails(nemesis).await?,
                Self::BitInLog => disk_faults::flip_bit(nemesis, false).await?,
                Self::BitInSnapshot => disk_faults::flip_bit(nemesis, true).await?,
                Self::Misplaced(fault) => misplace(nemesis, fault).await?,
                Self::PowerCut(scope) => power_cuts::cut(nemesis, scope).await?,
                Self::Watches | Self::Locks => any_fault(nemesis).await?,
            }
            if !nemesis.has_time_left() {
                return Ok(());
            }
            nemesis.sleep_between(500, 2_000).await;
        }
    }
}

async fn any_fault(nemesis: &mut Nemesis) -> Result<(), String> {
    match nemesis.random_below(5) {
        0 => kill_any(nemesis).await,
        1 => kill_leader(nemesis).await,
        2 => stop_leader(nemesis).await,
        3 => halves(nemesis).await,
        _ => leader_in_minority(nemesis).await,
    }
}

async fn kill_any(nemesis: &mut Nemesis) -> Result<(), String> {
    let (n, all) = (nemesis.n(), nemesis.random_below(5) == 0);
    let first = nemesis.random_below(n);
    let count = if all { n } else { 1 + nemesis.random_below((n - 1) / 2) };
    for step in 0..count {
        nemesis.cluster.kill((first + step) % n);
    }
    nemesis.faults += 1;
    nemesis.sleep_between(200, 2_500).await;
    nemesis.cluster.start_all()
}

async fn kill_leader(nemesis: &mut Nemesis) -> Result<(), String> {
    let (leader, _) = nemesis.leader().await?;
    nemesis.cluster.kill(leader);
    nemesis.faults += 1;
    nemesis.sleep_between(200, 4_000).await;
    nemesis.cluster.start(leader)
}

/// Pauses the leader with SIGSTOP, half of the time for less than the election timeout.
async fn stop_leader(nemesis: &mut Nemesis) -> Result<(), String> {
    let (leader, _) = nemesis.leader().await?;
    nemesis.cluster.signal(leader, Signal::STOP);
    nemesis.faults += 1;
    match nemesis.random_below(2) {
        0 => nemesis.sleep_between(100, 1_000).await,
        _ => nemesis.sleep_between(1_500, 5_000).await,
    }
    nemesis.cluster.signal(leader, Signal::CONT);
    Ok(())
}

async fn halves(nemesis: &mut Nemesis) -> Result<(), String> {
    let n = nemesis.n();
    let sides: Vec<bool> = (0..n).map(|_| nemesis.random_below(2) == 0).collect();
    let side = |node: u16| sides[usize::from(node)];
    nemesis.partition(&NodeConnectivity::only(n, |a, b| side(a) == side(b)))?;
    nemesis.sleep_between(1_000, 5_000).await;
    nemesis.heal(None)
}

async fn leader_in_minority(nemesis: &mut Nemesis) -> Result<(), String> {
    let (leader, _) = nemesis.leader().await?;
    let n = nemesis.n();
    let first = nemesis.random_below(n);
    let others = (0..n).map(|step| (first + step) % n).filter(|node| *node != leader);
    let mut minority: Vec<u16> = others.take(usize::from((n - 1) / 2 - 1)).collect();
    minority.push(leader);
    nemesis.partition(&NodeConnectivity::only(n, |a, b| {
        minority.contains(&a) == minority.contains(&b)
    }))?;
    nemesis.sleep_between(2_000, 5_000).await;
    nemesis.heal(None)
}

/// Applies one of the four partial partitions, measures the time to the next acknowledged write,
/// and heals the network after some more load.
async fn partial_partition(kind: FaultKind, nemesis: &mut Nemesis) -> Result<(), String> {
    let ((leader, term), n) = (nemesis.leader().await?, nemesis.n());
    // `hub` is the follower that can still win an election.
    let hub = (leader + 1 + nemesis.random_below(n - 1)) % n;
    let other = (0..n).find(|node| *node != leader && *node != hub).unwrap_or(hub);
    let (connectivity, probed) = match kind {
        FaultKind::Star => (NodeConnectivity::only(n, |a, _| a == hub), hub),
        FaultKind::Bridge => {
            let reaches = |a, b| (a != leader && b != leader) || a == hub;
            (NodeConnectivity::only(n, reaches), hub)
        }
        FaultKind::Constrained => {
            nemesis.partition(&NodeConnectivity::only(n, |a, b| {
                (a, b) != (leader, hub) && (b, a) != (leader, hub)
            }))?;
            sleep(LAG_TIME).await;
            (NodeConnectivity::only(n, |a, b| a == hub && b != leader), hub)
        }
        _ => {
            let far = |node| node == hub || node == other;
            let reaches = |a, b| !(a == leader && far(b) || b == leader && far(a));
            (NodeConnectivity::only(n, reaches), leader)
        }
    };
    let is_ready = kind != FaultKind::Constrained || is_behind(nemesis, hub, leader).await;
    if nemesis.leader().await? != (leader, term) || !is_ready {
        // The leader changed, or the hub did not fall behind, so there is nothing to measure.
        nemesis.skipped += 1;
        return nemesis.heal(None);
    }
    let began = nemesis.partition(&connectivity)?;
    let took = nemesis.measure_recovery(probed, began, began + PARTITION_TIMEOUT).await;
    sleep(Duration::from_secs(2)).await;
    if kind == FaultKind::Partial {
        let terms: Vec<u64> =
            nemesis.statuses().await.iter().flatten().map(|status| status.term).collect();
        let risen = terms.iter().max().is_some_and(|now| *now > term);
        nemesis.notes.extend(risen.then(|| format!("the term rose from {term}: {terms:?}")));
    }
    if took.is_none_or(|took| in_election_timeouts(took) > RECOVERY_BOUND) {
        let terms: Vec<Option<u64>> = nemesis
            .statuses()
            .await
            .iter()
            .map(|status| status.map(|status| status.term))
            .collect();
        nemesis.notes.push(format!("term {term} before the cut of p{leader}, then {terms:?}"));
    }
    nemesis.heal(None)?;
    wait_for_leader(nemesis).await
}

/// Returns whether a node's commit index is below that of every other follower.
async fn is_behind(nemesis: &Nemesis, node: u16, leader: u16) -> bool {
    let status = nemesis.statuses().await;
    let committed = |at: u16| status[usize::from(at)].map(|status| status.committed);
    let mut others = (0..nemesis.n()).filter(|at| *at != node && *at != leader);
    committed(node).is_some_and(|own| others.all(|at| committed(at).is_some_and(|at| own < at)))
}

/// Waits until every node knows a leader.
async fn wait_for_leader(nemesis: &mut Nemesis) -> Result<(), String> {
    let until = Instant::now() + PARTITION_TIMEOUT;
    while Instant::now() < until {
        if nemesis
            .statuses()
            .await
            .iter()
            .all(|status| status.is_some_and(|status| status.knows_leader))
        {
            sleep(Duration::from_secs(1)).await;
            return Ok(());
        }
        sleep(POLL_INTERVAL).await;
    }
    Err(format!(
        "a node has no leader {} s after the partition healed",
        PARTITION_TIMEOUT.as_secs()
    ))
}
