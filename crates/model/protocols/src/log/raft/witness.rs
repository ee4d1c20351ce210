//! Voters that keep no commands: of each entry they have the term, and who the members are.
//!
//! A witness stores its vote and its log like others, and its word counts for elections and
//! commits. It cannot bring a candidate what that lacks, and so votes only for one whose log is at
//! least as up to date as its own; it applies nothing, leads nobody, and is no client.

use alloc::sync::Arc;

use quorate_kernel::Process;
use quorate_problems::{Applied, Membership, Payload};

use super::{BARE, BLIND, Config, Cx, Entry, Raft, Snapshot, VoteRequest};

impl Config {
    /// True if a process keeps no commands.
    pub(super) fn is_witness(&self, p: Process) -> bool {
        self.witnesses.contains(p)
    }
}

impl<C: Payload> Entry<C> {
    /// The same, without its commands.
    fn bare(&self) -> Self {
        Self { term: self.term, batch: None, members: self.members.clone() }
    }
}

impl<C: Payload> Snapshot<C> {
    /// The same, without what commands have made.
    fn bare(&self) -> Self {
        Self { last: self.last, active: self.active.clone(), ..Self::default() }
    }
}

impl<C: Payload> Raft<C> {
    /// Entries, as a process gets them.
    pub(super) fn entries_for(
        to: Process,
        entries: &Arc<[Entry<C>]>,
        cx: &Cx<'_, C>,
    ) -> Arc<[Entry<C>]> {
        if !cx.config.is_witness(to) {
            return entries.clone();
        }
        cx.cite(BARE);
        entries.iter().map(Entry::bare).collect()
    }

    /// The own state, as a process gets it.
    pub(super) fn snapshot_for(to: Process, cx: &Cx<'_, C>) -> Arc<Snapshot<C>> {
        let state = &cx.stable().snapshot;
        if !cx.config.is_witness(to) {
            return state.clone();
        }
        cx.cite(BARE);
        state.bare().into()
    }

    /// True if the logs allow a vote: where votes bring what is lacking, any do, but one with an
    /// entry of the term that is asked for. Somebody leads in that, and may have changed the
    /// members.
    pub(super) fn may_vote_by_log(&self, request: VoteRequest, cx: &Cx<'_, C>) -> bool {
        if cx.stable().last().term >= request.term {
            return false;
        }
        let brings = cx.config.pull && !cx.config.is_witness(cx.me);
        let blind = cx.config.is_witness(cx.me) && cx.is_flawed(BLIND);
        brings || blind || request.last >= cx.stable().last()
    }

    /// Says who the members are in the beginning, if that is not everybody, or is to change.
    pub(super) fn tell_members(&self, cx: &mut Cx<'_, C>) {
        let config = cx.config;
        let all = config.members.voters() >= cx.group.size() && config.witnesses.is_empty();
        if !config.script.is_empty() || !all {
            let witnesses = config.witnesses.iter().collect();
            let members = Membership { witnesses, ..config.members.shown() };
            cx.output(Applied::Members { slot: 0, members: members.into() });
        }
    }
}
