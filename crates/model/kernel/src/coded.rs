//! Canonical binary encoding for the network and the disk.
//!
//! Integers are LEB128 varints: groups of seven bits, least significant first. Enum tags, lengths
//! and `Option` flags are varint prefixes. Each value has exactly one encoding, so decoding and
//! re-encoding yields the same bytes. The encoding has no delimiters, type tags or checksums; the
//! framing layer provides those.

use alloc::boxed::Box;
use alloc::collections::{BTreeMap, BTreeSet, VecDeque};
use alloc::string::String;
use alloc::sync::Arc;
use alloc::vec::Vec;
use core::any::Any;
use core::convert::Infallible;
use core::fmt::{self, Debug, Display};
use core::marker::PhantomData;
use core::ops::Range;

use crate::{Process, ProcessSet, SignatureScheme, Value};

/// The error returned when bytes are not a valid encoding of the expected type.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct DecodeError;

impl Display for DecodeError {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.write_str("the bytes are not a valid encoding")
    }
}

impl core::error::Error for DecodeError {}

/// Data that can be written as bytes and read back.
pub trait Coded: Sized {
    /// Appends the encoding of `self` to the writer.
    fn encode(&self, to: &mut Writer<'_>);

    /// Decodes a value from the reader.
    ///
    /// # Errors
    /// If the bytes are not a valid encoding, or name a process outside the group.
    fn decode(from: &mut Reader<'_>) -> Result<Self, DecodeError>;
}

/// Returns the encoding of a value, for example to hash it. Symbolic signatures are left out.
pub fn encoded(value: &impl Coded) -> Vec<u8> {
    let mut bytes = Vec::new();
    value.encode(&mut Writer { bytes: &mut bytes, scheme: None });
    bytes
}

/// Decodes type-erased data, whose concrete type only the protocol's configuration knows.
pub trait ErasedDataDecoder {
    /// Decodes a value into `slot`, which is an `Option` of one of the types of
    /// [`any`](crate::any). Leaves it `None` if the protocol has no data of that kind.
    ///
    /// # Errors
    /// If the bytes are not a valid encoding.
    fn decode(&self, from: &mut Reader<'_>, slot: &mut dyn Any) -> Result<(), DecodeError>;
}

/// The byte buffer that `Coded::encode` appends to, with an optional signature scheme.
pub struct Writer<'a> {
    pub(crate) bytes: &'a mut Vec<u8>,
    pub(crate) scheme: Option<&'a mut dyn SignatureScheme>,
}

impl Debug for Writer<'_> {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(out, "Writer(at {})", self.bytes.len())
    }
}

impl Writer<'_> {
    /// Writes an unsigned integer as a varint.
    #[inline]
    pub fn number(&mut self, mut number: u64) {
        while number >= 0x80 {
            self.bytes.push(number as u8 | 0x80);
            number >>= 7;
        }
        self.bytes.push(number as u8);
    }

    /// Writes bytes without a length prefix; the reader must know the length.
    pub fn raw(&mut self, bytes: &[u8]) {
        self.bytes.extend_from_slice(bytes);
    }

    /// Writes a length prefix followed by the items.
    pub fn all<'b, T: Coded + 'b>(&mut self, all: impl ExactSizeIterator<Item = &'b T>) {
        self.number(all.len() as u64);
        all.for_each(|one| one.encode(self));
    }

    /// Appends a signature chain over the bytes already written at `statement`, if there is a
    /// signature scheme.
    pub(crate) fn signatures(&mut self, statement: Range<usize>, signers: &[Process]) {
        let Some(scheme) = &mut self.scheme else { return };
        let statement = self.bytes[statement].to_vec();
        for count in 1..=signers.len() {
            scheme.sign(&statement, &signers[..count], self.bytes);
        }
    }
}

/// The byte cursor that `Coded::decode` reads from, with the group size and an optional signature
/// scheme.
pub struct Reader<'a> {
    pub(crate) bytes: &'a [u8],
    pub(crate) n: u16,
    pub(crate) scheme: Option<&'a mut dyn SignatureScheme>,
    /// The protocol's decoder for messages and records whose type is erased, if the bytes may
    /// contain any.
    pub(crate) decoder: Option<&'a dyn ErasedDataDecoder>,
}

impl Debug for Reader<'_> {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(out, "Reader({} bytes left)", self.bytes.len())
    }
}

impl<'a> Reader<'a> {
    /// Reads a varint.
    ///
    /// # Errors
    /// If it is truncated, overflows 64 bits or is not minimally encoded.
    #[inline]
    pub fn number(&mut self) -> Result<u64, DecodeError> {
        let mut number = 0;
        for at in 0..10 {
            let [byte, rest @ ..] = self.bytes else { return Err(DecodeError) };
            self.bytes = rest;
            let part = u64::from(byte & 0x7f);
            if part << (7 * at) >> (7 * at) != part || (*byte == 0 && at > 0) {
                return Err(DecodeError);
            }
            number |= part << (7 * at);
            if byte & 0x80 == 0 {
                return Ok(number);
            }
        }
        Err(DecodeError)
    }

    /// Reads `count` raw bytes.
    ///
    /// # Errors
    /// If fewer bytes remain.
    pub fn raw(&mut self, count: usize) -> Result<&'a [u8], DecodeError> {
        let (taken, rest) = self.bytes.split_at_checked(count).ok_or(DecodeError)?;
        self.bytes = rest;
        Ok(taken)
    }

    /// Reads the length prefix of a sequence whose items take at least one byte each.
    ///
    /// # Errors
    /// If the length exceeds the number of remaining bytes.
    pub fn length(&mut self) -> Result<usize, DecodeError> {
        let length = usize::try_from(self.number()?).map_err(|_| DecodeError)?;
        if length > self.bytes.len() { Err(DecodeError) } else { Ok(length) }
    }

    /// Reads a length-prefixed sequence.
    ///
    /// # Errors
    /// If the length or an item is invalid.
    pub fn all<T: Coded>(&mut self) -> Result<Vec<T>, DecodeError> {
        let length = self.length()?;
        (0..length).map(|_| T::decode(self)).collect()
    }

    /// Returns the number of processes, which every decoded process id must be below.
    pub fn n(&self) -> u16 {
        self.n
    }

    /// Reads a length-prefixed sequence that is strictly ascending by `key`.
    ///
    /// # Errors
    /// If an item is invalid or out of order.
    pub fn ascending<T: Coded, K: Ord>(
        &mut self,
        key: impl Fn(&T) -> K,
    ) -> Result<Vec<T>, DecodeError> {
        let all: Vec<T> = self.all()?;
        let ascend = all.iter().zip(all.iter().skip(1)).all(|(one, next)| key(one) < key(next));
        if ascend { Ok(all) } else { Err(DecodeError) }
    }

    /// Decodes a `T`, using `decoder` for any type-erased data within it.
    pub(crate) fn with_decoder<T: Coded>(
        &mut self,
        decoder: Option<&dyn ErasedDataDecoder>,
    ) -> Result<T, DecodeError> {
        let scheme: Option<&mut dyn SignatureScheme> = match &mut self.scheme {
            Some(scheme) => Some(&mut **scheme),
            None => None,
        };
        let mut within = Reader { bytes: self.bytes, n: self.n, scheme, decoder };
        let read = T::decode(&mut within);
        let left = within.bytes.len();
        self.bytes = &self.bytes[self.bytes.len() - left..];
        read
    }

    /// Decodes a type-erased message, record or stable storage with the decoder that the protocol's
    /// configuration provides.
    pub(crate) fn decode_erased<T: 'static>(&mut self) -> Result<T, DecodeError> {
        let mut slot: Option<T> = None;
        self.decoder.ok_or(DecodeError)?.decode(self, &mut slot)?;
        slot.ok_or(DecodeError)
    }

    /// Returns true if all bytes have been consumed.
    pub fn is_empty(&self) -> bool {
        self.bytes.is_empty()
    }

    /// Consumes and verifies a signature chain over `statement`, if there is a signature scheme.
    pub(crate) fn signatures(
        &mut self,
        statement: &[u8],
        signers: &[Process],
    ) -> Result<(), DecodeError> {
        let Some(scheme) = &mut self.scheme else { return Ok(()) };
        for count in 1..=signers.len() {
            let verified = scheme.verify(statement, &signers[..count], self.bytes);
            self.bytes = verified.and_then(|taken| self.bytes.get(taken..)).ok_or(DecodeError)?;
        }
        Ok(())
    }
}

/// The value whose encoding is all zeros, if there is one: the first variant, with empty fields.
pub(crate) fn zero<T: Coded>() -> Option<T> {
    T::decode(&mut Reader { bytes: &[0; 1024], n: 1, scheme: None, decoder: None }).ok()
}

macro_rules! numbers {
    ($($number:ty)*) => {
        $(
            impl Coded for $number {
                #[inline]
                fn encode(&self, to: &mut Writer<'_>) {
                    to.number((*self).into());
                }

                #[inline]
                fn decode(from: &mut Reader<'_>) -> Result<Self, DecodeError> {
                    from.number()?.try_into().map_err(|_| DecodeError)
                }
            }
        )*
    };
}

numbers!(u8 u16 u32 u64);

impl Coded for usize {
    fn encode(&self, to: &mut Writer<'_>) {
        to.number(*self as u64);
    }

    fn decode(from: &mut Reader<'_>) -> Result<Self, DecodeError> {
        from.number()?.try_into().map_err(|_| DecodeError)
    }
}

/// Signed numbers are zigzag encoded, as in protobuf: 0, -1, 1, -2, ...
macro_rules! signed {
    ($($number:ty)*) => {
        $(
            impl Coded for $number {
                fn encode(&self, to: &mut Writer<'_>) {
                    let number = *self as i64;
                    to.number((number << 1 ^ number >> 63) as u64);
                }

                fn decode(from: &mut Reader<'_>) -> Result<Self, DecodeError> {
                    let number = from.number()?;
                    let signed = (number >> 1) as i64 ^ -((number & 1) as i64);
                    signed.try_into().map_err(|_| DecodeError)
                }
            }
        )*
    };
}

signed!(i8 i16 i32 i64 isize);

impl Coded for char {
    fn encode(&self, to: &mut Writer<'_>) {
        u32::from(*self).encode(to);
    }

    fn decode(from: &mut Reader<'_>) -> Result<Self, DecodeError> {
        Self::from_u32(u32::decode(from)?).ok_or(DecodeError)
    }
}

impl Coded for String {
    fn encode(&self, to: &mut Writer<'_>) {
        self.len().encode(to);
        to.raw(self.as_bytes());
    }

    fn decode(from: &mut Reader<'_>) -> Result<Self, DecodeError> {
        let length = from.length()?;
        str::from_utf8(from.raw(length)?).map(Into::into).map_err(|_| DecodeError)
    }
}

impl Coded for bool {
    fn encode(&self, to: &mut Writer<'_>) {
        to.number((*self).into());
    }

    fn decode(from: &mut Reader<'_>) -> Result<Self, DecodeError> {
        match from.number()? {
            0 => Ok(false),
            1 => Ok(true),
            _ => Err(DecodeError),
        }
    }
}

impl Coded for () {
    fn encode(&self, to: &mut Writer<'_>) {
        to.number(0);
    }

    fn decode(from: &mut Reader<'_>) -> Result<Self, DecodeError> {
        if from.number()? == 0 { Ok(()) } else { Err(DecodeError) }
    }
}

impl Coded for Infallible {
    fn encode(&self, _: &mut Writer<'_>) {
        match *self {}
    }

    fn decode(_: &mut Reader<'_>) -> Result<Self, DecodeError> {
        Err(DecodeError)
    }
}

impl<T> Coded for PhantomData<T> {
    fn encode(&self, _: &mut Writer<'_>) {}

    fn decode(_: &mut Reader<'_>) -> Result<Self, DecodeError> {
        Ok(Self)
    }
}

impl Coded for Value {
    fn encode(&self, to: &mut Writer<'_>) {
        self.0.encode(to);
    }

    fn decode(from: &mut Reader<'_>) -> Result<Self, DecodeError> {
        u16::decode(from).map(Self)
    }
}

impl Coded for Process {
    fn encode(&self, to: &mut Writer<'_>) {
        self.0.encode(to);
    }

    fn decode(from: &mut Reader<'_>) -> Result<Self, DecodeError> {
        u16::decode(from).ok().filter(|at| *at < from.n).map(Self).ok_or(DecodeError)
    }
}

impl Coded for ProcessSet {
    fn encode(&self, to: &mut Writer<'_>) {
        to.number(self.iter().count() as u64);
        self.iter().for_each(|member| member.encode(to));
    }

    fn decode(from: &mut Reader<'_>) -> Result<Self, DecodeError> {
        Ok(from.ascending(|member: &Process| *member)?.into_iter().collect())
    }
}

impl<T: Coded> Coded for Option<T> {
    fn encode(&self, to: &mut Writer<'_>) {
        self.is_some().encode(to);
        if let Some(inner) = self {
            inner.encode(to);
        }
    }

    fn decode(from: &mut Reader<'_>) -> Result<Self, DecodeError> {
        if bool::decode(from)? { T::decode(from).map(Some) } else { Ok(None) }
    }
}

impl<T: Coded> Coded for Vec<T> {
    fn encode(&self, to: &mut Writer<'_>) {
        to.all(self.iter());
    }

    fn decode(from: &mut Reader<'_>) -> Result<Self, DecodeError> {
        from.all()
    }
}

impl<T: Coded> Coded for VecDeque<T> {
    fn encode(&self, to: &mut Writer<'_>) {
        to.all(self.iter());
    }

    fn decode(from: &mut Reader<'_>) -> Result<Self, DecodeError> {
        from.all().map(Into::into)
    }
}

impl<T: Coded, const N: usize> Coded for [T; N] {
    fn encode(&self, to: &mut Writer<'_>) {
        self.iter().for_each(|one| one.encode(to));
    }

    fn decode(from: &mut Reader<'_>) -> Result<Self, DecodeError> {
        let all: Result<Vec<T>, _> = (0..N).map(|_| T::decode(from)).collect();
        all?.try_into().map_err(|_| DecodeError)
    }
}

impl<T: Coded> Coded for Box<T> {
    fn encode(&self, to: &mut Writer<'_>) {
        self.as_ref().encode(to);
    }

    fn decode(from: &mut Reader<'_>) -> Result<Self, DecodeError> {
        T::decode(from).map(Self::new)
    }
}

impl<T: Coded> Coded for Arc<[T]> {
    fn encode(&self, to: &mut Writer<'_>) {
        to.all(self.iter());
    }

    fn decode(from: &mut Reader<'_>) -> Result<Self, DecodeError> {
        from.all().map(Into::into)
    }
}

impl<T: Coded> Coded for Arc<T> {
    fn encode(&self, to: &mut Writer<'_>) {
        self.as_ref().encode(to);
    }

    fn decode(from: &mut Reader<'_>) -> Result<Self, DecodeError> {
        T::decode(from).map(Self::new)
    }
}

impl<T: Coded + Ord> Coded for BTreeSet<T> {
    fn encode(&self, to: &mut Writer<'_>) {
        to.all(self.iter());
    }

    fn decode(from: &mut Reader<'_>) -> Result<Self, DecodeError> {
        let all: Vec<T> = from.all()?;
        if !all.is_sorted_by(|one, next| one < next) {
            return Err(DecodeError);
        }
        // Insert one by one: `collect` would sort first, instantiating a sort for every element
        // type.
        let mut set = Self::new();
        set.extend(all);
        Ok(set)
    }
}

impl<K: Coded + Ord, T: Coded> Coded for BTreeMap<K, T> {
    fn encode(&self, to: &mut Writer<'_>) {
        to.number(self.len() as u64);
        for (key, one) in self {
            key.encode(to);
            one.encode(to);
        }
    }

    fn decode(from: &mut Reader<'_>) -> Result<Self, DecodeError> {
        let all: Vec<(K, T)> = from.all()?;
        if !all.is_sorted_by(|one, next| one.0 < next.0) {
            return Err(DecodeError);
        }
        let mut map = Self::new();
        map.extend(all);
        Ok(map)
    }
}
