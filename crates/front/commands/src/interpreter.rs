//! How a program that runs inside Python answers for the protocols in Python files.

use std::path::Path;

use quorate::ballot_certificate::{CertificateFile, Verified};
use quorate::trace::Trace;
use quorate::{Catalogue, CatalogueEntry, Question, Verdict};
use quorate_terminal::executables::{self, PYTHON, remark};

use crate::failure::Failure;
use crate::siblings::is_python;

/// A verdict, with further paragraphs for its answer.
pub type Noted = Result<(Verdict, Vec<String>), Failure>;

/// Loads the protocol that a command names, and then asks the library about it.
pub trait Interpreter {
    /// Returns the protocol of `FILE.py` or `FILE.py:CLASS`, under the given name.
    ///
    /// # Errors
    /// If the file has no such protocol.
    fn load(&self, file: &str, name: &str) -> Result<CatalogueEntry, Failure>;

    /// Does what [`quorate::ask()`] does.
    ///
    /// # Errors
    /// Also if the protocol cannot be checked as it is written.
    fn ask(&self, catalogue: &Catalogue, question: &Question) -> Noted;

    /// Does what [`quorate::replay`] does.
    ///
    /// # Errors
    /// Also if the protocol cannot be checked as it is written.
    fn replay(&self, catalogue: &Catalogue, trace: &Trace) -> Noted;

    /// Does what [`CertificateFile::verify`] does.
    ///
    /// # Errors
    /// Also if the protocol cannot be checked as it is written.
    fn verify(&self, catalogue: &Catalogue, file: &CertificateFile) -> Result<Verified, Failure>;
}

pub(crate) fn without_notes(verdict: quorate::Result<Verdict>) -> Noted {
    Ok((verdict?, Vec::new()))
}

/// The protocols that a command can name: those of the catalogue, and those in Python files.
pub(crate) struct Protocols<'p> {
    pub(crate) catalogue: Catalogue,
    pub(crate) python: Option<&'p dyn Interpreter>,
}

impl<'p> Protocols<'p> {
    /// If `file` is in Python, adds its protocol and returns the interpreter. A program that has
    /// none passes its whole command on to the Python package, and ends.
    ///
    /// Loading runs the file. So if it is `named_by` another file and not by the user, that is said
    /// first.
    pub(crate) fn load(
        &mut self,
        file: &str,
        name: &str,
        named_by: Option<&Path>,
    ) -> Result<Option<&'p dyn Interpreter>, Failure> {
        if !is_python(file) {
            return Ok(None);
        }
        let Some(python) = self.python else { std::process::exit(PYTHON.forward()?.into()) };
        if let Some(other) = named_by {
            let (program, other) = (executables::name(), other.display());
            remark(&format!("{program}: running the Python code in {file}, which {other} names"));
        }
        self.catalogue.add(python.load(file, name)?);
        Ok(Some(python))
    }

    pub(crate) fn ask(&mut self, question: &Question) -> Noted {
        self.ask_for(question, question.origin.as_ref().map(|origin| Path::new(&origin.name)))
    }

    /// Asks a question, which may come from a file.
    pub(crate) fn ask_for(&mut self, question: &Question, file: Option<&Path>) -> Noted {
        let name = question.subject.protocol.as_deref().unwrap_or_default();
        match self.load(name, name, file)? {
            Some(python) => python.ask(&self.catalogue, question),
            None => without_notes(quorate::ask(&self.catalogue, question)),
        }
    }
}
