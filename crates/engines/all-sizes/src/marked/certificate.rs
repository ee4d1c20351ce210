//! The certificate of a proof for all sizes and ballots. Prover and verifier share only these
//! types, and the trait `Machine`.
//!
//! The *text* of a message or of the content of a variable is what `Machine::describe` returns if
//! its ballots are named by [`ballot_names`]. The *form* of a message is the same for all marks:
//! its ballots are named as in [`FORM_NAMES`], and none of its names is the owner's.

use std::collections::{BTreeMap, BTreeSet};

use quorate_threshold::theorem::Theorem;
use quorate_threshold::{Threshold, ThresholdFact};
use serde::{Deserialize, Serialize};

/// The most ballots in one variable or message.
pub const DATUM_BALLOTS_MAX: usize = 4;

/// The names of the ballots in the form of a message, in ascending order.
pub const FORM_NAMES: [&str; DATUM_BALLOTS_MAX] = ["b1", "b2", "b3", "b4"];

/// The text of a log or an index in the form of a message.
pub const FORM_LOG: &str = "...";

/// Returns the names of the ballots of a datum, of which so many are below and above c.
///
/// # Panics
/// If either number is above [`DATUM_BALLOTS_MAX`].
pub fn ballot_names(below: usize, has_c: bool, above: usize) -> Vec<&'static str> {
    let mut names = ["y", "z", "a", "b"][DATUM_BALLOTS_MAX - below..].to_vec();
    names.extend(has_c.then_some("c"));
    names.extend(&["d", "e", "g", "h"][..above]);
    names
}

/// The requirements that hold if at most one value is ever decided.
pub const AGREEMENT: [&str; 3] = ["agreement", "uniform-agreement", "irrevocability"];

/// The requirements that hold if only proposed values are decided.
pub const VALIDITY: [&str; 2] = ["validity-proposed", "validity-all"];

/// The requirement that majorities vote for at most one value.
pub const ONE_VALUE_CHOSEN: &str = "one-value-chosen";

/// The requirement that no two processes apply different entries in one slot of a log.
pub const LOG_AGREEMENT: &str = "log-agreement";

/// The requirements that no handler fails, as Rust and Python name them.
pub const NO_FAILURE: [&str; 2] = ["no-panic", "no-exception"];

/// The requirement that a process with an input decides in its turn.
pub const TERMINATION: &str = "termination";

/// The index of the home of each message, by its text.
pub type Homes = BTreeMap<String, Option<usize>>;

/// A theorem about the handlers of a machine, with all that its proof had to search for.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Certificate {
    /// What is proved. The proof covers losses and duplicates even if this does not.
    pub theorem: Theorem,
    /// The parts, of which the first is the main part. A variable that no part names belongs to the
    /// main part.
    pub parts: Vec<Part>,
    /// The text of each message that can be sent, with the index of its home. A message whose steps
    /// change no variable may have none.
    pub messages: Homes,
    /// The form of the message, and the threshold, of the decisive rules.
    pub decisive: Vec<(String, Threshold)>,
    /// The facts about thresholds that the proof uses, each with the solver's certificate for its
    /// automaton, at the sizes of the theorem and with crashes.
    pub facts: Vec<(ThresholdFact, crate::certificate::Certificate)>,
}

/// Some variables of a process, and all that they can hold together.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Part {
    /// The names of the variables.
    pub variables: BTreeSet<String>,
    /// The states, also of a process that is down. Each has the name and the text of those
    /// variables that do not have their initial content. The two flags, and the sizes of the sets
    /// of voters, are left out.
    pub states: BTreeSet<BTreeMap<String, String>>,
}
