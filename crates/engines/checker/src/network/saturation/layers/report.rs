//! Why a search for a proof for any number of ballots may end early, and the text of a process for
//! the report. An interrupted search proves nothing.

use quorate_kernel::any::AnyProtocol;
use quorate_kernel::engine::ballot_with_key;
use quorate_kernel::{Field, Fields, Footprint, Snapshot, marked_text};

use super::parts::Variables;
use crate::StopReason;
use crate::network::question::ballots::{Obstacle, Unserved, Use};

/// An obstacle, with what it takes to get round it or to explain it.
#[derive(Clone, Debug)]
pub(super) struct Blocked {
    pub(super) obstacle: Obstacle,
    pub(super) agent: u16,
    /// The variables that are to blame, or none if the condition does not name any.
    pub(super) variables: Variables,
    /// All that the outcomes of the step's event touch.
    pub(super) footprint: Footprint,
    pub(super) uses: Vec<Use>,
}

/// Why a search has ended before its result. After most, another search follows.
#[derive(Debug)]
pub(super) enum Interruption {
    /// Time, work or memory is spent, or the user has interrupted.
    Stopped(StopReason),
    /// A step breaks a condition on which the proof relies.
    Obstacle(Box<Blocked>),
    /// A step has changed how a process falls into parts, or what those know of each other.
    NewParts,
    /// A loose division forgets so much that a part has too many states or steps.
    TooLoose,
    /// A search that forgets each ballot at its end cannot decide the requirement with this index.
    Unserved(usize, Unserved),
    /// Something that the search has relied on no longer holds. For example, it has met a new kind
    /// of message, which the states that it has explored so far were never given.
    Outdated,
}

impl From<StopReason> for Interruption {
    fn from(reason: StopReason) -> Self {
        Self::Stopped(reason)
    }
}

impl From<Blocked> for Interruption {
    fn from(blocked: Blocked) -> Self {
        Self::Obstacle(Box::new(blocked))
    }
}

pub(super) type Result<T> = std::result::Result<T, Interruption>;

/// Returns the fields of a process as a list of `name: value`, those on disk first.
pub(super) fn fields_text((state, stable): &Snapshot<AnyProtocol>) -> String {
    let mut texts = Vec::new();
    let mut add_field =
        |name: &str, field: &dyn Field| texts.push(format!("{name}: {}", marked_text(field)));

    stable.fields(&mut add_field);
    state.fields(&mut add_field);
    texts.join(", ")
}

/// Returns the text of a real ballot, which is given by its key.
pub(super) fn ballot_text(key: u64) -> String {
    ballot_with_key(key).to_string()
}
