//! The primitives of the binary encoding: varints, byte strings and flags. The encoding is
//! canonical, so decoding and re-encoding yields the same bytes.

use std::{error, fmt};

use crate::value::{Bytes, Value};

/// The reason why bytes cannot be decoded as a command or a snapshot.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum CorruptData {
    /// Decoding failed because the input ends too early.
    Truncated,
    /// The input has an unknown format version, or is not in this format at all.
    Version,
    /// Decoding failed because the stored checksum does not match the data.
    Checksum,
    /// The file of values lacks what a checkpoint refers to.
    ValueFile,
    /// The byte at this offset, counted from 0, is invalid.
    Byte(usize),
}

impl fmt::Display for CorruptData {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Truncated => f.write_str("the data is truncated: use another copy"),
            Self::Version => f.write_str(
                "the data has an unknown format or version: read it with the version that wrote it",
            ),
            Self::Checksum => f.write_str("the checksum does not match: use another copy"),
            Self::ValueFile => f.write_str("the file of values is damaged or missing"),
            Self::Byte(at) => {
                write!(f, "the data is invalid at byte {at}: use another copy")
            }
        }
    }
}

impl error::Error for CorruptData {}

impl CorruptData {
    /// Adds `bytes` to the error's offset, for input that started that far into a larger buffer.
    pub(crate) fn offset_by(self, bytes: usize) -> Self {
        if let Self::Byte(at) = self { Self::Byte(bytes + at) } else { self }
    }
}

/// Appends a base-128 varint, least significant group first, as in protobuf.
pub(crate) fn put_varint(out: &mut Vec<u8>, mut number: u64) {
    while number >= 0x80 {
        out.push(number as u8 | 0x80);
        number >>= 7;
    }
    out.push(number as u8);
}

/// Returns the length of the varint encoding of `number`, in bytes.
pub(crate) fn varint_len(number: u64) -> usize {
    (u64::BITS - (number | 1).leading_zeros()).div_ceil(7) as usize
}

/// Appends a zigzag varint, so that small numbers of either sign are short.
pub(crate) fn put_signed(out: &mut Vec<u8>, number: i64) {
    put_varint(out, zigzag(number));
}

fn zigzag(number: i64) -> u64 {
    ((number << 1) ^ (number >> 63)) as u64
}

/// Appends a length-prefixed byte string.
pub(crate) fn put_bytes(out: &mut Vec<u8>, bytes: &[u8]) {
    put_varint(out, bytes.len() as u64);
    out.extend(bytes);
}

/// Appends the flags as one byte, with the first flag in the lowest bit.
pub(crate) fn put_flags<const N: usize>(out: &mut Vec<u8>, flags: [bool; N]) {
    out.push(flags.iter().rev().fold(0, |all, flag| all << 1 | u8::from(*flag)));
}

/// A type with a canonical binary encoding.
pub(crate) trait Codec: Sized {
    fn write(&self, out: &mut Vec<u8>);

    /// Decodes a value. `depth` is the number of enclosing transactions.
    fn read(from: &mut ByteReader<'_>, depth: usize) -> Result<Self, CorruptData>;
}

/// A bounds-checked cursor over encoded bytes. It does not allocate.
pub(crate) struct ByteReader<'a> {
    bytes: &'a [u8],
    at: usize,
    /// The shared buffer that holds `bytes`, if there is one; decoded values can then share it.
    buffer: Option<&'a Bytes>,
}

impl<'a> ByteReader<'a> {
    pub(crate) fn new(bytes: &'a [u8]) -> Self {
        Self { bytes, at: 0, buffer: None }
    }

    /// Creates a reader of `buffer` that starts at offset `at`, which must be in bounds.
    pub(crate) fn within(buffer: &'a Bytes, at: usize) -> Self {
        Self { bytes: buffer, at, buffer: Some(buffer) }
    }

    /// Returns an error that marks the last byte read as invalid.
    pub(crate) fn invalid<T>(&self) -> Result<T, CorruptData> {
        Err(CorruptData::Byte(self.at.saturating_sub(1)))
    }

    /// Reads a varint of at most `max`, which must be below 2^63.
    pub(crate) fn at_most(&mut self, max: u64) -> Result<i64, CorruptData> {
        match self.number()? {
            number if number <= max => Ok(number as i64),
            _ => self.invalid(),
        }
    }

    pub(crate) fn byte(&mut self) -> Result<u8, CorruptData> {
        let byte = *self.bytes.get(self.at).ok_or(CorruptData::Truncated)?;
        self.at += 1;
        Ok(byte)
    }

    pub(crate) fn number(&mut self) -> Result<u64, CorruptData> {
        let mut number = 0;
        for shift in (0..64).step_by(7) {
            let byte = self.byte()?;
            let bits = u64::from(byte & 0x7f);
            let too_long = shift > 0 && byte == 0;
            if too_long || bits << shift >> shift != bits {
                return self.invalid();
            }
            number |= bits << shift;
            if byte < 0x80 {
                return Ok(number);
            }
        }
        self.invalid()
    }

    /// Reads a counter of at most 2^62, which leaves headroom for further increments.
    pub(crate) fn counter(&mut self) -> Result<u64, CorruptData> {
        match self.number()? {
            number if number <= 1 << 62 => Ok(number),
            _ => self.invalid(),
        }
    }

    pub(crate) fn signed(&mut self) -> Result<i64, CorruptData> {
        let number = self.number()?;
        Ok((number >> 1) as i64 ^ -((number & 1) as i64))
    }

    /// Reads the length of a sequence. It must not exceed the remaining bytes, since each element
    /// takes at least one.
    pub(crate) fn length(&mut self) -> Result<usize, CorruptData> {
        let length = usize::try_from(self.number()?).map_err(|_| CorruptData::Truncated)?;
        if length > self.bytes.len() - self.at { Err(CorruptData::Truncated) } else { Ok(length) }
    }

    pub(crate) fn bytes(&mut self) -> Result<&'a [u8], CorruptData> {
        let length = self.length()?;
        let bytes = &self.bytes[self.at..self.at + length];
        self.at += length;
        Ok(bytes)
    }

    pub(crate) fn value(&mut self) -> Result<Value, CorruptData> {
        let bytes = self.bytes()?;
        let from = self.at - bytes.len();
        Ok(self.buffer.map_or_else(|| bytes.into(), |buffer| Value::within(buffer, from..self.at)))
    }

    pub(crate) fn flags<const N: usize>(&mut self) -> Result<[bool; N], CorruptData> {
        let byte = self.byte()?;
        if u32::from(byte) >> N != 0 {
            return self.invalid();
        }
        Ok(std::array::from_fn(|at| byte >> at & 1 == 1))
    }

    /// Reads a one-byte index and returns that element of `all`.
    pub(crate) fn one_of<T: Copy>(&mut self, all: &[T]) -> Result<T, CorruptData> {
        let at = usize::from(self.byte()?);
        all.get(at).copied().map_or_else(|| self.invalid(), Ok)
    }

    /// Returns the reader's offset in its input, in bytes.
    pub(crate) fn position(&self) -> usize {
        self.at
    }

    /// Checks that all input has been consumed.
    pub(crate) fn end(&self) -> Result<(), CorruptData> {
        if self.at == self.bytes.len() { Ok(()) } else { Err(CorruptData::Byte(self.at)) }
    }
}
