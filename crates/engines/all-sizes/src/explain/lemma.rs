//! `Lemma`: one sentence of a proof.

/// One statement of a proof, with the reason for its hardest case.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Lemma {
    /// What is true, in one or two sentences.
    pub statement: String,
    /// The case that `steps` refutes, as a sentence. It is empty if there are none.
    pub supposition: String,
    /// Inequalities that add up to a contradiction, each after a few words on where it comes from.
    pub steps: Vec<(String, String)>,
}

impl Lemma {
    pub(super) fn plain(statement: String) -> Self {
        Self { statement, ..Self::default() }
    }
}

/// Returns a text with the names of two values exchanged.
pub(super) fn exchanged(text: &str, [one, other]: [&str; 2]) -> String {
    let is_separator = |it: char| it.is_whitespace() || "(){}[],.:".contains(it);
    let mut before = "";
    let words = text.split_inclusive(is_separator).map(|piece| {
        let word = piece.trim_end_matches(is_separator);
        let is_number =
            matches!(std::mem::replace(&mut before, word), "+" | ">" | ">=" | "<" | "<=");
        match () {
            () if word == one && !is_number => piece.replacen(one, other, 1),
            () if word == other && !is_number => piece.replacen(other, one, 1),
            () => piece.into(),
        }
    });
    words.collect()
}

/// Remembers lemmas, to tell which differ from an earlier one only in their values.
pub(super) struct Mirror<'a, K> {
    pub(super) values: &'a [String],
    pub(super) seen: std::collections::BTreeSet<K>,
}

impl<K: Ord> Mirror<'_, K> {
    /// Returns true if the lemma is new. `key` describes it with two values exchanged.
    pub(super) fn is_new(&mut self, key: impl Fn([&str; 2]) -> K) -> bool {
        let mut pairs = self
            .values
            .iter()
            .flat_map(|one| self.values.iter().map(move |other| [one.as_str(), other]));
        let is_new = !pairs.any(|pair| self.seen.contains(&key(pair)));
        self.seen.insert(key(["", ""]));
        is_new
    }
}

/// Joins the parts of a sentence.
pub(super) fn joined(parts: impl IntoIterator<Item = String>, separator: &str) -> String {
    parts.into_iter().collect::<Vec<_>>().join(separator)
}
