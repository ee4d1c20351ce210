//! Outputs that expose a Raft server's log and commit index to the requirement monitors.

use alloc::sync::Arc;

use quorate_problems::{EntrySummary, LogOutput, LogPosition, Payload};

use super::{Cx, LogEntry, LogId, Raft, Record};

impl From<LogId> for LogPosition {
    fn from(id: LogId) -> Self {
        Self { index: id.index, term: id.term }
    }
}

impl<C: Payload> LogEntry<C> {
    fn summary(&self) -> EntrySummary {
        let summary = EntrySummary {
            term: self.term,
            members: self.members.is_some(),
            ..EntrySummary::default()
        };
        let Some(batch) = &self.batch else { return summary };
        let count = batch.payloads.len() as u32;
        EntrySummary { client: batch.client, first: batch.first, count, ..summary }
    }
}

impl<C: Payload> Raft<C> {
    /// Replaces the log from index `first` on with `entries`, and reports that to the monitors.
    pub(super) fn replace_entries(
        &self,
        first: u64,
        entries: Arc<[LogEntry<C>]>,
        cx: &mut Cx<'_, C>,
    ) {
        let report = cx.is_monitored().then(|| {
            let after = cx.stable().log_id(first.saturating_sub(1)).unwrap_or_default();
            (after.into(), entries.iter().map(LogEntry::summary).collect())
        });
        cx.persist(Record::Entries(self.term, first, entries));
        if let Some((after, lines)) = report {
            cx.output(LogOutput::Stored { after, entries: lines });
        }
    }

    /// Reports the initial configuration to the monitors, unless every process is a voter and no
    /// membership change is scripted.
    pub(super) fn output_initial_members(&self, cx: &mut Cx<'_, C>) {
        let config = cx.config;
        if !config.scripted_changes.is_empty() || config.members.voter_count() < cx.group.size() {
            let members = config.members.to_membership().into();
            cx.output(LogOutput::Members { slot: 0, members });
        }
    }

    /// Reports the whole log after the snapshot to the monitors.
    pub(super) fn output_log(&self, cx: &mut Cx<'_, C>) {
        let (after, log) = (cx.stable().snapshot.last.into(), &cx.stable().log);
        let lines = log.iter().map(LogEntry::summary).collect();
        cx.output(LogOutput::Stored { after, entries: lines });
    }

    /// Reports the commit index to the monitors.
    pub(super) fn output_commit(&self, cx: &mut Cx<'_, C>) {
        if !cx.is_monitored() {
            return;
        }
        let through = cx.stable().log_id(self.commit).unwrap_or_default().into();
        cx.output(LogOutput::Committed { term: self.term, through });
    }
}
