//! Encoding and decoding of data of any width with each of the codes.

use alloc::vec::Vec;
use core::ops::Range;

use crate::ecc::{DecodeOutcome, crc32, parity, secded, tmr};

/// The number of data bits per word, for the codes that protect each word separately.
const WORD_BITS: u32 = 64;

/// An error-detecting or error-correcting code for data of any width.
///
/// The order of bits in a codeword: with parity and SECDED, each word of 64 bits of data is
/// followed by its check bits, and the last word may be shorter. With CRC, all data come first.
/// With triple modular redundancy, one copy follows the other.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default)]
pub enum ErrorControlCode {
    /// No protection: the codeword is the data.
    #[default]
    Plain,
    /// One parity bit for each word of 64 bits: see [`parity`].
    Parity,
    /// CRC-32C over all data: see [`crc32`].
    Crc,
    /// An extended Hamming code for each word of 64 bits: see [`secded`].
    Secded,
    /// Three copies and a vote on each bit: see [`tmr`].
    Tmr,
}

/// The effect on the decoded data of flipping bits of its codeword.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum CorruptionOutcome {
    /// Despite the flipped bits, the decoder returns the correct data.
    None,
    /// The decoder notices the flipped bits and reports an uncorrectable error.
    Detected,
    /// Silent corruption: the decoder returns data in which these bits, in ascending order, are
    /// wrong.
    Unnoticed(Vec<u32>),
}

impl ErrorControlCode {
    /// All error-control codes, starting with no protection and ending with triple modular
    /// redundancy.
    pub const ALL: [Self; 5] = [Self::Plain, Self::Parity, Self::Crc, Self::Secded, Self::Tmr];

    /// Returns the name that selects this error-control code on the command line.
    pub fn name(self) -> &'static str {
        match self {
            Self::Plain => "none",
            Self::Parity => "parity",
            Self::Crc => "crc",
            Self::Secded => "secded",
            Self::Tmr => "tmr",
        }
    }

    /// Returns the number of bit flips that the code always corrects, wherever they are.
    pub fn corrects(self) -> u32 {
        match self {
            Self::Plain | Self::Parity | Self::Crc => 0,
            Self::Secded | Self::Tmr => 1,
        }
    }

    /// Returns the number of check bits per word, for the codes that protect each word separately.
    fn word_checks(self) -> Option<u32> {
        match self {
            Self::Parity => Some(1),
            Self::Secded => Some(secded::CHECK_BITS),
            Self::Plain | Self::Crc | Self::Tmr => None,
        }
    }

    /// Returns the length in bits of the codeword for `width` data bits; 0 if `width` is 0.
    pub fn length(self, width: u32) -> u32 {
        match self {
            _ if width == 0 => 0,
            Self::Plain => width,
            Self::Crc => width + u32::BITS,
            Self::Tmr => 3 * width,
            Self::Parity => width + width.div_ceil(WORD_BITS),
            Self::Secded => width + width.div_ceil(WORD_BITS) * secded::CHECK_BITS,
        }
    }

    /// Returns the codeword for `data`.
    pub fn encode(self, data: &[bool]) -> Vec<bool> {
        match self {
            _ if data.is_empty() => Vec::new(),
            Self::Plain => data.to_vec(),
            Self::Crc => [data, &bits(u64::from(crc_of(data)), u32::BITS)].concat(),
            Self::Tmr => [data, data, data].concat(),
            Self::Parity | Self::Secded => {
                let word = |part: &[bool]| {
                    let word = number(part);
                    let check = match self {
                        Self::Parity => bits(parity::check(word).into(), 1),
                        _ => bits(secded::check(word).into(), secded::CHECK_BITS),
                    };
                    [part, &check].concat()
                };
                data.chunks(WORD_BITS as usize).flat_map(word).collect()
            }
        }
    }

    /// Decodes a possibly corrupted codeword.
    pub fn decode(self, received: &[bool]) -> DecodeOutcome<Vec<bool>> {
        match self {
            _ if received.is_empty() => DecodeOutcome::Intact(Vec::new()),
            Self::Plain => DecodeOutcome::Intact(received.to_vec()),
            Self::Crc => {
                let (data, check) = received.split_at(received.len() - u32::BITS as usize);
                match u64::from(crc_of(data)) == number(check) {
                    true => DecodeOutcome::Intact(data.to_vec()),
                    false => DecodeOutcome::Damaged,
                }
            }
            Self::Tmr => decode_tmr(received),
            Self::Parity | Self::Secded => self.decode_words(received),
        }
    }

    fn decode_words(self, received: &[bool]) -> DecodeOutcome<Vec<bool>> {
        let checks = self.word_checks().unwrap_or(0);
        let mut data = Vec::with_capacity(received.len());
        let mut corrected = false;
        for part in received.chunks((WORD_BITS + checks) as usize) {
            let width = part.len() as u32 - checks;
            let (word, check) = part.split_at(width as usize);
            let (word, check) = (number(word), number(check));
            let decoded = match self {
                Self::Parity => parity::decode(word, check == 1),
                _ => secded::decode(word, check as u8, width),
            };
            corrected |= matches!(decoded, DecodeOutcome::Corrected(_));
            let Some(word) = decoded.data() else { return DecodeOutcome::Damaged };
            data.extend(bits(word, width));
        }
        if corrected { DecodeOutcome::Corrected(data) } else { DecodeOutcome::Intact(data) }
    }

    /// Returns the codeword bits that change when `data_bits` of `width` bits of data are inverted.
    pub fn codeword_difference(self, width: u32, data_bits: &[u32]) -> Vec<u32> {
        let none = alloc::vec![false; width as usize];
        let mut data = none.clone();
        for bit in data_bits {
            data[*bit as usize] = true;
        }
        let (before, after) = (self.encode(&none), self.encode(&data));
        let each = (0..).zip(before.iter().zip(&after));
        each.filter(|(_, (before, after))| before != after).map(|(bit, _)| bit).collect()
    }

    /// Returns the codeword bits hit by a burst of `count` physically adjacent bits from `first`.
    /// TMR copies are stored apart, so a burst stops at the end of a copy.
    pub fn neighbours(self, width: u32, first: u32, count: u32) -> Range<u32> {
        let end = match self {
            Self::Tmr => (first / width.max(1) + 1) * width,
            _ => self.length(width),
        };
        first..first.saturating_add(count).min(end)
    }

    /// Returns the effect on `width` bits of data of flipping these distinct codeword bits. Bits
    /// beyond the codeword are ignored.
    pub fn effect(self, width: u32, flipped: &[u32]) -> CorruptionOutcome {
        // The code is linear, so all-zero data is representative.
        let mut received = self.encode(&alloc::vec![false; width as usize]);
        for bit in flipped {
            if let Some(bit) = received.get_mut(*bit as usize) {
                *bit = !*bit;
            }
        }
        let Some(data) = self.decode(&received).data() else { return CorruptionOutcome::Detected };
        let wrong: Vec<u32> = (0..).zip(data).filter_map(|(at, bit)| bit.then_some(at)).collect();
        if wrong.is_empty() { CorruptionOutcome::None } else { CorruptionOutcome::Unnoticed(wrong) }
    }
}

fn decode_tmr(received: &[bool]) -> DecodeOutcome<Vec<bool>> {
    let width = received.len() / 3;
    let copy = |at: usize| &received[at * width..][..width];
    let words = |at: usize| copy(at).chunks(WORD_BITS as usize);
    let each = words(0).zip(words(1)).zip(words(2));
    let vote = |((a, b), c): ((&[bool], &[bool]), &[bool])| {
        bits(tmr::vote([number(a), number(b), number(c)]), a.len() as u32)
    };
    let data: Vec<bool> = each.flat_map(vote).collect();
    match (0..3).all(|at| copy(at) == data) {
        true => DecodeOutcome::Intact(data),
        false => DecodeOutcome::Corrected(data),
    }
}

/// Returns the CRC of a bit string, padded with zeros to whole bytes.
fn crc_of(data: &[bool]) -> u32 {
    let bytes: Vec<u8> = data.chunks(8).map(|byte| number(byte) as u8).collect();
    crc32(&bytes)
}

/// Packs up to 64 bits into a number, least significant first.
fn number(bits: &[bool]) -> u64 {
    bits.iter().rev().fold(0, |number, bit| number << 1 | u64::from(*bit))
}

/// Unpacks the lowest `width` bits of a number, least significant first.
fn bits(number: u64, width: u32) -> Vec<bool> {
    (0..width).map(|bit| number >> bit & 1 == 1).collect()
}
