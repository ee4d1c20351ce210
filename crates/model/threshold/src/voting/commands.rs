//! The commands that clients submit to a log. A proof knows nothing of them, so each question about
//! one gets both answers.

use alloc::vec::Vec;

use quorate_kernel::Value;

use super::dialogue;
use super::index::Index;
use super::log::{Log, Payload};
use super::names::Name;
use super::opaque::{Content, Opaque};
use super::replica::Replica;
use super::submission::Submission;
use super::symbols::Meaning;

/// A command of some client.
pub type Command = Opaque<Submission>;

/// Any number of commands.
pub type Commands = Opaque<Vec<Submission>>;

/// The values that were submitted to one process. The k-th is its command number k.
pub type Outbox = Opaque<Vec<Value>>;

impl Content for Submission {
    const NOUN: &'static str = "a command";

    fn meaning(&self) -> Option<Meaning> {
        Some(Meaning::Unknown)
    }
}

impl Content for Vec<Submission> {
    const NOUN: &'static str = "a list of commands";

    fn meaning(&self) -> Option<Meaning> {
        Some(Meaning::Unknown)
    }
}

impl Content for Vec<Value> {
    const NOUN: &'static str = "an outbox";

    fn meaning(&self) -> Option<Meaning> {
        Some(Meaning::Unknown)
    }
}

impl Command {
    pub(super) fn payload(self) -> Payload {
        let Submission { client, number, value } = self.real;
        Payload::Command(client, number, value)
    }
}

impl Commands {
    /// Returns the first command, if there is one.
    pub fn first(&self) -> Option<Command> {
        if dialogue::is_in_proof() {
            return dialogue::either().then(|| Command::of(Meaning::Unknown));
        }
        self.real.first().copied().map(Command::from)
    }
}

impl Outbox {
    /// Adds the next command.
    pub fn push(&mut self, value: Value) {
        if !dialogue::is_in_proof() {
            self.real.push(value);
        }
    }

    /// Returns the latest command of the process `me`, if it has one.
    pub fn last(&self, me: Name) -> Option<Command> {
        if dialogue::is_in_proof() {
            return dialogue::either().then(|| Command::of(Meaning::Unknown));
        }
        self.submissions(me).last().map(Command::from)
    }

    /// Returns the commands of the process `me` that a log lacks up to an index.
    pub fn missing_from(&self, log: &impl Replica, through: Index, me: Name) -> Commands {
        if dialogue::is_in_proof() {
            return Commands::of(Meaning::Unknown);
        }
        let is_missing = |command: &Submission| !log.has(*command, through.real);
        Vec::from_iter(self.submissions(me).filter(is_missing)).into()
    }

    pub(super) fn submissions(&self, me: Name) -> impl Iterator<Item = Submission> {
        let numbered = (1..=u16::MAX).zip(&self.real);
        numbered.map(move |(number, &value)| Submission { client: me.real, number, value })
    }
}

impl Log {
    /// Returns true if a command is the first of its client that the log lacks.
    pub fn is_next(&self, command: Command) -> bool {
        if dialogue::is_in_proof() {
            return dialogue::either();
        }

        let number = command.real.number;
        let has = |number| self.has(Submission { number, ..command.real }, u64::MAX);
        !has(number) && (number <= 1 || has(number - 1))
    }
}
