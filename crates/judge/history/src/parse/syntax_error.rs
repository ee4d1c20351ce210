//! The error of the parsers of EDN and JSON.

/// A syntax error and its position in the input.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct SyntaxError {
    /// The byte offset in the input at which the syntax error was found.
    pub(super) at: usize,
    /// The description of the syntax error, without a final full stop.
    pub(super) message: String,
    /// Whether more text could remove the error.
    pub(super) is_unfinished: bool,
    /// Whether a limit of time or memory has stopped the parser, so that the text may be right.
    pub(super) is_stopped: bool,
}

impl SyntaxError {
    pub(crate) fn new(at: usize, message: impl Into<String>) -> Self {
        Self { at, message: message.into(), is_unfinished: false, is_stopped: false }
    }
}
