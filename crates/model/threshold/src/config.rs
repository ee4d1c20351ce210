//! The configuration of a protocol that only counts messages.

use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;

use quorate_kernel::{Domain, Parameter, Process, Setup};

use crate::formula::Formula;

/// The settings of a run, without n and f. Handlers see those only as counts.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Config {
    /// The values that may be proposed.
    pub domain: Domain,
    /// The first king, or the coordinator.
    pub(crate) leader: Process,
    /// The bound on the delay of a message, in ticks, where timing has one.
    pub delay_ticks: u64,
    parameters: Vec<(&'static str, String)>,
    pub(crate) thresholds: Vec<(&'static str, Formula)>,
}

impl Config {
    /// Reads the settings of `parameters` and of the named `thresholds`. The keys `others` are
    /// accepted and left to the caller.
    ///
    /// # Errors
    /// A sentence that says which setting is invalid and what would be valid.
    pub fn new(
        setup: &Setup,
        parameters: &[Parameter],
        thresholds: &[&'static str],
        others: &[&str],
    ) -> Result<Self, String> {
        setup.check_known_with(parameters, &[thresholds, others].concat())?;
        let parameters = parameters.iter().map(|parameter| {
            let value = match parameter.values {
                [default] => setup.text(parameter.key).unwrap_or(default),
                _ => setup.choice(parameter)?,
            };
            Ok((parameter.key, value.into()))
        });
        let given = thresholds.iter().filter_map(|key| Some((*key, setup.text(key)?)));
        let thresholds = given.map(|(key, text)| {
            let formula = Formula::parse(text).ok_or_else(|| {
                format!(
                    "{key} cannot be {text:?}; it is the least number of votes, as a formula in n \
                     and f with small whole numbers, such as (n+f)/2+1 or 7n/10+1"
                )
            });
            Ok((key, formula?))
        });
        Ok(Self {
            domain: setup.domain,
            leader: setup.special,
            delay_ticks: setup.delay_ticks,
            parameters: parameters.collect::<Result<_, String>>()?,
            thresholds: thresholds.collect::<Result<_, String>>()?,
        })
    }

    /// Returns the value of a parameter of the description, or its default.
    ///
    /// # Panics
    /// If the description has no such parameter.
    pub fn parameter(&self, key: &str) -> &str {
        let found = self.parameters.iter().find(|(known, _)| *known == key);
        &found.expect("the description lists the parameter").1
    }
}
