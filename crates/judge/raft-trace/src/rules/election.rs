//! Checks of elections: candidacy, quorums, Election Safety and Leader Completeness.

use crate::event::{NodeBitSet, NodeId, RaftEvent, Role};
use crate::knowledge::reconstructed_state::ReconstructedClusterState;
use crate::violation::{CheckResult, RaftRule, violation};

/// True if the nodes are a majority of each set of voters that is not empty.
pub(crate) fn is_majority(nodes: NodeBitSet, voters: [NodeBitSet; 2]) -> bool {
    let has = |voters: NodeBitSet| 2 * (nodes & voters).count_ones() > voters.count_ones();
    voters.iter().all(|voters| *voters == 0 || has(*voters))
}

impl ReconstructedClusterState {
    /// Checks the preconditions for becoming a candidate or a leader.
    pub(crate) fn check_role(&mut self, event: &RaftEvent) -> CheckResult {
        let (had, has) = (self.members[event.node.index()].state, event.state);
        if (had.role, had.term) == (has.role, has.term) {
            return Ok(());
        }
        self.decisions += u64::from(has.role != Role::Follower);
        match has.role {
            Role::Follower => Ok(()),
            Role::Candidate => self.check_candidate(event, had.term),
            Role::Leader if (had.role, had.term) != (Role::Candidate, has.term) => {
                let who = self.node_label(event.node);
                let cause = self.members[event.node.index()].latest;
                let description =
                    format!("{who} leads in term {}, but was no candidate in it", has.term);
                violation(RaftRule::Lead, event, description, [cause])
            }
            Role::Leader => self.check_leader(event),
        }
    }

    fn check_candidate(&mut self, event: &RaftEvent, before: u64) -> CheckResult {
        let state = event.state;
        let who = self.node_label(event.node);
        let cause = self.members[event.node.index()].latest;
        self.terms.get_mut(state.term).candidates |= event.node.singleton();
        if state.term <= before {
            let description =
                format!("{who} becomes a candidate in term {before}, which it was in");
            return violation(RaftRule::Campaign, event, description, [cause]);
        }
        match state.vote {
            Some(vote) if vote != event.node => {
                let description = format!("{who} becomes a candidate, but votes for another");
                violation(RaftRule::Campaign, event, description, [cause])
            }
            _ => Ok(()),
        }
    }

    fn check_leader(&mut self, event: &RaftEvent) -> CheckResult {
        let state = event.state;
        self.check_only_leader(event, event.node, state.term)?;
        let member = &self.members[event.node.index()];
        let (log, since) = (member.log.clone(), member.since);
        let term = self.terms.get_mut(state.term);
        term.log = log;
        (term.is_shown, term.is_elected) = (true, true);
        (term.commit, term.commit_at) = (state.commit, Some(*event));
        if since == Some(state.term) {
            // The votes may have arrived before the trace starts.
            return self.check_completeness(event);
        }
        let node = event.node;
        let votes =
            term.nodes_where(|record| record.vote_received.is_some_and(|(vote, _)| vote == node));
        let votes = votes | node.singleton();
        if state.voters == [0, 0] {
            self.lacks_voters = true;
        } else if !is_majority(votes, state.voters) {
            let heard: Vec<_> = (0..128)
                .map(NodeId)
                .filter(|voter| votes & voter.singleton() != 0)
                .map(|voter| term.record(voter).and_then(|record| record.vote_received))
                .map(|heard| heard.map(|(_, event)| event))
                .collect();
            let description = format!(
                "{} leads in term {} with the votes of {}, which are no majority of {}",
                self.node_label(node),
                state.term,
                self.names.list(votes),
                self.describe_voters(state.voters)
            );
            return violation(RaftRule::Lead, event, description, heard);
        }
        self.check_completeness(event)
    }

    /// Formats the voters of a Raft configuration, which may be joint, for a violation's
    /// description.
    pub(crate) fn describe_voters(&self, voters: [NodeBitSet; 2]) -> String {
        let [new, old] = voters.map(|voters| self.names.list(voters));
        if voters[1] == 0 { new } else { format!("both {new} and {old}") }
    }

    /// Checks that a term has at most one leader (Election Safety), and records it.
    pub(crate) fn check_only_leader(
        &mut self,
        event: &RaftEvent,
        leader: NodeId,
        term: u64,
    ) -> CheckResult {
        match self.terms.get_mut(term).leader {
            Some((other, cause)) if other != leader => {
                let [leader, other] = [leader, other].map(|node| self.node_label(node));
                let description = format!("{leader} leads in term {term}, but {other} does");
                violation(RaftRule::ElectionSafety, event, description, [Some(cause)])
            }
            Some(_) => Ok(()),
            None => {
                self.terms.get_mut(term).leader = Some((leader, *event));
                Ok(())
            }
        }
    }

    /// Checks that a new leader has every entry committed in earlier terms (Leader Completeness).
    fn check_completeness(&mut self, event: &RaftEvent) -> CheckResult {
        let log = &self.members[event.node.index()].log;
        let earlier = self.terms.before(event.state.term).filter(|term| term.commit > 0);
        let lacking = earlier.max_by_key(|term| term.commit).filter(|term| {
            let last = term.commit;
            log.last() < last || log.first_conflict(&term.log, last, last).is_some()
        });
        let Some(term) = lacking else { return Ok(()) };
        let description = format!(
            "{} leads in term {} without entry {}, which was committed in term {}",
            self.node_label(event.node),
            event.state.term,
            term.commit,
            term.term
        );
        violation(RaftRule::LeaderCompleteness, event, description, [term.commit_at])
    }
}
