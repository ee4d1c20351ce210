//! Gets the automaton of a subclass of `quorate.ThresholdRounds` from `_automaton.py`.

use std::sync::Arc;

use pyo3::prelude::*;
use quorate::kernel::{Message, Value};
use quorate::threshold::automaton::{Automaton, Body};
use quorate::threshold::{Extraction, SymbolicCode};

use crate::codec::Frozen;
use crate::session::{Session, announced};

/// The automaton as JSON with the messages of each step, or else why there is none.
type Extracted = (String, Option<Vec<Vec<Py<Frozen>>>>);

/// Returns the code that calls `extract` with the names of the values.
pub(crate) fn symbolic_code(session: Arc<Session>, extract: Py<PyAny>) -> SymbolicCode {
    let automaton = move |extraction: &Extraction<'_>| {
        let name = |value: Value| {
            extraction.values.get(usize::from(value.0)).cloned().unwrap_or(value.to_string())
        };
        let names: Vec<String> = extraction.setup.domain.values().map(name).collect();
        let extracted = announced("a handler", || {
            session.call(|py| extract.bind(py).call1((names,))?.extract::<Extracted>())
        });
        let (text, messages) = extracted.ok_or("the question was stopped")?;
        let Some(messages) = messages else { return Err(text) };
        let mut automaton: Automaton = serde_json::from_str(&text).map_err(|it| it.to_string())?;
        if let Body::Rounds(rounds) = &mut automaton.body {
            // A lie is scripted by its label, which only the engines can make.
            for (step, messages) in rounds.steps.iter_mut().zip(messages) {
                step.messages = messages.iter().map(|it| it.get().0.label(&name)).collect();
            }
        }
        Ok(automaton)
    };
    SymbolicCode { automaton: Arc::new(automaton), thresholds: &[] }
}
