//! A simulated member: its disk and, while it is up, its node.

use std::cell::RefCell;
use std::collections::VecDeque;
use std::rc::Rc;
use std::sync::Arc;

use bytes::Bytes;
use quorate_kernel::{Process, Randomness};
use quorate_mvcc::Store;
use quorate_runtime::{
    LogOwner, Node, PeerLogRegistry, ProcessSetup, RecoveryError, RuntimeRandomness, Storage,
};
use quorate_server::replication::{Evidence, SigningKeys};
use quorate_server::{
    InitialMembers, KvRequest, KvSetup, KvStateMachine, MemberSharedState, Traitor,
};
use quorate_wal::memory::{DiskFault, MemoryDisk};
use quorate_wal::{Disk, Error, SECTOR_BYTES, Settings, Wal};

use super::Simulated;
use super::event_loop::ClusterSimulation;
use super::monitored_store::{MonitoredStore, ReplicaAgreementOracle};
use crate::memory_file::MemoryFile;

/// Write-ahead log settings with tiny segments, so that the log often moves to a new one.
const SETTINGS: Settings = Settings { segment_bytes: 8 * SECTOR_BYTES as u64 };
/// An upper bound on the number of disk operations after a silently failed write until two more
/// batches are durable, which makes the failure detectable.
const DETECTION_OPERATIONS: u64 = 40;

/// An input queued for a simulated member.
pub(crate) enum MemberInput {
    Message(Process, Bytes),
    Request(KvRequest),
    Stop,
}

/// Unrecoverable damage that strikes a member's disk once.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum DiskDamage {
    /// A bit of the log on disk flips while the process is down.
    BitFlip,
    /// A write is silently lost or misdirected, or a sync is ignored.
    Silent(DiskFault),
    /// The disk is replaced by an older copy or an empty one while the process is down.
    Replaced,
}

/// The outcome of opening a member's log.
pub(crate) enum LogOpenOutcome {
    Up,
    /// A crash or disk failure interrupted the opening of the log.
    Interrupted,
    /// The disk has no space to create a log.
    Full,
    /// The member may not start, because its log is corrupted, replaced or rolled back; holds the
    /// reason.
    Refused(String),
}

/// For each other running process, its record of the identity and length of the members' logs.
pub(crate) type PeerRegistries = Vec<(Process, Arc<PeerLogRegistry>)>;

/// A simulated member of the store.
pub(crate) struct SimMember<L: Simulated> {
    pub(crate) me: Process,
    pub(crate) disk: MemoryDisk,
    values: Arc<MemoryFile>,
    pub(crate) age: u64,
    pub(crate) node: Option<Node<L, MonitoredStore<L>, MemoryDisk>>,
    pub(crate) shared: Arc<MemberSharedState>,
    pub(crate) inbox: VecDeque<MemberInput>,
    /// The member's incarnation number, which counts how often it has crashed or stopped.
    pub(crate) incarnation: u64,
    /// True while the member waits for its disk commit to complete.
    pub(crate) committing: bool,
    pub(crate) stopping: bool,
    pub(crate) paused_until: u64,
    /// The time at which the member next handles its inputs and timers; `u64::MAX` if no wake-up is
    /// scheduled.
    pub(crate) wake_at: u64,
    /// The crash or I/O error that is scheduled for one of the member's next disk operations, if
    /// any.
    pub(crate) armed: Option<DiskFault>,
    pub(crate) damage: Option<DiskDamage>,
    /// The number of the disk operation for which a silent fault, such as a lost write, was
    /// injected, if any.
    silent_at: Option<u64>,
    /// True if an injected fault may have damaged the member's disk, so that a refusal of its log
    /// is legitimate.
    pub(crate) may_be_damaged: bool,
    /// True if the disk was replaced by one with a shorter log.
    pub(crate) rolled_back: bool,
    /// An earlier copy of the member's disk, if one was taken, with which to simulate a rollback.
    copy: Option<MemoryDisk>,
    /// The id that the member's write-ahead log gets if it is created anew.
    log_id: u64,
    /// True if the member is permanently down, because its log was refused or it was removed.
    pub(crate) refused: bool,
    /// The last applied slot at which the member's state was compared with that of the others.
    pub(crate) compared: u64,
    /// The cluster's initial member list; `None` in runs without membership changes.
    pub(crate) initial_members: Option<InitialMembers>,
    /// The keys with which it signs, if members may lie.
    pub(crate) keys: Option<Arc<SigningKeys>>,
    pub(crate) traitor: Option<Traitor>,
    /// The evidence that earlier incarnations have found, which a real process has in files.
    evidence: Vec<Evidence>,
}

impl<L: Simulated> SimMember<L> {
    pub(crate) fn new(me: Process, seed: u64) -> Self {
        Self {
            me,
            disk: MemoryDisk::new(seed.wrapping_mul(31) + u64::from(me.0)).with_high_water_mark(),
            values: Arc::default(),
            age: 0,
            node: None,
            shared: Arc::default(),
            inbox: VecDeque::new(),
            incarnation: 0,
            committing: false,
            stopping: false,
            paused_until: 0,
            wake_at: u64::MAX,
            armed: None,
            damage: None,
            silent_at: None,
            may_be_damaged: false,
            rolled_back: false,
            copy: None,
            log_id: 1,
            refused: false,
            compared: 0,
            initial_members: None,
            keys: None,
            traitor: None,
            evidence: Vec::new(),
        }
    }

    /// Returns whether the simulation may crash the member: not while a silent disk fault may be in
    /// the last log batch, where it is undetectable.
    pub(crate) fn may_crash(&self) -> bool {
        self.silent_at.is_none_or(|at| self.disk.operations() >= at + DETECTION_OPERATIONS)
    }

    /// Schedules `fault` to strike the member's disk `operation` disk operations from now.
    pub(crate) fn arm(&mut self, operation: u64, fault: DiskFault) {
        self.disk.inject(operation, fault);
        if matches!(fault, DiskFault::Crash | DiskFault::Fails) {
            self.armed = Some(fault);
        } else {
            self.silent_at = Some(self.disk.operations() + operation);
            self.may_be_damaged = true;
        }
    }

    /// Returns whether no disk fault is scheduled or still undetectable.
    pub(crate) fn is_healthy(&self) -> bool {
        self.armed.is_none() && self.may_crash()
    }

    /// Kills the process and discards its unsent output. With `machine`, unsynced data may be lost
    /// too.
    pub(crate) fn end(&mut self, machine: bool) {
        self.node = None;
        self.inbox.clear();
        self.incarnation += 1;
        (self.committing, self.stopping, self.wake_at) = (false, false, u64::MAX);
        self.armed = None;
        if machine {
            self.disk.crash();
            self.values = self.values.crashed().into();
        } else {
            self.disk.restart();
        }
    }

    /// Flips a random bit of a log segment on the member's disk. Returns false if there is no
    /// segment.
    pub(crate) fn flip(&mut self, rng: &mut RuntimeRandomness) -> bool {
        let names = self.disk.names().unwrap_or_default();
        let logs: Vec<&String> = names
            .iter()
            .filter(|name| !matches!(name.as_str(), "new.log" | "checkpoint.log"))
            .collect();
        let Some(name) = logs.get(rng.choose(logs.len().max(1) as u32) as usize) else {
            return false;
        };
        let bytes = self.disk.size(name).unwrap_or(0);
        self.disk.flip(name, rng.choose(bytes as u32) as usize, rng.choose(8) as u8);
        true
    }

    pub(crate) fn owner(&self) -> LogOwner {
        LogOwner { cluster: 7, process: self.me, log: self.log_id }
    }

    /// Returns a state machine that keeps only a few values in memory.
    fn new_store(&mut self, n: u16) -> KvStateMachine<L> {
        self.evidence.extend(self.shared.evidence());
        self.shared = MemberSharedState::of(Store::with_file(self.values.clone(), 256)).into();
        // The tokens of the first incarnation wrap around.
        let usual = KvSetup::new(self.me, n, (self.incarnation << 32).wrapping_sub(3));
        // Some incarnations apply only one command per commit, to build up a backlog.
        let is_slow = (self.incarnation + u64::from(self.me.0)) % 3 == 1;
        let setup = KvSetup {
            initial_members: self.initial_members.clone(),
            keys: self.keys.clone(),
            evidence: self.evidence.clone(),
            apply_budget: if is_slow { 1 } else { usual.apply_budget },
            tick: usual.tick * ClusterSimulation::<L>::CLOCK_RATE as u32,
            age: self.age,
            ..usual
        };
        KvStateMachine::new(setup, self.shared.clone())
    }

    /// Simulates a disk rollback in two calls: the first copies the disk, and the second swaps in
    /// that copy or an empty disk, provided that this loses log batches. Returns whether the disk
    /// was swapped.
    pub(crate) fn replace(&mut self, empty: bool) -> bool {
        let batches = |member: &Self| Wal::read(member.disk.clone()).map_or(0, |it| it.batches());
        let Some(copy) = self.copy.take() else {
            self.copy = Some(self.disk.copied());
            return false;
        };
        let before = batches(self);
        let new = if empty { MemoryDisk::new(self.incarnation) } else { copy };
        let disk = std::mem::replace(&mut self.disk, new);
        self.log_id += 1;
        self.rolled_back = batches(self) < before;
        if !self.rolled_back {
            // The copy lost nothing, so keep the original disk.
            (self.disk, self.log_id) = (disk, self.log_id - 1);
        }
        self.rolled_back
    }

    /// Opens the log and boots the node, unless a running peer refuses the log.
    pub(crate) fn open(
        &mut self,
        setup: ProcessSetup<L>,
        (randomness, others): (RuntimeRandomness, &PeerRegistries),
        oracle: &Rc<RefCell<ReplicaAgreementOracle>>,
        now: u64,
    ) -> Result<LogOpenOutcome, String> {
        let (me, n) = (setup.me, setup.group.n);
        let mut store = self.new_store(n);
        let read =
            Storage::read(self.disk.clone(), Some(self.owner()), (&setup.config, n), &mut store);
        if let Ok(read) = &read {
            for (other, logs) in others {
                if let Err(why) = logs.check_peer_log(me, read.logs().own()) {
                    oracle.borrow_mut().tally.remembered += 1;
                    return Ok(LogOpenOutcome::Refused(format!("{other} knows better: {why:?}")));
                }
                let met = read.logs().check_peer_log(*other, logs.own());
                met.map_err(|why| format!("{me} refuses {other}, which forgot nothing: {why:?}"))?;
            }
        }
        let found = match read.and_then(|read| read.open(SETTINGS)) {
            Ok(found) => found,
            Err(RecoveryError::Log(Error::Disk { .. })) if self.armed.is_some() => {
                return Ok(LogOpenOutcome::Interrupted);
            }
            Err(RecoveryError::Log(Error::Full { .. })) => return Ok(LogOpenOutcome::Full),
            Err(RecoveryError::Log(error @ (Error::Damaged { .. } | Error::RolledBack { .. }))) => {
                return Ok(LogOpenOutcome::Refused(error.to_string()));
            }
            // An older log may refer to values that are overwritten.
            Err(RecoveryError::Application(why)) => return Ok(LogOpenOutcome::Refused(why)),
            Err(other) => return Err(format!("{me} cannot open its log: {other}")),
        };
        oracle.borrow_mut().tally.torn += u64::from(found.torn);
        let monitored = MonitoredStore::new(me, store, oracle.clone());
        let mut node = Node::new(setup, found, randomness, monitored);
        node.boot(now);
        node.application().booted = true;
        self.node = Some(node);
        self.compared = 0;
        Ok(LogOpenOutcome::Up)
    }

    /// Returns what the member sends in place of a message: the message itself, unless it lies.
    pub(crate) fn tamper(&mut self, to: Process, bytes: Bytes) -> Vec<Bytes> {
        match &mut self.traitor {
            Some(traitor) => traitor.tamper(to, &bytes),
            None => vec![bytes],
        }
    }

    /// Handles up to `limit` queued inputs, and fires the due timers.
    pub(crate) fn handle_inputs(&mut self, limit: usize, now: u64) -> Result<(), String> {
        let Some(node) = &mut self.node else { return Ok(()) };
        for _ in 0..limit {
            let Some(inbox) = self.inbox.pop_front() else { break };
            match inbox {
                MemberInput::Message(from, bytes) => {
                    // A traitor may send garbage.
                    if node.receive(from, &bytes, now).is_err() && !L::IS_BYZANTINE {
                        return Err(format!("{} cannot read what {from} sent", self.me));
                    }
                }
                MemberInput::Request(request) => node.request(request, now),
                MemberInput::Stop => self.stopping = true,
            }
        }
        node.fire_timers(now);
        Ok(())
    }
}
