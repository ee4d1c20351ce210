//! The rules of a watch: it is told everything, once, in order, and nothing else.

use std::collections::HashMap;

use quorate_etcd_api::proto::mvccpb::Event;
use quorate_etcd_api::proto::mvccpb::event::EventType;

use crate::watching::past::{Past, key, revision};

/// The keys and the revision of a watch.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct Wanted {
    pub(crate) key: &'static str,
    /// The first key that is not wanted; one key alone is wanted if this is empty.
    pub(crate) end: &'static str,
    /// True if puts are left out.
    pub(crate) no_puts: bool,
}

impl Wanted {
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

/// One answer to a watch: all that happened from one revision through another.
#[derive(Clone, PartialEq, Debug)]
pub(crate) struct Told {
    pub(crate) from: i64,
    pub(crate) through: i64,
    /// None in a progress notification.
    pub(crate) events: Vec<Event>,
    /// The store's revision, as the answer names it.
    pub(crate) header: i64,
    /// The greatest revision that anybody had asked to compact when the answer came.
    pub(crate) compacted: i64,
}

/// The order in which the events of a revision were told first, by their keys.
pub(crate) type Orders = HashMap<i64, Vec<Vec<u8>>>;

/// An objection to an answer, if it breaks a rule.
pub(crate) fn wrong(
    wanted: &Wanted,
    told: &Told,
    past: &Past,
    orders: &mut Orders,
) -> Option<String> {
    let Told { from, through, header, .. } = *told;
    if through > past.through || header < through && !told.events.is_empty() {
        return Some(format!("revision {through} was told when the store was at {header}"));
    }
    let revisions: Vec<i64> = told.events.iter().map(revision).collect();
    if let Some(old) = revisions.iter().find(|at| **at < from) {
        return Some(format!("revision {old} was told again, after {}", from - 1));
    }
    if !revisions.is_sorted() {
        return Some(format!("revisions came out of order: {revisions:?}"));
    }
    for at in from..=through {
        let new: Vec<&Event> = told.events.iter().filter(|one| revision(one) == at).collect();
        let expected: Vec<&Event> = past.at(at).iter().filter(|one| wanted.has(one)).collect();
        if let Some(what) = differs(&new, &expected, told.compacted) {
            return Some(format!(
                "{what} at revision {at}, in an answer from {from} through {through}"
            ));
        }
        // Who is told all events of a revision is told them in the same order.
        let order: Vec<Vec<u8>> = new.iter().map(|one| key(one).to_vec()).collect();
        if new.len() == past.at(at).len() && *orders.entry(at).or_insert(order.clone()) != order {
            return Some(format!("the events of revision {at} came in two orders"));
        }
    }
    None
}

fn differs(new: &[&Event], expected: &[&Event], compacted: i64) -> Option<String> {
    let named = |one: &Event| String::from_utf8_lossy(key(one)).into_owned();
    for one in expected {
        let Some(told) = new.iter().find(|told| key(told) == key(one)) else {
            return Some(format!("the event of {} is missing", named(one)));
        };
        let same = told.r#type == one.r#type && told.kv == one.kv;
        // What was there before may be compacted by then.
        let gone = told.prev_kv.is_none() && revision(one) <= compacted;
        if !same || told.prev_kv != one.prev_kv && !gone {
            return Some(format!("{told:?} was told in place of {one:?}"));
        }
    }
    (new.len() > expected.len()).then(|| {
        let all: Vec<String> = new.iter().map(|one| named(one)).collect();
        format!("{} events were told in place of {}: {all:?}", new.len(), expected.len())
    })
}

#[cfg(test)]
mod tests {
    use quorate_etcd_api::proto::mvccpb::KeyValue;

    use super::*;

    const ALL: Wanted = Wanted { key: "\0", end: "\0", no_puts: false };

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

    /// a is put at 2 and 3, with b; a is removed at 4; nothing else happens at 5.
    fn past() -> Past {
        let mut past = Past::default();
        past.add(2, vec![kv("a", 2, 2)]);
        past.add(3, vec![kv("a", 2, 3), kv("b", 3, 3)]);
        past.add(4, vec![kv("b", 3, 3)]);
        past.add(5, vec![kv("b", 3, 3), kv("c", 5, 5)]);
        past
    }

    fn told(from: i64, through: i64, events: Vec<Event>) -> Told {
        Told { from, through, events, header: 5, compacted: 0 }
    }

    fn all(past: &Past, from: i64, through: i64) -> Vec<Event> {
        (from..=through).flat_map(|at| past.at(at).to_vec()).collect()
    }

    fn found(wanted: &Wanted, told: &Told) -> String {
        wrong(wanted, told, &past(), &mut Orders::new()).unwrap_or_default()
    }

    #[test]
    fn whoever_is_told_everything_once_is_told_right() {
        let past = past();
        let events = all(&past, 2, 4);
        assert_eq!(events.len(), 4);
        assert_eq!(found(&ALL, &told(2, 4, events)), "");
        let one = Wanted { key: "a", end: "", no_puts: true };
        assert_eq!(found(&one, &told(2, 4, past.at(4).to_vec())), "");
        assert_eq!(found(&one, &told(5, 5, Vec::new())), "", "a true progress notification");
    }

    #[test]
    fn what_is_lost_doubled_or_out_of_order_is_found() {
        let past = past();
        let with = |change: &dyn Fn(&mut Vec<Event>)| {
            let mut events = all(&past, 2, 4);
            change(&mut events);
            found(&ALL, &told(2, 4, events))
        };
        assert!(with(&|events| drop(events.remove(1))).contains("the event of a is missing"));
        assert!(with(&|events| events.insert(0, events[0].clone())).contains("2 events were told"));
        assert!(with(&|events| events.swap(0, 3)).contains("out of order"));
        assert!(with(&|events| events[1].prev_kv = None).contains("in place of"));
        let again = found(&ALL, &told(3, 4, all(&past, 2, 4)));
        assert!(again.contains("revision 2 was told again"));
        let early = Told { header: 3, ..told(2, 4, all(&past, 2, 4)) };
        assert!(found(&ALL, &early).contains("the store was at 3"));
    }

    #[test]
    fn a_progress_notification_before_an_event_is_found() {
        assert!(found(&ALL, &told(4, 5, Vec::new())).contains("missing at revision 4"));
    }

    #[test]
    fn what_was_there_before_may_be_compacted() {
        let past = past();
        let mut events = all(&past, 3, 3);
        events[0].prev_kv = None;
        let late = Told { compacted: 3, ..told(3, 3, events) };
        assert_eq!(found(&ALL, &late), "");
        assert!(found(&ALL, &Told { compacted: 2, ..late }).contains("in place of"));
    }

    #[test]
    fn two_orders_of_one_revision_are_found() {
        let (past, mut orders) = (past(), Orders::new());
        let mut events = past.at(3).to_vec();
        assert_eq!(wrong(&ALL, &told(3, 3, events.clone()), &past, &mut orders), None);
        events.reverse();
        let twice = wrong(&ALL, &told(3, 3, events), &past, &mut orders);
        assert!(twice.is_some_and(|what| what.contains("two orders")));
    }
}
