//! The types of terms, by which the operand of a condition is read.

use super::Term;

/// A type within another. It is given by a function, since a type can contain itself.
pub type LazyType = fn() -> DataType;

/// The type of a [`Term`].
#[derive(Clone, Copy, Debug)]
pub enum DataType {
    /// The type is known only at run time, as that of a Python attribute is.
    Dynamic,
    /// `bool`.
    Bool,
    /// An integer of any width, or a [`Round`](crate::Round).
    Int,
    /// A `String` or a `char`.
    Text,
    /// A [`Process`](crate::Process).
    Process,
    /// A [`Value`](crate::Value).
    Value,
    /// An option of the given type.
    Option(LazyType),
    /// A tuple with elements of the given types.
    Tuple(&'static [LazyType]),
    /// An array, a vector or a queue of the given type.
    List(LazyType),
    /// A set of the given type.
    Set(LazyType),
    /// A map from the first type to the second.
    Map(LazyType, LazyType),
    /// A struct or an enum.
    Named(NamedType),
}

/// A struct or an enum.
#[derive(Clone, Copy, Debug)]
pub struct NamedType {
    /// The name of the type, without its module and its parameters.
    pub name: &'static str,
    /// Whether the type is an enum. A struct has one variant, which has the name of the type.
    pub is_enum: bool,
    /// The variants, in the order of their declaration.
    pub variants: &'static [Variant],
    /// Returns the exact term of what [`Notation::read`](super::Notation::read) makes of a text.
    pub read: Option<fn(&str) -> Option<Term>>,
}

/// A variant of an enum, or a struct as its only variant.
#[derive(Clone, Copy, Debug)]
pub struct Variant {
    /// The name of the variant or of the struct.
    pub name: &'static str,
    /// The names and types of the fields. The name of a positional field is empty.
    pub fields: &'static [(&'static str, LazyType)],
}
