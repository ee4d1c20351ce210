//! What steps add to a state, and never take away: messages, facts, inputs and tosses.

use quorate_kernel::any::{AnyData, AnyProblem};
use quorate_kernel::monotone::History;
use smallvec::SmallVec;

use crate::network::global_state_encoding::members;
use crate::network::protocol::InternTable;

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(super) enum Item {
    /// A sent message, with the event of its delivery.
    Message {
        from: u16,
        to: u16,
        event: u32,
    },
    /// The same to a traitor, who can pass on its signatures to anybody.
    Overheard {
        event: u32,
    },
    Fact {
        requirement: usize,
        who: u16,
        history: History<AnyProblem>,
    },
    /// The request with this index in the queue of its process has been made.
    Input {
        who: u16,
        index: u16,
        input: AnyData,
    },
    /// A result of the common coin.
    Toss(u64, bool),
    /// The message that is this item has no ballot, and was sent in the current one.
    SentNow(u32),
    /// The current ballot belongs to this process.
    Owner(u16),
}

/// A set of items, by their ids. Its last word is never 0, so equal sets have equal words.
#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub(super) struct ItemSet(SmallVec<[u64; 6]>);

impl ItemSet {
    #[inline]
    pub(super) fn has(&self, item: u32) -> bool {
        self.0.get(item as usize / 64).is_some_and(|word| word >> (item % 64) & 1 == 1)
    }

    #[inline]
    pub(super) fn insert(&mut self, item: u32) {
        let at = item as usize / 64;
        if at >= self.0.len() {
            self.0.resize(at + 1, 0);
        }
        self.0[at] |= 1 << (item % 64);
    }

    #[inline]
    pub(super) fn contains(&self, other: &Self) -> bool {
        self.0.len() >= other.0.len()
            && self.0.iter().zip(&other.0).all(|(own, its)| its & !own == 0)
    }

    /// Returns the union of the words. That of a subset is a subset of it.
    pub(super) fn signature(&self) -> u64 {
        self.0.iter().fold(0, |all, word| all | word)
    }

    pub(super) fn intersection(&self, other: &Self) -> Self {
        let mut words =
            SmallVec::from_iter(self.0.iter().zip(&other.0).map(|(own, its)| own & its));
        while words.last() == Some(&0) {
            words.pop();
        }
        Self(words)
    }

    /// Adds the members of another set.
    pub(super) fn extend(&mut self, other: &Self) {
        self.0.resize(self.0.len().max(other.0.len()), 0);
        for (word, added) in self.0.iter_mut().zip(&other.0) {
            *word |= added;
        }
    }

    /// Returns the number of its 64-bit words.
    pub(super) fn words(&self) -> usize {
        self.0.len()
    }

    pub(super) fn iter(&self) -> impl Iterator<Item = u32> {
        (0..)
            .step_by(64)
            .zip(&self.0)
            .flat_map(|(first, word)| members(*word).map(move |at| first + at as u32))
    }
}

/// The id of a sorted list of items: those that one step adds.
pub(super) type Label = u32;

/// The empty list.
pub(super) const NOTHING: Label = 0;

/// The items and labels of one search.
pub(super) struct Items {
    pub(super) all: InternTable<Item>,
    labels: InternTable<Box<[u32]>>,
    /// For each item, the processes that read or add it, as bits.
    pub(super) concerned: Vec<u64>,
    /// The inputs, tosses and owners. A state with more of them does not contain one with fewer,
    /// since an input can make a decision valid, and a toss or an owner excludes another.
    pub(super) exact: ItemSet,
    pub(super) inputs: ItemSet,
    /// The facts of each requirement.
    pub(super) facts: Vec<ItemSet>,
}

impl Items {
    pub(super) fn new(requirements: usize) -> Self {
        let (labels, facts) =
            (InternTable::from_iter([Box::default()]), vec![ItemSet::default(); requirements]);
        let (all, concerned, exact, inputs) = Default::default();
        Self { all, labels, concerned, exact, inputs, facts }
    }

    pub(super) fn intern(&mut self, item: Item) -> u32 {
        let (at, is_new) = self.all.insert_full(item);
        let id = at as u32;
        if is_new {
            self.concerned.push(match self.all[at] {
                Item::Message { from, to, .. } => 1 << from | 1 << to,
                Item::Fact { who, .. } | Item::Input { who, .. } => 1 << who,
                Item::Overheard { .. } | Item::Toss(..) | Item::SentNow(_) | Item::Owner(_) => {
                    u64::MAX
                }
            });
            match self.all[at] {
                Item::Fact { requirement, .. } => self.facts[requirement].insert(id),
                Item::Input { .. } => {
                    [&mut self.inputs, &mut self.exact].into_iter().for_each(|it| it.insert(id))
                }
                Item::Toss(..) | Item::Owner(_) => self.exact.insert(id),
                Item::Message { .. } | Item::Overheard { .. } | Item::SentNow(_) => {}
            }
        }
        id
    }

    pub(super) fn label(&mut self, items: impl IntoIterator<Item = u32>) -> Label {
        let mut items = SmallVec::<[u32; 16]>::from_iter(items);
        items.sort_unstable();
        items.dedup();
        let known = self.labels.get_index_of(&items[..]);
        known.unwrap_or_else(|| self.labels.insert_full(items[..].into()).0) as Label
    }

    #[inline]
    pub(super) fn of(&self, label: Label) -> &[u32] {
        &self.labels[label as usize]
    }

    /// Returns the processes that read or add one of these items, as bits.
    #[inline]
    pub(super) fn concerned(&self, items: &[u32]) -> u64 {
        items.iter().fold(0, |all, item| all | self.concerned[*item as usize])
    }

    /// Returns the part of a label that is not `known`, or `None` if a coin would have two results
    /// or a ballot two owners.
    #[inline]
    pub(super) fn added(&mut self, label: Label, known: &ItemSet) -> Option<Label> {
        let all = self.of(label);
        if all.iter().all(|it| known.has(*it)) {
            return Some(NOTHING);
        }
        let new =
            SmallVec::<[u32; 16]>::from_iter(all.iter().copied().filter(|it| !known.has(*it)));
        let opposite = |item: &u32| match self.all[*item as usize] {
            Item::Toss(toss, result) => {
                Some(self.all.get_index_of(&Item::Toss(toss, !result))? as u32)
            }
            _ => None,
        };
        let is_owner = |item: u32| matches!(self.all[item as usize], Item::Owner(_));
        if new.iter().any(|item| is_owner(*item)) && known.iter().any(is_owner) {
            return None;
        }
        if new.iter().filter_map(opposite).any(|it| known.has(it) || new.contains(&it)) {
            return None;
        }
        Some(if new.len() == all.len() { label } else { self.label(new) })
    }

    /// Returns true if two labels add all of a third, and no other input or toss.
    pub(super) fn cover(&self, [first, second]: [Label; 2], label: Label) -> bool {
        let (first, second, wanted) = (self.of(first), self.of(second), self.of(label));
        wanted.iter().all(|it| first.contains(it) || second.contains(it))
            && first.iter().chain(second).all(|it| !self.exact.has(*it) || wanted.contains(it))
    }
}
