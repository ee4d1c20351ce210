//! The protocol that interprets a [`Table`].

use std::marker::PhantomData;

use quorate_kernel::{
    Context, Data, Domain, Group, Process, ProcessSet, Protocol, Stable, Turncoat, Value,
    Vocabulary,
};

use super::problem::{Observed, Signal};
use super::table::{Action, Guard, Table, Target, Trigger};

/// One process of a generated protocol for the problem `P`.
#[derive(Clone, Data)]
pub struct Machine<P> {
    phase: u8,
    value: Value,
    heard: ProcessSet,
    count: u32,
    /// One bit for each rule that fires once and has fired.
    fired: u64,
    /// One bit for each kind of message that is ignored.
    ignored: u8,
    problem: PhantomData<P>,
}

/// A message of a generated protocol.
#[derive(Clone, Copy, Data)]
pub struct Letter {
    kind: u8,
    value: Value,
    count: u32,
}

/// The stable state of a generated protocol.
#[derive(Clone, Default, Data)]
pub struct Disk {
    value: Option<Value>,
    marked: bool,
}

impl Stable for Disk {
    /// A value to store, or `None` for the mark.
    type Record = Option<Value>;

    fn apply(&mut self, record: &Option<Value>) {
        self.value = record.or(self.value);
        self.marked |= record.is_none();
    }
}

/// What an event carries. A boot and a timeout carry the process's own name and value.
#[derive(Clone, Copy)]
struct Event {
    from: Process,
    value: Value,
    count: u32,
}

impl<P: Observed> Machine<P> {
    fn react(&mut self, trigger: Trigger, event: Event, cx: &mut Context<'_, Self>) {
        for (at, rule) in cx.config.rules.iter().enumerate() {
            let is_open = rule.trigger == trigger && self.fired >> at & 1 == 0;
            if !is_open || !rule.guards.iter().all(|guard| self.holds(*guard, event, cx)) {
                continue;
            }
            self.fired |= u64::from(rule.once) << at;
            rule.actions.iter().for_each(|action| self.act(*action, event, cx));
            if rule.actions.contains(&Action::Stop) {
                return;
            }
        }
    }

    fn holds(&self, guard: Guard, event: Event, cx: &mut Context<'_, Self>) -> bool {
        match guard {
            Guard::Me(p) => cx.me == p,
            Guard::NotMe(p) => cx.me != p,
            Guard::Phase(phase) => self.phase == phase,
            Guard::HasValue => !self.value.is_bottom(),
            Guard::NoValue => self.value.is_bottom(),
            Guard::Same => event.value == self.value,
            Guard::Differs => event.value != self.value,
            Guard::Smaller => event.value < self.value,
            Guard::ValueIs(value) => self.value == value,
            Guard::Heard(least) => self.heard.len() >= least.into(),
            Guard::FromOther => event.from != cx.me,
            Guard::CountAtLeast(least) => self.count >= least,
            Guard::CountBelow(bound) => self.count < bound,
            Guard::CountIs(count) => self.count == count,
            Guard::Stored => cx.stable().value.is_some(),
            Guard::Marked => cx.stable().marked,
            Guard::Choice(options) => cx.choose(options) == 0,
            Guard::Coin(toss) => cx.common_coin(toss),
        }
    }

    fn act(&mut self, action: Action, event: Event, cx: &mut Context<'_, Self>) {
        let mut signal = |signal| P::output(signal).into_iter().for_each(|out| cx.output(out));
        match action {
            Action::Say => signal(Signal::Say(self.value)),
            Action::Ask => signal(Signal::Ask),
            Action::Enter => signal(Signal::Enter),
            Action::Leave => signal(Signal::Leave),
            Action::Phase(phase) => self.phase = phase,
            Action::Adopt => self.value = event.value,
            Action::Set(value) => self.value = value,
            Action::ChooseValue => self.value = Value(cx.choose(cx.config.values.into()) as u16),
            Action::Hear => _ = self.heard.insert(event.from),
            Action::Count(limit) => self.count = (self.count.max(event.count) + 1).min(limit),
            Action::Store => cx.persist(Some(self.value)),
            Action::Mark => cx.persist(None),
            Action::Load => self.value = cx.stable().value.unwrap_or(self.value),
            Action::Send(target, kind) => self.send(target, kind, event.from, cx),
            Action::SetTimer(timer) => cx.set_timer(timer, 3_000 + 2_000 * u64::from(timer)),
            Action::CancelTimer(timer) => cx.cancel_timer(timer),
            Action::Ignore(kind) => self.ignored |= 1 << kind,
            Action::Stop => {}
        }
    }

    fn send(&self, target: Target, kind: u8, sender: Process, cx: &mut Context<'_, Self>) {
        let letter = Letter { kind, value: self.value, count: self.count };
        let to = match target {
            Target::All => return cx.broadcast(letter),
            Target::Others => return cx.group.others(cx.me).for_each(|to| cx.send(to, letter)),
            Target::Me => cx.me,
            Target::Sender => sender,
            Target::Next => Process((cx.me.0 + 1) % cx.group.n),
            Target::Random if cx.group.n == 1 => return,
            Target::Random => {
                let ahead = 1 + cx.choose(u32::from(cx.group.n) - 1) as u16;
                Process((cx.me.0 + ahead) % cx.group.n)
            }
            Target::Process(to) => to,
        };
        cx.send(to, letter);
    }
}

impl<P: Observed> Protocol for Machine<P> {
    type Problem = P;
    type Config = Table;
    type Message = Letter;
    type Timer = u8;
    type Stable = Disk;

    fn has_past(table: &Table) -> bool {
        table.declares_past
    }

    fn ledger(table: &Table, group: Group) -> P::Ledger {
        P::ledger(group, table.detail)
    }

    fn domain(table: &Table) -> Domain {
        Domain { size: table.values }
    }

    fn start(cx: &mut Context<'_, Self>) -> Self {
        let (value, heard, problem) = (Value::BOTTOM, ProcessSet::new(), PhantomData);
        let mut machine = Self { phase: 0, value, heard, count: 0, fired: 0, ignored: 0, problem };
        machine.react(Trigger::Boot, Event { from: cx.me, value, count: 0 }, cx);
        machine
    }

    fn on_input(&mut self, value: Value, cx: &mut Context<'_, Self>) {
        self.react(Trigger::Input, Event { from: cx.me, value, count: 0 }, cx);
    }

    fn on_message(&mut self, from: Process, letter: Letter, cx: &mut Context<'_, Self>) {
        let Letter { kind, value, count } = letter;
        if !self.is_past(from, &letter) {
            self.react(Trigger::Message(kind), Event { from, value, count }, cx);
        }
    }

    fn is_past(&self, _: Process, letter: &Letter) -> bool {
        self.ignored >> letter.kind & 1 == 1
    }

    fn on_timer(&mut self, timer: u8, cx: &mut Context<'_, Self>) {
        self.react(Trigger::Timer(timer), Event { from: cx.me, value: self.value, count: 0 }, cx);
    }

    fn lies<'a>(
        liar: Turncoat<'a, Self>,
        _: Process,
        _: Option<&Letter>,
    ) -> Vocabulary<'a, Letter> {
        let values = Self::domain(liar.config).values();
        let letters =
            |&kind: &u8| values.clone().map(move |value| Letter { kind, value, count: 0 });
        Vocabulary::one_of(liar.config.lies.iter().flat_map(letters).collect())
    }
}
