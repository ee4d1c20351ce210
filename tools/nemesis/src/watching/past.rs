//! The past of all keys, as reads of old revisions tell it: what watches are compared with.

use std::collections::{BTreeMap, HashMap};

use quorate_etcd_api::proto::mvccpb::event::EventType;
use quorate_etcd_api::proto::mvccpb::{Event, KeyValue};

use crate::ask::{Node, Silent, TOGETHER};
use crate::record::{Done, form};

/// The events of each revision from the first on.
#[derive(Clone, Debug)]
pub(crate) struct Past {
    /// The last revision that was read.
    pub(crate) through: i64,
    /// All keys as they were then.
    now: BTreeMap<Vec<u8>, KeyValue>,
    /// The events of each revision in the order of their keys, each with what was there before.
    events: HashMap<i64, Vec<Event>>,
}

impl Default for Past {
    /// The past of an empty store, whose revision is 1.
    fn default() -> Self {
        Self { through: 1, now: BTreeMap::new(), events: HashMap::new() }
    }
}

impl Past {
    /// Reads on through a revision, which a node has to have.
    ///
    /// # Errors
    /// If the node does not answer, or does not have that revision. What was read until then stays.
    pub(crate) async fn read_on(&mut self, node: &Node, through: i64) -> Result<(), Silent> {
        while self.through < through {
            let last = through.min(self.through + TOGETHER as i64);
            let revisions: Vec<i64> = (self.through + 1..=last).collect();
            for (revision, keys) in revisions.iter().zip(node.all_at(&revisions).await?) {
                self.add(*revision, keys);
            }
        }
        Ok(())
    }

    /// Adds the next revision, with all keys that there are then.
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

    /// The events of a revision, in the order of their keys.
    pub(crate) fn at(&self, revision: i64) -> &[Event] {
        self.events.get(&revision).map_or(&[], Vec::as_slice)
    }

    /// The acknowledged writes that are not in it.
    pub(crate) fn lacks<'a>(&self, written: impl Iterator<Item = &'a Done>) -> Vec<String> {
        let is_there = |one: &&Done| {
            self.at(one.revision).iter().any(|event| {
                let value = event.kv.as_ref().filter(|_| event.r#type() == EventType::Put);
                let value = value.map(|kv| String::from_utf8_lossy(&kv.value));
                key(event) == one.key.as_bytes()
                    && one.call.written() == Some(&form(value.as_deref()))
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

/// The key that an event is about.
pub(crate) fn key(event: &Event) -> &[u8] {
    event.kv.as_ref().map_or(&[], |kv| &kv.key)
}

/// The revision of an event.
pub(crate) fn revision(event: &Event) -> i64 {
    event.kv.as_ref().map_or(0, |kv| kv.mod_revision)
}
