//! The words that a shell completes, for options that take other words too.

use clap::builder::{PossibleValue, StringValueParser, TypedValueParser};
use clap::error::Error;
use clap::{Arg, Command};
use quorate_catalogue::Catalogue;
use quorate_kernel::{Faults, Links, Timing};
use quorate_semantics::Code;

use super::included;

/// A text with words that a shell completes. Any other text is read too: what it means is checked
/// later, where an error can name the nearest word.
#[derive(Clone)]
pub(crate) struct Known {
    words: Vec<&'static str>,
}

impl Known {
    /// These words.
    pub(crate) fn new(words: impl IntoIterator<Item = &'static str>) -> Self {
        Self { words: words.into_iter().collect() }
    }

    /// The same, and these words.
    pub(crate) fn and(mut self, words: impl IntoIterator<Item = &'static str>) -> Self {
        self.words.extend(words);
        self
    }

    /// The protocols.
    pub(crate) fn protocol() -> Self {
        Self::new(Catalogue::known().cards().map(|card| card.name))
    }

    /// The protocols and the scenarios.
    pub(crate) fn subject() -> Self {
        Self::protocol().and(included::names())
    }

    /// The kinds of faults.
    pub(crate) fn faults() -> Self {
        Self::new(Faults::ALL.map(Faults::word))
    }

    /// The codes against flipped bits.
    pub(crate) fn codes() -> Self {
        Self::new(Code::ALL.map(Code::word))
    }

    /// The kinds of timing.
    pub(crate) fn timing() -> Self {
        Self::new(Timing::ALL.map(Timing::word))
    }

    /// The kinds of links.
    pub(crate) fn links() -> Self {
        Self::new(Links::ALL.map(Links::word))
    }
}

impl TypedValueParser for Known {
    type Value = String;

    fn parse_ref(
        &self,
        command: &Command,
        arg: Option<&Arg>,
        value: &std::ffi::OsStr,
    ) -> Result<String, Error> {
        StringValueParser::new().parse_ref(command, arg, value)
    }

    fn possible_values(&self) -> Option<Box<dyn Iterator<Item = PossibleValue> + '_>> {
        Some(Box::new(self.words.iter().map(PossibleValue::new)))
    }
}
