//! [`AnyProtocol`] is a protocol like any other: engines are compiled for it.

use alloc::sync::Arc;
use alloc::vec::Vec;

use super::config::AnyConfig;
use super::data::{AnyDatum, Erased};
use super::guard::{Panic, attempt};
use super::problem::{AnyLedger, AnyProblem};
use super::property::Observed;
use super::state::AnyProtocol;
use super::values::{AnyMessage, AnyStable};
use crate::{
    Context, Decoder, Domain, Group, Process, Protocol, Requirement, Turncoat, Vocabulary,
};

impl Protocol for AnyProtocol {
    type Problem = AnyProblem;
    type Config = AnyConfig;
    type Message = AnyMessage;
    type Timer = AnyDatum;
    type Stable = AnyStable;

    fn is_signed(config: &AnyConfig) -> bool {
        config.0.is_signed()
    }

    fn has_past(config: &AnyConfig) -> bool {
        config.0.has_past()
    }

    fn is_round_invariant(config: &AnyConfig) -> bool {
        // The states in a ledger would keep their rounds.
        config.0.is_round_invariant() && !Self::is_observed(config)
    }

    fn blank(config: &AnyConfig) -> AnyStable {
        config.0.blank()
    }

    fn ledger(config: &AnyConfig, group: Group) -> AnyLedger {
        let ledger = config.0.ledger(group).0.guarded(config.additions().catch);
        Observed::around(ledger, group, config.additions())
    }

    fn is_observed(config: &AnyConfig) -> bool {
        !config.additions().properties.is_empty()
    }

    fn requirements(config: &AnyConfig) -> Vec<Requirement<AnyProblem>> {
        config.0.requirements()
    }

    fn decoder(config: &AnyConfig) -> Option<&dyn Decoder> {
        Some(config.0.decoder())
    }

    fn domain(config: &AnyConfig) -> Domain {
        config.0.domain()
    }

    fn round(&self) -> u32 {
        self.0.entered()
    }

    fn start(cx: &mut Context<'_, Self>) -> Self {
        let config = cx.config;
        guarded(cx, |cx| config.0.start(cx)).unwrap_or_else(|stopped| stopped)
    }

    fn on_input(&mut self, input: AnyDatum, cx: &mut Context<'_, Self>) {
        if let Err(stopped) = guarded(cx, |cx| self.change().input(input, cx)) {
            *self = stopped;
        }
    }

    fn on_message(&mut self, from: Process, message: AnyMessage, cx: &mut Context<'_, Self>) {
        if let Err(stopped) = guarded(cx, |cx| self.change().message(from, message, cx)) {
            *self = stopped;
        }
    }

    fn is_past(&self, from: Process, message: &AnyMessage) -> bool {
        self.0.ignores(from, message)
    }

    fn on_timer(&mut self, timer: AnyDatum, cx: &mut Context<'_, Self>) {
        if let Err(stopped) = guarded(cx, |cx| self.change().timer(timer, cx)) {
            *self = stopped;
        }
    }

    fn lies<'a>(
        liar: Turncoat<'a, Self>,
        to: Process,
        honest: Option<&AnyMessage>,
    ) -> Vocabulary<'a, AnyMessage> {
        let added = liar.config.additions().vocabulary();
        added.unwrap_or_else(|| liar.state.0.words(liar, to, honest))
    }

    fn origin(&self, message: &AnyMessage) -> Option<Process> {
        self.0.origin_of(message)
    }
}

/// Runs a handler. If it panics, its output is the panic, and the error is the next state.
#[inline]
fn guarded<T>(
    cx: &mut Context<'_, AnyProtocol>,
    handler: impl FnOnce(&mut Context<'_, AnyProtocol>) -> T,
) -> Result<T, AnyProtocol> {
    let additions = cx.config.additions();
    let done = attempt(additions.catch, || handler(cx)).and_then(|done| {
        let receivers = cx.effects.sends.iter().map(|(to, _)| *to);
        additions.check_receivers(cx.group, receivers).map(|()| done)
    });
    done.map_err(|panic: Panic| -> AnyProtocol {
        cx.effects.sends.clear();
        cx.effects.outputs = Vec::from([panic.output()]);
        Erased(Arc::new(panic))
    })
}
