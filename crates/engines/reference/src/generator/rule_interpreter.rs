//! Implements a randomly generated protocol by interpreting its [`RuleTable`] of guarded commands.

use std::marker::PhantomData;

use quorate_kernel::{
    ByzantineContext, Context, Data, Domain, Group, LieSpace, Process, ProcessSet, Protocol, Round,
    Stable, Value,
};

use super::rule_table::{RuleAction, RuleGuard, RuleTable, RuleTrigger, SendTarget};
use super::test_problems::{GeneratedProblem, LockServiceOutput};

/// One process of a generated protocol for the problem `P`. It interprets a table of guarded
/// commands.
#[derive(Clone, Data)]
pub struct RuleInterpreter<P> {
    phase: u8,
    value: Value,
    heard: ProcessSet,
    /// Guards compare it with constants, so an engine that shifts it as a round gets wrong answers.
    count: Round,
    /// The bit set of fire-once rules that have already fired.
    fired: u64,
    /// The bit set of the message kinds that this process ignores until its next boot.
    ignored: u8,
    problem: PhantomData<P>,
}

/// A message of a generated protocol.
#[derive(Clone, Copy, Data)]
pub struct GeneratedMessage {
    kind: u8,
    value: Value,
    count: Round,
}

/// The stable state of a generated protocol.
#[derive(Clone, Default, Data)]
pub struct GeneratedStableState {
    value: Option<Value>,
    marked: bool,
}

impl Stable for GeneratedStableState {
    /// A disk record: a value to store, or `None` to set the stable `marked` flag.
    type Record = Option<Value>;

    fn apply(&mut self, record: &Option<Value>) {
        self.value = record.or(self.value);
        self.marked |= record.is_none();
    }
}

/// The sender and payload of an event. Boots and timeouts carry the process's own id and value.
#[derive(Clone, Copy)]
struct EventSenderAndPayload {
    from: Process,
    value: Value,
    count: Round,
}

impl<P: GeneratedProblem> RuleInterpreter<P> {
    fn react(
        &mut self,
        trigger: RuleTrigger,
        event: EventSenderAndPayload,
        cx: &mut Context<'_, Self>,
    ) {
        for (at, rule) in cx.config.rules.iter().enumerate() {
            let is_enabled = rule.trigger == trigger && self.fired >> at & 1 == 0;
            if !is_enabled || !rule.guards.iter().all(|guard| self.holds(*guard, event, cx)) {
                continue;
            }
            self.fired |= u64::from(rule.once) << at;
            rule.actions.iter().for_each(|action| self.act(*action, event, cx));
            if rule.actions.contains(&RuleAction::Stop) {
                return;
            }
        }
    }

    fn holds(
        &self,
        guard: RuleGuard,
        event: EventSenderAndPayload,
        cx: &mut Context<'_, Self>,
    ) -> bool {
        match guard {
            RuleGuard::Me(p) => cx.me == p,
            RuleGuard::NotMe(p) => cx.me != p,
            RuleGuard::Phase(phase) => self.phase == phase,
            RuleGuard::HasValue => !self.value.is_bottom(),
            RuleGuard::NoValue => self.value.is_bottom(),
            RuleGuard::Same => event.value == self.value,
            RuleGuard::Differs => event.value != self.value,
            RuleGuard::Smaller => event.value < self.value,
            RuleGuard::ValueIs(value) => self.value == value,
            RuleGuard::Heard(least) => self.heard.len() >= least.into(),
            RuleGuard::FromOther => event.from != cx.me,
            RuleGuard::CountAtLeast(least) => self.count.0 >= least,
            RuleGuard::CountBelow(bound) => self.count.0 < bound,
            RuleGuard::CountIs(count) => self.count.0 == count,
            RuleGuard::Stored => cx.stable().value.is_some(),
            RuleGuard::Marked => cx.stable().marked,
            RuleGuard::Choice(options) => cx.choose(options) == 0,
            RuleGuard::Coin(toss) => cx.common_coin(toss),
        }
    }

    fn act(
        &mut self,
        action: RuleAction,
        event: EventSenderAndPayload,
        cx: &mut Context<'_, Self>,
    ) {
        let mut signal = |signal| P::output(signal).into_iter().for_each(|out| cx.output(out));
        match action {
            RuleAction::Announce => signal(LockServiceOutput::Announce(self.value)),
            RuleAction::RequestLock => signal(LockServiceOutput::RequestLock),
            RuleAction::Enter => signal(LockServiceOutput::Enter),
            RuleAction::Leave => signal(LockServiceOutput::Leave),
            RuleAction::Phase(phase) => self.phase = phase,
            RuleAction::Adopt => self.value = event.value,
            RuleAction::Set(value) => self.value = value,
            RuleAction::ChooseValue => {
                self.value = Value(cx.choose(cx.config.values.into()) as u16)
            }
            RuleAction::RecordSender => _ = self.heard.insert(event.from),
            RuleAction::Count(limit) => {
                self.count = (self.count.max(event.count) + 1).min(Round(limit))
            }
            RuleAction::Store => cx.persist(Some(self.value)),
            RuleAction::Mark => cx.persist(None),
            RuleAction::Load => self.value = cx.stable().value.unwrap_or(self.value),
            RuleAction::Send(target, kind) => self.send(target, kind, event.from, cx),
            RuleAction::SetTimer(timer) => cx.set_timer(timer, 3_000 + 2_000 * u64::from(timer)),
            RuleAction::CancelTimer(timer) => cx.cancel_timer(timer),
            RuleAction::Ignore(kind) => self.ignored |= 1 << kind,
            RuleAction::Stop => {}
        }
    }

    fn send(&self, target: SendTarget, kind: u8, sender: Process, cx: &mut Context<'_, Self>) {
        let message = GeneratedMessage { kind, value: self.value, count: self.count };
        let to = match target {
            SendTarget::All => return cx.broadcast(message),
            SendTarget::Others => {
                return cx.group.others(cx.me).for_each(|to| cx.send(to, message));
            }
            SendTarget::Me => cx.me,
            SendTarget::Sender => sender,
            SendTarget::Next => Process((cx.me.0 + 1) % cx.group.n),
            SendTarget::Random if cx.group.n == 1 => return,
            SendTarget::Random => {
                let ahead = 1 + cx.choose(u32::from(cx.group.n) - 1) as u16;
                Process((cx.me.0 + ahead) % cx.group.n)
            }
            SendTarget::Process(to) => to,
        };
        cx.send(to, message);
    }
}

impl<P: GeneratedProblem> Protocol for RuleInterpreter<P> {
    type Problem = P;
    type Config = RuleTable;
    type Message = GeneratedMessage;
    type Timer = u8;
    type Stable = GeneratedStableState;

    fn has_obsolete_messages(table: &RuleTable) -> bool {
        table.declares_obsolete
    }

    fn observations(table: &RuleTable, group: Group) -> P::Observations {
        P::observations(group, table.detail)
    }

    fn domain(table: &RuleTable) -> Domain {
        Domain { size: table.values }
    }

    fn start(cx: &mut Context<'_, Self>) -> Self {
        let (value, heard, problem) = (Value::BOTTOM, ProcessSet::new(), PhantomData);
        let mut machine =
            Self { phase: 0, value, heard, count: Round(0), fired: 0, ignored: 0, problem };
        machine.react(
            RuleTrigger::Boot,
            EventSenderAndPayload { from: cx.me, value, count: Round(0) },
            cx,
        );
        machine
    }

    fn on_input(&mut self, value: Value, cx: &mut Context<'_, Self>) {
        self.react(
            RuleTrigger::Input,
            EventSenderAndPayload { from: cx.me, value, count: Round(0) },
            cx,
        );
    }

    fn on_message(&mut self, from: Process, message: GeneratedMessage, cx: &mut Context<'_, Self>) {
        let GeneratedMessage { kind, value, count } = message;
        if !self.is_obsolete(from, &message) {
            self.react(
                RuleTrigger::Message(kind),
                EventSenderAndPayload { from, value, count },
                cx,
            );
        }
    }

    fn is_obsolete(&self, _: Process, message: &GeneratedMessage) -> bool {
        self.ignored >> message.kind & 1 == 1
    }

    fn on_timer(&mut self, timer: u8, cx: &mut Context<'_, Self>) {
        self.react(
            RuleTrigger::Timer(timer),
            EventSenderAndPayload { from: cx.me, value: self.value, count: Round(0) },
            cx,
        );
    }

    fn lies<'a>(
        context: ByzantineContext<'a, Self>,
        _: Process,
        _: Option<&GeneratedMessage>,
    ) -> LieSpace<'a, GeneratedMessage> {
        let values = Self::domain(context.config).values();
        let messages = |&kind: &u8| {
            values.clone().map(move |value| GeneratedMessage { kind, value, count: Round(0) })
        };
        LieSpace::one_of(context.config.lies.iter().flat_map(messages).collect())
    }
}
