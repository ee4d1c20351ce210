//! Even parity: one check bit for a word of up to 64 bits.
//!
//! It detects every odd number of flipped bits, and no even number.

use crate::Decoded;

/// The check bit of a word: the sum of its bits, modulo 2.
pub fn check(data: u64) -> bool {
    data.count_ones() % 2 == 1
}

/// Decodes a word with its check bit.
pub fn decode(data: u64, check_bit: bool) -> Decoded<u64> {
    if check(data) == check_bit { Decoded::Intact(data) } else { Decoded::Damaged }
}
