//! The one typed form of a protocol's data.
//!
//! Conditions compare terms, the fuzzer takes its features from them, and every text about a state
//! or a message is made from one. No such text is read again.

mod data_type;
mod standard_types;
mod text;

use alloc::borrow::Cow;
use alloc::sync::Arc;
use alloc::vec::Vec;

pub use quorate_derive::Reflect;

pub use self::data_type::{DataType, LazyType, NamedType, Variant};
pub use self::text::{Style, humanise, marked_text};
use crate::{Process, Value};

/// A state, a message or a part of one, as a tree that does not depend on its Rust or Python type.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Term {
    /// `None`. An option that is present is the term of its content.
    None,
    /// A truth value.
    Bool(bool),
    /// An integer of any width.
    Int(i128),
    /// The bits of an `f64` that is not NaN. Only Python protocols have floats.
    Float(u64),
    /// A string or a character.
    Text(Arc<str>),
    /// The id of a process.
    Process(Process),
    /// A value that can be proposed, or ⊥.
    Value(Value),
    /// A tuple.
    Tuple(Vec<Self>),
    /// An array, a vector or a queue.
    List(Vec<Self>),
    /// The members of a set.
    Set(Vec<Self>),
    /// The keys and values of a map.
    Map(Vec<(Self, Self)>),
    /// A struct, a variant of an enum, or an instance of a Python class.
    Node(Node),
    /// Words of a [`Notation`], which are written as they are.
    Words(Cow<'static, str>),
    /// The parts of a [`Notation`], which are written one after the other.
    Phrase(Vec<Self>),
}

/// A term with a name and fields.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct Node {
    /// The name of the struct, the variant or the class.
    pub name: &'static str,
    /// The fields in their order. The name of a positional field is empty.
    pub fields: Vec<(&'static str, Term)>,
    /// For a member of a Python `Enum`, all its members, written as `Role.LEADER`. The list is
    /// empty in Rust, where [`DataType`] has the variants.
    pub members: &'static [&'static str],
}

/// The two forms in which data becomes a [`Term`].
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Form {
    /// All of the data. Two values of one type are equal exactly if these terms are.
    Exact,
    /// What a table or a diagram shows of the data, in which each type has its [`Notation`].
    Shown,
}

/// Data that can become a [`Term`]. [`Data`](macro@crate::Data) derives this trait.
///
/// ```
/// # use quorate_kernel::{Data, Process, Style, Term};
/// #[derive(Clone, Data)]
/// struct Vote { term: u64, candidate: Option<Process>, is_early: bool }
///
/// let term = Term::shown(&Vote { term: 3, candidate: Some(Process(1)), is_early: false });
/// assert_eq!(term.text(Style::Short, &|value| value.to_string()), "Vote(term 3, candidate p1)");
/// ```
#[diagnostic::on_unimplemented(note = "add `#[derive(Data)]` to `{Self}`")]
pub trait Reflect {
    /// Returns the term of this data.
    fn to_term(&self, form: Form) -> Term;

    /// Returns the type of the [exact](Form::Exact) terms.
    fn data_type() -> DataType
    where
        Self: Sized;
}

/// The content of a field of a state, whose type can be asked for without being known.
pub trait Field: Reflect {
    /// Returns the [`Reflect::data_type`] of the content.
    fn field_type(&self) -> DataType;
}

impl<T: Reflect> Field for T {
    fn field_type(&self) -> DataType {
        T::data_type()
    }
}

/// How tables and diagrams write a type that has `#[data(notation)]`, in place of its name and
/// fields. Its `Debug` text is the same.
///
/// ```
/// # use quorate_kernel::{Data, Notation, Term};
/// #[derive(Clone, Data)]
/// #[data(notation)]
/// struct LogId { term: u64, index: u64 }
///
/// impl Notation for LogId {
///     fn notation(&self) -> Term {
///         Term::phrase("{} of term {}", &[&self.index, &self.term])
///     }
/// }
/// assert_eq!(format!("{:?}", LogId { term: 2, index: 7 }), "7 of term 2");
/// ```
pub trait Notation: Sized {
    /// Returns what is shown of this data. It may leave out any part.
    fn notation(&self) -> Term;

    /// Returns the data that a user means by `text` in a condition, if the notation can be read.
    fn read(text: &str) -> Option<Self> {
        let _ = text;
        None
    }
}

impl Term {
    /// Returns the term that has all of `data`.
    pub fn exact(data: &dyn Reflect) -> Self {
        data.to_term(Form::Exact)
    }

    /// Returns the term that tables and diagrams show of `data`.
    pub fn shown(data: &dyn Reflect) -> Self {
        data.to_term(Form::Shown)
    }

    /// Creates words that are written as they are.
    pub fn words(words: impl Into<Cow<'static, str>>) -> Self {
        Self::Words(words.into())
    }

    /// Creates a phrase from a template, in which each `{}` stands for the next of the `parts`.
    ///
    /// # Panics
    /// If the template has not one `{}` for each part.
    pub fn phrase(template: &'static str, parts: &[&dyn Reflect]) -> Self {
        assert_eq!(template.matches("{}").count(), parts.len(), "{template:?} needs other parts");
        let mut pieces = Vec::new();
        for (index, words) in template.split("{}").enumerate() {
            pieces.extend((!words.is_empty()).then(|| Self::words(words)));
            pieces.extend(parts.get(index).map(|part| Self::shown(*part)));
        }
        Self::Phrase(pieces)
    }

    /// Creates a struct or a variant from its name and the terms of its fields.
    pub fn node(name: &'static str, fields: Vec<(&'static str, Self)>) -> Self {
        Self::Node(Node { name, fields, members: &[] })
    }

    /// Creates a struct or a variant from its name and its fields. The derive calls it.
    pub fn of_fields(
        name: &'static str,
        fields: &[(&'static str, &dyn Reflect)],
        form: Form,
    ) -> Self {
        Self::node(name, fields.iter().map(|(name, field)| (*name, field.to_term(form))).collect())
    }

    /// Creates the exact term of `Some(content)`. It is the content itself, unless that would make
    /// `Some(None)` equal to `None`.
    pub fn some(content: Self) -> Self {
        match &content {
            Self::None | Self::Node(Node { name: "Some", .. }) => {
                Self::node("Some", [("", content)].into())
            }
            _ => content,
        }
    }

    /// Returns the terms directly within this one, in the order in which they are written.
    pub fn children(&self) -> Vec<&Self> {
        match self {
            Self::Tuple(all) | Self::List(all) | Self::Set(all) | Self::Phrase(all) => {
                all.iter().collect()
            }
            Self::Map(entries) => entries.iter().flat_map(|(key, value)| [key, value]).collect(),
            Self::Node(node) => node.fields.iter().map(|(_, content)| content).collect(),
            _ => Vec::new(),
        }
    }

    /// Returns true if `is_wanted` is true of this term or of any term within it.
    pub fn any(&self, is_wanted: &dyn Fn(&Self) -> bool) -> bool {
        is_wanted(self) || self.children().into_iter().any(|child| child.any(is_wanted))
    }

    /// Returns the kind of a message: the name of its variant, and of the variants that wrap it.
    /// If its first field is a word, a truth value, a process, `None` or ⊥, that counts too.
    pub fn kind(&self) -> Vec<Self> {
        let (mut kind, mut next) = (Vec::new(), Some(self));
        while let Some(term) = next {
            match term {
                Self::Int(_) | Self::Float(_) | Self::List(_) => break,
                Self::Value(value) if !value.is_bottom() => break,
                Self::Tuple(_) | Self::Set(_) | Self::Map(_) | Self::Phrase(_) => {}
                Self::Node(node) => kind.push(Self::words(node.name)),
                leaf => kind.push(leaf.clone()),
            }
            next = term.children().first().copied();
        }
        kind
    }
}

impl Reflect for Term {
    fn to_term(&self, _: Form) -> Term {
        self.clone()
    }

    fn data_type() -> DataType {
        DataType::Dynamic
    }
}
