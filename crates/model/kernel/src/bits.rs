//! Bit-level access to states and messages for injecting bit flips, and field access for display.

use alloc::boxed::Box;
use alloc::collections::{BTreeMap, BTreeSet, VecDeque};
use alloc::string::String;
use alloc::sync::Arc;
use alloc::vec::Vec;
use core::marker::PhantomData;

use crate::coded::zero;
use crate::opaque::{Opaque, note_use_of_number};
use crate::{Ballot, Coded, Domain, Field, Process, ProcessSet, Renamed, Value};

/// A bit-level view of data in memory or in transit, for injecting single event upsets (bit flips).
///
/// A value takes the width of its domain, a set of values one bit per possible member, a `bool` one
/// bit, and an integer its own width. A flip may produce a value outside the domain, which a
/// protocol must treat as invalid.
pub trait Bits: Renamed {
    /// Returns the number of bits that can be flipped.
    fn bits(&self, domain: Domain) -> u32;

    /// Flips bit number `bit`, which is below [`Bits::bits`].
    fn flip(&mut self, bit: u32, domain: Domain);

    /// Returns the number of bits in a set of this type. The default is the sum over its members.
    fn set_bits(set: &BTreeSet<Self>, domain: Domain) -> u32
    where
        Self: Ord + Clone,
    {
        set.iter().map(|member| member.bits(domain)).sum()
    }

    /// Flips bit number `bit` in a set of this type.
    fn set_flip(set: &mut BTreeSet<Self>, bit: u32, domain: Domain)
    where
        Self: Ord + Clone,
    {
        let mut members: Vec<Self> = core::mem::take(set).into_iter().collect();
        flip_within(members.iter_mut(), bit, domain);
        set.extend(members);
    }
}

/// Gives access to the named fields of a process state, in the order in which the table of a run
/// shows them.
pub trait Fields {
    /// Calls `each` with the name and the content of every field.
    fn fields(&self, each: &mut dyn FnMut(&'static str, &dyn Field));

    /// Forgets the fields that no property reads, if the type can do without them.
    #[doc(hidden)]
    fn retain(&mut self, is_read: &dyn Fn(&str) -> bool) {
        let _ = is_read;
    }

    /// Returns the names of the fields that [`Fields::swap_field`] tells apart. Unless the trait is
    /// derived for a struct, the whole value is one field.
    #[doc(hidden)]
    fn field_names() -> &'static [&'static str]
    where
        Self: Sized,
    {
        &["state"]
    }

    /// Exchanges the field with this index among the [`Fields::field_names`] with that of `other`.
    #[doc(hidden)]
    fn swap_field(&mut self, other: &mut Self, index: usize)
    where
        Self: Sized,
    {
        let _ = index;
        core::mem::swap(self, other);
    }
}

impl Fields for () {
    fn fields(&self, _: &mut dyn FnMut(&'static str, &dyn Field)) {}

    fn field_names() -> &'static [&'static str] {
        &[]
    }
}

/// The proposer is a part of the number. In a proof, a ballot has none.
impl Fields for Ballot {
    fn fields(&self, each: &mut dyn FnMut(&'static str, &dyn Field)) {
        note_use_of_number();
        each("round", &self.round);
        each("proposer", &self.proposer);
    }
}

impl Bits for () {
    fn bits(&self, _: Domain) -> u32 {
        0
    }

    fn flip(&mut self, _: u32, _: Domain) {}
}

impl Bits for Value {
    #[inline]
    fn bits(&self, domain: Domain) -> u32 {
        domain.width()
    }

    fn flip(&mut self, bit: u32, _: Domain) {
        let plain = if self.is_bottom() { 0 } else { self.0 };
        self.0 = plain ^ (1 << bit);
    }

    fn set_bits(_: &BTreeSet<Self>, domain: Domain) -> u32 {
        u32::from(domain.size)
    }

    fn set_flip(set: &mut BTreeSet<Self>, bit: u32, _: Domain) {
        let member = Value(bit as u16);
        if !set.remove(&member) {
            set.insert(member);
        }
    }
}

impl Bits for bool {
    fn bits(&self, _: Domain) -> u32 {
        1
    }

    fn flip(&mut self, _: u32, _: Domain) {
        *self = !*self;
    }
}

macro_rules! numbers {
    ($($number:ty)*) => {
        $(
            impl Bits for $number {
                fn bits(&self, _: Domain) -> u32 {
                    <$number>::BITS
                }

                fn flip(&mut self, bit: u32, _: Domain) {
                    *self ^= 1 << bit;
                }
            }
        )*
    };
}

numbers!(u8 u16 u32 u64 usize i8 i16 i32 i64 isize);

impl<T> Bits for PhantomData<T> {
    fn bits(&self, _: Domain) -> u32 {
        0
    }

    fn flip(&mut self, _: u32, _: Domain) {}
}

/// Only the seven lowest bits can flip, so that the result is always a valid `char`.
impl Bits for char {
    fn bits(&self, _: Domain) -> u32 {
        7
    }

    fn flip(&mut self, bit: u32, _: Domain) {
        *self = Self::from_u32(u32::from(*self) ^ 1 << bit).unwrap_or(*self);
    }
}

impl Bits for String {
    fn bits(&self, domain: Domain) -> u32 {
        self.chars().map(|character| character.bits(domain)).sum()
    }

    fn flip(&mut self, bit: u32, domain: Domain) {
        let mut characters: Vec<char> = self.chars().collect();
        characters.flip(bit, domain);
        *self = characters.into_iter().collect();
    }
}

impl Bits for Process {
    fn bits(&self, _: Domain) -> u32 {
        u16::BITS
    }

    fn flip(&mut self, bit: u32, _: Domain) {
        self.0 ^= 1 << bit;
    }
}

/// A bitmap up to the largest member: a flip adds or removes one process.
impl Bits for ProcessSet {
    fn bits(&self, _: Domain) -> u32 {
        self.iter().last().map_or(1, |last| u32::from(last.0) + 1)
    }

    fn flip(&mut self, bit: u32, _: Domain) {
        let member = Process(bit as u16);
        if !self.remove(member) {
            self.insert(member);
        }
    }
}

/// Bit 0 is the presence flag. Flipping it on `None` yields the value whose encoding is all zeros.
impl<T: Bits + Coded> Bits for Option<T> {
    fn bits(&self, domain: Domain) -> u32 {
        1 + self.as_ref().map_or(0, |inner| inner.bits(domain))
    }

    fn flip(&mut self, bit: u32, domain: Domain) {
        match self {
            Some(inner) if bit > 0 => inner.flip(bit - 1, domain),
            Some(_) => *self = None,
            None => *self = zero(),
        }
    }
}

fn flip_within<'a, T: Bits + 'a>(parts: impl Iterator<Item = &'a mut T>, bit: u32, domain: Domain) {
    let mut rest = bit;
    for part in parts {
        let width = part.bits(domain);
        if rest < width {
            return part.flip(rest, domain);
        }
        rest -= width;
    }
}

macro_rules! sequences {
    ($($sequence:ty $(, $length:ident)?;)*) => {
        $(
            impl<T: Bits $(, const $length: usize)?> Bits for $sequence {
                fn bits(&self, domain: Domain) -> u32 {
                    self.iter().map(|part| part.bits(domain)).sum()
                }

                fn flip(&mut self, bit: u32, domain: Domain) {
                    flip_within(self.iter_mut(), bit, domain);
                }
            }
        )*
    };
}

sequences!(Vec<T>; VecDeque<T>; [T; N], N;);

impl<T: Bits> Bits for Box<T> {
    fn bits(&self, domain: Domain) -> u32 {
        self.as_ref().bits(domain)
    }

    fn flip(&mut self, bit: u32, domain: Domain) {
        self.as_mut().flip(bit, domain);
    }
}

impl<T: Bits + Clone> Bits for Arc<[T]> {
    fn bits(&self, domain: Domain) -> u32 {
        self.iter().map(|part| part.bits(domain)).sum()
    }

    fn flip(&mut self, bit: u32, domain: Domain) {
        let mut parts: Vec<T> = self.to_vec();
        flip_within(parts.iter_mut(), bit, domain);
        *self = parts.into();
    }
}

impl<T: Bits + Clone> Bits for Arc<T> {
    fn bits(&self, domain: Domain) -> u32 {
        self.as_ref().bits(domain)
    }

    fn flip(&mut self, bit: u32, domain: Domain) {
        Arc::make_mut(self).flip(bit, domain);
    }
}

impl<T: Bits + Ord + Clone> Bits for BTreeSet<T> {
    fn bits(&self, domain: Domain) -> u32 {
        T::set_bits(self, domain)
    }

    fn flip(&mut self, bit: u32, domain: Domain) {
        T::set_flip(self, bit, domain);
    }
}

impl<K: Ord + Renamed, T: Bits> Bits for BTreeMap<K, T> {
    fn bits(&self, domain: Domain) -> u32 {
        self.values().map(|part| part.bits(domain)).sum()
    }

    fn flip(&mut self, bit: u32, domain: Domain) {
        flip_within(self.values_mut(), bit, domain);
    }
}

impl<T: Bits> Bits for Opaque<T> {
    fn bits(&self, domain: Domain) -> u32 {
        note_use_of_number();
        self.0.bits(domain)
    }

    fn flip(&mut self, bit: u32, domain: Domain) {
        note_use_of_number();
        self.0.flip(bit, domain);
    }
}

/// No bit flips in a model with clocks, so the bits only count towards the cost of a message.
impl Bits for crate::Instant {
    fn bits(&self, _: Domain) -> u32 {
        i64::BITS
    }

    fn flip(&mut self, bit: u32, _: Domain) {
        self.ticks ^= 1 << (bit % i64::BITS);
    }
}
