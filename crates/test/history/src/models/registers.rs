//! Registers with versions.

use crate::history::Operation;
use crate::model::Model;
use crate::object::Initial;
use crate::value::Value;

/// A register whose every write adds one to its version. Values are pairs `[version value]`.
pub(crate) struct Versioned {
    pub(crate) start: Version,
}

/// A version and its value; nothing where it is not known.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(crate) struct Version {
    number: Option<i64>,
    value: Option<Value>,
}

impl Versioned {
    pub(crate) fn new(initial: &Initial) -> Self {
        let start = match initial {
            Initial::Usual | Initial::Value(Value::Nil) => {
                Version { number: Some(0), value: Some(Value::Nil) }
            }
            Initial::Value(value) => Version { number: None, value: Some(value.clone()) },
            Initial::Unknown => Version { number: None, value: None },
        };
        Self { start }
    }
}

impl Model for Versioned {
    type State = Version;

    fn start(&self) -> Version {
        self.start.clone()
    }

    fn apply(&self, held: &Version, operation: &Operation) -> Option<Version> {
        let call = &operation.call;
        let said = call.output.as_ref().unwrap_or(&call.input);
        let (number, value) = match said {
            Value::List(two) if two.len() == 2 => (two[0].as_int(), &two[1]),
            Value::Nil if call.is_read() => (None, said),
            // An answer without a value: what was asked for counts.
            _ => match &call.input {
                Value::List(two) if two.len() == 2 => (None, &two[1]),
                _ => return Some(held.clone()),
            },
        };
        if call.is_read() {
            if call.output.is_none() {
                return Some(held.clone());
            }
            let same_number = number.is_none() || held.number.is_none() || number == held.number;
            // A version without a value: only the version is looked at.
            let same_value = held.value.as_ref().is_none_or(|held| {
                held == value || *value == Value::Nil && number.is_some_and(|number| number > 0)
            });
            let known = Version {
                number: held.number.or(number),
                value: held.value.clone().or_else(|| Some(value.clone())),
            };
            return (same_number && same_value).then_some(known);
        }
        let next = held.number.map(|number| number + 1);
        if number.is_some() && next.is_some() && number != next {
            return None;
        }
        let number = next.or(number);
        if call.name != "cas" {
            return Some(Version { number, value: Some(value.clone()) });
        }
        let [old, new] = value.as_list()? else { return None };
        let found = held.value.as_ref().is_none_or(|held| held == old);
        found.then(|| Version { number, value: Some(new.clone()) })
    }

    fn reads(&self, operation: &Operation) -> bool {
        operation.call.is_read()
    }

    fn tells_processes_apart(&self) -> bool {
        false
    }

    fn show(&self, held: &Version) -> String {
        let text = |known: Option<String>| known.unwrap_or_else(|| "an unknown value".into());
        let value = text(held.value.as_ref().map(ToString::to_string));
        match held.number {
            Some(number) => format!("{value} in version {number}"),
            None => value,
        }
    }
}
