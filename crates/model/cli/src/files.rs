//! Files that a command reads or writes.

use std::io::{Read, Write};
use std::path::Path;

use crate::failure::Failure;
use crate::output::OutputArgs;

/// The largest file that is read as a whole, in bytes.
const TEXT_MAX: u64 = 1 << 30;

/// The number of bytes at the start of a file in which its schema is looked for.
const HEADER_MAX: u64 = 1 << 16;

/// The schema of the file in which `drive` saves a run.
pub const DRIVE_SCHEMA: &str = "quorate/drive";

/// What the start of a file says about its content.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Kind {
    /// A trace of one of Quorate's protocols.
    Trace,
    /// A run that `drive` has saved.
    Drive,
    /// Another object of JSON.
    Object,
    /// Anything else, or what cannot be read. A pipe is not looked at: it can be read only once.
    Other,
}

impl Kind {
    /// The kind of a file.
    pub fn of(path: &Path) -> Self {
        let mut start = Vec::new();
        let file = path.is_file().then(|| std::fs::File::open(path).ok()).flatten();
        file.and_then(|file| file.take(HEADER_MAX).read_to_end(&mut start).ok());
        let start = String::from_utf8_lossy(&start);
        if start.chars().take(64).collect::<String>().contains(DRIVE_SCHEMA) {
            Self::Drive
        } else if !start.trim_ascii_start().starts_with("{\"") {
            Self::Other
        } else if start.contains("\"schema\"") || start.contains("\"quorate/trace\"") {
            Self::Trace
        } else {
            Self::Object
        }
    }
}

/// Checks, before any work is done, that what was asked for can be written, and is none of the
/// other files that were named.
///
/// # Errors
/// If one of them is not so.
pub fn check_outputs(output: &OutputArgs, others: &[&Path]) -> Result<(), Failure> {
    let mut taken = others.to_vec();
    for path in [&output.svg, &output.html, &output.trace].into_iter().flatten() {
        check_output(path, &taken)?;
        taken.push(path);
    }
    Ok(())
}

/// Checks the same of one file.
///
/// # Errors
/// If it cannot be written, or is one of `others`.
pub fn check_output(path: &Path, others: &[&Path]) -> Result<(), Failure> {
    let shown = path.display();
    if others.iter().any(|other| is_same(path, other)) {
        return Err(Failure::usage(format!("{shown} is named twice: it would be overwritten")));
    }
    let existed = path.exists();
    std::fs::OpenOptions::new()
        .append(true)
        .create(true)
        .open(path)
        .map_err(|error| Failure::file(format!("{shown} cannot be written: {error}")))?;
    if !existed {
        let _ = std::fs::remove_file(path);
    }
    Ok(())
}

/// True if two paths name one file. A device can be written to any number of times.
fn is_same(a: &Path, b: &Path) -> bool {
    let real = |path: &Path| path.canonicalize().unwrap_or_else(|_| path.to_path_buf());
    real(a) == real(b) && (!a.exists() || a.is_file())
}

/// Writes a file.
///
/// # Errors
/// If it cannot be created or written.
pub fn write(path: &Path, bytes: &[u8]) -> Result<(), Failure> {
    let failed = |error| Failure::file(format!("{} cannot be written: {error}", path.display()));
    let mut file = std::fs::File::create(path).map_err(failed)?;
    file.write_all(bytes).map_err(failed)
}

/// Reads a file as text; from standard input if its name is `-`.
///
/// # Errors
/// If it cannot be read, is larger than 1 GiB, or is not UTF-8.
pub fn read_text(path: &Path) -> Result<String, Failure> {
    let shown = path.display();
    let failed = |error| Failure::file(format!("{shown} cannot be read: {error}"));
    let file: Box<dyn Read> = match path.as_os_str() == "-" {
        true => Box::new(std::io::stdin()),
        false => Box::new(std::fs::File::open(path).map_err(failed)?),
    };
    let mut bytes = Vec::new();
    file.take(TEXT_MAX + 1).read_to_end(&mut bytes).map_err(failed)?;
    if bytes.len() as u64 > TEXT_MAX {
        return Err(Failure::file(format!("{shown} is too large: a file has at most 1 GiB")));
    }
    String::from_utf8(bytes).map_err(|error| {
        let good = &error.as_bytes()[..error.utf8_error().valid_up_to()];
        let line = good.iter().filter(|byte| **byte == b'\n').count() + 1;
        let start = good.iter().rposition(|byte| *byte == b'\n').map_or(0, |at| at + 1);
        let column = String::from_utf8_lossy(&good[start..]).chars().count() + 1;
        Failure::file(format!("{shown}:{line}:{column}: this is not text in UTF-8"))
    })
}
