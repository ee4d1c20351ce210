//! Values of histories: what EDN (Extensible Data Notation, edn-format.org) and JSON can say.

use std::borrow::Cow;
use std::fmt::{self, Display};

/// A value. Two values are equal if they are written the same but for white space, and for
/// lists and vectors, which EDN takes for equal.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum Value {
    /// `nil`.
    Nil,
    /// `true` or `false`.
    Bool(bool),
    /// An integer of 64 bits.
    Int(i64),
    /// Any other number, a character or a symbol, as it is written.
    Word(String),
    /// A string.
    Text(String),
    /// A keyword, without its colon.
    Keyword(Cow<'static, str>),
    /// A list or a vector.
    List(Vec<Value>),
    /// A set, in order.
    Set(Vec<Value>),
    /// A map, in order of its keys.
    Map(Vec<(Value, Value)>),
    /// A tag and its element.
    Tagged(String, Box<Value>),
}

impl Value {
    /// The number, if it is an integer.
    #[must_use]
    pub fn as_int(&self) -> Option<i64> {
        if let Self::Int(number) = self { Some(*number) } else { None }
    }

    /// The elements, if it is a list or a vector.
    #[must_use]
    pub fn as_list(&self) -> Option<&[Self]> {
        if let Self::List(parts) = self { Some(parts) } else { None }
    }

    /// The letters of a keyword, a symbol or a string: EDN says `:read` where JSON says `"read"`.
    #[must_use]
    pub fn as_name(&self) -> Option<&str> {
        match self {
            Self::Keyword(name) => Some(name),
            Self::Text(name) | Self::Word(name) => Some(name),
            _ => None,
        }
    }

    /// The value in a map whose key has this name.
    #[must_use]
    pub fn field(&self, name: &str) -> Option<&Self> {
        let Self::Map(pairs) = self else { return None };
        pairs.iter().find(|(key, _)| key.as_name() == Some(name)).map(|(_, value)| value)
    }
}

impl Display for Value {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Nil => out.write_str("nil"),
            Self::Bool(is) => write!(out, "{is}"),
            Self::Int(number) => write!(out, "{number}"),
            Self::Word(word) => out.write_str(word),
            Self::Text(text) => write!(out, "{text:?}"),
            Self::Keyword(word) => write!(out, ":{word}"),
            Self::List(parts) => row(out, "[", parts, "]"),
            Self::Set(parts) => row(out, "#{", parts, "}"),
            Self::Map(pairs) => {
                out.write_str("{")?;
                for (at, (key, value)) in pairs.iter().enumerate() {
                    write!(out, "{}{key} {value}", if at > 0 { ", " } else { "" })?;
                }
                out.write_str("}")
            }
            Self::Tagged(tag, form) => write!(out, "#{tag} {form}"),
        }
    }
}

fn row(out: &mut fmt::Formatter<'_>, open: &str, parts: &[Value], close: &str) -> fmt::Result {
    out.write_str(open)?;
    for (at, part) in parts.iter().enumerate() {
        write!(out, "{}{part}", if at > 0 { " " } else { "" })?;
    }
    out.write_str(close)
}
