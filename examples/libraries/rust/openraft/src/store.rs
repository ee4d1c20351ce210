//! The log and the state machine that openraft asks an application for. Each write is durable.

use std::collections::BTreeMap;
use std::fmt::Debug;
use std::io::Result;
use std::ops::RangeBounds;
use std::sync::{Arc, Mutex, MutexGuard};

use futures_util::{Stream, StreamExt as _};
use openraft::storage::{EntryResponder, IOFlushed, RaftLogStorage, RaftStateMachine};
use openraft::type_config::alias::{
    EntryOf, LogIdOf, SnapshotMetaOf, SnapshotOf, StoredMembershipOf, VoteOf,
};
use openraft::{EntryPayload, LogState, OptionalSend, RaftLogReader, RaftSnapshotBuilder};

use crate::Types;

/// A state machine, or a snapshot of it: how far it is, and the commands so far.
pub type Machine = (SnapshotMetaOf<Types>, Vec<u64>);

#[derive(Clone, Debug, Default)]
pub struct Disk {
    /// It keeps the requests of one life apart from those of the next.
    pub boots: u64,
    pub vote: Option<VoteOf<Types>>,
    pub machine: Machine,
    purged: Option<LogIdOf<Types>>,
    log: BTreeMap<u64, EntryOf<Types>>,
    snapshot: Option<Machine>,
}

/// The disk, and the facts that are still to be said.
#[derive(Clone)]
pub struct Store(pub Arc<Mutex<Disk>>, pub Arc<Mutex<Vec<String>>>);

impl Store {
    pub fn disk(&self) -> MutexGuard<'_, Disk> {
        self.0.lock().unwrap()
    }

    pub fn say(&self, fact: String) {
        self.1.lock().unwrap().push(fact);
    }

    fn say_applied(&self, (meta, commands): &Machine) {
        let Some(last) = &meta.last_log_id else { return };
        self.say(format!("agree log/{} {last} {commands:?}", last.index));
        self.say(format!("reach {}", last.index));
        commands.iter().for_each(|id| self.say(format!("done {id}")));
    }
}

impl RaftLogReader<Types> for Store {
    async fn try_get_log_entries<R>(&mut self, range: R) -> Result<Vec<EntryOf<Types>>>
    where
        R: RangeBounds<u64> + Clone + Debug + OptionalSend,
    {
        Ok(self
            .disk()
            .log
            .values()
            .filter(|it| range.contains(&it.log_id.index))
            .cloned()
            .collect())
    }

    async fn read_vote(&mut self) -> Result<Option<VoteOf<Types>>> {
        Ok(self.disk().vote)
    }
}

impl RaftLogStorage<Types> for Store {
    type LogReader = Self;

    async fn get_log_state(&mut self) -> Result<LogState<Types>> {
        let disk = self.disk();
        let last_log_id = disk.log.values().last().map(|it| it.log_id).or(disk.purged);
        Ok(LogState { last_purged_log_id: disk.purged, last_log_id })
    }

    async fn get_log_reader(&mut self) -> Self {
        self.clone()
    }

    async fn save_vote(&mut self, vote: &VoteOf<Types>) -> Result<()> {
        self.disk().vote = Some(*vote);
        Ok(())
    }

    async fn append<I>(&mut self, entries: I, flushed: IOFlushed<Types>) -> Result<()>
    where
        I: IntoIterator<Item = EntryOf<Types>> + OptionalSend,
    {
        self.disk().log.extend(entries.into_iter().map(|it| (it.log_id.index, it)));
        flushed.io_completed(Ok(()));
        Ok(())
    }

    async fn truncate_after(&mut self, last: Option<LogIdOf<Types>>) -> Result<()> {
        self.disk().log.retain(|index, _| last.is_some_and(|last| *index <= last.index));
        Ok(())
    }

    async fn purge(&mut self, last: LogIdOf<Types>) -> Result<()> {
        self.disk().log.retain(|index, _| *index > last.index);
        self.disk().purged = Some(last);
        Ok(())
    }
}

impl RaftStateMachine<Types> for Store {
    type SnapshotData = Vec<u64>;
    type SnapshotBuilder = Self;

    async fn applied_state(
        &mut self,
    ) -> Result<(Option<LogIdOf<Types>>, StoredMembershipOf<Types>)> {
        let meta = self.disk().machine.0.clone();
        Ok((meta.last_log_id, meta.last_membership))
    }

    async fn apply<S>(&mut self, mut entries: S) -> Result<()>
    where
        S: Stream<Item = Result<EntryResponder<Types>>> + Unpin + OptionalSend,
    {
        while let Some((entry, client)) = entries.next().await.transpose()? {
            let machine = &mut self.disk().machine;
            machine.0.last_log_id = Some(entry.log_id);
            match entry.payload {
                EntryPayload::Blank => {}
                EntryPayload::Normal(id) => machine.1.push(id),
                EntryPayload::Membership(it) => {
                    machine.0.last_membership =
                        StoredMembershipOf::<Types>::new(Some(entry.log_id), it);
                }
            }
            self.say_applied(machine);
            client.into_iter().for_each(|client| client.send(()));
        }
        Ok(())
    }

    async fn get_snapshot_builder(&mut self) -> Self {
        self.clone()
    }

    async fn install_snapshot(&mut self, meta: &SnapshotMetaOf<Types>, it: Vec<u64>) -> Result<()> {
        let mut disk = self.disk();
        disk.machine = (meta.clone(), it);
        disk.snapshot = Some(disk.machine.clone());
        self.say_applied(&disk.machine);
        Ok(())
    }

    async fn get_current_snapshot(&mut self) -> Result<Option<SnapshotOf<Types, Vec<u64>>>> {
        Ok(self
            .disk()
            .snapshot
            .clone()
            .map(|(meta, snapshot)| openraft::Snapshot { meta, snapshot }))
    }
}

impl RaftSnapshotBuilder<Types> for Store {
    type SnapshotData = Vec<u64>;

    async fn build_snapshot(&mut self) -> Result<SnapshotOf<Types, Vec<u64>>> {
        let (meta, snapshot) = self.disk().machine.clone();
        self.disk().snapshot = Some((meta.clone(), snapshot.clone()));
        Ok(openraft::Snapshot { meta, snapshot })
    }
}
