//! [`AnyProtocol`] is a protocol like any other: engines are compiled for it.

use alloc::vec::Vec;

use super::config::AnyConfig;
use super::data::AnyDatum;
use super::problem::{AnyLedger, AnyProblem};
use super::state::AnyProtocol;
use super::values::{AnyMessage, AnyStable};
use crate::{
    Context, Deceit, Decoder, Domain, Group, Process, Protocol, Requirement, Turncoat, Vocabulary,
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

    fn blank(config: &AnyConfig) -> AnyStable {
        config.0.blank()
    }

    fn ledger(config: &AnyConfig, group: Group) -> AnyLedger {
        config.0.ledger(group)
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
        config.0.start(cx)
    }

    fn on_input(&mut self, input: AnyDatum, cx: &mut Context<'_, Self>) {
        self.change().input(input, cx);
    }

    fn on_message(&mut self, from: Process, message: AnyMessage, cx: &mut Context<'_, Self>) {
        self.change().message(from, message, cx);
    }

    fn is_past(&self, from: Process, message: &AnyMessage) -> bool {
        self.0.ignores(from, message)
    }

    fn on_timer(&mut self, timer: AnyDatum, cx: &mut Context<'_, Self>) {
        self.change().timer(timer, cx);
    }
}

impl Deceit for AnyProtocol {
    fn lies<'a>(
        liar: Turncoat<'a, Self>,
        to: Process,
        honest: Option<&AnyMessage>,
    ) -> Vocabulary<'a, AnyMessage> {
        liar.state.0.words(liar, to, honest)
    }

    fn origin(&self, message: &AnyMessage) -> Option<Process> {
        self.0.origin_of(message)
    }
}
