//! Data as bytes, for a wire between processes and for a disk.
//!
//! The encoding is the plain one: numbers in groups of seven bits, the lowest first; a variant, a
//! length and whether there is something as a number before what follows. Each datum has one
//! encoding, so that whatever is decoded is encoded to the same bytes. Nothing tells where a datum
//! begins, what it is or whether it is whole: that is a frame's business.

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

use crate::{Notary, Process, ProcessSet, Value};

/// Bytes are not the encoding of what was wanted.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Garbled;

impl Display for Garbled {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.write_str("the bytes are not what should be there")
    }
}

impl core::error::Error for Garbled {}

/// Data that can be written as bytes and read back.
pub trait Coded: Sized {
    /// Writes it.
    fn encode(&self, to: &mut Writer<'_>);

    /// Reads it.
    ///
    /// # Errors
    /// If the bytes are not its encoding, or name a process that there is not.
    fn decode(from: &mut Reader<'_>) -> Result<Self, Garbled>;
}

/// Reads data whose type only a configuration knows.
pub trait Decoder {
    /// Reads what a place is for: an `Option` of a type of [`any`](crate::any). It is left empty if
    /// the protocol has nothing of that kind.
    ///
    /// # Errors
    /// If the bytes are not its encoding.
    fn decode(&self, from: &mut Reader<'_>, place: &mut dyn Any) -> Result<(), Garbled>;
}

/// The output of an encoding.
pub struct Writer<'a> {
    pub(crate) bytes: &'a mut Vec<u8>,
    pub(crate) notary: Option<&'a mut dyn Notary>,
}

impl Debug for Writer<'_> {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(out, "Writer(at {})", self.bytes.len())
    }
}

impl Writer<'_> {
    /// Writes a number.
    #[inline]
    pub fn number(&mut self, mut number: u64) {
        while number >= 0x80 {
            self.bytes.push(number as u8 | 0x80);
            number >>= 7;
        }
        self.bytes.push(number as u8);
    }

    /// Writes bytes as they are: whoever reads them has to know how many.
    pub fn raw(&mut self, bytes: &[u8]) {
        self.bytes.extend_from_slice(bytes);
    }

    /// Writes how many there are, and all of them.
    pub fn all<'b, T: Coded + 'b>(&mut self, all: impl ExactSizeIterator<Item = &'b T>) {
        self.number(all.len() as u64);
        all.for_each(|one| one.encode(self));
    }

    /// Writes the signatures of a chain under what was written at a place.
    pub(crate) fn signatures(&mut self, statement: Range<usize>, signers: &[Process]) {
        let Some(notary) = &mut self.notary else { return };
        let statement = self.bytes[statement].to_vec();
        for count in 1..=signers.len() {
            notary.sign(&statement, &signers[..count], self.bytes);
        }
    }
}

/// The input of a decoding.
pub struct Reader<'a> {
    pub(crate) bytes: &'a [u8],
    pub(crate) n: u16,
    pub(crate) notary: Option<&'a mut dyn Notary>,
    /// Reads what has no type here.
    pub(crate) decoder: Option<&'a dyn Decoder>,
}

impl Debug for Reader<'_> {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(out, "Reader({} bytes left)", self.bytes.len())
    }
}

impl<'a> Reader<'a> {
    /// Reads a number.
    ///
    /// # Errors
    /// If there is none, or it is written longer than it has to be.
    #[inline]
    pub fn number(&mut self) -> Result<u64, Garbled> {
        let mut number = 0;
        for at in 0..10 {
            let [byte, rest @ ..] = self.bytes else { return Err(Garbled) };
            self.bytes = rest;
            let part = u64::from(byte & 0x7f);
            if part << (7 * at) >> (7 * at) != part || (*byte == 0 && at > 0) {
                return Err(Garbled);
            }
            number |= part << (7 * at);
            if byte & 0x80 == 0 {
                return Ok(number);
            }
        }
        Err(Garbled)
    }

    /// Reads bytes as they are.
    ///
    /// # Errors
    /// If there are not so many.
    pub fn raw(&mut self, count: usize) -> Result<&'a [u8], Garbled> {
        let (taken, rest) = self.bytes.split_at_checked(count).ok_or(Garbled)?;
        self.bytes = rest;
        Ok(taken)
    }

    /// Reads how many follow: never more than there are bytes, each taking at least one.
    ///
    /// # Errors
    /// If there cannot be so many.
    pub fn length(&mut self) -> Result<usize, Garbled> {
        let length = usize::try_from(self.number()?).map_err(|_| Garbled)?;
        if length > self.bytes.len() { Err(Garbled) } else { Ok(length) }
    }

    /// Reads how many there are, and all of them.
    ///
    /// # Errors
    /// If one of them is garbled.
    pub fn all<T: Coded>(&mut self) -> Result<Vec<T>, Garbled> {
        let length = self.length()?;
        (0..length).map(|_| T::decode(self)).collect()
    }

    /// The number of processes.
    pub fn n(&self) -> u16 {
        self.n
    }

    /// Reads things of which each is greater than the one before.
    ///
    /// # Errors
    /// If one of them is garbled, or not greater.
    pub fn ascending<T: Coded, K: Ord>(
        &mut self,
        key: impl Fn(&T) -> K,
    ) -> Result<Vec<T>, Garbled> {
        let all: Vec<T> = self.all()?;
        let ascend = all.iter().zip(all.iter().skip(1)).all(|(one, next)| key(one) < key(next));
        if ascend { Ok(all) } else { Err(Garbled) }
    }

    /// Reads something in which there may be data that only another decoder knows.
    pub(crate) fn with<T: Coded>(&mut self, decoder: Option<&dyn Decoder>) -> Result<T, Garbled> {
        let notary: Option<&mut dyn Notary> = match &mut self.notary {
            Some(notary) => Some(&mut **notary),
            None => None,
        };
        let mut within = Reader { bytes: self.bytes, n: self.n, notary, decoder };
        let read = T::decode(&mut within);
        let left = within.bytes.len();
        self.bytes = &self.bytes[self.bytes.len() - left..];
        read
    }

    /// Reads something whose type only the decoder knows.
    pub(crate) fn untyped<T: 'static>(&mut self) -> Result<T, Garbled> {
        let mut place: Option<T> = None;
        self.decoder.ok_or(Garbled)?.decode(self, &mut place)?;
        place.ok_or(Garbled)
    }

    /// True if nothing is left.
    pub fn is_empty(&self) -> bool {
        self.bytes.is_empty()
    }

    /// Checks the signatures of a chain under a statement.
    pub(crate) fn signatures(
        &mut self,
        statement: &[u8],
        signers: &[Process],
    ) -> Result<(), Garbled> {
        let Some(notary) = &mut self.notary else { return Ok(()) };
        for count in 1..=signers.len() {
            let verified = notary.verify(statement, &signers[..count], self.bytes);
            self.bytes = verified.and_then(|taken| self.bytes.get(taken..)).ok_or(Garbled)?;
        }
        Ok(())
    }
}

/// The value whose encoding is all zeros, if there is one: the first variant, with empty fields.
pub(crate) fn zero<T: Coded>() -> Option<T> {
    T::decode(&mut Reader { bytes: &[0; 1024], n: 1, notary: None, decoder: None }).ok()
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
                fn decode(from: &mut Reader<'_>) -> Result<Self, Garbled> {
                    from.number()?.try_into().map_err(|_| Garbled)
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

    fn decode(from: &mut Reader<'_>) -> Result<Self, Garbled> {
        from.number()?.try_into().map_err(|_| Garbled)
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

                fn decode(from: &mut Reader<'_>) -> Result<Self, Garbled> {
                    let number = from.number()?;
                    ((number >> 1) as i64 ^ -((number & 1) as i64)).try_into().map_err(|_| Garbled)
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

    fn decode(from: &mut Reader<'_>) -> Result<Self, Garbled> {
        Self::from_u32(u32::decode(from)?).ok_or(Garbled)
    }
}

impl Coded for String {
    fn encode(&self, to: &mut Writer<'_>) {
        self.len().encode(to);
        to.raw(self.as_bytes());
    }

    fn decode(from: &mut Reader<'_>) -> Result<Self, Garbled> {
        let length = from.length()?;
        str::from_utf8(from.raw(length)?).map(Into::into).map_err(|_| Garbled)
    }
}

impl Coded for bool {
    fn encode(&self, to: &mut Writer<'_>) {
        to.number((*self).into());
    }

    fn decode(from: &mut Reader<'_>) -> Result<Self, Garbled> {
        match from.number()? {
            0 => Ok(false),
            1 => Ok(true),
            _ => Err(Garbled),
        }
    }
}

impl Coded for () {
    fn encode(&self, to: &mut Writer<'_>) {
        to.number(0);
    }

    fn decode(from: &mut Reader<'_>) -> Result<Self, Garbled> {
        if from.number()? == 0 { Ok(()) } else { Err(Garbled) }
    }
}

impl Coded for Infallible {
    fn encode(&self, _: &mut Writer<'_>) {
        match *self {}
    }

    fn decode(_: &mut Reader<'_>) -> Result<Self, Garbled> {
        Err(Garbled)
    }
}

impl<T> Coded for PhantomData<T> {
    fn encode(&self, _: &mut Writer<'_>) {}

    fn decode(_: &mut Reader<'_>) -> Result<Self, Garbled> {
        Ok(Self)
    }
}

impl Coded for Value {
    fn encode(&self, to: &mut Writer<'_>) {
        self.0.encode(to);
    }

    fn decode(from: &mut Reader<'_>) -> Result<Self, Garbled> {
        u16::decode(from).map(Self)
    }
}

impl Coded for Process {
    fn encode(&self, to: &mut Writer<'_>) {
        self.0.encode(to);
    }

    fn decode(from: &mut Reader<'_>) -> Result<Self, Garbled> {
        u16::decode(from).ok().filter(|at| *at < from.n).map(Self).ok_or(Garbled)
    }
}

impl Coded for ProcessSet {
    fn encode(&self, to: &mut Writer<'_>) {
        to.number(self.iter().count() as u64);
        self.iter().for_each(|member| member.encode(to));
    }

    fn decode(from: &mut Reader<'_>) -> Result<Self, Garbled> {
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

    fn decode(from: &mut Reader<'_>) -> Result<Self, Garbled> {
        if bool::decode(from)? { T::decode(from).map(Some) } else { Ok(None) }
    }
}

impl<T: Coded> Coded for Vec<T> {
    fn encode(&self, to: &mut Writer<'_>) {
        to.all(self.iter());
    }

    fn decode(from: &mut Reader<'_>) -> Result<Self, Garbled> {
        from.all()
    }
}

impl<T: Coded> Coded for VecDeque<T> {
    fn encode(&self, to: &mut Writer<'_>) {
        to.all(self.iter());
    }

    fn decode(from: &mut Reader<'_>) -> Result<Self, Garbled> {
        from.all().map(Into::into)
    }
}

impl<T: Coded, const N: usize> Coded for [T; N] {
    fn encode(&self, to: &mut Writer<'_>) {
        self.iter().for_each(|one| one.encode(to));
    }

    fn decode(from: &mut Reader<'_>) -> Result<Self, Garbled> {
        let all: Result<Vec<T>, _> = (0..N).map(|_| T::decode(from)).collect();
        all?.try_into().map_err(|_| Garbled)
    }
}

impl<T: Coded> Coded for Box<T> {
    fn encode(&self, to: &mut Writer<'_>) {
        self.as_ref().encode(to);
    }

    fn decode(from: &mut Reader<'_>) -> Result<Self, Garbled> {
        T::decode(from).map(Self::new)
    }
}

impl<T: Coded> Coded for Arc<[T]> {
    fn encode(&self, to: &mut Writer<'_>) {
        to.all(self.iter());
    }

    fn decode(from: &mut Reader<'_>) -> Result<Self, Garbled> {
        from.all().map(Into::into)
    }
}

impl<T: Coded> Coded for Arc<T> {
    fn encode(&self, to: &mut Writer<'_>) {
        self.as_ref().encode(to);
    }

    fn decode(from: &mut Reader<'_>) -> Result<Self, Garbled> {
        T::decode(from).map(Self::new)
    }
}

impl<T: Coded + Ord> Coded for BTreeSet<T> {
    fn encode(&self, to: &mut Writer<'_>) {
        to.all(self.iter());
    }

    fn decode(from: &mut Reader<'_>) -> Result<Self, Garbled> {
        let all: Vec<T> = from.all()?;
        if !all.is_sorted_by(|one, next| one < next) {
            return Err(Garbled);
        }
        // One by one: what is collected is sorted first, with a sort compiled for each type.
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

    fn decode(from: &mut Reader<'_>) -> Result<Self, Garbled> {
        let all: Vec<(K, T)> = from.all()?;
        if !all.is_sorted_by(|one, next| one.0 < next.0) {
            return Err(Garbled);
        }
        let mut map = Self::new();
        map.extend(all);
        Ok(map)
    }
}
