//! The certificate of a proof for all sizes, as plain data. `docs/explanation/unbounded-proofs.md`
//! explains it.

use std::collections::BTreeSet;
use std::fmt::{self, Display};

use quorate_threshold::automaton::Automaton;
use quorate_threshold::theorem::Theorem;
use serde::{Deserialize, Serialize};

/// A theorem about an automaton, with everything that is needed to check it without a search.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Certificate {
    /// What is proved.
    pub theorem: Theorem,
    /// What the handlers do.
    pub automaton: Automaton,
    /// For a protocol in rounds, the inductive invariant.
    pub nodes: Vec<Node>,
    /// What cannot happen, each with the reason.
    pub refutations: Vec<(Query, Refutation)>,
}

/// A set of configurations at the beginning of a round: every process that follows the protocol,
/// and has neither crashed nor halted, is in one of some local states.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Node {
    /// The inputs that occur.
    pub inputs: BTreeSet<u16>,
    /// In asynchronous rounds, the value of the first decision of the run.
    pub first_decision: Option<u16>,
    /// The step of the schedule.
    pub step: u16,
    /// True after the first phase.
    pub is_later_phase: bool,
    /// True after a good phase: one with a correct king, or else one without a crash. In
    /// asynchronous rounds, true if the first decision may lie in an earlier round.
    pub is_settled: bool,
    /// True if a process has crashed in this phase, and no phase was good.
    pub has_crash: bool,
    /// The values that processes which are no longer there may have decided.
    pub decided: BTreeSet<u16>,
    /// The local states that may be held.
    pub locals: BTreeSet<Local>,
}

/// The state of a process in rounds, with what the requirements need of its past.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Local {
    /// The number of the state. It is 0 once the process has halted or the run has ended.
    pub state: usize,
    /// The process's first decision.
    pub decision: Option<u16>,
    /// True if it has decided something else since.
    pub has_changed: bool,
    /// In asynchronous rounds, true if it got here after the first decision of the run.
    pub is_late: bool,
}

/// What the faults do to one round. A number is the position of a local state in its node.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum RoundFaults {
    /// Anything that the model allows.
    Any,
    /// No process crashes.
    NoCrash,
    /// Some process crashes.
    SomeCrash,
    /// The king is a traitor, or has crashed before.
    FaultyKing,
    /// The king is in this local state, and crashes now.
    CrashingKing(usize),
    /// The king is in this local state, and all hear it.
    CorrectKing(usize),
}

/// One case of one round.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct RoundCase {
    /// The position of the node from which the round begins.
    pub node: usize,
    /// What the faults do.
    pub faults: RoundFaults,
    /// True if the run ends with this round.
    pub is_last: bool,
}

/// Something that might happen.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Query {
    /// The case occurs, and none, one or two different processes end in these local states.
    Round(RoundCase, Vec<Local>),
    /// A synchronous run has no round, or a negative number of phases.
    TooFewPhases,
    /// A process adopts a decision that only traitors have announced.
    TraitorsBelieved,
    /// This requirement is violated, with these values.
    Violation(String, Vec<u16>),
}

/// A proof that a formula has no solution in the integers.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case", deny_unknown_fields)]
pub enum Refutation<A = Inequality> {
    /// With these positive factors, known inequalities add up to a positive constant.
    Sum(Vec<(i64, A)>),
    /// The inequality is true, or its negation is.
    Split(A, Box<[Self; 2]>),
    /// One case of a disjunction is true.
    Cases {
        /// The disjunction.
        clause: Clause,
        /// The number of the process that the disjunction speaks of: see [`Variable::process`].
        process: u32,
        /// Assumptions with their refutations. Each case must imply the assumptions of one.
        branches: Vec<(Vec<A>, Self)>,
    },
}

/// A disjunction that is true in every run.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Clause {
    /// The process takes one of the paths through its handler that the query asks about.
    Path,
    /// No correct process has done this, or one was the first and had a reason.
    First(Milestone),
    /// In the end, no correct process is at these locations, or this message has no correct sender,
    /// or such a process has handled its last copy.
    Last(usize, Vec<usize>),
}

/// Something that a process of an event-driven protocol does.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Milestone {
    /// It sends the message with this number to anybody.
    Send(usize),
    /// It decides or delivers this value.
    Output(u16),
    /// It delivers for the second time.
    SecondOutput,
}

/// The statement that a sum is at most 0. Its coefficients have no common divisor.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
pub struct Inequality(
    /// The variables in ascending order, each with its coefficient.
    pub Vec<(Variable, i64)>,
    /// The constant term.
    pub i64,
);

/// An integer variable of a formula. It is written as `n`, `k2` or `c0_1`.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
#[serde(into = "String", try_from = "String")]
pub struct Variable {
    /// What is counted:
    ///
    /// | letter | meaning |
    /// | - | - |
    /// | `n`, `f` | the size of the group |
    /// | `h` | half of n, rounded down |
    /// | `t` | the traitors, or the processes that have crashed |
    /// | `p` | the phase |
    /// | `k` | the processes in a local state, or the correct ones at a location |
    /// | `d` | those that crash in a local state, or have crashed at a location |
    /// | `s`, `e` | those that send a message; those that do so before the first decision |
    /// | `c`, `b` | the copies of a message at one process; those of them that traitors sent |
    /// | `u` | 1 if a process begins the round in a local state |
    /// | `r` | 1 if a process is the king |
    /// | `q` | a quotient |
    pub letter: char,
    /// The number of the local state, location, message or quotient.
    pub index: u32,
    /// From 1 on, the process whose variable this is. It is 0 for a variable of the whole group.
    pub process: u32,
}

impl Display for Variable {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        match (self.index, self.process) {
            (0, 0) if "nfhtp".contains(self.letter) => write!(out, "{}", self.letter),
            (index, 0) => write!(out, "{}{index}", self.letter),
            (index, process) => write!(out, "{}{index}_{process}", self.letter),
        }
    }
}

impl From<Variable> for String {
    fn from(variable: Variable) -> Self {
        variable.to_string()
    }
}

impl TryFrom<String> for Variable {
    type Error = String;

    fn try_from(text: String) -> Result<Self, String> {
        let mut rest = text.chars();
        let variable = rest.next().and_then(|letter| {
            let (index, process) = rest.as_str().split_once('_').unwrap_or((rest.as_str(), "0"));
            let index = if index.is_empty() { 0 } else { index.parse().ok()? };
            Some(Self { letter, index, process: process.parse().ok()? })
        });
        variable.ok_or_else(|| format!("{text:?} is no variable"))
    }
}
