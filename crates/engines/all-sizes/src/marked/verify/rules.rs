//! The moves of a machine, which are all that the proofs of the requirements look at.

use std::cmp::Ordering;
use std::hash::Hash;

use quorate_threshold::voting::machine::{Audience, Pattern, Variable};
use quorate_threshold::{Threshold, ThresholdFact};
use rustc_hash::{FxHashMap, FxHashSet};

use super::voters::{Size, VoterLog};
use crate::marked::Few;
use crate::marked::log_classes::{Chain, LogClass};

/// The index of the main part.
pub(super) const MAIN: usize = 0;

/// A message, an entry or the content of a variable, of whose ballots only their order among each
/// other and relative to c is known.
#[derive(Clone, PartialEq, Eq, Hash, Default)]
pub(super) struct Shape {
    pub(super) pattern: Pattern,
    /// How each ballot compares with c, from the lowest on.
    pub(super) ballots: Few<Ordering>,
    pub(super) names: Few<bool>,
    pub(super) sizes: Few<Size>,
    pub(super) logs: Few<LogClass>,
}

impl Shape {
    /// Compares the highest ballot with c. The result is `Less` if there is no ballot.
    pub(super) fn highest(&self) -> Ordering {
        self.ballots.last().copied().unwrap_or(Ordering::Less)
    }
}

/// Gives each distinct item an index.
pub(super) struct Table<T> {
    pub(super) items: Vec<T>,
    indices: FxHashMap<T, usize>,
}

impl<T> Default for Table<T> {
    fn default() -> Self {
        Self { items: Vec::new(), indices: FxHashMap::default() }
    }
}

impl<T: Clone + Eq + Hash> Table<T> {
    /// Returns the index of an item, and whether it is new.
    pub(super) fn insert(&mut self, item: T) -> (usize, bool) {
        let count = self.items.len();
        let index = *self.indices.entry(item).or_insert_with_key(|item| {
            self.items.push(item.clone());
            count
        });
        (index, index == count)
    }
}

/// A state of one part.
#[derive(Clone, PartialEq, Eq, Hash, Default)]
pub(super) struct State {
    pub(super) part: usize,
    pub(super) is_up: bool,
    pub(super) has_input: bool,
    pub(super) has_decided: bool,
    /// The variables that do not have their initial content, in ascending order, each with the
    /// index of its shape. The sets of voters are numbered in that order.
    pub(super) contents: Vec<(usize, usize)>,
}

impl State {
    /// Returns true if the process is up, has its input, and has not decided.
    pub(super) fn waits(&self) -> bool {
        self.is_up && self.has_input && !self.has_decided
    }

    pub(super) fn get(&self, variable: usize) -> Option<usize> {
        self.contents.iter().find(|(known, _)| *known == variable).map(|(_, shape)| *shape)
    }

    pub(super) fn set(&mut self, variable: usize, content: Option<usize>) {
        self.contents.retain(|(known, _)| *known != variable);
        if let Some(shape) = content {
            let index = self.contents.partition_point(|(known, _)| *known < variable);
            self.contents.insert(index, (variable, shape));
        }
    }
}

/// What causes a move. A message is given by its index.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(super) enum Trigger {
    Boot,
    Input(u8),
    Timer(usize),
    Message(usize),
    /// Any of the messages that are in this union.
    Union(usize),
    Crash,
}

/// How the handler of a move ends.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub(super) enum Ending {
    Complete,
    /// The process crashes, perhaps between two records.
    CutShort,
    /// The handler fails. Nothing follows the move.
    Failure,
}

/// What a step does with logs.
#[derive(Clone, PartialEq, Eq, Hash, Default)]
pub(super) struct LogUse {
    /// The chains that it commits, as far as they have k entries, and the decisive ones of those.
    pub(super) outputs: Few<Chain>,
    pub(super) decisive: Few<Chain>,
    /// The result of each append that may have the term and the index of the last entry of L.
    pub(super) rivals: Few<Chain>,
    /// Whether one of the outputs is reported in a term below c.
    pub(super) has_early_output: bool,
    /// Whether the process has a log, after a record or as it leads, that shares fewer than k
    /// entries with L.
    pub(super) lacks_entry: bool,
}

/// What a step needs and does, whatever the rest of its state is.
#[derive(Clone, PartialEq, Eq, Hash)]
pub(super) struct Move {
    pub(super) trigger: Trigger,
    pub(super) ending: Ending,
    /// The variables of other parts that are read, and those of this part that are written. `None`
    /// stands for the initial content.
    pub(super) reads: Vec<(usize, Option<usize>)>,
    pub(super) writes: Few<(usize, Option<usize>)>,
    /// Whether the process must be the owner or not, and the same of the sender.
    pub(super) needs_owner: [Option<bool>; 2],
    /// How the new ballot compares with c, if one is drawn, and how the highest of the step does.
    pub(super) draw: Option<Ordering>,
    pub(super) highest: Ordering,
    pub(super) log: VoterLog,
    pub(super) log_use: LogUse,

    pub(super) sends: Vec<(Audience, usize)>,
    pub(super) decisions: Few<u8>,
    /// How the ballot of each reported vote compares with c, and its value.
    pub(super) votes: Vec<(Ordering, u8)>,
    /// The same for each term that is led, and its leadership. `None` is the default ballot.
    pub(super) leads: Vec<(Option<Ordering>, u8)>,
}

impl Move {
    /// Returns the message that is handled.
    pub(super) fn message(&self) -> Option<usize> {
        match self.trigger {
            Trigger::Message(message) => Some(message),
            _ => None,
        }
    }

    /// Returns true if the move can happen in a turn, where nothing crashes or fails.
    pub(super) fn is_in_turn(&self) -> bool {
        self.ending == Ending::Complete
            && matches!(self.trigger, Trigger::Timer(_) | Trigger::Message(_))
    }

    /// Returns true if the move has no effect beside its writes.
    pub(super) fn is_quiet(&self) -> bool {
        let has_output =
            !(self.decisions.is_empty() && self.votes.is_empty() && self.leads.is_empty());
        let is_complete = self.ending == Ending::Complete;
        is_complete
            && !has_output
            && self.sends.is_empty()
            && self.draw.is_none()
            && self.log.is_idle()
            && self.log_use.outputs.is_empty()
            && self.log_use.rivals.is_empty()
    }
}

/// A move in one state.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub(super) struct Arrow {
    /// The index of the move.
    pub(super) step: usize,
    pub(super) to: usize,
    /// True if it changes nothing and has no effect, except that it consumes its message.
    pub(super) is_idle: bool,
}

/// A message that is sent.
pub(super) struct Message {
    pub(super) shape: Shape,
    /// Its text whatever the marks are, as in the certificate.
    pub(super) form: String,
    pub(super) home: usize,
    /// The unions of merged arrows that have it.
    pub(super) unions: Vec<usize>,
}

/// The thresholds that were met, and the facts that are proved.
pub(super) struct Arithmetic {
    pub(super) thresholds: Vec<Threshold>,
    pub(super) facts: Vec<ThresholdFact>,
}

impl Arithmetic {
    /// Returns the index of a threshold, which is added if it is new.
    pub(super) fn index_of(&mut self, threshold: &Threshold) -> usize {
        if let Some(index) = self.thresholds.iter().position(|known| known == threshold) {
            return index;
        }
        self.thresholds.push(threshold.clone());
        self.thresholds.len() - 1
    }

    /// Returns true if the threshold is known to be at least 1.
    pub(super) fn is_positive(&self, index: usize) -> bool {
        let threshold = &self.thresholds[index];
        self.facts.iter().any(|fact| matches!(fact, ThresholdFact::IsPositive(t) if t == threshold))
    }

    /// Returns for each threshold whether it is known to be at most n - f.
    pub(super) fn available(&self) -> Vec<bool> {
        let holds = |t: &Threshold| self.facts.contains(&ThresholdFact::IsAvailable(t.clone()));
        self.thresholds.iter().map(holds).collect()
    }

    /// Returns for each threshold whether its sum with `quorum` is known to exceed n.
    pub(super) fn intersecting(&self, quorum: &Threshold) -> Vec<bool> {
        let holds = |a: &Threshold, b: &Threshold| {
            self.facts.contains(&ThresholdFact::Intersect(a.clone(), b.clone()))
        };
        self.thresholds.iter().map(|other| holds(quorum, other) || holds(other, quorum)).collect()
    }
}

/// All that any process can do, in a group of any size.
pub(super) struct Rules {
    /// The first state of each part has the index of its part. The last part is not one of the
    /// certificate: it has no variables, is always up, and is home to the messages without a home.
    pub(super) states: Table<State>,
    pub(super) part_count: usize,
    pub(super) shapes: Table<Shape>,
    pub(super) messages: Vec<Message>,
    pub(super) moves: Table<Move>,
    /// The arrows from each state.
    pub(super) arrows: Vec<Vec<Arrow>>,
    /// The entries of all dicts.
    pub(super) entries: Table<(u32, Shape)>,
    /// Each order with two entries, if a dict may have the first although the second is its
    /// highest.
    pub(super) at_most: FxHashSet<(u32, usize, usize)>,

    pub(super) variables: Vec<Variable>,
    /// The variables that steps of other parts read, each with its own part.
    pub(super) shared: Vec<(usize, usize)>,
    pub(super) arithmetic: Arithmetic,
    pub(super) value_count: u8,
    pub(super) has_epochs: bool,
    /// Whether the owner is the leader of c by a fixed order, and so cannot be chosen.
    pub(super) has_leaders: bool,
    pub(super) has_log: bool,
    /// True if some move reports a vote in the default ballot, which c never is.
    pub(super) has_vote_without_ballot: bool,

    /// Once this has returned true, a search may end early, and the result is thrown away.
    pub(super) must_stop: Box<dyn Fn() -> bool>,
}

impl Rules {
    pub(super) fn state(&self, state: usize) -> &State {
        &self.states.items[state]
    }

    pub(super) fn step(&self, arrow: Arrow) -> &Move {
        &self.moves.items[arrow.step]
    }

    /// Returns the arrows from a state, each with its move.
    pub(super) fn moves_from(&self, state: usize) -> impl Iterator<Item = (Arrow, &Move)> {
        self.arrows[state].iter().map(|arrow| (*arrow, self.step(*arrow)))
    }

    /// Returns the shapes of the variables of a state that do not have their initial content.
    fn shapes_of(&self, state: usize) -> impl Iterator<Item = &Shape> {
        self.state(state).contents.iter().map(|(_, shape)| &self.shapes.items[*shape])
    }

    /// Returns what is known of the size of each set of voters of a state.
    pub(super) fn sizes(&self, state: usize) -> Vec<Size> {
        self.shapes_of(state).flat_map(|shape| &shape.sizes).copied().collect()
    }

    /// Returns true if every ballot of a state is below c.
    pub(super) fn is_early(&self, state: usize) -> bool {
        self.shapes_of(state).all(|shape| shape.highest().is_lt())
    }
}
