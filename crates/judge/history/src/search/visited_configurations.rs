//! The memoisation cache of the depth-first searches.

use std::hash::{Hash, Hasher};

use hashbrown::HashTable;
use rustc_hash::FxHasher;

use super::indeterminate_classes::IndeterminateOperationClass;

/// The set of visited configurations, each a key with the usage counts of the classes of
/// indeterminate operations. A configuration is pruned if a visited one has the same key and no
/// higher count.
pub(crate) struct VisitedConfigurations {
    arena: Vec<u32>,
    table: HashTable<VisitedConfigurationEntry>,
    /// The nodes of linked lists, one list per visited search key. A node holds the start and
    /// length in `arena` of the usage counts of indeterminate operations, and the next node.
    used: Vec<(u32, u32, u32)>,
}

struct VisitedConfigurationEntry {
    start: u32,
    len: u32,
    /// The head of the linked list, in `VisitedConfigurations::used`, of the usage counts of
    /// indeterminate operations with which this search key was visited.
    used: u32,
}

/// The index that marks the end of a linked list in the cache of visited configurations.
const NONE: u32 = u32::MAX;

impl VisitedConfigurations {
    /// Makes room for `count` configurations. Shrinking runs many short searches.
    pub(crate) fn with_capacity(count: usize) -> Self {
        let (arena, used) = (Vec::with_capacity(8 * count), Vec::with_capacity(count));
        Self { arena, table: HashTable::with_capacity(count), used }
    }

    /// Records a search configuration as visited. Returns false if an earlier one with the same key
    /// had used no more indeterminate operations, so that this one can be pruned. Only the
    /// classes with the numbers `live` count.
    pub(crate) fn insert(
        &mut self,
        key: &[u32],
        classes: &[IndeterminateOperationClass],
        live: &[u32],
    ) -> bool {
        let Self { arena, table, used } = self;
        // The arena's 32-bit offsets are exhausted (16 GiB), so further configurations are not
        // cached.
        if arena.len() + key.len() + 2 * live.len() > NONE as usize {
            return true;
        }
        let hash = hash_of(key);
        let found = table.find_mut(hash, |entry| slice(arena, entry.start, entry.len) == key);
        let mut at = found.as_ref().map_or(NONE, |entry| entry.used);
        while at != NONE {
            let (start, len, next) = used[at as usize];
            let pairs = slice(arena, start, len).chunks_exact(2);
            if pairs.into_iter().all(|pair| classes[pair[0] as usize].used >= pair[1]) {
                return false;
            }
            at = next;
        }
        let fresh = used.len() as u32;
        let before = match found {
            Some(entry) => std::mem::replace(&mut entry.used, fresh),
            None => {
                let (start, len) = (arena.len() as u32, key.len() as u32);
                arena.extend_from_slice(key);
                let entry = VisitedConfigurationEntry { start, len, used: fresh };
                let rehash = |entry: &VisitedConfigurationEntry| {
                    hash_of(slice(arena, entry.start, entry.len))
                };
                table.insert_unique(hash, entry, rehash);
                NONE
            }
        };
        let start = arena.len() as u32;
        for &number in live {
            let class = &classes[number as usize];
            if class.used > 0 {
                arena.extend([number, class.used]);
            }
        }
        used.push((start, arena.len() as u32 - start, before));
        true
    }

    pub(crate) fn bytes(&self) -> usize {
        self.arena.capacity() * 4 + self.table.capacity() * 14 + self.used.capacity() * 12
    }
}

fn slice(arena: &[u32], start: u32, len: u32) -> &[u32] {
    &arena[start as usize..(start + len) as usize]
}

fn hash_of(key: &[u32]) -> u64 {
    let mut hasher = FxHasher::default();
    key.hash(&mut hasher);
    hasher.finish()
}
