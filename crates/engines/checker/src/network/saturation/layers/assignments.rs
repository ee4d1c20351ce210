//! What the parts of a [loosely divided](super::division) process assume about each other.
//!
//! This is rely-guarantee reasoning (Jones 1983), with conditions that are learned. An *assignment*
//! is what one step has written to some variables, with its ballots numbered by their rank.
//!
//! - A step that reads a variable which its agent does not know gets each value that the *listed*
//!   assignments can have left in it. Variables that one step has written together stay together.
//! - An assignment to the variables of another part is *interference*. That part may suffer it at
//!   any time.
//! - A value may be read in an earlier layer than that in which it is written, so it is there from
//!   the beginning. But a process that reads a decision must not announce it before anybody has
//!   made it. So the messages and facts without a ballot that follow from reading a free variable
//!   are *deferred*: they are added by each step that makes the assignment.
//!
//! All three lists only grow. If one does, the search is *stale*, and another must follow. So a
//! search that ends has had all of them from its beginning. `guarantees.rs` fills and reads them.

use std::collections::BTreeSet;

use quorate_kernel::any::{AnyData, AnyProtocol};

use super::parts::Variables;
use super::process::ProcessSnapshot;
use crate::network::protocol::ProcessEvent;
use crate::network::saturation::items::Item;

/// An item as a value, which outlasts the ids of one search.
#[derive(Clone, PartialEq, Eq)]
pub(super) enum PlainItem {
    Message(ProcessEvent<AnyProtocol>),
    Other(Item),
}

#[derive(Clone)]
pub(super) struct Assignment {
    pub(super) variables: Variables,
    /// The template of the process, with the new values of those variables.
    pub(super) values: ProcessSnapshot,
    /// Whether a first boot makes it, so that it needs no other step.
    pub(super) is_initial: bool,
    pub(super) deferred: Vec<PlainItem>,
}

/// A write to the variables and timers of other parts. It has no ballot.
#[derive(Clone, PartialEq, Eq)]
pub(super) struct Interference {
    pub(super) variables: Variables,
    /// The template of the process, with the new values of those variables.
    pub(super) values: ProcessSnapshot,
    /// Those of the timers among the variables that run afterwards.
    pub(super) running: BTreeSet<AnyData>,
}

/// The assignments of one process.
#[derive(Clone, Default)]
pub(super) struct Assignments {
    /// The variables whose assignments are listed.
    pub(super) listed: Variables,
    pub(super) list: Vec<Assignment>,
    pub(super) interference: Vec<Interference>,
    /// The pattern of an [unsolicited](super::unsolicited) message, and an item that it may cause.
    pub(super) effects: Vec<(PlainItem, PlainItem)>,
}

impl Assignments {
    pub(super) fn listed(&self) -> Variables {
        self.listed
    }

    /// Returns the number of all that has been learned.
    pub(super) fn count(&self) -> usize {
        let deferred: usize = self.list.iter().map(|assignment| assignment.deferred.len()).sum();
        self.list.len() + self.interference.len() + deferred + self.effects.len()
    }

    /// Forgets all that has been learned with another division.
    pub(super) fn clear(&mut self) {
        self.list.clear();
        self.interference.clear();
        self.effects.clear();
    }

    pub(super) fn is_initial(&self, index: usize) -> bool {
        self.list[index].is_initial
    }
}

/// The last write to some variables.
#[derive(Clone, PartialEq, Eq)]
pub(super) struct Piece {
    pub(super) variables: Variables,
    /// The template with the values of those variables, whose ballots are numbered by their rank.
    pub(super) values: ProcessSnapshot,
    pub(super) ballot_count: usize,
    /// The index of its assignment, if that is to get what is deferred.
    pub(super) source: Option<usize>,
}

/// Values for some variables, each of which is in one piece.
pub(super) type Overlay = Vec<Piece>;
