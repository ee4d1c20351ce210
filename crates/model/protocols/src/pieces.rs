//! The mutants of a protocol.

use alloc::format;
use alloc::string::{String, ToString};
use alloc::vec;
use alloc::vec::Vec;

use quorate_kernel::{Description, Flaw, Mutant};

/// Something that is wrong with a protocol.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Piece {
    /// Its name on the command line.
    pub id: String,
    /// The ids of the rules that it breaks.
    pub breaks: Vec<&'static str>,
    /// The mistake, in one sentence.
    pub text: String,
    /// The publication; empty if there is none.
    pub source: &'static str,
    /// The flaw that an engine hands in to run it.
    pub flaw: Flaw,
}

/// Everything that can be wrong with a protocol: its own mutants, then each rule left out; for a
/// form of another only what is wrong there alone.
pub(crate) fn pieces(description: &Description) -> Vec<Piece> {
    let rules = if description.form_of.is_some() { &[] } else { &description.rules[..] };
    let mut all: Vec<Piece> = Vec::new();
    // Two parts of one protocol may name their mutants or number their rules alike.
    let mut add = |id: String, piece: Piece| {
        let alike = (2..).map(|count| format!("{id}-{count}"));
        let mut names = core::iter::once(id.clone()).chain(alike);
        let free = names.find(|name| all.iter().all(|piece| piece.id != *name));
        all.push(Piece { id: free.unwrap_or_default(), ..piece });
    };
    for Mutant { id, breaks, text, source, flaw } in description.mutants.iter().copied() {
        let (breaks, text) = (breaks.to_vec(), text.to_string());
        add(id.to_string(), Piece { id: String::new(), breaks, text, source, flaw });
    }
    for (rule, place) in rules.iter().zip(0..) {
        let text = format!("leaves rule {} out: {}", rule.id, rule.text);
        let (breaks, flaw) = (vec![rule.id], Flaw::Without(place));
        let piece = Piece { id: String::new(), breaks, text, source: "", flaw };
        add(format!("without-{}", slug(rule.id)), piece);
    }
    all
}

/// The id of a rule as a word for the command line.
fn slug(id: &str) -> String {
    let mut word = String::new();
    for c in id.chars() {
        if c.is_ascii_alphanumeric() {
            word.push(c.to_ascii_lowercase());
        } else if !word.is_empty() && !word.ends_with('-') {
            word.push('-');
        }
    }
    word.trim_end_matches('-').to_string()
}
