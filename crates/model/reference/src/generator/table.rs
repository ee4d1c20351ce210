//! A protocol on a network as data: a list of guarded commands.

use std::fmt::{self, Display};

use quorate_kernel::{Process, Value};

use super::problem::Detail;

/// A protocol on a network. Each event is offered to all rules, in order.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Table {
    pub(crate) rules: Vec<Rule>,
    /// The number of values.
    pub(crate) values: u16,
    /// The kinds of message that a traitor can send, each with any value.
    pub(crate) lies: Vec<u8>,
    /// True if the protocol declares which messages it ignores for ever.
    pub(crate) declares_past: bool,
    pub(crate) detail: Detail,
}

impl Table {
    /// The number of values.
    pub fn values(&self) -> u16 {
        self.values
    }

    /// True if the protocol declares which messages it ignores for ever.
    pub fn declares_past(&self) -> bool {
        self.declares_past
    }
}

/// If its trigger comes and all its guards hold, a rule takes its actions in order.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(crate) struct Rule {
    pub(crate) trigger: Trigger,
    pub(crate) guards: Vec<Guard>,
    pub(crate) actions: Vec<Action>,
    /// True if the rule fires at most once between two boots.
    pub(crate) once: bool,
}

/// A kind of event. Messages and timers are told apart by a small number.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(crate) enum Trigger {
    Boot,
    Input,
    Message(u8),
    Timer(u8),
}

/// A condition on the state of the process and on the event.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(crate) enum Guard {
    Me(Process),
    NotMe(Process),
    Phase(u8),
    /// The process has a value.
    HasValue,
    NoValue,
    /// The value of the event is that of the process.
    Same,
    Differs,
    Smaller,
    ValueIs(Value),
    /// At least so many senders were noted.
    Heard(u8),
    /// The sender is another process.
    FromOther,
    CountAtLeast(u32),
    CountBelow(u32),
    CountIs(u32),
    /// The disk holds a value.
    Stored,
    /// The disk holds the mark.
    Marked,
    /// A local random choice among so many gives 0.
    Choice(u32),
    /// A toss of the common coin gives true.
    Coin(u64),
}

/// A change of the state, or an effect.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(crate) enum Action {
    Phase(u8),
    /// Takes the value of the event.
    Adopt,
    Set(Value),
    ChooseValue,
    /// Notes the sender.
    Hear,
    /// Counts one beyond the own count and that of the message, up to this limit.
    Count(u32),
    Store,
    Mark,
    Load,
    /// Sends the own value and count in a message of this kind.
    Send(Target, u8),
    SetTimer(u8),
    CancelTimer(u8),
    Say,
    Ask,
    Enter,
    Leave,
    /// Ignores messages of this kind from now on.
    Ignore(u8),
    /// Skips the remaining rules.
    Stop,
}

/// The receivers of a message.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(crate) enum Target {
    All,
    Others,
    Me,
    Sender,
    /// The successor on a ring.
    Next,
    /// Another process, chosen at random.
    Random,
    Process(Process),
}

impl Display for Table {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { rules, values, lies, declares_past, detail } = self;
        writeln!(
            out,
            "{values} values, lies {lies:?}, is_past {declares_past}, ledger {detail:?}"
        )?;
        rules.iter().try_for_each(|Rule { trigger, guards, actions, once }| {
            let once = if *once { " once" } else { "" };
            writeln!(out, "  on {trigger:?}{once} if {guards:?} do {actions:?}")
        })
    }
}
