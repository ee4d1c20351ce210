//! Converts between the errors of the library, of the command-line program and of Python.
//!
//! All three are classified by the exit code of the program. The package's exceptions carry theirs
//! in the attribute `exit_code`.

use pyo3::prelude::*;
use quorate::Error;
use quorate_terminal::command_error::{CommandError, exit};

/// Why there is no verdict. An error of the library reaches the program without Python's lock.
pub(crate) enum Failure {
    Library(Error),
    Python(PyErr),
}

impl From<Error> for Failure {
    fn from(error: Error) -> Self {
        Self::Library(error)
    }
}

impl From<PyErr> for Failure {
    fn from(error: PyErr) -> Self {
        Self::Python(error)
    }
}

/// Returns the exception of `_errors.py` that has the error's exit code.
pub(crate) fn exception(error: impl Into<quorate_commands::Failure>) -> PyErr {
    let error = error.into().0;
    let (code, text) = (error.code, error.to_string());
    Python::attach(|py| {
        let module = py.import("quorate._errors");
        match module.and_then(|module| module.call_method1("from_core", (code, text))) {
            Ok(exception) => PyErr::from_value(exception),
            Err(error) => error,
        }
    })
}

impl From<Failure> for PyErr {
    fn from(failure: Failure) -> Self {
        match failure {
            Failure::Library(error) => exception(error),
            Failure::Python(error) => error,
        }
    }
}

impl From<Failure> for quorate_commands::Failure {
    fn from(failure: Failure) -> Self {
        match failure {
            Failure::Library(error) => error.into(),
            Failure::Python(error) => Python::attach(|py| {
                let described = py.import("quorate._errors").and_then(|module| {
                    module.call_method1("exit_code_and_text", (error.clone_ref(py),))?.extract()
                });
                let (code, text) =
                    described.unwrap_or_else(|_| (exit::INTERNAL, error.to_string()));
                Self(CommandError { code, text })
            }),
        }
    }
}
