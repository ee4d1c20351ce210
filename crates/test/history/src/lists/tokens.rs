//! Values as lists of tokens.

use std::collections::HashMap;
use std::ops::Range;

use rustc_hash::FxBuildHasher;

use crate::history::{Operation, REFUSED_CAS};
use crate::object::{Initial, Object};
use crate::search::Span;
use crate::value::Value;

pub(super) type Map<K, V> = HashMap<K, V, FxBuildHasher>;

/// A slice of the tokens of a subject.
pub(crate) type Slice = Range<u32>;

/// What an operation does to the list.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) enum Act {
    Read(Slice),
    Set(Slice),
    Cas(Slice, Slice),
    /// A compare-and-set that found another list than this.
    Differs(Slice),
    Push(Slice),
}

/// The operations on one key, in tokens.
#[derive(Default)]
pub(crate) struct Subject<'h> {
    pub(super) object: Option<Object>,
    pub(super) operations: Vec<(usize, &'h Operation)>,
    pub(crate) acts: Vec<Act>,
    pub(crate) spans: Vec<Span>,
    /// The place of each in the history.
    pub(crate) origin: Vec<usize>,
    pub(crate) tokens: Vec<u32>,
    /// The list that is there at first, if it is known.
    pub(crate) start: Option<Slice>,
    /// True if tokens are letters, which do not tell who wrote them.
    pub(crate) letters: bool,
    pub(super) pushed: Map<u32, u32>,
    pub(super) set: Map<u32, u32>,
    pub(super) set_to_nothing: u32,
    /// The token of each value.
    pub(super) numbers: Map<Value, u32>,
}

/// Gives tokens to values.
struct Tokens {
    object: Object,
    numbers: Map<Value, u32>,
    /// True if strings are lists.
    grows: bool,
    letters: bool,
    pieces: Map<String, u32>,
    /// The lengths that pieces have, in bytes, each once.
    lengths: Vec<usize>,
}

impl Tokens {
    fn number(&mut self, form: &Value) -> u32 {
        if let Some(number) = self.numbers.get(form) {
            return *number;
        }
        let number = self.numbers.len() as u32;
        self.numbers.insert(form.clone(), number);
        number
    }

    /// Prepares for strings that grow: they are made of the pieces that were written.
    fn pieces(&mut self, operations: &[&Operation]) {
        self.grows = operations.iter().any(|one| one.call.name == "append");
        if self.object != Object::Kv || !self.grows {
            return;
        }
        let mut pieces: Vec<&str> = Vec::new();
        for Operation { call, .. } in operations {
            let appended = (call.name == "append").then_some(&call.input);
            pieces.extend(call.written().or(appended).map(string));
        }
        pieces.sort_unstable();
        pieces.dedup();
        pieces.retain(|piece| !piece.is_empty());
        self.letters = pieces.windows(2).any(|two| two[1].starts_with(two[0]));
        self.lengths = pieces.iter().map(|piece| piece.len()).collect();
        self.lengths.sort_unstable();
        self.lengths.dedup();
        for piece in pieces {
            let number = self.number(&Value::Text(piece.into()));
            self.pieces.insert(piece.into(), number);
        }
    }

    fn list(&mut self, form: &Value, whole: bool, out: &mut Vec<u32>) {
        match (self.object, form) {
            (Object::Log, Value::Nil) if whole => {}
            (Object::Log, Value::List(parts)) if whole => {
                out.extend(parts.iter().map(|part| self.number(part)));
            }
            (Object::Kv, _) if self.grows => self.split(string(form), out),
            (Object::Kv, Value::Nil) => out.push(self.number(&Value::Text(String::new()))),
            _ => out.push(self.number(form)),
        }
    }

    fn split(&mut self, mut text: &str, out: &mut Vec<u32>) {
        while !text.is_empty() {
            if !self.letters {
                let piece = |at: &usize| Some((*at, *self.pieces.get(text.get(..*at)?)?));
                if let Some((at, number)) = self.lengths.iter().find_map(piece) {
                    out.push(number);
                    text = &text[at..];
                    continue;
                }
            }
            // A letter, or one that nobody wrote. It is no piece: those are strings.
            let letter = text.chars().next().map_or(0, char::len_utf8);
            out.push(self.number(&Value::Word(text[..letter].into())));
            text = &text[letter..];
        }
    }
}

fn string(form: &Value) -> &str {
    if let Value::Text(text) = form { text } else { "" }
}

impl<'h> Subject<'h> {
    /// The operations on one key, and the value that is there at first.
    pub(crate) fn new(
        object: Object,
        operations: &[(usize, &'h Operation)],
        initial: &Initial,
    ) -> Self {
        let plain: Vec<&Operation> = operations.iter().map(|(_, one)| *one).collect();
        let mut tokens = Tokens {
            object,
            numbers: Map::default(),
            grows: false,
            letters: false,
            pieces: Map::default(),
            lengths: Vec::new(),
        };
        tokens.pieces(&plain);
        let mut subject = Self { letters: tokens.letters, ..Self::default() };
        let (free, held) = (Value::Word("free".into()), Value::Word("held".into()));
        subject.start = match initial {
            Initial::Unknown => None,
            _ if object == Object::Lock => {
                let is_held = initial.known().and_then(Value::as_name) == Some("held");
                Some(subject.part(&mut tokens, if is_held { &held } else { &free }, true))
            }
            Initial::Value(value) => Some(subject.part(&mut tokens, value, true)),
            Initial::Usual => Some(subject.part(&mut tokens, &Value::Nil, true)),
        };
        for (place, operation) in operations {
            let span = operation.span();
            let mut part = |value, whole| subject.part(&mut tokens, value, whole);
            let call = &operation.call;
            let act = match (&*call.name, call.swapped(), &call.output) {
                // What is not known to have been answered tells nothing.
                ("read", _, Some(value)) if span.returned.is_some() => Act::Read(part(value, true)),
                ("write", ..) => Act::Set(part(&call.input, true)),
                (_, Some((old, new)), _) => Act::Cas(part(old, true), part(new, true)),
                (REFUSED_CAS, ..) => match call.input.as_list() {
                    Some([old, _]) => Act::Differs(part(old, true)),
                    _ => continue,
                },
                ("append", ..) => Act::Push(part(&call.input, false)),
                ("acquire", ..) => Act::Cas(part(&free, true), part(&held, true)),
                ("release", ..) => Act::Cas(part(&held, true), part(&free, true)),
                _ => continue,
            };
            subject.enter(&act);
            subject.acts.push(act);
            subject.spans.push(span);
            subject.origin.push(*place);
        }
        subject.numbers = tokens.numbers;
        (subject.object, subject.operations) = (Some(object), operations.to_vec());
        subject
    }

    fn part(&mut self, tokens: &mut Tokens, form: &Value, whole: bool) -> Slice {
        let start = self.tokens.len() as u32;
        tokens.list(form, whole, &mut self.tokens);
        start..self.tokens.len() as u32
    }

    pub(crate) fn tokens(&self, part: &Slice) -> &[u32] {
        &self.tokens[part.start as usize..part.end as usize]
    }

    /// The list that is there at first, if it is known.
    pub(crate) fn start(&self) -> Option<&[u32]> {
        self.start.as_ref().map(|part| self.tokens(part))
    }

    pub(super) fn enter(&mut self, act: &Act) {
        match act {
            Act::Push(part) => {
                for token in self.tokens(part).to_vec() {
                    *self.pushed.entry(token).or_default() += 1;
                }
            }
            Act::Set(part) | Act::Cas(_, part) => match self.tokens(part) {
                [] => self.set_to_nothing += 1,
                &[token] => *self.set.entry(token).or_default() += 1,
                _ => {}
            },
            Act::Read(_) | Act::Differs(_) => {}
        }
    }
}
