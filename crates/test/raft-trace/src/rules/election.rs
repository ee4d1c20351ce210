//! The rules of elections.

use crate::event::{Event, Node, Nodes, Role};
use crate::known::facts::Facts;
use crate::violation::{Checked, Rule, broken};

/// True if the nodes are a majority of each set of voters that is not empty.
pub(crate) fn is_majority(nodes: Nodes, voters: [Nodes; 2]) -> bool {
    let has = |voters: Nodes| 2 * (nodes & voters).count_ones() > voters.count_ones();
    voters.iter().all(|voters| *voters == 0 || has(*voters))
}

impl Facts {
    /// Checks what a node must have before it becomes a candidate or a leader.
    pub(crate) fn check_role(&mut self, event: &Event) -> Checked {
        let (had, has) = (self.members[event.node.at()].state, event.state);
        if (had.role, had.term) == (has.role, has.term) {
            return Ok(());
        }
        self.decisions += u64::from(has.role != Role::Follower);
        match has.role {
            Role::Follower => Ok(()),
            Role::Candidate => self.check_candidate(event, had.term),
            Role::Leader if (had.role, had.term) != (Role::Candidate, has.term) => {
                let who = self.called(event.node);
                let cause = self.members[event.node.at()].latest;
                let says = format!("{who} leads in term {}, but was no candidate in it", has.term);
                broken(Rule::Lead, event, says, [cause])
            }
            Role::Leader => self.check_leader(event),
        }
    }

    fn check_candidate(&mut self, event: &Event, before: u64) -> Checked {
        let state = event.state;
        let who = self.called(event.node);
        let cause = self.members[event.node.at()].latest;
        self.terms.get_mut(state.term).candidates |= event.node.alone();
        if state.term <= before {
            let says = format!("{who} becomes a candidate in term {before}, which it was in");
            return broken(Rule::Stand, event, says, [cause]);
        }
        match state.vote {
            Some(vote) if vote != event.node => {
                let says = format!("{who} becomes a candidate, but votes for another");
                broken(Rule::Stand, event, says, [cause])
            }
            _ => Ok(()),
        }
    }

    fn check_leader(&mut self, event: &Event) -> Checked {
        let state = event.state;
        self.check_only_leader(event, event.node, state.term)?;
        let member = &self.members[event.node.at()];
        let (log, since) = (member.log.clone(), member.since);
        let term = self.terms.get_mut(state.term);
        term.log = log;
        (term.is_shown, term.is_elected) = (true, true);
        (term.commit, term.commit_at) = (state.commit, Some(*event));
        if since == Some(state.term) {
            // Votes may have come before the trace begins.
            return self.check_completeness(event);
        }
        let node = event.node;
        let votes = term.those(|part| part.vote_heard.is_some_and(|(vote, _)| vote == node));
        let votes = votes | node.alone();
        if state.voters == [0, 0] {
            self.lacks_voters = true;
        } else if !is_majority(votes, state.voters) {
            let heard: Vec<_> = (0..128)
                .map(Node)
                .filter(|voter| votes & voter.alone() != 0)
                .map(|voter| term.part(voter).and_then(|part| part.vote_heard))
                .map(|heard| heard.map(|(_, event)| event))
                .collect();
            let says = format!(
                "{} leads in term {} with the votes of {}, which are no majority of {}",
                self.called(node),
                state.term,
                self.names.list(votes),
                self.groups(state.voters)
            );
            return broken(Rule::Lead, event, says, heard);
        }
        self.check_completeness(event)
    }

    /// The voters in words.
    pub(crate) fn groups(&self, voters: [Nodes; 2]) -> String {
        let [new, old] = voters.map(|voters| self.names.list(voters));
        if voters[1] == 0 { new } else { format!("both {new} and {old}") }
    }

    /// Checks that nobody else leads in a term, and notes who does.
    pub(crate) fn check_only_leader(&mut self, event: &Event, leader: Node, term: u64) -> Checked {
        match self.terms.get_mut(term).leader {
            Some((other, cause)) if other != leader => {
                let [leader, other] = [leader, other].map(|node| self.called(node));
                let says = format!("{leader} leads in term {term}, but {other} does");
                broken(Rule::ElectionSafety, event, says, [Some(cause)])
            }
            Some(_) => Ok(()),
            None => {
                self.terms.get_mut(term).leader = Some((leader, *event));
                Ok(())
            }
        }
    }

    /// Checks that a new leader has all that was committed in earlier terms.
    fn check_completeness(&mut self, event: &Event) -> Checked {
        let log = &self.members[event.node.at()].log;
        let earlier = self.terms.before(event.state.term).filter(|term| term.commit > 0);
        let lacking = earlier.max_by_key(|term| term.commit).filter(|term| {
            let last = term.commit;
            log.last() < last || log.difference(&term.log, last, last).is_some()
        });
        let Some(term) = lacking else { return Ok(()) };
        let says = format!(
            "{} leads in term {} without entry {}, which was committed in term {}",
            self.called(event.node),
            event.state.term,
            term.commit,
            term.term
        );
        broken(Rule::LeaderCompleteness, event, says, [term.commit_at])
    }
}
