//! A message-passing protocol represented as a list of guarded commands.

use std::fmt::{self, Display};

use quorate_kernel::{Process, Value};

use super::test_problems::RecordedTimingDetail;

/// A generated message-passing protocol, as a list of guarded commands. Each event is matched
/// against all rules, in order.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct RuleTable {
    pub(crate) rules: Vec<GuardedCommand>,
    /// The number of distinct values that the generated protocol's inputs and messages can carry.
    pub(crate) values: u16,
    /// The kinds of message that a traitor can send, each with any value.
    pub(crate) lies: Vec<u8>,
    /// True if the generated protocol tells the model checker which messages it ignores for ever,
    /// so that the search can drop them.
    pub(crate) declares_obsolete: bool,
    pub(crate) detail: RecordedTimingDetail,
}

impl RuleTable {
    /// Returns the number of distinct values that the generated protocol's inputs and messages can
    /// carry.
    pub fn values(&self) -> u16 {
        self.values
    }

    /// Returns true if the generated protocol sets timers of two different durations, so that the
    /// durations decide in which order they may fire.
    pub fn has_unequal_timers(&self) -> bool {
        let actions = self.rules.iter().flat_map(|rule| &rule.actions);
        let mut timers = actions.filter(|action| matches!(action, RuleAction::SetTimer(_)));
        timers.next().is_some_and(|first| timers.any(|other| other != first))
    }

    /// Returns true if the generated protocol tells the model checker which messages it ignores for
    /// ever.
    pub fn declares_obsolete(&self) -> bool {
        self.declares_obsolete
    }
}

/// A guarded command: when the trigger occurs and all guards hold, the actions run in order.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(crate) struct GuardedCommand {
    pub(crate) trigger: RuleTrigger,
    pub(crate) guards: Vec<RuleGuard>,
    pub(crate) actions: Vec<RuleAction>,
    /// True if the rule fires at most once between two boots.
    pub(crate) once: bool,
}

/// The event that triggers a guarded command. Messages and timers are distinguished by a small
/// number.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(crate) enum RuleTrigger {
    Boot,
    Input,
    Message(u8),
    Timer(u8),
}

/// A guard of a generated protocol's rule: a condition on the state of the process and on the
/// triggering event.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(crate) enum RuleGuard {
    Me(Process),
    NotMe(Process),
    Phase(u8),
    /// A guard that holds if the process's current value is not bottom.
    HasValue,
    NoValue,
    /// A guard that holds if the triggering event's value equals the process's value.
    Same,
    Differs,
    Smaller,
    ValueIs(Value),
    /// A guard that holds if the process has recorded messages from at least this many distinct
    /// senders.
    Heard(u8),
    /// A guard that holds if the triggering message comes from another process.
    FromOther,
    CountAtLeast(u32),
    CountBelow(u32),
    CountIs(u32),
    /// A guard that holds if the process has stored a value on its disk.
    Stored,
    /// A guard that holds if the `marked` flag is set on the process's disk.
    Marked,
    /// A guard that holds if a local random choice among this many options yields 0.
    Choice(u32),
    /// A guard that holds if the toss of the common coin with this number gives true.
    Coin(u64),
}

/// An action of a generated protocol's rule: a change of local state, a disk access, a send, a
/// timer operation or an output.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(crate) enum RuleAction {
    Phase(u8),
    /// An action that sets the process's value to that of the triggering message or input.
    Adopt,
    Set(Value),
    ChooseValue,
    /// An action that adds the message's sender to the set of processes heard from.
    RecordSender,
    /// An action that sets the process's counter to one more than the maximum of its own and the
    /// message's, capped at this limit.
    Count(u32),
    Store,
    Mark,
    Load,
    /// An action that sends the process's value and counter to these receivers, in a message of
    /// this kind.
    Send(SendTarget, u8),
    SetTimer(u8),
    CancelTimer(u8),
    Announce,
    RequestLock,
    Enter,
    Leave,
    /// An action that makes the process ignore messages of this kind until its next boot.
    Ignore(u8),
    /// An action that skips the remaining rules for the current event.
    Stop,
}

/// The receivers to which a generated protocol's rule sends a message.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(crate) enum SendTarget {
    All,
    Others,
    Me,
    Sender,
    /// The message goes to the acting process's successor on the ring of process ids.
    Next,
    /// The message goes to one other process, chosen at random.
    Random,
    Process(Process),
}

impl Display for RuleTable {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { rules, values, lies, declares_obsolete, detail } = self;
        writeln!(
            out,
            "{values} values, lies {lies:?}, obsolete {declares_obsolete}, timing {detail:?}"
        )?;
        rules.iter().try_for_each(|GuardedCommand { trigger, guards, actions, once }| {
            let once = if *once { " once" } else { "" };
            writeln!(out, "  on {trigger:?}{once} if {guards:?} do {actions:?}")
        })
    }
}
