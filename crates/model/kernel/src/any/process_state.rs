//! Type-erased process state and handlers of a message-passing protocol.

use alloc::sync::Arc;
use alloc::vec::Vec;

use super::coverage::{record_effects, watch_state};
use super::data::{AnyData, DynData, Erased, impl_erased, impl_erased_bits};
use super::instrumentation::Panic;
use super::messages_and_storage::{AnyMessage, AnyRecord};
use super::problem::AnyOutput;
use crate::{
    Action, Bits, ByzantineContext, Context, CoveragePoint, Data, Effects, Field, Fields, InputOf,
    LieSpace, Process, Protocol, RecordOf, Reflect, Renamed, Setup, TimerCommand,
};

/// The type-erased state of one process of a message-passing protocol.
pub type AnyProtocol = Erased<dyn DynProtocol>;

type AnyConfig = <AnyProtocol as Protocol>::Config;

/// Object-safe form of the methods of [`Protocol`]; backs [`AnyProtocol`].
#[allow(missing_docs)]
pub trait DynProtocol: DynData + Bits + Fields + Reflect {
    fn copy(&self) -> Arc<dyn DynProtocol>;
    fn dyn_round(&self) -> u32;
    fn dyn_awaited_replies(&self, me: Process, config: &AnyConfig) -> Option<usize>;
    fn input(&mut self, input: &AnyData, cx: &mut Context<'_, AnyProtocol>);
    fn message(&mut self, from: Process, message: &AnyMessage, cx: &mut Context<'_, AnyProtocol>);
    fn timer(&mut self, timer: &AnyData, cx: &mut Context<'_, AnyProtocol>);
    fn ignores(&self, from: Process, message: &AnyMessage) -> bool;
    fn origin_of(&self, message: &AnyMessage) -> Option<Process>;
    fn lie_space<'a>(
        &'a self,
        liar: ByzantineContext<'a, AnyProtocol>,
        to: Process,
        honest: Option<&AnyMessage>,
    ) -> LieSpace<'a, AnyMessage>;
}

impl<P: Protocol> DynProtocol for P {
    fn copy(&self) -> Arc<dyn DynProtocol> {
        Arc::new(self.clone())
    }

    fn dyn_round(&self) -> u32 {
        crate::engine::round_of(self)
    }

    fn dyn_awaited_replies(&self, me: Process, config: &AnyConfig) -> Option<usize> {
        self.awaited_replies(me, config.get())
    }

    fn input(&mut self, input: &AnyData, cx: &mut Context<'_, AnyProtocol>) {
        handle(self, None, cx, |state, cx| state.on_input(input.get::<InputOf<P>>().clone(), cx));
    }

    fn message(&mut self, from: Process, message: &AnyMessage, cx: &mut Context<'_, AnyProtocol>) {
        handle(self, None, cx, |state, cx| {
            state.on_message(from, message.get::<P::Message>().clone(), cx)
        });
    }

    fn timer(&mut self, timer: &AnyData, cx: &mut Context<'_, AnyProtocol>) {
        let action = AnyProtocol::as_action(timer).map(|action| action.id.get::<P::Timer>());
        let id = action.unwrap_or_else(|| timer.get());
        record(cx, CoveragePoint::TimerFired(timer));
        handle(self, action, cx, |state, cx| state.on_timer(id.clone(), cx));
    }

    fn ignores(&self, from: Process, message: &AnyMessage) -> bool {
        self.is_obsolete(from, message.get())
    }

    fn origin_of(&self, message: &AnyMessage) -> Option<Process> {
        self.origin(message.get())
    }

    fn lie_space<'a>(
        &'a self,
        liar: ByzantineContext<'a, AnyProtocol>,
        to: Process,
        honest: Option<&AnyMessage>,
    ) -> LieSpace<'a, AnyMessage> {
        let honest = honest.map(|message| message.get::<P::Message>().clone());
        let ByzantineContext { me, group, config, last, keys, .. } = liar;
        let group = config.additions().members(group);
        let config: &'a P::Config = config.get();
        if liar.received.is_empty() {
            let liar =
                ByzantineContext { me, group, config, state: self, last, keys, received: &[] };
            return P::lies(liar, to, honest.as_ref()).map(AnyMessage::new);
        }
        // The typed lie space borrows the messages that the traitors received, so it is rebuilt for
        // each lie.
        let seen: Vec<P::Message> =
            liar.received.iter().map(|one| one.get::<P::Message>().clone()).collect();
        let (digits, silence) = {
            let liar =
                ByzantineContext { me, group, config, state: self, last, keys, received: &seen };
            let lie_space = P::lies(liar, to, honest.as_ref());
            if lie_space.size() == Some(0) {
                return LieSpace::none();
            }
            (lie_space.radices().to_vec(), lie_space.includes_silence())
        };
        let lie_space = LieSpace::mixed_radix(digits, move |index| {
            let liar =
                ByzantineContext { me, group, config, state: self, last, keys, received: &seen };
            let lie = P::lies(liar, to, honest.as_ref()).lie(index);
            AnyMessage::new(lie.expect("the index comes from this lie space"))
        });
        if silence { lie_space.with_silence() } else { lie_space }
    }
}

/// A process that has panicked does nothing more.
impl DynProtocol for Panic {
    fn copy(&self) -> Arc<dyn DynProtocol> {
        Arc::new(self.clone())
    }

    fn dyn_round(&self) -> u32 {
        0
    }

    fn dyn_awaited_replies(&self, _: Process, _: &AnyConfig) -> Option<usize> {
        None
    }

    fn input(&mut self, _: &AnyData, _: &mut Context<'_, AnyProtocol>) {}

    fn message(&mut self, _: Process, _: &AnyMessage, _: &mut Context<'_, AnyProtocol>) {}

    fn timer(&mut self, _: &AnyData, _: &mut Context<'_, AnyProtocol>) {}

    fn ignores(&self, _: Process, _: &AnyMessage) -> bool {
        true
    }

    fn origin_of(&self, _: &AnyMessage) -> Option<Process> {
        None
    }

    fn lie_space<'a>(
        &'a self,
        _: ByzantineContext<'a, AnyProtocol>,
        _: Process,
        _: Option<&AnyMessage>,
    ) -> LieSpace<'a, AnyMessage> {
        LieSpace::none()
    }
}

impl_erased!(DynProtocol);

impl AnyProtocol {
    /// Erases the type of a process state.
    pub fn new<P: Protocol>(process: P) -> Self {
        Self(Arc::new(process))
    }
}

/// Runs a handler of a process that is up, which may take one of its actions.
fn handle<P: Protocol>(
    state: &mut P,
    taken: Option<&P::Timer>,
    cx: &mut Context<'_, AnyProtocol>,
    handler: impl FnOnce(&mut P, &mut Context<'_, P>),
) {
    let (mut before, after) = typed::<P, _>(cx, |cx| {
        let before = state.actions(cx);
        watch_state(cx.coverage, state, |state| handler(state, cx));
        (before, state.actions(cx))
    });
    before.retain(|action| Some(&action.id) != taken);
    update_actions(cx, &before, &after);
}

/// Keeps one timer running for each enabled action. Only real processes use its duration.
pub(super) fn update_actions<T: Data + Ord + Reflect + Renamed>(
    cx: &mut Context<'_, AnyProtocol>,
    before: &[Action<T>],
    after: &[Action<T>],
) {
    let timer = |action: &Action<T>| {
        AnyData::new(Action { id: AnyData::new(action.id.clone()), fairness: action.fairness })
    };
    for action in before.iter().filter(|action| !after.contains(action)) {
        cx.cancel_timer(timer(action));
    }
    for action in after.iter().filter(|action| !before.contains(action)) {
        let timer = timer(action);
        record(cx, CoveragePoint::TimerSet(&timer));
        cx.set_timer(timer, Setup::DELAY_TICKS);
    }
}

pub(super) fn record(cx: &Context<'_, AnyProtocol>, point: CoveragePoint<'_>) {
    // The name of a timer is recorded as a text, and may have a ballot.
    if let Some(coverage) = cx.config.additions().coverage_of(cx.annotations) {
        crate::opaque::run_as_engine(|| coverage.record(point));
    }
}

/// Runs a handler of the concrete protocol `P` on a type-erased context, and erases the types of
/// its effects.
pub(super) fn typed<P: Protocol, T>(
    cx: &mut Context<'_, AnyProtocol>,
    handler: impl FnOnce(&mut Context<'_, P>) -> T,
) -> T {
    let mut effects = Effects::<P>::default();
    let coverage = cx.config.additions().coverage_of(cx.annotations);
    let stable = cx.stable.change().as_any_mut().downcast_mut::<P::Stable>();
    let done = handler(&mut Context {
        me: cx.me,
        group: cx.config.additions().members(cx.group),
        config: cx.config.get(),
        stable: stable.expect("the stable storage belongs to the same protocol"),
        effects: &mut effects,
        randomness: cx.randomness,
        annotations: cx.annotations,
        first_rule: cx.first_rule,
        coverage,
    });
    coverage.inspect(|coverage| record_effects(*coverage, cx.me, &effects));
    let all = &mut *cx.effects;
    all.sends_before.append(&mut effects.sends_before);
    all.records.extend(effects.records.drain(..).map(AnyRecord::new::<RecordOf<P>>));
    all.sends.extend(effects.sends.drain(..).map(|(to, message)| (to, AnyMessage::new(message))));
    all.timers.extend(effects.timers.drain(..).map(|command| match command {
        TimerCommand::Set(timer, ticks) => {
            let timer = AnyData::new(timer);
            if let Some(coverage) = coverage {
                crate::opaque::run_as_engine(|| coverage.record(CoveragePoint::TimerSet(&timer)));
            }
            TimerCommand::Set(timer, ticks)
        }
        TimerCommand::Cancel(timer) => TimerCommand::Cancel(AnyData::new(timer)),
    }));
    all.outputs.extend(effects.outputs.drain(..).map(AnyOutput::of::<P::Problem>));
    done
}

impl_erased_bits!(AnyProtocol);

impl Fields for AnyProtocol {
    fn fields(&self, each: &mut dyn FnMut(&'static str, &dyn Field)) {
        self.0.fields(each);
    }

    fn retain(&mut self, is_read: &dyn Fn(&str) -> bool) {
        self.change().retain(is_read);
    }
}
