//! The messages that a Byzantine process may send in PBFT. It can sign only for itself, so it can
//! present a certificate only if it has the votes.

use alloc::vec::Vec;

use quorate_kernel::{ByzantineContext, Domain, Group, LieSpace, Process, Protocol, Value};

use super::safe_values::{self, SafeProposalValues, ViewChangeEvidenceRule};
use super::{Message, Pbft, PbftVariant, ValueInView, ViewChangeReport, leader};

impl<F: PbftVariant> Pbft<F> {
    /// Returns the view-change reports that a traitor in this state can send on entering `view`:
    /// any prepared certificate that it has, or none. With the fast path, it may also claim any
    /// acceptance in an earlier view.
    fn possible_reports(&self, view: u32, domain: Domain) -> Vec<ViewChangeReport> {
        let some = |at: u32| domain.values().map(move |value| Some((at, value)));
        // No search gets through so many views, but a flipped bit skips billions.
        let accepted = (view.saturating_sub(256).max(1)..view).filter(|_| F::FAST).flat_map(some);
        let accepted: Vec<Option<ValueInView>> = [None].into_iter().chain(accepted).collect();
        let known = self.prepared.range(..view).map(|(at, value)| Some((*at, *value)));
        let prepared: Vec<Option<ValueInView>> = [None].into_iter().chain(known).collect();
        let pairs = accepted.iter().flat_map(|accepted| {
            prepared
                .iter()
                .map(|prepared| ViewChangeReport { accepted: *accepted, prepared: *prepared })
        });
        pairs.collect()
    }

    /// Returns the values that a Byzantine leader in this state can propose: those that the others'
    /// view-change reports allow together with some report of its own.
    fn possible_proposals(
        &self,
        me: Process,
        view: u32,
        group: Group,
        domain: Domain,
    ) -> Vec<Value> {
        let votes = self.votes.get(&view).filter(|_| view > 1);
        let Some(votes) = votes else { return domain.values().collect() };
        let others = votes.reports.iter().filter(|(sender, _)| **sender != me);
        let others: Vec<ViewChangeReport> = others.map(|(_, report)| *report).collect();
        let choices: Vec<SafeProposalValues> = self
            .possible_reports(view, domain)
            .iter()
            .map(|own| {
                safe_values::from_reports(
                    others.iter().chain([own]),
                    ViewChangeEvidenceRule::LatestView,
                    group,
                    domain,
                )
            })
            .collect();
        let allowed = |value: &Value| choices.iter().any(|choice| choice.allows(*value));
        domain.values().filter(allowed).collect()
    }
}

/// Returns the messages that a Byzantine process may send: one of the same kind in place of an
/// honest one or, unsolicited, the votes and view changes that the receiver would count and, from
/// the first leader, any proposal.
pub(crate) fn lies<'a, F: PbftVariant>(
    traitor: ByzantineContext<'a, Pbft<F>>,
    _: Process,
    honest: Option<&Message>,
) -> LieSpace<'a, Message> {
    let ByzantineContext { me, group, state, .. } = traitor;
    let domain = traitor.config.domain;
    let each = |make: &dyn Fn(Value) -> Message| domain.values().map(make).collect();
    let messages: Vec<Message> = match honest {
        Some(Message::PrePrepare(view, _)) => {
            let values = state.possible_proposals(me, *view, group, domain).into_iter();
            values.map(|value| Message::PrePrepare(*view, value)).collect()
        }
        Some(Message::Prepare(view, _)) => each(&|value| Message::Prepare(*view, value)),
        Some(Message::Commit(view, _)) => each(&|value| Message::Commit(*view, value)),
        Some(Message::ViewChange(view, _)) => {
            let reports = state.possible_reports(*view, domain).into_iter();
            reports.map(|report| Message::ViewChange(*view, report)).collect()
        }
        Some(Message::Decided(_) | Message::Corrupted) => honest.into_iter().cloned().collect(),
        None => {
            let view = state.view;
            let is_leader = view == 1 && leader(view, traitor.config.first_leader, group) == me;
            let kinds: &[fn(u32, Value) -> Message] = match is_leader {
                true => &[Message::PrePrepare, Message::Prepare, Message::Commit],
                false => &[Message::Prepare, Message::Commit],
            };
            let votes = kinds.iter().flat_map(|make| domain.values().map(|v| make(view, v)));
            let next = view.saturating_add(1);
            let view_change = (next <= traitor.last)
                .then_some(Message::ViewChange(next, ViewChangeReport::default()));
            let counted = |message: &Message| !state.is_obsolete(me, message);
            votes.chain(view_change).filter(counted).collect()
        }
    };
    LieSpace::one_of(messages)
}
