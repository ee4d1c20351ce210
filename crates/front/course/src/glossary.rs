//! The glossary of distributed-systems terms that `explain` prints, loaded from `glossary.toml`.

use std::sync::LazyLock;

use serde::Deserialize;
use toml::Table;

/// One term of the glossary.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Term {
    /// The name of the glossary term, in lower case.
    #[serde(skip)]
    pub word: String,
    /// Synonyms and abbreviations of the glossary term.
    #[serde(default)]
    pub aliases: Vec<String>,
    /// The definition of the glossary term, as one paragraph.
    pub text: String,
}

impl Term {
    /// Returns the glossary term's aliases and its name.
    pub fn names(&self) -> impl Iterator<Item = &str> {
        self.aliases.iter().chain([&self.word]).map(String::as_str)
    }
}

/// Looks up a glossary term by name or alias, ignoring case.
pub fn find(word: &str) -> Option<&'static Term> {
    let wanted = word.to_lowercase();
    terms().find(|term| term.names().any(|word| word == wanted))
}

/// Returns every term of the glossary, in alphabetical order.
pub fn terms() -> impl Iterator<Item = &'static Term> {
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
    fn terms_are_lower_case_and_sorted() {
        assert!(terms().map(|term| &term.word).is_sorted());
        for word in terms().flat_map(Term::names) {
            assert_eq!(word, word.to_lowercase());
            assert!(!word.contains(char::is_whitespace), "{word:?} needs quotes in a shell");
        }
    }

    #[test]
    fn term_names_and_aliases_are_unique() {
        let mut seen = BTreeSet::new();
        for word in terms().flat_map(Term::names) {
            assert!(seen.insert(word), "{word} is there twice");
        }
    }

    #[test]
    fn definition_is_one_paragraph_of_sentences() {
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
    fn glossary_covers_the_course_terms() {
        let names = [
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
        for word in names {
            assert!(find(word).is_some(), "{word}");
        }
    }

    #[test]
    fn integrity_entry_gives_a_violating_command() {
        let integrity = find("integrity").map_or("", |term| &term.text);
        assert!(integrity.contains("`quorate check flood-set -n 3 -f 1 --require integrity`"));
    }

    /// Checks that `docs/reference/glossary.md` matches the glossary that `explain` prints.
    /// `UPDATE_GOLDEN=1` rewrites the page.
    #[test]
    fn the_book_has_the_same_glossary() {
        let mut page = String::from("# Glossary\n\n`quorate explain TERM` prints each of these.\n");
        for term in terms() {
            let text = quorate_trace::text::wrapped(&term.text, "");
            page += &format!("\n## {}\n\n{}\n", term.word, text.trim_end());
            if !term.aliases.is_empty() {
                page += &format!("\nAlso: {}.\n", term.aliases.join(", "));
            }
        }
        let path = concat!(env!("CARGO_MANIFEST_DIR"), "/../../../docs/reference/glossary.md");
        if std::env::var_os("UPDATE_GOLDEN").is_some() {
            std::fs::write(path, &page).expect("the page can be written");
        }
        let is_same = std::fs::read_to_string(path).is_ok_and(|saved| saved == page);
        assert!(is_same, "docs/reference/glossary.md differs; if it should, set UPDATE_GOLDEN=1");
    }
}
