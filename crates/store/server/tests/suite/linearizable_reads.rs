//! Tests of reads without a leader, and of their durability in a group of one.

use std::sync::Arc;
use std::time::Duration;

use quorate_etcd_api::Unavailable;
use quorate_kernel::{Group, Process};
use quorate_mvcc::{Command, Put};
use quorate_protocols::log::raft::Raft;
use quorate_runtime::{Application, LogOwner, Node, ProcessSetup, RuntimeRandomness, Storage};
use quorate_server::replication::{ElectionTiming, LogCommand, LogProtocol};
use quorate_server::{KvRequest, KvSetup, KvStateMachine, MemberSharedState};
use quorate_wal::memory::MemoryDisk;
use tokio::sync::oneshot;

/// The number of reads that wait for a leader is bounded, and abandoned reads no longer count
/// towards the bound.
#[test]
fn reads_that_wait_are_bounded() {
    let mut kv =
        KvStateMachine::<Raft<LogCommand>>::new(KvSetup::new(Process(0), 3, 0), Arc::default());
    let mut read = || {
        let (to, answer) = oneshot::channel();
        kv.request(KvRequest::Barrier(to), 0);
        answer
    };
    let mut waiting: Vec<_> = (0..1 << 15).map(|_| read()).collect();
    assert_eq!(read().try_recv(), Ok(Err(Unavailable::TooManyRequests)));
    waiting.truncate(1 << 14);
    let mut next = read();
    assert_eq!(next.try_recv(), Err(oneshot::error::TryRecvError::Empty));
    assert!(waiting.iter_mut().all(|one| one.try_recv().is_err()), "who waits still waits");
}

/// A sole voter applies a write, and a client reads it before the next commit. The write must
/// survive a power failure.
#[test]
fn sole_voter_never_exposes_a_write_before_it_is_durable() {
    type StoreRaft = Raft<LogCommand>;
    let (me, group) = (Process(0), Group { n: 1, f: 0 });
    let timing =
        ElectionTiming { heartbeat: Duration::from_millis(1), election: Duration::from_millis(4) };
    let config = StoreRaft::configure_store("", group, timing, &[]).expect("it fits");
    let disk = MemoryDisk::new(1);
    let owner = LogOwner { cluster: 7, process: me, log: 1 };
    let boot = |incarnation: u64| {
        let shared = Arc::new(MemberSharedState::default());
        let mut kv = KvStateMachine::<StoreRaft>::new(
            KvSetup::new(me, 1, incarnation << 32),
            shared.clone(),
        );
        let read = Storage::read(disk.clone(), Some(owner), (&config, 1), &mut kv);
        let found = read.and_then(|read| read.open(Default::default())).expect("the disk is whole");
        let setup = ProcessSetup { me, group, config: config.clone() };
        let mut node = Node::new(setup, found, RuntimeRandomness::seeded(incarnation, 7), kv);
        node.boot(0);
        // Run until the member leads and has applied its whole log.
        for now in 1..30_000 {
            node.fire_timers(now);
            node.commit(now, |_, _| {}).expect("the disk works");
        }
        (node, shared)
    };
    let (mut node, shared) = boot(1);
    let put = Put { key: b"k".as_slice().into(), value: b"v".to_vec().into(), ..Put::default() };
    let (to, _answer) = oneshot::channel();
    node.request(KvRequest::Propose(Command::Put(put).encode(), u64::MAX, to), 30_000);
    // Fire the timers so that the write is applied, without calling `commit`.
    (30_000..60_000).for_each(|now| node.fire_timers(now));
    let seen = shared.store().len();
    drop(node);
    disk.crash();
    assert_eq!((seen, boot(2).1.store().len()), (1, 1));
}
