//! Checks each change of a node's commit index in a trace against the rules of Raft.

use crate::event::{NodeId, RaftEvent, Role};
use crate::knowledge::reconstructed_state::ReconstructedClusterState;
use crate::rules::election::is_majority;
use crate::violation::{CheckResult, RaftRule, entry_range, violation};

impl ReconstructedClusterState {
    /// Checks a change of a node's commit index. Its log must already reflect the event.
    pub(crate) fn check_commit(&mut self, event: &RaftEvent) -> CheckResult {
        let member = &self.members[event.node.index()];
        let (had, has) = (member.state.commit, event.state.commit);
        if has == had {
            return Ok(());
        }
        self.decisions += 1;
        let member = &self.members[event.node.index()];
        let who = self.node_label(event.node);
        if has < had {
            let description = format!("the commit index of {who} goes back from {had} to {has}");
            return violation(RaftRule::MonotoneCommit, event, description, [member.latest]);
        }
        if has > event.state.last {
            let description =
                format!("{who} commits entry {has}, but its log ends at {}", event.state.last);
            return violation(RaftRule::MonotoneCommit, event, description, [member.latest]);
        }
        match event.state.role {
            Role::Leader => self.check_leaders_commit(event)?,
            _ => self.check_followers_commit(event)?,
        }
        self.check_agreement(event, had)?;
        if event.state.role == Role::Leader {
            self.note_commit(event)?;
        }
        Ok(())
    }

    /// Checks the commit index with which the trace of a node begins.
    pub(crate) fn begin_commit(&mut self, event: &RaftEvent) -> CheckResult {
        let (commit, last) = (event.state.commit, event.state.last);
        if commit > last {
            let who = self.node_label(event.node);
            let description =
                format!("{who} has committed entry {commit}, but its log ends at {last}");
            return violation(RaftRule::MonotoneCommit, event, description, []);
        }
        self.check_agreement(event, 0)
    }

    fn check_leaders_commit(&mut self, event: &RaftEvent) -> CheckResult {
        let state = event.state;
        let member = &self.members[event.node.index()];
        let who = self.node_label(event.node);
        if let Some(term) = member.log.term(state.commit).filter(|term| *term != state.term) {
            let description = format!(
                "{who} commits entry {} of term {term} in term {}, without one of this term",
                state.commit, state.term
            );
            return violation(RaftRule::Commit, event, description, [member.latest]);
        }
        if state.voters == [0, 0] {
            self.lacks_voters = true;
            return Ok(());
        }
        let own = if member.acks_itself { 0 } else { event.node.singleton() };
        let term = self.terms.get_mut(state.term);
        let stored = own | term.nodes_where(|record| record.match_index >= state.commit);
        if state.commit <= term.begins_at || is_majority(stored, state.voters) {
            return Ok(());
        }
        let acks: Vec<Option<RaftEvent>> = (0..128)
            .map(NodeId)
            .filter(|node| state.voters.iter().any(|voters| voters & node.singleton() != 0))
            .map(|node| term.record(node).and_then(|record| record.match_event))
            .collect();
        let description = format!(
            "{who} commits entry {}, but knows only that {} stored it, which is no majority of {}",
            state.commit,
            self.names.list(stored),
            self.describe_voters(state.voters)
        );
        violation(RaftRule::Commit, event, description, acks)
    }

    fn check_followers_commit(&mut self, event: &RaftEvent) -> CheckResult {
        let (state, node) = (event.state, event.node);
        let member = &self.members[node.index()];
        let received = member.received;
        let allowed = received.map_or(0, |received| received.commit);
        if state.commit <= allowed || (member.is_new && state.term <= 1) {
            return Ok(());
        }
        let who = self.node_label(node);
        let description = match received {
            Some(received) if received.message.term == state.term => format!(
                "{who} commits entry {}, but {} told it of no more than {allowed}",
                state.commit,
                self.node_label(received.message.from)
            ),
            _ => format!("{who} commits entry {}, but no leader told it so", state.commit),
        };
        violation(
            RaftRule::FollowerCommit,
            event,
            description,
            [received.map(|one| one.event), member.latest],
        )
    }

    /// Checks that the entries that a node newly commits, after index `had`, have the same terms as
    /// those committed by other nodes, and records them.
    fn check_agreement(&mut self, event: &RaftEvent, had: u64) -> CheckResult {
        let log = &self.members[event.node.index()].log;
        let has = event.state.commit;
        if let Some(at) = log.first_conflict(&self.committed, had + 1, has) {
            let terms = [log.term(at), self.committed.term(at)].map(Option::unwrap_or_default);
            let cause = self.terms.committed(at);
            let description = format!(
                "{} commits {} of term {}, but another node committed one of term {}",
                self.node_label(event.node),
                entry_range(at, at),
                terms[0],
                terms[1]
            );
            return violation(RaftRule::LogAgreement, event, description, [cause]);
        }
        if has > self.committed.last() {
            self.committed.extend_from(log, has);
        }
        Ok(())
    }

    /// Records a leader's commit index, and checks Leader Completeness for the known later leaders.
    fn note_commit(&mut self, event: &RaftEvent) -> CheckResult {
        let (number, commit) = (event.state.term, event.state.commit);
        let term = self.terms.get_mut(number);
        if commit > term.commit {
            term.commit = commit;
            term.commit_at = Some(*event);
        }
        let log = &self.members[event.node.index()].log;
        let lacks = self.terms.after(number).find(|later| {
            let ends = later.log.last() < commit;
            later.is_elected && (ends || later.log.first_conflict(log, commit, commit).is_some())
        });
        let Some(later) = lacks else { return Ok(()) };
        let (Some((leader, cause)), number) = (later.leader, later.term) else { return Ok(()) };
        let description = format!(
            "{} commits entry {commit}, but {} leads in term {number} without it",
            self.node_label(event.node),
            self.node_label(leader)
        );
        violation(RaftRule::LeaderCompleteness, event, description, [Some(cause)])
    }
}
