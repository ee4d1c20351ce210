//! The states of parts and the rules between them: all that the proof knows of the handlers.

use std::cmp::Ordering;
use std::hash::Hash;
use std::ops::Index;

use quorate_threshold::Threshold;
use quorate_threshold::voting::machine::{Audience, Party, Variable};
use rustc_hash::FxHashMap;

use super::Few;
use super::classes::Class;
use super::log_classes::Chain;

/// The index of the part that has the timers, the voters, the role and the two flags.
pub(super) const MAIN: usize = 0;

/// The index of the part without variables, which is the home of messages that change nothing.
pub(super) const NOWHERE: usize = 1;

/// The indices in the lists of [`Rules`].
pub(super) type ThresholdId = usize;
pub(super) type StateId = usize;
pub(super) type ContentId = usize;
pub(super) type MessageId = usize;
pub(super) type RuleId = usize;

/// Some entries of a family of dicts. Bit k stands for the k-th. A plain set has only bit 0.
pub(super) type Entries = u128;

/// The ways in which a size may compare with a threshold, as bits.
pub(super) mod orders {
    pub(in crate::marked) const LESS: u8 = 1;
    pub(in crate::marked) const EQUAL: u8 = 2;
    pub(in crate::marked) const GREATER: u8 = 4;
    pub(in crate::marked) const ANY: u8 = 7;
}

/// What is known of the size of a set of voters.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(super) enum Size {
    Empty,
    One,
    /// The set is not empty, and has one of these [`orders`] relative to the threshold.
    Compared(ThresholdId, u8),
    /// Nothing is known, but that a set is not empty. A table of indices may be.
    Unknown,
}

/// The content of one variable in a state.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(super) struct Content {
    pub(super) class: Class,
    /// One for each of its sets of voters.
    pub(super) sizes: Few<Size>,
}

/// The flags of a state. Only the main part has an input and decisions.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Default)]
pub(super) struct Flags {
    pub(super) is_up: bool,
    pub(super) has_input: bool,
    /// Whether the process has decided since its boot.
    pub(super) has_decided: bool,
}

/// A state of one part of a process. Its sets of voters are numbered in the order of its variables.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(super) struct State {
    pub(super) part: usize,
    pub(super) flags: Flags,
    /// One for each variable of the part.
    pub(super) contents: Vec<ContentId>,
}

impl State {
    /// Returns true if termination requires a decision of a process in this state.
    pub(super) fn waits(&self) -> bool {
        self.flags.is_up && self.flags.has_input && !self.flags.has_decided
    }
}

/// What causes a step.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub(super) enum Stimulus {
    Boot,
    Crash,
    Input(u8),
    /// The timer with this index among the variables fires.
    Timer(usize),
    Message(MessageId),
    /// Any message of the union with this index arrives (`merging.rs`).
    AnyOf(usize),
}

/// What a step does with sets of voters, each of which is in a register. The first registers have
/// the sets of the state before the step.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(super) enum Counting {
    /// Takes the next register for an empty set.
    New,
    /// Takes the next register for a set of which nothing is known.
    Forgotten,
    /// Finds that a process is in the set, or that it is not.
    Finds(u8, Party, bool),
    /// Adds a process with the entry of this index. In a dict, it may be a member already.
    Adds(u8, Party, u8),
    /// Finds that the set has reached a threshold, or that it has not.
    Tests(u8, ThresholdId, bool),
    /// Takes the highest entry of a dict.
    Selects(Selection),
    /// Finds that so many processes have reached the length of L in a table, or have the slot k.
    Replicated(u8, ThresholdId),
}

/// What a step does with logs.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub(super) struct LogEffects {
    /// The chains with at least k entries that it takes for committed.
    pub(super) committed: Few<Chain>,
    /// Those of them whose copies it has counted.
    pub(super) decisive: Few<Chain>,
    /// The result of each of its appends.
    pub(super) appended: Few<Chain>,
    /// Those of them that may have the term and the index of the last entry of L.
    pub(super) marked_appends: Few<Chain>,
    /// Whether it reports k entries as committed in a term below c.
    pub(super) commits_early: bool,
    /// Whether it stores a log without the first k entries of L, or leads with one.
    pub(super) has_incomplete_log: bool,
}

/// The highest entry of a dict, as a step has found it.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(super) struct Selection {
    pub(super) register: u8,
    pub(super) family: u32,
    pub(super) order: u32,
    /// The index of the entry in its family.
    pub(super) entry: u8,
    /// A threshold that the dict is known to have reached.
    pub(super) reached: Option<ThresholdId>,
}

/// How a step ends.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(super) enum Ending {
    Complete,
    /// The process crashes, after the records that the rule writes.
    Crash,
    /// The handler panics or raises an exception, with this text. No step follows.
    Failure(String),
}

/// One result of one stimulus, in all states that agree in what the step has asked for.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(super) struct Rule {
    pub(super) stimulus: Stimulus,
    pub(super) ending: Ending,
    /// The new content of some variables of the part, each by its index in that part.
    pub(super) writes: Few<(usize, ContentId)>,

    /// Each variable of another part that the step reads, with its content.
    pub(super) foreign: Vec<(usize, ContentId)>,
    /// Whether this process is the owner, and whether the sender is, if the step has asked.
    pub(super) is_owner: Option<bool>,
    pub(super) is_sender_owner: Option<bool>,
    /// How the new ballot compares with c, if the step draws one.
    pub(super) drawn: Option<Ordering>,
    /// How the highest ballot that the step has seen compares with c.
    pub(super) highest: Ordering,

    pub(super) counting: Few<Counting>,
    /// The register of each set of voters after the step.
    pub(super) kept: Few<u8>,
    /// Whether each set of voters stays as it was, where it was.
    pub(super) keeps_voters: bool,

    pub(super) sends: Vec<(Audience, MessageId)>,
    /// The value of each vote that is reported to the monitors, and the class of its ballot.
    pub(super) votes: Vec<(u8, Ordering)>,
    /// Each leadership with the class of its term, which is `None` for the default ballot.
    pub(super) leads: Vec<(u8, Option<Ordering>)>,
    pub(super) decisions: Few<u8>,
    pub(super) log_effects: LogEffects,
}

impl Rule {
    /// Returns the message that the step handles.
    pub(super) fn message(&self) -> Option<MessageId> {
        match self.stimulus {
            Stimulus::Message(message) => Some(message),
            _ => None,
        }
    }

    /// Returns true if the step compares some voters with the threshold.
    pub(super) fn tests(&self, threshold: ThresholdId) -> bool {
        let is_test = |counting: &Counting| match *counting {
            Counting::Tests(_, tested, _) | Counting::Replicated(_, tested) => tested == threshold,
            _ => false,
        };
        self.counting.iter().any(is_test)
    }

    /// Returns each test that succeeds, as its index in `counting`, its register and its threshold.
    pub(super) fn quorums(&self) -> impl Iterator<Item = (usize, u8, ThresholdId)> {
        self.counting.iter().enumerate().filter_map(|(index, counting)| match *counting {
            Counting::Tests(register, threshold, true) => Some((index, register, threshold)),
            _ => None,
        })
    }

    /// Returns true if the step does nothing but, perhaps, change its state.
    pub(super) fn is_silent(&self) -> bool {
        self.ending == Ending::Complete
            && self.keeps_voters
            && self.drawn.is_none()
            && self.sends.is_empty()
            && self.votes.is_empty()
            && self.leads.is_empty()
            && self.decisions.is_empty()
            && self.log_effects.committed.is_empty()
            && self.log_effects.appended.is_empty()
    }
}

/// A rule that applies to some state, with the state after it.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub(super) struct Edge {
    pub(super) rule: RuleId,
    pub(super) target: StateId,
}

/// Distinct items, numbered in the order in which they were added.
#[derive(Clone, Debug)]
pub(super) struct Numbered<T> {
    pub(super) all: Vec<T>,
    numbers: FxHashMap<T, usize>,
}

impl<T> Default for Numbered<T> {
    fn default() -> Self {
        Self { all: Vec::new(), numbers: FxHashMap::default() }
    }
}

impl<T: Clone + Eq + Hash> Numbered<T> {
    /// Returns the number of an item, which is added if it is new.
    pub(super) fn number(&mut self, item: T) -> usize {
        if let Some(number) = self.known_number(&item) {
            return number;
        }
        self.numbers.insert(item.clone(), self.all.len());
        self.all.push(item);
        self.all.len() - 1
    }

    pub(super) fn known_number(&self, item: &T) -> Option<usize> {
        self.numbers.get(item).copied()
    }

    pub(super) fn len(&self) -> usize {
        self.all.len()
    }
}

impl<T> Index<usize> for Numbered<T> {
    type Output = T;

    fn index(&self, number: usize) -> &T {
        &self.all[number]
    }
}

/// The complete lists, with their rules.
#[derive(Debug, Default)]
pub(super) struct Rules {
    pub(super) variables: Vec<Variable>,
    /// The indices of the variables of each part.
    pub(super) parts: Vec<Vec<usize>>,
    pub(super) contents: Vec<Content>,
    /// The first states are those of the parts before the first boot, in the order of the parts.
    pub(super) states: Vec<State>,
    /// Each message that is sent, and the home of each.
    pub(super) messages: Vec<Class>,
    pub(super) homes: Vec<usize>,
    /// The sets of messages that merged edges have.
    pub(super) unions: Vec<Vec<MessageId>>,
    /// The first is the majority, which defines when a value is chosen.
    pub(super) thresholds: Vec<Threshold>,

    pub(super) rules: Vec<Rule>,
    /// The edges from each state, sorted by their stimuli unless they are merged.
    pub(super) edges: Vec<Vec<Edge>>,
    /// For a family of dicts and an order: the entries that may be at most each entry.
    pub(super) at_most: FxHashMap<(u32, u32), Vec<Entries>>,

    /// Whether some step draws a ballot that other processes can get too.
    pub(super) has_epochs: bool,
    /// Whether each epoch has a leader by a fixed order. The owner is then the leader of c.
    pub(super) has_leaders: bool,
    pub(super) has_log: bool,
    pub(super) has_marked_slot: bool,
    pub(super) value_count: u8,
}

impl Rules {
    /// The index of the majority among the thresholds.
    pub(super) const MAJORITY: ThresholdId = 0;

    /// Returns each rule of a state, with the state after it.
    pub(super) fn from(&self, state: StateId) -> impl Iterator<Item = (&Rule, StateId)> {
        self.edges[state].iter().map(|edge| (&self.rules[edge.rule], edge.target))
    }

    /// Does the same for one stimulus.
    pub(super) fn on(
        &self,
        state: StateId,
        stimulus: Stimulus,
    ) -> impl Iterator<Item = (&Rule, StateId)> {
        let edges = &self.edges[state];
        let first = edges.partition_point(|edge| self.rules[edge.rule].stimulus < stimulus);
        let later = edges[first..].iter().map(|edge| (&self.rules[edge.rule], edge.target));
        later.take_while(move |(rule, _)| rule.stimulus == stimulus)
    }

    /// Returns the size of each set of voters of a state.
    pub(super) fn sizes(&self, state: StateId) -> impl Iterator<Item = Size> {
        let contents = self.states[state].contents.iter();
        contents.flat_map(|content| self.contents[*content].sizes.iter().copied())
    }

    /// Returns true if all ballots of a state are below c.
    pub(super) fn is_early(&self, state: StateId) -> bool {
        let mut contents = self.states[state].contents.iter();
        contents.all(|content| self.contents[*content].class.places.highest().is_lt())
    }
}
