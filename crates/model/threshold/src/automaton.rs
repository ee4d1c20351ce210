//! Threshold automata: what the handlers of a protocol do for every n and f, as plain data.
//!
//! States, messages and values are numbered, and their names serve only for display.

use alloc::boxed::Box;
use alloc::collections::{BTreeMap, BTreeSet};
use alloc::string::String;
use alloc::vec::Vec;

use serde::{Deserialize, Serialize};

/// The largest absolute value of a coefficient, a constant or a divisor in an automaton.
pub const COEFFICIENT_MAX: i64 = 1 << 31;

/// A protocol for all group sizes.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Automaton {
    /// The name of the problem, such as `consensus`.
    pub problem: String,
    /// The names of the values that may be proposed.
    pub values: Vec<String>,
    /// Each [`Unknown::Quotient`] as (dividend, divisor). A dividend has only earlier quotients.
    pub quotients: Vec<(Linear, i64)>,
    /// The states and transitions.
    pub body: Body,
}

/// The states and transitions of an automaton, by the kind of protocol.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Body {
    /// A protocol in synchronous or asynchronous rounds.
    Rounds(RoundAutomaton),
    /// An event-driven protocol.
    Events(EventAutomaton),
    /// Only the size of a quorum, for a protocol whose state is not finite.
    Quorums(Tree<Linear>),
}

/// An integer that a handler can compare.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Unknown {
    /// The number of processes.
    N,
    /// The number of tolerated faults.
    F,
    /// The number of the phase, from 0.
    Phase,
    /// 1 at the king in the king's round, and otherwise 0.
    IsKing,
    /// The number of processes from which the message with this number has come.
    Count(usize),
    /// The result of a division, rounded down: see [`Automaton::quotients`].
    Quotient(usize),
}

/// A linear expression with integer coefficients.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Default, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Linear {
    /// The unknowns in ascending order, each with its coefficient.
    pub terms: Vec<(Unknown, i64)>,
    /// The constant term.
    pub constant: i64,
}

/// A handler as a decision tree. Every input leads to a leaf, so no case can be missing.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case", deny_unknown_fields)]
pub enum Tree<L> {
    /// The handler returns.
    Leaf(L),
    /// The handler tests whether the expression is at most 0. The subtrees are for yes and no.
    Test(Linear, Box<[Self; 2]>),
    /// The handler tosses a coin. The subtrees are for 0 and 1.
    Coin(Box<[Self; 2]>),
}

/// The order of the rounds: a prologue, and then phases that all have the same rounds.
///
/// The distinct rounds are called steps. They are numbered from 0, beginning with the prologue.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Schedule {
    /// The number of rounds before the first phase.
    pub prologue: u16,
    /// The number of rounds in each phase; at least 1.
    pub phase: u16,
    /// The step in which only the king sends and is heard, if there is one. It is in the phase.
    pub king: Option<u16>,
}

impl Schedule {
    /// Phases of `rounds` rounds, without a prologue or a king.
    pub const fn phases_of(rounds: u16) -> Self {
        Self { prologue: 0, phase: rounds, king: None }
    }

    /// Makes the last round of each phase the king's.
    #[must_use]
    pub const fn with_king(self) -> Self {
        Self { king: Some(self.prologue + self.phase - 1), ..self }
    }

    /// Puts `rounds` more rounds in front of the prologue.
    #[must_use]
    pub const fn after(self, rounds: u16) -> Self {
        let king = if let Some(king) = self.king { Some(king + rounds) } else { None };
        Self { prologue: self.prologue + rounds, phase: self.phase, king }
    }

    /// Returns the phase and the step of a round. Rounds count from 1, and the prologue belongs to
    /// phase 0.
    #[inline]
    pub fn locate(self, round: u16) -> (u16, u16) {
        let before = round.saturating_sub(1);
        match before.checked_sub(self.prologue) {
            Some(later) => (later / self.phase, self.prologue + later % self.phase),
            None => (0, before),
        }
    }
}

/// A protocol in rounds.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct RoundAutomaton {
    /// The order of the rounds.
    pub schedule: Schedule,
    /// How rounds are timed, and how a run ends.
    pub timing: RoundTiming,
    /// The names of the states.
    pub states: Vec<String>,
    /// The initial state for each input value.
    pub initial: Vec<usize>,
    /// The prologue and one phase.
    pub steps: Vec<Step>,
}

/// The timing of a protocol in rounds.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case", deny_unknown_fields)]
pub enum RoundTiming {
    /// Every message of a correct process arrives in its round.
    Synchronous {
        /// The number of phases, in terms of n and f.
        phases: Linear,
        /// True if f + 1 kings take turns, and false if the first reigns in every phase.
        rotates_king: bool,
    },
    /// A process waits for n - f messages. If it decides, it announces that and halts.
    Asynchronous {
        /// Whether a process adopts a decision that `Count(0)` processes have announced.
        believes: Tree<bool>,
        /// For each step and value, the vote for which an announcement of that value stands.
        implied_votes: Vec<Vec<Option<usize>>>,
    },
}

/// One of the distinct rounds of a protocol.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Step {
    /// The labels of the messages of this round.
    pub messages: Vec<String>,
    /// For each state in which a process may begin the round: the message that it sends to all,
    /// and what it does on receiving. A leaf `None` blocks the process for ever.
    pub rules: BTreeMap<usize, (Option<usize>, Tree<Option<Transition>>)>,
}

/// The result of receiving the messages of a round.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Transition {
    /// The next state.
    pub state: usize,
    /// The value that the process decides, if any. It need not be one that may be proposed.
    pub output: Option<u16>,
}

/// An event-driven protocol with one leader: the sender of a multicast, or a coordinator.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct EventAutomaton {
    /// The messages.
    pub messages: Vec<MessageInfo>,
    /// The locations. Number 0 is the leader's first, and number 1 that of the others.
    pub locations: Vec<Location>,
}

/// A message of an event-driven protocol.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct MessageInfo {
    /// Its label.
    pub label: String,
    /// Its enum variant. A process counts only the first message of each sender and variant.
    pub variant: usize,
    /// True if it is dropped unless the leader sent it.
    pub is_leader_only: bool,
    /// True if a process that counts this message may have failed to count an earlier one.
    pub may_be_uncounted: bool,
}

/// A local state together with everything that the process has done so far.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Location {
    /// True if the process is the leader.
    pub is_leader: bool,
    /// True if its timer is running.
    pub has_timer: bool,
    /// The messages that it counts.
    pub counted: BTreeSet<usize>,
    /// What it has done.
    pub history: BTreeSet<Action>,
    /// The events that can occur here, each with the locations to which it leads.
    pub rules: Vec<(Event, Tree<usize>)>,
}

/// Something that a process has done.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Action {
    /// It has received this input.
    Input(u16),
    /// It has sent the message with this number.
    Send(usize, Recipients),
    /// It has decided or delivered this value.
    Output(u16),
    /// It has delivered a multicast for the second time.
    SecondOutput,
}

/// The processes to which a message goes.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Recipients {
    /// Every process, including the sender.
    All,
    /// Every process but the sender.
    Others,
    /// The sender itself.
    Me,
    /// The leader.
    Leader,
    /// The sender of the message that is being handled. In other handlers it is nobody.
    Sender,
}

/// An event at a process.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Event {
    /// The process receives this input.
    Input(u16),
    /// The message with this number comes from the leader.
    FromLeader(usize),
    /// The message with this number comes from a process that is not the leader.
    FromFollower(usize),
    /// The timer fires.
    Timeout,
    /// The process crashes, and restarts from stable storage.
    Restart,
}
