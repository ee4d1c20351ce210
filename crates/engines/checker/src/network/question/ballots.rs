//! What a proof for any number of ballots reports, and its certificate.

use std::sync::Arc;

use quorate_kernel::Process;
use serde::{Deserialize, Serialize};

/// The results of a search for any number of ballots, beside those of every saturated search.
#[derive(Clone, Debug, Default)]
pub struct BallotFindings {
    /// The step that keeps the protocol from being communication-closed, if one was found.
    pub obstacle: Option<Obstacle>,
    /// The number of sets of states between two ballots that the proof has.
    pub cuts: u64,
    /// The number of independent parts into which a process was divided.
    pub parts: usize,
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
}

/// A step that no proof for any number of ballots can put in order. The texts have
/// [marked](quorate_kernel::Value::marked) values, and ballots that are numbered from 1.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Obstacle {
    /// The condition that the step breaks.
    pub reason: Reason,
    /// The process that takes the step.
    pub process: Process,
    /// The name of the handler, such as `on_message`.
    pub handler: &'static str,
    /// The message with its sender, or the timer. It is empty for the other handlers.
    pub event: String,
    /// The fields of the process before the step.
    pub state: String,
    /// The lines of code with which the step has its effects, if the protocol reports them.
    pub code: Vec<String>,
    /// The number of the latest ballot in which the process has acted.
    pub ballot: usize,
    /// A message without a ballot, with its sender, by which the process can have entered that one.
    pub entered_by: Option<String>,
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
    /// The variables of each part of a process, or `None` if it is not divided.
    pub parts: Option<Vec<u64>>,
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
}
