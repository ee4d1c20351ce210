//! Implements `Protocol` for [`AnyProtocol`], the one protocol type for which engines are compiled.

use alloc::sync::Arc;
use alloc::vec::Vec;

use super::call::Call;
use super::config::AnyConfig;
use super::data::{AnyData, Erased};
use super::instrumentation::{Panic, run_guarded};
use super::messages_and_storage::{AnyMessage, AnyStable};
use super::problem::{AnyObservations, AnyProblem};
use super::process_state::AnyProtocol;
use super::state_observations::StateObservations;
use crate::state_properties::StateProperty;
use crate::{
    Action, Ballot, ByzantineContext, Context, Domain, ErasedDataDecoder, Group, Lemma, LieSpace,
    Process, Protocol, Requirement, Snapshot, Variable,
};

impl Protocol for AnyProtocol {
    type Problem = AnyProblem;
    type Config = AnyConfig;
    type Message = AnyMessage;
    type Timer = AnyData;
    type Stable = AnyStable;

    fn is_signed(config: &AnyConfig) -> bool {
        config.0.is_signed()
    }

    fn has_obsolete_messages(config: &AnyConfig) -> bool {
        config.0.has_past()
    }

    fn is_round_invariant(config: &AnyConfig) -> bool {
        // Process states stored in the observations would not have their rounds shifted.
        config.0.is_round_invariant() && !Self::observes_states(config)
    }

    fn has_footprints(config: &AnyConfig) -> bool {
        config.0.has_footprints()
    }

    fn makes_calls(config: &AnyConfig) -> bool {
        config.0.makes_calls()
    }

    fn awaited_replies(&self, me: Process, config: &AnyConfig) -> Option<usize> {
        self.0.dyn_awaited_replies(me, config)
    }

    fn lemmas(config: &AnyConfig) -> Vec<Lemma<Self>> {
        config.0.lemmas()
    }

    fn variables(config: &AnyConfig, me: Process) -> Vec<Variable> {
        config.0.variables(me)
    }

    fn retain_entries(
        config: &AnyConfig,
        process: &mut Snapshot<Self>,
        is_kept: &dyn Fn(Ballot) -> bool,
    ) {
        config.0.retain_entries(process, is_kept);
    }

    fn copy_variables(
        config: &AnyConfig,
        variables: u64,
        from: &Snapshot<Self>,
        to: &mut Snapshot<Self>,
    ) {
        config.0.copy_variables(variables, from, to);
    }

    fn initial_stable(config: &AnyConfig) -> AnyStable {
        config.0.blank()
    }

    fn observations(config: &AnyConfig, group: Group) -> AnyObservations {
        let observations = config.0.observations(group).0.with_catch(config.additions().catch);
        StateObservations::wrap(observations, group, config.additions())
    }

    fn properties(config: &AnyConfig) -> &[StateProperty] {
        &config.additions().properties
    }

    fn as_action(timer: &AnyData) -> Option<&Action<AnyData>> {
        timer.0.as_any().downcast_ref()
    }

    fn requirements(config: &AnyConfig) -> Vec<Requirement<AnyProblem>> {
        config.0.requirements()
    }

    fn decoder(config: &AnyConfig) -> Option<&dyn ErasedDataDecoder> {
        Some(config.0.decoder())
    }

    fn domain(config: &AnyConfig) -> Domain {
        config.0.domain()
    }

    fn round(&self) -> u32 {
        self.0.dyn_round()
    }

    fn start(cx: &mut Context<'_, Self>) -> Self {
        let config = cx.config;
        guarded(cx, Call::Start, |cx| config.0.start(cx)).unwrap_or_else(|stopped| stopped)
    }

    fn on_input(&mut self, input: AnyData, cx: &mut Context<'_, Self>) {
        let call = |me| Call::Input(me, input.clone());
        if let Err(stopped) = guarded(cx, call, |cx| self.change().input(&input, cx)) {
            *self = stopped;
        }
    }

    fn on_message(&mut self, from: Process, message: AnyMessage, cx: &mut Context<'_, Self>) {
        let call = |to| Call::Message { from, to, message: message.clone() };
        if let Err(stopped) = guarded(cx, call, |cx| self.change().message(from, &message, cx)) {
            *self = stopped;
        }
    }

    fn is_obsolete(&self, from: Process, message: &AnyMessage) -> bool {
        self.0.ignores(from, message)
    }

    fn on_timer(&mut self, timer: AnyData, cx: &mut Context<'_, Self>) {
        let call = |me| Call::Timer(me, timer.clone());
        if let Err(stopped) = guarded(cx, call, |cx| self.change().timer(&timer, cx)) {
            *self = stopped;
        }
    }

    fn lies<'a>(
        liar: ByzantineContext<'a, Self>,
        to: Process,
        honest: Option<&AnyMessage>,
    ) -> LieSpace<'a, AnyMessage> {
        liar.config.additions().lie_space(liar.me, to, || liar.state.0.lie_space(liar, to, honest))
    }

    fn origin(&self, message: &AnyMessage) -> Option<Process> {
        self.0.origin_of(message)
    }
}

/// Runs a handler. If a panic is caught, or a misaddressed message is reported as one, discards the
/// step's messages, replaces its outputs with the panic and returns the halted state as the error.
#[inline]
fn guarded<T>(
    cx: &mut Context<'_, AnyProtocol>,
    call: impl FnOnce(Process) -> Call,
    handler: impl FnOnce(&mut Context<'_, AnyProtocol>) -> T,
) -> Result<T, AnyProtocol> {
    let (additions, me) = (cx.config.additions(), cx.me);
    let done = run_guarded(additions.catch, || call(me), || handler(cx)).and_then(|done| {
        let receivers = cx.effects.sends.iter().map(|(to, _)| *to);
        additions.check_receivers(cx.group, receivers).map(|()| done)
    });
    done.map_err(|panic: Panic| -> AnyProtocol {
        cx.effects.sends.clear();
        cx.effects.outputs = Vec::from([panic.output()]);
        Erased(Arc::new(panic))
    })
}
