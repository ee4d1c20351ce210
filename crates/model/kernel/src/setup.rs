//! What a protocol is set up with.

use alloc::format;
use alloc::string::{String, ToString};
use alloc::vec::Vec;
use core::any::Any;

use crate::{Domain, Group, Process};

/// What a question says about a protocol. It is the configuration of one that needs no other.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Setup {
    /// The number of processes, and how many may fail.
    pub group: Group,
    /// The values that may be proposed.
    pub domain: Domain,
    /// The process that plays the special part.
    pub special: Process,
    /// The bound on the delay of a message, in ticks, where timing has one.
    pub delay_ticks: u64,
    /// The number of rounds to run, where the user overrides the protocol's own number.
    pub rounds: Option<u16>,
    /// The protocol's own parameters, as given.
    pub settings: Vec<(String, String)>,
}

impl Setup {
    /// The bound on the delay of a message unless the user says otherwise: 10 ms of 1,000 ticks.
    pub const DELAY_TICKS: u64 = 10_000;

    /// The time that a protocol is given after the last fault if it names none: a second, in ticks.
    pub const CALM_TICKS: u64 = 1_000_000;

    /// A setup with nothing set: p0 plays the special part.
    pub const fn of(group: Group, domain: Domain) -> Self {
        Self {
            group,
            domain,
            special: Process(0),
            delay_ticks: Self::DELAY_TICKS,
            rounds: None,
            settings: Vec::new(),
        }
    }

    /// The number that one parameter is set to, or `default`.
    ///
    /// # Errors
    /// If it is not a number between `least` and `most`.
    pub fn number(&self, key: &str, default: u64, least: u64, most: u64) -> Result<u64, String> {
        let Some((_, given)) = self.settings.iter().rev().find(|(set, _)| set == key) else {
            return Ok(default);
        };
        let number = given.parse().ok().filter(|number| (least..=most).contains(number));
        number.ok_or_else(|| {
            format!("{key} cannot be {given:?}; it is a number from {least} to {most}")
        })
    }

    /// What one parameter is set to, as it was written.
    pub fn text(&self, key: &str) -> Option<&str> {
        let set = self.settings.iter().rev().find(|(set, _)| set == key);
        set.map(|(_, given)| given.as_str())
    }

    /// The word of one parameter: what the user set, or its default.
    ///
    /// # Errors
    /// If the user set a word that the parameter does not have.
    pub fn word(&self, parameter: &Parameter) -> Result<&'static str, String> {
        let Some((_, given)) = self.settings.iter().rev().find(|(key, _)| key == parameter.key)
        else {
            return Ok(parameter.words[0]);
        };
        parameter.words.iter().find(|word| *word == given).copied().ok_or_else(|| {
            let known = parameter.words.join(", ");
            format!("{} cannot be {given:?}; it can be {known}", parameter.key)
        })
    }

    /// Checks that no parameter is set that the protocol does not have.
    ///
    /// # Errors
    /// A sentence that lists those it has.
    pub fn only(&self, parameters: &[Parameter]) -> Result<(), String> {
        self.only_or(parameters, &[])
    }

    /// The same, for a protocol that has numbers to set too.
    ///
    /// # Errors
    /// A sentence that lists those it has.
    pub fn only_or(&self, parameters: &[Parameter], numbers: &[&str]) -> Result<(), String> {
        let known = |key: &str| {
            parameters.iter().any(|parameter| parameter.key == key) || numbers.contains(&key)
        };
        match self.settings.iter().find(|(key, _)| !known(key)) {
            None => Ok(()),
            Some((key, _)) if parameters.is_empty() && numbers.is_empty() => {
                Err(format!("this protocol has no parameters, so {key:?} cannot be set"))
            }
            Some((key, _)) => {
                let words = parameters.iter().map(|p| p.key.to_string());
                let keys: Vec<String> =
                    words.chain(numbers.iter().map(|key| key.to_string())).collect();
                Err(format!("{key:?} is no parameter of this protocol; it has {}", keys.join(", ")))
            }
        }
    }
}

/// A value under another name for its type; `None` if it is of another type.
pub(crate) fn cast<T: 'static, U: 'static>(value: T) -> Option<U> {
    (&mut Some(value) as &mut dyn Any).downcast_mut::<Option<U>>()?.take()
}

impl Setup {
    /// The configuration of a protocol that says nothing about it: a [`Setup`] or a [`Domain`].
    pub(crate) fn standard<C: 'static>(&self, parameters: &[Parameter]) -> Result<C, String> {
        self.only(parameters)?;
        let mut choices = parameters.iter().filter(|parameter| parameter.words.len() > 1);
        choices.try_for_each(|parameter| self.word(parameter).map(drop))?;
        let own = || "a protocol whose Config is not Setup needs its own `configure`".into();
        cast(self.clone()).or_else(|| cast(self.domain)).ok_or_else(own)
    }
}

/// The domain of a configuration that [`Setup::standard`] has made.
pub(crate) fn standard_domain(config: &dyn Any) -> Domain {
    let domain = config.downcast_ref().or_else(|| Some(&config.downcast_ref::<Setup>()?.domain));
    *domain.expect("a protocol whose Config is not Setup needs its own `domain`")
}

/// A parameter of a protocol: `--set KEY=WORD`.
#[derive(Clone, Copy, Debug)]
pub struct Parameter {
    /// The key.
    pub key: &'static str,
    /// The values that it may have, the default first. With the default alone, it may have any.
    pub words: &'static [&'static str],
    /// What it decides.
    pub text: &'static str,
}
