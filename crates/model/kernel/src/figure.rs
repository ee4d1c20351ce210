//! What a picture shows of a process.

use alloc::string::{String, ToString};
use alloc::vec::Vec;

use crate::Process;

/// One part of what a process knows: see [`Context::draw`](crate::Context::draw).
///
/// A value in a text gets its colour and shape if it is written with [`Value::marked`].
///
/// [`Value::marked`]: crate::Value::marked
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Figure {
    /// Nothing. It removes the figure of the same name.
    None,
    /// A few words.
    Text(String),
    /// The role of the process that leads, such as `king`.
    Leader(&'static str),
    /// Any other role, such as `follower`.
    Role(&'static str),
    /// Votes against a threshold.
    Tally {
        /// What is counted.
        caption: String,
        /// The voter or the value of each vote that counts.
        votes: Vec<String>,
        /// The least number of votes that is enough.
        needed: usize,
    },
    /// A log, or a chain of blocks.
    Log {
        /// The entries, from the first.
        entries: Vec<String>,
        /// How many of them are committed.
        committed: usize,
    },
    /// A result, and the trees of those that it was computed from.
    Tree(String, Vec<Self>),
}

impl Figure {
    /// The name of the [`Figure::Text`] that has the lines of code of a step.
    pub const CODE: &'static str = "(code)";
    /// The name of the text that has a line for each use of a variable in a step: the name of the
    /// variable, the kind of use (`read`, `write` or `whole`) and the numbered line of code, with
    /// tabs between them. Only a proof for all ballots asks for it.
    #[doc(hidden)]
    pub const USES: &'static str = "(uses)";

    /// Creates a tally of processes.
    pub fn voters(caption: String, all: impl Iterator<Item = Process>, needed: usize) -> Self {
        Self::Tally { caption, votes: all.map(|it| it.to_string()).collect(), needed }
    }
}
