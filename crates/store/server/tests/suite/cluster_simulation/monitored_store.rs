//! A wrapper around the state machine that checks state machine safety across all members.

use std::cell::RefCell;
use std::collections::btree_map::Entry;
use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

use bytes::Bytes;
use quorate_kernel::{InputOf, OutputOf, Process, RecordOf};
use quorate_problems::LogOutput;
use quorate_runtime::{Application, BacklogStatus, SnapshotStream};
use quorate_server::replication::LogCommand;
use quorate_server::{KvRequest, KvStateMachine};

use super::{Simulated, Tally};

/// An applied log entry: its proposer, the proposer's sequence number and the command; `None` for a
/// no-op or a membership change.
type AppliedEntry = Option<(Process, u64, LogCommand)>;

/// The log entries and store states observed across all members and restarts, which must agree slot
/// by slot.
#[derive(Default)]
pub(crate) struct ReplicaAgreementOracle {
    slots: BTreeMap<u64, AppliedEntry>,
    /// The store's revision and hash after each log slot, as first reported by any member.
    states: BTreeMap<u64, (i64, u32)>,
    /// The ids of expired leases that have not yet been checked for early expiry.
    pub(crate) ended: Vec<i64>,
    /// A description of the first violation of state machine safety found, if any.
    pub(crate) violation: Option<String>,
    pub(crate) tally: Tally,
}

impl ReplicaAgreementOracle {
    fn check_entry(&mut self, me: Process, slot: u64, entry: AppliedEntry) {
        let before = match self.slots.entry(slot) {
            Entry::Vacant(vacant) => {
                vacant.insert(entry);
                return;
            }
            Entry::Occupied(before) => before.into_mut(),
        };
        if *before != entry {
            let label =
                |entry: &AppliedEntry| entry.as_ref().map(|(client, number, _)| (*client, *number));
            let text = format!(
                "{me} applies {:?} in slot {slot}, and another applied {:?}",
                label(&entry),
                label(before)
            );
            self.violation.get_or_insert(text);
        }
    }

    /// Checks that the state of `me` after `slot` equals that of every other process.
    pub(crate) fn check_state(&mut self, me: Process, slot: u64, state: (i64, u32)) {
        self.tally.compared += 1;
        let before = *self.states.entry(slot).or_insert(state);
        if before != state {
            let text = format!(
                "after {slot} commands {me} has revision and hash {state:?}, another had {before:?}"
            );
            self.violation.get_or_insert(text);
        }
    }
}

/// The state machine of one simulated member, which reports what it applies to the oracle that
/// compares all members.
pub(crate) struct MonitoredStore<L: Simulated> {
    me: Process,
    inner: KvStateMachine<L>,
    oracle: Rc<RefCell<ReplicaAgreementOracle>>,
    /// The number of log slots that this member has applied.
    slot: u64,
    /// Applied entries that may not be durable yet, since a sole voter applies at once.
    undurable: Vec<(u64, AppliedEntry)>,
    /// True after booting, when installed snapshots no longer come from the local disk.
    pub(crate) booted: bool,
    /// The leases at the last commit.
    leases: BTreeSet<i64>,
}

impl<L: Simulated> MonitoredStore<L> {
    pub(crate) fn new(
        me: Process,
        inner: KvStateMachine<L>,
        oracle: Rc<RefCell<ReplicaAgreementOracle>>,
    ) -> Self {
        Self {
            me,
            inner,
            oracle,
            slot: 0,
            undurable: Vec::new(),
            booted: false,
            leases: BTreeSet::new(),
        }
    }

    /// Returns the number of log slots that this member has applied.
    pub(crate) fn slot(&self) -> u64 {
        self.slot
    }

    fn next(&mut self, slot: u64, line: AppliedEntry) {
        let mut oracle = self.oracle.borrow_mut();
        if slot != self.slot + 1 {
            let text = format!("{} applies slot {slot} right after {}", self.me, self.slot);
            oracle.violation.get_or_insert(text);
        }
        self.slot = slot;
        self.undurable.push((slot, line));
    }

    fn installed(&mut self, through: u64) {
        if self.slot < through && self.booted {
            self.oracle.borrow_mut().tally.installed += 1;
        }
        self.slot = self.slot.max(through);
    }
}

impl<L: Simulated> Application<L> for MonitoredStore<L> {
    type Request = KvRequest;

    fn request(&mut self, ask: KvRequest, now: u64) {
        self.inner.request(ask, now);
    }

    fn poll_input(&mut self) -> Option<InputOf<L>> {
        self.inner.poll_input()
    }

    fn apply(&mut self, output: OutputOf<L>, state: Option<&L>, stable: &L::Stable) {
        match &output {
            LogOutput::Command { slot, client, number, payload } => {
                self.next(*slot, Some((*client, *number, payload.clone())));
            }
            // Slot 0 only announces the initial members.
            LogOutput::Members { slot: 0, .. } => {}
            LogOutput::Noop { slot } | LogOutput::Members { slot, .. } => self.next(*slot, None),
            // The process rejoins with an empty log.
            LogOutput::Reset { .. } => (self.slot, self.leases) = Default::default(),
            LogOutput::Installed { through, .. } => self.installed(*through),
            _ => {}
        }
        self.inner.apply(output, state, stable);
    }

    fn work(&mut self) {
        self.inner.work();
    }

    fn backlog(&self) -> BacklogStatus {
        self.inner.backlog()
    }

    fn flush(&mut self) {
        self.inner.flush();
    }

    /// Returns the snapshot chunk size: one byte on even-numbered members, so that even tiny
    /// snapshots are chunked.
    fn chunk_bytes(&self) -> usize {
        if self.me.0.is_multiple_of(2) { 1 } else { self.inner.chunk_bytes() }
    }

    fn load_chunk(&mut self, from: Process, chunk: &[u8]) -> bool {
        self.inner.load_chunk(from, chunk)
    }

    fn abandon_snapshot(&mut self, from: Process) {
        self.inner.abandon_snapshot(from);
    }

    fn on_durable(&mut self, state: &L, stable: &L::Stable) {
        for (slot, line) in self.undurable.drain(..) {
            self.oracle.borrow_mut().check_entry(self.me, slot, line);
        }
        self.inner.on_durable(state, stable);
        let leases = self.inner.shared().store().leases().map(|(id, _)| id).collect();
        let before = std::mem::replace(&mut self.leases, leases);
        self.oracle.borrow_mut().ended.extend(before.difference(&self.leases));
    }

    fn on_message(&mut self, from: Process, payload: &[u8]) {
        self.inner.on_message(from, payload);
    }

    fn admits(&mut self, from: Process, message: &mut L::Message, sender_time: u64) -> bool {
        self.inner.admits(from, message, sender_time)
    }

    fn poll_released(&mut self) -> Option<(Process, L::Message)> {
        self.inner.poll_released()
    }

    fn is_congested(&self) -> bool {
        self.inner.is_congested()
    }

    fn poll_message(&mut self) -> Option<(Process, Bytes)> {
        self.inner.poll_message()
    }

    fn to_checkpoint(&self, stable: &L::Stable) -> L::Stable {
        self.inner.to_checkpoint(stable)
    }

    fn compacts_log(&self, record: &RecordOf<L>) -> bool {
        self.inner.compacts_log(record)
    }

    fn on_compaction(&mut self, stable: &L::Stable) {
        self.oracle.borrow_mut().tally.checkpoints += 1;
        self.inner.on_compaction(stable);
    }

    fn take_snapshot(&mut self) -> Option<Box<dyn SnapshotStream>> {
        self.inner.take_snapshot()
    }

    fn replaces_log(&self) -> bool {
        self.inner.replaces_log()
    }

    fn needs_snapshot(&self, message: &L::Message) -> bool {
        self.inner.needs_snapshot(message)
    }

    fn accept_snapshot(&mut self, from: Process, message: &L::Message, state: Bytes) -> bool {
        self.inner.accept_snapshot(from, message, state)
    }
}
