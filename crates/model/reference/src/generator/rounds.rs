//! Generated protocols in rounds: the table, the protocol that interprets it, and its draw.

use std::fmt::{self, Display};
use std::marker::PhantomData;

use quorate_kernel::{
    Data, Domain, Faults, Group, Inbox, Liar, Outgoing, Process, Rounds, Value, View, Vocabulary,
};

use super::problem::{Detail, Observed, Signal};
use super::random::Random;
use crate::model::RoundsQuestion;

/// A protocol in rounds.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct RoundTable {
    stages: Vec<Stage>,
    values: u16,
    /// A traitor can send the values below this one. So an honest message may be no lie.
    lies: u16,
    /// True if the protocol declares its symmetries.
    declares: bool,
    /// Decisions are due in this many rounds plus one for each failure.
    deadline: u16,
    detail: Detail,
}

/// What a process does in one round.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
struct Stage {
    send: Sending,
    update: Update,
    decide: Decide,
}

/// Who sends its value to whom.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
enum Sending {
    All,
    IfChanged,
    IfUndecided,
    Others,
    From(Process),
    To(Process),
    Next,
}

/// The next value of a process, given those that came. If none came, it keeps its own.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
enum Update {
    Keep,
    Least,
    Greatest,
    Majority,
    /// The value of all messages if they agree, or else the default.
    Unanimous,
    /// The value of the first sender.
    First,
    Follow(Process),
}

/// When a process decides its value.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
enum Decide {
    Never,
    IfUndecided,
    Again,
    IfUnanimous,
    IfHeard(u16),
    /// If as many messages came as in the round before.
    IfNoNewFailure,
    /// If so many messages have come in all rounds together.
    IfCounted(u32),
}

impl RoundTable {
    /// All send their values to all, and decide the least.
    #[cfg(test)]
    pub(crate) fn one_exchange() -> Self {
        let stages =
            vec![Stage { send: Sending::All, update: Update::Least, decide: Decide::Again }];
        Self { stages, values: 2, lies: 2, declares: true, deadline: 1, detail: Detail::Plain }
    }

    /// True if some stage treats a process differently from the others.
    fn singles_out(&self, p: Process) -> bool {
        self.detail == Detail::Order
            || self.stages.iter().any(|Stage { send, update, .. }| {
                [Sending::From(p), Sending::To(p), Sending::Next].contains(send)
                    || [Update::Follow(p), Update::First].contains(update)
            })
    }
}

/// One process of a generated protocol in rounds, for the problem `P`.
#[derive(Clone, Data)]
pub struct RoundMachine<P> {
    value: Value,
    changed: bool,
    decided: bool,
    heard: u16,
    count: u32,
    problem: PhantomData<P>,
}

impl<P: Observed> Rounds for RoundMachine<P> {
    type Problem = P;
    type Config = RoundTable;
    type Message = Value;

    fn is_anonymous(table: &RoundTable) -> bool {
        table.declares && !(0..4).any(|p| table.singles_out(Process(p)))
    }

    fn alike(a: Process, b: Process, _: Group, table: &RoundTable) -> bool {
        a == b || (table.declares && !table.singles_out(a) && !table.singles_out(b))
    }

    fn ledger(table: &RoundTable, group: Group) -> P::Ledger {
        P::ledger(group, table.detail)
    }

    fn rounds(_: Group, table: &RoundTable) -> u16 {
        table.stages.len() as u16
    }

    fn deadline(group: Group, table: &RoundTable, failures: u16) -> u16 {
        (table.deadline + failures).min(Self::rounds(group, table))
    }

    fn domain(table: &RoundTable) -> Domain {
        Domain { size: table.values }
    }

    fn start(input: Option<Value>, view: &View<'_, RoundTable>) -> Self {
        let (value, heard) = (input.unwrap_or(Value::DEFAULT), view.group.n);
        Self { value, changed: true, decided: false, heard, count: 0, problem: PhantomData }
    }

    fn send(&self, round: u16, view: &View<'_, RoundTable>) -> Outgoing<Value> {
        let all_if = |sends: bool| Outgoing::all_if(sends.then_some(self.value));
        match view.config.stages[usize::from(round) - 1].send {
            Sending::All => all_if(true),
            Sending::IfChanged => all_if(self.changed),
            Sending::IfUndecided => all_if(!self.decided),
            Sending::From(p) => all_if(view.me == p),
            Sending::Others => {
                Outgoing::To(view.group.others(view.me).map(|to| (to, self.value)).collect())
            }
            Sending::To(p) => Outgoing::To(vec![(p, self.value)]),
            Sending::Next => {
                Outgoing::To(vec![(Process((view.me.0 + 1) % view.group.n), self.value)])
            }
        }
    }

    fn receive(
        &mut self,
        round: u16,
        inbox: &Inbox<'_, Value>,
        view: &View<'_, RoundTable>,
    ) -> Option<P::Output> {
        let Stage { update, decide, .. } = view.config.stages[usize::from(round) - 1];
        let came = || inbox.iter().map(|(_, value)| *value);
        let (heard, is_unanimous) = (inbox.len() as u16, came().min() == came().max());
        let votes = |value: Value| came().filter(|other| *other == value).count();
        let next = match update {
            Update::Keep => None,
            Update::Least => came().chain([self.value]).min(),
            Update::Greatest => came().max(),
            Update::Majority => came().max_by_key(|value| (votes(*value), *value)),
            Update::Unanimous if !is_unanimous => Some(Value::DEFAULT),
            Update::Unanimous | Update::First => came().next(),
            Update::Follow(p) => inbox.from(p).copied(),
        };
        self.changed = next.is_some_and(|next| next != self.value);
        self.value = next.unwrap_or(self.value);
        if matches!(decide, Decide::IfCounted(_)) {
            self.count += u32::from(heard);
        }
        let is_due = match decide {
            Decide::Never => false,
            Decide::IfUndecided | Decide::Again => true,
            Decide::IfUnanimous => is_unanimous,
            Decide::IfHeard(least) => heard >= least,
            Decide::IfNoNewFailure => heard == self.heard,
            Decide::IfCounted(least) => self.count >= least,
        };
        let decides = is_due && (!self.decided || decide == Decide::Again);
        (self.heard, self.decided) = (heard, self.decided || decides);
        P::output(Signal::Say(self.value)).filter(|_| decides)
    }

    fn vocabulary<'a>(liar: Liar<'a, Self>, _: u16, _: Process) -> Vocabulary<'a, Value> {
        Vocabulary::one_of((0..liar.config.lies).map(Value).collect())
    }
}

/// A protocol in rounds, with a question.
#[derive(Clone, Debug)]
pub struct RoundsCase {
    /// The protocol.
    pub table: RoundTable,
    /// The question.
    pub question: RoundsQuestion<Value>,
}

impl RoundsCase {
    /// Draws a case. If `plain`, the ledger does not depend on the table.
    pub(super) fn draw(random: &mut Random, plain: bool) -> Self {
        let n = random.pick(&[1, 2, 2, 3, 3, 3, 3, 3, 3, 4]);
        let f = if n > 2 && random.percent(25) { 2 } else { u16::from(n > 1) };
        let (group, last) = (Group { n, f }, random.pick(&[1, 2, 2, 2, 3, 3]));
        let values = if n < 4 && random.percent(15) { 3 } else { 2 };
        let anonymous = random.percent(50);
        let mut stages = vec![stage(random, group, anonymous)];
        while stages.len() < last.into() {
            stages.push(if random.percent(50) {
                stages[0]
            } else {
                stage(random, group, anonymous)
            });
        }
        if random.percent(75) {
            stages[usize::from(last) - 1].decide =
                random.pick(&[Decide::IfUndecided, Decide::Again]);
        }
        let details = [Detail::Plain, Detail::Times, Detail::Order];
        let table = RoundTable {
            stages,
            values,
            lies: if random.percent(80) { values } else { 1 },
            declares: random.percent(75),
            deadline: random.pick(&[1, 2, 3]),
            detail: if plain { Detail::Plain } else { random.pick(&details) },
        };
        let mut inputs = vec![(0..values).map(Value).map(Some).collect::<Vec<_>>(); n.into()];
        if random.percent(if n > 3 { 70 } else { 25 }) {
            inputs.iter_mut().for_each(|options| *options = vec![random.pick(options)]);
        }
        let faults = if random.percent(20) { Faults::Crash } else { random.pick(&Faults::ALL) };
        Self { table, question: RoundsQuestion { group, inputs, faults, last } }
    }

    /// The case with one vector of inputs or one fault, for one that has too many states.
    pub fn smaller(&self, random: &mut Random) -> Self {
        let mut case = self.clone();
        let RoundsQuestion { inputs, group, .. } = &mut case.question;
        match inputs[0].len() {
            1 => group.f = 1,
            _ => inputs.iter_mut().for_each(|options| *options = vec![random.pick(options)]),
        }
        case
    }
}

fn stage(random: &mut Random, group: Group, anonymous: bool) -> Stage {
    let p = Process(random.below(group.size()) as u16);
    let mut sends = vec![Sending::All, Sending::All, Sending::All, Sending::Others];
    sends.extend([Sending::IfChanged, Sending::IfUndecided]);
    let mut updates = vec![Update::Least, Update::Least, Update::Least, Update::Greatest];
    updates.extend([Update::Majority, Update::Unanimous, Update::Keep]);
    if !anonymous {
        sends.extend([Sending::From(p), Sending::From(p), Sending::To(p), Sending::Next]);
        updates.extend([Update::Follow(p), Update::Follow(p), Update::First]);
    }
    let heard = Decide::IfHeard(group.n - random.below(2) as u16);
    let counted = Decide::IfCounted(2 * u32::from(group.n) - 1);
    let early = [Decide::IfUnanimous, Decide::IfNoNewFailure, Decide::Again, heard, counted];
    let decide = if random.percent(50) { Decide::Never } else { random.pick(&early) };
    Stage { send: random.pick(&sends), update: random.pick(&updates), decide }
}

impl Display for RoundsCase {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        let RoundTable { stages, values, lies, declares, deadline, detail } = &self.table;
        writeln!(out, "{:?}", self.question)?;
        write!(out, "{values} values, {lies} lies, declares symmetry {declares}, ")?;
        writeln!(out, "deadline {deadline}, ledger {detail:?}")?;
        stages.iter().zip(1..).try_for_each(|(stage, k)| writeln!(out, "  round {k}: {stage:?}"))
    }
}
