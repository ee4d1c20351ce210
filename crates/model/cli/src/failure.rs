//! How the program ends when it cannot do what was asked.

use std::fmt::{self, Display};

/// The exit codes that scripts rely on.
pub mod exit {
    /// Success, or the verdict that `--expect` names.
    pub const AS_EXPECTED: u8 = 0;
    /// Another verdict than `--expect` names, or a failure of the operating system.
    pub const NOT_AS_EXPECTED: u8 = 1;
    /// The command line is wrong.
    pub const USAGE: u8 = 2;
    /// A file is bad or does not fit.
    pub const FILE: u8 = 3;
    /// Agreement or another safety requirement is violated.
    pub const SAFETY: u8 = 10;
    /// Validity is violated.
    pub const VALIDITY: u8 = 11;
    /// Termination is violated.
    pub const TERMINATION: u8 = 12;
    /// There is no verdict, since the time or the memory was used up.
    pub const INCONCLUSIVE: u8 = 20;
    /// The program has a defect.
    pub const INTERNAL: u8 = 70;
    /// Ended by Ctrl-C, as a shell has it: 128 and the number of the signal.
    pub const INTERRUPTED: u8 = 130;
}

/// A sentence that says what is wrong and what would be right, and the exit code.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Failure {
    /// One of [`exit`].
    pub code: u8,
    /// The sentence, without the name of the program.
    pub text: String,
}

impl Failure {
    /// The command line asks for something that does not exist.
    pub fn usage(text: impl Into<String>) -> Self {
        Self { code: exit::USAGE, text: text.into() }
    }

    /// A file is bad, or does not fit.
    pub fn file(text: impl Into<String>) -> Self {
        Self { code: exit::FILE, text: text.into() }
    }

    /// The program is wrong, not the user.
    pub fn internal(text: impl Into<String>) -> Self {
        Self { code: exit::INTERNAL, text: text.into() }
    }

    /// Two engines disagree, so that neither's answer is given. `line` asks the question again.
    pub fn disagreement(what: impl Display, line: &str) -> Self {
        Self::internal(format!(
            "Quorate has a defect, and gives no verdict: {what}. Please report this with the \
             command `{line}`. One cause is not ours: handlers must be deterministic, and `Eq` \
             and `Hash` must cover all that a handler reads."
        ))
    }
}

impl Display for Failure {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.write_str(&self.text)
    }
}

impl std::error::Error for Failure {}

/// The known word nearest to one that is not known, if any is near.
pub fn nearest<'w>(word: &str, known: impl IntoIterator<Item = &'w str>) -> Option<&'w str> {
    let closeness = |candidate: &str| {
        let plain = strsim::normalized_damerau_levenshtein(word, candidate);
        if !word.is_empty() && candidate.starts_with(word) { plain.max(0.8) } else { plain }
    };
    let scored = known.into_iter().map(|candidate| (closeness(candidate), candidate));
    // Of two that are as near, the shorter one.
    let order =
        |a: &(f64, &str), b: &(f64, &str)| a.0.total_cmp(&b.0).then(b.1.len().cmp(&a.1.len()));
    let best = scored.max_by(order);
    best.filter(|(score, _)| *score >= 0.5).map(|(_, candidate)| candidate)
}

/// `: did you mean ...?`, or nothing.
pub fn hint<'w>(word: &str, known: impl IntoIterator<Item = &'w str>) -> String {
    nearest(word, known).map(|near| format!("; did you mean {near}?")).unwrap_or_default()
}
