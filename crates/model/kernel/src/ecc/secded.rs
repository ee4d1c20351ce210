//! SECDED: eight check bits for a word of up to 64 bits, which correct one flipped bit and detect
//! two.
//!
//! The extended Hamming code (72, 64) of memory with error correction. Source: Hamming, "Error
//! detecting and error correcting codes", Bell System Technical Journal 29(2), 1950, part 5.
//!
//! The bits of a codeword have positions 1 to 71. Those at powers of two are check bits and the
//! others are data. The syndrome, the XOR of the positions that hold a one, is zero for a valid
//! codeword, and a single flip changes it to that bit's position. The eighth check bit is the
//! parity of all others, and distinguishes one flip from two.
//!
//! Three flips look like one, so a wrong bit is "corrected" if the syndrome names an existing
//! position. In a word of fewer than 64 bits the missing positions are known to be zero, so more
//! such errors are detected.

use crate::ecc::DecodeOutcome;

/// The number of SECDED check bits for each word of up to 64 data bits.
pub const CHECK_BITS: u32 = 8;

/// The mask of the SECDED check bit that holds the parity of all other bits of the codeword.
const PARITY: u8 = 1 << 7;

/// The codeword position of each data bit: 1 to 71 without the powers of two.
const POSITIONS: [u8; 64] = positions();

const fn positions() -> [u8; 64] {
    let mut positions = [0; 64];
    let (mut position, mut at) = (1u8, 0);
    while at < 64 {
        if !position.is_power_of_two() {
            positions[at] = position;
            at += 1;
        }
        position += 1;
    }
    positions
}

/// Returns the check bits of a word. Bit k, for k below 7, belongs at position 2^k; bit 7 is the
/// overall parity.
pub fn check(data: u64) -> u8 {
    let ones = POSITIONS.iter().enumerate().filter(|(bit, _)| data >> bit & 1 == 1);
    let syndrome = ones.fold(0, |syndrome, (_, position)| syndrome ^ position);
    syndrome | parity_of(data, syndrome)
}

fn parity_of(data: u64, syndrome: u8) -> u8 {
    let odd = (data.count_ones() + syndrome.count_ones()) % 2 == 1;
    if odd { PARITY } else { 0 }
}

/// Decodes a word of `width` bits, at most 64, with its check bits. The bits of `data` from `width`
/// on are zero.
pub fn decode(data: u64, check_bits: u8, width: u32) -> DecodeOutcome<u64> {
    let syndrome = (check(data) ^ check_bits) & !PARITY;
    let odd = (data.count_ones() + check_bits.count_ones()) % 2 == 1;
    match (syndrome, odd) {
        (0, false) => DecodeOutcome::Intact(data),
        (_, false) => DecodeOutcome::Damaged,
        // A check bit flipped, or the parity bit.
        (syndrome, true) if syndrome == 0 || syndrome.is_power_of_two() => {
            DecodeOutcome::Corrected(data)
        }
        (syndrome, true) => match POSITIONS.binary_search(&syndrome) {
            Ok(bit) if (bit as u32) < width => DecodeOutcome::Corrected(data ^ 1 << bit),
            _ => DecodeOutcome::Damaged,
        },
    }
}
