//! Encodes the values of a history as lists of tokens (interned values).

use std::collections::HashMap;
use std::ops::Range;

use rustc_hash::FxBuildHasher;

use crate::history::{Operation, REFUSED_CAS};
use crate::object_type::{InitialValue, ObjectType};
use crate::search::RealTimeInterval;
use crate::value::Value;

pub(super) type FastHashMap<K, V> = HashMap<K, V, FxBuildHasher>;

/// A list of interned values, given as a range of indices into `TokenListSubhistory::tokens`.
pub(crate) type TokenRange = Range<u32>;

/// The effect of an operation on an object whose state is a list of interned values (tokens).
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) enum TokenListOperation {
    Read(TokenRange),
    Set(TokenRange),
    Cas(TokenRange, TokenRange),
    /// A refused compare-and-set: the state differed from this list.
    Differs(TokenRange),
    Push(TokenRange),
}

/// The operations on one key, with their values encoded as lists of interned values (tokens).
#[derive(Default)]
pub(crate) struct TokenListSubhistory<'h> {
    pub(super) object: Option<ObjectType>,
    pub(super) operations: Vec<(usize, &'h Operation)>,
    pub(crate) actions: Vec<TokenListOperation>,
    pub(crate) intervals: Vec<RealTimeInterval>,
    /// The index of each operation in the history.
    pub(crate) history_indices: Vec<usize>,
    pub(crate) tokens: Vec<u32>,
    /// The object's initial value as a list of interned values, if it is known.
    pub(crate) start: Option<TokenRange>,
    /// Whether tokens are single characters, which do not identify the operation that wrote them.
    pub(crate) is_by_character: bool,
    pub(super) pushed: FastHashMap<u32, u32>,
    pub(super) set: FastHashMap<u32, u32>,
    pub(super) empty_sets: u32,
    /// The integer (token) to which each value is interned.
    pub(super) token_ids: FastHashMap<Value, u32>,
}

/// An interner that encodes a history's values as lists of integers (tokens), splitting lists and
/// appended strings into their elements.
struct ValueTokeniser {
    object: ObjectType,
    token_ids: FastHashMap<Value, u32>,
    /// Whether the history has appends, so that strings are treated as lists.
    has_appends: bool,
    is_by_character: bool,
    pieces: FastHashMap<String, u32>,
    /// The distinct lengths, in bytes, of the strings that the history writes or appends, used to
    /// split a read string into them.
    lengths: Vec<usize>,
}

impl ValueTokeniser {
    fn intern(&mut self, value: &Value) -> u32 {
        if let Some(number) = self.token_ids.get(value) {
            return *number;
        }
        let number = self.token_ids.len() as u32;
        self.token_ids.insert(value.clone(), number);
        number
    }

    /// Interns the written strings of a store with appends, so that reads can be split into them.
    fn collect_pieces(&mut self, operations: &[&Operation]) {
        self.has_appends = operations.iter().any(|one| one.call.name == "append");
        if self.object != ObjectType::Kv || !self.has_appends {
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
        self.is_by_character = pieces.windows(2).any(|two| two[1].starts_with(two[0]));
        self.lengths = pieces.iter().map(|piece| piece.len()).collect();
        self.lengths.sort_unstable();
        self.lengths.dedup();
        for piece in pieces {
            let number = self.intern(&Value::Text(piece.into()));
            self.pieces.insert(piece.into(), number);
        }
    }

    fn list(&mut self, value: &Value, whole: bool, out: &mut Vec<u32>) {
        match (self.object, value) {
            (ObjectType::Log, Value::Nil) if whole => {}
            (ObjectType::Log, Value::List(parts)) if whole => {
                out.extend(parts.iter().map(|part| self.intern(part)));
            }
            (ObjectType::Kv, _) if self.has_appends => self.split(string(value), out),
            (ObjectType::Kv, Value::Nil) => out.push(self.intern(&Value::Text(String::new()))),
            _ => out.push(self.intern(value)),
        }
    }

    fn split(&mut self, mut text: &str, out: &mut Vec<u32>) {
        while !text.is_empty() {
            if !self.is_by_character {
                let piece = |at: &usize| Some((*at, *self.pieces.get(text.get(..*at)?)?));
                if let Some((at, number)) = self.lengths.iter().find_map(piece) {
                    out.push(number);
                    text = &text[at..];
                    continue;
                }
            }
            // Fall back on a single character. It is interned as a `Symbol`, so it cannot collide
            // with a written piece, which is a `Text`.
            let width = text.chars().next().map_or(0, char::len_utf8);
            out.push(self.intern(&Value::Symbol(text[..width].into())));
            text = &text[width..];
        }
    }
}

fn string(value: &Value) -> &str {
    if let Value::Text(text) = value { text } else { "" }
}

impl<'h> TokenListSubhistory<'h> {
    /// Encodes the operations on one key and its initial value.
    pub(crate) fn new(
        object: ObjectType,
        operations: &[(usize, &'h Operation)],
        initial: &InitialValue,
    ) -> Self {
        let plain: Vec<&Operation> = operations.iter().map(|(_, one)| *one).collect();
        let mut tokens = ValueTokeniser {
            object,
            token_ids: FastHashMap::default(),
            has_appends: false,
            is_by_character: false,
            pieces: FastHashMap::default(),
            lengths: Vec::new(),
        };
        tokens.collect_pieces(&plain);
        let mut subhistory = Self { is_by_character: tokens.is_by_character, ..Self::default() };
        let (free, held) = (Value::Symbol("free".into()), Value::Symbol("held".into()));
        subhistory.start = match initial {
            InitialValue::Unknown => None,
            _ if object == ObjectType::Lock => {
                let is_held = initial.known().and_then(Value::as_name) == Some("held");
                Some(subhistory.tokenise(&mut tokens, if is_held { &held } else { &free }, true))
            }
            InitialValue::Value(value) => Some(subhistory.tokenise(&mut tokens, value, true)),
            InitialValue::Default => Some(subhistory.tokenise(&mut tokens, &Value::Nil, true)),
        };
        for (index, operation) in operations {
            let interval = operation.interval();
            let mut part = |value, whole| subhistory.tokenise(&mut tokens, value, whole);
            let call = &operation.call;
            let action = match (&*call.name, call.cas_operands(), &call.output) {
                // An indeterminate read constrains nothing and is dropped.
                ("read", _, Some(value)) if interval.returned.is_some() => {
                    TokenListOperation::Read(part(value, true))
                }
                ("write", ..) => TokenListOperation::Set(part(&call.input, true)),
                (_, Some((old, new)), _) => {
                    TokenListOperation::Cas(part(old, true), part(new, true))
                }
                (REFUSED_CAS, ..) => match call.input.as_list() {
                    Some([old, _]) => TokenListOperation::Differs(part(old, true)),
                    _ => continue,
                },
                ("append", ..) => TokenListOperation::Push(part(&call.input, false)),
                ("acquire", ..) => TokenListOperation::Cas(part(&free, true), part(&held, true)),
                ("release", ..) => TokenListOperation::Cas(part(&held, true), part(&free, true)),
                _ => continue,
            };
            subhistory.count_written_tokens(&action);
            subhistory.actions.push(action);
            subhistory.intervals.push(interval);
            subhistory.history_indices.push(*index);
        }
        subhistory.token_ids = tokens.token_ids;
        (subhistory.object, subhistory.operations) = (Some(object), operations.to_vec());
        subhistory
    }

    fn tokenise(&mut self, tokens: &mut ValueTokeniser, value: &Value, whole: bool) -> TokenRange {
        let start = self.tokens.len() as u32;
        tokens.list(value, whole, &mut self.tokens);
        start..self.tokens.len() as u32
    }

    pub(crate) fn tokens(&self, part: &TokenRange) -> &[u32] {
        &self.tokens[part.start as usize..part.end as usize]
    }

    /// Returns the object's initial value as a list of interned values, if it is known.
    pub(crate) fn start(&self) -> Option<&[u32]> {
        self.start.as_ref().map(|part| self.tokens(part))
    }

    pub(super) fn count_written_tokens(&mut self, action: &TokenListOperation) {
        match action {
            TokenListOperation::Push(part) => {
                for token in self.tokens(part).to_vec() {
                    *self.pushed.entry(token).or_default() += 1;
                }
            }
            TokenListOperation::Set(part) | TokenListOperation::Cas(_, part) => {
                match self.tokens(part) {
                    [] => self.empty_sets += 1,
                    &[token] => *self.set.entry(token).or_default() += 1,
                    _ => {}
                }
            }
            TokenListOperation::Read(_) | TokenListOperation::Differs(_) => {}
        }
    }
}
