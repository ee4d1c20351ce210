//! The protocol that runs a generated program.

use std::collections::{BTreeMap, BTreeSet, HashSet};
use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher};

use quorate::kernel::engine::epoch_of;
use quorate::prelude::*;

use super::grammar::{Condition, Expression, Program, Statement, Variable};

type FixedHasher = BuildHasherDefault<DefaultHasher>;
type Cx<'a> = Context<'a, Machine>;

/// A protocol that can run statements: the [`Machine`], or one part of a process.
pub(super) trait Host:
    Protocol<
        Problem = Consensus,
        Message = Letter,
        Config = Program,
        Timer = Alarm,
        Stable = Stored<Disk>,
    >
{
}

impl Host for Machine {}

/// The ballots of the message or the timer that is being handled.
type Arguments = [Ballot; 2];

#[derive(Clone, Default, Data)]
pub(super) struct Disk {
    pub(super) promised: Ballot,
    pub(super) vote: Ballot,
}

#[derive(Clone, Data)]
pub(super) enum Letter {
    Prepare(Ballot),
    Reply(Ballot, Ballot),
    Note,
    /// A ballot, and the larger one that its acceptor has promised.
    Reject(Ballot, Ballot),
    Vote(Ballot),
}

#[derive(Clone, Data)]
pub(super) enum Alarm {
    Retry,
    Tick,
    Lease(Ballot),
}

#[derive(Clone, Default, Data)]
pub(super) struct Machine {
    saved: Ballot,
    lease: Ballot,
    flag: bool,
    set: BTreeSet<Ballot>,
    map: BTreeMap<Ballot, bool>,
}

pub(super) fn other_process(cx: &Context<'_, impl Host>) -> Process {
    Process(1 - cx.me.0)
}

fn draw(above: Ballot, cx: &mut Context<'_, impl Host>) -> Ballot {
    match cx.config.has_epochs {
        true => cx.epoch_above(epoch_of(above)).into(),
        false => cx.ballot_above(above),
    }
}

impl Machine {
    fn value(
        &self,
        expression: &Expression,
        arguments: Arguments,
        cx: &mut Context<'_, impl Host>,
    ) -> Ballot {
        match expression {
            Expression::Smallest => Ballot::default(),
            Expression::Variable(Variable::Promised) => cx.stable().promised,
            Expression::Variable(Variable::Vote) => cx.stable().vote,
            Expression::Variable(Variable::Saved) => self.saved,
            Expression::Argument(at) => arguments[*at],
            Expression::Above(above) => draw(self.value(above, arguments, cx), cx),
            Expression::Larger(a, b) => {
                self.value(a, arguments, cx).max(self.value(b, arguments, cx))
            }
            Expression::LeastOfSet => self.set.first().copied().unwrap_or_default(),
            Expression::GreatestKeyOfMap => self.map.keys().max().copied().unwrap_or_default(),
            Expression::FirstByHash(a, b) => {
                let both = [self.value(a, arguments, cx), self.value(b, arguments, cx)];
                let set = HashSet::<Ballot, FixedHasher>::from_iter(both);
                set.into_iter().next().expect("the set has a member")
            }
        }
    }

    fn holds(
        &self,
        condition: &Condition,
        arguments: Arguments,
        cx: &mut Context<'_, impl Host>,
    ) -> bool {
        let mut value = |expression| self.value(expression, arguments, cx);
        match condition {
            Condition::Less(a, b) => value(a) < value(b),
            Condition::Equal(a, b) => value(a) == value(b),
            Condition::InSet(member) => self.set.contains(&value(member)),
            Condition::MapSaysTrue(key) => self.map.get(&value(key)) == Some(&true),
            Condition::HasEvenHash(ballot) => {
                FixedHasher::default().hash_one(value(ballot)).is_multiple_of(2)
            }
            Condition::HasShortText(ballot) => value(ballot).to_string().len() < 4,
            Condition::Leads(epoch, first) => {
                let epoch = epoch_of(value(epoch));
                cx.leader_of(epoch, Process(*first)) == cx.me
            }
            Condition::Flag => self.flag,
            Condition::IsFirstProcess => cx.me == Process(0),
            Condition::Choice => cx.any_of(2) == 0,
            Condition::Not(condition) => !self.holds(condition, arguments, cx),
        }
    }

    pub(super) fn assign(
        &mut self,
        variable: Variable,
        ballot: Ballot,
        cx: &mut Context<'_, impl Host>,
    ) {
        let mut disk = cx.stable().0.clone();
        match variable {
            Variable::Promised => disk.promised = ballot,
            Variable::Vote => disk.vote = ballot,
            Variable::Saved => self.saved = ballot,
        }
        if disk != cx.stable().0 {
            cx.persist(disk);
        }
    }

    pub(super) fn run(
        &mut self,
        block: &[Statement],
        arguments: Arguments,
        cx: &mut Context<'_, impl Host>,
    ) {
        for statement in block {
            self.execute(statement, arguments, cx);
        }
    }

    fn execute(
        &mut self,
        statement: &Statement,
        arguments: Arguments,
        cx: &mut Context<'_, impl Host>,
    ) {
        match statement {
            Statement::If(condition, then) => {
                if self.holds(condition, arguments, cx) {
                    self.execute(then, arguments, cx);
                }
            }
            Statement::Discard(expression) => _ = self.value(expression, arguments, cx),
            Statement::Assign(variable, expression) => {
                let ballot = self.value(expression, arguments, cx);
                self.assign(*variable, ballot, cx);
            }
            Statement::SetFlag(flag) => self.flag = *flag,
            Statement::AddToSet(member) => {
                let member = self.value(member, arguments, cx);
                if self.set.len() == 2 && !self.set.contains(&member) {
                    self.set.clear();
                }
                self.set.insert(member);
            }
            Statement::PutInMap(key) => {
                self.map = [(self.value(key, arguments, cx), self.flag)].into();
            }
            Statement::Forget => (self.set, self.map) = Default::default(),
            Statement::SendReply(first, second) => {
                let [first, second] =
                    [first, second].map(|operand| self.value(operand, arguments, cx));
                cx.send(other_process(cx), Letter::Reply(first, second));
            }
            Statement::SendNote => cx.send(other_process(cx), Letter::Note),
            Statement::SetTick => cx.set_timer(Alarm::Tick, 100_000),
            Statement::CancelRetry => cx.cancel_timer(Alarm::Retry),
            Statement::SetLease(name) => {
                let name = self.value(name, arguments, cx);
                cx.cancel_timer(Alarm::Lease(std::mem::replace(&mut self.lease, name)));
                cx.set_timer(Alarm::Lease(name), 100_000);
            }
            Statement::Decide(value) => cx.output(Value(*value)),
        }
    }
}

impl Protocol for Machine {
    type Problem = Consensus;
    type Message = Letter;
    type Config = Program;
    type Timer = Alarm;
    type Stable = Stored<Disk>;

    fn describe() -> Description {
        Description {
            links: Links::Lossy,
            restarts: true,
            promises: &["uniform-agreement"],
            ..Description::new("generated")
        }
    }

    fn configure(setup: &Setup) -> Result<Program, String> {
        let mut program = Program::generate(setup.number("program", 0, 0, u64::MAX)?);
        if setup.number("parts", 0, 0, 1)? == 0 {
            (program.skips_ahead, program.stops) = (false, false);
        }
        Ok(program)
    }

    fn domain(_: &Program) -> Domain {
        Domain::BINARY
    }

    fn start(cx: &mut Cx<'_>) -> Self {
        let (mut machine, program) = (Self::default(), cx.config);
        cx.set_timer(Alarm::Retry, 100_000);
        cx.set_timer(Alarm::Tick, 100_000);
        machine.run(&program.on_start, Arguments::default(), cx);
        machine
    }

    fn on_input(&mut self, _: Value, cx: &mut Cx<'_>) {
        let program = cx.config;
        self.run(&program.on_input, Arguments::default(), cx);
    }

    fn on_timer(&mut self, alarm: Alarm, cx: &mut Cx<'_>) {
        let program = cx.config;
        match alarm {
            Alarm::Retry if program.stops && self.flag => {}
            Alarm::Retry => {
                let hint = if program.skips_ahead { self.saved } else { Ballot::default() };
                let ballot = draw(cx.stable().promised.max(hint), cx);
                self.assign(Variable::Promised, ballot, cx);
                cx.send(other_process(cx), Letter::Prepare(ballot));
                cx.set_timer(Alarm::Retry, 100_000);
                self.run(&program.on_retry, [ballot; 2], cx);
            }
            Alarm::Tick => {
                if program.repeats_tick {
                    cx.set_timer(Alarm::Tick, 100_000);
                }
                self.run(&program.on_tick, Arguments::default(), cx);
            }
            Alarm::Lease(name) => self.run(&program.on_lease, [name; 2], cx),
        }
    }

    fn on_message(&mut self, _: Process, letter: Letter, cx: &mut Cx<'_>) {
        let program = cx.config;
        let (block, arguments) = match letter {
            Letter::Prepare(ballot) => (&program.on_prepare, [ballot; 2]),
            Letter::Reply(first, second) => (&program.on_reply, [first, second]),
            Letter::Note => return self.run(&program.on_note, Arguments::default(), cx),
            Letter::Reject(own, promised) => {
                return self.run(&program.on_reject, [own, promised], cx);
            }
            Letter::Vote(_) => unreachable!("a vote goes to the learner"),
        };

        let ballot = arguments[0].max(arguments[1]);
        if ballot < cx.stable().promised {
            return self.run(&program.on_old_message, arguments, cx);
        }
        self.assign(Variable::Promised, ballot, cx);
        self.run(block, arguments, cx);
    }
}
