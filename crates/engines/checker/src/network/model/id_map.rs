//! A small hash map keyed by interned ids.
//!
//! Each local state and each run history has its own map, so the lookups for one global state touch
//! few cache lines. Most maps have only a few entries.

/// The key of an empty slot, which is not an id.
const EMPTY: u32 = u32::MAX;

/// A map from interned ids to small values, with open addressing and linear probing.
#[derive(Default)]
pub(crate) struct IdMap<V> {
    slots: Box<[(u32, V)]>,
    len: u32,
}

impl<V: Copy + Default> IdMap<V> {
    /// Returns the first slot to probe for a key, by Fibonacci hashing.
    #[inline(always)]
    fn home(&self, key: u32) -> usize {
        (u64::from(key.wrapping_mul(0x9e37_79b1)).wrapping_mul(self.slots.len() as u64) >> 32)
            as usize
    }

    #[inline(always)]
    pub(crate) fn get(&self, key: u32) -> Option<V> {
        let mut at = self.home(key);
        loop {
            let (known, value) = *self.slots.get(at)?;
            if known == key {
                return Some(value);
            }
            if known == EMPTY {
                return None;
            }
            at = if at + 1 == self.slots.len() { 0 } else { at + 1 };
        }
    }

    /// Adds a key that is not in the map. At most three quarters of the slots are ever used.
    pub(crate) fn insert(&mut self, key: u32, value: V) {
        debug_assert!(key != EMPTY && self.get(key).is_none());
        self.len += 1;
        let len = self.len as usize;
        if 4 * len > 3 * self.slots.len() {
            let empty = vec![(EMPTY, V::default()); 2 * len + 4].into();
            let old = std::mem::replace(&mut self.slots, empty);
            old.into_iter().filter(|slot| slot.0 != EMPTY).for_each(|slot| self.put(slot));
        }
        self.put((key, value));
    }

    fn put(&mut self, slot: (u32, V)) {
        let mut at = self.home(slot.0);
        while self.slots[at].0 != EMPTY {
            at = if at + 1 == self.slots.len() { 0 } else { at + 1 };
        }
        self.slots[at] = slot;
    }

    pub(crate) fn iter(&self) -> impl Iterator<Item = (u32, V)> {
        self.slots.iter().copied().filter(|slot| slot.0 != EMPTY)
    }
}

#[cfg(test)]
mod tests {
    use super::IdMap;

    #[test]
    fn holds_exactly_the_inserted_keys() {
        for stride in [1, 3, 64, 1 << 20] {
            let mut map = IdMap::default();
            for value in 0..300u32 {
                assert_eq!(map.get(value * stride), None);
                map.insert(value * stride, value);
                assert!((0..=value).all(|value| map.get(value * stride) == Some(value)));
            }
            assert_eq!(map.iter().count(), 300);
        }
    }
}
