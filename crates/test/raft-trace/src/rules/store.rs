//! The rules of the log: what a node may append and remove.

use crate::event::{Body, Event, Message, Role, What};
use crate::known::facts::{Facts, Received};
use crate::known::log::Log;
use crate::violation::{Checked, Rule, broken, range};

/// Entries that a leader sent.
#[derive(Clone, Copy)]
struct Entries {
    before: u64,
    before_term: u64,
    last: u64,
    commit: u64,
}

impl Facts {
    /// Checks how the log of a node has changed since its last event.
    pub(crate) fn check_log(&mut self, event: &Event) -> Checked {
        self.drop_unsigned(event);
        self.take_in(event)?;
        let (state, node) = (event.state, event.node);
        let member = &mut self.members[node.at()];
        let (had, has) = (member.log.last(), state.last);
        if has == had {
            return Ok(());
        }
        if state.role == Role::Leader {
            return self.check_leaders_log(event, had);
        }
        if member.is_new && had == 0 && state.term <= 1 {
            member.log.extend(has, 1);
            return Ok(());
        }
        let causes = [member.received.map(|one| one.event), member.latest];
        let who = self.called(node);
        if has < had {
            let says = format!("{who} loses {}, which nobody replaced", range(has + 1, had));
            return broken(Rule::Store, event, says, causes);
        }
        let says = format!("{who} has {}, which no leader sent", range(had + 1, has));
        broken(Rule::Store, event, says, causes)
    }

    /// Lets a node of CCF drop the entries after its last signature, if its role or term changes.
    fn drop_unsigned(&mut self, event: &Event) {
        let member = &mut self.members[event.node.at()];
        let (had, has) = (&member.state, &event.state);
        let leads_on = had.role == Role::Leader && has.role == Role::Leader;
        if had.signed == Some(has.last) && event.what == What::Step && !leads_on {
            member.log.cut(has.last);
            member.stored.cut(has.last, has.term);
        }
    }

    fn check_leaders_log(&mut self, event: &Event, had: u64) -> Checked {
        let (state, node) = (event.state, event.node);
        let member = &mut self.members[node.at()];
        if state.last < had {
            let latest = member.latest;
            let says = format!(
                "{} leads in term {} and removes {}",
                self.called(node),
                state.term,
                range(state.last + 1, had)
            );
            return broken(Rule::Append, event, says, [latest]);
        }
        member.log.extend(state.last, state.term);
        let term = self.terms.get_mut(state.term);
        if term.is_led_by(node) {
            term.log.extend(state.last, state.term);
        }
        Ok(())
    }

    /// Takes the leader's last message into the log, if this event shows that it was accepted.
    fn take_in(&mut self, event: &Event) -> Checked {
        let member = &mut self.members[event.node.at()];
        let Some(mut received) = member.received.filter(|one| !one.is_done) else {
            return Ok(());
        };
        let leader = received.message.from;
        let answer = match event.what {
            What::Send(Message { to, body, .. }) if to == leader => Some(body),
            _ => None,
        };
        let is_refused = answer == Some(Body::Rejected);
        let is_accepted = matches!(answer, Some(Body::Stored { .. }));
        let state = event.state;
        let is_same = state.last == member.log.last() && state.commit == member.state.commit;
        if is_refused {
            received.is_done = true;
            received.commit = 0;
            member.received = Some(received);
            return Ok(());
        }
        if is_same && !is_accepted || received.message.term != state.term {
            return Ok(());
        }
        received.is_done = true;
        match received.message.body {
            Body::Append { before, before_term, entries, commit } => {
                let last = before.saturating_add(entries);
                let sent = Entries { before, before_term, last, commit };
                self.accept(event, &mut received, sent)?;
            }
            Body::Snapshot { last } => self.install(event, &mut received, last),
            _ => {}
        }
        self.members[event.node.at()].received = Some(received);
        Ok(())
    }

    /// Enters entries that were accepted.
    fn accept(&mut self, event: &Event, received: &mut Received, sent: Entries) -> Checked {
        let term = event.state.term;
        let leaders = &self.terms.get_mut(term).log;
        let member = &self.members[event.node.at()];
        let (had, committed) = (member.log.last(), member.state.commit);
        // What is committed is the same already.
        if sent.before < committed && event.state.last == had {
            received.same = committed.max(sent.last.min(had));
            received.commit = sent.commit.min(received.same);
            return Ok(());
        }
        let differs = member.log.term(sent.before).is_some_and(|term| term != sent.before_term);
        if sent.before > had || differs {
            let what = match differs {
                true => format!("has another entry {}", sent.before),
                false => format!("its log ended at {had}"),
            };
            let says = format!(
                "{} accepts what follows entry {}, but {what}",
                self.called(event.node),
                sent.before
            );
            return broken(Rule::Refuse, event, says, [Some(received.event), member.latest]);
        }
        let end = sent.last.min(had);
        let cut = member.log.difference(leaders, sent.before + 1, end);
        // Where two logs have the same entry, they are the same before it.
        let is_known =
            end <= sent.before || member.log.term(end).is_some() && leaders.term(end).is_some();
        let (is_right, after) = match (cut, is_known) {
            (Some(_), _) => (event.state.last == sent.last, sent.last),
            (None, true) => (event.state.last == had.max(sent.last), had.max(sent.last)),
            (None, false) => {
                let has = event.state.last;
                (has == had.max(sent.last) || has == sent.last, had.max(sent.last))
            }
        };
        if !is_right {
            return self.wrong_length(event, received, [had, after]);
        }
        if let Some(at) = cut.filter(|at| *at <= committed) {
            let says = format!(
                "{} replaces entry {at}, but had committed up to {committed}",
                self.called(event.node)
            );
            return broken(Rule::Store, event, says, [Some(received.event), member.latest]);
        }
        received.same = sent.last;
        received.commit = sent.commit.min(sent.last);
        let mut log = Log::default();
        std::mem::swap(&mut log, &mut self.members[event.node.at()].log);
        self.members[event.node.at()].log = self.join(event, log, sent, (cut, is_known));
        Ok(())
    }

    /// The log of a node after it accepted entries: from where on it differed from the leader's,
    /// and whether that is known.
    fn join(
        &mut self,
        event: &Event,
        mut log: Log,
        sent: Entries,
        (cut, is_known): (Option<u64>, bool),
    ) -> Log {
        let (has, term) = (event.state.last, event.state.term);
        let leaders = &self.terms.get_mut(term).log;
        log.learn(sent.before, sent.before_term);
        // The logs may differ before the first difference that is known.
        let is_first = |at: u64| log.term(at - 1).is_some() && leaders.term(at - 1).is_some();
        let cut = cut.map(|at| if is_first(at) { at } else { sent.before + 1 });
        if let Some(at) = cut.or((!is_known).then_some(sent.before + 1)) {
            log.cut(at - 1);
            self.members[event.node.at()].stored.cut(at - 1, term);
        }
        if !is_known && leaders.term(sent.last).is_some() {
            // Now it is, up to the last entry that was sent.
            log = leaders.clone();
            log.cut(sent.last);
        }
        log.copy(leaders, sent.last.min(has));
        log.copy(&Log::default(), has);
        log
    }

    fn wrong_length(&self, event: &Event, received: &Received, lasts: [u64; 2]) -> Checked {
        let ([had, right], has) = (lasts, event.state.last);
        let who = self.called(event.node);
        let causes = [Some(received.event), self.members[event.node.at()].latest];
        let leader = self.called(received.message.from);
        let says = match (has < right, has < had) {
            (true, true) => {
                format!("{who} loses {}, which {leader} did not replace", range(has + 1, had))
            }
            (true, false) => {
                format!("{who} accepts entries of {leader}, but lacks {}", range(has + 1, right))
            }
            _ => format!("{who} has {}, which {leader} did not send", range(right + 1, has)),
        };
        broken(Rule::Store, event, says, causes)
    }

    /// Enters a snapshot that was accepted: it replaces the log, unless the log has all of it.
    fn install(&mut self, event: &Event, received: &mut Received, last: u64) {
        let (has, term) = (event.state.last, event.state.term);
        let leaders = &self.terms.get_mut(term).log;
        let member = &mut self.members[event.node.at()];
        let had = member.log.last();
        received.same = last.max(event.state.commit);
        received.commit = last.max(member.state.commit);
        // A log that has the last entry of the snapshot keeps the entries after it.
        let is_same = member.log.term(last).is_some_and(|own| leaders.term(last) == Some(own));
        if had > last && (is_same || last <= member.state.commit) {
            return;
        }
        // A log of the same length may have had other entries. Then only the commit index tells.
        if has == last && (has != had || event.state.commit > member.state.commit) {
            member.stored.cut(member.state.commit, term);
            member.log = Log::default();
            member.log.copy(leaders, last);
        }
    }
}
