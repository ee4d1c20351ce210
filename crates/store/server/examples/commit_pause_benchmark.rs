//! Measures the longest commit pauses of a member while its store grows.
//!
//! ```text
//! commit_pause_benchmark [REVISIONS [VERSION]]
//! ```
//!
//! Three members, with in-memory links and logs in the temporary directory, receive 100-byte puts
//! in batches of 256. Each commit is timed, since no reply leaves before it ends. Cluster version 1
//! writes a snapshot synchronously; version 2 and later write it in the background. Build with
//! `--release`.
#![allow(clippy::print_stdout)]

use std::collections::VecDeque;
use std::path::Path;
use std::sync::Arc;
use std::time::{Duration, Instant};

use bytes::Bytes;
use quorate_kernel::{Group, Process};
use quorate_mvcc::{Command, Put};
use quorate_protocols::log::raft::Raft;
use quorate_replication::{ElectionTiming, LogCommand, LogProtocol, TICK};
use quorate_runtime::{LogOwner, Node, ProcessSetup, RuntimeRandomness, Storage, TickClock};
use quorate_server::{KvRequest, KvStateMachine, MemberSharedState};
use quorate_wal::LockedDirectory;
use tokio::sync::oneshot::channel;

type StoreRaft = Raft<LogCommand>;

const GROUP: Group = Group { n: 3, f: 1 };
const BATCH: u64 = 256;

/// A store member in the benchmark, with the messages not yet delivered to it.
struct BenchmarkMember {
    node: Node<StoreRaft, KvStateMachine<StoreRaft>, LockedDirectory>,
    shared: Arc<MemberSharedState>,
    inbox: VecDeque<(Process, Bytes)>,
}

impl BenchmarkMember {
    fn start(me: Process, folder: &Path) -> Self {
        let timing = ElectionTiming {
            heartbeat: Duration::from_millis(100),
            election: Duration::from_secs(1),
        };
        let config = StoreRaft::configure_store("", GROUP, timing, &[]).expect("it fits");
        let disk = LockedDirectory::open(&folder.join(me.to_string())).expect("nobody has it");
        let owner = LogOwner { cluster: 7, process: me, log: 1 };
        let found = Storage::open::<StoreRaft>(disk, Default::default(), owner, (&config, GROUP.n));
        let shared = Arc::new(MemberSharedState::default());
        let kv = KvStateMachine::new(me, GROUP.n, shared.clone(), 0);
        let setup = ProcessSetup { me, group: GROUP, config };
        let found = found.expect("it is empty");
        let node = Node::new(setup, found, RuntimeRandomness::seeded(me.0.into(), 7), kv);
        let node = node.expect("the log is its own");
        Self { node, shared, inbox: VecDeque::new() }
    }

    fn leads(&self, me: Process) -> bool {
        self.shared.status().leader == Some(me.0)
    }
}

fn number<T: std::str::FromStr>(at: usize, default: T) -> T {
    std::env::args().nth(at).and_then(|arg| arg.parse().ok()).unwrap_or(default)
}

fn main() {
    let (revisions, version) = (number(1, 240_000), number(2, 2));
    let folder = tempfile::tempdir().expect("there is room");
    let mut all: Vec<BenchmarkMember> =
        GROUP.processes().map(|me| BenchmarkMember::start(me, folder.path())).collect();
    let clock = TickClock::new(TICK);
    all.iter_mut().for_each(|one| one.node.boot(clock.now()));
    let (mut proposed, mut pauses) = (0_u64, Vec::new());
    while all.iter().any(|one| one.shared.store().revision() < revisions) {
        for me in GROUP.processes() {
            let one = &mut all[me.index()];
            let count = if one.leads(me) && proposed < revisions as u64 { BATCH } else { 0 };
            if count > 0 && proposed == 0 {
                let raise = Command::Version(version).encode();
                one.node.request(KvRequest::Propose(raise, channel().0), clock.now());
            }
            for _ in 0..count {
                proposed += 1;
                let key = format!("key-{:06}", proposed % 100_000).into_bytes();
                let put = Put { key, value: vec![7; 100].into(), ..Put::default() };
                one.node.request(
                    KvRequest::Propose(Command::Put(put).encode(), channel().0),
                    clock.now(),
                );
            }
            while let Some((from, message)) = one.inbox.pop_front() {
                one.node.receive(from, &message, clock.now()).expect("it is of this protocol");
            }
            one.node.fire_timers(clock.now());
            let (began, mut sent) = (Instant::now(), Vec::new());
            let done = one.node.commit(clock.now(), |to, message| sent.push((to, message)));
            done.expect("the disk works");
            pauses.push((began.elapsed(), one.shared.store().revision()));
            sent.into_iter()
                .for_each(|(to, message)| all[to.index()].inbox.push_back((me, message)));
        }
    }
    pauses.sort_unstable_by(|a, b| b.cmp(a));
    for (took, revision) in pauses.iter().take(5) {
        println!("{:7.1} ms at revision {revision}", took.as_secs_f64() * 1e3);
    }
    let at = |part: usize| pauses[pauses.len() / part].0.as_secs_f64() * 1e3;
    println!("{:7.1} ms at most in 99 of 100 of {} commits", at(100), pauses.len());
    println!("{:7.1} ms at most in half of them", at(2));
}
