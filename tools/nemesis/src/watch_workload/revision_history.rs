//! The revision history of the store, reconstructed from reads at past revisions, as the reference
//! for watches.

use std::collections::{BTreeMap, HashMap};

use quorate_etcd_api::proto::mvccpb::event::EventType;
use quorate_etcd_api::proto::mvccpb::{Event, KeyValue};

use crate::client::{EtcdNodeClient, RequestFailure, TXN_OPS_MAX};
use crate::history::{RecordedOp, history_value};

/// The put and delete events of every store revision read so far, as the reference against which
/// watches are checked.
#[derive(Clone, Debug)]
pub(crate) struct RevisionHistory {
    /// The store revision up to which the history has been read from a node.
    pub(crate) through: i64,
    /// All keys as of revision `through`.
    now: BTreeMap<Vec<u8>, KeyValue>,
    /// The events of each revision in key order, each with its previous value.
    events: HashMap<i64, Vec<Event>>,
}

impl RevisionHistory {
    /// Returns the history of an empty store with this revision.
    pub(crate) fn empty_at(through: i64) -> Self {
        Self { through, now: BTreeMap::new(), events: HashMap::new() }
    }

    /// Extends the history by reading all keys from `node` at each further store revision up to
    /// `through`.
    ///
    /// # Errors
    /// If the node does not respond or lacks a revision. The revisions read so far are kept.
    pub(crate) async fn read_through(
        &mut self,
        node: &EtcdNodeClient,
        through: i64,
    ) -> Result<(), RequestFailure> {
        while self.through < through {
            let last = through.min(self.through + TXN_OPS_MAX as i64);
            let revisions: Vec<i64> = (self.through + 1..=last).collect();
            for (revision, keys) in revisions.iter().zip(node.all_at(&revisions).await?) {
                self.add(*revision, keys);
            }
        }
        Ok(())
    }

    /// Adds the next revision, deriving its events from all `keys` as of that revision.
    pub(crate) fn add(&mut self, revision: i64, keys: Vec<KeyValue>) {
        let keys: BTreeMap<Vec<u8>, KeyValue> =
            keys.into_iter().map(|one| (one.key.clone(), one)).collect();
        let mut events = Vec::new();
        for (key, before) in &self.now {
            if !keys.contains_key(key) {
                let gone =
                    KeyValue { key: key.clone(), mod_revision: revision, ..KeyValue::default() };
                events.push(event(EventType::Delete, gone, Some(before)));
            }
        }
        for (key, one) in keys.iter().filter(|(_, one)| one.mod_revision == revision) {
            events.push(event(EventType::Put, one.clone(), self.now.get(key)));
        }
        events.sort_by(|a, b| key(a).cmp(key(b)));
        self.events.insert(revision, events);
        (self.through, self.now) = (revision, keys);
    }

    /// Returns the events of a revision in key order.
    pub(crate) fn at(&self, revision: i64) -> &[Event] {
        self.events.get(&revision).map_or(&[], Vec::as_slice)
    }

    /// Reports the acknowledged writes that are missing from the history.
    pub(crate) fn missing_writes<'a>(
        &self,
        written: impl Iterator<Item = &'a RecordedOp>,
    ) -> Vec<String> {
        let is_there = |one: &&RecordedOp| {
            self.at(one.revision).iter().any(|event| {
                let value = event.kv.as_ref().filter(|_| event.r#type() == EventType::Put);
                let value = value.map(|kv| String::from_utf8_lossy(&kv.value));
                key(event) == one.key.as_bytes()
                    && one.call.written() == Some(&history_value(value.as_deref()))
            })
        };
        let lost = written.filter(|one| !is_there(one));
        lost.map(|one| format!("c{} {} at {} is lost", one.client, one.call, one.revision))
            .collect()
    }
}

fn event(kind: EventType, kv: KeyValue, before: Option<&KeyValue>) -> Event {
    Event { r#type: kind.into(), kv: Some(kv), prev_kv: before.cloned() }
}

/// Returns the key that an etcd watch event changes.
pub(crate) fn key(event: &Event) -> &[u8] {
    event.kv.as_ref().map_or(&[], |kv| &kv.key)
}

/// Returns the store revision at which an etcd watch event occurred.
pub(crate) fn revision(event: &Event) -> i64 {
    event.kv.as_ref().map_or(0, |kv| kv.mod_revision)
}
