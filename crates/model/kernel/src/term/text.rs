//! Writes terms as text for traces, diagrams and verdicts.

use alloc::format;
use alloc::string::{String, ToString};
use core::fmt::{self, Debug};

use super::{Node, Reflect, Term};
use crate::Value;

/// How much of a term is written, and in which syntax.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Style {
    /// As Rust writes it, and as a condition reads it: `Vote { term: 3, pre: false, last: None }`.
    Full,
    /// For a table, without the fields that are zero, false, `None` or empty: `Vote(term 3)`.
    /// Elsewhere `None` is written as `-`.
    Short,
    /// For a sentence or an arrow, with names as lower-case words: `accepted 1.0: 0`.
    Prose,
}

/// Writes a message, a record, a timer or a request as prose, using `name` to write values.
pub fn humanise(data: &dyn Reflect, name: &dyn Fn(Value) -> String) -> String {
    Term::shown(data).text(Style::Prose, name)
}

/// Writes data in the [full](Style::Full) style, with its values [marked](Value::marked) so that
/// they get their names when the text is shown.
pub fn marked_text(data: &dyn Reflect) -> String {
    Term::shown(data).text(Style::Full, &Value::marked)
}

impl Term {
    /// Writes the term, using `name` to write values other than ⊥.
    pub fn text(&self, style: Style, name: &dyn Fn(Value) -> String) -> String {
        let mut writer = Writer { out: String::new(), style, name };
        writer.term(self);
        writer.out
    }

    /// Returns true if the short style leaves out a field with this content.
    fn is_blank(&self) -> bool {
        match self {
            Self::None | Self::Bool(false) | Self::Int(0) => true,
            Self::List(all) | Self::Set(all) => all.is_empty(),
            Self::Map(entries) => entries.is_empty(),
            _ => false,
        }
    }
}

impl Debug for Term {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.write_str(&self.text(Style::Full, &|value| value.to_string()))
    }
}

struct Writer<'n> {
    out: String,
    style: Style,
    name: &'n dyn Fn(Value) -> String,
}

impl Writer<'_> {
    fn term(&mut self, term: &Term) {
        match term {
            Term::None => self.out += if self.style == Style::Full { "None" } else { "-" },
            Term::Bool(truth) => self.out += &truth.to_string(),
            Term::Int(number) => self.out += &number.to_string(),
            Term::Float(bits) => self.out += &format!("{:?}", f64::from_bits(*bits)),
            Term::Text(text) => self.out += &format!("{text:?}"),
            Term::Process(process) => self.out += &process.to_string(),
            Term::Value(Value::BOTTOM) => self.out += "⊥",
            Term::Value(value) => self.out += &(self.name)(*value),
            Term::Tuple(all) if all.len() == 1 => self.list(["(", "", ",)"], all, Self::term),
            Term::Tuple(all) => self.list(["(", ", ", ")"], all, Self::term),
            Term::List(all) => self.list(["[", ", ", "]"], all, Self::term),
            Term::Set(all) => self.list(["{", ", ", "}"], all, Self::term),
            Term::Map(entries) => self.list(["{", ", ", "}"], entries, |writer, (key, value)| {
                writer.list(["", ": ", ""], [key, value], Self::term);
            }),
            Term::Node(node) => self.node(node),
            Term::Words(words) => self.out += words,
            Term::Phrase(parts) => self.list(["", "", ""], parts, Self::term),
        }
    }

    fn list<T>(
        &mut self,
        [open, separator, close]: [&str; 3],
        items: impl IntoIterator<Item = T>,
        write: fn(&mut Self, T),
    ) {
        self.out += open;
        for (index, item) in items.into_iter().enumerate() {
            self.out += if index == 0 { "" } else { separator };
            write(self, item);
        }
        self.out += close;
    }

    fn node(&mut self, Node { name, fields, .. }: &Node) {
        let style = self.style;
        match style {
            Style::Prose => self.lower_case_words(name),
            Style::Full | Style::Short => self.out += name,
        }
        let is_written = |(name, content): &&(&str, Term)| {
            style == Style::Full || name.is_empty() || !content.is_blank()
        };
        let mut fields = fields.iter().filter(is_written).peekable();
        let brackets = match (fields.peek(), style) {
            (None, _) => return,
            (Some(_), Style::Prose) => [" ", ": ", ""],
            (Some((name, _)), Style::Full) if !name.is_empty() => [" { ", ", ", " }"],
            (Some(_), Style::Full | Style::Short) => ["(", ", ", ")"],
        };
        self.list(brackets, fields, |writer, (name, content)| writer.field(name, content));
    }

    fn field(&mut self, name: &str, content: &Term) {
        match (self.style, content) {
            _ if name.is_empty() => {}
            (Style::Full, _) => self.out += &format!("{name}: "),
            (_, Term::Bool(true)) => return self.out += &name.replace('_', " "),
            _ => self.out += &format!("{} ", name.replace('_', " ")),
        }
        self.term(content);
    }

    /// Writes `LookAgain` as `look again`, and `ACK` as `ack`.
    fn lower_case_words(&mut self, name: &str) {
        let mut follows_word = false;
        for letter in name.chars() {
            self.out += if follows_word && letter.is_uppercase() { " " } else { "" };
            self.out.extend(letter.to_lowercase());
            follows_word = letter.is_lowercase() || letter.is_numeric();
        }
    }
}
