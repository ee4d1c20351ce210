//! Helps to write the lemmas of a proof, and to leave out those that mirror an earlier one.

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
