//! Tracks each process's log to check Raft's log matching, leader completeness and commit index
//! invariants.

use alloc::collections::BTreeMap;
use alloc::vec;
use alloc::vec::Vec;

use quorate_kernel::{Process, ProcessSet, Renamed, Renaming};

use super::{EntrySummary, LogPosition};

/// The log of a process as it has reported it. The entries up to `base` have been compacted.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default)]
pub(super) struct ReportedLog {
    pub(super) base: LogPosition,
    pub(super) entries: Vec<EntrySummary>,
}

impl ReportedLog {
    pub(super) fn last(&self) -> u64 {
        self.base.index.saturating_add(self.entries.len() as u64)
    }

    fn entry(&self, index: u64) -> Option<EntrySummary> {
        let at = index.checked_sub(self.base.index)?.checked_sub(1)?;
        self.entries.get(usize::try_from(at).ok()?).copied()
    }

    /// Returns the term of the entry at `index`, if known.
    fn term(&self, index: u64) -> Option<u32> {
        if index == self.base.index {
            return Some(self.base.term);
        }
        self.entry(index).map(|entry| entry.term)
    }

    /// Returns true if `position` is in the log, or may be in its compacted prefix.
    fn has(&self, position: LogPosition) -> bool {
        position.index < self.base.index || self.term(position.index) == Some(position.term)
    }

    /// Replaces everything after position `after` with `entries`.
    pub(super) fn replace_suffix(&mut self, after: LogPosition, entries: &[EntrySummary]) {
        let kept = after.index.checked_sub(self.base.index);
        match kept.filter(|_| self.has(after)).and_then(|kept| usize::try_from(kept).ok()) {
            Some(kept) if kept <= self.entries.len() => self.entries.truncate(kept),
            _ => *self = Self { base: after, entries: Vec::new() },
        }
        self.entries.extend_from_slice(entries);
    }

    /// Returns the first index at or after `from` at which two logs differ, although their terms
    /// agree at that index or a later one.
    fn first_mismatch(&self, other: &Self, from: u64) -> Option<u64> {
        let last = self.last().min(other.last());
        let from = from.max(self.base.index).max(other.base.index);
        let joins = |at: &u64| self.term(*at) == other.term(*at);
        let joint = (from..=last).rev().find(joins)?;
        let same = |at: u64| match (self.entry(at), other.entry(at)) {
            (Some(one), Some(another)) => one == another,
            _ => self.term(at) == other.term(at),
        };
        (from..=joint).find(|at| !same(*at))
    }
}

impl Renamed for ReportedLog {
    fn rename(&mut self, by: &Renaming) {
        self.base.rename(by);
        self.entries.rename(by);
    }
}

/// The observed log and commit index of one process.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default)]
struct ProcessLog {
    /// The log as the process has reported it to the checker; empty while the process is down.
    reported: ReportedLog,
    down: bool,
    /// The last commit index that the process reported in this incarnation. `max_commit` is the
    /// maximum over all incarnations since the process was last reset to an empty log.
    commit: u64,
    max_commit: u64,
    /// The sequence number of the process's last reset to an empty log, and the last term that it
    /// had led by then. Its current log is not the one that it had as that leader.
    last_reset: (u64, u32),
}

impl Renamed for ProcessLog {
    fn rename(&mut self, by: &Renaming) {
        self.reported.rename(by);
        self.last_reset.1.rename(by);
    }
}

/// A violation of log matching: two processes, and the index at which their logs differ.
pub(super) type LogMismatch = (Process, Process, u64);

/// A violation of leader completeness: the leader, its term, the missing entry and the term in
/// which that was committed.
pub(super) type MissingCommittedEntry = (Process, u32, LogPosition, u32);

/// The ways in which a process's commit index can be invalid.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub(super) enum CommitViolation {
    /// The commit index decreased: (new index, previous index).
    Decreased(u64, u64),
    /// The committed position is not in the process's log: (commit index, last log index).
    NotInLog(u64, u64),
    /// Committed entries were truncated, or lost in a restart: (last log index, commit index).
    Truncated(u64, u64),
}

/// The observed logs of all processes, and the first violation of each log invariant.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub(super) struct LogTracker {
    logs: Vec<ProcessLog>,
    /// The highest position reported as committed in each term.
    committed: BTreeMap<u32, LogPosition>,
    pub(super) mismatch: Option<LogMismatch>,
    pub(super) missing_entry: Option<MissingCommittedEntry>,
    commit_violation: Option<(Process, CommitViolation)>,
}

impl Renamed for LogTracker {
    fn rename(&mut self, by: &Renaming) {
        by.by_process(&mut self.logs);
        self.committed.rename(by);
        if let Some((one, other, _)) = &mut self.mismatch {
            one.rename(by);
            other.rename(by);
        }
        if let Some((who, ..)) = &mut self.missing_entry {
            who.rename(by);
        }
        if let Some((who, _)) = &mut self.commit_violation {
            who.rename(by);
        }
    }
}

impl LogTracker {
    pub(super) fn open(size: usize) -> Self {
        let logs = vec![ProcessLog::default(); size];
        Self {
            logs,
            committed: BTreeMap::new(),
            mismatch: None,
            missing_entry: None,
            commit_violation: None,
        }
    }

    /// Returns the entries of all logs.
    pub(super) fn entries(&self) -> impl Iterator<Item = &EntrySummary> {
        self.logs.iter().flat_map(|log| &log.reported.entries)
    }

    pub(super) fn crashed(&mut self, who: Process) {
        let log = &mut self.logs[who.index()];
        *log = ProcessLog {
            down: true,
            max_commit: log.max_commit,
            last_reset: log.last_reset,
            ..ProcessLog::default()
        };
    }

    /// Records that a process was reset to an empty log, which voids its earlier reports. Returns
    /// false, and does nothing, if reset number `time` is already known.
    pub(super) fn reset(
        &mut self,
        who: Process,
        time: u64,
        leads: &BTreeMap<u32, ProcessSet>,
    ) -> bool {
        let log = &mut self.logs[who.index()];
        if time <= log.last_reset.0 {
            return false;
        }
        let led = leads.iter().rev().find(|(_, leaders)| leaders.contains(who));
        let last_reset = (time, led.map_or(0, |(term, _)| *term));
        *log = ProcessLog { last_reset, ..ProcessLog::default() };
        true
    }

    pub(super) fn restarted(&mut self, who: Process) {
        self.logs[who.index()].down = false;
    }

    pub(super) fn stored(&mut self, who: Process, after: LogPosition, entries: &[EntrySummary]) {
        let log = &mut self.logs[who.index()];
        log.reported.replace_suffix(after, entries);
        let last = log.reported.last();
        if last < log.commit {
            self.commit_violation
                .get_or_insert((who, CommitViolation::Truncated(last, log.commit)));
        }
        let own = &self.logs[who.index()].reported;
        let others = self.logs.iter().enumerate().filter(|(at, _)| *at != who.index());
        for (at, other) in others.filter(|_| self.mismatch.is_none()) {
            if let Some(index) = own.first_mismatch(&other.reported, after.index) {
                self.mismatch = Some((who, Process(at as u16), index));
                return;
            }
        }
    }

    /// Records that `who` leads `term`, and checks that it has every entry committed in earlier
    /// terms.
    pub(super) fn leads(&mut self, who: Process, term: u32) {
        let reported = &self.logs[who.index()].reported;
        let mut before = self.committed.range(..term).rev();
        if let Some((when, position)) = before.find(|(_, position)| !reported.has(**position)) {
            self.missing_entry.get_or_insert((who, term, *position, *when));
        }
    }

    /// Records a commit index, and checks that the leaders of later terms have the committed entry.
    pub(super) fn committed(
        &mut self,
        who: Process,
        (term, through): (u32, LogPosition),
        leads: &BTreeMap<u32, ProcessSet>,
    ) {
        let log = &mut self.logs[who.index()];
        let last = log.reported.last();
        let wrong = match () {
            () if through.index < log.commit => {
                Some(CommitViolation::Decreased(through.index, log.commit))
            }
            () if !log.reported.has(through) => {
                Some(CommitViolation::NotInLog(through.index, last))
            }
            () => None,
        };
        if let Some(wrong) = wrong {
            self.commit_violation.get_or_insert((who, wrong));
        }
        log.commit = through.index;
        log.max_commit = log.max_commit.max(through.index);
        let position = self.committed.entry(term).or_default();
        if position.index < through.index {
            *position = through;
        }
        for (later, leaders) in leads.range(term.saturating_add(1)..) {
            let up = |p: &Process| {
                let log = &self.logs[p.index()];
                !log.down && log.last_reset.1 < *later
            };
            let lacks = |p: &Process| !self.logs[p.index()].reported.has(through);
            if let Some(leader) = leaders.iter().filter(up).find(lacks) {
                self.missing_entry.get_or_insert((leader, *later, through, term));
            }
        }
    }

    /// Returns a process whose commit index decreased or left its log, or that lost committed
    /// entries.
    pub(super) fn commit_violation(&self) -> Option<(Process, CommitViolation)> {
        let less = |(at, log): (usize, &ProcessLog)| {
            let last = log.reported.last();
            let lacks = !log.down && last < log.max_commit;
            lacks.then_some((Process(at as u16), CommitViolation::Truncated(last, log.max_commit)))
        };
        self.commit_violation.or_else(|| self.logs.iter().enumerate().find_map(less))
    }
}
