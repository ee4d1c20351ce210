//! Converts between the errors of the library, of the program and of Python.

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
    let CommandError { code, text } = error.into().0;
    Python::attach(|py| {
        let made =
            py.import("quorate._errors").and_then(|it| it.call_method1("from_core", (code, text)));
        made.map_or_else(|error| error, PyErr::from_value)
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
                let code = error.value(py).getattr("exit_code").and_then(|code| code.extract());
                let code = code.inspect_err(|_| error.display(py)).unwrap_or(exit::INTERNAL);
                Self(CommandError { code, text: error.value(py).to_string() })
            }),
        }
    }
}
