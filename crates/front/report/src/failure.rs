//! The error that ends a command.

use quorate::Error;
use quorate_terminal::command_error::{CommandError, exit};

/// What is wrong and how to repair it, with the exit code for that.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Failure(pub CommandError);

impl Failure {
    /// Creates a failure for an invalid command line.
    pub fn usage(text: impl Into<String>) -> Self {
        Self(CommandError::usage(text))
    }

    /// Creates a failure for an unreadable, malformed or incompatible file.
    pub fn file(text: impl Into<String>) -> Self {
        Self(CommandError::file(text))
    }

    /// Creates a failure for a bug in the program.
    pub fn internal(text: impl Into<String>) -> Self {
        Self(CommandError::internal(text))
    }
}

impl From<CommandError> for Failure {
    fn from(error: CommandError) -> Self {
        Self(error)
    }
}

impl From<Error> for Failure {
    fn from(error: Error) -> Self {
        let code = match error {
            Error::Question { .. } => exit::USAGE,
            Error::Read { .. }
            | Error::Write { .. }
            | Error::Scenario { .. }
            | Error::File(_)
            | Error::Adapter(_) => exit::FILE,
            Error::Unfinished(_) => exit::INCONCLUSIVE,
            Error::Defect(_) => exit::INTERNAL,
        };
        Self(CommandError { code, text: error.text().for_command_line() })
    }
}
