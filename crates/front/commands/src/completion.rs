//! Shell completion for options that also accept values outside the suggested list.

use std::sync::OnceLock;

use clap::builder::{PossibleValue, StringValueParser, TypedValueParser};
use clap::error::Error;
use clap::{Arg, Command};
use quorate::question::SCENARIOS;
use quorate_catalogue::Catalogue;
use quorate_kernel::{Faults, Timing};
use quorate_simulator::semantics::ErrorControlCode;

/// The names that the running program knows.
struct Offered {
    protocols: Vec<&'static str>,
    scenarios: Vec<&'static str>,
}

/// This is a static because clap's derived parsers take no arguments.
static OFFERED: OnceLock<Offered> = OnceLock::new();

/// Lets help and completion suggest the protocols of the running program.
pub(crate) fn offer(catalogue: &Catalogue) {
    let scenarios = if catalogue.has_built_in() { SCENARIOS } else { &[] };
    OFFERED.get_or_init(|| Offered {
        protocols: catalogue.descriptors().map(|descriptor| descriptor.name).collect(),
        scenarios: scenarios.iter().map(|(name, _)| *name).collect(),
    });
}

/// A clap value parser that suggests values for completion but accepts any string. The value is
/// validated later, where the error can suggest the closest match.
///
/// The suggestions are computed only when help or completion needs them.
#[derive(Clone)]
pub(crate) struct ShellCompletionParser(pub(crate) fn() -> Vec<&'static str>);

impl ShellCompletionParser {
    /// Returns a value parser that suggests protocol names for shell completion.
    pub(crate) fn protocol() -> Self {
        Self(|| OFFERED.get().map(|offered| offered.protocols.clone()).unwrap_or_default())
    }

    /// Returns a value parser that suggests protocol and scenario names for shell completion.
    pub(crate) fn subject() -> Self {
        Self(|| match OFFERED.get() {
            Some(offered) => [&offered.protocols[..], &offered.scenarios].concat(),
            None => Vec::new(),
        })
    }

    /// Returns a value parser that suggests the names of fault models for shell completion.
    pub(crate) fn faults() -> Self {
        Self(|| Faults::ALL.map(Faults::name).into())
    }

    /// Returns a value parser that suggests error-detecting and error-correcting codes for shell
    /// completion.
    pub(crate) fn codes() -> Self {
        Self(|| ErrorControlCode::ALL.map(ErrorControlCode::name).into())
    }

    /// Returns a value parser that suggests the names of timing models for shell completion.
    pub(crate) fn timing() -> Self {
        Self(|| Timing::ALL.map(Timing::name).into())
    }
}

impl TypedValueParser for ShellCompletionParser {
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
