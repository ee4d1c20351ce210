//! Reads that wait where nobody leads, and what they see of a group of one.

use std::sync::Arc;
use std::time::Duration;

use quorate_etcd_api::Unavailable;
use quorate_kernel::{Group, Process};
use quorate_mvcc::{Command, Put};
use quorate_protocols::log::raft::{PersistentState, Raft};
use quorate_replication::{Item, Log, Pulse};
use quorate_runtime::{Application, Fate, Node, Owner, ProcessSetup, Storage};
use quorate_server::{Ask, Kv, Shared};
use quorate_wal::memory::Memory;
use tokio::sync::oneshot;

/// They are bounded, and whoever has gone away makes room.
#[test]
fn reads_that_wait_are_bounded() {
    let stable = PersistentState::default();
    let mut kv = Kv::<Raft<Item>>::new(Process(0), 3, Arc::new(Shared::default()), 0);
    let mut read = || {
        let (to, answer) = oneshot::channel();
        kv.ask(Ask::Barrier(to), &stable);
        answer
    };
    let mut waiting: Vec<_> = (0..1 << 15).map(|_| read()).collect();
    assert_eq!(read().try_recv(), Ok(Err(Unavailable::TooManyRequests)));
    waiting.truncate(1 << 14);
    let mut next = read();
    assert_eq!(next.try_recv(), Err(oneshot::error::TryRecvError::Empty));
    assert!(waiting.iter_mut().all(|one| one.try_recv().is_err()), "who waits still waits");
}

/// A process that is alone in its group is given a write, and somebody reads before the disk was
/// asked for anything else. Then the power fails: what was read is still there.
#[test]
fn nobody_reads_what_a_crash_takes_back() {
    type Alone = Raft<Item>;
    let (me, group) = (Process(0), Group { n: 1, f: 0 });
    let pulse = Pulse { beat: Duration::from_millis(1), election: Duration::from_millis(4) };
    let config = Alone::configure_store("", group, pulse, &[]).expect("it fits");
    let disk = Memory::new(1);
    let owner = Owner { cluster: 7, process: me, log: 1 };
    let boot = |life: u64| {
        let found = Storage::open::<Alone>(disk.clone(), Default::default(), owner, (&config, 1));
        let shared = Arc::new(Shared::default());
        let kv = Kv::new(me, 1, shared.clone(), life << 32);
        let place = ProcessSetup { me, group, config: config.clone() };
        let found = found.expect("the disk is whole");
        let node = Node::new(place, found, Fate::seeded(life, 7), kv);
        let mut node = node.expect("the log is its own");
        node.boot(0);
        // Until it leads, and all that is left has been applied.
        for now in 1..30_000 {
            node.wake(now);
            node.commit(now, |_, _| {}).expect("the disk works");
        }
        (node, shared)
    };
    let (mut node, shared) = boot(1);
    let put = Put { key: b"k".as_slice().into(), value: b"v".to_vec().into(), ..Put::default() };
    let (to, _answer) = oneshot::channel();
    node.ask(Ask::Propose(Command::Put(put).encode(), to), 30_000);
    // It is written without a word from the disk.
    (30_000..60_000).for_each(|now| node.wake(now));
    let seen = shared.store().len();
    drop(node);
    disk.crash();
    assert_eq!((seen, boot(2).1.store().len()), (1, 1));
}
