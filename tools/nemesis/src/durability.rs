//! Tests the durability of acknowledged writes: all nodes of a group started by `quorate up` lose
//! power right after the last acknowledgement.

use std::io::{BufRead, BufReader};
use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};

use quorate_server::Config;
use rustix::process::{Pid, Signal, kill_process, test_kill_process};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio::time::{sleep, timeout};

use crate::client::EtcdNodeClient;
use crate::disk_images::DiskImage;

/// The number of sequential writes that are acknowledged before the power cut in the durability
/// test.
const WRITES: u32 = 60;
const NODES: u16 = 3;
/// The timeout of one request. `READY_TIMEOUT` bounds the wait for a restarted node.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(10);
const READY_TIMEOUT: Duration = Duration::from_secs(60);
const POLL_INTERVAL: Duration = Duration::from_millis(50);

/// A cluster of local store processes that `quorate up` has started.
struct LocalCluster {
    child: Child,
    clients: Vec<String>,
    /// The process ids of the nodes.
    pids: Vec<Pid>,
}

impl LocalCluster {
    fn start(program: &Path, protocol: &str, folder: &Path) -> Result<Self, String> {
        let n = NODES.to_string();
        let mut command = Command::new(program);
        command.args(["up", protocol, "--nodes", &n, "--keep"]).arg(folder);
        let spawned = command.stdin(Stdio::null()).stdout(Stdio::piped()).spawn();
        let mut child = spawned.map_err(|error| format!("{command:?}: {error}"))?;
        let stdout = child.stdout.take().ok_or("it says nothing")?;
        let mut pids = Vec::new();
        for line in BufReader::new(stdout).lines() {
            let line = line.map_err(|error| error.to_string())?;
            let mut fields = line.split_whitespace().skip(1);
            if fields.next() == Some("process") {
                let pid = fields.next().and_then(|pid| pid.parse().ok());
                pids.extend(pid.and_then(Pid::from_raw));
            }
            if line.starts_with("Ctrl-C") {
                break;
            }
        }
        if pids.len() != usize::from(NODES) {
            let _ = child.wait();
            return Err("the cluster does not start".into());
        }
        let config = Config::read(&folder.join("p0.toml")).map_err(|error| error.to_string())?;
        let clients = config.members.into_iter().map(|one| one.clients).collect();
        Ok(Self { child, clients, pids })
    }

    async fn node(&self, at: usize) -> Result<EtcdNodeClient, String> {
        EtcdNodeClient::connect(&format!("http://{}", self.clients[at]), REQUEST_TIMEOUT).await
    }

    /// Returns the number of syncs of each node so far.
    async fn syncs(&self) -> Result<Vec<u64>, String> {
        let mut all = Vec::new();
        for client in &self.clients {
            all.push(batches(client).await?);
        }
        Ok(all)
    }
}

impl Drop for LocalCluster {
    fn drop(&mut self) {
        for pid in &self.pids {
            let _ = kill_process(*pid, Signal::KILL);
        }
        let _ = self.child.kill();
        let _ = self.child.wait();
        // The disk cannot be unmounted while any of the processes is alive.
        let until = Instant::now() + REQUEST_TIMEOUT;
        while self.pids.iter().any(|pid| test_kill_process(*pid).is_ok()) && Instant::now() < until
        {
            std::thread::sleep(POLL_INTERVAL);
        }
    }
}

/// Reads a node's count of log batches, one sync each, from its metrics.
async fn batches(client: &str) -> Result<u64, String> {
    let fetch = async {
        let mut stream = TcpStream::connect(client).await?;
        let request =
            format!("GET /metrics HTTP/1.1\r\nhost: {client}\r\nconnection: close\r\n\r\n");
        stream.write_all(request.as_bytes()).await?;
        let mut text = String::new();
        stream.read_to_string(&mut text).await?;
        Ok::<_, std::io::Error>(text)
    };
    let text =
        timeout(REQUEST_TIMEOUT, fetch).await.map_err(|_| "no metrics in time".to_string())?;
    let text = text.map_err(|error| error.to_string())?;
    let line = text.lines().find_map(|line| line.strip_prefix("quorate_log_batches_total "));
    line.and_then(|number| number.trim().parse().ok()).ok_or("there is no such metric".into())
}

/// The result of one power cut: for each node, the writes that survived and its syncs per write.
struct PowerCutResult {
    survived: Vec<u32>,
    syncs: Vec<f64>,
}

async fn run_power_cut(program: &Path, protocol: &str) -> Result<PowerCutResult, String> {
    let folder = tempfile::Builder::new().prefix("quorate-durability-").tempdir();
    let folder = folder.map_err(|error| error.to_string())?;
    let at = folder.path().join("disk");
    std::fs::create_dir(&at).map_err(|error| error.to_string())?;
    let image = DiskImage::make(folder.path().join("image"), &at)?;
    let cluster = LocalCluster::start(program, protocol, &at.join("group"))?;
    let node = cluster.node(0).await?;
    let before = cluster.syncs().await?;
    for number in 0..WRITES {
        let put = node.put(&format!("k{number}"), &format!("v{number}")).await;
        put.map_err(|why| format!("write {number}: {why:?}"))?;
    }
    let copy = image.copy()?;
    let after = cluster.syncs().await?;
    let each = after.iter().zip(&before).map(|(after, before)| (after - before) as f64);
    let syncs = each.map(|syncs| syncs / f64::from(WRITES)).collect();
    drop(cluster);
    image.replace(&copy)?;
    let cluster = LocalCluster::start(program, protocol, &at.join("group"))?;
    let mut survived = Vec::new();
    for at in 0..cluster.clients.len() {
        survived.push(count(&cluster, at).await?);
    }
    drop(cluster);
    Ok(PowerCutResult { survived, syncs })
}

/// Waits until a node responds after the power cut, and counts the acknowledged writes that it
/// still has.
async fn count(cluster: &LocalCluster, at: usize) -> Result<u32, String> {
    let until = Instant::now() + READY_TIMEOUT;
    let node = cluster.node(at).await?;
    while node.get("k0").await.is_err() {
        if Instant::now() > until {
            return Err(format!("p{at} does not answer after the power cut"));
        }
        sleep(POLL_INTERVAL).await;
    }
    let mut survived = 0;
    for number in 0..WRITES {
        let state = node.get(&format!("k{number}")).await;
        let (state, _) = state.map_err(|why| format!("read {number} at p{at}: {why:?}"))?;
        survived += u32::from(state.value == Some(format!("v{number}")));
    }
    Ok(survived)
}

/// Runs `times` power cuts and prints the results. Returns whether no write was lost.
pub(crate) async fn run_and_report(
    program: &Path,
    protocol: &str,
    times: u32,
) -> Result<bool, String> {
    let mut lossless = 0;
    for time in 1..=times {
        let PowerCutResult { survived, syncs } = run_power_cut(program, protocol).await?;
        let each: Vec<String> =
            survived.iter().map(|survived| format!("{survived} of {WRITES}")).collect();
        let syncs: Vec<String> = syncs.iter().map(|syncs| format!("{syncs:.2}")).collect();
        println!(
            "power cut {time}: {} on p0, p1, p2; syncs for each write: {}",
            each.join(", "),
            syncs.join(", ")
        );
        lossless += u32::from(survived.iter().all(|survived| *survived == WRITES));
    }
    println!(
        "\n| quorate {}, `up {protocol}`, three nodes | all {WRITES} acknowledged writes on all \
         three: {lossless} times of {times} |",
        env!("CARGO_PKG_VERSION")
    );
    Ok(lossless == times)
}
