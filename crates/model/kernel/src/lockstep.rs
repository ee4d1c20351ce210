//! Simulates synchronous rounds with timers, so that any `Rounds` protocol runs as a
//! message-passing `Protocol`.

use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;
use core::fmt::Debug;

use crate::{
    Bits, ByzantineContext, ByzantineView, Context, Data, Domain, ErasedDataDecoder, Field, Fields,
    Group, Inbox, InputOf, LieSpace, Message, ObservationsOf, Outgoing, Process, Protocol, Reflect,
    Renamed, Renaming, Requirement, Rounds, SigningKey, Value, View, engine,
};

/// A message of the synchronous protocol, with the round in which it was sent.
#[derive(Clone, Data)]
#[data(except(Bits, Renamed, Message))]
pub struct InRound<M> {
    /// The synchronous round in which the message was sent.
    pub round: u16,
    /// The message of the wrapped synchronous protocol.
    pub message: M,
}

impl<M: Message> Bits for InRound<M> {
    fn bits(&self, domain: Domain) -> u32 {
        self.message.bits(domain)
    }

    fn flip(&mut self, bit: u32, domain: Domain) {
        self.message.flip(bit, domain);
    }
}

impl<M: Message> Renamed for InRound<M> {
    fn rename(&mut self, by: &Renaming) {
        self.message.rename(by);
    }
}

impl<M: Message> Message for InRound<M> {
    fn label(&self, name: &dyn Fn(Value) -> String) -> String {
        self.message.label(name)
    }

    fn messages(&self, to: Process) -> u64 {
        self.message.messages(to)
    }

    fn items(&self, to: Process) -> u64 {
        self.message.items(to)
    }

    fn cost_bits(&self, to: Process, domain: Domain) -> u64 {
        self.message.cost_bits(to, domain)
    }
}

/// The configuration of a synchronous protocol that is run over timers by `Lockstep`.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct LockstepConfig<C> {
    /// The configuration of the wrapped synchronous protocol.
    pub rounds: C,
    /// The length of a round in ticks. It must exceed the maximum message delay.
    pub round_ticks: u64,
    /// The number of synchronous rounds that each process runs.
    pub last: u16,
}

/// One process of a synchronous protocol, driven by a timer that fires at the end of each round.
///
/// If every message arrives within `round_ticks` and clocks agree, this is exactly the synchronous
/// model. A message that arrives after its round is dropped, counted as late and reported as a
/// violated timing assumption.
#[derive(Clone, PartialEq, Eq, Hash, Reflect)]
pub struct Lockstep<R: Rounds> {
    state: Option<R>,
    /// The current round; 0 before the process has started.
    round: u16,
    /// The messages received for the current round, indexed by sender.
    inbox: Vec<Option<R::Message>>,
    /// The messages already received for the next round, from senders whose clocks are slightly
    /// ahead.
    next: Vec<Option<R::Message>>,
    /// The number of messages that arrived after their round, or more than one round early.
    late: u16,
}

/// Only the wrapped protocol's state can be flipped; the round number and inboxes count as part of
/// the engine.
impl<R: Rounds> Bits for Lockstep<R> {
    fn bits(&self, domain: Domain) -> u32 {
        self.state.as_ref().map_or(0, |state| state.bits(domain))
    }

    fn flip(&mut self, bit: u32, domain: Domain) {
        if let Some(state) = &mut self.state {
            state.flip(bit, domain);
        }
    }
}

impl<R: Rounds> Renamed for Lockstep<R> {
    fn rename(&mut self, by: &Renaming) {
        self.state.rename(by);
        by.by_process(&mut self.inbox);
        by.by_process(&mut self.next);
    }
}

impl<R: Rounds> Fields for Lockstep<R> {
    fn fields(&self, each: &mut dyn FnMut(&'static str, &dyn Field)) {
        each("round", &self.round);
        if let Some(state) = &self.state {
            state.fields(each);
        }
        if self.late > 0 {
            each("late", &self.late);
        }
    }
}

impl<R: Rounds> Lockstep<R> {
    /// Returns the number of messages that arrived after their round, or more than one round early.
    /// Each one shows that delays or clocks violate the synchronous model.
    pub fn late(&self) -> u16 {
        self.late
    }

    /// Returns the state of the wrapped synchronous protocol, or `None` before round 1 starts.
    pub fn state(&self) -> Option<&R> {
        self.state.as_ref()
    }

    fn begin(&mut self, input: Option<InputOf<Self>>, cx: &mut Context<'_, Self>) {
        let state = cx.with_view(|view| engine::start(input, view));
        self.state = Some(state);
        self.round = 1;
        // Round 1 messages from processes that started slightly earlier may already be buffered.
        let empty = alloc::vec![None; cx.group.size()];
        self.inbox = core::mem::replace(&mut self.next, empty);
        self.send(cx);
    }

    fn send(&mut self, cx: &mut Context<'_, Self>) {
        let Some(state) = &self.state else { return };
        let round = self.round;
        match cx.with_view(|view| engine::send(state, round, view)) {
            Outgoing::Nothing => {}
            Outgoing::All(message) => cx.broadcast(InRound { round, message }),
            Outgoing::To(list) => {
                for (to, message) in list {
                    cx.send(to, InRound { round, message });
                }
            }
        }
        cx.set_timer(round, cx.config.round_ticks);
    }
}

impl<R: Rounds> Context<'_, Lockstep<R>> {
    fn with_view<T>(&mut self, run: impl FnOnce(&View<'_, R::Config>) -> T) -> T {
        let key = SigningKey::of(self.me);
        run(&View::of(&key, self.group, &self.config.rounds, self.config.last, self.annotations()))
    }
}

impl<R: Rounds> Protocol for Lockstep<R> {
    type Problem = R::Problem;
    type Config = LockstepConfig<R::Config>;
    type Message = InRound<R::Message>;
    type Timer = u16;
    type Stable = ();

    const SIGNED: bool = R::SIGNED;

    fn is_signed(config: &Self::Config) -> bool {
        R::is_signed(&config.rounds)
    }

    fn observations(config: &Self::Config, group: Group) -> ObservationsOf<Self> {
        R::observations(&config.rounds, group)
    }

    fn requirements(config: &Self::Config) -> Vec<Requirement<R::Problem>> {
        R::requirements(&config.rounds)
    }

    fn decoder(config: &Self::Config) -> Option<&dyn ErasedDataDecoder> {
        R::decoder(&config.rounds)
    }

    fn domain(config: &Self::Config) -> Domain {
        R::domain(&config.rounds)
    }

    /// Returns the number of completed rounds, so that a decision at the end of round k is
    /// attributed to round k.
    fn round(&self) -> u32 {
        u32::from(self.round.saturating_sub(1))
    }

    fn start(cx: &mut Context<'_, Self>) -> Self {
        let empty = alloc::vec![None; cx.group.size()];
        // Every process must run its rounds, even without an input. The zero-length timer lets an
        // input at the same instant arrive first.
        cx.set_timer(0, 0);
        Self { state: None, round: 0, inbox: empty.clone(), next: empty, late: 0 }
    }

    fn on_input(&mut self, input: InputOf<Self>, cx: &mut Context<'_, Self>) {
        if self.round == 0 {
            cx.cancel_timer(0);
            self.begin(Some(input), cx);
        }
    }

    fn on_message(&mut self, from: Process, message: Self::Message, cx: &mut Context<'_, Self>) {
        let buffer = if message.round == self.round {
            &mut self.inbox
        } else if message.round == self.round.saturating_add(1) {
            &mut self.next
        } else {
            self.late = self.late.saturating_add(1);
            let (sent, now) = (message.round, self.round);
            cx.report_broken_assumption(|| match sent < now {
                true => format!("a message of round {sent} from {from} came in round {now}"),
                false => format!("a message of round {sent} from {from} came before its round"),
            });
            return;
        };
        if let Some(slot) = buffer.get_mut(from.index()) {
            slot.get_or_insert(message.message);
        }
    }

    fn on_timer(&mut self, timer: u16, cx: &mut Context<'_, Self>) {
        if timer == 0 && self.round == 0 {
            return self.begin(None, cx);
        }
        if timer != self.round {
            return;
        }
        let empty = alloc::vec![None; cx.group.size()];
        let received =
            core::mem::replace(&mut self.inbox, core::mem::replace(&mut self.next, empty));
        let round = self.round;
        let Some(state) = &mut self.state else { return };
        let output =
            cx.with_view(|view| engine::receive(state, round, &Inbox::new(&received, &[]), view));
        if let Some(output) = output {
            cx.output(output);
        }
        self.round = round.saturating_add(1);
        if round < cx.config.last {
            self.send(cx);
        }
    }

    fn lies<'a>(
        liar: ByzantineContext<'a, Self>,
        to: Process,
        honest: Option<&Self::Message>,
    ) -> LieSpace<'a, Self::Message> {
        let round = honest.map_or(liar.state.round, |message| message.round);
        if round == 0 {
            // No lies before round 1: the same lies can be sent once the receiver has started.
            return LieSpace::none();
        }
        let seen: Vec<R::Message> =
            liar.received.iter().map(|message| message.message.clone()).collect();
        let (digits, silence) = {
            let view = byzantine_view(&liar, &seen);
            let lies = R::lies(view, round, to);
            if lies.size() == Some(0) {
                return LieSpace::none();
            }
            (lies.radices().to_vec(), lies.includes_silence())
        };
        // The inner lie space borrows the `ByzantineView`, so it is rebuilt for each lie.
        let lies = LieSpace::mixed_radix(digits, move |index| {
            let view = byzantine_view(&liar, &seen);
            let lie = R::lies(view, round, to).lie(index);
            let message = lie.expect("the index comes from this lie space");
            InRound { round, message }
        });
        if silence { lies.with_silence() } else { lies }
    }
}

/// Converts a Byzantine process's context to the view that the wrapped synchronous protocol
/// expects.
fn byzantine_view<'a, R: Rounds>(
    liar: &'a ByzantineContext<'a, Lockstep<R>>,
    seen: &'a [R::Message],
) -> ByzantineView<'a, R> {
    ByzantineView {
        me: liar.me,
        group: liar.group,
        config: &liar.config.rounds,
        last: liar.config.last,
        keys: liar.keys,
        received: seen,
    }
}
