//! Translates between typed data and the patterns of a [`Machine`](super::machine::Machine).

use alloc::boxed::Box;
use alloc::collections::BTreeMap;
use alloc::format;
use alloc::string::{String, ToString};
use alloc::vec::Vec;
use core::any::Any;
use core::hash::BuildHasher;

use quorate_kernel::engine::{
    ballot_key, ballot_with_key, ballots_in, has_other_ballots, has_shared_parts, renumbering,
};
use quorate_kernel::{Ballot, Data, Reflect, Renamed, Renaming, Term};
use rustc_hash::FxBuildHasher;

use super::machine::{Datum, Few, Pattern};
use super::symbols::{self, Keeping, Parts};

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

/// Returns the text of a pattern, with the ballots, names and handles of a datum.
type Describe = Box<dyn Fn(&Datum) -> String>;

/// Gives the ballots and the opaque parts of a datum to the data of its pattern.
fn load(data: &mut impl Renamed, datum: &Datum) {
    symbols::load(data, datum);
    if !datum.ballots.iter().copied().eq(1..=datum.ballots.len() as u64) {
        data.rename(&from_ranks(datum.ballots.iter().copied()));
    }
}

/// The data that have a pattern, with their ballots numbered from 1.
#[derive(Default)]
pub(super) struct Patterns {
    all: Vec<(Box<dyn Any>, Describe)>,
    by_hash: BTreeMap<u64, Vec<Pattern>>,
}

impl Patterns {
    /// Returns the datum for typed data. `text` writes such data for a reader.
    ///
    /// # Errors
    /// If a ballot or an opaque part of the data cannot be replaced, or if the data has an `Arc`.
    pub(super) fn datum<T: Data + Renamed + Reflect>(
        &mut self,
        data: T,
        text: fn(&T) -> String,
    ) -> Result<Datum, String> {
        Ok(self.parts(data, text, Keeping::Plain)?.datum)
    }

    /// Does the same for data that is kept in any way, and also returns what else is known of it.
    pub(super) fn parts<T: Data + Renamed + Reflect>(
        &mut self,
        mut data: T,
        text: fn(&T) -> String,
        keeping: Keeping,
    ) -> Result<Parts, String> {
        let mut parts = symbols::extract(&mut data, keeping)?;
        (parts.datum.pattern, parts.datum.ballots) = self.pattern(data, parts.count, text)?;
        Ok(parts)
    }

    /// Returns the pattern and the ballots of data with so many blank symbols. Its other opaque
    /// parts must be empty.
    pub(super) fn pattern<T: Data + Renamed + Reflect>(
        &mut self,
        mut data: T,
        symbol_count: u16,
        text: fn(&T) -> String,
    ) -> Result<(Pattern, Few<u64>), String> {
        let keys = ballots_in(|by| data.rename(by));
        if has_other_ballots(&data, &keys) {
            return Err(format!(
                "the `Renamed` of {data:?} leaves out a ballot; derive it with #[derive(Data)]"
            ));
        }
        if !keys.iter().copied().eq((1..=keys.len() as u64).map(key_of)) {
            data.rename(&renumbering(keys.iter().copied().zip((1..).map(key_of)).collect()));
        }
        let ballots = keys.iter().map(|key| key >> 16).collect();

        let alike = self.by_hash.entry(FxBuildHasher.hash_one(&data)).or_default();
        for &pattern in alike.iter() {
            if self.all[pattern as usize].0.downcast_ref() == Some(&data) {
                return Ok((pattern, ballots));
            }
        }

        symbols::check_count(&data, symbol_count)?;
        // The count of references would tell a handler how many others have got the same message.
        if has_shared_parts(|by| data.rename(by)) {
            return Err(format!("{data:?} has an `Arc`; keep the data itself, a `Box` or a `Vec`"));
        }

        let pattern = self.all.len() as Pattern;
        alike.push(pattern);
        let original = data.clone();
        let describe = move |datum: &Datum| {
            let mut shown = original.clone();
            load(&mut shown, datum);
            text(&shown)
        };
        self.all.push((Box::new(data), Box::new(describe)));
        Ok((pattern, ballots))
    }

    /// Returns the typed data of a datum, or `None` if it has another type.
    pub(super) fn data<T: Data + Renamed>(&self, datum: &Datum) -> Option<T> {
        let mut data: T = self.all[datum.pattern as usize].0.downcast_ref::<T>()?.clone();
        load(&mut data, datum);
        Some(data)
    }

    /// Does what [`Machine::describe`](super::machine::Machine::describe) does.
    pub(super) fn describe(
        &self,
        pattern: Pattern,
        ballots: &[&str],
        names: &[bool],
        logs: &[String],
    ) -> String {
        let rounds = (FIRST_SHOWN_ROUND..).take(ballots.len());
        let shown = Datum {
            pattern,
            ballots: rounds.clone().collect(),
            names: names.into(),
            voters: Few::new(),
            logs: (0..).take(logs.len()).collect(),
        };

        let mut text = self.all[pattern as usize].1(&shown);
        for (round, ballot) in rounds.zip(ballots) {
            text = text.replace(&format!("{:?}", Term::exact(&ballot_of(round))), ballot);
            text = text.replace(&round.to_string(), ballot);
        }
        symbols::fill_in(text, logs)
    }
}
