//! Rule 5: a breadth-first search that keeps only the states that no other one contains.

use std::hash::{Hash, Hasher};
use std::sync::atomic::Ordering::Relaxed;

use rustc_hash::{FxHashMap, FxHasher};
use smallvec::SmallVec;

use super::closure::{Closures, Move, Moves};
use super::items::ItemSet;
use super::limits::{Budget, Work};
use super::local_steps::LocalSteps;
use crate::network::global_state_encoding::members;
use crate::network::question::findings::ExplorationStats;

/// The most eager moves in a row. Processes that count each other up would never stop.
const EAGER_MAX: usize = 64;

#[derive(Clone)]
pub(super) struct State {
    /// The closure of each process.
    pub(super) closures: SmallVec<[u32; 6]>,
    pub(super) items: ItemSet,
    left: Budget,
    /// The number of the initial state from which it was reached.
    pub(super) root: u32,
    depth: u32,
    /// The state and the move that led to it.
    parent: Option<(u32, Move)>,
    /// Whether a later state contains it.
    pub(super) is_dropped: bool,
}

pub(super) struct Search<G> {
    pub(super) closures: Closures<G>,
    pub(super) explored: ExplorationStats,
    /// The states in the order in which they were found. Those from `expanded` on are the frontier.
    pub(super) states: Vec<State>,
    expanded: usize,
    checked: usize,
    /// The states that are compared with each other, each with the signature of its items.
    antichains: FxHashMap<u64, Vec<(u64, u32)>>,
}

impl<'q, G: LocalSteps<'q>> Search<G> {
    pub(super) fn new(graph: G) -> Self {
        let (explored, states, antichains) = Default::default();
        let closures = Closures::new(graph);
        Self { closures, explored, states, expanded: 0, checked: 0, antichains }
    }

    /// Adds the initial state with the number `root`, which has a sorted set of nodes for each
    /// process.
    pub(super) fn add_root(
        &mut self,
        root: u32,
        nodes: &[Vec<u32>],
        items: ItemSet,
        left: Budget,
    ) -> Result<(), G::Error> {
        let label = self.closures.graph.items_mut().label(items.iter());
        let closures = (0..).zip(nodes).map(|(who, set)| self.closures.initial(who, set, label));
        let closures = closures.collect::<Result<_, _>>()?;
        self.insert(State {
            closures,
            items,
            left,
            root,
            depth: 1,
            parent: None,
            is_dropped: false,
        })
    }

    /// Returns the next state in the order in which they are found, or `None` after the last.
    pub(super) fn next_state(&mut self) -> Result<Option<u32>, G::Error> {
        while self.checked == self.states.len() {
            let Some(state) = self.states.get(self.expanded) else { return Ok(None) };
            if !state.is_dropped {
                self.expand(self.expanded as u32)?;
            }
            self.expanded += 1;
        }
        self.checked += 1;
        Ok(Some(self.checked as u32 - 1))
    }

    fn expand(&mut self, at: u32) -> Result<(), G::Error> {
        let State { closures, left, depth, .. } = self.states[at as usize].clone();
        (self.explored.states, self.explored.depth) = (self.explored.states + 1, depth);
        let progress = self.closures.graph.work().progress;
        progress.states.store(self.explored.states, Relaxed);
        progress.depth.store(depth.into(), Relaxed);
        progress.frontier.store((self.states.len() - self.expanded) as u64, Relaxed);
        for closure in closures {
            for &taken in self.closures.moves(closure, left.affordable())?.as_slice() {
                let next = self.successor(at, taken, |_, _| {})?;
                self.insert(next)?;
            }
        }
        Ok(())
    }

    /// Makes a move and the eager ones after it. `log` gets each, and the closure that it leaves.
    fn successor(
        &mut self,
        parent: u32,
        first: Move,
        mut log: impl FnMut(u32, Move),
    ) -> Result<State, G::Error> {
        let before = &self.states[parent as usize];
        let mut state = State {
            parent: Some((parent, first)),
            depth: before.depth + 1,
            is_dropped: false,
            left: before.left.pay(first.cost),
            ..before.clone()
        };
        let (everyone, affordable) =
            (u64::MAX >> (64 - state.closures.len()), state.left.affordable());
        let (mut next, mut changed) = (Some(first), 0);
        for _ in 0..=EAGER_MAX {
            let Some(taken) = next.take() else { break };
            let who = usize::from(self.closures.all[taken.closure as usize].process);
            log(std::mem::replace(&mut state.closures[who], taken.closure), taken);
            let added = self.closures.graph.items().of(taken.label);
            added.iter().for_each(|item| state.items.insert(*item));
            let others = self.closures.graph.items().concerned(added) & everyone & !(1 << who);
            for other in members(others) {
                state.closures[other] = self.closures.extend(state.closures[other], taken.label)?;
            }
            changed |= others | 1 << who;
            while let Some(who) = members(changed).next().filter(|_| next.is_none()) {
                changed &= !(1 << who);
                if let Moves::Eager(eager) = self.closures.moves(state.closures[who], affordable)? {
                    next = Some(eager);
                }
            }
            self.closures.graph.work().done += Work::STATE / 2;
        }
        Ok(state)
    }

    /// Adds a state unless another contains it, and drops those that it contains.
    fn insert(&mut self, new: State) -> Result<(), G::Error> {
        let Self { closures, states, .. } = self;
        self.explored.transitions += 1;
        let exact = |state: &State| state.items.intersection(&closures.graph.items().exact);
        let roots = |closure: &u32| closures.all[*closure as usize].roots;
        let contains = |large: &State, small: &State| {
            large.left.contains(small.left)
                && large.items.contains(&small.items)
                && large
                    .closures
                    .iter()
                    .zip(&small.closures)
                    .all(|(large, small)| large == small || closures.has(*large, roots(small)))
                && exact(large) == exact(small)
        };
        let mut key = FxHasher::default();
        exact(&new).hash(&mut key);
        new.closures.iter().for_each(|closure| roots(closure).hash(&mut key));
        let (antichain, own) =
            (self.antichains.entry(key.finish()).or_default(), new.items.signature());
        if !antichain
            .iter()
            .rev()
            .any(|&(its, at)| own & !its == 0 && contains(&states[at as usize], &new))
        {
            antichain.retain(|&(its, at)| {
                let is_dropped = its & !own == 0 && contains(&new, &states[at as usize]);
                if is_dropped {
                    states[at as usize].is_dropped = true;
                }
                !is_dropped
            });
            antichain.push((own, states.len() as u32));
            states.push(new);
        }
        Ok(closures.graph.work().spend(Work::STATE + antichain.len() as u64 / 8)?)
    }

    /// Returns the moves from its initial state to a state, each with the closure that it leaves.
    pub(super) fn moves_to(&mut self, state: u32) -> Result<Vec<(u32, Move)>, G::Error> {
        let parent = |at: u32| self.states[at as usize].parent;
        let (path, mut moves) = (
            Vec::from_iter(std::iter::successors(parent(state), |(at, _)| parent(*at))),
            Vec::new(),
        );
        for (parent, first) in path.into_iter().rev() {
            self.successor(parent, first, |from, taken| moves.push((from, taken)))?;
        }
        Ok(moves)
    }
}
