//! A process whose [`Machine`] is only its proposer, beside an acceptor and a learner.

use quorate::prelude::*;

use super::grammar::{Program, Variable};
use super::machine::{Alarm, Disk, Host, Letter, Machine, other_process};

pub(super) type Parts = Composition<Composition<Machine, Acceptor>, Learner>;

#[derive(Clone, Default, Data)]
pub(super) struct Acceptor {
    accepting: Machine,
}

#[derive(Clone, Default, Data)]
pub(super) struct Learner {
    learning: Machine,
}

impl Host for Acceptor {}
impl Host for Learner {}

impl Part<Machine> for Acceptor {
    fn receives(letter: &Letter) -> bool {
        matches!(letter, Letter::Prepare(_))
    }
}

impl Part<Composition<Machine, Acceptor>> for Learner {
    fn receives(letter: &Letter) -> bool {
        matches!(letter, Letter::Vote(_))
    }
}

impl Protocol for Acceptor {
    type Problem = Consensus;
    type Message = Letter;
    type Config = Program;
    type Timer = Alarm;
    type Stable = Stored<Disk>;

    fn start(_: &mut Context<'_, Self>) -> Self {
        Self::default()
    }

    fn on_input(&mut self, _: Value, _: &mut Context<'_, Self>) {}

    fn on_message(&mut self, from: Process, letter: Letter, cx: &mut Context<'_, Self>) {
        let Letter::Prepare(ballot) = letter else { return };
        let program = cx.config;
        let Disk { promised, vote } = cx.stable().0;
        if ballot < promised {
            if program.rejects {
                cx.send(from, Letter::Reject(ballot, promised));
            }
            return;
        }

        self.accepting.assign(Variable::Promised, ballot, cx);
        cx.send(from, Letter::Reply(ballot, vote));
        self.accepting.run(&program.on_prepare, [ballot; 2], cx);
        if program.votes {
            cx.send(other_process(cx), Letter::Vote(ballot));
        }
    }
}

impl Protocol for Learner {
    type Problem = Consensus;
    type Message = Letter;
    type Config = Program;
    type Timer = Alarm;
    type Stable = Stored<Disk>;

    fn start(_: &mut Context<'_, Self>) -> Self {
        Self::default()
    }

    fn on_input(&mut self, _: Value, _: &mut Context<'_, Self>) {}

    fn on_message(&mut self, _: Process, letter: Letter, cx: &mut Context<'_, Self>) {
        let Letter::Vote(ballot) = letter else { return };
        let program = cx.config;
        self.learning.run(&program.on_vote, [ballot; 2], cx);
    }
}
