//! Errors of the command-line programs, their exit codes, and spelling suggestions.

use std::fmt::{self, Display};

use quorate_trace::text::printable;
pub use quorate_trace::text::{closest_match, hint};

/// The most characters of a line of a message, and how many are shown of each end of a longer one.
const LINE_MAX: usize = 2_000;
const KEPT_OF_LONG_LINE: usize = 300;

/// The exit codes that scripts rely on.
pub mod exit {
    /// The exit code for success, or for the verdict that `--expect` names.
    pub const AS_EXPECTED: u8 = 0;
    /// The exit code when the verdict differs from the one that `--expect` names, or an
    /// operating-system call failed.
    pub const NOT_AS_EXPECTED: u8 = 1;
    /// The exit code for an invalid command line.
    pub const USAGE: u8 = 2;
    /// The exit code for an unreadable, malformed or incompatible file.
    pub const FILE: u8 = 3;
    /// The exit code when agreement or another safety requirement is violated.
    pub const SAFETY: u8 = 10;
    /// The exit code when the checked protocol violates validity.
    pub const VALIDITY: u8 = 11;
    /// The exit code when the checked protocol violates termination.
    pub const TERMINATION: u8 = 12;
    /// The exit code when there is no verdict, for example because the time or memory limit was
    /// reached.
    pub const INCONCLUSIVE: u8 = 20;
    /// The exit code for an internal error, which means that the program has a bug.
    pub const INTERNAL: u8 = 70;
    /// The exit code after Ctrl-C: 128 plus SIGINT, as shells report it.
    pub const INTERRUPTED: u8 = 130;
}

/// An error that ends a command: a message that says what is wrong and how to fix it, and an exit
/// code.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct CommandError {
    /// The exit code, one of the constants in [`exit`].
    pub code: u8,
    /// The error message, without the program's name.
    pub text: String,
}

impl CommandError {
    /// Creates an error for an invalid command line.
    pub fn usage(text: impl Into<String>) -> Self {
        Self { code: exit::USAGE, text: text.into() }
    }

    /// Creates an error for an unreadable, malformed or incompatible file.
    pub fn file(text: impl Into<String>) -> Self {
        Self { code: exit::FILE, text: text.into() }
    }

    /// Creates an error for a bug in the program.
    pub fn internal(text: impl Into<String>) -> Self {
        Self { code: exit::INTERNAL, text: text.into() }
    }

    /// Creates the internal error for two engines that disagree, so that no verdict is given.
    /// `line` is the command that reproduces it.
    pub fn disagreement(what: impl Display, line: &str) -> Self {
        Self::internal(format!(
            "Quorate has a defect, and gives no verdict: {what}. Please report this with the \
             command `{line}`. If the protocol is yours, check first: handlers must be \
             deterministic, and `Eq` and `Hash` must cover all that a handler reads."
        ))
    }
}

/// A message may repeat what a user has given, so it is shown without control characters, and
/// without the middle of a long line.
impl Display for CommandError {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        for line in self.text.split_inclusive('\n') {
            let mut starts = line.char_indices().map(|(at, _)| at);
            if line.chars().nth(LINE_MAX).is_some()
                && let Some(from) = starts.nth(KEPT_OF_LONG_LINE)
                && let Some(to) = starts.nth_back(KEPT_OF_LONG_LINE)
            {
                write!(out, "{}…{}", printable(&line[..from]), printable(&line[to..]))?;
            } else {
                out.write_str(&printable(line))?;
            }
        }
        Ok(())
    }
}

impl std::error::Error for CommandError {}
