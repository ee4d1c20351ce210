//! Lets the package read, write and print as the programs do. Each failure is an exception of
//! `_errors.py`, with the text and the exit code that the programs have for it.

use std::io::Write;
use std::path::PathBuf;

use pyo3::prelude::*;
use quorate_terminal::command_error::CommandError;
use quorate_terminal::{file_io, output};

use crate::failure::exception;

/// Reads a text in UTF-8 or UTF-16 of at most `bytes_max` bytes.
#[pyfunction]
pub(crate) fn read_text(py: Python<'_>, path: PathBuf, bytes_max: u64) -> PyResult<String> {
    let text = py.detach(|| quorate_files::read_text(&path, bytes_max));
    text.map_err(|error| exception(CommandError::from(error)))
}

/// Creates or replaces a file. If that fails, the old file is unchanged.
#[pyfunction]
pub(crate) fn write(py: Python<'_>, path: PathBuf, content: &[u8]) -> PyResult<()> {
    py.detach(|| file_io::write(&path, content)).map_err(exception)
}

/// Checks that `path` can be written, and is neither a program nor one of `others`.
#[pyfunction]
pub(crate) fn check_output(path: PathBuf, others: Vec<PathBuf>) -> PyResult<()> {
    let checked = quorate_files::check_output(&path, &others);
    checked.map_err(|clash| exception(CommandError::from(clash)))
}

/// Returns a user's text as a message repeats it: only the beginning, if it is long.
#[pyfunction]
pub(crate) fn excerpt(text: &str) -> String {
    quorate_files::excerpt(text).into_owned()
}

/// Prints whole lines to standard output, in UTF-8. A closed pipe is no error.
#[pyfunction]
pub(crate) fn print(py: Python<'_>, text: &str) -> PyResult<()> {
    py.detach(|| output::print(text)).map_err(exception)
}

/// Prints to standard error. If that fails, there is no place to say so.
#[pyfunction]
pub(crate) fn print_error(py: Python<'_>, text: &str) {
    py.detach(|| drop(std::io::stderr().write_all(text.as_bytes())));
}
