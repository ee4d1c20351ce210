//! The stable storage of a Multi-Paxos process.

use alloc::format;
use alloc::sync::Arc;
use alloc::vec::Vec;
use core::fmt::{self, Debug};

use quorate_kernel::{Data, Stable, Value};
use quorate_problems::Payload;

use super::{AppliedCommands, MAX_BATCH_WEIGHT, SlotContent, SlotMap, Vote};
use crate::ballot::Ballot;
use crate::log::batch::{own_commands_from, weight};

/// A snapshot of the replicated state: which commands have been applied.
#[derive(Clone, Default, Data)]
#[data(except(Debug))]
pub struct Snapshot {
    /// The last slot that the snapshot covers.
    pub through: u64,
    /// The number of applied commands that the snapshot covers. A slot that holds a no-op or only
    /// duplicates counts as one.
    pub applied_count: u64,
    /// The snapshot's deduplication table: for each client, the sequence number of its last applied
    /// command.
    pub applied_commands: AppliedCommands,
}

impl Debug for Snapshot {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.through {
            0 => out.write_str("-"),
            through => write!(out, "to {through}"),
        }
    }
}

/// The state in stable storage: the promise, the votes, the last snapshot, and this process's
/// commands that may not be applied yet.
#[derive(Clone, Default, Data)]
pub struct PersistentState<C: Payload = Value> {
    /// The highest ballot that this process has promised or used. It rejects lower ballots, and
    /// never proposes in a ballot up to this one again.
    pub promised: Ballot,
    /// The acceptor's votes in the slots after the snapshot.
    pub log: SlotMap<Vote<C>>,
    /// The latest snapshot of the replicated state, which replaces the log slots that it covers.
    pub snapshot: Snapshot,
    /// The sequence number of the last command submitted to this process.
    pub last_sequence_number: u64,
    /// This process's commands that the snapshot does not cover, up to `last_sequence_number`.
    pub own_commands: Vec<C>,
}

/// A disk record that updates a Multi-Paxos process's state in stable storage.
#[derive(Clone, Data)]
#[data(except(Debug))]
pub enum Record<C: Payload = Value> {
    /// Disk record that stores the promise for a ballot, which may be the process's own.
    Promised(Ballot),
    /// Disk record that stores the acceptor's votes in a ballot for entries in consecutive slots,
    /// starting at the given slot.
    Accepted(Ballot, u64, Arc<[SlotContent<C>]>),
    /// Disk record that stores entries learned to be chosen in consecutive slots, starting at the
    /// given slot.
    Learned(Ballot, u64, Arc<[SlotContent<C>]>),
    /// Disk record that stores the next command submitted to this process.
    OwnCommand(C),
    /// Disk record that stores a snapshot that was taken or installed, with the sequence number of
    /// this process's last command in it.
    Snapshot(Snapshot, u64),
}

impl<C: Payload> Debug for Record<C> {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut slots = |what: &str, first: &u64, entries: &[SlotContent<C>]| {
            write!(out, "{what} from slot {first}: ")?;
            entries.fmt(out)
        };
        match self {
            Self::Promised(ballot) => write!(out, "promised {ballot}"),
            Self::Accepted(ballot, first, entries) => {
                slots(&format!("accepted in {ballot}"), first, entries)
            }
            Self::Learned(_, first, entries) => slots("chosen", first, entries),
            Self::OwnCommand(payload) => {
                out.write_str("own command ")?;
                payload.fmt(out)
            }
            Self::Snapshot(snapshot, _) => write!(out, "snapshot {snapshot:?}"),
        }
    }
}

impl<C: Payload> PersistentState<C> {
    /// Returns this process's retained commands from sequence number `number` on, with the number
    /// of the first one returned.
    pub(super) fn own_commands_from(&self, number: u64) -> (u64, &[C]) {
        own_commands_from(&self.own_commands, self.last_sequence_number, number)
    }

    /// Returns the accepted entries in slots `first..=through`, as many as fit in one message.
    pub(super) fn accepted(&self, first: u64, through: u64) -> Arc<[SlotContent<C>]> {
        let mut budget = MAX_BATCH_WEIGHT;
        let fits = |(_, (_, entry)): &(u64, &Vote<C>)| {
            let fits = budget > 0;
            budget = budget.saturating_sub(weight(entry));
            fits
        };
        let held = self.log.range(first, through).take_while(fits);
        held.map(|(_, (_, entry))| entry.clone()).collect()
    }

    /// Stores a snapshot, and drops the log slots and own commands that it covers.
    #[cold]
    fn compact(&mut self, snapshot: &Snapshot, own: u64) {
        let kept = self.own_commands_from(own.saturating_add(1)).1.len();
        self.own_commands.drain(..self.own_commands.len() - kept);
        self.log.remove_before(snapshot.through.saturating_add(1));
        self.snapshot = snapshot.clone();
    }

    #[inline(never)]
    fn store(&mut self, ballot: Ballot, first: u64, entries: &[SlotContent<C>]) {
        for (at, entry) in entries.iter().enumerate() {
            let slot = first.saturating_add(at as u64);
            let newer = self.log.get(slot).is_none_or(|(held, _)| *held <= ballot);
            if slot > self.snapshot.through && newer {
                self.log.insert(slot, (ballot, entry.clone()));
            }
        }
    }
}

impl<C: Payload> Stable for PersistentState<C> {
    type Record = Record<C>;

    #[inline]
    fn apply(&mut self, record: &Record<C>) {
        match record {
            Record::Promised(ballot) => self.promised = *ballot,
            Record::Accepted(ballot, first, entries) => {
                self.promised = *ballot;
                self.store(*ballot, *first, entries);
            }
            Record::Learned(ballot, first, entries) => self.store(*ballot, *first, entries),
            Record::OwnCommand(payload) => {
                self.last_sequence_number = self.last_sequence_number.saturating_add(1);
                self.own_commands.push(payload.clone());
            }
            Record::Snapshot(snapshot, own) => self.compact(snapshot, *own),
        }
    }
}
