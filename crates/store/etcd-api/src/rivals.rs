//! Clients that want the same: the one whose key is the oldest under a name has it.
//!
//! A key is `NAME/` and the number of a lease in hexadecimal digits, so that it goes with whoever
//! made it. Clients of etcd that do the same by themselves use the same keys.

use quorate_mvcc::{
    Caller, Command, Compare, Delete, Done, KeyValue, Operation, Order, Put, Range, Relation,
    Store, Target, Txn, Wanted,
};
use tonic::Status;

use crate::gate::Gate;
use crate::proto::etcdserverpb::ResponseHeader;
use crate::refused;
use crate::replica::Replica;

/// All keys that begin so.
pub(crate) fn prefix(name: &[u8]) -> Wanted {
    let mut end = name.to_vec();
    while end.pop_if(|last| *last == u8::MAX).is_some() {}
    match end.last_mut() {
        Some(last) => *last += 1,
        None => end.push(0),
    }
    Wanted::from(name, &end)
}

/// The names of all rivals for a name begin so.
pub(crate) fn rivals(name: &[u8]) -> Vec<u8> {
    [name, b"/"].concat()
}

/// A key of a rival.
#[derive(Clone, Debug)]
pub(crate) struct Place {
    pub(crate) name: Vec<u8>,
    pub(crate) key: Vec<u8>,
    /// The revision at which its life began.
    pub(crate) created: i64,
    pub(crate) lease: i64,
    pub(crate) value: Vec<u8>,
}

impl Place {
    fn is_there(&self, store: &Store) -> bool {
        there(store, &self.key).is_some_and(|one| one.created == self.created)
    }

    /// The rival that is next before this one.
    fn before(&self, store: &Store) -> Option<KeyValue> {
        first(store, &self.name, Order::Descending, self.created - 1)
    }

    /// What does something if the key is still the one of this place.
    pub(crate) fn if_there(&self, operation: Operation) -> Command {
        let created = Compare::Created(Wanted::one(&self.key), Relation::Equal, self.created);
        Command::Txn(Txn { compare: vec![created], success: vec![operation], failure: Vec::new() })
    }

    /// What removes the key, if it is still the one of this place.
    pub(crate) fn leave(&self) -> Command {
        self.if_there(Operation::Delete(Delete { wanted: Wanted::one(&self.key), previous: false }))
    }
}

pub(crate) fn there(store: &Store, key: &[u8]) -> Option<KeyValue> {
    store.range(&Range { wanted: Wanted::one(key), ..Range::default() }).ok()?.found.pop()
}

/// The first rival for a name in an order of age, among those not younger than a revision.
pub(crate) fn first(
    store: &Store,
    name: &[u8],
    order: Order,
    created_max: i64,
) -> Option<KeyValue> {
    let (wanted, target, limit) = (prefix(&rivals(name)), Target::Created, 1);
    let range = Range { wanted, order, target, limit, created_max, ..Range::default() };
    store.range(&range).ok()?.found.pop()
}

/// Removes the key of a rival that does not wait any more, whatever made it stop.
pub(crate) struct Waiting<R: Replica> {
    gate: Gate<R>,
    caller: Caller,
    place: Option<Place>,
}

impl<R: Replica> Drop for Waiting<R> {
    fn drop(&mut self) {
        let Some(place) = self.place.take() else { return };
        let (gate, caller) = (self.gate.clone(), self.caller.clone());
        tokio::spawn(async move { gate.done(&caller, &place.leave()).await });
    }
}

/// The reason why somebody has not got what it wanted.
pub(crate) enum Lost {
    /// Its key is gone: its lease has ended, or somebody has removed it.
    Key,
    /// This.
    Status(Status),
}

impl<R: Replica> Gate<R> {
    /// Takes a place among the rivals for a name; the one that it has, if there is one by that
    /// lease. It is for those who may see all rivals.
    ///
    /// # Errors
    /// If the lease is not there, or nobody can say.
    pub(crate) async fn place(
        &self,
        caller: &Caller,
        name: &[u8],
        lease: i64,
        value: &[u8],
    ) -> Result<Place, Status> {
        let key = [&rivals(name), format!("{lease:x}").as_bytes()].concat();
        let put = Put { key: key.clone(), value: value.into(), lease, ..Put::default() };
        let read = Range { wanted: Wanted::one(&key), ..Range::default() };
        let others = Range { wanted: prefix(&rivals(name)), limit: 1, ..Range::default() };
        let others = Range { keys_only: true, ..others };
        let txn = Txn {
            compare: vec![Compare::Created(Wanted::one(&key), Relation::Equal, 0)],
            success: vec![Operation::Put(put), Operation::Range(others)],
            failure: vec![Operation::Range(read)],
        };
        let (Done::Txn(done), _) = self.done(caller, &Command::Txn(txn)).await? else {
            return Err(refused::other());
        };
        let (created, value) = match done.done.into_iter().next() {
            Some(Done::Put(put)) => (put.revision, value.into()),
            Some(Done::Range(mut range)) => {
                let there = range.found.pop().ok_or_else(refused::other)?;
                (there.created, there.value.to_vec())
            }
            _ => return Err(refused::other()),
        };
        Ok(Place { name: name.into(), key, created, lease, value })
    }

    /// Waits until no rival is older; the revision at which that was so. Whoever gives up waiting
    /// leaves no key behind.
    ///
    /// That no rival is older is looked at once more in a store that has everything that was
    /// acknowledged: a member that was stopped or cut off does not know that a lease has ended
    /// since, and that somebody else has won.
    pub(crate) async fn wait(&self, caller: &Caller, place: &Place) -> Result<i64, Lost> {
        let (gate, caller) = (self.clone(), caller.clone());
        let mut waiting = Waiting { gate, caller, place: Some(place.clone()) };
        let mut revisions = self.replica.revisions();
        let wanted = prefix(&rivals(&place.name));
        // The store here has this key, and so all that are older.
        let (mut before, mut is_new): (Option<KeyValue>, _) = (None, false);
        loop {
            revisions.mark_unchanged();
            let won = self.replica.read(|store| {
                let may = store.users().allow_read(&waiting.caller, &wanted);
                may.map_err(|error| Lost::Status(refused::user(error)))?;
                if !place.is_there(store) {
                    return Err(Lost::Key);
                }
                let stays = |one: &KeyValue| {
                    there(store, &one.key).is_some_and(|now| now.created == one.created)
                };
                if !before.as_ref().is_some_and(stays) {
                    before = place.before(store);
                }
                Ok(before.is_none().then(|| store.revision()))
            });
            match won? {
                Some(revision) if is_new => {
                    waiting.place = None;
                    return Ok(revision);
                }
                Some(_) => {
                    self.barrier().await.map_err(Lost::Status)?;
                    is_new = true;
                    continue;
                }
                None => {}
            }
            let stopped = || Lost::Status(Status::unavailable("etcdserver: server stopped"));
            tokio::select! {
                changed = revisions.changed() => changed.map_err(|_| stopped())?,
                () = self.ends() => return Err(stopped()),
            }
        }
    }

    pub(crate) fn header_now(&self) -> Option<ResponseHeader> {
        self.header(self.replica.read(|store| store.revision()))
    }
}

/// What these services say of everything that goes wrong.
pub(crate) fn unknown(status: Status) -> Status {
    Status::unknown(status.message())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_prefix_ends_before_the_next_one() {
        for (name, end) in [
            (&b"a"[..], &b"b"[..]),
            (b"a/", b"a0"),
            (b"a\xff\xff", b"b"),
            (b"\xff", b"\0"),
            (b"", b"\0"),
        ] {
            assert_eq!(prefix(name).end, end, "{name:?}");
        }
    }
}
