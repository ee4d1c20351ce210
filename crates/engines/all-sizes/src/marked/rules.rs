//! The states of parts and the rules between them: all that the proof knows of the handlers.
//!
//! The ballots of a state or a rule are known only by their *ranks*, which count from 0 in
//! ascending order. A *position* says where one further ballot, c, lies among them: 0 is below all,
//! 1 is equal to the lowest, 2 is just above the lowest, and so on.

use std::hash::Hash;
use std::ops::{Index, RangeInclusive};

use quorate_threshold::Threshold;
use quorate_threshold::voting::machine::{Audience, Pattern, Variable};
use rustc_hash::FxHashMap;

/// The index of the part that has the timers and the two flags.
pub(super) const MAIN: usize = 0;

/// The index of the part without variables, which is the home of messages that change nothing.
pub(super) const NOWHERE: usize = 1;

/// Some ballots of a state or a rule. Bit k stands for the ballot with rank k.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default)]
pub(super) struct Ranks(pub(super) u32);

impl Ranks {
    /// Returns the ranks that some ballots have among all, which are sorted.
    pub(super) fn of(some: &[u64], all: &[u64]) -> Self {
        let mut bits = 0;
        for ballot in some {
            bits |= 1 << all.binary_search(ballot).expect("a step has only ballots that it got");
        }
        Self(bits)
    }

    pub(super) fn count(self) -> u8 {
        self.0.count_ones() as u8
    }

    /// Returns those of all ballots that have these ranks.
    pub(super) fn select(self, all: &[u64]) -> Vec<u64> {
        (0..all.len()).filter(|rank| self.0 >> rank & 1 == 1).map(|rank| all[rank]).collect()
    }

    /// Returns the position of c among these ballots, given its position among all.
    pub(super) fn position(self, among_all: u8) -> u8 {
        let rank = among_all / 2;
        let below = (self.0 & ((1 << rank) - 1)).count_ones() as u8;
        let is_equal = among_all % 2 == 1 && self.0 >> rank & 1 == 1;
        2 * below + u8::from(is_equal)
    }

    /// Returns true if c is one of these ballots.
    pub(super) fn has_c(self, among_all: u8) -> bool {
        self.position(among_all) % 2 == 1
    }

    /// Compares the highest of these ballots with c. Without any, the result is `Less`.
    pub(super) fn compare_highest(self, among_all: u8) -> std::cmp::Ordering {
        (2 * self.count()).cmp(&(self.position(among_all) + 1))
    }
}

/// The index of a threshold in [`Rules::thresholds`].
pub(super) type ThresholdId = usize;

/// The index of a state in [`Rules::states`].
pub(super) type StateId = usize;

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
    /// The set is not empty.
    Unknown,
}

/// The content of one variable in a state.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(super) struct Content {
    pub(super) pattern: Pattern,
    pub(super) ballots: Ranks,
    /// The indices of its sets of voters in [`State::sizes`].
    pub(super) voters: Vec<u8>,
}

/// A state of one part of a process.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(super) struct State {
    pub(super) part: usize,
    pub(super) is_up: bool,
    /// Only the main part has this flag and the next.
    pub(super) has_input: bool,
    /// Whether the process has decided since its boot.
    pub(super) has_decided: bool,
    /// One for each variable of the part.
    pub(super) contents: Vec<Content>,
    pub(super) ballot_count: u8,
    pub(super) sizes: Vec<Size>,
}

impl State {
    /// Returns true if termination requires a decision of a process in this state.
    pub(super) fn waits(&self) -> bool {
        self.is_up && self.has_input && !self.has_decided
    }
}

/// What causes a step.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(super) enum Stimulus {
    Boot,
    Crash,
    Input(u8),
    /// The timer with this index among the variables fires.
    Timer(usize),
    Message(Pattern),
}

/// What a step does with sets of voters, each of which is in a register. The first registers have
/// the sets of the state before the step.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(super) enum Counting {
    /// Takes the next register for an empty set.
    New,
    /// Finds that the sender is in the set, or that it is not.
    Finds(u8, bool),
    /// Adds the sender, which was not in the set.
    Adds(u8),
    /// Finds that the set has reached a threshold, or that it has not.
    Tests(u8, ThresholdId, bool),
}

/// What a step makes known: a message, or a vote for a value that it reports to the monitors.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub(super) enum Signal {
    Message(Pattern),
    Vote(u8),
}

/// One result of one stimulus in one state, for one order of all ballots.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(super) struct Rule {
    pub(super) stimulus: Stimulus,
    pub(super) source: StateId,
    /// The state after the step. A step that fails leaves it as it was.
    pub(super) target: StateId,
    /// The text of a panic or an exception.
    pub(super) failure: Option<String>,

    pub(super) ballot_count: u8,
    pub(super) of_source: Ranks,
    pub(super) of_target: Ranks,
    pub(super) of_message: Ranks,
    /// The new ballot, if the step draws one.
    pub(super) drawn: Ranks,

    /// Each variable of another part that the step reads, with its content.
    pub(super) foreign: Vec<(usize, Pattern, Ranks)>,
    pub(super) counting: Vec<Counting>,
    /// The register of each set of voters in the target.
    pub(super) kept: Vec<u8>,
    pub(super) sends: Vec<(Audience, Pattern, Ranks)>,
    pub(super) votes: Vec<(u8, Ranks)>,
    pub(super) decisions: Vec<u8>,
}

impl Rule {
    /// Returns every position that c can have among the ballots of the rule.
    pub(super) fn positions(&self) -> RangeInclusive<u8> {
        0..=2 * self.ballot_count
    }

    /// Returns the pattern of the message that the step handles.
    pub(super) fn message(&self) -> Option<Pattern> {
        match self.stimulus {
            Stimulus::Message(pattern) => Some(pattern),
            _ => None,
        }
    }

    pub(super) fn draws(&self) -> bool {
        self.drawn.count() > 0
    }

    /// Returns true if the step compares some voters with the threshold.
    pub(super) fn tests(&self, threshold: ThresholdId) -> bool {
        self.counting.iter().any(|it| matches!(*it, Counting::Tests(_, id, _) if id == threshold))
    }

    pub(super) fn signals(&self) -> impl Iterator<Item = (Signal, Ranks)> {
        let sent = self.sends.iter().map(|&(_, pattern, ranks)| (Signal::Message(pattern), ranks));
        sent.chain(self.votes.iter().map(|&(value, ranks)| (Signal::Vote(value), ranks)))
    }

    /// Returns true if the step only drops its stimulus.
    pub(super) fn is_void(&self) -> bool {
        self.source == self.target
            && self.of_source == self.of_target
            && self.kept.iter().enumerate().all(|(index, register)| index == usize::from(*register))
            && self.failure.is_none()
            && !self.draws()
            && self.counting.is_empty()
            && self.sends.is_empty()
            && self.votes.is_empty()
            && self.decisions.is_empty()
    }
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
        if let Some(number) = self.numbers.get(&item) {
            return *number;
        }
        self.numbers.insert(item.clone(), self.all.len());
        self.all.push(item);
        self.all.len() - 1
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
#[derive(Debug)]
pub(super) struct Rules {
    pub(super) variables: Vec<Variable>,
    /// The indices of the variables of each part.
    pub(super) parts: Vec<Vec<usize>>,
    /// The first states are those of the parts before the first boot, in the order of the parts.
    pub(super) states: Vec<State>,
    /// Each pattern that is sent, with the number of its ballots and its home.
    pub(super) messages: Vec<(Pattern, u8, usize)>,
    /// The first is the majority, which defines when a value is chosen.
    pub(super) thresholds: Vec<Threshold>,
    /// The rules of each state, by their stimuli.
    pub(super) of_state: Vec<Vec<(Stimulus, Vec<Rule>)>>,
    pub(super) value_count: u8,
}

impl Rules {
    /// The index of the majority among the thresholds.
    pub(super) const MAJORITY: ThresholdId = 0;

    pub(super) fn from(&self, state: StateId) -> impl Iterator<Item = &Rule> {
        self.of_state[state].iter().flat_map(|(_, rules)| rules)
    }

    pub(super) fn all(&self) -> impl Iterator<Item = &Rule> {
        (0..self.states.len()).flat_map(|state| self.from(state))
    }

    /// Returns the rules for a message in a state of its home that is up.
    pub(super) fn on_message(&self, state: StateId, pattern: Pattern) -> &[Rule] {
        let wanted = Stimulus::Message(pattern);
        let found = self.of_state[state].iter().find(|(stimulus, _)| *stimulus == wanted);
        &found.expect("each message is run in each state of its home").1
    }

    /// Returns the number of ballots of a pattern that is sent, and its home.
    pub(super) fn message(&self, pattern: Pattern) -> (u8, usize) {
        let found = self.messages.iter().find(|(known, ..)| *known == pattern);
        let (_, ballot_count, home) = found.expect("each pattern that is sent is listed");
        (*ballot_count, *home)
    }
}

#[cfg(test)]
mod tests {
    use std::cmp::Ordering::{Equal, Greater, Less};

    use super::*;

    #[test]
    fn a_position_among_three_ballots_gives_that_among_the_outer_two() {
        let outer = Ranks(0b101);
        let positions = Vec::from_iter((0..=6).map(|position| outer.position(position)));
        assert_eq!(positions, [0, 1, 2, 2, 2, 3, 4]);

        let highest = [4, 5, 6].map(|position| outer.compare_highest(position));
        assert_eq!(highest, [Greater, Equal, Less]);
        assert_eq!(Ranks(0).compare_highest(0), Less);
    }
}
