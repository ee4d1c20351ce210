//! What a traitor may say. It signs for itself alone: what takes the votes of others it can say
//! only if it has them.

use alloc::vec::Vec;

use quorate_kernel::{Domain, Group, Process, Protocol, Turncoat, Value, Vocabulary};

use super::choice::{self, Choice, Scale};
use super::{Evidence, Form, Message, Pbft, Report, leader};

impl<F: Form> Pbft<F> {
    /// The reports that a traitor in this state can make when it enters a view: any acceptance, and
    /// any certificate that it has.
    fn reports(&self, view: u32, domain: Domain) -> Vec<Report> {
        let some = |at: u32| domain.values().map(move |value| Some((at, value)));
        let accepted = (1..view).filter(|_| F::FAST).flat_map(some);
        let accepted: Vec<Option<Evidence>> = [None].into_iter().chain(accepted).collect();
        let known = self.prepared.range(..view).map(|(at, value)| Some((*at, *value)));
        let prepared: Vec<Option<Evidence>> = [None].into_iter().chain(known).collect();
        let pairs = accepted.iter().flat_map(|accepted| {
            prepared.iter().map(|prepared| Report { accepted: *accepted, prepared: *prepared })
        });
        pairs.collect()
    }

    /// The values that a traitor in this state can propose: with one report or another of its own,
    /// the others allow them.
    fn proposals(&self, me: Process, view: u32, group: Group, domain: Domain) -> Vec<Value> {
        let votes = self.votes.get(&view).filter(|_| view > 1);
        let Some(votes) = votes else { return domain.values().collect() };
        let others = votes.reports.iter().filter(|(who, _)| **who != me);
        let others: Vec<Report> = others.map(|(_, report)| *report).collect();
        let choices: Vec<Choice> = self
            .reports(view, domain)
            .iter()
            .map(|own| choice::of(others.iter().chain([own]), Scale::Latest, group, domain))
            .collect();
        let allowed = |value: &Value| choices.iter().any(|choice| choice.allows(*value));
        domain.values().filter(allowed).collect()
    }
}

/// In place of a message, one of the same kind; out of turn, any vote that the receiver counts,
/// and as the first leader any proposal.
pub(crate) fn lies<'a, F: Form>(
    liar: Turncoat<'a, Pbft<F>>,
    _: Process,
    honest: Option<&Message>,
) -> Vocabulary<'a, Message> {
    let Turncoat { me, group, state, .. } = liar;
    let domain = liar.config.domain;
    let each = |say: &dyn Fn(Value) -> Message| domain.values().map(say).collect();
    let words: Vec<Message> = match honest {
        Some(Message::PrePrepare(view, _)) => {
            let values = state.proposals(me, *view, group, domain).into_iter();
            values.map(|value| Message::PrePrepare(*view, value)).collect()
        }
        Some(Message::Prepare(view, _)) => each(&|value| Message::Prepare(*view, value)),
        Some(Message::Commit(view, _)) => each(&|value| Message::Commit(*view, value)),
        Some(Message::ViewChange(view, _)) => {
            let reports = state.reports(*view, domain).into_iter();
            reports.map(|report| Message::ViewChange(*view, report)).collect()
        }
        Some(Message::Decided(_) | Message::Garbled) => honest.into_iter().cloned().collect(),
        None => {
            let view = state.view;
            let leads = view == 1 && leader(view, liar.config.first, group) == me;
            let kinds: &[fn(u32, Value) -> Message] = match leads {
                true => &[Message::PrePrepare, Message::Prepare, Message::Commit],
                false => &[Message::Prepare, Message::Commit],
            };
            let votes = kinds.iter().flat_map(|say| domain.values().map(|v| say(view, v)));
            let next = view.saturating_add(1);
            let leaves =
                (next <= liar.last).then_some(Message::ViewChange(next, Report::default()));
            let counted = |word: &Message| !state.is_past(me, word);
            votes.chain(leaves).filter(counted).collect()
        }
    };
    Vocabulary::one_of(words)
}
