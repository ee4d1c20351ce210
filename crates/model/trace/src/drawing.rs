//! What a picture needs beyond the texts of a trace.
// The comment of a variant explains its fields.
#![allow(missing_docs)]

use alloc::string::String;
use alloc::vec::Vec;

use quorate_kernel::Term;
use serde::Serialize;

/// The name of the [`Figure::Text`] that has the lines of code of a step. Only the list of a
/// counterexample's steps shows it.
pub const CODE: &str = quorate_kernel::Figure::CODE;

/// How an event is drawn. It is no part of a file, and never makes two events differ.
#[derive(Clone, Eq, Debug, Default)]
pub struct Drawing {
    /// The message, input or output.
    pub label: Label,
    /// The kind of the message, timer or output.
    pub kind: DataKind,
    /// The exact term of an output.
    pub output: Option<Term>,
    /// The figures of the process that have changed, by name.
    pub figures: Vec<(String, Figure)>,
}

impl PartialEq for Drawing {
    fn eq(&self, _: &Self) -> bool {
        true
    }
}

/// The [kind](Term::kind) of some data, which a message has in common with its retries.
pub type DataKind = Vec<Term>;

/// A text in which values are told apart from other words and numbers.
pub type Label = Vec<Span>;

/// A part of a label.
#[derive(Clone, PartialEq, Eq, Debug, Serialize)]
#[serde(untagged)]
pub enum Span {
    /// Words.
    Text(String),
    /// The index of a value in [`Header::values`](crate::Header::values).
    Value(u16),
}

/// One part of what a process knows.
#[derive(Clone, PartialEq, Eq, Debug, Serialize)]
#[serde(tag = "kind", rename_all = "kebab-case")]
pub enum Figure {
    /// Nothing any more.
    None,
    /// A field of the state.
    Field { label: Label },
    /// A few words.
    Text { label: Label },
    /// A role, which may be that of the leader.
    Role { role: String, leads: bool },
    /// Votes, of which so many are `needed`.
    Tally { caption: Label, votes: Vec<Label>, needed: usize },
    /// Entries, of which the first so many are `committed`.
    Log { entries: Vec<Label>, committed: usize },
    /// A result, and the trees of those that it was computed from.
    Tree { label: Label, children: Vec<Figure> },
    /// The timer with this `number`, of those that the process sets. It is `due` at a tick.
    Timer { number: u32, due: u64 },
}
