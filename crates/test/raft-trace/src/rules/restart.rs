//! The votes and entries that a node must still know after a crash.
//!
//! A node may forget whatever nobody has heard. Only an answer that somebody received before the
//! crash proves that the sender had stored its term, its vote and its log.

use crate::event::Event;
use crate::known::facts::Facts;
use crate::known::log::Log;
use crate::violation::{Checked, Rule, broken, range};

impl Facts {
    /// Takes the state with which a node starts again.
    pub(crate) fn restart(&mut self, event: &Event) -> Checked {
        let (state, node) = (event.state, event.node);
        let who = self.called(node);
        let member = &self.members[node.at()];
        let (stored, latest) = (member.stored.clone(), member.latest);
        if state.term < stored.term {
            let says = format!(
                "{who} starts again in term {}, but had answered in term {}",
                state.term, stored.term
            );
            return broken(Rule::Term, event, says, [stored.term_at, latest]);
        }
        if state.last < stored.last {
            let says = format!(
                "{who} starts again without {}, which it had acknowledged",
                range(state.last + 1, stored.last)
            );
            return broken(Rule::Durability, event, says, [stored.last_at, latest]);
        }
        if state.commit > state.last {
            let says = format!(
                "{who} starts again with entry {} committed, but its log ends at {}",
                state.commit, state.last
            );
            return broken(Rule::MonotoneCommit, event, says, [latest]);
        }
        self.forget_votes(event)?;
        // Acknowledgements of what was not stored have never left.
        for term in self.terms.since(stored.cut_in) {
            if term.part(node).is_some_and(|part| part.stored > state.last) {
                term.part_mut(node).stored = state.last;
            }
        }
        let member = self.member(node);
        member.log.cut(stored.same);
        member.log.copy(&Log::default(), state.last);
        member.log.cut(state.last);
        member.reached = state.term;
        member.received = None;
        member.stored.same = u64::MAX;
        member.is_new = state.last == 0;
        Ok(())
    }

    /// Forgets votes that were not stored, and checks those that were.
    fn forget_votes(&mut self, event: &Event) -> Checked {
        let (state, node) = (event.state, event.node);
        let mut broke = None;
        for term in self.terms.since(state.term) {
            let is_this = term.term == state.term;
            let Some(part) = term.part(node) else { continue };
            let Some((vote, given)) = part.vote else { continue };
            if is_this && state.vote == Some(vote) {
                continue;
            }
            let heard = part.vote_kept.filter(|(heard, _)| *heard == vote);
            if heard.is_some() || is_this && state.vote.is_some() {
                broke = Some((vote, [Some(given), heard.map(|(_, event)| event)]));
                continue;
            }
            term.part_mut(node).vote = None;
        }
        if let Some((vote, causes)) = broke {
            let says = match state.vote {
                Some(now) => self.second_vote(node, now, vote, state.term),
                None => format!(
                    "{} starts again in term {} and has forgotten that it voted for {}",
                    self.called(node),
                    state.term,
                    self.names.name(vote)
                ),
            };
            return broken(Rule::Vote, event, says, causes);
        }
        if let Some(vote) = state.vote {
            self.terms.get_mut(state.term).part_mut(node).vote.get_or_insert((vote, *event));
        }
        Ok(())
    }
}
