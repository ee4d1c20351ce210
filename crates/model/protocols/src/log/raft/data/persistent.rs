//! Raft's persistent state: term, vote, log and snapshot, and the records that update them.

use alloc::sync::Arc;
use alloc::vec::Vec;

use quorate_kernel::{Data, Notation, Process, Stable, Term, Value};
use quorate_problems::Payload;

use super::members::{ActiveClusterConfig, ClusterConfig};
use crate::log::batch::{AppliedCommands, CommandBatch, own_commands_from};

/// The term and index of a log entry. Comparing the last ids of two logs tells which log is more up
/// to date (5.4.1).
#[derive(Clone, Copy, Default, Data)]
#[data(notation)]
pub struct LogId {
    /// The term of the log entry; 0 for the position before the first entry.
    pub term: u32,
    /// The index of the log entry; 0 for the position before the first entry.
    pub index: u64,
}

impl Notation for LogId {
    fn notation(&self) -> Term {
        Term::phrase("{} of term {}", &[&self.index, &self.term])
    }
}

/// A Raft log entry: a batch of commands, a configuration, or a no-op.
#[derive(Clone, Default, Data)]
#[data(notation)]
pub struct LogEntry<C: Payload = Value> {
    /// The term of the leader that created the entry.
    pub term: u32,
    /// The client commands; `None` in a configuration entry, and in the no-op that starts a term.
    pub batch: Option<CommandBatch<C>>,
    /// The new cluster configuration, if this is a configuration entry.
    pub members: Option<Arc<ClusterConfig>>,
}

/// Prints a log entry as its term and, after a colon, its content: `2` is an empty entry of term 2,
/// and `2:x` has the command x.
impl<C: Payload> Notation for LogEntry<C> {
    fn notation(&self) -> Term {
        let members = self.members.iter().map(|members| Term::phrase(":members {}", &[members]));
        let batch = self.batch.iter().map(|batch| Term::phrase(":{}", &[batch]));
        Term::Phrase([Term::shown(&self.term)].into_iter().chain(members).chain(batch).collect())
    }
}

impl<C: Payload> LogEntry<C> {
    /// Creates an entry with commands, or a no-op if `batch` is `None`.
    pub(in crate::log::raft) fn with_batch(term: u32, batch: Option<CommandBatch<C>>) -> Self {
        Self { term, batch, members: None }
    }

    /// Returns the weight that the entry counts towards the size limit of a message.
    pub(in crate::log::raft) fn weight(&self) -> usize {
        self.batch.as_ref().map_or(1, CommandBatch::weight)
    }
}

/// A snapshot of the replicated state machine, which replaces a prefix of the log.
#[derive(Clone, Default, Data)]
#[data(notation)]
pub struct Snapshot<C: Payload = Value> {
    /// The last entry that the snapshot covers: lastIncludedTerm and lastIncludedIndex.
    pub last: LogId,
    /// The number of applied commands that the snapshot covers. An entry that executes no command
    /// counts as one.
    pub applied_count: u64,
    /// The snapshot's deduplication table: for each client, the sequence number of its last applied
    /// command.
    pub applied_commands: AppliedCommands,
    /// The last applied command that the snapshot covers, which is the value that a read returns.
    pub last_command: Option<C>,
    /// The latest cluster configuration that the snapshot covers, or `None` if it is still the
    /// initial one.
    pub active_config: Option<ActiveClusterConfig>,
}

impl<C: Payload> Notation for Snapshot<C> {
    fn notation(&self) -> Term {
        match self.last.index {
            0 => Term::None,
            index => Term::phrase("to {}", &[&index]),
        }
    }
}

/// The state in stable storage: term, vote, log, snapshot, and this process's commands that may not
/// be applied yet.
#[derive(Clone, Default, Data)]
pub struct PersistentState<C: Payload = Value> {
    /// The latest Raft term that this server has seen (currentTerm).
    pub term: u32,
    /// The candidate that this server voted for in the current term.
    pub voted_for: Option<Process>,
    /// The log entries that follow the snapshot.
    pub log: Vec<LogEntry<C>>,
    /// The latest snapshot of the state machine, which replaces a prefix of the log.
    pub snapshot: Arc<Snapshot<C>>,
    /// The last sequence number that this process has given to a command, or reserved for one.
    pub last_sequence_number: u64,
    /// This process's commands that the snapshot does not cover, up to `last_sequence_number`.
    pub own_commands: Vec<C>,
    /// The number of incarnations that have issued a read or a membership change. It makes request
    /// ids unique across restarts.
    pub incarnations: u64,
    /// The number by which the current term's leader identifies this server's latest joining of the
    /// cluster, or 0 if it has assigned none.
    pub membership: u64,
    /// The index that the log must reach, after it was reset on rejoining, before this server may
    /// vote or campaign.
    pub rejoin_index: u64,
    /// The number of times that this server has joined with an empty log.
    pub joins: u64,
    /// An index through which the log is committed, if one was stored.
    pub stored_commit: u64,
}

/// An update to Raft's persistent state. Each record is atomic with respect to crashes.
#[derive(Clone, Data)]
#[data(notation)]
pub enum Record<C: Payload = Value> {
    /// Disk record that stores the current term and the candidate voted for in it.
    Term(u32, Option<Process>),
    /// Disk record that stores the current term, an index, and the entries that replace the log
    /// from that index on.
    Entries(u32, u64, Arc<[LogEntry<C>]>),
    /// Disk record that stores the next command submitted to this process.
    OwnCommand(C),
    /// Disk record that stores the current term, a snapshot that was taken or installed, and the
    /// sequence number of this process's last command in it.
    Snapshot(u32, Arc<Snapshot<C>>, u64),
    /// Disk record that increments the incarnation count, on the first read or membership change
    /// after a start.
    NewIncarnation,
    /// Disk record that empties the log when the server joins the cluster. The fields are the term,
    /// the new membership number, and the index that the log must reach before the server votes.
    Join(u32, u64, u64),
    /// Disk record that stores the commit index.
    Commit(u64),
    /// Disk record like `Entries`. An entry with a number above 0 lacks that many commands, which
    /// are stored already as this process's own. Only earlier versions of the store wrote it.
    EntriesByReference(u32, u64, Vec<(LogEntry<C>, u32)>),
    /// Disk record that reserves the sequence numbers up to this one, for commands that are not
    /// stored.
    Reserve(u64),
}

impl<C: Payload> Notation for Record<C> {
    fn notation(&self) -> Term {
        match self {
            Self::Term(term, None) => Term::phrase("term {}", &[term]),
            Self::Term(term, Some(candidate)) => {
                Term::phrase("term {}, vote {}", &[term, candidate])
            }
            Self::Entries(_, first, entries) => Term::phrase("log from {}: {}", &[first, entries]),
            Self::OwnCommand(payload) => Term::phrase("own command {}", &[payload]),
            Self::Snapshot(_, snapshot, _) => Term::phrase("snapshot {}", &[snapshot]),
            Self::Reserve(last) => Term::phrase("command numbers up to {}", &[last]),
            Self::Commit(index) => Term::phrase("commit index {}", &[index]),
            Self::EntriesByReference(_, first, _) => {
                Term::phrase("log from {}, with own commands", &[first])
            }
            Self::NewIncarnation => Term::words("new incarnation number"),
            Self::Join(term, ..) => Term::phrase("term {}, member with an empty log", &[term]),
        }
    }
}

impl<C: Payload> PersistentState<C> {
    /// Returns the id of the last log entry, or that of the snapshot if the log is empty.
    pub fn last(&self) -> LogId {
        let index = self.snapshot.last.index.saturating_add(self.log.len() as u64);
        self.log.last().map_or(self.snapshot.last, |entry| LogId { term: entry.term, index })
    }

    /// Returns the entry at `index`, or `None` if it is compacted or beyond the end of the log.
    pub fn entry(&self, index: u64) -> Option<&LogEntry<C>> {
        let offset = index.checked_sub(self.snapshot.last.index)?.checked_sub(1)?;
        self.log.get(usize::try_from(offset).ok()?)
    }

    /// Returns the id of the entry at `index`, if its term is known here.
    pub fn log_id(&self, index: u64) -> Option<LogId> {
        match index {
            0 => Some(LogId::default()),
            _ if index == self.snapshot.last.index => Some(self.snapshot.last),
            _ => self.entry(index).map(|entry| LogId { term: entry.term, index }),
        }
    }

    /// Returns all retained entries from index `first` on.
    pub(in crate::log::raft) fn entries_from(&self, first: u64) -> &[LogEntry<C>] {
        let skip = first.saturating_sub(self.snapshot.last.index.saturating_add(1));
        self.log.get(usize::try_from(skip).unwrap_or(usize::MAX)..).unwrap_or_default()
    }

    /// Returns the entries from index `first` on that fit in a message of `limit` commands. The
    /// last entry may exceed the limit.
    pub(in crate::log::raft) fn chunk(&self, first: u64, limit: usize) -> Arc<[LogEntry<C>]> {
        let mut budget = limit;
        let fits = |entry: &&LogEntry<C>| {
            let fits = budget > 0;
            budget = budget.saturating_sub(entry.weight());
            fits
        };
        self.entries_from(first).iter().take_while(fits).cloned().collect()
    }

    /// Returns the total size (weight) of the retained log entries up to `index`, if the entry
    /// there has a large command. Otherwise returns 0, so that a log of small commands is never
    /// summed.
    pub(in crate::log::raft) fn weight_through(&self, index: u64) -> usize {
        let batch = self.entry(index).and_then(|entry| entry.batch.as_ref());
        if !batch.is_some_and(CommandBatch::is_heavy) {
            return 0;
        }
        self.log[..(index - self.snapshot.last.index) as usize].iter().map(LogEntry::weight).sum()
    }

    /// Returns the first index in the retained log that has the term of `at`.
    pub(in crate::log::raft) fn first_index_of_term(&self, at: LogId) -> u64 {
        let mut first = at.index;
        while self.entry(first.saturating_sub(1)).is_some_and(|before| before.term == at.term) {
            first -= 1;
        }
        first
    }

    /// Returns this process's retained commands from sequence number `number` on, with the number
    /// of the first one returned.
    pub(in crate::log::raft) fn own_commands_from(&self, number: u64) -> (u64, &[C]) {
        own_commands_from(&self.own_commands, self.last_sequence_number, number)
    }

    /// Puts `count` of this process's commands back into an entry that refers to them.
    fn with_own_commands(&self, entry: &LogEntry<C>, count: u32) -> LogEntry<C> {
        let mut entry = entry.clone();
        if let Some(batch) = entry.batch.as_mut().filter(|_| count > 0) {
            let (_, own) = self.own_commands_from(batch.first);
            batch.payloads = own[..own.len().min(count as usize)].into();
        }
        entry
    }

    /// Returns the latest configuration up to index `through` in the log or snapshot, or `None` if
    /// there is none.
    pub(in crate::log::raft) fn config_at(&self, through: u64) -> Option<ActiveClusterConfig> {
        let first = self.snapshot.last.index.saturating_add(1);
        let config_entry = |index: u64| {
            let members = self.entry(index)?.members.clone()?;
            Some(ActiveClusterConfig { index, members })
        };
        let last = through.min(self.last().index);
        (first..=last).rev().find_map(config_entry).or_else(|| self.snapshot.active_config.clone())
    }

    /// Returns true unless the log was reset on joining and has not yet reached `rejoin_index`.
    pub(in crate::log::raft) fn is_log_complete(&self) -> bool {
        self.last().index >= self.rejoin_index
    }

    fn enter_term(&mut self, term: u32) {
        if term > self.term {
            self.term = term;
            self.voted_for = None;
            self.membership = 0;
        }
    }

    #[inline(never)]
    fn truncate_and_append(&mut self, first: u64, entries: &[LogEntry<C>]) {
        let kept = first.saturating_sub(self.snapshot.last.index.saturating_add(1));
        self.log.truncate(usize::try_from(kept).unwrap_or(usize::MAX));
        self.log.extend_from_slice(entries);
    }

    /// Stores a snapshot and drops the entries that it covers. Later entries are kept only if the
    /// log contains the snapshot's last entry.
    #[cold]
    fn compact(&mut self, snapshot: &Arc<Snapshot<C>>, own: u64) {
        let follows = self.log_id(snapshot.last.index) == Some(snapshot.last);
        let covered = snapshot.last.index.saturating_sub(self.snapshot.last.index);
        let covered = if follows { covered as usize } else { self.log.len() };
        self.log.drain(..covered.min(self.log.len()));
        let kept = self.own_commands_from(own.saturating_add(1)).1.len();
        self.own_commands.drain(..self.own_commands.len() - kept);
        self.snapshot = snapshot.clone();
    }
}

impl<C: Payload> Stable for PersistentState<C> {
    type Record = Record<C>;

    #[inline]
    fn apply(&mut self, record: &Record<C>) {
        match record {
            Record::Term(term, voted_for) => {
                self.enter_term(*term);
                self.voted_for = *voted_for;
            }
            Record::Entries(term, first, entries) => {
                self.enter_term(*term);
                self.truncate_and_append(*first, entries);
            }
            Record::OwnCommand(payload) => {
                self.last_sequence_number = self.last_sequence_number.saturating_add(1);
                self.own_commands.push(payload.clone());
            }
            Record::Snapshot(term, snapshot, own) => {
                self.enter_term(*term);
                self.compact(snapshot, *own);
            }
            Record::NewIncarnation => self.incarnations = self.incarnations.saturating_add(1),
            Record::Join(term, membership, through) => {
                self.enter_term(*term);
                self.membership = *membership;
                self.rejoin_index = self.rejoin_index.max(*through);
                self.joins = self.joins.saturating_add(1);
                self.log.clear();
                (self.snapshot, self.stored_commit) = (Arc::default(), 0);
            }
            Record::Reserve(last) => {
                (self.last_sequence_number, self.own_commands) = (*last, Vec::new())
            }
            Record::Commit(index) => self.stored_commit = *index,
            Record::EntriesByReference(term, first, entries) => {
                self.enter_term(*term);
                let entries: Vec<_> = entries
                    .iter()
                    .map(|(entry, own)| self.with_own_commands(entry, *own))
                    .collect();
                self.truncate_and_append(*first, &entries);
            }
        }
    }
}
