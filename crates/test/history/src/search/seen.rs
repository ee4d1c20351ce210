//! The memory of a search in depth.

use std::hash::{Hash, Hasher};

use hashbrown::HashTable;
use rustc_hash::FxHasher;

use super::specification::Class;

/// The configurations that were seen, word by word: a key, and how much of each class was used
/// there. One that has used no less of anything than one that was seen can do nothing that the
/// other cannot, so it is not looked at.
#[derive(Default)]
pub(crate) struct Seen {
    words: Vec<u32>,
    table: HashTable<Entry>,
    /// Where what was used of each class stands in `words`, and which of these comes next.
    used: Vec<(u32, u32, u32)>,
}

struct Entry {
    start: u32,
    len: u32,
    /// The last place in `used` with this key.
    used: u32,
}

/// The end of a list.
const NONE: u32 = u32::MAX;

impl Seen {
    /// True if it is new.
    pub(crate) fn insert(&mut self, key: &[u32], classes: &[Class], limit: u32) -> bool {
        let Self { words, table, used } = self;
        // Over 16 GiB of configurations: what comes then is looked at again and again.
        if words.len() + key.len() + 2 * classes.len() > NONE as usize {
            return true;
        }
        let hash = hash_of(key);
        let found = table.find_mut(hash, |entry| part(words, entry.start, entry.len) == key);
        let mut at = found.as_ref().map_or(NONE, |entry| entry.used);
        while at != NONE {
            let (start, len, next) = used[at as usize];
            let pairs = part(words, start, len).chunks_exact(2);
            if pairs.into_iter().all(|pair| classes[pair[0] as usize].used >= pair[1]) {
                return false;
            }
            at = next;
        }
        let fresh = used.len() as u32;
        let before = match found {
            Some(entry) => std::mem::replace(&mut entry.used, fresh),
            None => {
                let (start, len) = (words.len() as u32, key.len() as u32);
                words.extend_from_slice(key);
                let entry = Entry { start, len, used: fresh };
                let rehash = |entry: &Entry| hash_of(part(words, entry.start, entry.len));
                table.insert_unique(hash, entry, rehash);
                NONE
            }
        };
        let start = words.len() as u32;
        for (number, class) in classes.iter().enumerate() {
            if class.used > 0 && class.matters_until >= limit {
                words.extend([number as u32, class.used]);
            }
        }
        used.push((start, words.len() as u32 - start, before));
        true
    }

    pub(crate) fn bytes(&self) -> usize {
        self.words.capacity() * 4 + self.table.capacity() * 14 + self.used.capacity() * 12
    }
}

fn part(words: &[u32], start: u32, len: u32) -> &[u32] {
    &words[start as usize..(start + len) as usize]
}

fn hash_of(key: &[u32]) -> u64 {
    let mut hasher = FxHasher::default();
    key.hash(&mut hasher);
    hasher.finish()
}
