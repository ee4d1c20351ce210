//! What the Python function `judge` calls: the lines of a history in, a report out.

use pyo3::prelude::*;
use quorate_terminal::command_error::CommandError;
use quorate_test::PendingHistory;
use serde_json::value::RawValue;

use crate::failure::exception;

/// A history that is being handed over. It is `None` once it has been judged.
#[pyclass(module = "quorate._core")]
pub(crate) struct History(Option<PendingHistory>);

#[pymethods]
impl History {
    /// Begins an empty history, from which the budget counts. `options` is a JSON object.
    #[new]
    fn new(options: &str) -> PyResult<Self> {
        let options = serde_json::from_str(options);
        let options = options.map_err(|why| exception(CommandError::usage(why.to_string())))?;
        Ok(Self(Some(PendingHistory::new(options).map_err(exception)?)))
    }

    /// Adds an array of events, each as a line. Returns false if a limit has been reached, so that
    /// no more are needed.
    fn add(&mut self, events: &str) -> bool {
        let events: Vec<&RawValue> = serde_json::from_str(events).expect("Python has encoded it");
        let lines = String::from_iter(events.into_iter().flat_map(|event| [event.get(), "\n"]));
        self.0.as_mut().expect("a history is judged last").add(&lines)
    }

    /// Returns the report as text, JSON and SVG.
    fn judge(&mut self, py: Python<'_>) -> PyResult<(String, String, Option<String>)> {
        let history = self.0.take().expect("a history is judged once");
        let report = py.detach(|| history.judge()).map_err(exception)?;
        Ok((report.text, report.json.to_string(), report.svg))
    }
}
