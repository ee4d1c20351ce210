//! The values that occur in histories: the data model of EDN (Extensible Data Notation,
//! edn-format.org), which also covers JSON.

use std::borrow::Cow;
use std::fmt::{self, Display};

/// An EDN or JSON value. Equality ignores white space, the order of the entries of sets and maps
/// and, as in EDN, the difference between lists and vectors.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum Value {
    /// The EDN value `nil`, or JSON's `null`.
    Nil,
    /// An EDN or JSON Boolean value.
    Bool(bool),
    /// An EDN or JSON integer that fits in 64 bits.
    Int(i64),
    /// An EDN symbol, a character, or a number that is not a 64-bit integer, kept as its source
    /// text.
    Symbol(String),
    /// An EDN or JSON string value.
    Text(String),
    /// An EDN keyword such as `:read`, stored without its colon.
    Keyword(Cow<'static, str>),
    /// An EDN list or vector, or a JSON array.
    List(Vec<Value>),
    /// An EDN set, with its elements sorted.
    Set(Vec<Value>),
    /// An EDN map or a JSON object, with its entries sorted by key.
    Map(Vec<(Value, Value)>),
    /// A tagged element, such as `#inst "..."`: the tag and the element.
    Tagged(String, Box<Value>),
}

impl Value {
    /// Returns the number if the value is an integer.
    #[must_use]
    pub fn as_int(&self) -> Option<i64> {
        if let Self::Int(number) = self { Some(*number) } else { None }
    }

    /// Returns the elements if the value is a list or a vector.
    #[must_use]
    pub fn as_list(&self) -> Option<&[Self]> {
        if let Self::List(parts) = self { Some(parts) } else { None }
    }

    /// Returns the text of a keyword, a symbol or a string, so that EDN's `:read` and JSON's
    /// `"read"` are treated alike.
    #[must_use]
    pub fn as_name(&self) -> Option<&str> {
        match self {
            Self::Keyword(name) => Some(name),
            Self::Text(name) | Self::Symbol(name) => Some(name),
            _ => None,
        }
    }

    /// Returns about how many bytes of memory it takes.
    pub(crate) fn bytes(&self) -> usize {
        size_of::<Self>()
            + match self {
                Self::Symbol(text) | Self::Text(text) => text.len(),
                Self::List(parts) | Self::Set(parts) => parts.iter().map(Self::bytes).sum(),
                Self::Map(pairs) => {
                    pairs.iter().map(|(key, value)| key.bytes() + value.bytes()).sum()
                }
                Self::Tagged(_, element) => element.bytes(),
                _ => 0,
            }
    }

    /// Writes it as JSON. A keyword becomes a string, and a set a list.
    #[must_use]
    pub fn to_json(&self) -> String {
        let string = |it: &Self| {
            Self::Text(it.as_name().map_or_else(|| it.to_string(), String::from)).to_string()
        };
        match self {
            Self::Nil => "null".into(),
            Self::Bool(_) | Self::Int(_) => self.to_string(),
            Self::Symbol(number) if number.parse::<serde_json::Number>().is_ok() => number.clone(),
            Self::List(parts) | Self::Set(parts) => {
                format!("[{}]", Vec::from_iter(parts.iter().map(Self::to_json)).join(","))
            }
            Self::Map(pairs) => {
                let fields =
                    pairs.iter().map(|(key, value)| format!("{}:{}", string(key), value.to_json()));
                format!("{{{}}}", Vec::from_iter(fields).join(","))
            }
            _ => string(self),
        }
    }

    /// Returns the value for the key `name`, if this value is a map that has it.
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
            Self::Symbol(word) => out.write_str(word),
            Self::Text(text) => write!(out, "{}", serde_json::Value::from(&**text)),
            Self::Keyword(word) => write!(out, ":{word}"),
            Self::List(parts) => write_sequence(out, "[", parts, "]"),
            Self::Set(parts) => write_sequence(out, "#{", parts, "}"),
            Self::Map(pairs) => {
                out.write_str("{")?;
                for (at, (key, value)) in pairs.iter().enumerate() {
                    write!(out, "{}{key} {value}", if at > 0 { ", " } else { "" })?;
                }
                out.write_str("}")
            }
            Self::Tagged(tag, element) => write!(out, "#{tag} {element}"),
        }
    }
}

fn write_sequence(
    out: &mut fmt::Formatter<'_>,
    open: &str,
    parts: &[Value],
    close: &str,
) -> fmt::Result {
    out.write_str(open)?;
    for (at, part) in parts.iter().enumerate() {
        write!(out, "{}{part}", if at > 0 { " " } else { "" })?;
    }
    out.write_str(close)
}
