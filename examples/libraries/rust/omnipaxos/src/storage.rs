//! A storage in memory that the adapter can still read when the library owns it.

use std::cell::RefCell;
use std::rc::Rc;

use omnipaxos::ballot_leader_election::Ballot;
use omnipaxos::storage::{StopSign, Storage, StorageOp, StorageResult};

use crate::{Put, Puts};

#[derive(Clone, Debug, Default)]
pub struct Disk {
    /// The entries from the index `trimmed` on.
    log: Vec<Put>,
    trimmed: usize,
    promise: Option<Ballot>,
    accepted: Option<Ballot>,
    decided: usize,
    compacted: usize,
    snapshot: Option<Puts>,
    stop: Option<StopSign>,
}

#[derive(Clone)]
pub struct Shared(pub Rc<RefCell<Disk>>);

impl Shared {
    pub fn new(disk: Disk) -> Self {
        Self(Rc::new(disk.into()))
    }
}

/// Implements the getter and the setter of a field.
macro_rules! field {
    ($field:ident, $get:ident -> $out:ty, $set:ident($in:ty)) => {
        fn $get(&self) -> StorageResult<$out> {
            Ok(self.0.borrow().$field.clone())
        }

        fn $set(&mut self, value: $in) -> StorageResult<()> {
            self.0.borrow_mut().$field = value.into();
            Ok(())
        }
    };
}

impl Storage<Put> for Shared {
    field!(promise, get_promise -> Option<Ballot>, set_promise(Ballot));
    field!(accepted, get_accepted_round -> Option<Ballot>, set_accepted_round(Ballot));
    field!(decided, get_decided_idx -> usize, set_decided_idx(usize));
    field!(compacted, get_compacted_idx -> usize, set_compacted_idx(usize));
    field!(snapshot, get_snapshot -> Option<Puts>, set_snapshot(Option<Puts>));
    field!(stop, get_stopsign -> Option<StopSign>, set_stopsign(Option<StopSign>));

    fn write_atomically(&mut self, operations: Vec<StorageOp<Put>>) -> StorageResult<()> {
        operations.into_iter().try_for_each(|operation| match operation {
            StorageOp::AppendEntry(it) => self.append_entry(it),
            StorageOp::AppendEntries(it) => self.append_entries(it),
            StorageOp::AppendOnPrefix(from, it) => self.append_on_prefix(from, it),
            StorageOp::SetPromise(it) => self.set_promise(it),
            StorageOp::SetDecidedIndex(it) => self.set_decided_idx(it),
            StorageOp::SetAcceptedRound(it) => self.set_accepted_round(it),
            StorageOp::SetCompactedIdx(it) => self.set_compacted_idx(it),
            StorageOp::Trim(it) => self.trim(it),
            StorageOp::SetStopsign(it) => self.set_stopsign(it),
            StorageOp::SetSnapshot(it) => self.set_snapshot(it),
        })
    }

    fn append_entry(&mut self, entry: Put) -> StorageResult<()> {
        self.append_entries(vec![entry])
    }

    fn append_entries(&mut self, entries: Vec<Put>) -> StorageResult<()> {
        self.0.borrow_mut().log.extend(entries);
        Ok(())
    }

    fn append_on_prefix(&mut self, from: usize, entries: Vec<Put>) -> StorageResult<()> {
        let disk = &mut *self.0.borrow_mut();
        disk.log.truncate(from - disk.trimmed);
        disk.log.extend(entries);
        Ok(())
    }

    fn get_entries(&self, from: usize, to: usize) -> StorageResult<Vec<Put>> {
        let disk = self.0.borrow();
        Ok(disk.log.get(from - disk.trimmed..to - disk.trimmed).unwrap_or_default().into())
    }

    fn get_log_len(&self) -> StorageResult<usize> {
        Ok(self.0.borrow().log.len())
    }

    fn get_suffix(&self, from: usize) -> StorageResult<Vec<Put>> {
        self.get_entries(from, self.0.borrow().trimmed + self.get_log_len()?)
    }

    fn trim(&mut self, to: usize) -> StorageResult<()> {
        let disk = &mut *self.0.borrow_mut();
        disk.log.drain(..(to - disk.trimmed).min(disk.log.len()));
        disk.trimmed = to;
        Ok(())
    }
}
