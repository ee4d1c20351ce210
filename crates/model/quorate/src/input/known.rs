//! The words that a shell completes, for options that take other words too.

use clap::builder::{PossibleValue, StringValueParser, TypedValueParser};
use clap::error::Error;
use clap::{Arg, Command};
use quorate_catalogue::Catalogue;
use quorate_kernel::{Faults, Timing};
use quorate_semantics::Code;

use super::included;

/// A text with words that a shell completes. Any other text is read too: what it means is checked
/// later, where an error can name the nearest word.
///
/// The words are listed only when help or a completion needs them.
#[derive(Clone)]
pub(crate) struct Known(pub(crate) fn() -> Vec<&'static str>);

impl Known {
    /// The protocols.
    pub(crate) fn protocol() -> Self {
        Self(|| Catalogue::known().cards().map(|card| card.name).collect())
    }

    /// The protocols and the scenarios.
    pub(crate) fn subject() -> Self {
        Self(|| (Self::protocol().0)().into_iter().chain(included::names()).collect())
    }

    /// The kinds of faults.
    pub(crate) fn faults() -> Self {
        Self(|| Faults::ALL.map(Faults::word).into())
    }

    /// The codes against flipped bits.
    pub(crate) fn codes() -> Self {
        Self(|| Code::ALL.map(Code::word).into())
    }

    /// The kinds of timing.
    pub(crate) fn timing() -> Self {
        Self(|| Timing::ALL.map(Timing::word).into())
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
        Some(Box::new((self.0)().into_iter().map(PossibleValue::new)))
    }
}
