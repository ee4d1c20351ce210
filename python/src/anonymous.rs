//! Gives the prover for all sizes and ballots the `Machine` of `_proofs/anonymous.py`.
//!
//! Both sides write events, answers and replies as JSON.

use std::sync::Arc;

use pyo3::prelude::*;
use quorate::kernel::Setup;
use quorate::threshold::voting::AnonymousCode;
use quorate::threshold::voting::machine::{
    Answer, Datum, Event, Machine, OwnRequirement, Pattern, Reply, Variable,
};

use crate::declaration::is_of_model;
use crate::session::{Session, announced};

const STOPPED: &str = "the check was stopped";

struct PythonMachine {
    session: Arc<Session>,
    machine: Py<PyAny>,
    value_count: u8,
    has_log: bool,
    own_requirements: Vec<OwnRequirement>,
}

impl PythonMachine {
    /// Calls a method with one argument in JSON. Returns `None` if the check was stopped.
    fn call(&self, method: &str, argument: &serde_json::Value) -> Option<String> {
        announced("a handler", || {
            self.session.call(|py| {
                self.machine.bind(py).call_method1(method, (argument.to_string(),))?.extract()
            })
        })
    }
}

impl Machine for PythonMachine {
    fn variables(&mut self) -> Vec<Variable> {
        let text = self.call("variables", &serde_json::Value::Null);
        text.and_then(|text| serde_json::from_str(&text).ok()).unwrap_or_default()
    }

    fn value_count(&self) -> u8 {
        self.value_count
    }

    fn has_log(&self) -> bool {
        self.has_log
    }

    fn own_requirements(&self) -> Vec<OwnRequirement> {
        self.own_requirements.clone()
    }

    fn run(&mut self, event: &Event, answers: &[Answer]) -> Reply {
        let Some(text) = self.call("run", &serde_json::json!([event, answers])) else {
            return Reply::Refuses(STOPPED.into());
        };
        // Only a threshold can be unreadable, if it is too long or has huge numbers.
        serde_json::from_str(&text).unwrap_or_else(|error| Reply::Refuses(error.to_string()))
    }

    fn is_at_most(&mut self, order: u32, low: &Datum, high: &Datum) -> Result<bool, String> {
        let text =
            self.call("is_at_most", &serde_json::json!([order, low, high])).ok_or(STOPPED)?;
        serde_json::from_str(&text).expect("the reply is a `Result`")
    }

    fn describe(
        &mut self,
        pattern: Pattern,
        ballots: &[&str],
        names: &[bool],
        logs: &[String],
    ) -> String {
        self.call("describe", &serde_json::json!([pattern, ballots, names, logs]))
            .unwrap_or_default()
    }
}

/// Returns the code that gets a machine by calling `make` with the number of values and the
/// settings. If the class can have none, `make` returns the reason. `own` has the
/// own requirements of those machines, as JSON.
pub(crate) fn anonymous_code(session: Arc<Session>, make: Py<PyAny>, own: &str) -> AnonymousCode {
    let own: Vec<OwnRequirement> = serde_json::from_str(own).expect("`claims.py` has written them");
    let own_requirements = own.iter().map(|requirement| requirement.name.clone()).collect();

    let machine = move |setup: &Setup, _, _| -> Result<Box<dyn Machine>, String> {
        let value_count = u8::try_from(setup.domain.size).map_err(|_| "it has too many values")?;
        let mut settings = setup.settings.clone();
        settings.retain(|(key, _)| !is_of_model(key));

        let made = session.call(|py| {
            let made = make.bind(py).call1((value_count, settings))?;
            if let Ok(why) = made.extract::<String>() {
                return Ok(Err(why));
            }
            let takes_inputs: bool = made.getattr("takes_inputs")?.extract()?;
            let has_log: bool = made.getattr("has_log")?.extract()?;
            Ok(Ok((made.unbind(), takes_inputs, has_log)))
        });
        let (machine, takes_inputs, has_log) = made.ok_or(STOPPED)??;
        Ok(Box::new(PythonMachine {
            session: Arc::clone(&session),
            machine,
            value_count: if takes_inputs { value_count } else { 0 },
            has_log,
            own_requirements: own.clone(),
        }))
    };
    AnonymousCode { machine: Arc::new(machine), own_requirements, are_standard: false }
}
