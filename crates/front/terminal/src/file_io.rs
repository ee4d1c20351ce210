//! Reading and writing a command's files, and detecting their format.

use std::io::Read;
use std::path::Path;

use quorate_files::{Clash, ReadError};

use crate::command_error::CommandError;
use crate::output::OutputArgs;

/// The largest file that is read as a whole, in bytes.
const TEXT_MAX: u64 = 1 << 30;

/// The number of bytes at the start of an input file that are scanned to detect its format.
const HEADER_MAX: u64 = 1 << 16;

/// The schema identifier of the file in which the `drive` command saves a test run of external
/// nodes.
pub const DRIVE_SCHEMA: &str = "quorate/drive";

/// The format of an input file, detected from its first bytes.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum InputFileFormat {
    /// The file is a recorded trace of a run of one of Quorate's protocols.
    Trace,
    /// The file is a test run of external nodes, saved by the `drive` command.
    Drive,
    /// Any other file, or an unreadable one. A pipe is not inspected: it can be read only once.
    Other,
}

impl InputFileFormat {
    /// Detects the format of the file at `path`.
    pub fn of(path: &Path) -> Self {
        let mut start = Vec::new();
        let file = path.is_file().then(|| quorate_files::open_text(path).ok()).flatten();
        file.and_then(|file| file.take(HEADER_MAX).read_to_end(&mut start).ok());
        let start = String::from_utf8_lossy(&start);
        let start = start.trim_ascii_start();
        if start.starts_with("{\"") && start.contains("\"quorate/trace\"") {
            Self::Trace
        } else if start.starts_with('{') && start.contains(&format!("\"{DRIVE_SCHEMA}\"")) {
            Self::Drive
        } else {
            Self::Other
        }
    }
}

/// Checks, before any work is done, that each requested output file is writable and differs from
/// the other outputs and from `others`.
///
/// # Errors
/// If an output file is not writable or is named twice.
pub fn check_outputs(output: &OutputArgs, others: &[&Path]) -> Result<(), CommandError> {
    let mut taken = others.to_vec();
    for path in [&output.svg, &output.html, &output.trace].into_iter().flatten() {
        check_output(path, &taken)?;
        taken.push(path);
    }
    Ok(())
}

/// Checks that `path` is writable and is neither a program nor one of `others`, without changing
/// the file.
///
/// # Errors
/// If it cannot be written, or would destroy something.
pub fn check_output(path: &Path, others: &[&Path]) -> Result<(), CommandError> {
    Ok(quorate_files::check_output(path, others)?)
}

/// Creates or replaces a file.
///
/// # Errors
/// If it cannot be written. The old file is then unchanged.
pub fn write(path: &Path, bytes: &[u8]) -> Result<(), CommandError> {
    quorate_files::write(path, bytes).map_err(|why| Clash::Unwritable(path.into(), why).into())
}

/// Reads a file as text, or standard input if `path` is `-`.
///
/// # Errors
/// If it cannot be read, is larger than 1 GiB, or is not text.
pub fn read_text(path: &Path) -> Result<String, CommandError> {
    if path.as_os_str() == "-" {
        return Ok(quorate_files::text_of(std::io::stdin(), path, TEXT_MAX)?);
    }
    Ok(quorate_files::read_text(path, TEXT_MAX)?)
}

impl From<Clash> for CommandError {
    fn from(clash: Clash) -> Self {
        match clash {
            Clash::NamedTwice(_) | Clash::Source(_) => Self::usage(clash.to_string()),
            Clash::Unwritable(..) => Self::file(clash.to_string()),
        }
    }
}

impl From<ReadError> for CommandError {
    fn from(error: ReadError) -> Self {
        Self::file(error.to_string())
    }
}
