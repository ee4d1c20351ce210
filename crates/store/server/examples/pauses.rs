//! The longest time for which a process answers nobody while its store grows.
//!
//! ```text
//! pauses [REVISIONS [VERSION]]
//! ```
//!
//! Three processes, whose links are in memory and whose logs are in the temporary folder, get puts
//! of 100 bytes, 256 at a time. Each commit is timed: nobody is answered before it ends. In version
//! 1 of a group, a state takes the place of the log at once; from version 2 on it is written while
//! the log goes on. Build it with `--release`.
#![allow(clippy::print_stdout)]

use std::collections::VecDeque;
use std::path::Path;
use std::sync::Arc;
use std::time::{Duration, Instant};

use bytes::Bytes;
use quorate_kernel::{Group, Process};
use quorate_mvcc::{Command, Put};
use quorate_protocols::log::raft::Raft;
use quorate_replication::{Item, Log, Pulse, TICK};
use quorate_runtime::{Clock, Fate, Node, Owner, ProcessSetup, Storage};
use quorate_server::{Ask, Kv, Shared};
use quorate_wal::Folder;
use tokio::sync::oneshot::channel;

type Three = Raft<Item>;

const GROUP: Group = Group { n: 3, f: 1 };
const TOGETHER: u64 = 256;

/// A process with what has come for it.
struct Member {
    node: Node<Three, Kv<Three>, Folder>,
    shared: Arc<Shared>,
    mail: VecDeque<(Process, Bytes)>,
}

impl Member {
    fn start(me: Process, folder: &Path) -> Self {
        let pulse = Pulse { beat: Duration::from_millis(100), election: Duration::from_secs(1) };
        let config = Three::configure_store("", GROUP, pulse, &[]).expect("it fits");
        let disk = Folder::open(&folder.join(me.to_string())).expect("nobody has it");
        let owner = Owner { cluster: 7, process: me, log: 1 };
        let found = Storage::open::<Three>(disk, Default::default(), owner, (&config, GROUP.n));
        let shared = Arc::new(Shared::default());
        let kv = Kv::new(me, GROUP.n, shared.clone(), 0);
        let place = ProcessSetup { me, group: GROUP, config };
        let found = found.expect("it is empty");
        let node = Node::new(place, found, Fate::seeded(me.0.into(), 7), kv);
        let node = node.expect("the log is its own");
        Self { node, shared, mail: VecDeque::new() }
    }

    fn leads(&self, me: Process) -> bool {
        self.shared.known().leader == Some(me.0)
    }
}

fn number<T: std::str::FromStr>(at: usize, usual: T) -> T {
    std::env::args().nth(at).and_then(|word| word.parse().ok()).unwrap_or(usual)
}

fn main() {
    let (revisions, version) = (number(1, 240_000), number(2, 2));
    let folder = tempfile::tempdir().expect("there is room");
    let mut all: Vec<Member> =
        GROUP.processes().map(|me| Member::start(me, folder.path())).collect();
    let clock = Clock::new(TICK);
    all.iter_mut().for_each(|one| one.node.boot(clock.now()));
    let (mut given, mut pauses) = (0_u64, Vec::new());
    while all.iter().any(|one| one.shared.store().revision() < revisions) {
        for me in GROUP.processes() {
            let one = &mut all[me.index()];
            let many = if one.leads(me) && given < revisions as u64 { TOGETHER } else { 0 };
            if many > 0 && given == 0 {
                let raise = Command::Version(version).encode();
                one.node.ask(Ask::Propose(raise, channel().0), clock.now());
            }
            for _ in 0..many {
                given += 1;
                let key = format!("key-{:06}", given % 100_000).into_bytes();
                let put = Put { key, value: vec![7; 100].into(), ..Put::default() };
                one.node.ask(Ask::Propose(Command::Put(put).encode(), channel().0), clock.now());
            }
            while let Some((from, message)) = one.mail.pop_front() {
                one.node.hear(from, &message, clock.now()).expect("it is of this protocol");
            }
            one.node.wake(clock.now());
            let (began, mut sent) = (Instant::now(), Vec::new());
            let done = one.node.commit(clock.now(), |to, message| sent.push((to, message)));
            done.expect("the disk works");
            pauses.push((began.elapsed(), one.shared.store().revision()));
            sent.into_iter()
                .for_each(|(to, message)| all[to.index()].mail.push_back((me, message)));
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
