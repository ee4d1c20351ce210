//! The rules of the commit index.

use crate::event::{Event, Node, Role};
use crate::known::facts::Facts;
use crate::rules::election::is_majority;
use crate::violation::{Checked, Rule, broken, range};

impl Facts {
    /// Checks the commit index of a node whose log is up to date.
    pub(crate) fn check_commit(&mut self, event: &Event) -> Checked {
        let member = &self.members[event.node.at()];
        let (had, has) = (member.state.commit, event.state.commit);
        if has == had {
            return Ok(());
        }
        self.decisions += 1;
        let member = &self.members[event.node.at()];
        let who = self.called(event.node);
        if has < had {
            let says = format!("the commit index of {who} goes back from {had} to {has}");
            return broken(Rule::MonotoneCommit, event, says, [member.latest]);
        }
        if has > event.state.last {
            let says =
                format!("{who} commits entry {has}, but its log ends at {}", event.state.last);
            return broken(Rule::MonotoneCommit, event, says, [member.latest]);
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
    pub(crate) fn begin_commit(&mut self, event: &Event) -> Checked {
        let (commit, last) = (event.state.commit, event.state.last);
        if commit > last {
            let who = self.called(event.node);
            let says = format!("{who} has committed entry {commit}, but its log ends at {last}");
            return broken(Rule::MonotoneCommit, event, says, []);
        }
        self.check_agreement(event, 0)
    }

    fn check_leaders_commit(&mut self, event: &Event) -> Checked {
        let state = event.state;
        let member = &self.members[event.node.at()];
        let who = self.called(event.node);
        if let Some(term) = member.log.term(state.commit).filter(|term| *term != state.term) {
            let says = format!(
                "{who} commits entry {} of term {term} in term {}, without one of this term",
                state.commit, state.term
            );
            return broken(Rule::Commit, event, says, [member.latest]);
        }
        if state.voters == [0, 0] {
            self.lacks_voters = true;
            return Ok(());
        }
        let own = if member.tells_itself { 0 } else { event.node.alone() };
        let term = self.terms.get_mut(state.term);
        let stored = own | term.those(|part| part.heard >= state.commit);
        if state.commit <= term.begins_at || is_majority(stored, state.voters) {
            return Ok(());
        }
        let heard: Vec<Option<Event>> = (0..128)
            .map(Node)
            .filter(|node| state.voters.iter().any(|voters| voters & node.alone() != 0))
            .map(|node| term.part(node).and_then(|part| part.heard_at))
            .collect();
        let says = format!(
            "{who} commits entry {}, but knows only that {} stored it, which is no majority of {}",
            state.commit,
            self.names.list(stored),
            self.groups(state.voters)
        );
        broken(Rule::Commit, event, says, heard)
    }

    fn check_followers_commit(&mut self, event: &Event) -> Checked {
        let (state, node) = (event.state, event.node);
        let member = &self.members[node.at()];
        let received = member.received;
        let may = received.map_or(0, |received| received.commit);
        if state.commit <= may || (member.is_new && state.term <= 1) {
            return Ok(());
        }
        let who = self.called(node);
        let says = match received {
            Some(received) if received.message.term == state.term => format!(
                "{who} commits entry {}, but {} told it of no more than {may}",
                state.commit,
                self.called(received.message.from)
            ),
            _ => format!("{who} commits entry {}, but no leader told it so", state.commit),
        };
        broken(Rule::Heard, event, says, [received.map(|one| one.event), member.latest])
    }

    /// Checks that a node commits the same entries as others, and notes those that are new.
    fn check_agreement(&mut self, event: &Event, had: u64) -> Checked {
        let log = &self.members[event.node.at()].log;
        let has = event.state.commit;
        if let Some(at) = log.difference(&self.committed, had + 1, has) {
            let terms = [log.term(at), self.committed.term(at)].map(Option::unwrap_or_default);
            let cause = self.terms.committed(at);
            let says = format!(
                "{} commits {} of term {}, but another node committed one of term {}",
                self.called(event.node),
                range(at, at),
                terms[0],
                terms[1]
            );
            return broken(Rule::LogAgreement, event, says, [cause]);
        }
        if has > self.committed.last() {
            self.committed.copy(log, has);
        }
        Ok(())
    }

    /// Notes how far a leader has committed, and checks that the leaders of later terms have that.
    fn note_commit(&mut self, event: &Event) -> Checked {
        let (number, commit) = (event.state.term, event.state.commit);
        let term = self.terms.get_mut(number);
        if commit > term.commit {
            term.commit = commit;
            term.commit_at = Some(*event);
        }
        let log = &self.members[event.node.at()].log;
        let lacks = self.terms.after(number).find(|later| {
            let ends = later.log.last() < commit;
            later.is_elected && (ends || later.log.difference(log, commit, commit).is_some())
        });
        let Some(later) = lacks else { return Ok(()) };
        let (Some((leader, cause)), number) = (later.leader, later.term) else { return Ok(()) };
        let says = format!(
            "{} commits entry {commit}, but {} leads in term {number} without it",
            self.called(event.node),
            self.called(leader)
        );
        broken(Rule::LeaderCompleteness, event, says, [Some(cause)])
    }
}
