//! The extension module `quorate._core`: Python classes on Quorate's engines (decision 0046).
//!
//! The engines run protocols whose states they can clone, compare and hash. So the attributes of a
//! Python object are *frozen* into an immutable tree, and are *thawed* again for each call of a
//! handler. Such a call with its result is a *step*.
//!
//! - `tree` and `codec` freeze states and messages.
//! - `steps` calls each distinct step once, and caches it. `reuse` lets a step serve all states
//!   that agree in the attributes which it has read.
//! - `rounds` and `protocol` give the steps to the engines, and `symmetry` checks them in rounds.
//! - `class` runs a check, for the command line here and for the package's `functions`.
//! - `confinement` keeps the threads of that check away from the outside.
//! - `grading` has what `quorate grade` needs, and `files` reads and writes the user's files.
#![cfg(feature = "extension")]

mod anonymous;
mod automaton;
mod call;
mod class;
mod codec;
mod confinement;
mod declaration;
mod entry;
mod failed_calls;
mod failure;
mod files;
mod functions;
mod grading;
mod history;
mod instants;
mod problems;
mod properties;
mod protocol;
mod reuse;
mod rounds;
mod sequential;
mod session;
mod state;
mod statics;
mod steps;
mod symmetry;
mod tree;
mod variety;
mod waiting;

use std::cell::OnceCell;
use std::ffi::OsString;
use std::process::ExitCode;
use std::sync::Arc;

use pyo3::prelude::*;
use quorate::ballot_certificate::{CertificateFile, Verified};
use quorate::trace::Trace;
use quorate::{Catalogue, CatalogueEntry, Question};
use quorate_commands::{Interpreter, Noted};
use quorate_terminal::command_error::exit;
use quorate_terminal::executables::set_arguments;

use crate::class::Class;
use crate::failure::Failure;

/// Gives the program the class that its command names.
struct Loader {
    /// Maps `FILE.py[:CLASS]` and a name to a `Subject`.
    load: Py<PyAny>,
    class: OnceCell<Class>,
}

impl Loader {
    fn class(&self) -> &Class {
        self.class.get().expect("the program loads a protocol before it asks")
    }
}

impl Interpreter for Loader {
    fn load(&self, file: &str, name: &str) -> Result<CatalogueEntry, quorate_commands::Failure> {
        let subject =
            Python::attach(|py| self.load.call1(py, (file, name))).map_err(Failure::Python)?;
        let class = self.class.get_or_init(|| Class { session: Arc::default(), subject });
        Ok(class.entry().map_err(Failure::Python)?)
    }

    fn ask(&self, catalogue: &Catalogue, question: &Question) -> Noted {
        Ok(self.class().ask(catalogue, question)?)
    }

    fn replay(&self, catalogue: &Catalogue, trace: &Trace) -> Noted {
        Ok(self.class().replay(catalogue, trace)?)
    }

    fn verify(
        &self,
        catalogue: &Catalogue,
        file: &CertificateFile,
    ) -> Result<Verified, quorate_commands::Failure> {
        Ok(self.class().verify(catalogue, file)?)
    }
}

/// Returns the number of an exit code. The standard library offers only to compare them.
fn number(code: ExitCode) -> u8 {
    (0..=u8::MAX).find(|number| ExitCode::from(*number) == code).unwrap_or(exit::INTERNAL)
}

/// Runs the program `quorate`, and returns its exit code.
#[pyfunction]
fn run_quorate(py: Python<'_>, load: Py<PyAny>, arguments: Vec<OsString>) -> u8 {
    set_arguments(arguments);
    py.detach(|| {
        let loader = Loader { load, class: OnceCell::new() };
        let code = number(quorate_cli::program().run_with(Some(&loader)));

        // Returning needs Python's lock, which a handler that does not end may keep for ever.
        if loader.class.get().is_some_and(|class| class.session.is_stopped()) {
            std::process::exit(code.into());
        }
        code
    })
}

/// Runs the program `quorate-test`, and returns its exit code.
#[pyfunction]
fn run_quorate_test(py: Python<'_>, arguments: Vec<OsString>) -> u8 {
    set_arguments(arguments);
    py.detach(|| number(quorate_test::main()))
}

#[pymodule]
mod _core {
    #[pymodule_export]
    use super::codec::{Aliased, Codec, Frozen, TooDeep};
    #[pymodule_export]
    use super::confinement::{call_confined, has_tried_to_connect, is_confined, take_refused_call};
    #[pymodule_export]
    use super::files::{check_output, excerpt, print, print_error, read_text, write};
    #[pymodule_export]
    use super::functions::{Engine, Run, keywords};
    #[pymodule_export]
    use super::grading::{confine_process, is_homework_in_python, read_assignment, usable_cores};
    #[pymodule_export]
    use super::history::History;
    #[pymodule_export]
    use super::{run_quorate, run_quorate_test};
}
