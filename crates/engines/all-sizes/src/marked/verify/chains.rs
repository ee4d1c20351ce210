//! The operations on the classes of chains, found by trying small numbers.
//!
//! The class of a chain depends only on how its length and its common prefix with L compare with k
//! and with the length of L, and on its last term. Two chains of which one is a prefix of the other
//! have five such numbers. Any five can be made small without changing their order, or which of
//! them are 0 or neighbours of which that matters.

use std::cmp::Ordering;
use std::collections::BTreeSet;
use std::sync::LazyLock;

use crate::marked::log_classes::{Chain, Length};

const LENGTH_MAX: u8 = 8;

/// The index k and the length of L.
#[derive(Clone, Copy)]
struct Marks {
    k: u8,
    length: u8,
}

/// A chain, as far as its class depends on it.
#[derive(Clone, Copy)]
struct Sample {
    length: u8,
    /// The length of its common prefix with L.
    common: u8,
    term: Option<Ordering>,
}

impl Marks {
    fn of_number(self, number: u8) -> Length {
        Length::ALL[usize::from(number >= self.k) + usize::from(number >= self.length)]
    }

    fn of_sample(self, Sample { length, common, term }: Sample) -> Chain {
        let is_comparable = common == length || common == self.length;
        let fork = (!is_comparable).then(|| self.of_number(common));
        Chain { length: self.of_number(length), fork, term }
    }

    /// Returns the chains with these numbers. The terms of L rise up to c.
    fn samples(self, length: u8, common: u8) -> impl Iterator<Item = Sample> {
        let is_possible = move |term: &Option<Ordering>| match *term {
            None => length == 0,
            Some(_) if length == 0 => false,
            Some(term) => {
                (common < length || term.is_le()) && (common < self.length || term.is_ge())
            }
        };
        let terms = [None, Some(Ordering::Less), Some(Ordering::Equal), Some(Ordering::Greater)];
        terms.into_iter().filter(is_possible).map(move |term| Sample { length, common, term })
    }

    fn all_samples(self) -> impl Iterator<Item = Sample> {
        let commons = move |length: u8| (0..=length.min(self.length)).map(move |at| (length, at));
        (0..=LENGTH_MAX).flat_map(commons).flat_map(move |(length, at)| self.samples(length, at))
    }

    /// Returns the prefixes of a chain that have some length.
    fn prefixes(self, whole: Sample, length: u8) -> impl Iterator<Item = Sample> {
        self.samples(length, whole.common.min(length)).filter(move |part| {
            if length == whole.length { part.term == whole.term } else { part.term <= whole.term }
        })
    }
}

/// The relations between classes. The longer chain comes first in each.
#[derive(Default)]
pub(in crate::marked) struct Relations {
    /// A chain, an index, and its entries up to that index.
    pub(in crate::marked) prefixes: BTreeSet<(Chain, Length, Chain)>,
    /// A chain, and the same without its last entry.
    pub(in crate::marked) appends: BTreeSet<(Chain, Chain)>,
    /// Two chains, and whether the second is a prefix of the first.
    pub(in crate::marked) pairs: BTreeSet<(Chain, Chain, bool)>,
}

pub(in crate::marked) static RELATIONS: LazyLock<Relations> = LazyLock::new(|| {
    let mut relations = Relations::default();
    for length in 1..LENGTH_MAX - 1 {
        for k in 1..=length {
            relations.add(Marks { k, length });
        }
    }
    relations
});

impl Relations {
    fn add(&mut self, marks: Marks) {
        let samples = Vec::from_iter(marks.all_samples());
        for &whole in &samples {
            let class = marks.of_sample(whole);
            for end in 0..=LENGTH_MAX {
                for part in marks.prefixes(whole, end.min(whole.length)) {
                    let part = marks.of_sample(part);
                    self.prefixes.insert((class, marks.of_number(end), part));
                    self.pairs.insert((class, part, true));
                    if end + 1 == whole.length {
                        self.appends.insert((class, part));
                    }
                }
            }

            // Nothing is known of an entry that L does not have.
            let is_shared =
                |part: &Sample| part.common == part.length && part.common <= whole.common;
            let others = samples.iter().filter(|part| !is_shared(part));
            self.pairs.extend(others.map(|part| (class, marks.of_sample(*part), false)));
        }
    }
}
