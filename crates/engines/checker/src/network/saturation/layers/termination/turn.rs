//! Searches the *turn* of one process, the *leader*: the network is empty, and from now on nothing
//! fails, each message arrives once, and only the leader's timers fire, when none is in flight.
//!
//! The turn may begin in any state. So the state of a [part](super::parts) is chosen when a step
//! first needs it, from all that the part can have. Steps are taken by [rules](super::rules).
//!
//! The order of ballots is kept only within one part or message, and relative to at most two
//! *landmarks*. The *place* of a ballot is odd if it is a landmark, and even if it lies between
//! two: 0 is below the first landmark, 1 is that landmark, and so on. A rule may be applied if its
//! order of the ballots agrees with their places. That only adds runs.

use std::collections::BTreeMap;

use quorate_kernel::Process;
use rustc_hash::FxHashMap;

use super::Result;
use super::lists::Lists;
use super::parts::{MAIN_PART, PartStateId, Ranks};
use super::progress::component_numbers;
use super::rules::{Ranked, Rule, Situation, Stimulus};
use crate::network::protocol::InternTable;
use crate::network::saturation::layers::numbering::product;
use crate::network::saturation::layers::parts::each_variable;
use crate::network::saturation::limits::Work;

/// The number of ballots within which a leader decides, if it has a bound at all. The first may be
/// too low, and tell the leader how high the second must be.
pub(super) const TRIES_MAX: u8 = 2;

/// The places of the two landmarks of [`Stage::Behind`].
const FIRST_TRY: u8 = 1;
const HIGHEST: u8 = 3;
/// The place of a drawn ballot that is above all others, in every stage.
const ABOVE_ALL: u8 = 5;

/// An index into [`Turn::placed`]: a part state or a pattern, with the places of its ballots.
type PlacedId = u32;

/// Who takes part in a turn.
#[derive(Clone)]
pub(super) struct Cast {
    pub(super) leader: Process,
    /// The processes that are up, with the leader.
    pub(super) up: Vec<Process>,
    /// If the leader has no input: a process that is up and has decided.
    pub(super) informed: Option<Process>,
}

/// What is known of the leader's ballots.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub(super) enum Stage {
    /// The leader has drawn none, and its next is above all others. There is no landmark.
    Ready,
    /// Its last ballot is the only landmark, and no ballot is higher.
    Ahead,
    /// Its first ballot is not above all others. The landmarks are that ballot, and the highest in
    /// any part that the turn uses. That is a prophecy: a path counts only once it has met that
    /// one.
    Behind { has_met_highest: bool },
}

impl Stage {
    fn highest_place(self) -> u8 {
        match self {
            Self::Ready => 0,
            Self::Ahead => 1,
            Self::Behind { .. } => HIGHEST,
        }
    }
}

/// What is known of one part of one process.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
enum Slot {
    Unused,
    /// A step has used it, and its state has been forgotten, which only adds runs.
    Forgotten,
    Known(PlacedId),
}

#[derive(Clone, PartialEq, Eq, Hash)]
struct State {
    /// The parts of all processes, one process after the other.
    slots: Vec<Slot>,
    /// Invariant: the list is sorted.
    in_flight: Vec<PlacedId>,
    stage: Stage,
    /// The number of ballots that the leader has drawn, if they are counted.
    tries: u8,
}

/// Why a leader may not decide in its turn.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Setback {
    /// The network is empty, and the leader has no timer.
    Waits,
    /// The leader may go on for ever.
    Repeats,
    /// The leader may draw more than [`TRIES_MAX`] ballots.
    TriesAgain,
}

/// A turn that has not led to a decision.
pub(super) struct Alarm {
    pub(super) setback: Setback,
    /// The state of the leader's main part at the beginning of the turn.
    pub(super) start: PartStateId,
}

pub(super) struct Turn<'t, 'q> {
    lists: &'t mut Lists<'q>,
    cast: &'t Cast,
    counts_tries: bool,
    /// The slots that are never forgotten: those of the parts with which the leader tries again.
    lasting_slots: Vec<usize>,
    placed: InternTable<Ranked>,
    /// The results of [`Turn::candidates`].
    candidates: FxHashMap<(Process, usize, u8), Vec<PlacedId>>,
    /// The states in which the leader has not decided.
    states: InternTable<State>,
    /// For each state, the [`Alarm::start`] of the first path to it.
    starts: Vec<PartStateId>,
    /// The steps between states, each with the leader's timers that it touches.
    edges: Vec<(u32, u32, u64)>,
}

impl<'t, 'q> Turn<'t, 'q> {
    fn new(lists: &'t mut Lists<'q>, cast: &'t Cast, counts_tries: bool) -> Self {
        let first_slot = cast.leader.index() * lists.parts.count();
        let parts = lists.parts_for_timers(cast.leader);
        Self {
            lasting_slots: parts.into_iter().map(|part| first_slot + part).collect(),
            lists,
            cast,
            counts_tries,
            placed: InternTable::default(),
            candidates: FxHashMap::default(),
            states: InternTable::default(),
            starts: Vec::new(),
            edges: Vec::new(),
        }
    }

    /// Returns an alarm unless the leader decides in each turn in which all its ballots are above
    /// those of the others. Also returns the number of states.
    pub(super) fn search(
        lists: &'t mut Lists<'q>,
        cast: &'t Cast,
    ) -> Result<(Option<Alarm>, usize)> {
        let mut turn = Self::new(lists, cast, false);
        let alarm = turn.explore(Stage::Ready)?.or_else(|| turn.fair_cycle());
        Ok((alarm, turn.states.len()))
    }

    /// Returns true if the leader never draws more than [`TRIES_MAX`] ballots before it decides,
    /// however low the first is.
    pub(super) fn has_bound(lists: &mut Lists<'q>, cast: &Cast) -> Result<bool> {
        for stage in [Stage::Ready, Stage::Behind { has_met_highest: false }] {
            if Turn::new(lists, cast, true).explore(stage)?.is_some() {
                return Ok(false);
            }
        }
        Ok(true)
    }

    fn slot_index(&self, process: Process, part: usize) -> usize {
        process.index() * self.lists.parts.count() + part
    }

    fn intern(&mut self, placed: Ranked) -> PlacedId {
        self.placed.insert_full(placed).0 as PlacedId
    }

    /// Explores all turns that begin in a stage, breadth first, up to the first setback.
    fn explore(&mut self, stage: Stage) -> Result<Option<Alarm>> {
        self.add_first_states(stage)?;

        let mut index = 0;
        while let Some(state) = self.states.get_index(index).cloned() {
            if let Some(setback) = self.expand(index as u32, &state)? {
                return Ok(Some(Alarm { setback, start: self.starts[index] }));
            }
            index += 1;
        }
        Ok(None)
    }

    /// Adds a state for each combination of the leader's main part and its parts with timers.
    fn add_first_states(&mut self, stage: Stage) -> Result<()> {
        let leader = self.cast.leader;
        let process_count = self.lists.parts.system.blueprint.question.group.size();
        let slots = vec![Slot::Unused; process_count * self.lists.parts.count()];
        let blank = State { slots, in_flight: Vec::new(), stage, tries: 0 };

        let has_timer = |id: &PartStateId| {
            self.lists.parts.running_timers(self.lists.parts.state(*id).node) != 0
        };
        let is_needed = |part: &usize| {
            *part == MAIN_PART || self.lists.states_of(leader, *part, true).iter().any(has_timer)
        };
        let parts = Vec::from_iter((0..self.lists.parts.count()).filter(is_needed));

        for state in self.with_parts_known(&blank, leader, &parts)? {
            let Slot::Known(main) = state.slots[self.slot_index(leader, MAIN_PART)] else {
                unreachable!("the main part is among the needed ones")
            };
            if self.states.insert(state) {
                self.starts.push(self.placed[main as usize].id);
            }
        }
        Ok(())
    }

    /// Returns true if a process may be in a state of its main part during this turn.
    fn fits_cast(&self, process: Process, id: PartStateId) -> bool {
        let state = self.lists.parts.state(id);
        if !self.lists.has_got_inputs(id) {
            return false;
        }
        if process != self.cast.leader {
            return state.has_decided || self.cast.informed != Some(process);
        }

        let interner = &self.lists.parts.system.graph.interner;
        let (_, inputs) = interner.requests(self.lists.parts.local_state(state.node));
        !state.has_decided && inputs.is_empty() == self.cast.informed.is_some()
    }

    /// Returns all states of a part, each with all places of its ballots up to the `highest`.
    fn candidates(&mut self, process: Process, part: usize, highest: u8) -> Vec<PlacedId> {
        if let Some(known) = self.candidates.get(&(process, part, highest)) {
            return known.clone();
        }

        let mut candidates = Vec::new();
        for id in self.lists.states_of(process, part, true) {
            if part == MAIN_PART && !self.fits_cast(process, id) {
                continue;
            }
            let node = self.lists.parts.state(id).node;
            let count = self.lists.parts.system.ballots_of_node(node).len();
            for places in product::<u8>(&vec![Vec::from_iter(0..=highest); count]) {
                if is_rising(&places) {
                    candidates.push(self.intern(Ranked { id, ranks: places.into() }));
                }
            }
        }
        self.candidates.insert((process, part, highest), candidates.clone());
        candidates
    }

    /// Returns all states that a state stands for, in which these parts of a process are known.
    fn with_parts_known(
        &mut self,
        state: &State,
        process: Process,
        parts: &[usize],
    ) -> Result<Vec<State>> {
        let mut states = vec![state.clone()];
        for &part in parts {
            let index = self.slot_index(process, part);

            // If no part has had the highest ballot so far, one that has been used does not have
            // it.
            let highest = match (state.slots[index], state.stage) {
                (Slot::Known(_), _) => continue,
                (Slot::Forgotten, Stage::Behind { has_met_highest: false }) => HIGHEST - 1,
                (_, stage) => stage.highest_place(),
            };

            let candidates = self.candidates(process, part, highest);
            let work = &mut self.lists.parts.system.graph.work;
            work.spend(Work::STATE * (states.len() * candidates.len()) as u64)?;

            let mut known_states = Vec::new();
            for partial in &states {
                for &candidate in &candidates {
                    let mut known = partial.clone();
                    known.slots[index] = Slot::Known(candidate);
                    if self.placed[candidate as usize].ranks.contains(&HIGHEST) {
                        known.stage = Stage::Behind { has_met_highest: true };
                    }
                    known_states.push(known);
                }
            }
            states = known_states;
        }
        Ok(states)
    }

    /// Returns the leader's running timers, as bits.
    fn running_timers(&self, state: &State) -> u64 {
        let mut timers = 0;
        for part in 0..self.lists.parts.count() {
            if let Slot::Known(placed) = state.slots[self.slot_index(self.cast.leader, part)] {
                let node = self.lists.parts.state(self.placed[placed as usize].id).node;
                timers |= self.lists.parts.running_timers(node);
            }
        }
        timers
    }

    /// Adds the successors of the state with this index.
    fn expand(&mut self, index: u32, state: &State) -> Result<Option<Setback>> {
        // Each step is a process, its stimulus, the places in its message, and the rest of the
        // state.
        let mut steps = Vec::new();
        for (position, &message) in state.in_flight.iter().enumerate() {
            if position == 0 || state.in_flight[position - 1] != message {
                let Ranked { id: pattern, ranks: places } = self.placed[message as usize].clone();
                let mut rest = state.clone();
                rest.in_flight.remove(position);
                steps.push((
                    self.lists.receiver(pattern),
                    Stimulus::Message(pattern),
                    places,
                    rest,
                ));
            }
        }
        if state.in_flight.is_empty() {
            for timer in each_variable(self.running_timers(state).into()) {
                steps.push((
                    self.cast.leader,
                    Stimulus::Timer(timer as u64),
                    Ranks::new(),
                    state.clone(),
                ));
            }
        }

        // The search for a bound follows a proof that the leader decides, so only tries matter in
        // it.
        if steps.is_empty() && !self.counts_tries {
            return Ok(Some(Setback::Waits));
        }

        for (process, stimulus, received, rest) in steps {
            let parts = self.lists.parts_for(process, stimulus).to_vec();
            for known in self.with_parts_known(&rest, process, &parts)? {
                let step =
                    Step { from: index, process, stimulus, parts: &parts, received: &received };
                if let Some(setback) = self.apply_rules(step, &known)? {
                    return Ok(Some(setback));
                }
            }
        }
        Ok(None)
    }

    /// Applies each rule that fits a step, whose parts are known in `state`.
    fn apply_rules(&mut self, step: Step<'_>, state: &State) -> Result<Option<Setback>> {
        let Step { process, stimulus, .. } = step;
        let mut states = Vec::new();
        let mut given = Ranks::new();
        for &part in step.parts {
            let Slot::Known(placed) = state.slots[self.slot_index(process, part)] else {
                unreachable!("the parts of the step are known")
            };
            states.push(self.placed[placed as usize].id);
            given.extend_from_slice(&self.placed[placed as usize].ranks);
        }
        given.extend_from_slice(step.received);

        let rules = self.lists.of(Situation { process, stimulus, states: &states });
        let mut work = Work::STATE + rules.len() as u64;
        let mut results = Vec::new();
        for rule in rules {
            let drawn_places = if rule.drawn.is_some() { places_of_draw(state) } else { &[None] };
            for &drawn in drawn_places {
                if let Some(places) = places_by_rank(rule, &given, drawn) {
                    results.push(Outcome::of(rule, &places, drawn));
                    work += 4 * Work::STATE;
                }
            }
        }
        self.lists.parts.system.graph.work.spend(work)?;

        for outcome in results {
            if let Some(setback) = self.follow(step, state.clone(), outcome) {
                return Ok(Some(setback));
            }
        }
        Ok(None)
    }

    /// Adds the state after a step, unless the leader has decided in it.
    fn follow(&mut self, step: Step<'_>, mut state: State, outcome: Outcome) -> Option<Setback> {
        let is_leader = step.process == self.cast.leader;
        if let Some(place) = outcome.drawn {
            assert!(is_leader, "no step on a message draws a ballot");
            if self.counts_tries && state.tries == TRIES_MAX {
                let has_come_true = state.stage != Stage::Behind { has_met_highest: false };
                if has_come_true {
                    return Some(Setback::TriesAgain);
                }
                return None;
            }
            state.tries += u8::from(self.counts_tries);
            if place == HIGHEST {
                state.stage = Stage::Behind { has_met_highest: true };
            }
        }

        for (&part, next) in step.parts.iter().zip(outcome.next) {
            if is_leader && self.lists.parts.state(next.id).has_decided {
                return None;
            }
            let index = self.slot_index(step.process, part);
            state.slots[index] = Slot::Known(self.intern(next));
        }
        for message in outcome.sends {
            if self.cast.up.contains(&self.lists.receiver(message.id)) {
                state.in_flight.push(self.intern(message));
            }
        }

        if outcome.drawn == Some(ABOVE_ALL) {
            self.move_landmark(&mut state);
        } else if matches!(state.stage, Stage::Behind { .. }) {
            self.forget(&mut state, step);
        }
        state.in_flight.sort_unstable();

        let (next, is_new) = self.states.insert_full(state);
        if is_new {
            self.starts.push(self.starts[step.from as usize]);
        }
        if !self.counts_tries {
            self.edges.push((step.from, next as u32, if is_leader { outcome.timers } else { 0 }));
        }
        None
    }

    /// Forgets the parts of an acceptor after its step. A low ballot need not succeed, so all
    /// that matters is that some part with the highest ballot keeps it, and tells the leader.
    fn forget(&self, state: &mut State, step: Step<'_>) {
        let has_highest = |slot: &Slot| match slot {
            Slot::Known(placed) => self.placed[*placed as usize].ranks.contains(&HIGHEST),
            Slot::Unused | Slot::Forgotten => false,
        };
        let can_forget = |index: &usize| !self.lasting_slots.contains(index);

        for index in
            step.parts.iter().map(|part| self.slot_index(step.process, *part)).filter(can_forget)
        {
            let mut others = (0..state.slots.len()).filter(can_forget);
            let is_only_witness = has_highest(&state.slots[index])
                && others.all(|other| other == index || !has_highest(&state.slots[other]));
            if !is_only_witness {
                state.slots[index] = Slot::Forgotten;
            }
        }
    }

    /// Makes the ballot that has just been drawn above all others the only landmark.
    fn move_landmark(&mut self, state: &mut State) {
        let known = state.slots.iter_mut().filter_map(|slot| match slot {
            Slot::Known(placed) => Some(placed),
            Slot::Unused | Slot::Forgotten => None,
        });
        for placed in known.chain(&mut state.in_flight) {
            let mut moved = self.placed[*placed as usize].clone();
            for place in &mut moved.ranks {
                *place = u8::from(*place == ABOVE_ALL);
            }
            *placed = self.intern(moved);
        }
        state.stage = Stage::Ahead;
    }

    /// Returns an alarm if the states have a cycle that can repeat for ever. It cannot if a timer
    /// runs throughout, and neither fires nor is set again.
    fn fair_cycle(&self) -> Option<Alarm> {
        let component = component_numbers(self.edges.iter().map(|(from, to, _)| (*from, *to)));

        // For each component with a cycle: one of its states, and the timers that it starves.
        let mut starved = BTreeMap::new();
        for (from, to, touched) in &self.edges {
            if component[from] == component[to] {
                let (_, timers) = starved.entry(component[from]).or_insert((*from, u64::MAX));
                *timers &= self.running_timers(&self.states[*from as usize]) & !touched;
            }
        }

        let (state, _) = starved.into_values().find(|(_, timers)| *timers == 0)?;
        Some(Alarm { setback: Setback::Repeats, start: self.starts[state as usize] })
    }
}

/// A stimulus for a process in the state with the index `from`.
#[derive(Clone, Copy)]
struct Step<'s> {
    from: u32,
    process: Process,
    stimulus: Stimulus,
    parts: &'s [usize],
    /// The places of the ballots in its message.
    received: &'s [u8],
}

/// A rule in which each rank has been replaced by a place.
struct Outcome {
    drawn: Option<u8>,
    next: Vec<Ranked>,
    sends: Vec<Ranked>,
    timers: u64,
}

impl Outcome {
    fn of(rule: &Rule, places: &[u8], drawn: Option<u8>) -> Self {
        let placed = |Ranked { id, ranks }: &Ranked| Ranked {
            id: *id,
            ranks: ranks.iter().map(|rank| places[usize::from(*rank)]).collect(),
        };
        Self {
            drawn,
            next: rule.next.iter().map(placed).collect(),
            sends: rule.sends.iter().map(placed).collect(),
            timers: rule.timers,
        }
    }
}

/// Returns the places that the next ballot may have.
fn places_of_draw(state: &State) -> &'static [Option<u8>] {
    match (state.stage, state.tries) {
        (Stage::Ready | Stage::Ahead, _) => &[Some(ABOVE_ALL)],
        (Stage::Behind { .. }, 0) => &[Some(FIRST_TRY), Some(HIGHEST)],
        (Stage::Behind { .. }, _) => &[Some(2), Some(HIGHEST), Some(ABOVE_ALL)],
    }
}

/// Returns the place of each rank of a rule, or `None` if no ballots have both its order and the
/// `given` places.
fn places_by_rank(rule: &Rule, given: &[u8], drawn: Option<u8>) -> Option<Ranks> {
    debug_assert_eq!(rule.given.len(), given.len());
    let pairs = rule.given.iter().copied().zip(given.iter().copied()).chain(rule.drawn.zip(drawn));

    const UNKNOWN: u8 = u8::MAX;
    let mut places = Ranks::new();
    for (rank, place) in pairs {
        let rank = usize::from(rank);
        places.resize(places.len().max(rank + 1), UNKNOWN);
        if places[rank] != UNKNOWN && places[rank] != place {
            return None;
        }
        places[rank] = place;
    }

    debug_assert!(!places.contains(&UNKNOWN), "each ballot of a rule is given or drawn");
    is_rising(&places).then_some(places)
}

/// Returns true if different ballots can have these places, from the lowest to the highest.
fn is_rising(places: &[u8]) -> bool {
    places.is_sorted_by(|lower, higher| lower < higher || (lower == higher && lower % 2 == 0))
}
