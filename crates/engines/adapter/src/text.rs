//! The texts that an adapter writes, such as its messages and the names of its timers.

use std::fmt::{self, Display};
use std::hash::{Hash, Hasher};
use std::sync::Arc;

use quorate_kernel::{Data, Notation, Term};
use rustc_hash::FxHashMap;
use twox_hash::XxHash3_128;

/// A text of the adapter, which is hashed by its fingerprint.
#[derive(Clone, Data)]
#[data(notation, except(Hash))]
pub struct Text {
    fingerprint: u64,
    pub(crate) text: Arc<String>,
}

impl Hash for Text {
    fn hash<H: Hasher>(&self, hasher: &mut H) {
        self.fingerprint.hash(hasher);
    }
}

impl Display for Text {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.write_str(&self.text)
    }
}

impl Text {
    /// Returns the first word, without a number or a list that follows at once.
    pub(crate) fn kind(&self) -> &str {
        let mut previous = ' ';
        let ends_kind = |letter: char| {
            let begins_number = letter.is_ascii_digit() && !previous.is_alphabetic();
            previous = letter;
            begins_number || matches!(letter, ' ' | ',' | '[')
        };
        &self.text[..self.text.find(ends_kind).unwrap_or(self.text.len())]
    }
}

/// The first part of the phrase is the [kind](Term::kind) of a message.
impl Notation for Text {
    fn notation(&self) -> Term {
        let (kind, rest) = self.text.split_at(self.kind().len());
        Term::Phrase([kind, rest].map(|part| Term::words(part.to_owned())).into())
    }
}

/// Keeps each text once.
#[derive(Default)]
pub(crate) struct Texts(FxHashMap<u128, Text>);

impl Texts {
    pub(crate) fn intern(&mut self, text: &str) -> Result<Text, &'static str> {
        let fingerprint = XxHash3_128::oneshot(text.as_bytes());
        if let Some(known) = self.0.get(&fingerprint) {
            return Ok(known.clone());
        } else if text.is_empty() {
            return Err("a part of that line is missing");
        } else if text.bytes().any(|byte| byte < b' ') {
            return Err("escape its control characters");
        }
        let new = Text { fingerprint: fingerprint as u64, text: Arc::new(text.into()) };
        Ok(self.0.entry(fingerprint).or_insert(new).clone())
    }
}
