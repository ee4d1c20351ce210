//! Work that is done in parts while the log goes on: states, backlogs and long commands.

use std::sync::Arc;
use std::time::Duration;

use quorate_etcd_api::{Outcome, Unavailable};
use quorate_kernel::{Group, Process};
use quorate_mvcc::{Command, Delete, Done, Put, Wanted};
use quorate_protocols::log::raft::Raft;
use quorate_replication::{Item, Log, Pulse};
use quorate_runtime::{Backlog, Fate, Node, Owner, ProcessSetup, Storage};
use quorate_server::{Ask, Kv, Shared};
use quorate_wal::memory::{Fault, Memory};
use tokio::sync::oneshot::{Receiver, channel};

type Alone = Raft<Item>;

const ME: Process = Process(0);
const GROUP: Group = Group { n: 1, f: 0 };
/// After how many entries the state takes the place of the log.
const ENTRIES: u64 = 100;
/// The size of each value, in bytes: a state is several parts.
const BYTES: usize = 8 << 10;

/// A process that is alone in its group.
struct Machine {
    disk: Memory,
    node: Node<Alone, Kv<Alone>, Memory>,
    shared: Arc<Shared>,
    now: u64,
    /// The number of puts that it was given, and that it has answered.
    asked: u64,
    answered: u64,
    waiting: Vec<Receiver<Result<Outcome, Unavailable>>>,
}

impl Machine {
    /// Starts on what a disk has, and waits until it leads.
    fn start(disk: &Memory, life: u64) -> Self {
        Self::start_keeping(disk, life, 0)
    }

    /// The same, which writes no state before its log has so many bytes.
    fn start_keeping(disk: &Memory, life: u64, log_bytes: usize) -> Self {
        let pulse = Pulse { beat: Duration::from_millis(1), election: Duration::from_millis(4) };
        let set = [("snapshot".to_string(), ENTRIES.to_string())];
        let config = Alone::configure_store("", GROUP, pulse, &set).expect("these fit");
        let owner = Owner { cluster: 7, process: ME, log: 1 };
        let found = Storage::open::<Alone>(disk.clone(), Default::default(), owner, (&config, 1));
        let (mut found, shared) = (found.expect("the disk is whole"), Arc::new(Shared::default()));
        found.storage.keep_records(log_bytes);
        let kv = Kv::new(ME, 1, shared.clone(), life << 32);
        let node = Node::new(
            ProcessSetup { me: ME, group: GROUP, config },
            found,
            Fate::seeded(life, 7),
            kv,
        );
        let mut node = node.expect("the log is its own");
        node.boot(0);
        let (disk, waiting) = (disk.clone(), Vec::new());
        let mut machine = Self { disk, node, shared, now: 0, asked: 0, answered: 0, waiting };
        while machine.shared.known().leader.is_none() {
            assert!(machine.turn(), "the disk works");
        }
        machine
    }

    /// Lets the next timers go off, and brings to the disk what is to be there; false if that
    /// fails.
    fn turn(&mut self) -> bool {
        self.now = self
            .node
            .wakes_at()
            .map_or(self.now + 1, |at| at.clamp(self.now + 1, self.now + 1_000));
        self.node.wake(self.now);
        if self.node.commit(self.now, |_, _| {}).is_err() {
            return false;
        }
        let before = self.waiting.len();
        self.waiting.retain_mut(|one| one.try_recv().is_err());
        self.answered += (before - self.waiting.len()) as u64;
        true
    }

    fn give(&mut self, command: &Command) {
        let (to, answer) = channel();
        self.node.ask(Ask::Propose(command.encode(), to), self.now);
        self.waiting.push(answer);
    }

    /// Puts one more key, and goes on for a turn.
    fn put(&mut self) -> bool {
        self.asked += 1;
        let key = format!("k{:05}", self.asked).into_bytes();
        self.give(&Command::Put(Put { key, value: vec![1; BYTES].into(), ..Put::default() }));
        self.turn()
    }
}

/// A group in which states are written beside the log, just before one is due.
fn ready(seed: u64) -> Machine {
    let mut machine = Machine::start(&Memory::new(seed), 1);
    machine.give(&Command::Version(3));
    while !machine.node.is_saving() {
        assert!(machine.put(), "the disk works");
    }
    machine
}

/// Each commit writes a part of the state, and answers what was asked meanwhile.
#[test]
fn requests_are_answered_while_a_state_is_written() {
    let mut machine = ready(1);
    let (before, state) = (machine.answered, machine.shared.store().bytes());
    while machine.node.is_saving() {
        assert!(machine.put(), "the disk works");
    }
    let answered = machine.answered - before;
    assert!(answered >= state >> 18, "{answered} puts were answered for {state} bytes");
    // The log has nothing but the state and what came after it.
    assert!(machine.node.disk_bytes() < 2 * state + (9 << 20), "the old log is gone");
}

/// The machine stops in each operation of the disk, from the moment at which a state is due until
/// it is in the place of the log. Everything that was answered is there afterwards.
#[test]
fn a_crash_while_a_state_is_written_loses_nothing() {
    for operation in 1.. {
        let mut machine = ready(operation);
        machine.disk.let_fail(operation, Fault::Stops);
        while machine.node.is_saving() && machine.put() {}
        let (disk, answered, done) =
            (machine.disk.clone(), machine.answered, !machine.node.is_saving());
        drop(machine);
        disk.crash();
        let again = Machine::start(&disk, 2);
        let there = again.shared.store().len() as u64;
        assert!(there + 1 >= answered, "operation {operation}: {there} of {answered} are there");
        if done {
            assert!(operation > 10, "it took {operation} operations only");
            return;
        }
    }
}

/// The protocol drops its log 15 times, and the state grows all the time. A leader's log has each
/// command twice, so the state is written when it has grown by half: after 1, 2, 3, 5, 8 and 12
/// drops. A crash after drops that were not written loses nothing.
#[test]
fn a_state_is_written_once_the_log_is_as_large() {
    let (mut machine, mut written) = (ready(1), 1);
    while machine.asked < 16 * ENTRIES - ENTRIES / 2 {
        let was_saving = machine.node.is_saving();
        assert!(machine.put(), "the disk works");
        written += u32::from(!was_saving && machine.node.is_saving());
    }
    assert_eq!(written, 6);
    let (disk, answered) = (machine.disk.clone(), machine.answered);
    drop(machine);
    disk.crash();
    assert!(Machine::start(&disk, 2).shared.store().len() as u64 + 1 >= answered);
}

impl Machine {
    fn put_small(&mut self, keys: std::ops::Range<u32>) {
        for key in keys {
            self.give(&Command::Put(Put { key: format!("s{key}").into(), ..Put::default() }));
        }
    }

    /// Goes on until everything is answered and nothing is left to do.
    fn settle(&mut self) {
        while !self.waiting.is_empty() || self.node.backlog() != Backlog::Empty {
            assert!(self.turn(), "the disk works");
        }
    }
}

/// The deletion of 5,000 keys is applied by another thread. The put after it waits for it, and a
/// reader keeps the store as it was.
#[test]
fn a_long_command_keeps_its_place_among_the_others() {
    let mut machine = Machine::start(&Memory::new(1), 1);
    machine.put_small(0..5_000);
    machine.settle();
    let (before, (to, mut deleted)) = (machine.shared.store(), channel());
    let delete = Command::Delete(Delete { wanted: Wanted::all(), previous: false });
    machine.node.ask(Ask::Propose(delete.encode(), to), machine.now);
    machine.put_small(7..8);
    machine.settle();
    let answer = deleted.try_recv().expect("it came first").expect("it was done").answer;
    assert!(matches!(answer, Ok(Done::Delete(done)) if done.deleted == 5_000));
    assert_eq!((before.len(), machine.shared.store().len()), (5_000, 1));
    machine.give(&Command::Compact(machine.shared.store().revision()));
    machine.settle();
    assert!(!machine.shared.store().has_garbage());
}

/// After a restart the whole log is committed in one step. It was once applied in that step too,
/// and the leader missed its heartbeats meanwhile.
#[test]
fn a_long_log_is_applied_in_many_turns_after_a_restart() {
    let disk = Memory::new(1);
    let mut machine = Machine::start_keeping(&disk, 1, usize::MAX);
    machine.give(&Command::Version(3));
    machine.settle();
    machine.put_small(0..40_000);
    machine.settle();
    drop(machine);
    let mut machine = Machine::start_keeping(&disk, 2, usize::MAX);
    let mut most = 0;
    while machine.shared.store().len() < 40_000 {
        let before = machine.shared.store().len();
        assert!(machine.turn(), "the disk works");
        most = most.max(machine.shared.store().len() - before);
    }
    assert!((1..10_000).contains(&most), "one turn has applied {most} commands");
}

/// Counted in commands alone, the log held 8,192 values of any size in memory.
#[test]
fn a_log_of_large_commands_is_dropped_by_its_bytes() {
    let mut machine = Machine::start(&Memory::new(1), 1);
    for _ in 0..40 {
        let value = vec![1; 1 << 20].into();
        machine.give(&Command::Put(Put { key: b"large".into(), value, ..Put::default() }));
        machine.settle();
    }
    assert!(machine.node.stable().log.len() < 32);
}

#[test]
#[should_panic(expected = "of the log cannot be decoded")]
fn a_committed_command_that_cannot_be_decoded_stops_the_member() {
    let mut machine = Machine::start(&Memory::new(1), 1);
    let (to, answer) = channel();
    machine.node.ask(Ask::Propose(vec![1, 200], to), machine.now);
    machine.waiting.push(answer);
    machine.settle();
}
