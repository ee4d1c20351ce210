//! The sequential specification of versioned registers.

use crate::conditional_put::{ConditionalPut, PutError};
use crate::history::Operation;
use crate::model::Model;
use crate::object_type::InitialValue;
use crate::value::Value;

/// The model of a register whose version is incremented by every write. Values are pairs `[version
/// value]`.
pub(crate) struct VersionedRegisterModel {
    pub(crate) start: VersionedValue,
}

/// The version and the value of a register, each `None` while unknown.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(crate) struct VersionedValue {
    number: Option<i64>,
    value: Option<Value>,
}

impl VersionedValue {
    /// Returns the state after a conditional put, unless its error is wrong in this state.
    fn after(&self, put: &ConditionalPut<'_>) -> Option<Self> {
        match (put.error, self.number) {
            (PutError::Version, number) => (number != Some(put.version)).then(|| self.clone()),
            (PutError::NoKey, number) => {
                (put.version > 0 && number.unwrap_or(0) == 0).then(|| self.clone())
            }
            (PutError::Maybe, Some(number)) if number == put.version => {
                Some(Self { number: Some(number + 1), value: Some(put.value.clone()) })
            }
            (PutError::Maybe, Some(_)) => Some(self.clone()),
            // Without the version, nobody knows which of the two values the key has now.
            (PutError::Maybe, None) => Some(Self { number: None, value: None }),
        }
    }
}

impl VersionedRegisterModel {
    pub(crate) fn new(initial: &InitialValue) -> Self {
        let start = match initial {
            InitialValue::Default | InitialValue::Value(Value::Nil) => {
                VersionedValue { number: Some(0), value: Some(Value::Nil) }
            }
            InitialValue::Value(value) => {
                VersionedValue { number: None, value: Some(value.clone()) }
            }
            InitialValue::Unknown => VersionedValue { number: None, value: None },
        };
        Self { start }
    }
}

impl Model for VersionedRegisterModel {
    type State = VersionedValue;

    fn initial_state(&self) -> VersionedValue {
        self.start.clone()
    }

    fn apply(&self, current: &VersionedValue, operation: &Operation) -> Option<VersionedValue> {
        let call = &operation.call;
        if let Some(put) = call.conditional_put() {
            return current.after(&put);
        }

        let recorded = call.output.as_ref().unwrap_or(&call.input);
        let (number, value) = match recorded {
            Value::List(two) if two.len() == 2 => (two[0].as_int(), &two[1]),
            Value::Nil if call.is_read() => (None, recorded),
            // The result has no value, so use the argument of the invocation.
            _ => match &call.input {
                Value::List(two) if two.len() == 2 => (None, &two[1]),
                _ => return Some(current.clone()),
            },
        };
        if call.is_read() {
            if call.output.is_none() {
                return Some(current.clone());
            }
            let same_number =
                number.is_none() || current.number.is_none() || number == current.number;
            // If a read returns a positive version with a nil value, only the version is checked.
            let same_value = current.value.as_ref().is_none_or(|current| {
                current == value || *value == Value::Nil && number.is_some_and(|number| number > 0)
            });
            let known = VersionedValue {
                number: current.number.or(number),
                value: current.value.clone().or_else(|| Some(value.clone())),
            };
            return (same_number && same_value).then_some(known);
        }
        let next = current.number.map(|number| number + 1);
        if number.is_some() && next.is_some() && number != next {
            return None;
        }
        let number = next.or(number);
        if call.name != "cas" {
            return Some(VersionedValue { number, value: Some(value.clone()) });
        }
        let [old, new] = value.as_list()? else { return None };
        let found = current.value.as_ref().is_none_or(|current| current == old);
        found.then(|| VersionedValue { number, value: Some(new.clone()) })
    }

    fn is_read_only(&self, operation: &Operation) -> bool {
        let put = operation.call.conditional_put();
        operation.call.is_read() || put.is_some_and(|put| put.error != PutError::Maybe)
    }

    fn depends_on_process(&self) -> bool {
        false
    }

    fn format_state(&self, current: &VersionedValue) -> String {
        let text = |known: Option<String>| known.unwrap_or_else(|| "an unknown value".into());
        let value = text(current.value.as_ref().map(ToString::to_string));
        match current.number {
            Some(number) => format!("{value} in version {number}"),
            None => value,
        }
    }
}
