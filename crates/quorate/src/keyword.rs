//! The words and numbers that both questions and scripts are written with.

use std::fmt::Display;
use std::str::FromStr;

use quorate_trace::text::hint;

/// An enum whose variants are written as words.
pub trait Keyword: Copy + PartialEq + 'static {
    /// The noun by which an error calls the enum, such as `timing`.
    const NOUN: &str;
    /// Each variant with its word.
    const WORDS: &[(Self, &str)];

    /// Returns the word of this variant.
    fn word(self) -> &'static str {
        Self::WORDS.iter().find(|(variant, _)| *variant == self).map_or("", |(_, word)| word)
    }

    /// Reads a word.
    ///
    /// # Errors
    /// If it is none of the words. The error lists them, and suggests the closest.
    fn from_word(given: &str) -> Result<Self, String> {
        if let Some((variant, _)) = Self::WORDS.iter().find(|(_, word)| *word == given) {
            return Ok(*variant);
        }

        let words = Vec::from_iter(Self::WORDS.iter().map(|(_, word)| *word));
        let choices = words.join(", ");
        let closest = hint(given, words);
        Err(format!("there is no {} {given:?}; there are {choices}{closest}", Self::NOUN))
    }
}

/// Reads a whole number of a type whose largest is `max`.
pub(crate) fn read_number<T: FromStr + Display>(text: &str, max: T) -> Result<T, String> {
    text.trim().parse().map_err(|_| format!("{text:?} is not a whole number from 0 to {max}"))
}
