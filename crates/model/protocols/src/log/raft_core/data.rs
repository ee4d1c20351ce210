//! The configuration, log entries, stable state, messages and timers of minimal Raft.

use alloc::format;
use alloc::string::String;
use alloc::sync::Arc;
use alloc::vec::Vec;
use core::fmt::Debug;

use quorate_kernel::{
    Data, Domain, Epoch, Notation, Process, ProcessSet, Reflect, Renamed, Stable, Term, Value,
};
use quorate_problems::{EntrySummary, LogOutput, LogPosition, Membership};

use crate::log::raft::ScriptedMembershipChange;

/// The immutable configuration of minimal Raft.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Config {
    /// The values that commands may carry.
    pub domain: Domain,
    /// The process that leads in term 1.
    pub leader: Process,
    /// The processes in the initial cluster configuration.
    pub members: ProcessSet,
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

/// The content of a log entry.
#[derive(Clone, Data)]
pub enum EntryPayload {
    /// A no-op log entry, which has no effect when applied.
    Noop,
    /// A log entry with a client command: its client, the client's sequence number (from 1), and
    /// its value.
    Command(Process, u16, Value),
    /// A log entry with a new cluster configuration: the set of voting members.
    Members(ProcessSet),
}

/// An entry of the log, with the term of the leader that made it.
#[derive(Clone, Data)]
#[data(notation)]
pub struct LogEntry {
    /// The term of the leader that created the entry.
    pub term: Epoch,
    /// The content of the log entry: a no-op, a client command or a cluster configuration.
    pub item: EntryPayload,
}

impl Notation for LogEntry {
    fn notation(&self) -> Term {
        match &self.item {
            EntryPayload::Noop => Term::shown(&self.term),
            EntryPayload::Command(_, _, value) => Term::phrase("{}:{}", &[&self.term, value]),
            EntryPayload::Members(members) => {
                Term::phrase("{}:members {}", &[&self.term, &Term::words(format_members(members))])
            }
        }
    }
}

/// Formats a set of processes as a space-separated list.
fn format_members(members: &ProcessSet) -> String {
    let names: Vec<String> = members.iter().map(|p| format!("{p}")).collect();
    names.join(" ")
}

impl LogEntry {
    /// Returns the summary of this log entry (term, kind, client and sequence number) by which the
    /// safety monitors compare different logs.
    pub(super) fn summary(&self) -> EntrySummary {
        let summary = EntrySummary::of(self.term);
        match &self.item {
            EntryPayload::Noop => summary,
            EntryPayload::Command(client, number, _) => {
                EntrySummary { client: *client, first: u64::from(*number), count: 1, ..summary }
            }
            EntryPayload::Members(_) => EntrySummary { members: true, ..summary },
        }
    }

    /// Returns the output that reports this entry as applied in `slot`.
    pub(super) fn to_output(&self, slot: u64) -> LogOutput {
        match &self.item {
            EntryPayload::Noop => LogOutput::Noop { slot },
            EntryPayload::Command(client, number, value) => LogOutput::Command {
                slot,
                client: *client,
                number: u64::from(*number),
                payload: *value,
            },
            EntryPayload::Members(members) => {
                let voters = members.iter().collect();
                let members = Arc::new(Membership { voters, ..Membership::default() });
                LogOutput::Members { slot, members }
            }
        }
    }

    /// Formats the entry for a message label.
    pub(super) fn show(&self, name: &dyn Fn(Value) -> String) -> String {
        match &self.item {
            EntryPayload::Noop => "no-op".into(),
            EntryPayload::Command(_, _, value) => name(*value),
            EntryPayload::Members(members) => format!("members {}", format_members(members)),
        }
    }
}

/// The term and index of a log entry. Indices start at 1, and both fields are 0 for an empty log.
#[derive(Clone, Copy, Default, Data)]
pub struct LogId {
    /// The entry's term. It is compared first, so that the log with the greater last id is more up
    /// to date (5.4.1).
    pub term: Epoch,
    /// The entry's index in the log, from 1; 0 for an empty log.
    pub index: u64,
}

impl From<LogId> for LogPosition {
    fn from(id: LogId) -> Self {
        Self::new(id.index, id.term)
    }
}

/// The state in stable storage, which survives a crash.
#[derive(Clone, Default, Data)]
pub struct Durable {
    /// The latest Raft term that this server has seen (currentTerm).
    pub term: Epoch,
    /// The candidate that this server voted for in the current term, if any.
    pub vote: Option<Process>,
    /// The server's Raft log entries, from index 1 on.
    pub log: Vec<LogEntry>,
    /// The commands submitted to this process, in order.
    pub own_commands: Vec<Value>,
    /// True once this process has taken its role as first leader, so that it does not resume that
    /// role after a restart.
    pub led: bool,
}

impl Durable {
    /// Returns the id of the entry at `index`, or `None` if the log is shorter.
    pub(super) fn log_id(&self, index: u64) -> Option<LogId> {
        let Some(before) = index.checked_sub(1) else { return Some(LogId::default()) };
        let entry = self.log.get(usize::try_from(before).ok()?)?;
        Some(LogId { term: entry.term, index })
    }

    /// Returns the term and index of the last log entry.
    pub(super) fn last(&self) -> LogId {
        self.log_id(self.log.len() as u64).unwrap_or_default()
    }

    /// Returns this process's commands that are not in the log up to index `through`, with their
    /// sequence numbers.
    pub(super) fn unlogged_commands(&self, me: Process, through: u64) -> Vec<(u16, Value)> {
        let all = (1..).zip(self.own_commands.iter().copied());
        all.filter(|(number, _)| !self.has(me, *number, through)).collect()
    }

    /// Returns true if the client's command `number` is in the log up to index `through`.
    pub(super) fn has(&self, client: Process, number: u16, through: u64) -> bool {
        self.log.iter().zip(1..=through).any(|(entry, _)| match entry.item {
            EntryPayload::Command(entry_client, entry_number, _) => {
                (entry_client, entry_number) == (client, number)
            }
            _ => false,
        })
    }

    /// Returns true if `number` is the client's first command that is not in the log.
    pub(super) fn is_next(&self, client: Process, number: u16) -> bool {
        let has = |number| self.has(client, number, u64::MAX);
        !has(number) && (number <= 1 || has(number - 1))
    }

    /// Returns the latest configuration in the log up to index `through`, with the index of its
    /// entry.
    pub(super) fn members(&self, through: u64) -> Option<(u64, &ProcessSet)> {
        let all = (1..=through).zip(&self.log).filter_map(|(index, entry)| match &entry.item {
            EntryPayload::Members(members) => Some((index, members)),
            _ => None,
        });
        all.last()
    }
}

/// A disk record that updates the state in stable storage of a minimal Raft server.
#[derive(Clone, Data)]
pub enum Record {
    /// Disk record that stores the current term and the candidate voted for in it.
    Term(Epoch, Option<Process>),
    /// Disk record that replaces all log entries after the given index with the given ones.
    Log(u64, Vec<LogEntry>),
    /// Disk record that stores a command submitted to this process.
    OwnCommand(Value),
    /// Disk record that notes that this process has acted as the initial leader, so that it does
    /// not resume that role after a restart.
    Led,
}

impl Stable for Durable {
    type Record = Record;

    fn apply(&mut self, record: &Record) {
        match record {
            Record::Term(term, vote) => (self.term, self.vote) = (*term, *vote),
            Record::Log(after, entries) => {
                self.log.truncate(usize::try_from(*after).unwrap_or(usize::MAX));
                self.log.extend_from_slice(entries);
            }
            Record::OwnCommand(value) => self.own_commands.push(*value),
            Record::Led => self.led = true,
        }
    }

    fn log_length(&self) -> usize {
        self.log.len()
    }
}

/// A message of minimal Raft. The first field is the sender's term, except in `Forward`.
#[derive(Clone, Data)]
#[data(except(Message))]
pub enum Message {
    /// A candidate's request for a vote, with the id of its last log entry.
    RequestVote(Epoch, LogId),
    /// Message that grants the sender's vote to a candidate in the given term.
    Vote(Epoch),
    /// AppendEntries: the id of the preceding entry, the new entries, and the leader's commit
    /// index.
    Append(Epoch, LogId, Vec<LogEntry>, u64),
    /// A follower's acknowledgement of AppendEntries: its term, and the index up to which its log
    /// matches the leader's.
    Accepted(Epoch, u64),
    /// A follower's rejection of AppendEntries after a failed consistency check: its term, and the
    /// highest index at which the logs may match.
    Rejected(Epoch, u64),
    /// Asks a follower to confirm the sender's leadership, for the read with this number.
    ConfirmLeader(Epoch, u16),
    /// A follower's reply that the receiver is still the leader of this term, for the read with
    /// this number.
    LeaderConfirmed(Epoch, u16),
    /// Message that forwards a client command to the leader, with the sender's sequence number for
    /// it.
    Forward(u16, Value),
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
            Self::Vote(term) => format!("vote (term {term})"),
            Self::Append(term, before, entries, commit) => {
                let all: Vec<String> = entries.iter().map(|entry| entry.show(name)).collect();
                let first = before.index + 1;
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
            Self::Forward(_, value) => format!("command {}", name(*value)),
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
