//! Checks etcd's watch guarantees: every matching event is delivered exactly once and in order.

use std::collections::HashMap;

use quorate_etcd_api::proto::mvccpb::Event;
use quorate_etcd_api::proto::mvccpb::event::EventType;

use crate::watch_workload::revision_history::{RevisionHistory, key, revision};

/// The key range and event filter of a watch.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct WatchFilter {
    pub(crate) key: &'static str,
    /// The exclusive end of the key range; empty to watch `key` alone, or a single NUL character to
    /// watch all keys from `key` on.
    pub(crate) end: &'static str,
    /// True if put events are filtered out.
    pub(crate) no_puts: bool,
}

impl WatchFilter {
    fn has(&self, event: &Event) -> bool {
        let at = key(event);
        let is_in = match self.end {
            "" => at == self.key.as_bytes(),
            "\0" => at >= self.key.as_bytes(),
            end => (self.key.as_bytes()..end.as_bytes()).contains(&at),
        };
        is_in && !(self.no_puts && event.r#type() == EventType::Put)
    }
}

/// One recorded etcd watch response, which must hold all events of the revisions `from..=through`
/// that pass the watch's key range and filter.
#[derive(Clone, PartialEq, Debug)]
pub(crate) struct RecordedWatchResponse {
    pub(crate) from: i64,
    pub(crate) through: i64,
    /// The events in the watch response; empty in a progress notification.
    pub(crate) events: Vec<Event>,
    /// The store's revision in the response header.
    pub(crate) header: i64,
    /// The highest revision for which a compaction had been requested when the response arrived.
    pub(crate) compacted: i64,
}

/// For each revision, the order of keys in which its events were first delivered.
pub(crate) type KeyOrderByRevision = HashMap<i64, Vec<Vec<u8>>>;

/// Checks a watch response against the history. Returns the violation, if any.
pub(crate) fn check_batch(
    filter: &WatchFilter,
    batch: &RecordedWatchResponse,
    history: &RevisionHistory,
    orders: &mut KeyOrderByRevision,
) -> Option<String> {
    let RecordedWatchResponse { from, through, header, .. } = *batch;
    if through > history.through || header < through && !batch.events.is_empty() {
        return Some(format!("revision {through} was delivered when the store was at {header}"));
    }
    let revisions: Vec<i64> = batch.events.iter().map(revision).collect();
    if let Some(old) = revisions.iter().find(|at| **at < from) {
        return Some(format!("revision {old} was delivered again, after {}", from - 1));
    }
    if !revisions.is_sorted() {
        return Some(format!("revisions came out of order: {revisions:?}"));
    }
    for at in from..=through {
        let new: Vec<&Event> = batch.events.iter().filter(|one| revision(one) == at).collect();
        let expected: Vec<&Event> = history.at(at).iter().filter(|one| filter.has(one)).collect();
        if let Some(what) = differs(&new, &expected, batch.compacted) {
            return Some(format!(
                "{what} at revision {at}, in an answer from {from} through {through}"
            ));
        }
        // All watches that receive every event of a revision must see the same order.
        let order: Vec<Vec<u8>> = new.iter().map(|one| key(one).to_vec()).collect();
        if new.len() == history.at(at).len() && *orders.entry(at).or_insert(order.clone()) != order
        {
            return Some(format!("the events of revision {at} came in two orders"));
        }
    }
    None
}

fn differs(new: &[&Event], expected: &[&Event], compacted: i64) -> Option<String> {
    let named = |one: &Event| String::from_utf8_lossy(key(one)).into_owned();
    for one in expected {
        let Some(batch) = new.iter().find(|batch| key(batch) == key(one)) else {
            return Some(format!("the event of {} is missing", named(one)));
        };
        let same = batch.r#type == one.r#type && batch.kv == one.kv;
        // The previous value may already have been compacted.
        let gone = batch.prev_kv.is_none() && revision(one) <= compacted;
        if !same || batch.prev_kv != one.prev_kv && !gone {
            return Some(format!("{batch:?} was delivered in place of {one:?}"));
        }
    }
    (new.len() > expected.len()).then(|| {
        let all: Vec<String> = new.iter().map(|one| named(one)).collect();
        format!("{} events came in place of {}: {all:?}", new.len(), expected.len())
    })
}

#[cfg(test)]
mod tests {
    use quorate_etcd_api::proto::mvccpb::KeyValue;

    use super::*;

    const ALL: WatchFilter = WatchFilter { key: "\0", end: "\0", no_puts: false };

    fn kv(key: &str, created: i64, modified: i64) -> KeyValue {
        KeyValue {
            key: key.into(),
            create_revision: created,
            mod_revision: modified,
            version: modified - created + 1,
            value: format!("v{modified}").into(),
            lease: 0,
        }
    }

    /// Builds a history: a is put at revision 2, a and b at 3, a is deleted at 4, and c is put at
    /// 5.
    fn past() -> RevisionHistory {
        let mut past = RevisionHistory::empty_at(1);
        past.add(2, vec![kv("a", 2, 2)]);
        past.add(3, vec![kv("a", 2, 3), kv("b", 3, 3)]);
        past.add(4, vec![kv("b", 3, 3)]);
        past.add(5, vec![kv("b", 3, 3), kv("c", 5, 5)]);
        past
    }

    fn batch(from: i64, through: i64, events: Vec<Event>) -> RecordedWatchResponse {
        RecordedWatchResponse { from, through, events, header: 5, compacted: 0 }
    }

    fn all(past: &RevisionHistory, from: i64, through: i64) -> Vec<Event> {
        (from..=through).flat_map(|at| past.at(at).to_vec()).collect()
    }

    fn found(filter: &WatchFilter, batch: &RecordedWatchResponse) -> String {
        check_batch(filter, batch, &past(), &mut KeyOrderByRevision::new()).unwrap_or_default()
    }

    #[test]
    fn complete_ordered_events_pass() {
        let past = past();
        let events = all(&past, 2, 4);
        assert_eq!(events.len(), 4);
        assert_eq!(found(&ALL, &batch(2, 4, events)), "");
        let one = WatchFilter { key: "a", end: "", no_puts: true };
        assert_eq!(found(&one, &batch(2, 4, past.at(4).to_vec())), "");
        assert_eq!(found(&one, &batch(5, 5, Vec::new())), "", "a true progress notification");
    }

    #[test]
    fn lost_duplicated_and_reordered_events_are_found() {
        let past = past();
        let with = |change: &dyn Fn(&mut Vec<Event>)| {
            let mut events = all(&past, 2, 4);
            change(&mut events);
            found(&ALL, &batch(2, 4, events))
        };
        assert!(with(&|events| drop(events.remove(1))).contains("the event of a is missing"));
        assert!(with(&|events| events.insert(0, events[0].clone())).contains("2 events came"));
        assert!(with(&|events| events.swap(0, 3)).contains("out of order"));
        assert!(with(&|events| events[1].prev_kv = None).contains("in place of"));
        let again = found(&ALL, &batch(3, 4, all(&past, 2, 4)));
        assert!(again.contains("revision 2 was delivered again"));
        let early = RecordedWatchResponse { header: 3, ..batch(2, 4, all(&past, 2, 4)) };
        assert!(found(&ALL, &early).contains("the store was at 3"));
    }

    #[test]
    fn a_progress_notification_before_an_event_is_found() {
        assert!(found(&ALL, &batch(4, 5, Vec::new())).contains("missing at revision 4"));
    }

    #[test]
    fn previous_value_may_be_missing_after_compaction() {
        let past = past();
        let mut events = all(&past, 3, 3);
        events[0].prev_kv = None;
        let late = RecordedWatchResponse { compacted: 3, ..batch(3, 3, events) };
        assert_eq!(found(&ALL, &late), "");
        assert!(
            found(&ALL, &RecordedWatchResponse { compacted: 2, ..late }).contains("in place of")
        );
    }

    #[test]
    fn two_orders_of_one_revision_are_found() {
        let (past, mut orders) = (past(), KeyOrderByRevision::new());
        let mut events = past.at(3).to_vec();
        assert_eq!(check_batch(&ALL, &batch(3, 3, events.clone()), &past, &mut orders), None);
        events.reverse();
        let twice = check_batch(&ALL, &batch(3, 3, events), &past, &mut orders);
        assert!(twice.is_some_and(|what| what.contains("two orders")));
    }
}
