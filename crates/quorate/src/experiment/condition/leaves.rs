//! Compares an operand with an attribute without their brackets and capitals.
//!
//! The *leaves* of some data are its words and numbers, in their order. If those are alike, the
//! author of a condition may well have meant that data.

use quorate_kernel::Term;

use super::literal::{Literal, Syntax};

enum Leaf<'a> {
    /// The name of a class or of a field, which an operand may leave out.
    Name(&'a str),
    Data(&'a Term),
}

impl Leaf<'_> {
    fn is_called(&self, word: &str) -> bool {
        let name = match self {
            Self::Name(name) => name,
            Self::Data(Term::Text(text)) => &text[..],
            Self::Data(Term::Node(member)) => member.name,
            Self::Data(Term::None) => "None",
            Self::Data(_) => return false,
        };
        name.to_lowercase() == word.to_lowercase()
    }
}

fn of_content<'a>(content: &'a Term, leaves: &mut Vec<Leaf<'a>>) {
    match content {
        Term::Tuple(terms) | Term::List(terms) | Term::Set(terms) => {
            terms.iter().for_each(|term| of_content(term, leaves));
        }
        Term::Map(entries) => {
            for (key, value) in entries {
                of_content(key, leaves);
                of_content(value, leaves);
            }
        }
        Term::Node(object) if object.members.is_empty() => {
            leaves.push(Leaf::Name(object.name));
            for (name, field) in &object.fields {
                leaves.push(Leaf::Name(name));
                of_content(field, leaves);
            }
        }
        _ => leaves.push(Leaf::Data(content)),
    }
}

/// Lists each word of a literal, with its own literal unless it is the name of a class.
fn of_literal<'a>(literal: &'a Literal, leaves: &mut Vec<(&'a str, Option<&'a Literal>)>) {
    match &literal.syntax {
        Syntax::Bare => leaves.push((literal.source, Some(literal))),
        Syntax::Quoted(text) => leaves.push((text, Some(literal))),
        Syntax::Tuple(items) | Syntax::List(items) | Syntax::Set(items) => {
            items.iter().for_each(|item| of_literal(item, leaves));
        }
        Syntax::Map(entries) => {
            for (key, value) in entries {
                of_literal(key, leaves);
                of_literal(value, leaves);
            }
        }
        Syntax::Call(name, fields) => {
            leaves.extend((!matches!(*name, "set" | "frozenset")).then_some((*name, None)));
            fields.iter().for_each(|(_, field)| of_literal(field, leaves));
        }
    }
}

/// Returns the words and numbers of a literal that have no quotes, and its classes that begin in
/// lower case.
pub(super) fn unquoted(literal: &Literal) -> impl Iterator<Item = &str> {
    let mut leaves = Vec::new();
    of_literal(literal, &mut leaves);

    let is_unquoted = |(word, leaf): &(&str, Option<&Literal>)| match leaf {
        Some(leaf) => matches!(leaf.syntax, Syntax::Bare),
        None => word.starts_with(char::is_lowercase),
    };
    leaves.into_iter().filter(is_unquoted).map(|(word, _)| word)
}

/// Returns true if a literal is a single word, with which the leaves of `content` begin.
pub(super) fn begins_with(
    content: &Term,
    literal: &Literal,
    is_equal: impl Fn(&Literal, &Term) -> bool,
) -> bool {
    let word = match &literal.syntax {
        Syntax::Bare => literal.source.rsplit('.').next().unwrap_or(literal.source),
        Syntax::Quoted(text) => text,
        _ => return false,
    };

    let mut leaves = Vec::new();
    of_content(content, &mut leaves);
    // A value and a process are words too, and a number is none.
    let is_word = literal.source.starts_with(char::is_alphabetic);
    let is_called = |leaf: &Leaf<'_>| match leaf {
        Leaf::Data(term @ (Term::Value(_) | Term::Process(_))) => {
            is_word && is_equal(literal, term)
        }
        _ => leaf.is_called(word) || leaf.is_called(literal.source),
    };
    word != "None" && leaves.first().is_some_and(is_called)
}

/// Returns true if the leaves are the same, except for their capitals or as `is_equal` says.
pub(super) fn are_alike(
    literal: &Literal,
    content: &Term,
    is_equal: impl Fn(&Literal, &Term) -> bool,
) -> bool {
    let (mut given, mut held) = (Vec::new(), Vec::new());
    of_literal(literal, &mut given);
    of_content(content, &mut held);

    let mut given = given.into_iter().peekable();
    for leaf in held {
        let is_alike = |&(word, literal): &(&str, Option<&Literal>)| match (literal, &leaf) {
            (Some(literal), Leaf::Data(term)) if is_equal(literal, term) => true,
            _ => leaf.is_called(word),
        };
        if given.next_if(is_alike).is_none() && matches!(leaf, Leaf::Data(_)) {
            return false;
        }
    }
    given.next().is_none()
}
