//! The effects of flipped bits on a message or a state.

use std::sync::Arc;

use quorate_kernel::{Bits, Domain};
use quorate_semantics::{Class, Code, Effect, patterns, with_flipped};
use rustc_hash::FxHashMap;

use crate::question::Stop;

/// The most patterns of flipped bits of one datum that are tried.
const PATTERNS_MAX: u64 = 1 << 22;

/// Patterns of flipped bits that do the same to a datum.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct Hit {
    /// The first of them, as bits of the codeword.
    pub(crate) bits: Vec<u32>,
    /// The number of patterns.
    pub(crate) ways: u128,
    /// The number of what is read then; 0 if an error is detected.
    pub(crate) becomes: u32,
}

impl Hit {
    /// The number of bits that flip.
    pub(crate) fn flips(&self) -> u16 {
        self.bits.len() as u16
    }
}

/// The data that a process reads if bits have flipped.
pub(crate) enum Read<T> {
    /// Wrong data.
    Data(T),
    /// An error, which it detects.
    Error,
}

/// The effects of all patterns, by code, width of the data and number of flips.
#[derive(Debug, Default)]
pub(crate) struct Flips(FxHashMap<(Code, u32, u16), Arc<[Class]>>);

impl Flips {
    /// The effects of up to `most` flipped bits on a datum with this number, one hit for each.
    /// Stops if there are too many patterns.
    pub(crate) fn hits<T: Bits + Clone>(
        &mut self,
        (datum, number): (&T, u32),
        code: Code,
        domain: Domain,
        most: u16,
    ) -> Result<Vec<(Hit, Option<T>)>, Stop> {
        match patterns(code.length(datum.bits(domain)), most.into()) > PATTERNS_MAX {
            true => Err(Stop::Patterns),
            false => Ok(self.all((datum, number), code, domain, most)),
        }
    }

    /// The same, however many patterns there are.
    pub(crate) fn all<T: Bits + Clone>(
        &mut self,
        (datum, number): (&T, u32),
        code: Code,
        domain: Domain,
        most: u16,
    ) -> Vec<(Hit, Option<T>)> {
        let width = datum.bits(domain);
        let classes = match self.0.get(&(code, width, most)) {
            Some(classes) => Arc::clone(classes),
            None => {
                let classes: Arc<[Class]> = code.effects(width, most.into()).into();
                self.0.insert((code, width, most), Arc::clone(&classes));
                classes
            }
        };
        let hit = |class: &Class| {
            let (becomes, changed) = match &class.effect {
                Effect::None => (number, None),
                Effect::Detected => (0, None),
                Effect::Unnoticed(wrong) => (0, Some(with_flipped(datum, wrong, domain))),
            };
            let (bits, ways) = (class.example.clone(), class.patterns.into());
            (Hit { bits, ways, becomes }, changed)
        };
        classes.iter().map(hit).collect()
    }
}
