//! Rule 5 of the saturated search: a breadth-first search that keeps only the states that no other
//! one contains. Such a set is an *antichain*.
//!
//! A state has a *closure* for each process: the set of the *nodes* (local states) that the process
//! can be in, all of which are reached from the closure's *roots*. It also has the *items* that
//! steps have added (sent messages, facts and so on), and a budget of the faults that are left. A
//! *move* takes one process to another closure, adds the items of its label, and pays its cost. A
//! move is *eager* if the state after it contains the state before, so that it is made at once.
//!
//! One state *contains* another if it has at least its nodes, items and budget, and the same
//! *exact* items (inputs, tosses and owners, of which more are not better). It can then take every
//! step that the other can, and violates all that the other does. So dropping the smaller state
//! loses no counterexample.

use std::hash::{Hash, Hasher};
use std::sync::atomic::Ordering::Relaxed;

use rustc_hash::{FxHashMap, FxHasher};
use smallvec::SmallVec;

use super::closure::{ClosureId, Closures, Move, Moves};
use super::items::ItemSet;
use super::limits::{Budget, Cost, Work};
use super::local_steps::{LocalSteps, NodeId};
use crate::network::global_state_encoding::members;
use crate::network::question::findings::ExplorationStats;

/// The most eager moves in a row, because processes that count each other up would never stop. An
/// eager move that is left over is not lost: it is made when the state is expanded.
const EAGER_MAX: usize = 64;

/// An index into [`Search::states`].
pub(super) type StateId = u32;

/// A move, after the closure that it leaves.
pub(super) type MadeMove = (ClosureId, Move);

/// A state whose facts violate some requirements. The search may have more runs than the model, so
/// this is not yet a counterexample.
#[derive(Clone, Copy)]
pub(super) struct Alarm {
    pub(super) state: StateId,
    /// Bit k stands for requirement k.
    pub(super) violated: u64,
}

#[derive(Clone)]
pub(super) struct State {
    /// The closure of each process.
    pub(super) closures: SmallVec<[ClosureId; 6]>,
    pub(super) items: ItemSet,
    budget: Budget,
    /// The number of the initial state from which this one was reached.
    pub(super) root: u32,
    /// The number of states on the path from that initial state, with both ends.
    depth: u32,
    /// The state before, and the move that was chosen there. Eager moves may have followed it.
    parent: Option<(StateId, Move)>,
    /// Whether a later state contains this one.
    pub(super) is_dropped: bool,
}

pub(super) struct Search<G> {
    pub(super) closures: Closures<G>,
    pub(super) explored: ExplorationStats,
    /// The states in the order in which they were found. None is ever removed.
    pub(super) states: Vec<State>,
    /// The number of states that were expanded or skipped. Invariant: `expanded <= returned`.
    expanded: usize,
    /// The number of states that [`Search::next_state`] has returned.
    returned: usize,
    /// The states that are not dropped, by their [`Search::bucket_of`], each after the signature of
    /// its items. Invariant: no state contains another of the same bucket.
    antichains: FxHashMap<u64, Vec<(u64, StateId)>>,
}

impl<'q, G: LocalSteps<'q>> Search<G> {
    pub(super) fn new(graph: G) -> Self {
        Self {
            closures: Closures::new(graph),
            explored: ExplorationStats::default(),
            states: Vec::new(),
            expanded: 0,
            returned: 0,
            antichains: FxHashMap::default(),
        }
    }

    /// Adds the initial state with the number `root`, unless a known state contains it. `nodes` has
    /// a sorted list for each process.
    pub(super) fn add_root(
        &mut self,
        root: u32,
        nodes: &[Vec<NodeId>],
        items: ItemSet,
        budget: Budget,
    ) -> Result<(), G::Error> {
        let label = self.closures.graph.items_mut().intern_label(items.iter());
        let mut closures = SmallVec::new();
        for (process, initial_nodes) in (0..).zip(nodes) {
            closures.push(self.closures.initial(process, initial_nodes, label)?);
        }

        let state =
            State { closures, items, budget, root, depth: 1, parent: None, is_dropped: false };
        self.insert(state)
    }

    /// Returns the next state in the order in which they are found, or `None` if all have been
    /// returned and expanded. The search goes on if a root is added after that.
    pub(super) fn next_state(&mut self) -> Result<Option<StateId>, G::Error> {
        debug_assert!(self.expanded <= self.returned && self.returned <= self.states.len());

        // States are expanded only on demand, so that the caller sees a violation early.
        while self.returned == self.states.len() {
            let Some(state) = self.states.get(self.expanded) else { return Ok(None) };

            // The state that contains a dropped one comes later in the list, so its turn will come.
            if !state.is_dropped {
                self.expand(self.expanded as StateId)?;
            }
            self.expanded += 1;
        }

        let next = self.returned as StateId;
        self.returned += 1;
        Ok(Some(next))
    }

    /// Inserts the successor of a state for each move of each process that is worth making.
    fn expand(&mut self, id: StateId) -> Result<(), G::Error> {
        let State { closures, budget, depth, .. } = self.states[id as usize].clone();

        self.explored.states += 1;
        self.explored.depth = depth;
        let progress = self.closures.graph.work().progress;
        progress.states.store(self.explored.states, Relaxed);
        progress.depth.store(depth.into(), Relaxed);
        progress.frontier.store((self.states.len() - self.expanded) as u64, Relaxed);

        for closure in closures {
            let moves = self.closures.moves(closure, budget.affordable())?;
            for &chosen in moves.as_slice() {
                let successor = self.successor(id, chosen, |_| {})?;
                self.insert(successor)?;
            }
        }
        Ok(())
    }

    /// Returns the state after a move and the eager moves that follow it. `log` gets each move.
    ///
    /// The states in between are not kept, because each is contained in the next.
    fn successor(
        &mut self,
        parent: StateId,
        chosen: Move,
        mut log: impl FnMut(MadeMove),
    ) -> Result<State, G::Error> {
        let before = &self.states[parent as usize];
        let mut state = State {
            parent: Some((parent, chosen)),
            depth: before.depth + 1,
            is_dropped: false,
            budget: before.budget.pay(chosen.cost),
            ..before.clone()
        };
        let affordable = state.budget.affordable();

        // The processes, as bits, whose new closures have yet to be asked for an eager move.
        let mut changed = 0;
        let mut next_move = Some(chosen);
        for _ in 0..=EAGER_MAX {
            let Some(taken) = next_move else { break };
            let mover = usize::from(self.closures.list[taken.closure as usize].process);
            log((state.closures[mover], taken));

            changed |= self.apply(&mut state, mover, taken)?;
            next_move = self.next_eager_move(&state, &mut changed, affordable)?;
            self.closures.graph.work().done += Work::STATE / 2;
        }
        Ok(state)
    }

    /// Makes a move of the process `mover`, without paying for it. Returns the processes whose
    /// closures may have changed, as bits.
    #[inline]
    fn apply(&mut self, state: &mut State, mover: usize, taken: Move) -> Result<u64, G::Error> {
        state.closures[mover] = taken.closure;
        let items = self.closures.graph.items();
        let added = items.of(taken.label);
        state.items.insert_all(added);

        // A process that can receive a new item may have further silent steps now.
        let everyone = u64::MAX >> (64 - state.closures.len());
        let affected = items.concerned_with(added) & everyone & !(1 << mover);
        for process in members(affected) {
            state.closures[process] = self.closures.extend(state.closures[process], taken.label)?;
        }
        Ok(affected | 1 << mover)
    }

    /// Returns an eager move of the first process among the bits of `changed` that has one. Each
    /// process that has been asked is removed from `changed`.
    #[inline]
    fn next_eager_move(
        &mut self,
        state: &State,
        changed: &mut u64,
        affordable: Cost,
    ) -> Result<Option<Move>, G::Error> {
        for process in members(*changed) {
            *changed &= !(1 << process);
            if let Moves::Eager(eager) = self.closures.moves(state.closures[process], affordable)? {
                debug_assert!(eager.cost == Cost::FREE, "nobody pays for an eager move");
                return Ok(Some(eager));
            }
        }
        Ok(None)
    }

    /// Returns a hash of a state's exact items and of the roots of its closures.
    ///
    /// Only the states of one bucket are compared. That misses some states that could be dropped,
    /// which costs time but loses nothing. A collision is harmless too, since [`contains`] decides.
    fn bucket_of(&self, state: &State) -> u64 {
        let mut hasher = FxHasher::default();
        state.items.intersection(&self.closures.graph.items().exact).hash(&mut hasher);
        for closure in &state.closures {
            self.closures.list[*closure as usize].roots.hash(&mut hasher);
        }
        hasher.finish()
    }

    /// Adds a state unless a known one contains it, and drops the known states that it contains.
    fn insert(&mut self, candidate: State) -> Result<(), G::Error> {
        self.explored.transitions += 1;
        let bucket = self.bucket_of(&candidate);
        let Self { closures, states, antichains, .. } = self;
        let antichain = antichains.entry(bucket).or_default();

        // A state can contain another only if its signature has all bits of the other's. Recent
        // states tend to be the larger ones, so they are tried first.
        let signature = candidate.items.signature();
        let is_contained = antichain.iter().rev().any(|&(known_signature, known)| {
            signature & !known_signature == 0
                && contains(closures, &states[known as usize], &candidate)
        });

        if !is_contained {
            antichain.retain(|&(known_signature, known)| {
                let is_dropped = known_signature & !signature == 0
                    && contains(closures, &candidate, &states[known as usize]);
                if is_dropped {
                    states[known as usize].is_dropped = true;
                }
                !is_dropped
            });
            antichain.push((signature, states.len() as StateId));
            states.push(candidate);
        }

        closures.graph.work().spend(Work::STATE + antichain.len() as u64 / 8)?;
        Ok(())
    }

    /// Returns all moves that lead to a state from its initial state, in their order.
    pub(super) fn moves_to(&mut self, state: StateId) -> Result<Vec<MadeMove>, G::Error> {
        let mut choices = Vec::new();
        let mut current = state;
        while let Some((parent, chosen)) = self.states[current as usize].parent {
            choices.push((parent, chosen));
            current = parent;
        }

        // The eager moves were not stored, but making the same choice again gives the same ones.
        let mut moves = Vec::new();
        for (parent, chosen) in choices.into_iter().rev() {
            self.successor(parent, chosen, |made| moves.push(made))?;
        }
        Ok(moves)
    }
}

/// Returns true if the state `large` contains the state `small`, and therefore simulates it.
#[inline]
fn contains<'q>(closures: &Closures<impl LocalSteps<'q>>, large: &State, small: &State) -> bool {
    if !large.budget.contains(small.budget) || !large.items.contains(&small.items) {
        return false;
    }

    // The larger state has at least the same items. So if one of its closures has the roots of the
    // smaller state's, it also has all nodes that those roots reach.
    for (&large_closure, &small_closure) in large.closures.iter().zip(&small.closures) {
        if large_closure == small_closure {
            continue;
        }
        if !closures.contains_nodes(large_closure, closures.list[small_closure as usize].roots) {
            return false;
        }
    }

    let exact = &closures.graph.items().exact;
    large.items.intersection(exact) == small.items.intersection(exact)
}
