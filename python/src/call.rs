//! A call of a Python handler, and its outcome. States and messages are *trees*, which are frozen
//! Python values.

use quorate::kernel::{EntryUse, Process};

use crate::instants::{Answer, comparison_of, suspends};
use crate::tree::Tree;

/// A handler of a Python class.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(crate) enum Handler {
    Start,
    Send(u16),
    Receive(u16),
    Input,
    Message,
    Timer,
    /// The action that the argument names.
    Action,
    /// A method of the sequential class. The effects are the object afterwards, and the result.
    Operation,
    /// Compares two results of operations. The effects are whether Python calls them equal.
    Compare,
    /// Lists the lies of a round; on a network the round is 0.
    Lies(u16),
}

impl Handler {
    /// Returns true if it is a step of a process, and false if it only answers a question.
    pub(crate) fn is_of_process(self) -> bool {
        !matches!(self, Self::Operation | Self::Compare | Self::Lies(_))
    }
}

/// The arguments of one call of a handler.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(crate) struct Call {
    pub(crate) handler: Handler,
    pub(crate) me: Process,
    /// The volatile and the durable attributes, as dictionaries. `Tree::None` is an empty one.
    pub(crate) state: [Tree; 2],
    pub(crate) arguments: Vec<Tree>,
    /// The message of each sender, in `receive`.
    pub(crate) inbox: Vec<Option<Tree>>,
    /// The results that the first draws of this call must have, in their order.
    pub(crate) choices: Vec<u64>,
    /// The comparisons of instants that are decided. The handler may make them in any order.
    pub(crate) answers: Vec<Answer>,
}

impl Call {
    /// Returns a call with these volatile attributes, and without disk, inbox or choices.
    pub(crate) fn new(handler: Handler, me: Process, state: &Tree, arguments: Vec<Tree>) -> Self {
        let state = [state.clone(), Tree::None];
        let (inbox, choices, answers) = Default::default();
        Self { handler, me, state, arguments, inbox, choices, answers }
    }

    /// Returns the first of the `draws` of its step whose result this call does not prescribe.
    pub(crate) fn open_draw<'d>(&self, draws: &'d [Draw]) -> Option<&'d Draw> {
        // In another order of a set, a comparison may come before draws that are prescribed.
        let comparison = || draws.last().filter(|last| comparison_of(last).is_some());
        draws.get(self.choices.len()).or_else(comparison)
    }

    /// Returns the key under which a step with these `reads` would serve this call: the call
    /// without all that the handler has not looked at.
    pub(crate) fn projected(&self, reads: Reads) -> (Reads, Self) {
        let inbox = if reads.has(Reads::INBOX) {
            self.inbox.clone()
        } else if reads.has(Reads::VALUES) {
            self.inbox.iter().filter(|message| message.is_some()).cloned().collect()
        } else {
            let by_sender = self.inbox.iter().zip(0..);
            let read = by_sender.filter(|(_, sender)| reads.has_sender(Process(*sender)));
            read.map(|(message, _)| message.clone()).collect()
        };

        let call = Self {
            handler: self.handler,
            me: if reads.has(Reads::ME) { self.me } else { Process(0) },
            state: self.state.clone(),
            arguments: self.arguments.clone(),
            inbox,
            choices: self.choices.clone(),
            answers: self.answers.clone(),
        };
        (reads, call)
    }
}

/// What a handler has read besides its state and its arguments, as a bit set. `_api/step.py` sets
/// the same bits.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(crate) struct Reads(pub(crate) u64);

impl Reads {
    pub(crate) const ME: u64 = 1;
    /// The messages of the inbox in order, without their senders.
    pub(crate) const VALUES: u64 = 2;
    /// The whole inbox.
    pub(crate) const INBOX: u64 = 4;
    /// The bit of the message of p0. Those of the other senders follow.
    const FIRST_SENDER: u32 = 3;

    /// Reduces the bits to one of the three forms that [`Call::projected`] knows: the whole inbox,
    /// its values, or some senders. The values together with a sender count as the whole inbox.
    pub(crate) fn normalised(bits: u64) -> Self {
        let has_values = bits & Self::VALUES != 0;
        let has_senders = bits >> Self::FIRST_SENDER != 0;
        if bits & Self::INBOX != 0 || (has_values && has_senders) {
            return Self((bits & Self::ME) | Self::INBOX);
        }
        Self(bits)
    }

    pub(crate) fn has(self, bit: u64) -> bool {
        self.0 & bit != 0
    }

    /// Returns true if the message of this sender was looked up. For a sender beyond the last bit,
    /// `_api/step.py` sets [`Self::INBOX`] instead.
    pub(crate) fn has_sender(self, sender: Process) -> bool {
        self.has(1u64.checked_shl(Self::FIRST_SENDER + u32::from(sender.0)).unwrap_or(0))
    }
}

/// A call of the context whose result a handler has used: the name of the method, its operand, and
/// the result. The operand is the number of options, the toss of a coin, or the key of a ballot.
/// `instants.rs` explains the draws of a clock.
pub(crate) type Draw = (String, u64, u64);

/// Returns true if a draw has asked for a ballot or an epoch.
pub(crate) fn is_new_ballot((method, ..): &Draw) -> bool {
    matches!(method.as_str(), "ballot_above" | "epoch_above")
}

/// The result of a call, as the handler in Python has left it.
#[derive(Clone)]
pub(crate) struct Outcome {
    /// The volatile and the durable attributes together.
    pub(crate) attributes: Tree,
    /// A tuple of effects, each a tuple that begins with its name. For lies it is a set.
    pub(crate) effects: Tree,
    pub(crate) draws: Vec<Draw>,
    /// The exception that the handler raised, with its place.
    pub(crate) exception: Option<String>,
    pub(crate) reads: Reads,
    /// The points of the code that the handler has run, as a bit set.
    pub(crate) points: Vec<u64>,
    /// The variables that the handler has read, and those that it has assigned.
    pub(crate) footprint: (u64, u64),
    pub(crate) tables: TableUse,
}

impl Outcome {
    /// Returns true if the handler has not ended, because it needs the result of its last draw.
    pub(crate) fn is_suspended(&self, call: &Call) -> bool {
        call.open_draw(&self.draws).is_some()
            && self.draws.last().is_some_and(|(method, ..)| suspends(method))
    }
}

/// What a handler has done with its *tables*: the dicts and sets that its class uses only by key
/// (`_analysis/tables.py`).
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub(crate) struct TableUse {
    /// A tuple with a pair for each use of a key, in their order: whether it was a read, and the
    /// key.
    pub(crate) keys: Tree,
    /// Whether the handler has got hold of a whole table.
    pub(crate) reads_whole_table: bool,
}

impl TableUse {
    /// Returns this use as the engines take it. `replaced` are the tables that were assigned.
    pub(crate) fn to_kernel(&self, replaced: u64) -> EntryUse {
        let reads_whole_table = self.reads_whole_table;
        let mut entries = EntryUse { reads_whole_table, replaced, ..EntryUse::default() };
        for [is_read, key] in self.keys.children().iter().flat_map(Tree::entries) {
            let is_read = *is_read == Tree::Bool(true);
            entries = entries.union(EntryUse::of_entry(key.summary().ballot, is_read));
        }
        entries
    }
}
