//! What happened to keys, for those who watch them.

use std::borrow::Cow;

use crate::error::Error;
use crate::request::{KeyValue, Wanted};
use crate::store::{Change, Revision, Store};
use crate::value::Bytes;

/// A change of a key, as whoever watches it sees it.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Event {
    /// The key.
    pub key: Bytes,
    /// The revision of the change.
    pub revision: i64,
    /// What is there from then on; `None` if the key was removed.
    pub value: Option<KeyValue>,
    /// What was there before, if it was asked for, there was anything, and it is not compacted.
    pub previous: Option<KeyValue>,
}

/// The events of some revisions.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Events {
    /// The events, in the order in which they happened.
    pub events: Vec<Event>,
    /// The revision from which the next ones are to be read.
    pub next: i64,
}

/// What is watched.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Watched {
    /// Which keys.
    pub wanted: Wanted,
    /// True if puts are left out.
    pub no_puts: bool,
    /// True if removals are left out.
    pub no_deletes: bool,
    /// True if an event has what was there before.
    pub previous: bool,
}

/// The number of bytes of keys and values after which no further revision is read.
const BYTES: usize = 1 << 20;
/// The number of revisions that are read at once at most, whether or not they are wanted.
const REVISIONS: i64 = 10_000;

impl Store {
    /// What happened to keys from a revision on: whole revisions, as many as are read at once. All
    /// was read if `next` is above [`Store::revision`].
    ///
    /// # Errors
    /// If something that happened since is compacted.
    pub fn events(&self, watched: &Watched, from: i64) -> Result<Events, Error> {
        if from < self.compacted || from < 0 {
            return Err(Error::Compacted);
        }
        if from > self.revision {
            return Ok(Events { events: Vec::new(), next: from });
        }
        let mut found = match watched.wanted.is_one() {
            true => self.events_of_key(watched, from),
            false => self.events_between(watched, from),
        };
        if from == self.compacted && !watched.no_deletes {
            let gone = self.removed.iter().filter(|(_, key)| watched.wanted.has(key));
            let gone = gone.map(|(sub, key)| {
                let event = Event { key: key.clone(), revision: from, value: None, previous: None };
                (Revision { main: from, sub: *sub }, event)
            });
            found.0.extend(gone);
            found.0.sort_by_key(|(at, _)| *at);
        }
        let events = found.0.into_iter().map(|(_, event)| event).collect();
        Ok(Events { events, next: found.1 })
    }

    fn events_of_key(&self, watched: &Watched, from: i64) -> (Vec<(Revision, Event)>, i64) {
        let history = self.keys.get(&*watched.wanted.key);
        let changes = history.map_or(&[][..], |all| &all.changes[all.through(from - 1)..]);
        let all = changes.iter().filter_map(|at| Some((*at, self.changes.get(*at)?)));
        self.take(watched, all, self.revision + 1)
    }

    fn events_between(&self, watched: &Watched, from: i64) -> (Vec<(Revision, Event)>, i64) {
        let end = (from + REVISIONS).min(self.revision + 1);
        let all = self.changes.from(Revision { main: from, sub: 0 });
        let all = all.take_while(|(at, _)| at.main < end);
        self.take(watched, all.filter(|(_, change)| watched.wanted.has(&change.key)), end)
    }

    /// The events that changes are, in whole revisions, and the revision after them; `end` if these
    /// are all before it.
    fn take<'a>(
        &'a self,
        watched: &Watched,
        changes: impl Iterator<Item = (Revision, Cow<'a, Change>)>,
        end: i64,
    ) -> (Vec<(Revision, Event)>, i64) {
        let (mut all, mut bytes, mut last) = (Vec::new(), 0, 0);
        for (at, change) in changes {
            if bytes > BYTES && at.main != last {
                return (all, at.main);
            }
            last = at.main;
            let left_out = match change.value {
                Some(_) => watched.no_puts,
                None => watched.no_deletes,
            };
            if left_out {
                continue;
            }
            let previous = if watched.previous { self.before(&change.key, at) } else { None };
            let length = |value: &Option<KeyValue>| value.as_ref().map_or(0, |one| one.value.len());
            bytes += change.key.len() + length(&change.value) + length(&previous);
            let Change { key, value } = change.into_owned();
            all.push((at, Event { key, revision: at.main, value, previous }));
        }
        (all, end)
    }

    /// What was there before the revision of a change; `None` too if that is compacted.
    fn before(&self, key: &Bytes, at: Revision) -> Option<KeyValue> {
        self.at(self.keys.get(key)?, at.main - 1).map(Cow::into_owned)
    }
}
