//! Implements `Rounds` for `AnyRounds`, the type-erased synchronous protocol that engines run.

use alloc::sync::Arc;
use alloc::vec::Vec;

use super::call::Call;
use super::citing::Citing;
use super::data::AnyData;
use super::instrumentation::{Panic, run_guarded};
use super::messages_and_storage::AnyMessage;
use super::problem::{AnyObservations, AnyOutput, AnyProblem};
use super::rounds::{AnyRounds, AnyRoundsConfig, AnyView, check_outgoing};
use super::state_observations::StateObservations;
use crate::{
    ByzantineView, Domain, ErasedDataDecoder, Group, Inbox, LieSpace, Outgoing, Process,
    Requirement, Rounds, TypedBroadcasts,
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

    fn check_symmetry(config: &AnyRoundsConfig, must_stop: &dyn Fn() -> bool) -> Option<bool> {
        config.0.check_symmetry(must_stop)
    }

    fn observations(config: &AnyRoundsConfig, group: Group) -> AnyObservations {
        let observations = config.0.observations(group).0.with_catch(config.additions().catch);
        StateObservations::wrap(observations, group, config.additions())
    }

    fn observes_states(config: &AnyRoundsConfig) -> bool {
        !config.additions().properties.is_empty()
    }

    fn requirements(config: &AnyRoundsConfig) -> Vec<Requirement<AnyProblem>> {
        config.0.requirements()
    }

    fn decoder(config: &AnyRoundsConfig) -> Option<&dyn ErasedDataDecoder> {
        Some(config.0.decoder())
    }

    fn gather(config: &AnyRoundsConfig, common: &[Option<AnyMessage>]) -> TypedBroadcasts {
        config.0.gather(common)
    }

    fn rounds(group: Group, config: &AnyRoundsConfig) -> u16 {
        config.0.rounds(group)
    }

    fn domain(config: &AnyRoundsConfig) -> Domain {
        config.0.domain()
    }

    fn start(input: Option<AnyData>, view: &AnyView<'_>) -> Self {
        let start = || Citing::start(view, || view.config.0.start(input.as_ref(), view));
        run_guarded(view.config.additions().catch, || Call::Start(view.me), start)
            .unwrap_or_else(|panic| Self(Arc::new(panic)))
    }

    fn send(&self, round: u16, view: &AnyView<'_>) -> Outgoing<AnyMessage> {
        let call = || Call::Send(view.me, round);
        run_guarded(view.config.additions().catch, call, || self.0.dyn_send(round, view))
            .and_then(|outgoing| check_outgoing(outgoing, view))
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
        let call = || Call::Receive(view.me, round);
        let result = match own.and_then(|message| Panic::of(message.0.as_any())) {
            Some(panic) => Err(panic.clone()),
            None => run_guarded(catch, call, || self.change().dyn_receive(round, inbox, view)),
        };
        result.unwrap_or_else(|panic| {
            let output = panic.output();
            self.0 = Arc::new(panic);
            Some(output)
        })
    }

    fn deadline(group: Group, config: &AnyRoundsConfig, failures: u16) -> u16 {
        config.0.deadline(group, failures)
    }

    fn are_symmetric(a: Process, b: Process, group: Group, config: &AnyRoundsConfig) -> bool {
        config.0.alike(a, b, group)
    }

    fn lies<'a>(
        liar: ByzantineView<'a, Self>,
        round: u16,
        to: Process,
    ) -> LieSpace<'a, AnyMessage> {
        liar.config.additions().lie_space(liar.me, to, || liar.config.0.lie_space(liar, round, to))
    }
}
