//! The rules of a machine, which are all that the proofs of the requirements look at.
//!
//! Each rule is kept once for each place that the ballot c can have among its ballots. Such a
//! *move* forgets how the other ballots of its state, messages and foreign values were interleaved.

use std::cmp::Ordering;
use std::collections::BTreeMap;

use quorate_threshold::voting::machine::{Audience, Datum, Pattern, Variable, VariableKind};
use quorate_threshold::{Threshold, ThresholdFact};
use rustc_hash::{FxHashMap, FxHashSet};

use super::voters::{Size, VoterLog};

/// The index of the main part.
pub(super) const MAIN: usize = 0;

/// A state of one part, up to the order of its ballots.
#[derive(Clone, PartialEq, Eq, Hash, Default)]
pub(super) struct State {
    pub(super) part: usize,
    pub(super) is_up: bool,
    pub(super) has_input: bool,
    pub(super) has_decided: bool,
    /// The variables that do not have their initial content. Their ballots are numbered from 1, and
    /// their voters are indices into `sizes`.
    pub(super) contents: BTreeMap<usize, Datum>,
    pub(super) sizes: Vec<Size>,
    pub(super) ballot_count: u8,
}

impl State {
    /// Returns true if the process is up, has its input, and has not decided.
    pub(super) fn waits(&self) -> bool {
        self.is_up && self.has_input && !self.has_decided
    }

    /// Returns the content of a variable of this part, if a step of another part can read it now.
    pub(super) fn offer(&self, index: usize, variable: &Variable) -> Option<Datum> {
        if !self.is_up && variable.kind != VariableKind::Durable {
            return None;
        }
        Some(self.contents.get(&index).cloned().unwrap_or_else(|| initial_content(variable)))
    }
}

/// Returns the content of a variable before the first boot.
pub(super) fn initial_content(variable: &Variable) -> Datum {
    Datum { pattern: variable.initial, ..Datum::default() }
}

/// A state, a message or the content of a variable, with the place of c among its ballots.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(super) struct Located {
    /// The index of the state, or else the pattern.
    pub(super) id: u32,
    pub(super) ballot_count: u8,
    /// Twice the number of ballots below c, and one more if c is among the ballots.
    pub(super) place: u8,
}

impl Located {
    /// Locates c among distinct ballots.
    pub(super) fn new(id: u32, ballots: &[u64], c: u64) -> Self {
        let below = ballots.iter().filter(|ballot| **ballot < c).count() as u8;
        let place = 2 * below + u8::from(ballots.contains(&c));
        Self { id, ballot_count: ballots.len() as u8, place }
    }

    /// Compares the highest ballot with c. The result is `Less` if there is no ballot.
    pub(super) fn highest(self) -> Ordering {
        (2 * self.ballot_count).cmp(&(self.place + 1))
    }
}

/// What causes a move.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub(super) enum Trigger {
    Boot,
    Input(u8),
    Timer,
    Message(Located),
    Crash,
}

/// How the handler of a move ends.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub(super) enum Ending {
    Complete,
    /// The process crashes between two records.
    CutShort,
    /// The handler fails. The move keeps its state, and nothing follows it.
    Failure,
}

/// A rule with a place for c.
#[derive(Clone, PartialEq, Eq, Hash)]
pub(super) struct Move {
    pub(super) trigger: Trigger,
    pub(super) ending: Ending,
    pub(super) to: Located,
    /// The variables of other parts that are read, each with its content.
    pub(super) reads: Vec<(usize, Located)>,
    pub(super) sends: Vec<(Audience, Located)>,
    /// How the new ballot compares with c, if one is drawn.
    pub(super) draw: Option<Ordering>,
    pub(super) decisions: Vec<u8>,
    /// How the ballot of each reported vote compares with c, and its value.
    pub(super) votes: Vec<(Ordering, u8)>,
    /// The index of its [`VoterLog`].
    pub(super) log: usize,
    /// True if the move changes nothing and has no effect, except that it consumes its message.
    pub(super) is_idle: bool,
}

impl Move {
    /// Returns the message that is handled.
    pub(super) fn message(&self) -> Option<Located> {
        match self.trigger {
            Trigger::Message(message) => Some(message),
            _ => None,
        }
    }

    /// Returns true if the move can happen in a turn, where nothing crashes or fails.
    pub(super) fn is_in_turn(&self) -> bool {
        self.ending == Ending::Complete
            && matches!(self.trigger, Trigger::Timer | Trigger::Message(_))
    }
}

/// What is known of a message pattern.
pub(super) struct MessageKind {
    pub(super) text: String,
    pub(super) ballot_count: usize,
    pub(super) home: usize,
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
    pub(super) states: Vec<State>,
    pub(super) part_count: usize,
    pub(super) messages: BTreeMap<Pattern, MessageKind>,
    pub(super) moves: FxHashMap<Located, FxHashSet<Move>>,
    pub(super) logs: Vec<VoterLog>,
    pub(super) variables: Vec<Variable>,
    /// The variables that steps of other parts read, each with its own part.
    pub(super) shared: Vec<(usize, usize)>,
    pub(super) arithmetic: Arithmetic,
    pub(super) value_count: u8,
    /// True if some rule reports a vote in the default ballot, which c never is.
    pub(super) has_vote_without_ballot: bool,
    /// The number of rules, before they are located.
    pub(super) count: usize,
}

impl Rules {
    /// Returns the state without the place of c.
    pub(super) fn state(&self, state: Located) -> &State {
        &self.states[state.id as usize]
    }

    /// Returns the state of a part before the first boot.
    pub(super) fn first_state(part: usize) -> Located {
        Located { id: part as u32, ballot_count: 0, place: 0 }
    }

    /// Returns the home of a message.
    pub(super) fn home(&self, message: Located) -> usize {
        self.messages[&message.id].home
    }

    /// Returns the moves from a state.
    pub(super) fn moves_from(&self, state: Located) -> impl Iterator<Item = &Move> {
        self.moves.get(&state).into_iter().flatten()
    }

    /// Returns every move, with the state before it.
    pub(super) fn all_moves(&self) -> impl Iterator<Item = (Located, &Move)> {
        self.moves.iter().flat_map(|(from, moves)| moves.iter().map(|step| (*from, step)))
    }

    /// Returns the contents that steps of other parts can read in a state.
    pub(super) fn offers(&self, located: Located) -> Vec<(usize, Located)> {
        let state = self.state(located);
        let mut offers = Vec::new();
        for &(variable, part) in &self.shared {
            if part != state.part {
                continue;
            }
            if let Some(content) = state.offer(variable, &self.variables[variable]) {
                // If the ballot of rank r is called 2r, then c is one more than its place.
                let doubled: Vec<u64> = content.ballots.iter().map(|rank| 2 * rank).collect();
                let c = u64::from(located.place) + 1;
                offers.push((variable, Located::new(content.pattern, &doubled, c)));
            }
        }
        offers
    }
}
