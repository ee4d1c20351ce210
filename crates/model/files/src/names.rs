//! What the name of a file says, and which files an output must not replace.

use std::fmt::{self, Display};
use std::io;
use std::path::{Path, PathBuf};

use crate::write::{NewFile, is_stream, resolved};

/// The endings of source files. No output has any of them, so such a name is a slip, as in
/// `check --trace a.py b.py`.
const SOURCE_ENDINGS: &[&str] = &[
    ".c", ".cc", ".cjs", ".clj", ".cpp", ".cs", ".erl", ".ex", ".exs", ".go", ".h", ".hpp", ".hs",
    ".ipynb", ".java", ".js", ".kt", ".lua", ".mjs", ".ml", ".php", ".pl", ".py", ".pyi", ".pyw",
    ".rb", ".rs", ".scala", ".sh", ".swift", ".tla", ".ts", ".zig",
];

/// Returns true if the name of a file ends in `ending`, such as `.toml`, in upper or lower case.
pub fn has_ending(path: impl AsRef<Path>, ending: &str) -> bool {
    let name = path.as_ref().as_os_str().as_encoded_bytes();
    let start = name.len().checked_sub(ending.len());
    start.is_some_and(|start| name[start..].eq_ignore_ascii_case(ending.as_bytes()))
}

/// Why a file cannot be an output.
#[derive(Debug)]
pub enum Clash {
    /// It is an input of the same command, or another of its outputs.
    NamedTwice(PathBuf),
    /// It is a program or its source code.
    Source(PathBuf),
    /// It cannot be written.
    Unwritable(PathBuf, io::Error),
}

impl Display for Clash {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::NamedTwice(path) => {
                write!(out, "{} is named twice: it would be overwritten", path.display())
            }
            Self::Source(path) => {
                write!(out, "{} names a program: give the output another name", path.display())
            }
            Self::Unwritable(path, why) => {
                write!(out, "{} cannot be written: {why}", path.display())
            }
        }
    }
}

impl std::error::Error for Clash {}

/// Checks, before any work is done, that an output can be written to `path` and would destroy
/// nothing. `others` are the inputs of the command, and its other outputs. No file is changed.
///
/// # Errors
/// If `path` is one of `others`, is a program, or cannot be written.
pub fn check_output(path: &Path, others: &[impl AsRef<Path>]) -> Result<(), Clash> {
    // A device or a pipe has no content to lose, so it may be named any number of times.
    if is_stream(path) && !path.is_file() {
        return Ok(());
    }

    let target = resolved(path);
    if others.iter().any(|other| resolved(other.as_ref()) == target) {
        return Err(Clash::NamedTwice(path.into()));
    }
    let is_source = |ending: &&str| has_ending(path, ending) || has_ending(&target, ending);
    if SOURCE_ENDINGS.iter().any(is_source) || is_program(&target) {
        return Err(Clash::Source(path.into()));
    }

    NewFile::create(path).map(drop).map_err(|why| Clash::Unwritable(path.into(), why))
}

/// Returns true if a file is a script or an executable, whatever its name. The mode does not tell,
/// since on some file systems every file is executable.
fn is_program(path: &Path) -> bool {
    let mut start = [0; 4];
    let read = std::fs::File::open(path).and_then(|mut file| io::Read::read(&mut file, &mut start));
    read.is_ok() && (start.starts_with(b"#!") || start == *b"\x7fELF")
}
