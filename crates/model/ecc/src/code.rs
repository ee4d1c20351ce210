//! The codes for data of any width.

use alloc::vec::Vec;
use core::ops::Range;

use crate::{Decoded, crc32, parity, secded, tmr};

/// The number of bits of data that share the check bits of a word.
const WORD_BITS: u32 = 64;

/// A code for data of any width.
///
/// The order of bits in a codeword: with parity and SECDED, each word of 64 bits of data is
/// followed by its check bits, and the last word may be shorter. With CRC, all data come first.
/// With triple modular redundancy, one copy follows the other.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default)]
pub enum Code {
    /// The data alone.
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

/// The effect on the data when bits of their codeword flip.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum Effect {
    /// Nothing: the decoder hands out the right data.
    None,
    /// The decoder reports an error and hands out nothing.
    Detected,
    /// The decoder hands out data in which these bits are wrong, in ascending order.
    Unnoticed(Vec<u32>),
}

impl Code {
    /// All codes, from none to the most check bits.
    pub const ALL: [Self; 5] = [Self::Plain, Self::Parity, Self::Crc, Self::Secded, Self::Tmr];

    /// The word for it.
    pub fn word(self) -> &'static str {
        match self {
            Self::Plain => "none",
            Self::Parity => "parity",
            Self::Crc => "crc",
            Self::Secded => "secded",
            Self::Tmr => "tmr",
        }
    }

    /// The number of flipped bits of a codeword that it corrects wherever they are.
    pub fn corrects(self) -> u32 {
        match self {
            Self::Plain | Self::Parity | Self::Crc => 0,
            Self::Secded | Self::Tmr => 1,
        }
    }

    /// The number of check bits of a word, where words have their own.
    fn word_checks(self) -> Option<u32> {
        match self {
            Self::Parity => Some(1),
            Self::Secded => Some(secded::CHECK_BITS),
            Self::Plain | Self::Crc | Self::Tmr => None,
        }
    }

    /// The number of bits of a codeword for so many bits of data. No data need no codeword.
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

    /// The codeword of some data.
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

    /// Decodes what was received.
    pub fn decode(self, received: &[bool]) -> Decoded<Vec<bool>> {
        match self {
            _ if received.is_empty() => Decoded::Intact(Vec::new()),
            Self::Plain => Decoded::Intact(received.to_vec()),
            Self::Crc => {
                let (data, check) = received.split_at(received.len() - u32::BITS as usize);
                match u64::from(crc_of(data)) == number(check) {
                    true => Decoded::Intact(data.to_vec()),
                    false => Decoded::Damaged,
                }
            }
            Self::Tmr => voted(received),
            Self::Parity | Self::Secded => self.decode_words(received),
        }
    }

    fn decode_words(self, received: &[bool]) -> Decoded<Vec<bool>> {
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
            corrected |= matches!(decoded, Decoded::Corrected(_));
            let Some(word) = decoded.data() else { return Decoded::Damaged };
            data.extend(bits(word, width));
        }
        if corrected { Decoded::Corrected(data) } else { Decoded::Intact(data) }
    }

    /// The bits of a codeword that change if these bits of its `width` bits of data do.
    pub fn change(self, width: u32, data_bits: &[u32]) -> Vec<u32> {
        let none = alloc::vec![false; width as usize];
        let mut data = none.clone();
        for bit in data_bits {
            data[*bit as usize] = true;
        }
        let (before, after) = (self.encode(&none), self.encode(&data));
        let each = (0..).zip(before.iter().zip(&after));
        each.filter(|(_, (before, after))| before != after).map(|(bit, _)| bit).collect()
    }

    /// The `count` bits from `first` on that lie side by side in memory. Copies lie apart from each
    /// other, so that there are fewer at the end of one.
    pub fn neighbours(self, width: u32, first: u32, count: u32) -> Range<u32> {
        let end = match self {
            Self::Tmr => (first / width.max(1) + 1) * width,
            _ => self.length(width),
        };
        first..first.saturating_add(count).min(end)
    }

    /// The effect on `width` bits of data if these bits of their codeword flip, each named once.
    /// Bits beyond the codeword are ignored.
    pub fn effect(self, width: u32, flipped: &[u32]) -> Effect {
        // The code is linear: zeros stand for all data.
        let mut received = self.encode(&alloc::vec![false; width as usize]);
        for bit in flipped {
            if let Some(bit) = received.get_mut(*bit as usize) {
                *bit = !*bit;
            }
        }
        let Some(data) = self.decode(&received).data() else { return Effect::Detected };
        let wrong: Vec<u32> = (0..).zip(data).filter_map(|(at, bit)| bit.then_some(at)).collect();
        if wrong.is_empty() { Effect::None } else { Effect::Unnoticed(wrong) }
    }
}

fn voted(received: &[bool]) -> Decoded<Vec<bool>> {
    let width = received.len() / 3;
    let copy = |at: usize| &received[at * width..][..width];
    let words = |at: usize| copy(at).chunks(WORD_BITS as usize);
    let each = words(0).zip(words(1)).zip(words(2));
    let vote = |((a, b), c): ((&[bool], &[bool]), &[bool])| {
        bits(tmr::vote([number(a), number(b), number(c)]), a.len() as u32)
    };
    let data: Vec<bool> = each.flat_map(vote).collect();
    match (0..3).all(|at| copy(at) == data) {
        true => Decoded::Intact(data),
        false => Decoded::Corrected(data),
    }
}

/// The CRC of bits, filled up with zeros to whole bytes.
fn crc_of(data: &[bool]) -> u32 {
    let bytes: Vec<u8> = data.chunks(8).map(|byte| number(byte) as u8).collect();
    crc32(&bytes)
}

/// Up to 64 bits as a number, the first as the lowest.
fn number(bits: &[bool]) -> u64 {
    bits.iter().rev().fold(0, |number, bit| number << 1 | u64::from(*bit))
}

/// The lowest bits of a number.
fn bits(number: u64, width: u32) -> Vec<bool> {
    (0..width).map(|bit| number >> bit & 1 == 1).collect()
}
