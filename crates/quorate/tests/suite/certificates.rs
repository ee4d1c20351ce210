//! Reads a certificate that a test has edited.

use std::path::Path;

use quorate::Saved;
use quorate::ballot_certificate::CertificateFile;

/// Returns the certificate for ballots in the file at `path`, which has the present version.
pub(crate) fn read_certificate(path: &Path) -> quorate::Result<CertificateFile> {
    match CertificateFile::read(path, &std::fs::read_to_string(path).unwrap())? {
        Saved::Current(file) => Ok(file),
        Saved::Outdated(question) => panic!("the certificate of {question} is outdated"),
    }
}
