//! Cuts one node off from a quorum while its clients write, and checks that no write that has timed
//! out takes effect when the node is back.

use std::time::Duration;

use quorate_etcd_api::proto::etcdserverpb::PutRequest;
use rustix::process::Signal;
use tokio::task::JoinSet;
use tokio::time::sleep;

use crate::client::EtcdNodeClient;
use crate::nemesis::Nemesis;
use crate::net::NodeConnectivity;
use crate::verdict::FINAL_TIMEOUT;

/// The deadline of each write during the outage.
const DEADLINE: Duration = Duration::from_millis(700);
/// The number of those writes, and the time between two. The node notices the outage meanwhile.
const WRITES: u32 = 10;
const INTERVAL: Duration = Duration::from_millis(250);

/// The ways in which a node loses its quorum. Each keeps the writes in another place.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Outage {
    /// The others are killed, and the node is stopped before they return.
    OthersKilled,
    /// The node is partitioned, so the writes wait in its queues and sockets.
    Partitioned,
    /// The others are paused, so the writes wait in their sockets.
    OthersPaused,
    /// The node is partitioned, and paused before it has noticed that its clients timed out.
    Paused,
}

/// Injects each kind of outage once.
pub(crate) async fn lose_quorum(nemesis: &mut Nemesis) -> Result<(), String> {
    for outage in [Outage::OthersKilled, Outage::Partitioned, Outage::OthersPaused, Outage::Paused]
    {
        let failed = |why| format!("{outage:?}: {why}");
        inject(nemesis, outage).await.map_err(failed)?;
    }
    Ok(())
}

async fn inject(nemesis: &mut Nemesis, outage: Outage) -> Result<(), String> {
    let (all, spec) = (Vec::from_iter(0..nemesis.n()), nemesis.cluster.spec.clone());
    let writers = Vec::from_iter(all.iter().copied().filter(|node| spec.takes_writes(*node)));
    let first = usize::from(nemesis.random_below(writers.len() as u16));
    let (node, other) = (writers[first], writers[(first + 1) % writers.len()]);
    let others = Vec::from_iter(all.iter().copied().filter(|one| *one != node));
    let client = connect(nemesis, node).await?;
    match outage {
        Outage::OthersKilled => others.iter().for_each(|one| nemesis.cluster.kill(*one)),
        Outage::OthersPaused => {
            others.iter().for_each(|one| nemesis.cluster.signal(*one, Signal::STOP))
        }
        Outage::Partitioned | Outage::Paused => {
            nemesis
                .cluster
                .net()
                .apply(&NodeConnectivity::only(spec.n, |a, b| a != node && b != node))?;
        }
    }
    nemesis.faults += 1;
    let may_lead = !spec.is_byzantine() && client.status().await.ok().is_none_or(|own| own.leads);
    let (mut keys, mut writes) = (Vec::new(), JoinSet::new());
    for number in 0..WRITES {
        sleep(INTERVAL).await;
        keys.push(format!("late-{}-{number}", nemesis.faults));
        writes.spawn(put_with_deadline(client.clone(), keys[number as usize].clone()));
    }
    if outage == Outage::Paused {
        nemesis.cluster.signal(node, Signal::STOP);
    }
    if writes.join_all().await.contains(&true) {
        return Err(format!("p{node} has acknowledged a write without a quorum"));
    }
    if outage == Outage::OthersKilled {
        nemesis.cluster.kill(node);
    }
    // A member on Simplex takes a batch for a quarter of a second after its deadline.
    sleep(2 * INTERVAL).await;
    nemesis.cluster.net().apply(&NodeConnectivity::full(spec.n))?;
    for one in &others {
        nemesis.cluster.signal(*one, Signal::CONT);
        nemesis.cluster.start(*one)?;
    }
    let after_outage = write_through(nemesis, other).await?;
    nemesis.heal(None)?;
    nemesis.wait_until_serving(&all).await?;
    // The node's earlier writes are in the log before this one, or never.
    write_through(nemesis, node).await?;
    let client = connect(nemesis, node).await?;
    for key in keys {
        let (found, _) = client.get(&key).await.map_err(|why| format!("{key}: {why:?}"))?;
        // A leader has the writes in its log, where they precede those of the next leader.
        if found.value.is_some() && !(may_lead && found.modified < after_outage) {
            return Err(format!("{key} timed out at p{node}, and was applied afterwards"));
        }
    }
    Ok(())
}

async fn connect(nemesis: &Nemesis, node: u16) -> Result<EtcdNodeClient, String> {
    EtcdNodeClient::connect(&nemesis.cluster.endpoints()[usize::from(node)], FINAL_TIMEOUT).await
}

/// Returns true if the write is acknowledged before its deadline.
async fn put_with_deadline(client: EtcdNodeClient, key: String) -> bool {
    let put = PutRequest { key: key.into(), value: "late".into(), ..Default::default() };
    let mut request = tonic::Request::new(put);
    request.set_timeout(DEADLINE);
    client.wait(client.kv().put(request)).await.is_ok()
}

/// Writes through `node` until that is acknowledged, and returns the revision.
async fn write_through(nemesis: &mut Nemesis, node: u16) -> Result<i64, String> {
    for _ in 0..5 {
        nemesis.wait_until_serving(&[node]).await?;
        if let Ok(revision) = connect(nemesis, node).await?.put("after-outage", "").await {
            return Ok(revision);
        }
    }
    Err(format!("p{node} takes no write after the outage"))
}
