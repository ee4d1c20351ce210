//! SECDED: eight check bits for a word of up to 64 bits, which correct one flipped bit and detect
//! two.
//!
//! The extended Hamming code (72, 64) of memory with error correction. Source: Hamming, "Error
//! detecting and error correcting codes", Bell System Technical Journal 29(2), 1950, part 5.
//!
//! The bits of a codeword have the places 1 to 71. Those at powers of two are check bits, the
//! others are data. The sum modulo 2 (exclusive or) of the places that hold a one is zero. A
//! flipped bit changes this sum to its own place. The eighth check bit is the parity of all others:
//! it tells one flipped bit from two.
//!
//! Three flipped bits look like one, so that a wrong bit is "corrected" if the sum names a place
//! that exists. Where a word has fewer than 64 bits, the places of the missing ones are known to
//! hold zeros, and more errors of this kind are detected.

use crate::Decoded;

/// The number of check bits of a word.
pub const CHECK_BITS: u32 = 8;

/// The check bit that is the parity of all others.
const PARITY: u8 = 1 << 7;

/// The place of each bit of data in the codeword: 1 to 71 without the powers of two.
const PLACES: [u8; 64] = places();

const fn places() -> [u8; 64] {
    let mut places = [0; 64];
    let (mut place, mut at) = (1u8, 0);
    while at < 64 {
        if !place.is_power_of_two() {
            places[at] = place;
            at += 1;
        }
        place += 1;
    }
    places
}

/// The check bits of a word: bit k, for k below 7, stands at the place 2^k.
pub fn check(data: u64) -> u8 {
    let ones = PLACES.iter().enumerate().filter(|(bit, _)| data >> bit & 1 == 1);
    let sum = ones.fold(0, |sum, (_, place)| sum ^ place);
    sum | parity_of(data, sum)
}

fn parity_of(data: u64, sum: u8) -> u8 {
    let odd = (data.count_ones() + sum.count_ones()) % 2 == 1;
    if odd { PARITY } else { 0 }
}

/// Decodes a word of `width` bits, at most 64, with its check bits. The bits of `data` from `width`
/// on are zero.
pub fn decode(data: u64, check_bits: u8, width: u32) -> Decoded<u64> {
    let sum = (check(data) ^ check_bits) & !PARITY;
    let odd = (data.count_ones() + check_bits.count_ones()) % 2 == 1;
    match (sum, odd) {
        (0, false) => Decoded::Intact(data),
        (_, false) => Decoded::Damaged,
        // A check bit flipped, or the parity bit.
        (sum, true) if sum == 0 || sum.is_power_of_two() => Decoded::Corrected(data),
        (sum, true) => match PLACES.binary_search(&sum) {
            Ok(bit) if (bit as u32) < width => Decoded::Corrected(data ^ 1 << bit),
            _ => Decoded::Damaged,
        },
    }
}
