//! *Items* are what steps add to a state of the saturated search, and never take away: messages,
//! facts, inputs and tosses.
//!
//! A *fact* is a short history of one process, such as "decided 1", by which a requirement is
//! judged. A *label* is the list of the items that one step adds.
//!
//! The search drops a state if another has at least its items, because more messages disable no
//! step, and more facts repair no violation. That does not hold for the *exact* items: an input can
//! make a decision valid, and a toss of a coin or an owner of a ballot excludes another. So two
//! states are compared only if their exact items are equal.

use quorate_kernel::any::{AnyData, AnyProblem};
use quorate_kernel::monotone::History;
use smallvec::SmallVec;

use crate::network::global_state_encoding::members;
use crate::network::protocol::InternTable;

/// The index of an item in [`Items::table`].
pub(super) type ItemId = u32;

/// The id of a sorted list of different items: those that one step adds.
pub(super) type Label = u32;

/// The label without any item.
pub(super) const NOTHING: Label = 0;

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(super) enum Item {
    /// A sent message, with the id of the event of its delivery.
    Message { from: u16, to: u16, event: u32 },
    /// A message to a traitor, who can pass on its signatures to anybody.
    Overheard { event: u32 },
    /// A fact about the process `who`, for the requirement with this index.
    Fact { requirement: usize, who: u16, history: History<AnyProblem> },
    /// The request with this index in the queue of its process has been made.
    Input { who: u16, index: u16, input: AnyData },
    /// The toss of the common coin with this number has this result.
    Toss(u64, bool),
    /// In a proof for all ballots: this message has no ballot, and was sent in the current one.
    SentNow(ItemId),
    /// In a proof for all ballots: the current ballot belongs to this process.
    Owner(u16),
    /// In a proof for all ballots: the process has made the assignment with this index, to a
    /// variable that no agent keeps, and that an invariant reads.
    Assigned { who: u16, index: usize },
    /// In a proof for all ballots: each message of a pattern that belongs to another ballot than
    /// the current one. If the pattern is spontaneous, those of the current ballot are included. No
    /// state has such an item. It only names what a replayed agent gets.
    Invented { pattern: ItemId, is_spontaneous: bool },
}

impl Item {
    /// Returns true if a proof for all ballots keeps this item for ever, unless it holds a ballot.
    pub(super) fn may_last(&self) -> bool {
        matches!(self, Self::Message { .. } | Self::Fact { .. } | Self::Assigned { .. })
    }

    /// Returns the position of an input in the queue of its process.
    pub(super) fn input_index(&self) -> Option<u16> {
        match self {
            Self::Input { index, .. } => Some(*index),
            _ => None,
        }
    }
}

/// A set of items, with one bit for each id.
///
/// Invariant: the last word is never 0. So equal sets have equal words, and a subset never has more
/// words than its superset.
#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub(super) struct ItemSet(SmallVec<[u64; 6]>);

impl ItemSet {
    #[inline]
    pub(super) fn has(&self, item: ItemId) -> bool {
        self.0.get(item as usize / 64).is_some_and(|word| word >> (item % 64) & 1 == 1)
    }

    pub(super) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    #[inline]
    pub(super) fn insert(&mut self, item: ItemId) {
        let word = item as usize / 64;
        if word >= self.0.len() {
            self.0.resize(word + 1, 0);
        }
        self.0[word] |= 1 << (item % 64);
    }

    #[inline]
    pub(super) fn insert_all(&mut self, items: &[ItemId]) {
        for item in items {
            self.insert(*item);
        }
    }

    /// Returns true if this set has every member of `subset`.
    #[inline]
    pub(super) fn contains(&self, subset: &Self) -> bool {
        debug_assert!(subset.0.last() != Some(&0), "the last word of a set is never 0");
        self.0.len() >= subset.0.len()
            && self.0.iter().zip(&subset.0).all(|(present, wanted)| wanted & !present == 0)
    }

    /// Returns the bitwise or of all words. The signature of a subset has no bit that the signature
    /// of its superset lacks, so comparing signatures refutes most inclusions quickly.
    pub(super) fn signature(&self) -> u64 {
        self.0.iter().fold(0, |signature, word| signature | word)
    }

    pub(super) fn intersection(&self, mask: &Self) -> Self {
        let pairs = self.0.iter().zip(&mask.0);
        let mut words = SmallVec::from_iter(pairs.map(|(left, right)| left & right));

        // Restore the invariant.
        while words.last() == Some(&0) {
            words.pop();
        }
        Self(words)
    }

    /// Adds the members of another set.
    pub(super) fn extend(&mut self, added: &Self) {
        self.0.resize(self.0.len().max(added.0.len()), 0);
        for (word, added_word) in self.0.iter_mut().zip(&added.0) {
            *word |= added_word;
        }
    }

    /// Returns the number of 64-bit words that the set occupies.
    pub(super) fn words(&self) -> usize {
        self.0.len()
    }

    /// Returns the members in ascending order.
    pub(super) fn iter(&self) -> impl Iterator<Item = ItemId> {
        let first_ids = (0..).step_by(64);
        first_ids
            .zip(&self.0)
            .flat_map(|(first_id, word)| members(*word).map(move |bit| first_id + bit as u32))
    }
}

/// The items and labels of one search.
pub(super) struct Items {
    pub(super) table: InternTable<Item>,
    /// The items of each label. Invariant: each list is sorted, and the first is empty.
    labels: InternTable<Box<[ItemId]>>,
    /// For each item, the processes that read or add it, as bits. An item changes nothing for any
    /// other process. Invariant: this list is as long as `table`.
    pub(super) concerned: Vec<u64>,
    /// The inputs, tosses and owners.
    pub(super) exact: ItemSet,
    pub(super) inputs: ItemSet,
    /// For each requirement, its facts.
    pub(super) facts: Vec<ItemSet>,
}

impl Items {
    /// Creates empty tables for a question with this number of requirements.
    pub(super) fn new(requirements: usize) -> Self {
        Self {
            table: InternTable::default(),
            labels: InternTable::from_iter([Box::default()]),
            concerned: Vec::new(),
            exact: ItemSet::default(),
            inputs: ItemSet::default(),
            facts: vec![ItemSet::default(); requirements],
        }
    }

    /// Returns the id of an item. A new item is also entered in the sets for its kind.
    pub(super) fn intern(&mut self, item: Item) -> ItemId {
        let (index, is_new) = self.table.insert_full(item);
        let id = index as ItemId;
        if !is_new {
            return id;
        }

        const EVERYONE: u64 = u64::MAX;
        let concerned = match self.table[index] {
            Item::Message { from, to, .. } => 1 << from | 1 << to,
            Item::Fact { requirement, who, .. } => {
                self.facts[requirement].insert(id);
                1 << who
            }
            Item::Input { who, .. } => {
                self.inputs.insert(id);
                self.exact.insert(id);
                1 << who
            }
            Item::Toss(..) | Item::Owner(_) => {
                self.exact.insert(id);
                EVERYONE
            }
            Item::Assigned { who, .. } => 1 << who,
            Item::Overheard { .. } | Item::SentNow(_) | Item::Invented { .. } => EVERYONE,
        };
        self.concerned.push(concerned);
        debug_assert_eq!(self.concerned.len(), self.table.len());
        id
    }

    /// Returns the label that has these items. They may come in any order, and with duplicates.
    pub(super) fn intern_label(&mut self, items: impl IntoIterator<Item = ItemId>) -> Label {
        let mut items = SmallVec::<[ItemId; 16]>::from_iter(items);
        items.sort_unstable();
        items.dedup();

        // Most labels are known, and looking one up needs no allocation.
        match self.labels.get_index_of(&items[..]) {
            Some(known) => known as Label,
            None => self.labels.insert_full(items[..].into()).0 as Label,
        }
    }

    /// Returns the sorted items of a label.
    #[inline]
    pub(super) fn of(&self, label: Label) -> &[ItemId] {
        &self.labels[label as usize]
    }

    /// Returns the processes that read or add one of these items, as bits.
    #[inline]
    pub(super) fn concerned_with(&self, items: &[ItemId]) -> u64 {
        items.iter().fold(0, |processes, item| processes | self.concerned[*item as usize])
    }

    /// Returns what a step with this label adds to a state that has the `present` items.
    ///
    /// Returns `None` if the step cannot happen in that state, because a coin would have two
    /// results, or a ballot two owners. No run has either, so such a step may be dropped.
    #[inline]
    pub(super) fn added(&mut self, label: Label, present: &ItemSet) -> Option<Label> {
        let items = self.of(label);
        if items.iter().all(|item| present.has(*item)) {
            return Some(NOTHING);
        }

        let missing = items.iter().copied().filter(|item| !present.has(*item));
        let added = SmallVec::<[ItemId; 16]>::from_iter(missing);
        if added.iter().any(|item| self.is_excluded(*item, present, &added)) {
            return None;
        }

        if added.len() == items.len() { Some(label) } else { Some(self.intern_label(added)) }
    }

    /// Returns true if an item that is not `present` contradicts one that is, or one that is
    /// `added` together with it.
    #[inline]
    fn is_excluded(&self, item: ItemId, present: &ItemSet, added: &[ItemId]) -> bool {
        match self.table[item as usize] {
            // The item is not present, so an owner that is present is another process.
            Item::Owner(_) => present.iter().any(|known| self.is_owner(known)),
            Item::Toss(toss, result) => {
                let Some(opposite) = self.table.get_index_of(&Item::Toss(toss, !result)) else {
                    return false;
                };
                present.has(opposite as ItemId) || added.contains(&(opposite as ItemId))
            }
            _ => false,
        }
    }

    pub(super) fn is_owner(&self, item: ItemId) -> bool {
        matches!(self.table[item as usize], Item::Owner(_))
    }

    /// Returns true if a label has an exact item: an input, a toss or an owner.
    pub(super) fn has_exact(&self, label: Label) -> bool {
        self.of(label).iter().any(|item| self.exact.has(*item))
    }

    /// Returns true if two labels together are as good as the label `wanted`: they add all of its
    /// items, and no further exact item.
    pub(super) fn cover(&self, [first, second]: [Label; 2], wanted: Label) -> bool {
        let first = self.of(first);
        let second = self.of(second);
        let wanted = self.of(wanted);

        let is_added = |item: &ItemId| first.contains(item) || second.contains(item);
        let is_harmless = |item: &ItemId| !self.exact.has(*item) || wanted.contains(item);
        wanted.iter().all(is_added) && first.iter().chain(second).all(is_harmless)
    }
}
