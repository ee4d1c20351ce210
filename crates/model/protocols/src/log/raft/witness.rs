//! Raft witnesses: voters that store each entry's term and the configuration, but no commands.
//!
//! A witness persists its vote and log like any server, and counts towards election and commit
//! quorums. It cannot send a candidate missing entries, so it votes only for a log that is at least
//! as up to date as its own. It applies nothing, never leads, and is not a client.

use alloc::sync::Arc;

use quorate_kernel::Process;
use quorate_problems::{LogOutput, Membership, Payload};

use super::{BLIND_WITNESS, Config, Cx, LogEntry, Raft, Snapshot, VoteRequest, WITNESS_ENTRIES};

impl Config {
    pub(super) fn is_witness(&self, p: Process) -> bool {
        self.witnesses.contains(p)
    }
}

impl<C: Payload> LogEntry<C> {
    fn without_commands(&self) -> Self {
        Self { term: self.term, batch: None, members: self.members.clone() }
    }
}

impl<C: Payload> Snapshot<C> {
    /// Returns a copy of the snapshot for a witness, with only the last log id and the cluster
    /// configuration.
    fn without_commands(&self) -> Self {
        Self { last: self.last, active_config: self.active_config.clone(), ..Self::default() }
    }
}

impl<C: Payload> Raft<C> {
    /// Returns the entries to send to `to`. A witness gets them without commands.
    pub(super) fn entries_for(
        to: Process,
        entries: &Arc<[LogEntry<C>]>,
        cx: &Cx<'_, C>,
    ) -> Arc<[LogEntry<C>]> {
        if !cx.config.is_witness(to) {
            return entries.clone();
        }
        cx.cite(WITNESS_ENTRIES);
        entries.iter().map(LogEntry::without_commands).collect()
    }

    /// Returns the snapshot to send to `to`. A witness gets it without the state machine.
    pub(super) fn snapshot_for(to: Process, cx: &Cx<'_, C>) -> Arc<Snapshot<C>> {
        let snapshot = &cx.stable().snapshot;
        if !cx.config.is_witness(to) {
            return snapshot.clone();
        }
        cx.cite(WITNESS_ENTRIES);
        snapshot.without_commands().into()
    }

    /// Returns true if the candidate's log permits a vote. If the vote can carry missing entries, a
    /// log that is behind is acceptable. The vote is always refused if the local log has an entry
    /// of the requested term or a later one: that term already has a leader, which may have changed
    /// the configuration.
    pub(super) fn may_vote_by_log(&self, request: VoteRequest, cx: &Cx<'_, C>) -> bool {
        if cx.stable().last().term >= request.term {
            return false;
        }
        let sends_log = cx.config.pull_log && !cx.config.is_witness(cx.me);
        let blind = cx.config.is_witness(cx.me) && cx.has_mutation(BLIND_WITNESS);
        sends_log || blind || request.last >= cx.stable().last()
    }

    /// Reports the initial cluster configuration to the safety monitors, unless every process is a
    /// voter, none is a witness, and no membership change is scripted.
    pub(super) fn output_initial_members(&self, cx: &mut Cx<'_, C>) {
        let config = cx.config;
        let all = config.members.voter_count() >= cx.group.size() && config.witnesses.is_empty();
        if !config.scripted_changes.is_empty() || !all {
            let witnesses = config.witnesses.iter().collect();
            let members = Membership { witnesses, ..config.members.to_membership() };
            cx.output(LogOutput::Members { slot: 0, members: members.into() });
        }
    }
}
