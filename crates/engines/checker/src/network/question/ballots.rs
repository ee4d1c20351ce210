//! What a proof for any number of ballots reports, and its certificate.

use std::sync::Arc;

use quorate_kernel::Process;
use serde::{Deserialize, Serialize};

use super::termination::Termination;

/// The results of a search for any number of ballots, beside those of every saturated search.
#[derive(Clone, Debug, Default)]
pub struct BallotFindings {
    /// The step that keeps the protocol from being communication-closed, if one was found.
    pub obstacle: Option<Obstacle>,
    /// The number of sets of states between two ballots that the proof has.
    pub cuts: u64,
    /// The requirements that the proof has given up, by their index, each with the reason.
    pub unserved: Vec<(usize, Unserved)>,
    /// Whether the proof also covers messages to oneself that travel like any other.
    pub queues_self_messages: bool,
    /// The lemmas of the protocol, each with whether it holds in all states of the proof.
    pub lemmas: Vec<(&'static str, bool)>,
    /// The number of random runs with real ballots that have ended in states of the proof.
    pub runs: u64,
    /// The most ballots in one of those runs.
    pub ballots_in_a_run: usize,
    /// The certificate of the proof, if it was asked for.
    pub certificate: Option<Arc<BallotCertificate>>,
    /// How the search has ended, if it was one for a proof of termination, and was not stopped.
    pub termination: Option<Termination>,
}

/// Why a proof for any number of ballots cannot decide a requirement.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Unserved {
    /// Two outputs of different ballots may violate it.
    ComparesBallots,
    /// It reads an output that has an earlier ballot than the step that makes it.
    ReadsOldBallots,
    /// It reads the messages in flight, or the observations of the problem.
    ReadsHistory,
    /// It prints or encodes a ballot.
    ReadsNumbers,
    /// It reads these variables, which the proof has to forget.
    ReadsForgotten(Vec<String>),
    /// Nothing shows which variables it reads, and the proof has to forget these.
    MayReadForgotten(Vec<String>),
}

/// A step that no proof for any number of ballots can put in order. The texts have
/// [marked](quorate_kernel::Value::marked) values.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Obstacle {
    /// The condition that the step breaks.
    pub reason: Reason,
    /// The process that takes the step.
    pub process: Process,
    /// What the process does, beginning with a verb, such as "gets prepare(1.0) from p0".
    pub step: String,
    /// The variables of the process before the step, or those of the part that takes it.
    pub state: String,
    /// The latest ballot in which the process has acted, if there is one.
    pub ballot: Option<String>,
    /// The steps of a real run to that state. If none was found, the list is empty, and the ballots
    /// of the other texts are numbered from 1 in their order.
    pub run: Vec<String>,
    /// The name of the variable that is in the way, if one can be told.
    pub variable: Option<String>,
    /// Whether the process would fall into two parts without that variable.
    pub joins_parts: bool,
    /// Up to two lines of code that use the variable, or else those of the step. There are none
    /// unless the protocol reports its lines.
    pub code: Vec<String>,
}

/// A line of code in which a step uses a variable.
#[derive(Clone, Debug)]
pub(crate) struct Use {
    pub(crate) variable: String,
    pub(crate) kind: UseKind,
    pub(crate) line: String,
}

/// How a line uses a variable. The first kind tells a reader the most.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) enum UseKind {
    /// It uses a map or a set as a whole, which other lines use only by key.
    WholeTable,
    Write,
    Read,
}

/// A condition of communication closure (Elrad, Francez 1982) that a step can break.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Reason {
    /// The process changes its state on a message of an earlier ballot than it has acted in.
    HeedsOldMessage,
    /// The handler of such a message panics, or raises an exception.
    FailsOnOldMessage,
    /// The process sends a message of an earlier ballot than it has acted in.
    SendsOldMessage,
    /// The process may open an earlier ballot than it has acted in.
    OpensOldBallot,
    /// The process reads an entry that it has stored under an earlier ballot than it has acted in.
    ReadsOldEntry,
    /// A step that reads the entry of one ballot also reads, stores or sends another ballot.
    MixesBallots,
    /// A step gets hold of a whole table, whose entries the proof drops.
    ReadsWholeTable,
    /// A step keeps or sends a ballot that it has read from a variable of another part, or writes
    /// one to such a variable.
    SharesVariable,
    /// A step lowers a variable above which new ballots are drawn.
    LowersBallot,
    /// The process opens two ballots in one step.
    OpensTwoBallots,
    /// The handler prints or encodes a ballot, or makes one from a number.
    UsesNumber,
    /// A state, a message or an output holds a ballot that its `Renamed` does not visit.
    HidesBallot,
    /// The process keeps more and more ballots, or sends that many in one message.
    KeepsManyBallots,
    /// The process begins with several different ballots.
    BeginsWithSeveralBallots,
    /// The process tosses a common coin, whose tosses are numbered without end.
    TossesCommonCoin,
    /// A random run with real ballots has reached a state that the proof lacks. That is a bug in
    /// the proof, unless a handler has read a ballot's number through an interface for engines.
    LacksState,
}

/// All states between two ballots, with what it takes to check that no run leaves them. A number
/// that stands for a local state, a message or a fact is an index into its list of data.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub struct BallotCertificate {
    /// The names of the requirements that hold.
    pub requirements: Vec<String>,
    /// The most entries in a log.
    pub entries: u16,
    /// Whether messages to oneself travel like any other.
    pub queues_self_messages: bool,
    /// Whether the cuts also have the runs in which a process sends what has no ballot ahead of
    /// the step that does so.
    pub sends_ahead: bool,
    /// The names of those requirements whose facts are kept after their ballot.
    pub lasting: Vec<String>,
    /// How the processes are divided, or `None` if they are not.
    pub division: Option<CertifiedDivision>,
    /// The patterns of all messages.
    pub patterns: Vec<u32>,
    /// The patterns that can arrive without being sent.
    pub spontaneous: Vec<u32>,
    /// The patterns that can have an effect after their ballot.
    pub late: Vec<u32>,
    /// The messages without a ballot that can make a process enter one.
    pub entering: Vec<u32>,
    /// Local states, each with the one that takes its place at the end of a ballot.
    pub representatives: Vec<(u32, u32)>,
    /// Sets of local states.
    pub sets: Vec<Vec<u32>>,
    /// The states between two ballots: the index of a set for each part of each process, and the
    /// messages and facts that have no ballot.
    pub cuts: Vec<(Vec<u32>, Vec<u32>)>,
    /// The local states, messages and facts, each with its text. Each is made from earlier ones.
    pub data: Vec<(Derivation, String)>,
}

/// How a [`BallotCertificate`] divides the processes into parts.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case", rename_all_fields = "kebab-case")]
pub enum CertifiedDivision {
    /// No step touches two parts.
    Exact {
        /// For each part of each process, the bits of its variables and those of its timers.
        parts: Vec<Vec<(u64, u64)>>,
        /// The texts of the timers, in the order of their bits.
        timers: Vec<String>,
        /// Whether the monitors remember earlier events of a process.
        has_summaries: bool,
    },
    /// The parts rely on lists of the values that the others write. Those values have no format of
    /// their own, so the verifier lets the search find them again, and then trusts none of them.
    Loose {
        /// The seed of that search.
        seed: u64,
        /// What it must find.
        description: Vec<String>,
    },
}

/// How a local state, a message or a fact of a [`BallotCertificate`] is made.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub enum Derivation {
    /// It is the state of this part of a process before its first boot.
    Start(u16),
    /// It is the state after a step. The fields are the state before, the message if there is one,
    /// and the index of the step among all that these allow.
    After(u32, Option<u32>, u32),
    /// It is the message or the fact of such a step that has its text.
    Added(u32, Option<u32>, u32),
    /// It is another datum, in which the first ballot of each pair is replaced by the second.
    Renumbered(u32, Vec<(u64, u64)>),
    /// It is what is left of another state at the end of a ballot.
    Forgotten(u32),
    /// It stands for the messages of a pattern that belong to other ballots. The second field says
    /// whether the pattern is spontaneous.
    Invented(u32, bool),
}
