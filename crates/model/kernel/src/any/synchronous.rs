//! A synchronous protocol without its type, as the engines run it.

use alloc::sync::Arc;
use alloc::vec::Vec;

use super::data::AnyDatum;
use super::guard::{Panic, attempt};
use super::problem::{AnyLedger, AnyOutput, AnyProblem};
use super::property::Observed;
use super::rounds::{AnyRounds, AnyRoundsConfig, AnyView, checked};
use super::values::AnyMessage;
use crate::{
    Decoder, Domain, Gathered, Group, Inbox, Liar, Outgoing, Process, Requirement, Rounds,
    Vocabulary,
};

impl Rounds for AnyRounds {
    type Problem = AnyProblem;
    type Config = AnyRoundsConfig;
    type Message = AnyMessage;

    fn is_signed(config: &AnyRoundsConfig) -> bool {
        config.0.is_signed()
    }

    fn is_anonymous(config: &AnyRoundsConfig) -> bool {
        config.0.is_anonymous()
    }

    fn ledger(config: &AnyRoundsConfig, group: Group) -> AnyLedger {
        let ledger = config.0.ledger(group).0.guarded(config.additions().catch);
        Observed::around(ledger, group, config.additions())
    }

    fn is_observed(config: &AnyRoundsConfig) -> bool {
        !config.additions().properties.is_empty()
    }

    fn requirements(config: &AnyRoundsConfig) -> Vec<Requirement<AnyProblem>> {
        config.0.requirements()
    }

    fn decoder(config: &AnyRoundsConfig) -> Option<&dyn Decoder> {
        Some(config.0.decoder())
    }

    fn gather(config: &AnyRoundsConfig, common: &[Option<AnyMessage>]) -> Gathered {
        config.0.gather(common)
    }

    fn rounds(group: Group, config: &AnyRoundsConfig) -> u16 {
        config.0.rounds(group)
    }

    fn domain(config: &AnyRoundsConfig) -> Domain {
        config.0.domain()
    }

    fn start(input: Option<AnyDatum>, view: &AnyView<'_>) -> Self {
        let start = || view.config.0.start(input.as_ref(), view);
        attempt(view.config.additions().catch, start).unwrap_or_else(|panic| Self(Arc::new(panic)))
    }

    fn send(&self, round: u16, view: &AnyView<'_>) -> Outgoing<AnyMessage> {
        attempt(view.config.additions().catch, || self.0.says(round, view))
            .and_then(|outgoing| checked(outgoing, view))
            .unwrap_or_else(|panic| Outgoing::To(Vec::from([(view.me, AnyMessage::new(panic))])))
    }

    fn receive(
        &mut self,
        round: u16,
        inbox: &Inbox<'_, AnyMessage>,
        view: &AnyView<'_>,
    ) -> Option<AnyOutput> {
        let catch = view.config.additions().catch;
        let own = catch.and_then(|_| inbox.from(view.me));
        let heard = match own.and_then(|message| Panic::of(message.0.as_any())) {
            Some(panic) => Err(panic.clone()),
            None => attempt(catch, || self.change().hears(round, inbox, view)),
        };
        heard.unwrap_or_else(|panic| {
            let output = panic.output();
            self.0 = Arc::new(panic);
            Some(output)
        })
    }

    fn deadline(group: Group, config: &AnyRoundsConfig, failures: u16) -> u16 {
        config.0.deadline(group, failures)
    }

    fn alike(a: Process, b: Process, group: Group, config: &AnyRoundsConfig) -> bool {
        config.0.alike(a, b, group)
    }

    fn vocabulary<'a>(liar: Liar<'a, Self>, round: u16, to: Process) -> Vocabulary<'a, AnyMessage> {
        let added = liar.config.additions().vocabulary();
        added.unwrap_or_else(|| liar.config.0.words(liar, round, to))
    }
}
