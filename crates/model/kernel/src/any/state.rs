//! A process without its type: its state and its handlers.

use alloc::sync::Arc;
use alloc::vec::Vec;
use core::fmt::Debug;

use super::data::{AnyDatum, Datum, Erased, bits_of_role, role};
use super::guard::Panic;
use super::problem::AnyOutput;
use super::values::{AnyMessage, AnyRecord};
use crate::{
    Bits, Context, Effects, Fields, InputOf, Process, Protocol, RecordOf, TimerAsk, Turncoat,
    Vocabulary,
};

/// One process of some protocol.
pub type AnyProtocol = Erased<dyn StateRole>;

/// The functions of an [`AnyProtocol`]: see [`Protocol`].
#[allow(missing_docs)]
pub trait StateRole: Datum + Bits + Fields {
    fn copy(&self) -> Arc<dyn StateRole>;
    fn entered(&self) -> u32;
    fn input(&mut self, input: AnyDatum, cx: &mut Context<'_, AnyProtocol>);
    fn message(&mut self, from: Process, message: AnyMessage, cx: &mut Context<'_, AnyProtocol>);
    fn timer(&mut self, timer: AnyDatum, cx: &mut Context<'_, AnyProtocol>);
    fn ignores(&self, from: Process, message: &AnyMessage) -> bool;
    fn origin_of(&self, message: &AnyMessage) -> Option<Process>;
    fn words<'a>(
        &'a self,
        liar: Turncoat<'a, AnyProtocol>,
        to: Process,
        honest: Option<&AnyMessage>,
    ) -> Vocabulary<'a, AnyMessage>;
}

impl<P: Protocol> StateRole for P {
    fn copy(&self) -> Arc<dyn StateRole> {
        Arc::new(self.clone())
    }

    fn entered(&self) -> u32 {
        self.round()
    }

    fn input(&mut self, input: AnyDatum, cx: &mut Context<'_, AnyProtocol>) {
        typed::<P, _>(cx, |cx| self.on_input(input.get::<InputOf<P>>().clone(), cx));
    }

    fn message(&mut self, from: Process, message: AnyMessage, cx: &mut Context<'_, AnyProtocol>) {
        typed::<P, _>(cx, |cx| self.on_message(from, message.get::<P::Message>().clone(), cx));
    }

    fn timer(&mut self, timer: AnyDatum, cx: &mut Context<'_, AnyProtocol>) {
        typed::<P, _>(cx, |cx| self.on_timer(timer.get::<P::Timer>().clone(), cx));
    }

    fn ignores(&self, from: Process, message: &AnyMessage) -> bool {
        self.is_past(from, message.get())
    }

    fn origin_of(&self, message: &AnyMessage) -> Option<Process> {
        self.origin(message.get())
    }

    fn words<'a>(
        &'a self,
        liar: Turncoat<'a, AnyProtocol>,
        to: Process,
        honest: Option<&AnyMessage>,
    ) -> Vocabulary<'a, AnyMessage> {
        let honest = honest.map(|message| message.get::<P::Message>().clone());
        let Turncoat { me, group, config, last, pens, .. } = liar;
        let config: &'a P::Config = config.get();
        if liar.seen.is_empty() {
            let liar = Turncoat { me, group, config, state: self, last, pens, seen: &[] };
            return P::lies(liar, to, honest.as_ref()).map(AnyMessage::new);
        }
        // The words borrow what traitors were sent, so they are made anew each time.
        let seen: Vec<P::Message> =
            liar.seen.iter().map(|one| one.get::<P::Message>().clone()).collect();
        let (digits, silence) = {
            let liar = Turncoat { me, group, config, state: self, last, pens, seen: &seen };
            let words = P::lies(liar, to, honest.as_ref());
            if words.size() == Some(0) {
                return Vocabulary::none();
            }
            (words.digits().to_vec(), words.silence_is_a_word())
        };
        let words = Vocabulary::odometer(digits, move |reading| {
            let liar = Turncoat { me, group, config, state: self, last, pens, seen: &seen };
            let word = P::lies(liar, to, honest.as_ref()).word(reading);
            AnyMessage::new(word.expect("the reading fits the digits of this very vocabulary"))
        });
        if silence { words.with_silence() } else { words }
    }
}

/// A process that has panicked does nothing more.
impl StateRole for Panic {
    fn copy(&self) -> Arc<dyn StateRole> {
        Arc::new(self.clone())
    }

    fn entered(&self) -> u32 {
        0
    }

    fn input(&mut self, _: AnyDatum, _: &mut Context<'_, AnyProtocol>) {}

    fn message(&mut self, _: Process, _: AnyMessage, _: &mut Context<'_, AnyProtocol>) {}

    fn timer(&mut self, _: AnyDatum, _: &mut Context<'_, AnyProtocol>) {}

    fn ignores(&self, _: Process, _: &AnyMessage) -> bool {
        true
    }

    fn origin_of(&self, _: &AnyMessage) -> Option<Process> {
        None
    }

    fn words<'a>(
        &'a self,
        _: Turncoat<'a, AnyProtocol>,
        _: Process,
        _: Option<&AnyMessage>,
    ) -> Vocabulary<'a, AnyMessage> {
        Vocabulary::none()
    }
}

role!(StateRole);

impl AnyProtocol {
    /// A process without its type.
    pub fn new<P: Protocol>(process: P) -> Self {
        Self(Arc::new(process))
    }
}

/// Runs a handler of the protocol that a context is of, with its types.
pub(super) fn typed<P: Protocol, T>(
    cx: &mut Context<'_, AnyProtocol>,
    handler: impl FnOnce(&mut Context<'_, P>) -> T,
) -> T {
    let mut effects = Effects::<P>::default();
    let stable = cx.stable.change().as_any_mut().downcast_mut::<P::Stable>();
    let done = handler(&mut Context {
        me: cx.me,
        group: cx.group,
        config: cx.config.get(),
        stable: stable.expect("what survives a crash is of the same protocol"),
        effects: &mut effects,
        oracle: cx.oracle,
        margin: cx.margin,
        first_rule: cx.first_rule,
    });
    let all = &mut *cx.effects;
    all.records.extend(effects.records.drain(..).map(AnyRecord::new::<RecordOf<P>>));
    all.sends.extend(effects.sends.drain(..).map(|(to, said)| (to, AnyMessage::new(said))));
    all.timers.extend(effects.timers.drain(..).map(|ask| match ask {
        TimerAsk::Set(timer, ticks) => TimerAsk::Set(AnyDatum::new(timer), ticks),
        TimerAsk::Cancel(timer) => TimerAsk::Cancel(AnyDatum::new(timer)),
    }));
    all.outputs.extend(effects.outputs.drain(..).map(AnyOutput::of::<P::Problem>));
    done
}

bits_of_role!(AnyProtocol);

impl Fields for AnyProtocol {
    fn fields(&self, each: &mut dyn FnMut(&'static str, &dyn Debug)) {
        self.0.fields(each);
    }
}
