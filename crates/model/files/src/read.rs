//! Turns a user's file into text. A file is in UTF-8, unless a byte order mark says UTF-16.

use std::borrow::Cow;
use std::fmt::{self, Display};
use std::fs::File;
use std::io::{self, Read};
use std::path::{Path, PathBuf};

use encoding_rs_io::DecodeReaderBytesBuilder;

/// The most characters of a user's line that a message repeats.
const EXCERPT_MAX: usize = 200;

/// Why a file cannot be read as text. Its message begins with the name of the file.
#[derive(Debug)]
pub enum ReadError {
    /// The operating system has refused.
    Io(PathBuf, io::Error),
    /// The file is larger than the given number of bytes.
    TooLarge(PathBuf, u64),
    /// The file has another encoding, or is no text.
    NotText {
        /// The file.
        path: PathBuf,
        /// The line of the first such byte, from 1.
        line: usize,
        /// Its column in characters, from 1.
        column: usize,
    },
}

impl Display for ReadError {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Io(path, why) => write!(out, "{} cannot be read: {why}", path.display()),
            Self::TooLarge(path, most) => {
                let (number, unit) = match most.trailing_zeros() {
                    30.. => (most >> 30, "GiB"),
                    20.. => (most >> 20, "MiB"),
                    10.. => (most >> 10, "KiB"),
                    _ => (*most, "bytes"),
                };
                write!(out, "{} is too large: the limit is {number} {unit}", path.display())
            }
            Self::NotText { path, line, column } => write!(
                out,
                "{}:{line}:{column}: this is not text in UTF-8, or in UTF-16 with a byte order \
                 mark: save the file as UTF-8",
                path.display()
            ),
        }
    }
}

impl std::error::Error for ReadError {}

/// Returns the text of `bytes` in UTF-8, without a byte order mark. Bytes that are invalid in UTF-8
/// pass unchanged, so that the caller can say where they are.
pub fn decoded<R: Read>(bytes: R) -> impl Read {
    DecodeReaderBytesBuilder::new().utf8_passthru(true).strip_bom(true).build(bytes)
}

/// Opens a file that is too large to be read at once. See [`decoded`].
///
/// # Errors
/// If it cannot be opened.
pub fn open_text(path: &Path) -> Result<impl Read + use<>, ReadError> {
    File::open(path).map(decoded).map_err(|why| ReadError::Io(path.into(), why))
}

/// Reads a whole file of at most `bytes_max` bytes.
///
/// # Errors
/// If it cannot be read, is too large, or is not text.
pub fn read_text(path: &Path, bytes_max: u64) -> Result<String, ReadError> {
    let file = File::open(path).map_err(|why| ReadError::Io(path.into(), why))?;
    if file.metadata().is_ok_and(|found| found.is_file() && found.len() > bytes_max) {
        return Err(ReadError::TooLarge(path.into(), bytes_max));
    }
    text_of(file, path, bytes_max)
}

/// Like [`read_text`], for a stream such as standard input. An error calls it `name`.
///
/// # Errors
/// If it cannot be read, is too large, or is not text.
pub fn text_of(stream: impl Read, name: &Path, bytes_max: u64) -> Result<String, ReadError> {
    let mut bytes = Vec::new();
    let read = decoded(stream).take(bytes_max.saturating_add(1)).read_to_end(&mut bytes);
    read.map_err(|why| ReadError::Io(name.into(), why))?;
    if bytes.len() as u64 > bytes_max {
        return Err(ReadError::TooLarge(name.into(), bytes_max));
    }

    // None of our formats has a zero byte, whereas UTF-16 without its mark has many.
    let not_text = |before: &[u8]| {
        let before = String::from_utf8_lossy(before);
        let line = before.matches('\n').count() + 1;
        let column = before.chars().rev().take_while(|letter| *letter != '\n').count() + 1;
        ReadError::NotText { path: name.into(), line, column }
    };
    let text = String::from_utf8(bytes)
        .map_err(|error| not_text(&error.as_bytes()[..error.utf8_error().valid_up_to()]))?;
    match text.find('\0') {
        Some(zero) => Err(not_text(&text.as_bytes()[..zero])),
        None => Ok(text),
    }
}

/// Returns a user's text as a message repeats it: only the beginning, if it is long.
pub fn excerpt(text: &str) -> Cow<'_, str> {
    match text.char_indices().nth(EXCERPT_MAX) {
        Some((end, _)) => Cow::Owned(format!("{}…", &text[..end])),
        None => Cow::Borrowed(text),
    }
}
