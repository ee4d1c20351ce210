//! Even parity: one check bit for a word of up to 64 bits.
//!
//! It detects every odd number of flipped bits, and no even number.

use crate::ecc::DecodeOutcome;

/// The check bit of a word: the sum of its bits, modulo 2.
pub fn check(data: u64) -> bool {
    data.count_ones() % 2 == 1
}

/// Checks a word against its parity bit. Returns the word if they agree, and reports an
/// uncorrectable error otherwise.
pub fn decode(data: u64, check_bit: bool) -> DecodeOutcome<u64> {
    if check(data) == check_bit { DecodeOutcome::Intact(data) } else { DecodeOutcome::Damaged }
}
