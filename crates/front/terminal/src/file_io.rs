//! Reading and writing a command's files, and detecting their format.

use std::io::{Read, Write};
use std::path::Path;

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
        let file = path.is_file().then(|| std::fs::File::open(path).ok()).flatten();
        file.and_then(|file| file.take(HEADER_MAX).read_to_end(&mut start).ok());
        let start = String::from_utf8_lossy(&start);
        if start.chars().take(64).collect::<String>().contains(DRIVE_SCHEMA) {
            Self::Drive
        } else if start.trim_ascii_start().starts_with("{\"") && start.contains("\"quorate/trace\"")
        {
            Self::Trace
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

/// Checks that `path` is writable and differs from `others`, without changing the file.
///
/// # Errors
/// If it cannot be written, or is one of `others`.
pub fn check_output(path: &Path, others: &[&Path]) -> Result<(), CommandError> {
    let name = path.display();
    if others.iter().any(|other| is_same_file(path, other)) {
        return Err(CommandError::usage(format!("{name} is named twice: it would be overwritten")));
    }
    let existed = path.exists();
    std::fs::OpenOptions::new()
        .append(true)
        .create(true)
        .open(path)
        .map_err(|error| CommandError::file(format!("{name} cannot be written: {error}")))?;
    if !existed {
        let _ = std::fs::remove_file(path);
    }
    Ok(())
}

/// Returns true if two paths name the same regular file. A device may be named any number of times.
fn is_same_file(a: &Path, b: &Path) -> bool {
    let real = |path: &Path| {
        // A file that does not exist yet is known by its folder and its name.
        let in_folder = || {
            let folder = std::path::absolute(path).ok()?.parent()?.canonicalize().ok()?;
            Some(folder.join(path.file_name()?))
        };
        path.canonicalize().ok().or_else(in_folder).unwrap_or_else(|| path.to_path_buf())
    };
    real(a) == real(b) && (!a.exists() || a.is_file())
}

/// Writes a file.
///
/// # Errors
/// If it cannot be created or written.
pub fn write(path: &Path, bytes: &[u8]) -> Result<(), CommandError> {
    let failed =
        |error| CommandError::file(format!("{} cannot be written: {error}", path.display()));
    let mut file = std::fs::File::create(path).map_err(failed)?;
    file.write_all(bytes).map_err(failed)
}

/// Reads a file as UTF-8 text, or standard input if `path` is `-`.
///
/// # Errors
/// If it cannot be read, is larger than 1 GiB, or is not UTF-8.
pub fn read_text(path: &Path) -> Result<String, CommandError> {
    let name = path.display();
    let failed = |error| CommandError::file(format!("{name} cannot be read: {error}"));
    let file: Box<dyn Read> = match path.as_os_str() == "-" {
        true => Box::new(std::io::stdin()),
        false => Box::new(std::fs::File::open(path).map_err(failed)?),
    };
    let mut bytes = Vec::new();
    file.take(TEXT_MAX + 1).read_to_end(&mut bytes).map_err(failed)?;
    if bytes.len() as u64 > TEXT_MAX {
        return Err(CommandError::file(format!("{name} is too large: a file has at most 1 GiB")));
    }
    String::from_utf8(bytes).map_err(|error| {
        let valid = &error.as_bytes()[..error.utf8_error().valid_up_to()];
        let line = valid.iter().filter(|byte| **byte == b'\n').count() + 1;
        let start = valid.iter().rposition(|byte| *byte == b'\n').map_or(0, |at| at + 1);
        let column = String::from_utf8_lossy(&valid[start..]).chars().count() + 1;
        CommandError::file(format!("{name}:{line}:{column}: this is not text in UTF-8"))
    })
}
