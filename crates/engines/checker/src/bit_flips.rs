//! The effects of flipped bits on a message or a state.

use std::sync::Arc;

use quorate_kernel::{Bits, Domain};
use quorate_simulator::semantics::{
    CorruptionOutcome, ErrorControlCode, ErrorPatternClass, patterns, with_flipped,
};
use rustc_hash::FxHashMap;

use crate::inputs_and_results::StopReason;

/// The maximum number of bit-flip patterns enumerated for one datum.
const PATTERNS_MAX: u64 = 1 << 22;

/// A class of bit-flip patterns that have the same effect on a datum.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct BitFlipEffect {
    /// A representative bit-flip pattern with this effect, as bit positions in the codeword.
    pub(crate) bits: Vec<u32>,
    /// The number of bit-flip patterns that have this effect.
    pub(crate) multiplicity: u128,
    /// The interned id of the value that is read after the bit flips; 0 if the error is detected,
    /// or until `intern_effect` has interned a corrupted value.
    pub(crate) result: u32,
}

impl BitFlipEffect {
    /// Returns the number of bits that the representative pattern flips.
    pub(crate) fn flips(&self) -> u16 {
        self.bits.len() as u16
    }
}

/// The result of reading a datum after bits have flipped.
pub(crate) enum CorruptedRead<T> {
    /// The bit flips go undetected, and this corrupted value is read.
    Data(T),
    /// The error-detecting code detects the bit flips, so no value is read.
    Error,
}

/// A cache of the effects of all bit-flip patterns, by code, data width and maximum number of
/// flips.
#[derive(Debug, Default)]
pub(crate) struct BitFlipEffectCache(
    FxHashMap<(ErrorControlCode, u32, u16), Arc<[ErrorPatternClass]>>,
);

impl BitFlipEffectCache {
    /// Returns the distinct effects of up to `flips_max` bit flips on an interned datum. Fails if
    /// there are too many patterns.
    pub(crate) fn effects<T: Bits + Clone>(
        &mut self,
        (datum, id): (&T, u32),
        code: ErrorControlCode,
        domain: Domain,
        flips_max: u16,
    ) -> Result<Vec<(BitFlipEffect, Option<T>)>, StopReason> {
        match patterns(code.length(datum.bits(domain)), flips_max.into()) > PATTERNS_MAX {
            true => Err(StopReason::TooManyFlipPatterns),
            false => Ok(self.effects_unbounded((datum, id), code, domain, flips_max)),
        }
    }

    /// Returns the distinct effects of up to `flips_max` bit flips, without a limit on the number
    /// of patterns.
    pub(crate) fn effects_unbounded<T: Bits + Clone>(
        &mut self,
        (datum, id): (&T, u32),
        code: ErrorControlCode,
        domain: Domain,
        flips_max: u16,
    ) -> Vec<(BitFlipEffect, Option<T>)> {
        let width = datum.bits(domain);
        let classes = match self.0.get(&(code, width, flips_max)) {
            Some(classes) => Arc::clone(classes),
            None => {
                let classes: Arc<[ErrorPatternClass]> =
                    code.effects(width, flips_max.into()).into();
                self.0.insert((code, width, flips_max), Arc::clone(&classes));
                classes
            }
        };
        let effect = |class: &ErrorPatternClass| {
            let (result, changed) = match &class.effect {
                CorruptionOutcome::None => (id, None),
                CorruptionOutcome::Detected => (0, None),
                CorruptionOutcome::Unnoticed(wrong) => {
                    (0, Some(with_flipped(datum, wrong, domain)))
                }
            };
            let (bits, multiplicity) = (class.example.clone(), class.patterns.into());
            (BitFlipEffect { bits, multiplicity, result }, changed)
        };
        classes.iter().map(effect).collect()
    }
}
