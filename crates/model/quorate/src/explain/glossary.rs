//! The terms of the field, from `glossary.toml`.

use std::sync::LazyLock;

use serde::Deserialize;
use toml::Table;

/// One term of the glossary.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Term {
    /// The word to ask for, in lower case.
    #[serde(skip)]
    pub(crate) word: String,
    /// Other words for the same.
    #[serde(default)]
    pub(crate) aliases: Vec<String>,
    /// A few sentences, in one paragraph.
    pub(crate) text: String,
}

impl Term {
    /// The word and its aliases.
    pub(crate) fn words(&self) -> impl Iterator<Item = &str> {
        self.aliases.iter().chain([&self.word]).map(String::as_str)
    }
}

/// The term with that word or alias, however it is capitalised.
pub(crate) fn find(word: &str) -> Option<&'static Term> {
    let wanted = word.to_lowercase();
    terms().find(|term| term.words().any(|word| word == wanted))
}

/// Every term, in alphabetical order.
pub(crate) fn terms() -> impl Iterator<Item = &'static Term> {
    static TERMS: LazyLock<Vec<Term>> = LazyLock::new(|| {
        let table: Table = include_str!("glossary.toml").parse().expect("the tests read it");
        let term = |(word, term): (String, toml::Value)| Term {
            word,
            ..term.try_into().expect("the tests read it")
        };
        table.into_iter().map(term).collect()
    });
    TERMS.iter()
}

#[cfg(test)]
mod tests {
    use super::*;

    use std::collections::BTreeSet;

    #[test]
    fn words_are_lower_case_and_sorted() {
        assert!(terms().map(|term| &term.word).is_sorted());
        for word in terms().flat_map(Term::words) {
            assert_eq!(word, word.to_lowercase());
            assert!(!word.contains(char::is_whitespace), "{word:?} needs quotes in a shell");
        }
    }

    #[test]
    fn no_word_means_two_things() {
        let mut seen = BTreeSet::new();
        for word in terms().flat_map(Term::words) {
            assert!(seen.insert(word), "{word} is there twice");
        }
    }

    #[test]
    fn a_text_is_one_paragraph_of_whole_sentences() {
        for Term { word, text, .. } in terms() {
            assert!(text.ends_with('.'), "{word}");
            assert!(!text.contains("  ") && !text.contains('\n'), "{word}");
            assert!(text.len() > 100, "{word}");
        }
    }

    #[test]
    fn a_term_is_found_by_word_or_alias() {
        assert_eq!(find("SEU").map(|term| &*term.word), Some("single-event-upset"));
        assert_eq!(find("integrity").map(|term| &*term.word), Some("integrity"));
        assert!(find("no such word").is_none());
    }

    #[test]
    fn the_words_of_the_course_are_there() {
        let words = [
            "agreement",
            "asynchronous",
            "byzantine",
            "byzantine-generals",
            "byzantine-integrity",
            "consensus",
            "correct-process",
            "crash",
            "deadline",
            "early-deciding",
            "early-stopping",
            "ecc",
            "equivocation",
            "f+1-rounds",
            "f-resilient",
            "failure-detector",
            "flp",
            "general-omission",
            "ic1",
            "ic2",
            "integrity",
            "interactive-consistency",
            "irrevocability",
            "omission",
            "oral-messages",
            "partial-synchrony",
            "reduction",
            "round",
            "rushing-adversary",
            "signed-messages",
            "single-event-latchup",
            "single-event-upset",
            "synchronous",
            "termination",
            "tie-rule",
            "traitor",
            "two-armies",
            "uniform-agreement",
            "validity-all",
            "validity-proposed",
            "vector-agreement",
            "vector-integrity",
            "weak-integrity",
            "3f+1",
            "seu",
            "sel",
            "flip",
            "f'",
        ];
        for word in words {
            assert!(find(word).is_some(), "{word}");
        }
    }

    #[test]
    fn integrity_says_how_to_see_it_break() {
        let integrity = find("integrity").map_or("", |term| &term.text);
        assert!(integrity.contains("`quorate check flood-set -n 3 -f 1 --require integrity`"));
    }
}
