//! The queue behind locks and elections: of the keys under a name, the one with the lowest creation
//! revision holds the lock.
//!
//! Each key is `NAME/` followed by its lease ID in hexadecimal, and is deleted with that lease.
//! etcd's client-side lock recipes use the same keys.

use quorate_mvcc::{
    Caller, Command, CommandResult, Compare, CompareOp, Delete, KeyRange, KeyValue, Put, Range,
    SortDirection, SortField, Store, Txn, TxnOperation,
};
use tonic::Status;

use crate::api_server::ApiServer;
use crate::grpc_errors;
use crate::proto::etcdserverpb::ResponseHeader;
use crate::replica::Replica;

/// Returns the range of all keys that start with `name`.
pub(crate) fn prefix_range(name: &[u8]) -> KeyRange {
    let mut end = name.to_vec();
    while end.pop_if(|last| *last == u8::MAX).is_some() {}
    match end.last_mut() {
        Some(last) => *last += 1,
        None => end.push(0),
    }
    KeyRange::from(name, &end)
}

/// Returns the key prefix of the queue for the lock or election `name`.
pub(crate) fn queue_prefix(name: &[u8]) -> Vec<u8> {
    [name, b"/"].concat()
}

/// A client's key in the queue of a lock or election.
#[derive(Clone, Debug)]
pub(crate) struct LockQueueEntry {
    pub(crate) name: Vec<u8>,
    pub(crate) key: Vec<u8>,
    /// The creation revision of a waiter's key, which determines the waiter's position in the queue
    /// of a lock or election.
    pub(crate) created: i64,
    pub(crate) lease: i64,
    pub(crate) value: Vec<u8>,
}

impl LockQueueEntry {
    fn exists(&self, store: &Store) -> bool {
        get(store, &self.key).is_some_and(|one| one.created == self.created)
    }

    /// Returns the key immediately ahead of this one in the queue of its lock or election, if any.
    fn predecessor(&self, store: &Store) -> Option<KeyValue> {
        let newest = by_age(&self.name, SortDirection::Descending);
        store.range(&Range { created_max: self.created - 1, ..newest }).ok()?.found.pop()
    }

    /// Returns a transaction that executes `operation` only if this entry's key still has the same
    /// creation revision.
    pub(crate) fn if_exists(&self, operation: TxnOperation) -> Command {
        let created = Compare::Created(KeyRange::one(&self.key), CompareOp::Equal, self.created);
        Command::Txn(Txn { compare: vec![created], success: vec![operation], failure: Vec::new() })
    }

    /// Returns a transaction that deletes this entry's key if it still has the same creation
    /// revision.
    pub(crate) fn delete_command(&self) -> Command {
        self.if_exists(TxnOperation::Delete(Delete {
            key_range: KeyRange::one(&self.key),
            previous: false,
        }))
    }
}

pub(crate) fn get(store: &Store, key: &[u8]) -> Option<KeyValue> {
    store.range(&Range { key_range: KeyRange::one(key), ..Range::default() }).ok()?.found.pop()
}

/// Returns the oldest key in the queue of `name` at `revision`, or now if that is 0.
pub(crate) fn first_entry(store: &Store, name: &[u8], revision: i64) -> Option<KeyValue> {
    store.range(&Range { revision, ..by_age(name, SortDirection::Ascending) }).ok()?.found.pop()
}

fn by_age(name: &[u8], order: SortDirection) -> Range {
    let (key_range, target, limit) = (prefix_range(&queue_prefix(name)), SortField::Created, 1);
    Range { key_range, order, target, limit, ..Range::default() }
}

/// A guard for the key of a client that waits for a lock or election. Dropping the guard deletes
/// the key, unless the wait has succeeded.
pub(crate) struct LockWaitGuard<R: Replica> {
    api: ApiServer<R>,
    caller: Caller,
    entry: Option<LockQueueEntry>,
}

impl<R: Replica> Drop for LockWaitGuard<R> {
    fn drop(&mut self) {
        let Some(entry) = self.entry.take() else { return };
        let (api, caller) = (self.api.clone(), self.caller.clone());
        tokio::spawn(async move { api.propose(&caller, &entry.delete_command()).await });
    }
}

/// The reason why a wait for a lock or for leadership failed.
pub(crate) enum LockWaitError {
    /// The wait for a lock or election failed because the waiter's key is gone: its lease expired
    /// or a client deleted it.
    KeyDeleted,
    /// The wait for a lock or election failed with this gRPC status.
    Status(Status),
}

impl<R: Replica> ApiServer<R> {
    /// Adds a key for `lease` to the queue of the lock or election `name`, or returns that lease's
    /// existing entry. The caller needs read permission on the whole queue.
    ///
    /// # Errors
    /// Fails if the lease does not exist or the cluster is unavailable.
    pub(crate) async fn enqueue(
        &self,
        caller: &Caller,
        name: &[u8],
        lease: i64,
        value: &[u8],
    ) -> Result<LockQueueEntry, Status> {
        let id = format!("{}{:x}", if lease < 0 { "-" } else { "" }, lease.unsigned_abs());
        let key = [&queue_prefix(name), id.as_bytes()].concat();
        let put = Put { key: key.clone(), value: value.into(), lease, ..Put::default() };
        let read = Range { key_range: KeyRange::one(&key), ..Range::default() };
        let others =
            Range { key_range: prefix_range(&queue_prefix(name)), limit: 1, ..Range::default() };
        let others = Range { keys_only: true, ..others };
        let txn = Txn {
            compare: vec![Compare::Created(KeyRange::one(&key), CompareOp::Equal, 0)],
            success: vec![TxnOperation::Put(put), TxnOperation::Range(others)],
            failure: vec![TxnOperation::Range(read)],
        };
        let (CommandResult::Txn(result), _) = self.propose(caller, &Command::Txn(txn)).await?
        else {
            return Err(grpc_errors::unexpected_result());
        };
        let (created, value) = match result.results.into_iter().next() {
            Some(CommandResult::Put(put)) => (put.revision, value.into()),
            Some(CommandResult::Range(mut range)) => {
                let existing = range.found.pop().ok_or_else(grpc_errors::unexpected_result)?;
                (existing.created, existing.value.to_vec())
            }
            _ => return Err(grpc_errors::unexpected_result()),
        };
        Ok(LockQueueEntry { name: name.into(), key, created, lease, value })
    }

    /// Waits until `entry` is the oldest in its queue, and returns the revision at which it was. If
    /// the wait fails or is abandoned, the key is deleted.
    ///
    /// The result is confirmed after a read barrier: a paused or partitioned member might not know
    /// that the lease has expired and another client has acquired the lock.
    pub(crate) async fn wait_for_turn(
        &self,
        caller: &Caller,
        entry: &LockQueueEntry,
    ) -> Result<i64, LockWaitError> {
        let (api, caller) = (self.clone(), caller.clone());
        let mut guard = LockWaitGuard { api, caller, entry: Some(entry.clone()) };
        let mut subscription = self.watches.subscribe(&self.replica, &self.stopped);
        let (own, predecessor) = (0, 1);
        subscription.add(own, &KeyRange::one(&entry.key));
        let key_range = prefix_range(&queue_prefix(&entry.name));
        // The local store has applied this key, and therefore all older ones.
        let (mut watched, mut is_current) = (None, false);
        loop {
            let (before, revision) = self.replica.read(|store| {
                let authorised = store.users().check_read(&guard.caller, &key_range);
                authorised
                    .map_err(|error| LockWaitError::Status(grpc_errors::auth_error(error)))?;
                let found =
                    entry.exists(store).then(|| (entry.predecessor(store), store.revision()));
                found.ok_or(LockWaitError::KeyDeleted)
            })?;
            match before {
                None if is_current => {
                    guard.entry = None;
                    return Ok(revision);
                }
                None => {
                    self.barrier().await.map_err(LockWaitError::Status)?;
                    is_current = true;
                }
                // The key may go before it is in the index, so the store is read once more.
                Some(KeyValue { key, .. }) if watched.as_ref() != Some(&key) => {
                    subscription.add(predecessor, &KeyRange::one(watched.insert(key)));
                }
                Some(_) => {
                    let changed = subscription.changed().await.map_err(grpc_errors::unavailable);
                    changed.map_err(LockWaitError::Status)?;
                }
            }
        }
    }

    pub(crate) fn current_header(&self) -> Option<ResponseHeader> {
        self.header(self.replica.read(|store| store.revision()))
    }
}

/// Replaces the status code with `Unknown`, which etcd's lock and election services use for all
/// errors.
pub(crate) fn as_unknown(status: Status) -> Status {
    Status::unknown(status.message())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn prefix_range_ends_at_the_next_prefix() {
        for (name, end) in [
            (&b"a"[..], &b"b"[..]),
            (b"a/", b"a0"),
            (b"a\xff\xff", b"b"),
            (b"\xff", b"\0"),
            (b"", b"\0"),
        ] {
            assert_eq!(prefix_range(name).end, end, "{name:?}");
        }
    }
}
