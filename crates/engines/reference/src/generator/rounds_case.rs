//! Generates and interprets random protocols in synchronous rounds.

use std::fmt::{self, Display};
use std::marker::PhantomData;

use quorate_kernel::{
    ByzantineView, Data, Domain, Faults, Group, Inbox, LieSpace, Outgoing, Process, Rounds, Value,
    View,
};

use super::random::Random;
use super::test_problems::{GeneratedProblem, LockServiceOutput, RecordedTimingDetail};
use crate::model::RoundsCheckParameters;

/// A generated synchronous protocol, as one rule per round.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct RoundRuleTable {
    rules: Vec<RoundRule>,
    values: u16,
    /// Byzantine processes can send only values below this bound, so they may be unable to send
    /// what a correct process would.
    lies: u16,
    /// True if the generated protocol tells the model checker which processes are interchangeable,
    /// which enables symmetry reduction.
    declares_symmetry: bool,
    /// Decisions are due after this many rounds plus one for each failure, or in the last round if
    /// that is earlier.
    deadline: u16,
    detail: RecordedTimingDetail,
}

/// The send, update and decide behaviour of a process in one round.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
struct RoundRule {
    send: SendRule,
    update: UpdateRule,
    decide: DecideRule,
}

/// Selects which processes send their value in a round, and to whom.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
enum SendRule {
    All,
    IfChanged,
    IfUndecided,
    Others,
    From(Process),
    To(Process),
    Next,
}

/// Selects a process's next value from those received. If none was received, the value is
/// unchanged.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
enum UpdateRule {
    Keep,
    Least,
    Greatest,
    Majority,
    /// The process adopts the value of all received messages if they agree, or else the default
    /// value.
    Unanimous,
    /// The process adopts the value received from the sender with the lowest id.
    First,
    Follow(Process),
}

/// The condition under which a process decides its current value.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
enum DecideRule {
    Never,
    IfUndecided,
    Again,
    IfUnanimous,
    IfHeard(u16),
    /// The process decides if as many messages arrived as in the previous round.
    IfNoNewFailure,
    /// The process decides once this many messages have arrived in total, over the rounds that use
    /// this rule.
    IfCounted(u32),
}

impl RoundRuleTable {
    /// Returns a one-round protocol in which all processes broadcast their values and decide the
    /// minimum.
    #[cfg(test)]
    pub(crate) fn one_exchange() -> Self {
        let rules = vec![RoundRule {
            send: SendRule::All,
            update: UpdateRule::Least,
            decide: DecideRule::Again,
        }];
        Self {
            rules,
            values: 2,
            lies: 2,
            declares_symmetry: true,
            deadline: 1,
            detail: RecordedTimingDetail::Plain,
        }
    }

    /// Returns true if the generated protocol or its recorded history treats process `p`
    /// differently from the others, which breaks symmetry.
    fn singles_out(&self, p: Process) -> bool {
        self.detail == RecordedTimingDetail::Order
            || self.rules.iter().any(|RoundRule { send, update, .. }| {
                [SendRule::From(p), SendRule::To(p), SendRule::Next].contains(send)
                    || [UpdateRule::Follow(p), UpdateRule::First].contains(update)
            })
    }
}

/// One process of a generated protocol in rounds, for the problem `P`.
#[derive(Clone, Data)]
pub struct RoundRuleInterpreter<P> {
    value: Value,
    changed: bool,
    decided: bool,
    heard: u16,
    count: u32,
    problem: PhantomData<P>,
}

impl<P: GeneratedProblem> Rounds for RoundRuleInterpreter<P> {
    type Problem = P;
    type Config = RoundRuleTable;
    type Message = Value;

    fn is_anonymous(table: &RoundRuleTable) -> bool {
        table.declares_symmetry && !(0..4).any(|p| table.singles_out(Process(p)))
    }

    fn are_symmetric(a: Process, b: Process, _: Group, table: &RoundRuleTable) -> bool {
        a == b || (table.declares_symmetry && !table.singles_out(a) && !table.singles_out(b))
    }

    fn observations(table: &RoundRuleTable, group: Group) -> P::Observations {
        P::observations(group, table.detail)
    }

    fn rounds(_: Group, table: &RoundRuleTable) -> u16 {
        table.rules.len() as u16
    }

    fn deadline(group: Group, table: &RoundRuleTable, failures: u16) -> u16 {
        (table.deadline + failures).min(Self::rounds(group, table))
    }

    fn domain(table: &RoundRuleTable) -> Domain {
        Domain { size: table.values }
    }

    fn start(input: Option<Value>, view: &View<'_, RoundRuleTable>) -> Self {
        let (value, heard) = (input.unwrap_or(Value::DEFAULT), view.group.n);
        Self { value, changed: true, decided: false, heard, count: 0, problem: PhantomData }
    }

    fn send(&self, round: u16, view: &View<'_, RoundRuleTable>) -> Outgoing<Value> {
        let all_if = |sends: bool| Outgoing::all_if(sends.then_some(self.value));
        match view.config.rules[usize::from(round) - 1].send {
            SendRule::All => all_if(true),
            SendRule::IfChanged => all_if(self.changed),
            SendRule::IfUndecided => all_if(!self.decided),
            SendRule::From(p) => all_if(view.me == p),
            SendRule::Others => {
                Outgoing::To(view.group.others(view.me).map(|to| (to, self.value)).collect())
            }
            SendRule::To(p) => Outgoing::To(vec![(p, self.value)]),
            SendRule::Next => {
                Outgoing::To(vec![(Process((view.me.0 + 1) % view.group.n), self.value)])
            }
        }
    }

    fn receive(
        &mut self,
        round: u16,
        inbox: &Inbox<'_, Value>,
        view: &View<'_, RoundRuleTable>,
    ) -> Option<P::Output> {
        let RoundRule { update, decide, .. } = view.config.rules[usize::from(round) - 1];
        let received = || inbox.iter().map(|(_, value)| *value);
        let (heard, is_unanimous) = (inbox.len() as u16, received().min() == received().max());
        let votes = |value: Value| received().filter(|other| *other == value).count();
        let next = match update {
            UpdateRule::Keep => None,
            UpdateRule::Least => received().chain([self.value]).min(),
            UpdateRule::Greatest => received().max(),
            UpdateRule::Majority => received().max_by_key(|value| (votes(*value), *value)),
            UpdateRule::Unanimous if !is_unanimous => Some(Value::DEFAULT),
            UpdateRule::Unanimous | UpdateRule::First => received().next(),
            UpdateRule::Follow(p) => inbox.from(p).copied(),
        };
        self.changed = next.is_some_and(|next| next != self.value);
        self.value = next.unwrap_or(self.value);
        if matches!(decide, DecideRule::IfCounted(_)) {
            self.count += u32::from(heard);
        }
        let is_due = match decide {
            DecideRule::Never => false,
            DecideRule::IfUndecided | DecideRule::Again => true,
            DecideRule::IfUnanimous => is_unanimous,
            DecideRule::IfHeard(least) => heard >= least,
            DecideRule::IfNoNewFailure => heard == self.heard,
            DecideRule::IfCounted(least) => self.count >= least,
        };
        let decides = is_due && (!self.decided || decide == DecideRule::Again);
        (self.heard, self.decided) = (heard, self.decided || decides);
        P::output(LockServiceOutput::Announce(self.value)).filter(|_| decides)
    }

    fn lies<'a>(context: ByzantineView<'a, Self>, _: u16, _: Process) -> LieSpace<'a, Value> {
        LieSpace::one_of((0..context.config.lies).map(Value).collect())
    }
}

/// A test case: a random synchronous protocol with the inputs and fault model to check it under.
#[derive(Clone, Debug)]
pub struct SynchronousTestCase {
    /// The generated synchronous protocol, as one send, update and decide rule per round.
    pub table: RoundRuleTable,
    /// The group size, inputs, fault model and number of rounds under which the generated protocol
    /// is checked.
    pub question: RoundsCheckParameters<Value>,
}

impl SynchronousTestCase {
    /// Generates a random synchronous protocol and fault model. If `plain` is true, the history of
    /// a run records neither order nor times.
    pub(super) fn draw(random: &mut Random, plain: bool) -> Self {
        let n = random.pick(&[1, 2, 2, 3, 3, 3, 3, 3, 3, 4]);
        let f = if n > 2 && random.percent(25) { 2 } else { u16::from(n > 1) };
        let (group, last) = (Group { n, f }, random.pick(&[1, 2, 2, 2, 3, 3]));
        let values = if n < 4 && random.percent(15) { 3 } else { 2 };
        let anonymous = random.percent(50);
        let mut rules = vec![random_rule(random, group, anonymous)];
        while rules.len() < last.into() {
            rules.push(if random.percent(50) {
                rules[0]
            } else {
                random_rule(random, group, anonymous)
            });
        }
        if random.percent(75) {
            rules[usize::from(last) - 1].decide =
                random.pick(&[DecideRule::IfUndecided, DecideRule::Again]);
        }
        let details =
            [RecordedTimingDetail::Plain, RecordedTimingDetail::Times, RecordedTimingDetail::Order];
        let table = RoundRuleTable {
            rules,
            values,
            lies: if random.percent(80) { values } else { 1 },
            declares_symmetry: random.percent(75),
            deadline: random.pick(&[1, 2, 3]),
            detail: if plain { RecordedTimingDetail::Plain } else { random.pick(&details) },
        };
        let mut inputs = vec![(0..values).map(Value).map(Some).collect::<Vec<_>>(); n.into()];
        if random.percent(if n > 3 { 70 } else { 25 }) {
            inputs.iter_mut().for_each(|options| *options = vec![random.pick(options)]);
        }
        let faults = if random.percent(20) { Faults::Crash } else { random.pick(&Faults::ALL) };
        Self { table, question: RoundsCheckParameters { group, inputs, faults, last_round: last } }
    }

    /// Returns a test case with fewer states, by fixing one input vector or else allowing only one
    /// faulty process.
    pub fn shrink(&self, random: &mut Random) -> Self {
        let mut case = self.clone();
        let RoundsCheckParameters { inputs, group, .. } = &mut case.question;
        match inputs[0].len() {
            1 => group.f = 1,
            _ => inputs.iter_mut().for_each(|options| *options = vec![random.pick(options)]),
        }
        case
    }
}

fn random_rule(random: &mut Random, group: Group, anonymous: bool) -> RoundRule {
    let p = Process(random.below(group.size()) as u16);
    let mut sends = vec![SendRule::All, SendRule::All, SendRule::All, SendRule::Others];
    sends.extend([SendRule::IfChanged, SendRule::IfUndecided]);
    let mut updates =
        vec![UpdateRule::Least, UpdateRule::Least, UpdateRule::Least, UpdateRule::Greatest];
    updates.extend([UpdateRule::Majority, UpdateRule::Unanimous, UpdateRule::Keep]);
    if !anonymous {
        sends.extend([SendRule::From(p), SendRule::From(p), SendRule::To(p), SendRule::Next]);
        updates.extend([UpdateRule::Follow(p), UpdateRule::Follow(p), UpdateRule::First]);
    }
    let heard = DecideRule::IfHeard(group.n - random.below(2) as u16);
    let counted = DecideRule::IfCounted(2 * u32::from(group.n) - 1);
    let early =
        [DecideRule::IfUnanimous, DecideRule::IfNoNewFailure, DecideRule::Again, heard, counted];
    let decide = if random.percent(50) { DecideRule::Never } else { random.pick(&early) };
    RoundRule { send: random.pick(&sends), update: random.pick(&updates), decide }
}

impl Display for SynchronousTestCase {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        let RoundRuleTable { rules, values, lies, declares_symmetry, deadline, detail } =
            &self.table;
        writeln!(out, "{:?}", self.question)?;
        write!(out, "{values} values, {lies} lies, declares symmetry {declares_symmetry}, ")?;
        writeln!(out, "deadline {deadline}, timing {detail:?}")?;
        rules.iter().zip(1..).try_for_each(|(rule, k)| writeln!(out, "  round {k}: {rule:?}"))
    }
}
