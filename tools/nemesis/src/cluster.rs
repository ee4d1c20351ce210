//! The processes of the cluster under test, each in its own network namespace.

use std::fs::{self, File};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, ExitStatus, Stdio};

use quorate_server::{Config, MemberAddresses, TraitorStrategy, make_certificates, make_keys};
use rustix::process::{Pid, Signal, WaitId, WaitIdOptions, kill_process, waitid};
use tempfile::TempDir;

use crate::disk_images::DiskImage;
use crate::net::{TestNetwork, run};

/// The cluster id with which the Quorate nodes under test are configured.
const CLUSTER: u64 = 0xfa17;
/// The minimum election timeout of the nodes under test, in milliseconds.
pub(crate) const ELECTION_MS: u64 = 1_000;
/// The mount option that limits the size of a node's tmpfs disk, so that a test can fill it.
const TMPFS_SIZE: &str = "size=80m";
/// The name of the file that fills a node's disk.
const BALLAST: &str = "ballast";

/// The system whose processes are tested.
#[derive(Clone, Copy, PartialEq, Eq, Debug, clap::ValueEnum)]
pub(crate) enum SystemUnderTest {
    /// Test Quorate's etcd-compatible store
    Quorate,
    /// Test etcd, as installed on this machine
    Etcd,
}

/// The configuration of a cluster to test: its size, system, protocol, disks and network.
#[derive(Clone, Debug)]
pub(crate) struct ClusterSpec {
    pub(crate) n: u16,
    pub(crate) peer: SystemUnderTest,
    /// The path of Quorate's binary.
    pub(crate) program: PathBuf,
    /// The replication protocol that Quorate runs.
    pub(crate) protocol: String,
    /// The number of log entries between snapshots, if not the default.
    pub(crate) snapshot: Option<u32>,
    pub(crate) disks: NodeStorageKind,
    /// True if the nodes run on loopback, where partitions and sync failures cannot be injected.
    pub(crate) loopback: bool,
    /// How the member [`TRAITOR`] lies, if it does. Only simplex can have one.
    pub(crate) traitor: Option<TraitorStrategy>,
    /// The number at which all counters start.
    pub(crate) age: Option<u64>,
}

/// The protocol whose nodes are `MEMBERS` members, two gateways, and perhaps the twin of `TRAITOR`.
pub(crate) const SIMPLEX: &str = "simplex";
pub(crate) const MEMBERS: u16 = 4;
pub(crate) const TRAITOR: u16 = 2;
pub(crate) const TWIN: u16 = MEMBERS + 2;

impl ClusterSpec {
    pub(crate) fn is_byzantine(&self) -> bool {
        self.protocol == SIMPLEX
    }

    pub(crate) fn lies(&self, node: u16) -> bool {
        self.traitor.is_some() && [TRAITOR, TWIN].contains(&node)
    }

    /// Returns true if clients write at this node.
    pub(crate) fn takes_writes(&self, node: u16) -> bool {
        !self.is_byzantine() || (MEMBERS..TWIN).contains(&node)
    }
}

/// The kind of disk that holds each node's log.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum NodeStorageKind {
    /// The nodes store their logs on the machine's own file system.
    Shared,
    /// A small tmpfs per node, which can be filled.
    Small,
    /// A file system image per node, which can simulate a power failure.
    Images,
}

struct NodeProcess {
    child: Option<Child>,
    mounted: bool,
    image: Option<DiskImage>,
    /// True once the node has been started, and so has created its log. `start_as_new` resets it.
    initialised: bool,
}

/// The cluster under test. Dropping it kills its processes and removes their files.
pub(crate) struct TestCluster {
    pub(crate) spec: ClusterSpec,
    nodes: Vec<NodeProcess>,
    net: TestNetwork,
    folder: TempDir,
}

fn io_message(error: std::io::Error) -> String {
    error.to_string()
}

/// Takes the twin out of the list of `node`. p1 and the second gateway talk to it in place of the
/// traitor.
fn connect_twin(members: &mut Vec<MemberAddresses>, node: u16) {
    let hears_twin = |node: u16| [1, TWIN - 1, TWIN].contains(&node);
    if let Some(twin) = members.pop().filter(|_| hears_twin(node)) {
        members[usize::from(TRAITOR)] = twin;
    }
    for (other, addresses) in (0..).zip(members).filter(|_| [TRAITOR, TWIN].contains(&node)) {
        if other != TRAITOR && hears_twin(other) != hears_twin(node) {
            addresses.peers.clear();
        }
    }
}

impl TestCluster {
    /// Creates the network, data directories and configuration files of the test cluster, without
    /// starting any node.
    pub(crate) fn make(spec: ClusterSpec, number: u32) -> Result<Self, String> {
        let net = if spec.loopback {
            TestNetwork::loopback(spec.n)
        } else {
            TestNetwork::make(spec.n, number)?
        };
        let folder = tempfile::Builder::new().prefix("quorate-faults-").tempdir();
        let node = || NodeProcess { child: None, mounted: false, image: None, initialised: false };
        let nodes = (0..spec.n).map(|_| node()).collect();
        let mut group = Self { spec, nodes, net, folder: folder.map_err(io_message)? };
        for node in 0..group.spec.n {
            fs::create_dir_all(group.disk(node)).map_err(io_message)?;
            match group.spec.disks {
                NodeStorageKind::Shared => {}
                NodeStorageKind::Small => {
                    let args = ["-t", "tmpfs", "-o", TMPFS_SIZE, "tmpfs"];
                    run(Command::new("mount").args(args).arg(group.disk(node)), "")?;
                    group.nodes[usize::from(node)].mounted = true;
                }
                NodeStorageKind::Images => {
                    let image = DiskImage::make(group.file(node, "image"), &group.disk(node))?;
                    group.nodes[usize::from(node)].image = Some(image);
                }
            }
        }
        if group.spec.peer == SystemUnderTest::Quorate {
            group.configure()?;
        }
        Ok(group)
    }

    fn configure(&self) -> Result<(), String> {
        let folder = self.folder.path();
        make_certificates(&folder.join("certificates"), CLUSTER, self.spec.n)
            .map_err(|error| error.to_string())?;
        let at = |node, port: u16| format!("{}:{port}", self.net.address(node));
        let member = |node| MemberAddresses { peers: at(node, 2380), clients: at(node, 2379) };
        let is_byzantine = self.spec.is_byzantine();
        if is_byzantine {
            make_keys(&folder.join("keys"), CLUSTER, MEMBERS, TWIN - MEMBERS)
                .map_err(|error| error.to_string())?;
        }
        let snapshot = self.spec.snapshot.map(|entries| ("snapshot".into(), entries.to_string()));
        for node in 0..self.spec.n {
            let mut members: Vec<MemberAddresses> = (0..self.spec.n).map(member).collect();
            let has_twin = self.spec.traitor == Some(TraitorStrategy::Twins);
            if has_twin {
                connect_twin(&mut members, node);
            }
            let config = Config {
                protocol: self.spec.protocol.clone(),
                process: format!("p{}", if has_twin && node == TWIN { TRAITOR } else { node }),
                f: None,
                cluster: format!("{CLUSTER:x}"),
                data: format!("p{node}").into(),
                heartbeat: "100ms".into(),
                election: format!("{ELECTION_MS}ms"),
                quota: None,
                certificates: Some("certificates".into()),
                keys: is_byzantine.then(|| "keys".into()),
                traitor: self
                    .spec
                    .traitor
                    .filter(|_| self.spec.lies(node))
                    .map(|it| it.name().into()),
                fail_sync: (cfg!(debug_assertions) && !self.spec.loopback)
                    .then(|| self.sync_failure_marker(node)),
                corrupt_state: None,
                age: self.spec.age,
                clients: None,
                member_slots: None,
                initial_members: None,
                listen: None,
                service: Default::default(),
                set: snapshot.clone().into_iter().collect(),
                members,
            };
            config.write(&self.file(node, "toml")).map_err(|error| error.to_string())?;
        }
        Ok(())
    }

    /// Returns the path of a file with extension `end` next to a node's data directory.
    pub(crate) fn file(&self, node: u16, end: &str) -> PathBuf {
        self.folder.path().join(format!("p{node}.{end}"))
    }

    /// Returns a node's data directory.
    pub(crate) fn disk(&self, node: u16) -> PathBuf {
        self.folder.path().join(format!("p{node}"))
    }

    /// Returns the directory of a node's write-ahead log.
    pub(crate) fn log_folder(&self, node: u16) -> PathBuf {
        self.disk(node).join("log")
    }

    /// Returns the path of the file whose presence makes a node's syncs fail.
    pub(crate) fn sync_failure_marker(&self, node: u16) -> PathBuf {
        self.file(node, "sync-fails")
    }

    /// Returns the client URLs of the nodes.
    pub(crate) fn endpoints(&self) -> Vec<String> {
        (0..self.spec.n).map(|node| format!("http://{}:2379", self.net.address(node))).collect()
    }

    /// Returns the client URLs at which the workloads write.
    pub(crate) fn write_endpoints(&self) -> Vec<String> {
        let all = (0..).zip(self.endpoints());
        all.filter(|(node, _)| self.spec.takes_writes(*node)).map(|(_, url)| url).collect()
    }

    /// Returns the nodes that do not lie, with their client URLs.
    pub(crate) fn correct_endpoints(&self) -> Vec<(u16, String)> {
        (0..).zip(self.endpoints()).filter(|(node, _)| !self.spec.lies(*node)).collect()
    }

    /// Returns the virtual network that connects the cluster's nodes, on which partitions are
    /// injected.
    pub(crate) fn net(&self) -> &TestNetwork {
        &self.net
    }

    fn command(&self, node: u16) -> Command {
        if self.spec.peer == SystemUnderTest::Quorate {
            let mut command = self.net.command(node, &self.spec.program);
            let verb = match self.spec.is_byzantine() && self.spec.takes_writes(node) {
                true => "gateway",
                false if self.spec.lies(node) => "traitor",
                false => "serve",
            };
            command.arg(verb).arg("--config").arg(self.file(node, "toml"));
            if !self.nodes[usize::from(node)].initialised {
                command.arg("--new");
            }
            return command;
        }
        let at = |node, port: u16| format!("http://{}:{port}", self.net.address(node));
        let all = (0..self.spec.n).map(|node| format!("p{node}={}", at(node, 2380)));
        let all = all.collect::<Vec<_>>().join(",");
        let mut command = self.net.command(node, Path::new("etcd"));
        command.arg("--data-dir").arg(self.disk(node).join("etcd"));
        let (peers, clients) = (at(node, 2380), at(node, 2379));
        command.args(["--name", &format!("p{node}"), "--initial-cluster", &all]);
        command.args(["--listen-peer-urls", &peers, "--initial-advertise-peer-urls", &peers]);
        command.args(["--listen-client-urls", &clients, "--advertise-client-urls", &clients]);
        command.args(["--heartbeat-interval", "100"]);
        command.args(["--election-timeout", &ELECTION_MS.to_string()]);
        if let Some(entries) = self.spec.snapshot {
            command.args(["--snapshot-count", &entries.to_string()]);
        }
        command
    }

    /// Starts a node's process, unless it is running.
    pub(crate) fn start(&mut self, node: u16) -> Result<(), String> {
        if self.nodes[usize::from(node)].child.is_some() {
            return Ok(());
        }
        let log = File::options().create(true).append(true).open(self.file(node, "log"));
        let log = log.map_err(io_message)?;
        let mut command = self.command(node);
        command.stdin(Stdio::null()).stdout(log.try_clone().map_err(io_message)?).stderr(log);
        let child = command.spawn().map_err(|error| format!("{command:?}: {error}"))?;
        let own = &mut self.nodes[usize::from(node)];
        (own.child, own.initialised) = (Some(child), true);
        Ok(())
    }

    /// Makes the node's next start pass `--new`, so that it creates a fresh write-ahead log as on
    /// its first start.
    pub(crate) fn start_as_new(&mut self, node: u16) {
        self.nodes[usize::from(node)].initialised = false;
    }

    /// Returns the directory of another cluster of the same protocol and size, creating it on first
    /// use.
    pub(crate) fn foreign(&self) -> Result<PathBuf, String> {
        let at = self.folder.path().join("foreign");
        if !at.exists() {
            let n = self.spec.n.to_string();
            let mut up = Command::new(&self.spec.program);
            up.args(["up", &self.spec.protocol, "--nodes", &n, "--once", "--keep"]).arg(&at);
            run(&mut up, "")?;
        }
        Ok(at)
    }

    /// Cuts the power of `nodes` simultaneously: kills their processes and discards their unsynced
    /// data.
    pub(crate) fn cut_power(&mut self, nodes: &[u16]) -> Result<(), String> {
        nodes.iter().for_each(|node| self.signal(*node, Signal::STOP));
        // Threads run on for a while after the signal is sent. One could sync and acknowledge a
        // write that the copy has already passed.
        let halted = WaitIdOptions::STOPPED | WaitIdOptions::EXITED | WaitIdOptions::NOWAIT;
        for child in nodes.iter().filter_map(|node| self.nodes[usize::from(*node)].child.as_ref()) {
            waitid(WaitId::Pid(Pid::from_child(child)), halted).map_err(|it| it.to_string())?;
        }
        let image =
            |group: &Self, node: u16, act: &dyn Fn(&DiskImage) -> Result<PathBuf, String>| {
                group.nodes[usize::from(node)].image.as_ref().map_or(Err("no image".into()), act)
            };
        let copies = nodes.iter().map(|node| image(self, *node, &DiskImage::copy));
        let copies = copies.collect::<Result<Vec<_>, _>>()?;
        for (node, copy) in nodes.iter().zip(copies) {
            self.kill(*node);
            image(self, *node, &|image| image.replace(&copy).map(|()| copy.clone()))?;
        }
        Ok(())
    }

    /// Starts every node that is not running.
    pub(crate) fn start_all(&mut self) -> Result<(), String> {
        (0..self.spec.n).try_for_each(|node| self.start(node))
    }

    /// Sends a signal to the process of a node.
    pub(crate) fn signal(&self, node: u16, signal: Signal) {
        let child = self.nodes[usize::from(node)].child.as_ref();
        let pid = child.and_then(|child| Pid::from_raw(i32::try_from(child.id()).ok()?));
        if let Some(pid) = pid {
            let _ = kill_process(pid, signal);
        }
    }

    /// Kills the process of a node, as `kill -9` does.
    pub(crate) fn kill(&mut self, node: u16) {
        self.signal(node, Signal::KILL);
        if let Some(mut child) = self.nodes[usize::from(node)].child.take() {
            let _ = child.wait();
        }
    }

    /// Returns the exit status of a node's process, if it has exited by itself.
    pub(crate) fn ended(&mut self, node: u16) -> Option<ExitStatus> {
        let own = &mut self.nodes[usize::from(node)];
        let status = own.child.as_mut()?.try_wait().ok().flatten()?;
        own.child = None;
        Some(status)
    }

    /// Returns the nodes that have exited by themselves.
    pub(crate) fn all_ended(&mut self) -> Vec<(u16, ExitStatus)> {
        (0..self.spec.n).filter_map(|node| Some((node, self.ended(node)?))).collect()
    }

    /// Returns a node's log output so far.
    pub(crate) fn output(&self, node: u16) -> String {
        fs::read_to_string(self.file(node, "log")).unwrap_or_default()
    }

    /// Fills a node's disk.
    pub(crate) fn fill(&self, node: u16) -> Result<(), String> {
        let mut file = File::create(self.disk(node).join(BALLAST)).map_err(io_message)?;
        let full = std::io::copy(&mut std::io::repeat(0), &mut file);
        match full {
            Err(error) if error.kind() == std::io::ErrorKind::StorageFull => Ok(()),
            Err(error) => Err(io_message(error)),
            Ok(_) => Err("the disk never filled up".into()),
        }
    }

    /// Frees the disk space that `fill` took, by deleting the node's ballast file.
    pub(crate) fn free(&self, node: u16) -> Result<(), String> {
        fs::remove_file(self.disk(node).join(BALLAST)).map_err(io_message)
    }

    /// Copies the nodes' log output to the directory `to`, for inspection.
    pub(crate) fn keep_logs(&self, to: &Path) -> Result<(), String> {
        fs::create_dir_all(to).map_err(io_message)?;
        for node in 0..self.spec.n {
            fs::write(to.join(format!("p{node}.log")), self.output(node)).map_err(io_message)?;
        }
        Ok(())
    }
}

impl Drop for TestCluster {
    fn drop(&mut self) {
        for node in 0..self.spec.n {
            self.kill(node);
            if self.nodes[usize::from(node)].mounted {
                let _ = run(Command::new("umount").arg(self.disk(node)), "");
            }
        }
    }
}
