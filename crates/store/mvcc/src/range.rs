//! Reading.

use crate::answer::AnswerSize;
use crate::error::Error;
use crate::index::Version;
use crate::request::{Order, Range, Ranged, Target};
use crate::store::Store;

impl Store {
    /// Reads keys, where the store's revision is `now`. Only the values that are returned or sorted
    /// by are read.
    pub(crate) fn read(
        &self,
        range: &Range,
        now: i64,
        size: &mut AnswerSize,
    ) -> Result<Ranged, Error> {
        if range.revision > now {
            return Err(Error::Future);
        }
        let revision = if range.revision <= 0 { now } else { range.revision };
        if revision < self.changes.compacted {
            return Err(Error::Compacted);
        }
        let count = || self.index.size(&range.wanted, revision).0 as i64;
        if range.count_only {
            return Ok(Ranged { revision: now, count: count(), ..Ranged::default() });
        }
        let limit = usize::try_from(range.limit).ok().filter(|limit| *limit > 0);
        let limit = limit.unwrap_or(usize::MAX);
        // As etcd does: without an order or bounds, only one more than the limit is sorted.
        let is_in_order = range.target == Target::Key && range.order != Order::Descending;
        let stops = is_in_order || range.order == Order::None && !range.picks();
        let most = if stops { limit.saturating_add(1) } else { usize::MAX };
        let there = self.index.range(&range.wanted, revision);
        let mut found: Vec<_> = there.filter(|(_, one)| range.picked(one)).take(most).collect();
        let is_all = found.len() < most && !range.picks();
        let count = if is_all { found.len() as i64 } else { count() };
        // The sorts are stable, so that ties stay in the order of their keys in either direction.
        let is_reversed = range.order == Order::Descending;
        if is_reversed {
            found.reverse();
        }
        match range.target {
            Target::Key => {}
            Target::Version => found.sort_by_key(|(_, one)| one.number),
            Target::Created => found.sort_by_key(|(_, one)| one.created),
            Target::Modified => found.sort_by_key(|(_, one)| one.at.main),
            Target::Value => {
                AnswerSize::default().add(&found, true)?;
                found.sort_by_cached_key(|(_, one)| self.value(*one));
            }
        }
        if is_reversed && range.target != Target::Key {
            found.reverse();
        }
        let more = found.len() > limit;
        found.truncate(limit);
        size.add(&found, !range.keys_only)?;
        let found = found.into_iter();
        let found = found.map(|(key, one)| self.key_value(key, one, !range.keys_only)).collect();
        Ok(Ranged { revision: now, found, more, count })
    }
}

impl Range {
    fn picks(&self) -> bool {
        let bounds = [self.modified_min, self.modified_max, self.created_min, self.created_max];
        bounds.iter().any(|bound| *bound != 0)
    }

    fn picked(&self, one: &Version) -> bool {
        let within = |least: i64, most: i64, at: i64| {
            (least == 0 || at >= least) && (most == 0 || at <= most)
        };
        within(self.modified_min, self.modified_max, one.at.main)
            && within(self.created_min, self.created_max, one.created)
    }
}
