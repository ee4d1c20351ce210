//! Durability of acknowledged writes: a group as `quorate up` starts it,
//! all of whose nodes lose power right after the last answer.

use std::io::{BufRead, BufReader};
use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};

use quorate_server::Config;
use rustix::process::{Pid, Signal, kill_process, test_kill_process};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio::time::{sleep, timeout};

use crate::ask::Node;
use crate::images::Image;

/// The number of writes, each after the answer to the one before.
const WRITES: u32 = 60;
const NODES: u16 = 3;
/// The longest time for one question, and until all answer.
const PATIENCE: Duration = Duration::from_secs(10);
const READY: Duration = Duration::from_secs(60);
const LOOK: Duration = Duration::from_millis(50);

/// A group that `quorate up` has started.
struct Up {
    child: Child,
    clients: Vec<String>,
    /// The processes of the nodes.
    pids: Vec<Pid>,
}

impl Up {
    fn start(program: &Path, protocol: &str, folder: &Path) -> Result<Self, String> {
        let n = NODES.to_string();
        let mut command = Command::new(program);
        command.args(["up", protocol, "--nodes", &n, "--keep"]).arg(folder);
        let spawned = command.stdin(Stdio::null()).stdout(Stdio::piped()).spawn();
        let mut child = spawned.map_err(|error| format!("{command:?}: {error}"))?;
        let said = child.stdout.take().ok_or("it says nothing")?;
        let mut pids = Vec::new();
        for line in BufReader::new(said).lines() {
            let line = line.map_err(|error| error.to_string())?;
            let mut words = line.split_whitespace().skip(1);
            if words.next() == Some("process") {
                let pid = words.next().and_then(|pid| pid.parse().ok());
                pids.extend(pid.and_then(Pid::from_raw));
            }
            if line.starts_with("Ctrl-C") {
                break;
            }
        }
        if pids.len() != usize::from(NODES) {
            let _ = child.wait();
            return Err("the group does not start".into());
        }
        let config = Config::read(&folder.join("p0.toml")).map_err(|error| error.to_string())?;
        let clients = config.members.into_iter().map(|one| one.clients).collect();
        Ok(Self { child, clients, pids })
    }

    async fn node(&self, at: usize) -> Result<Node, String> {
        Node::connect(&format!("http://{}", self.clients[at]), PATIENCE).await
    }

    /// The number of syncs of each node so far.
    async fn syncs(&self) -> Result<Vec<u64>, String> {
        let mut all = Vec::new();
        for client in &self.clients {
            all.push(batches(client).await?);
        }
        Ok(all)
    }
}

impl Drop for Up {
    fn drop(&mut self) {
        for pid in &self.pids {
            let _ = kill_process(*pid, Signal::KILL);
        }
        let _ = self.child.kill();
        let _ = self.child.wait();
        // As long as one of them is there, so is its disk.
        let until = Instant::now() + PATIENCE;
        while self.pids.iter().any(|pid| test_kill_process(*pid).is_ok()) && Instant::now() < until
        {
            std::thread::sleep(LOOK);
        }
    }
}

/// The number of batches in the log of a node, by its metrics: each was one sync.
async fn batches(client: &str) -> Result<u64, String> {
    let asked = async {
        let mut stream = TcpStream::connect(client).await?;
        let request =
            format!("GET /metrics HTTP/1.1\r\nhost: {client}\r\nconnection: close\r\n\r\n");
        stream.write_all(request.as_bytes()).await?;
        let mut text = String::new();
        stream.read_to_string(&mut text).await?;
        Ok::<_, std::io::Error>(text)
    };
    let text = timeout(PATIENCE, asked).await.map_err(|_| "no metrics in time".to_string())?;
    let text = text.map_err(|error| error.to_string())?;
    let line = text.lines().find_map(|line| line.strip_prefix("quorate_log_batches_total "));
    line.and_then(|number| number.trim().parse().ok()).ok_or("there is no such metric".into())
}

/// The outcome of one power cut: the writes that each node had, and its syncs for each write.
struct Came {
    there: Vec<u32>,
    syncs: Vec<f64>,
}

async fn once(program: &Path, protocol: &str) -> Result<Came, String> {
    let folder = tempfile::Builder::new().prefix("quorate-durability-").tempdir();
    let folder = folder.map_err(|error| error.to_string())?;
    let at = folder.path().join("disk");
    std::fs::create_dir(&at).map_err(|error| error.to_string())?;
    let image = Image::make(folder.path().join("image"), &at)?;
    let up = Up::start(program, protocol, &at.join("group"))?;
    let node = up.node(0).await?;
    let before = up.syncs().await?;
    for number in 0..WRITES {
        let put = node.put(&format!("k{number}"), &format!("v{number}")).await;
        put.map_err(|why| format!("write {number}: {why:?}"))?;
    }
    let copy = image.copy()?;
    let after = up.syncs().await?;
    let each = after.iter().zip(&before).map(|(after, before)| (after - before) as f64);
    let syncs = each.map(|syncs| syncs / f64::from(WRITES)).collect();
    drop(up);
    image.replace(&copy)?;
    let up = Up::start(program, protocol, &at.join("group"))?;
    let mut there = Vec::new();
    for at in 0..up.clients.len() {
        there.push(count(&up, at).await?);
    }
    drop(up);
    Ok(Came { there, syncs })
}

/// The number of writes that a node has, once it answers.
async fn count(up: &Up, at: usize) -> Result<u32, String> {
    let until = Instant::now() + READY;
    let node = up.node(at).await?;
    while node.get("k0").await.is_err() {
        if Instant::now() > until {
            return Err(format!("p{at} does not answer after the power cut"));
        }
        sleep(LOOK).await;
    }
    let mut there = 0;
    for number in 0..WRITES {
        let held = node.get(&format!("k{number}")).await;
        let (held, _) = held.map_err(|why| format!("read {number} at p{at}: {why:?}"))?;
        there += u32::from(held.value == Some(format!("v{number}")));
    }
    Ok(there)
}

/// Cuts the power so many times, and prints what came of it; whether nothing was lost.
pub(crate) async fn print(program: &Path, protocol: &str, times: u32) -> Result<bool, String> {
    let mut whole = 0;
    for time in 1..=times {
        let Came { there, syncs } = once(program, protocol).await?;
        let each: Vec<String> = there.iter().map(|there| format!("{there} of {WRITES}")).collect();
        let syncs: Vec<String> = syncs.iter().map(|syncs| format!("{syncs:.2}")).collect();
        println!(
            "power cut {time}: {} on p0, p1, p2; syncs for each write: {}",
            each.join(", "),
            syncs.join(", ")
        );
        whole += u32::from(there.iter().all(|there| *there == WRITES));
    }
    println!(
        "\n| quorate {}, `up {protocol}`, three nodes | all {WRITES} acknowledged writes on all \
         three: {whole} times of {times} |",
        env!("CARGO_PKG_VERSION")
    );
    Ok(whole == times)
}
