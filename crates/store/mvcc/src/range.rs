//! Executes range requests: lookup, filtering, sorting and limits.

use crate::error::Error;
use crate::index::KeyVersion;
use crate::request::{Range, RangeResult, SortDirection, SortField};
use crate::response_size::ResponseSize;
use crate::store::Store;

impl Store {
    /// Executes a range request, taking `now` as the current revision. Only the values that are
    /// returned or sorted by are loaded.
    pub(crate) fn read(
        &self,
        range: &Range,
        now: i64,
        size: &mut ResponseSize,
    ) -> Result<RangeResult, Error> {
        if range.revision > now {
            return Err(Error::FutureRevision);
        }
        let revision = if range.revision <= 0 { now } else { range.revision };
        if revision < self.changes.compacted {
            return Err(Error::Compacted);
        }
        let count = || self.index.size(&range.key_range, revision).0 as i64;
        if range.count_only {
            return Ok(RangeResult { revision: now, count: count(), ..RangeResult::default() });
        }
        let limit = usize::try_from(range.limit).ok().filter(|limit| *limit > 0);
        let limit = limit.unwrap_or(usize::MAX);
        // As in etcd, without a sort order or revision filter only the first `limit + 1` keys are
        // sorted.
        let is_in_order =
            range.target == SortField::Key && range.order != SortDirection::Descending;
        let stops =
            is_in_order || range.order == SortDirection::None && !range.has_revision_filter();
        let fetch_limit = if stops { limit.saturating_add(1) } else { usize::MAX };
        let visible = self.index.range(&range.key_range, revision);
        let mut found: Vec<_> = visible
            .filter(|(_, one)| range.passes_revision_filter(one))
            .take(fetch_limit)
            .collect();
        let is_all = found.len() < fetch_limit && !range.has_revision_filter();
        let count = if is_all { found.len() as i64 } else { count() };
        // The sorts are stable, so that ties stay in the order of their keys in either direction.
        let is_reversed = range.order == SortDirection::Descending;
        if is_reversed {
            found.reverse();
        }
        match range.target {
            SortField::Key => {}
            SortField::Version => found.sort_by_key(|(_, one)| one.number),
            SortField::Created => found.sort_by_key(|(_, one)| one.created),
            SortField::Modified => found.sort_by_key(|(_, one)| one.at.main),
            SortField::Value => {
                ResponseSize::default().add(&found, true)?;
                // The order decides which keys count towards the size of the response.
                if !self.omits_values || found.len() > limit {
                    found.sort_by_cached_key(|(_, one)| self.value(*one));
                }
            }
        }
        if is_reversed && range.target != SortField::Key {
            found.reverse();
        }
        let more = found.len() > limit;
        found.truncate(limit);
        size.add(&found, !range.keys_only)?;
        let found = found.into_iter();
        let found = found.map(|(key, one)| self.key_value(key, one, !range.keys_only)).collect();
        Ok(RangeResult { revision: now, found, more, count })
    }
}

impl Range {
    fn has_revision_filter(&self) -> bool {
        let bounds = [self.modified_min, self.modified_max, self.created_min, self.created_max];
        bounds.iter().any(|bound| *bound != 0)
    }

    fn passes_revision_filter(&self, one: &KeyVersion) -> bool {
        let within =
            |min: i64, max: i64, at: i64| (min == 0 || at >= min) && (max == 0 || at <= max);
        within(self.modified_min, self.modified_max, one.at.main)
            && within(self.created_min, self.created_max, one.created)
    }
}
