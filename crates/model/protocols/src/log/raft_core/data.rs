//! The configuration, log entries, stable state, messages and timers of minimal Raft.

use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;

use quorate_kernel::{Data, Epoch, Notation, ProcessSet, Reflect, Renamed, Stable, Term, Value};
use quorate_threshold::Threshold;
use quorate_threshold::voting::{
    Command, Edit, Entries, Index, Log, Name, Outbox, Payload, Slice, WithLog,
};

use crate::log::for_proofs::{Repeated, StoredFlag};
use crate::log::raft::ScriptedMembershipChange;

/// The immutable configuration of minimal Raft.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Config {
    /// The processes in the initial cluster configuration, or `None` if all are members for ever.
    pub members: Option<ProcessSet>,
    /// The size of a quorum of those permanent members.
    pub majority: Threshold,
    /// True if a quorum needs a majority of every cluster configuration from the last committed one
    /// on, and not only of the latest.
    pub majority_of_each: bool,
    /// True if commands are forwarded to the leader. If not, they wait until their process leads.
    pub forward: bool,
    /// The number of times that each process submits its input value as a write command.
    pub writes_per_process: u64,
    /// True if each process with an input also issues a read.
    pub reads: bool,
    /// The membership changes requested during the run.
    pub changes: Vec<ScriptedMembershipChange>,
    /// Time between two heartbeats, in ticks.
    pub heartbeat_interval_ticks: u64,
}

/// The term and index of a log entry. Indices start at 1, and both fields are 0 for an empty log.
#[derive(Clone, Copy, Default, Data)]
pub struct LogId {
    /// The entry's term. It is compared first, so that the log with the greater last id is more up
    /// to date (5.4.1).
    pub term: Epoch,
    /// The entry's index in the log, from 1; 0 for an empty log.
    pub index: Index,
}

/// The state in stable storage, which survives a crash.
#[derive(Clone, Default, Data)]
pub struct Durable {
    /// The latest Raft term that this server has seen (currentTerm).
    pub term: Epoch,
    /// The candidate that this server voted for in the current term, if any.
    pub vote: Option<Name>,
    /// The server's Raft log entries, from index 1 on.
    pub log: Log,
    /// The commands submitted to this process, in order.
    pub own_commands: Outbox,
    /// True once this process has taken its role as first leader, so that it does not resume that
    /// role after a restart.
    pub led: StoredFlag,
}

impl Durable {
    /// Returns the term and index of the last log entry.
    pub(super) fn last(&self) -> LogId {
        LogId { term: self.log.last_term(), index: self.log.last_index() }
    }

    /// Returns the id of the entry at `index`, or `None` if the log is shorter.
    pub(super) fn log_id(&self, index: Index) -> Option<LogId> {
        self.log.term_at(index).map(|term| LogId { term, index })
    }

    /// Returns each configuration in the log up to index `through`, with the index of its entry.
    pub(super) fn configurations(&self, through: u64) -> impl Iterator<Item = (u64, &ProcessSet)> {
        (1..=through).zip(self.log.real()).filter_map(|(index, entry)| match &entry.item {
            Payload::Members(members) => Some((index, members)),
            Payload::Noop | Payload::Command(..) => None,
        })
    }
}

/// A disk record that updates the state in stable storage of a minimal Raft server.
#[derive(Clone, Data)]
#[data(notation)]
pub enum Record {
    /// Disk record that stores the current term and the candidate voted for in it.
    Term(Epoch, Option<Name>),
    /// Disk record that replaces all log entries after an index with others.
    Log(Edit),
    /// Disk record that stores a command submitted to this process.
    OwnCommand(Value),
    /// Disk record that notes that this process has acted as the initial leader, so that it does
    /// not resume that role after a restart.
    Led,
}

impl Notation for Record {
    fn notation(&self) -> Term {
        let node = |name, parts: &[&dyn Reflect]| {
            Term::node(name, parts.iter().map(|part| ("", Term::shown(*part))).collect())
        };
        match self {
            Self::Term(term, vote) => node("Term", &[term, vote]),
            Self::Log(edit) => node("Log", &[&edit.real().0, &edit.real().1]),
            Self::OwnCommand(value) => node("OwnCommand", &[value]),
            Self::Led => node("Led", &[]),
        }
    }
}

impl Stable for Durable {
    type Record = Record;

    fn apply(&mut self, record: &Record) {
        self.led.note_record();
        match record {
            Record::Term(term, vote) => (self.term, self.vote) = (*term, *vote),
            Record::Log(edit) => self.log.apply(edit),
            Record::OwnCommand(value) => self.own_commands.push(*value),
            Record::Led => self.led.set(),
        }
    }

    fn log_length(&self) -> usize {
        self.log.real().len()
    }
}

impl WithLog for Durable {
    type Log = Log;

    fn log(&self) -> &Log {
        &self.log
    }
}

impl From<Edit> for Record {
    fn from(edit: Edit) -> Self {
        Self::Log(edit)
    }
}

/// A message of minimal Raft. The first field is the sender's term, except in `Forward`.
#[derive(Clone, Data)]
#[data(except(Message))]
pub enum Message {
    /// A candidate's request for a vote, with the id of its last log entry.
    RequestVote(Epoch, LogId),
    /// Message that grants the sender's vote to a candidate in the given term. It repeats the id of
    /// the request, so that a proof for all terms can relate it to the log that it is for.
    Vote(Epoch, Repeated<LogId>),
    /// AppendEntries: the new entries with the id of the preceding one, and the leader's commit
    /// index.
    Append(Epoch, Entries, Index),
    /// A follower's acknowledgement of AppendEntries: its term, and the index up to which its log
    /// matches the leader's.
    Accepted(Epoch, Index),
    /// A follower's rejection of AppendEntries after a failed consistency check: its term, and the
    /// highest index at which the logs may match.
    Rejected(Epoch, Index),
    /// Asks a follower to confirm the sender's leadership, for the read with this number.
    ConfirmLeader(Epoch, u16),
    /// A follower's reply that the receiver is still the leader of this term, for the read with
    /// this number.
    LeaderConfirmed(Epoch, u16),
    /// Message that forwards a client command to the leader.
    Forward(Command),
}

impl quorate_kernel::Message for Message {
    fn label(&self, name: &dyn Fn(Value) -> String) -> String {
        match self {
            Self::RequestVote(term, last) => {
                format!(
                    "RequestVote (term {term}, last entry {} of term {})",
                    last.index, last.term
                )
            }
            Self::Vote(term, _) => format!("vote (term {term})"),
            Self::Append(term, entries, commit) => {
                let Slice { previous_index, entries, .. } = entries.real();
                let all: Vec<String> = entries.iter().map(|entry| entry.show(name)).collect();
                let first = previous_index + 1;
                let all = match all.is_empty() {
                    true => "no entries".into(),
                    false => format!("entry {first} = {}", all.join(", ")),
                };
                format!("Append (term {term}, commit {commit}): {all}")
            }
            Self::Accepted(term, through) => format!("ack up to entry {through} (term {term})"),
            Self::Rejected(term, through) => format!("reject (term {term}, hint {through})"),
            Self::ConfirmLeader(term, read) => format!("leader check (term {term}, read {read})"),
            Self::LeaderConfirmed(term, read) => {
                format!("leader confirmed (term {term}, read {read})")
            }
            Self::Forward(command) => format!("command {}", name(command.real().value)),
        }
    }
}

/// A timer of minimal Raft.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Reflect)]
pub enum Timer {
    /// Fires when no leader has been heard for the election timeout.
    Election,
    /// Fires when the leader is to retransmit unacknowledged entries and requests.
    Heartbeat,
    /// Timer that makes a follower apply committed entries after a delay. Only the injected bug
    /// `members-when-applied` sets it.
    Apply,
}

impl Renamed for Timer {}
