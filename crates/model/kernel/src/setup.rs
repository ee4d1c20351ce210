//! The generic configuration of a protocol: group, value domain, delay bound and parameters.

use alloc::format;
use alloc::string::{String, ToString};
use alloc::vec::Vec;
use core::any::Any;

use crate::{Clocks, Domain, Group, Process};

/// The user's settings for a protocol: group size, value domain, delay bound and parameters. Most
/// protocols use it directly as their configuration.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Setup {
    /// The number of processes, and how many may fail.
    pub group: Group,
    /// The values that may be proposed.
    pub domain: Domain,
    /// The distinguished process, such as the commander or the first leader.
    pub special: Process,
    /// The bound on the delay of a message, in ticks, where timing has one.
    pub delay_ticks: u64,
    /// The number of rounds to run, where the user overrides the protocol's own number.
    pub rounds: Option<u16>,
    /// The protocol-specific parameters as (key, value), as the user specified them.
    pub settings: Vec<(String, String)>,
    /// Whether links may deliver a message more than once.
    pub duplicates: bool,
    /// Whether processes may restart.
    pub restarts: bool,
    /// Whether a timeout may come at any time in every run, as under asynchrony.
    pub asynchronous: bool,
    /// Whether a requirement is judged that reads [auxiliary](crate::Problem::is_auxiliary)
    /// outputs. If not, a protocol leaves them out, because they multiply the states of a search.
    pub auxiliary_outputs: bool,
    /// Whether every run keeps to the bound on delays and to the durations of timers from its
    /// start, or the model has clocks.
    pub synchronous: bool,
    /// The bounds on clocks, if the question or the protocol gives any.
    pub clocks: Option<Clocks>,
}

impl Setup {
    /// The default bound on message delay: 10 ms, at 1,000 ticks per millisecond.
    pub const DELAY_TICKS: u64 = 10_000;

    /// The default time that a protocol has to make progress after the last fault: one second, in
    /// ticks.
    pub const RECOVERY_TICKS: u64 = 1_000_000;

    /// Creates a setup with default settings and p0 as the distinguished process.
    pub const fn of(group: Group, domain: Domain) -> Self {
        Self {
            group,
            domain,
            special: Process(0),
            delay_ticks: Self::DELAY_TICKS,
            rounds: None,
            settings: Vec::new(),
            duplicates: false,
            restarts: false,
            asynchronous: false,
            auxiliary_outputs: true,
            synchronous: false,
            clocks: None,
        }
    }

    /// Returns the value of the numeric parameter `key`, or `default` if it is not set.
    ///
    /// # Errors
    /// If the value is not a number in `min..=max`.
    pub fn number(&self, key: &str, default: u64, min: u64, max: u64) -> Result<u64, String> {
        let Some((_, given)) = self.settings.iter().rev().find(|(set, _)| set == key) else {
            return Ok(default);
        };
        let number = given.parse().ok().filter(|number| (min..=max).contains(number));
        number
            .ok_or_else(|| format!("{key} cannot be {given:?}; it is a number from {min} to {max}"))
    }

    /// Returns the unparsed value of parameter `key`, if it is set.
    pub fn text(&self, key: &str) -> Option<&str> {
        let set = self.settings.iter().rev().find(|(set, _)| set == key);
        set.map(|(_, given)| given.as_str())
    }

    /// Returns the value of an enumerated parameter, or its default if it is not set.
    ///
    /// # Errors
    /// If the value is not one of those that the parameter allows.
    pub fn choice(&self, parameter: &Parameter) -> Result<&'static str, String> {
        let Some((_, given)) = self.settings.iter().rev().find(|(key, _)| key == parameter.key)
        else {
            return Ok(parameter.values[0]);
        };
        parameter.values.iter().find(|word| *word == given).copied().ok_or_else(|| {
            let known = parameter.values.join(", ");
            format!("{} cannot be {given:?}; it can be {known}", parameter.key)
        })
    }

    /// Checks that every setting names one of `parameters`.
    ///
    /// # Errors
    /// A sentence that names the unknown key and lists the valid ones.
    pub fn check_known(&self, parameters: &[Parameter]) -> Result<(), String> {
        self.check_known_with(parameters, &[])
    }

    /// Checks that every setting names one of `parameters` or one of the numeric parameters
    /// `numbers`.
    ///
    /// # Errors
    /// A sentence that names the unknown key and lists the valid ones.
    pub fn check_known_with(
        &self,
        parameters: &[Parameter],
        numbers: &[&str],
    ) -> Result<(), String> {
        let known = |key: &str| {
            parameters.iter().any(|parameter| parameter.key == key) || numbers.contains(&key)
        };
        match self.settings.iter().find(|(key, _)| !known(key)) {
            None => Ok(()),
            Some((key, _)) if parameters.is_empty() && numbers.is_empty() => {
                Err(format!("this protocol has no parameters, so {key:?} cannot be set"))
            }
            Some((key, _)) => {
                let values = parameters.iter().map(|p| p.key.to_string());
                let keys: Vec<String> =
                    values.chain(numbers.iter().map(|key| key.to_string())).collect();
                Err(format!("{key:?} is no parameter of this protocol; it has {}", keys.join(", ")))
            }
        }
    }
}

/// Casts `value` to `U` if `T` and `U` are the same type, and returns `None` otherwise.
pub(crate) fn cast<T: 'static, U: 'static>(value: T) -> Option<U> {
    (&mut Some(value) as &mut dyn Any).downcast_mut::<Option<U>>()?.take()
}

impl Setup {
    /// Validates the settings and builds the default configuration, which must be a [`Setup`] or a
    /// [`Domain`].
    #[doc(hidden)]
    pub fn standard<C: 'static>(&self, parameters: &[Parameter]) -> Result<C, String> {
        self.check_known(parameters)?;
        let mut choices = parameters.iter().filter(|parameter| parameter.values.len() > 1);
        choices.try_for_each(|parameter| self.choice(parameter).map(drop))?;
        let own = || "a protocol whose Config is not Setup needs its own `configure`".into();
        cast(self.clone()).or_else(|| cast(self.domain)).ok_or_else(own)
    }
}

/// Returns the domain of proposal values in a default configuration, which [`Setup::standard`] has
/// made.
pub(crate) fn standard_domain(config: &dyn Any) -> Domain {
    let domain = config.downcast_ref().or_else(|| Some(&config.downcast_ref::<Setup>()?.domain));
    *domain.expect("a protocol whose Config is not Setup needs its own `domain`")
}

/// A protocol-specific parameter, set with `--set KEY=VALUE`.
#[derive(Clone, Copy, Debug)]
pub struct Parameter {
    /// The parameter's name in `--set KEY=VALUE`.
    pub key: &'static str,
    /// The allowed values, with the default first. If only the default is listed, any value is
    /// allowed.
    pub values: &'static [&'static str],
    /// A description of what this protocol parameter controls.
    pub text: &'static str,
}
