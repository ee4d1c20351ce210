//! The sequential specification of counters.

use crate::history::Operation;
use crate::model::Model;
use crate::value::Value;

/// The model of an integer that clients add to and read. An addition may return the counter's
/// value.
pub(crate) struct CounterModel {
    /// The counter's initial value, if it is known.
    pub(crate) start: Option<i64>,
    /// Whether an addition returns the previous value (fetch-and-add) instead of the sum.
    pub(crate) returns_previous: bool,
}

impl Model for CounterModel {
    type State = Option<i64>;

    fn initial_state(&self) -> Option<i64> {
        self.start
    }

    fn apply(&self, number: &Option<i64>, operation: &Operation) -> Option<Option<i64>> {
        let (delta, before) =
            match (&*operation.call.name, &operation.call.input, &operation.call.output) {
                ("add", Value::Int(delta), Some(Value::Int(before))) if self.returns_previous => {
                    (*delta, Some(*before))
                }
                ("add", Value::Int(delta), Some(Value::Int(sum))) => {
                    (*delta, Some(sum.checked_sub(*delta)?))
                }
                ("add", Value::Int(delta), _) => (*delta, None),
                (.., Some(result)) => (0, Some(result.as_int()?)),
                _ => (0, None),
            };
        match (*number, before) {
            (Some(number), Some(before)) if number != before => None,
            (Some(number), _) | (_, Some(number)) => number.checked_add(delta).map(Some),
            (None, None) => Some(None),
        }
    }

    fn format_state(&self, number: &Option<i64>) -> String {
        number.map_or("unknown".into(), |number| number.to_string())
    }

    fn is_read_only(&self, operation: &Operation) -> bool {
        operation.call.is_read()
    }

    fn depends_on_process(&self) -> bool {
        false
    }
}
