//! The extension module `quorate._core`: Python classes on Quorate's engines (decision 0046).
//!
//! `tree` and `codec` freeze states and messages. `steps` calls each distinct step once, `rounds`
//! and `protocol` give the steps to the engines, and `symmetry` checks them in rounds.
#![cfg(feature = "extension")]

mod automaton;
mod codec;
mod declaration;
mod entry;
mod invariants;
mod problems;
mod protocol;
mod rounds;
mod session;
mod state;
mod steps;
mod symmetry;
mod tree;

use std::ffi::OsString;
use std::ops::ControlFlow;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::process::ExitCode;
use std::sync::atomic::Ordering;
use std::sync::{Arc, Mutex, Once, Weak};

use pyo3::create_exception;
use pyo3::exceptions::PyException;
use pyo3::prelude::*;
use quorate::{Error, PendingOutput, Program};
use quorate_cli::command_error::exit;
use quorate_cli::executables::set_arguments;

use crate::session::{Session, lock};

create_exception!(_core, Failure, PyException, "A command has failed: its exit code, and why.");

fn failure(error: Error) -> PyErr {
    Failure::new_err(match error {
        Error::Question(text) => (exit::USAGE, text),
        Error::File(text) => (exit::FILE, text),
        other => (exit::INTERNAL, other.to_string()),
    })
}

/// The session of the latest question. The package asks one at a time.
static LATEST: Mutex<Weak<Session>> = Mutex::new(Weak::new());

fn on_progress(line: &str) -> ControlFlow<()> {
    let Some(session) = lock(&LATEST).upgrade() else { return ControlFlow::Continue(()) };
    *lock(&session.progress) = line.into();
    if session.is_stopped() { ControlFlow::Break(()) } else { ControlFlow::Continue(()) }
}

/// The handlers of a stopped session all fail, which can make an engine panic.
fn hide_panics_of_stopped_sessions() {
    static HOOK: Once = Once::new();
    HOOK.call_once(|| {
        let hook = std::panic::take_hook();
        std::panic::set_hook(Box::new(move |panic| {
            if !lock(&LATEST).upgrade().is_some_and(|session| session.is_stopped()) {
                hook(panic);
            }
        }));
    });
}

fn program(session: &Arc<Session>, subject: Option<&Bound<'_, PyAny>>) -> PyResult<Program> {
    let entry = subject.map(|subject| entry::entry(session, subject)).transpose()?;
    Ok(entry.into_iter().fold(Program::new(), Program::with_entry))
}

/// One question, which one thread answers while another watches.
#[pyclass(frozen, module = "quorate._core")]
#[derive(Default)]
struct Question(Arc<Session>);

#[pymethods]
impl Question {
    #[new]
    fn new() -> Self {
        Self::default()
    }

    /// Executes a command line. Returns `None` if the question was stopped.
    fn answer(
        &self,
        py: Python<'_>,
        subject: Option<&Bound<'_, PyAny>>,
        arguments: Vec<String>,
    ) -> PyResult<Option<Answer>> {
        let program = program(&self.0, subject)?;
        *lock(&LATEST) = Arc::downgrade(&self.0);
        quorate::set_progress_handler(on_progress);
        hide_panics_of_stopped_sessions();
        let result = py.detach(|| catch_unwind(AssertUnwindSafe(|| program.execute(&arguments))));
        match (self.0.take_error(), result) {
            (Some(error), _) => Err(error),
            _ if self.0.is_stopped() => Ok(None),
            (None, Ok(result)) => Ok(Some(Answer(result.map_err(failure)?))),
            (None, Err(_)) => Err(failure(Error::Defect("an engine has panicked".into()))),
        }
    }

    fn stop(&self) {
        self.0.stop();
    }

    fn progress(&self) -> String {
        lock(&self.0.progress).clone()
    }

    /// Returns the number of calls of Python that have begun, and that have ended.
    fn calls(&self) -> [u64; 2] {
        self.0.calls.each_ref().map(|count| count.load(Ordering::Relaxed))
    }

    fn largest_counter(&self) -> Option<(String, usize)> {
        self.0.largest_counter()
    }
}

/// A verdict in each of its forms.
#[pyclass(module = "quorate._core")]
struct Answer(PendingOutput);

#[pymethods]
impl Answer {
    fn text(&self) -> String {
        self.0.verdict().to_string()
    }

    fn json(&self) -> String {
        self.0.verdict().json().to_string()
    }

    fn svg(&self) -> Option<String> {
        self.0.verdict().trace().map(quorate_diagram::svg)
    }

    fn html(&self) -> Option<String> {
        self.0.verdict().trace().map(quorate_diagram::html)
    }

    /// Returns the run in JSON Lines, as `--trace` writes it.
    fn trace(&self) -> Option<String> {
        let verdict = self.0.verdict();
        let trace = verdict.trace()?;
        let events = trace.events.iter().map(|event| serde_json::json!(event));
        let lines = [serde_json::json!(trace.header)].into_iter().chain(events);
        Some(
            lines
                .chain([serde_json::json!(trace.footer)])
                .map(|line| format!("{line}\n"))
                .collect(),
        )
    }

    fn add_note(&mut self, note: String) {
        self.0.add_note(note);
    }

    fn write_files(&self) -> PyResult<()> {
        self.0.write_files().map_err(failure)
    }

    fn print(&self) -> PyResult<u8> {
        self.0.print().map_err(failure)
    }
}

fn number(code: ExitCode) -> u8 {
    (0..=u8::MAX).find(|number| ExitCode::from(*number) == code).unwrap_or(exit::INTERNAL)
}

/// Runs the program `quorate`, and returns its exit code.
#[pyfunction]
fn run_quorate(
    py: Python<'_>,
    subject: Option<&Bound<'_, PyAny>>,
    arguments: Vec<OsString>,
) -> PyResult<u8> {
    let program = program(&Arc::default(), subject)?;
    set_arguments(arguments);
    Ok(py.detach(|| number(program.run())))
}

/// Runs the program `quorate-test`, and returns its exit code.
#[pyfunction]
fn run_quorate_test(py: Python<'_>, arguments: Vec<OsString>) -> u8 {
    set_arguments(arguments);
    py.detach(|| number(quorate_test::main()))
}

/// Judges a history, and returns the report as text, JSON and SVG.
#[pyfunction]
fn judge(py: Python<'_>, arguments: Vec<String>) -> PyResult<(String, String, Option<String>)> {
    let result = py.detach(|| quorate_test::judge(&arguments));
    let report = result.map_err(|error| Failure::new_err((error.code, error.text)))?;
    Ok((report.text, report.json.to_string(), report.svg))
}

#[pymodule]
mod _core {
    #[pymodule_export]
    use super::codec::{Aliased, Codec, Frozen, TooDeep};
    #[pymodule_export]
    use super::{Answer, Failure, Question, judge, run_quorate, run_quorate_test};
}
