//! Counters.

use crate::history::Operation;
use crate::model::Model;
use crate::value::Value;

/// A number that clients add to and read. An addition may be answered with the number.
pub(crate) struct Counter {
    /// The number at first, if it is known.
    pub(crate) start: Option<i64>,
    /// True if an addition is answered with the number before it, and not with the sum.
    pub(crate) fetches: bool,
}

impl Model for Counter {
    type State = Option<i64>;

    fn start(&self) -> Option<i64> {
        self.start
    }

    fn apply(&self, number: &Option<i64>, operation: &Operation) -> Option<Option<i64>> {
        let (by, before) =
            match (&*operation.call.name, &operation.call.input, &operation.call.output) {
                ("add", Value::Int(by), Some(Value::Int(before))) if self.fetches => {
                    (*by, Some(*before))
                }
                ("add", Value::Int(by), Some(Value::Int(sum))) => {
                    (*by, Some(sum.checked_sub(*by)?))
                }
                ("add", Value::Int(by), _) => (*by, None),
                (.., Some(answer)) => (0, Some(answer.as_int()?)),
                _ => (0, None),
            };
        match (*number, before) {
            (Some(number), Some(before)) if number != before => None,
            (Some(number), _) | (_, Some(number)) => number.checked_add(by).map(Some),
            (None, None) => Some(None),
        }
    }

    fn show(&self, number: &Option<i64>) -> String {
        number.map_or("unknown".into(), |number| number.to_string())
    }

    fn reads(&self, operation: &Operation) -> bool {
        operation.call.is_read()
    }

    fn tells_processes_apart(&self) -> bool {
        false
    }
}
