//! The event queue, ordered by time and then by insertion.
//!
//! It is a calendar queue (Brown 1988). Events due soon go into buckets, each covering a short
//! interval and sorted when its time comes. Events beyond the calendar's horizon go into an
//! overflow heap. Buckets hold small keys in insertion order, which the stable sort preserves,
//! while the events stay in their slots.
//!
//! A `BinaryHeap` does as well for five processes, but a run of fifty then takes 1.4 times as long.

use std::cmp::Reverse;
use std::collections::BinaryHeap;

/// The number of time buckets in the simulator's calendar queue of events; a power of two.
const BUCKETS: usize = 1024;

/// The number of 64-bit words in the bitmap of non-empty buckets.
const WORDS: usize = BUCKETS / 64;

/// The sort key of an event in a calendar queue: its time offset within its bucket (high bits) and
/// its storage slot (low bits).
type BucketKey = u64;

/// The number of low bits of a queued event's sort key that hold the index of its storage slot.
const SLOT_BITS: u32 = 24;

/// The base-2 logarithm of the maximum bucket width in ticks.
const SHIFT_MAX: u32 = 63 - SLOT_BITS;

/// Returns a queued event's time offset from the start of its calendar bucket, given its sort key.
#[inline]
fn offset(key: BucketKey) -> u64 {
    key >> SLOT_BITS
}

/// The index of the storage slot that holds a queued event.
#[derive(Clone, Copy, Debug)]
pub(crate) struct EventSlot(u32);

/// A priority queue of events by virtual time, first in first out among equal times.
#[derive(Debug)]
pub(crate) struct CalendarQueue<T> {
    /// The base-2 logarithm of the width of a calendar bucket, in ticks.
    shift: u32,
    /// The number of the calendar bucket whose events are being consumed, counted from time 0.
    open: u64,
    /// The sorted event keys of the calendar bucket being consumed, of which the first `done` have
    /// been returned.
    current: Vec<BucketKey>,
    done: usize,
    buckets: Vec<Vec<BucketKey>>,
    /// The bitmap of the calendar queue's buckets that contain events.
    occupied: [u64; WORDS],
    /// One bit per non-zero word of `occupied`, stored twice so that a scan can wrap around.
    occupied_words: u32,
    /// The events beyond the calendar's horizon, as (time, insertion number, slot).
    overflow: BinaryHeap<Reverse<(u64, u64, u32)>>,
    slots: Vec<Option<T>>,
    free: Vec<u32>,
    /// The number of events ever inserted into the overflow heap.
    overflow_count: u64,
}

impl<T> CalendarQueue<T> {
    /// Creates a queue tuned for events that are mostly due within `typical_delay` ticks.
    pub(crate) fn new(typical_delay: u64) -> Self {
        Self {
            shift: (typical_delay / 256).max(1).ilog2().min(SHIFT_MAX),
            open: 0,
            current: Vec::new(),
            done: 0,
            buckets: (0..BUCKETS).map(|_| Vec::new()).collect(),
            occupied: [0; WORDS],
            occupied_words: 0,
            overflow: BinaryHeap::new(),
            slots: Vec::new(),
            free: Vec::new(),
            overflow_count: 0,
        }
    }

    /// Returns the number of queued events.
    pub(crate) fn len(&self) -> usize {
        self.slots.len() - self.free.len()
    }

    /// Returns the queued events, in any order.
    pub(crate) fn items(&self) -> impl Iterator<Item = &T> {
        self.slots.iter().flatten()
    }

    /// Schedules `item` at time `at`.
    #[inline(always)]
    pub(crate) fn push(&mut self, at: u64, item: T) {
        // Items are large, so each is written directly into its slot and only the slot index is
        // passed on.
        let slot = match self.free.pop() {
            Some(slot) => {
                self.slots[slot as usize] = Some(item);
                slot
            }
            None => self.push_slot(item),
        };
        self.insert_key(at, slot);
    }

    fn push_slot(&mut self, item: T) -> u32 {
        self.slots.push(Some(item));
        (self.slots.len() - 1) as u32
    }

    #[inline]
    fn insert_key(&mut self, at: u64, slot: u32) {
        let bucket = at >> self.shift;
        if bucket.wrapping_sub(self.open + 1) >= BUCKETS as u64 - 1 {
            return self.insert_key_slow(at, slot);
        }
        let index = bucket as usize % BUCKETS;
        self.mark(index);
        let key = self.key(at, slot);
        self.buckets[index].push(key);
    }

    /// Returns an event's sort key within its calendar bucket: its time offset and its storage
    /// slot. A run hits its limits before 2^24 events are queued.
    #[inline]
    fn key(&self, at: u64, slot: u32) -> BucketKey {
        (at & ((1 << self.shift) - 1)) << SLOT_BITS | u64::from(slot)
    }

    /// Inserts an event that falls into the open bucket or beyond the calendar's horizon.
    #[inline(never)]
    fn insert_key_slow(&mut self, at: u64, slot: u32) {
        if at >> self.shift > self.open {
            self.overflow.push(Reverse((at, self.overflow_count, slot)));
            self.overflow_count += 1;
            return;
        }
        let key = self.key(at, slot);
        let later =
            self.current[self.done..].partition_point(|other| offset(*other) <= offset(key));
        self.current.insert(self.done + later, key);
    }

    /// Advances to the next event and returns its time and slot.
    #[inline]
    pub(crate) fn next(&mut self) -> Option<(u64, EventSlot)> {
        if self.done >= self.current.len() {
            self.advance()?;
        }
        let key = *self.current.get(self.done)?;
        self.done += 1;
        let at = (self.open << self.shift) + offset(key);
        Some((at, EventSlot(key as u32 & ((1 << SLOT_BITS) - 1))))
    }

    /// Returns the event that [`next`](Self::next) has just yielded to the front of the queue.
    pub(crate) fn put_back(&mut self) {
        self.done -= 1;
    }

    /// Removes the event from its slot. This is separate from `next` so that the event is moved
    /// only once.
    #[inline(always)]
    pub(crate) fn take(&mut self, slot: EventSlot) -> Option<T> {
        let item = self.slots[slot.0 as usize].take();
        self.free.push(slot.0);
        item
    }

    /// Opens and sorts the next non-empty bucket. Returns `None` if the queue is empty.
    #[inline]
    fn advance(&mut self) -> Option<()> {
        match (self.next_bucket(), self.overflow.is_empty()) {
            (Some(bucket), true) => self.open_bucket(bucket),
            (near, _) => self.advance_with_overflow(near)?,
        }
        if self.current.len() > 1 {
            self.current.sort_by_key(|key| offset(*key));
        }
        Some(())
    }

    /// Advances the calendar queue to the earliest bucket that has an event, in the calendar or in
    /// the overflow heap, and moves that bucket's overflow events into it.
    #[inline(never)]
    fn advance_with_overflow(&mut self, near: Option<u64>) -> Option<()> {
        let far = self.overflow.peek().map(|Reverse((at, ..))| at >> self.shift);
        let bucket = match (near, far) {
            (Some(near), Some(far)) => near.min(far),
            (near, far) => near.or(far)?,
        };
        self.open_bucket(bucket);
        // Overflow events were inserted before those in the bucket, so they go first.
        let mut earlier = Vec::new();
        while let Some(Reverse((at, _, slot))) = self.overflow.peek().copied() {
            if at >> self.shift > bucket {
                break;
            }
            self.overflow.pop();
            earlier.push(self.key(at, slot));
        }
        self.current.splice(0..0, earlier);
        Some(())
    }

    /// Makes `bucket` the calendar bucket whose events are consumed next. The previous one must be
    /// exhausted.
    #[inline]
    fn open_bucket(&mut self, bucket: u64) {
        self.open = bucket;
        self.current.clear();
        self.done = 0;
        let index = bucket as usize % BUCKETS;
        if self.unmark(index) {
            std::mem::swap(&mut self.current, &mut self.buckets[index]);
        }
    }

    fn mark(&mut self, index: usize) {
        let word = index / 64;
        self.occupied[word] |= 1 << (index % 64);
        self.occupied_words |= (1 | 1 << WORDS) << word;
    }

    /// Marks a bucket as empty, and returns whether it was non-empty.
    fn unmark(&mut self, index: usize) -> bool {
        let word = index / 64;
        let was = self.occupied[word] >> (index % 64) & 1 == 1;
        self.occupied[word] &= !(1 << (index % 64));
        if self.occupied[word] == 0 {
            self.occupied_words &= !((1 | 1 << WORDS) << word);
        }
        was
    }

    /// Returns the number of the next non-empty bucket.
    fn next_bucket(&self) -> Option<u64> {
        let first = (self.open + 1) as usize % BUCKETS;
        let word = first / 64;
        let rest = self.occupied[word] >> (first % 64);
        if rest != 0 {
            return Some(self.open + 1 + u64::from(rest.trailing_zeros()));
        }
        // Scan the following words, wrapping around to this one, whose low bits are the furthest
        // buckets.
        let later = self.occupied_words >> (word + 1);
        if later == 0 {
            return None;
        }
        let words = later.trailing_zeros() as usize + 1;
        let bucket = self.occupied[(word + words) % WORDS].trailing_zeros() as usize;
        let ahead = words * 64 + bucket - first % 64;
        Some(self.open + 1 + ahead as u64)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn pop(queue: &mut CalendarQueue<u64>) -> Option<(u64, u64)> {
        let (at, slot) = queue.next()?;
        Some((at, queue.take(slot)?))
    }

    #[test]
    fn items_are_ordered_by_time_and_then_by_insertion() {
        for (typical_delay, reach) in [(10_000, 20_000), (1, 5), (100, 1_000_000), (1 << 40, 50)] {
            let mut queue = CalendarQueue::new(typical_delay);
            let mut reference: BinaryHeap<Reverse<(u64, u64)>> = BinaryHeap::new();
            let (mut now, mut random, mut number) = (0, 7u64, 0);
            for step in 0..20_000 {
                random = random.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(step);
                if random >> 63 == 0 || reference.is_empty() {
                    let at = now + (random >> 20) % reach * ((random >> 8) % 3);
                    queue.push(at, number);
                    reference.push(Reverse((at, number)));
                    number += 1;
                } else {
                    let Reverse((at, first)) = reference.pop().expect("it is not empty");
                    assert_eq!(pop(&mut queue), Some((at, first)));
                    now = at;
                }
            }
            while let Some(Reverse((at, first))) = reference.pop() {
                assert_eq!(pop(&mut queue), Some((at, first)));
            }
            assert_eq!(pop(&mut queue), None);
        }
    }
}
