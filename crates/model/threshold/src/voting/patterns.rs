//! Translates between typed data and the patterns of a [`Machine`](super::machine::Machine).

use alloc::boxed::Box;
use alloc::collections::BTreeMap;
use alloc::format;
use alloc::string::{String, ToString};
use alloc::vec::Vec;
use core::any::Any;

use quorate_kernel::engine::{
    ballot_key, ballot_with_key, ballots_in, has_other_ballots, renumbering,
};
use quorate_kernel::{Ballot, Data, Reflect, Renamed, Renaming, Term};

use super::machine::{Datum, Pattern};

/// A text shows the ballots as rounds from this one on, which are then replaced by their names.
const FIRST_SHOWN_ROUND: u64 = 987_650;

/// Returns the ballot with a number of the prover.
pub(super) fn ballot_of(number: u64) -> Ballot {
    ballot_with_key(key_of(number))
}

/// Returns the prover's number of a ballot.
pub(super) fn number_of(ballot: Ballot) -> u64 {
    ballot_key(ballot) >> 16
}

/// Returns the key of the ballot that has no proposer, and whose round is the number.
fn key_of(number: u64) -> u64 {
    number << 16
}

/// Returns the renaming that replaces the ballots 1, 2, ... by these numbers.
fn from_ranks(numbers: impl IntoIterator<Item = u64>) -> Renaming {
    renumbering((1..).map(key_of).zip(numbers.into_iter().map(key_of)).collect())
}

/// Returns the text of a datum, after a renaming of its ballots.
type Describe = Box<dyn Fn(&Renaming) -> String>;

/// The data that have a pattern, with their ballots numbered from 1.
#[derive(Default)]
pub(super) struct Patterns {
    all: Vec<(Box<dyn Any>, Describe)>,
    /// Data of different types, or with a handwritten `Reflect`, may have the same term.
    by_term: BTreeMap<Term, Vec<Pattern>>,
}

impl Patterns {
    /// Returns the datum for typed data, without voters. `text` writes such data for a reader.
    ///
    /// # Errors
    /// If a ballot in the data cannot be renumbered.
    pub(super) fn datum<T: Data + Renamed + Reflect>(
        &mut self,
        mut data: T,
        text: fn(&T) -> String,
    ) -> Result<Datum, String> {
        let keys = ballots_in(|by| data.rename(by));
        if has_other_ballots(&data, &keys) {
            return Err(format!(
                "the `Renamed` of {data:?} leaves out a ballot; derive it with #[derive(Data)]"
            ));
        }
        data.rename(&renumbering(keys.iter().copied().zip((1..).map(key_of)).collect()));
        let ballots = keys.iter().map(|key| key >> 16).collect();

        let alike = self.by_term.entry(Term::exact(&data)).or_default();
        for &pattern in alike.iter() {
            if self.all[pattern as usize].0.downcast_ref() == Some(&data) {
                return Ok(Datum { pattern, ballots, ..Datum::default() });
            }
        }

        let pattern = self.all.len() as Pattern;
        alike.push(pattern);
        let original = data.clone();
        let describe = move |by: &Renaming| {
            let mut renamed = original.clone();
            renamed.rename(by);
            text(&renamed)
        };
        self.all.push((Box::new(data), Box::new(describe)));
        Ok(Datum { pattern, ballots, ..Datum::default() })
    }

    /// Returns the typed data of a datum, or `None` if it has another type.
    pub(super) fn data<T: Data + Renamed>(&self, datum: &Datum) -> Option<T> {
        let mut data: T = self.all[datum.pattern as usize].0.downcast_ref::<T>()?.clone();
        data.rename(&from_ranks(datum.ballots.iter().copied()));
        Some(data)
    }

    /// Returns the text of a pattern, with these names for its ballots.
    pub(super) fn describe(&self, pattern: Pattern, names: &[&str]) -> String {
        let rounds = (FIRST_SHOWN_ROUND..).take(names.len());
        let mut text = self.all[pattern as usize].1(&from_ranks(rounds.clone()));
        for (round, name) in rounds.zip(names) {
            text = text.replace(&round.to_string(), name);
        }
        text
    }
}
