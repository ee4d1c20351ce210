//! The violations that the lint checks report.

use std::fmt::{self, Display};

/// A violation of a project rule, at a line of a file.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) struct LintFinding {
    /// The path, relative to the project root, of the file that violates a lint rule.
    pub(crate) path: String,
    /// The number, from 1, of the line that violates a lint rule.
    pub(crate) line: usize,
    /// The description of the lint violation.
    pub(crate) message: String,
}

impl Display for LintFinding {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(out, "{}:{}: {}", self.path, self.line, self.message)
    }
}

/// The lint violations in one file, as line numbers with messages.
pub(crate) type LintFindingsByLine = Vec<(usize, String)>;
