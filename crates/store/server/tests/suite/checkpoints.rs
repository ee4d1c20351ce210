//! Tests of incremental work: background checkpoints, the apply queue and expensive commands.

use std::sync::Arc;
use std::time::Duration;

use quorate_etcd_api::{ProposalOutcome, Unavailable};
use quorate_kernel::engine::encode;
use quorate_kernel::{Group, Process, Protocol};
use quorate_mvcc::{Command, CommandResult, Delete, KeyRange, Put};
use quorate_protocols::log::raft::{Raft, Record};
use quorate_runtime::{BacklogStatus, LogOwner, Node, ProcessSetup, RuntimeRandomness, Storage};
use quorate_server::replication::{ElectionTiming, LogCommand, LogProtocol};
use quorate_server::{KvRequest, KvSetup, KvStateMachine, MemberSharedState};
use quorate_wal::memory::{DiskFault, MemoryDisk};
use tokio::sync::oneshot::{Receiver, channel};

type StoreRaft = Raft<LogCommand>;

const ME: Process = Process(0);
const OWNER: LogOwner = LogOwner { cluster: 7, process: ME, log: 1 };
const GROUP: Group = Group { n: 1, f: 0 };
/// The number of log entries between two compactions by the protocol. Not every compaction writes a
/// snapshot to disk.
const ENTRIES: u64 = 100;
/// The size of each value in bytes, large enough for a snapshot to need several chunks.
const BYTES: usize = 8 << 10;

fn config() -> <StoreRaft as Protocol>::Config {
    let timing =
        ElectionTiming { heartbeat: Duration::from_millis(1), election: Duration::from_millis(4) };
    let set = [("snapshot".to_string(), ENTRIES.to_string())];
    StoreRaft::configure_store("", GROUP, timing, &set).expect("these fit")
}

/// The only member of a group, on an in-memory disk and in virtual time.
struct SingleNodeCluster {
    disk: MemoryDisk,
    node: Node<StoreRaft, KvStateMachine<StoreRaft>, MemoryDisk>,
    shared: Arc<MemberSharedState>,
    now: u64,
    /// The number of puts proposed so far; `answered` counts the replies to all commands.
    proposed: u64,
    answered: u64,
    waiting: Vec<Receiver<Result<ProposalOutcome, Unavailable>>>,
}

impl SingleNodeCluster {
    /// Starts a member from `disk`, and runs until it is the leader.
    fn start(disk: &MemoryDisk, incarnation: u64) -> Self {
        Self::start_with_min_growth(disk, incarnation, 0)
    }

    /// Starts a member that writes no snapshot until its log has grown by `log_bytes`.
    fn start_with_min_growth(disk: &MemoryDisk, incarnation: u64, log_bytes: usize) -> Self {
        let config = config();
        let shared = Arc::new(MemberSharedState::default());
        let mut kv = KvStateMachine::new(KvSetup::new(ME, 1, incarnation << 32), shared.clone());
        let read = Storage::read(disk.clone(), Some(OWNER), (&config, 1), &mut kv);
        let mut found =
            read.and_then(|read| read.open(Default::default())).expect("the disk is whole");
        found.storage.set_min_log_growth(log_bytes);
        let mut node = Node::new(
            ProcessSetup { me: ME, group: GROUP, config },
            found,
            RuntimeRandomness::seeded(incarnation, 7),
            kv,
        );

        node.boot(0);
        let (disk, waiting) = (disk.clone(), Vec::new());
        let mut member = Self { disk, node, shared, now: 0, proposed: 0, answered: 0, waiting };
        while member.shared.status().leader.is_none() {
            assert!(member.step(), "the disk works");
        }
        member
    }

    /// Advances the member's virtual time, fires its due timers and syncs its log. Returns false if
    /// that disk commit fails.
    fn step(&mut self) -> bool {
        self.now = self
            .node
            .next_deadline()
            .map_or(self.now + 1, |at| at.clamp(self.now + 1, self.now + 1_000));
        self.node.fire_timers(self.now);
        if self.node.commit(self.now, |_, _| {}).is_err() {
            return false;
        }
        let before = self.waiting.len();
        self.waiting.retain_mut(|one| one.try_recv().is_err());
        self.answered += (before - self.waiting.len()) as u64;
        true
    }

    fn propose(&mut self, command: &Command) {
        let (to, answer) = channel();
        self.node.request(KvRequest::Propose(command.encode(), u64::MAX, to), self.now);
        self.waiting.push(answer);
    }

    /// Proposes a put of a new key and runs the member for one step. Returns false if its disk
    /// fails.
    fn put(&mut self) -> bool {
        self.proposed += 1;
        let key = format!("k{:05}", self.proposed).into_bytes();
        self.propose(&Command::Put(Put { key, value: vec![1; BYTES].into(), ..Put::default() }));
        self.step()
    }
}

/// Returns a member whose first checkpoint is due.
fn about_to_checkpoint(seed: u64) -> SingleNodeCluster {
    let mut member = SingleNodeCluster::start(&MemoryDisk::new(seed), 1);
    while !member.node.is_saving() {
        assert!(member.put(), "the disk works");
    }
    member
}

/// During a background checkpoint, each disk commit writes a piece of the snapshot and also answers
/// new requests.
#[test]
fn requests_are_answered_during_a_checkpoint() {
    let mut member = about_to_checkpoint(1);
    let (before, state) = (member.answered, member.shared.store().bytes());
    while member.node.is_saving() {
        assert!(member.put(), "the disk works");
    }
    let answered = member.answered - before;
    assert!(answered >= state >> 18, "{answered} puts were answered for {state} bytes");
    // The log holds only the snapshot and the records after it.
    assert!(member.node.disk_bytes() < 2 * state + (9 << 20), "the old log is gone");
}

/// Crashes at each disk operation of a checkpoint in turn. Every acknowledged write must survive.
#[test]
fn crash_during_a_checkpoint_loses_nothing() {
    for operation in 1.. {
        let mut member = about_to_checkpoint(operation);
        member.disk.inject(operation, DiskFault::Crash);
        while member.node.is_saving() && member.put() {}
        let (disk, answered, done) =
            (member.disk.clone(), member.answered, !member.node.is_saving());
        drop(member);
        disk.crash();
        let again = SingleNodeCluster::start(&disk, 2);
        let there = again.shared.store().len() as u64;
        assert!(there >= answered, "operation {operation}: {there} of {answered} are there");
        if done {
            assert!(operation > 10, "it took {operation} operations only");
            return;
        }
    }
}

/// The protocol compacts 15 times while the store grows. A log holds each command once, so a
/// snapshot with all values is written when the store has doubled: after 1, 2, 4 and 8
/// compactions. A crash after unwritten compactions loses nothing.
#[test]
fn snapshot_is_written_once_the_log_outgrows_it() {
    let (mut member, mut written) = (about_to_checkpoint(1), 1);
    while member.proposed < 16 * ENTRIES - ENTRIES / 2 {
        let was_saving = member.node.is_saving();
        assert!(member.put(), "the disk works");
        written += u32::from(!was_saving && member.node.is_saving());
    }
    assert_eq!(written, 4);
    let (disk, answered) = (member.disk.clone(), member.answered);
    drop(member);
    disk.crash();
    assert!(SingleNodeCluster::start(&disk, 2).shared.store().len() as u64 >= answered);
}

impl SingleNodeCluster {
    fn put_small(&mut self, keys: std::ops::Range<u32>) {
        for key in keys {
            self.propose(&Command::Put(Put { key: format!("s{key}").into(), ..Put::default() }));
        }
    }

    /// Runs the member until all requests are answered and no command is waiting to be applied.
    fn run_until_idle(&mut self) {
        while !self.waiting.is_empty() || self.node.backlog() != BacklogStatus::Empty {
            assert!(self.step(), "the disk works");
        }
    }
}

/// Deleting 5,000 keys runs on another thread. A later put waits for it, and an earlier reader
/// keeps its old view of the store.
#[test]
fn expensive_command_is_applied_in_log_order() {
    let mut member = SingleNodeCluster::start(&MemoryDisk::new(1), 1);
    member.put_small(0..5_000);
    member.run_until_idle();
    let (before, (to, mut deleted)) = (member.shared.store(), channel());
    let delete = Command::Delete(Delete { key_range: KeyRange::all(), previous: false });
    member.node.request(KvRequest::Propose(delete.encode(), u64::MAX, to), member.now);
    member.put_small(7..8);
    member.run_until_idle();
    let answer = deleted.try_recv().expect("it came first").expect("it was done").result;
    assert!(matches!(answer, Ok(CommandResult::Delete(done)) if done.deleted == 5_000));
    assert_eq!((before.len(), member.shared.store().len()), (5_000, 1));
    member.propose(&Command::Compact(member.shared.store().revision()));
    member.run_until_idle();
    assert!(!member.shared.store().has_garbage());
}

/// A log of 40,000 commands is applied while it is read, before any election. Only its end stays in
/// memory.
#[test]
fn a_long_log_is_applied_while_it_is_read() {
    let disk = MemoryDisk::new(1);
    let mut member = SingleNodeCluster::start_with_min_growth(&disk, 1, usize::MAX);
    member.put_small(0..40_000);
    member.run_until_idle();
    assert!(member.step() && member.step(), "a heartbeat interval passes");
    drop(member);
    let mut kv = KvStateMachine::<StoreRaft>::new(KvSetup::new(ME, 1, 0), Arc::default());
    let read = Storage::read(disk, Some(OWNER), (&config(), 1), &mut kv).expect("it is whole");
    assert_eq!(kv.shared().store().len(), 40_000);
    assert!(read.stable.own_commands.len() < 8_192 && read.stable.log.len() < 10);
}

/// A process that catches up commits many entries in one step. Applying them in that step too would
/// make a leader miss its heartbeats.
#[test]
fn many_commands_are_applied_over_many_commits() {
    let mut member = SingleNodeCluster::start(&MemoryDisk::new(1), 1);
    member.put_small(0..30_000);
    let mut most = member.shared.store().len();
    while let before @ ..30_000 = member.shared.store().len() {
        assert!(member.step(), "the disk works");
        most = most.max(member.shared.store().len() - before);
    }
    assert!((1..10_000).contains(&most), "one turn has applied {most} commands");
}

/// Trimming by the number of commands alone would keep 8,192 values of any size in memory.
#[test]
fn log_of_large_commands_is_compacted_by_size() {
    let mut member = SingleNodeCluster::start(&MemoryDisk::new(1), 1);
    for _ in 0..40 {
        let value = vec![1; 1 << 20].into();
        member.propose(&Command::Put(Put { key: b"large".into(), value, ..Put::default() }));
        member.run_until_idle();
    }
    assert!(member.node.stable().log.len() < 32);
}

#[test]
#[should_panic(expected = "of the log cannot be decoded")]
fn a_committed_command_that_cannot_be_decoded_stops_the_member() {
    let mut member = SingleNodeCluster::start(&MemoryDisk::new(1), 1);
    let (to, answer) = channel();
    member.node.request(KvRequest::Propose(vec![1, 200], u64::MAX, to), member.now);
    member.waiting.push(answer);
    member.run_until_idle();
}

#[test]
fn log_of_another_format_is_refused() {
    let disk = MemoryDisk::new(1);
    drop(SingleNodeCluster::start(&disk, 1));
    let mut log = quorate_wal::Wal::open(disk.clone(), Default::default()).expect("it is whole");
    // The first byte of the first record names the format.
    log.records[0][0] += 1;
    log.wal.reset(&[&[&log.records[0]]]).expect("there is room");
    let refused = Storage::read::<StoreRaft>(disk, Some(OWNER), (&config(), 1), &mut ()).map(drop);
    assert!(refused.is_err_and(|why| why.to_string().contains("another format")));
}

/// Each record has a valid checksum, but together they say that entries are committed which the
/// log does not have. A member that started from them would have forgotten those entries.
#[test]
fn log_that_is_committed_beyond_its_entries_is_refused() {
    let (disk, config) = (MemoryDisk::new(1), config());
    drop(SingleNodeCluster::start(&disk, 1));
    let mut commit = Vec::new();
    encode(&Record::<LogCommand>::Commit(37), &mut commit, None);
    // A record of the log has the tag 1, and then each record of the protocol after its length.
    let record = [&[1][..], &(commit.len() as u32).to_le_bytes(), &commit].concat();
    let mut wal =
        quorate_wal::Wal::open(disk.clone(), Default::default()).expect("it is whole").wal;
    wal.append(&record).and_then(|()| wal.commit()).expect("there is room");
    let mut kv = KvStateMachine::<StoreRaft>::new(KvSetup::new(ME, 1, 1), Arc::default());
    let refused = Storage::read(disk, Some(OWNER), (&config, 1), &mut kv).map(drop);
    assert!(refused.is_err_and(|why| why.to_string().contains("committed up to 37")));
}
