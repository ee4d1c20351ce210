//! Gets the automaton of a subclass of `quorate.ThresholdRounds` from `_proofs/automaton.py`.
//!
//! A proof for all n and f works on an *automaton*: the local states of a process, and for each a
//! decision tree over the numbers of messages that it receives. The Python side finds it by running
//! the handlers down every path. This file only decodes the result, and labels the messages.

use std::sync::Arc;

use pyo3::prelude::*;
use quorate::kernel::{Message, Value};
use quorate::threshold::automaton::{Automaton, Body};
use quorate::threshold::{Extraction, SymbolicCode};

use crate::codec::Frozen;
use crate::session::{Session, announced};

/// The automaton as JSON with the messages of each step, or else why there is none.
type Extracted = (String, Option<Vec<Vec<Py<Frozen>>>>);

/// Returns the code that gets the automaton by calling `extract` with the names of the values.
pub(crate) fn symbolic_code(session: Arc<Session>, extract: Py<PyAny>) -> SymbolicCode {
    let automaton = move |extraction: &Extraction<'_>| {
        let name_of = |value: Value| {
            extraction.values.get(usize::from(value.0)).cloned().unwrap_or(value.to_string())
        };
        let names: Vec<String> = extraction.setup.domain.values().map(name_of).collect();

        let extracted = announced("a handler", || {
            session.call(|py| extract.bind(py).call1((names,))?.extract::<Extracted>())
        });
        let (text, messages) = extracted.ok_or("the check was stopped")?;
        let Some(messages) = messages else { return Err(text) };

        let mut automaton: Automaton =
            serde_json::from_str(&text).map_err(|error| error.to_string())?;
        if let Body::Rounds(rounds) = &mut automaton.body {
            // A counterexample names a lie by its label, which only the engines can make.
            for (step, messages) in rounds.steps.iter_mut().zip(messages) {
                step.messages =
                    messages.iter().map(|message| message.get().0.label(&name_of)).collect();
            }
        }
        Ok(automaton)
    };
    SymbolicCode { automaton: Arc::new(automaton), thresholds: &[] }
}
