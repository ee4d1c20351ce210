//! Rules 3 and 4 of the saturated search: the moves of a process that are worth making.
//!
//! A *node* is a local state of one process. A *closure* is a set of nodes that is closed under the
//! steps that add nothing to the global state, and all of it is reached from its *roots*. A *move*
//! leads from one closure to another. It adds the *items* (messages, facts and so on) of its
//! *label*, and has a *cost*: the kinds of bounded event, such as a timeout, that it uses up.
//!
//! More nodes, more items and more events left disable no step. So a move need not be made if a
//! state with at least its nodes, items and remaining events is reached in another way. The
//! exception are the *exact* items, such as inputs: more of them can disable a step or repair a
//! violation.

use std::rc::Rc;

use super::closure::{ClosureId, Closures, Move, Moves};
use super::items::NOTHING;
use super::limits::Cost;
use super::local_steps::LocalSteps;

impl<'q, G: LocalSteps<'q>> Closures<G> {
    /// Returns the moves of a closure that are worth making, if these kinds of event are still
    /// `affordable`. Each result is computed once.
    #[inline]
    pub(super) fn moves(
        &mut self,
        closure: ClosureId,
        affordable: Cost,
    ) -> Result<Moves, G::Error> {
        for (known_affordable, moves) in &self.list[closure as usize].selected {
            if *known_affordable == affordable {
                return Ok(moves.clone());
            }
        }

        self.note_bounds(closure, affordable);
        let moves = self.select_moves(closure, affordable)?;
        self.list[closure as usize].selected.push((affordable, moves.clone()));
        Ok(moves)
    }

    /// Notes which bounds prevent a step of a closure, because the verdict must state those bounds.
    fn note_bounds(&mut self, closure: ClosureId, affordable: Cost) {
        let closure = &self.list[closure as usize];
        let nodes = &self.node_sets[closure.nodes as usize];

        // The graph has no edge for an event whose bound is 0, so it is asked about those.
        let mut needed = self.graph.note_affordable(nodes, affordable);
        for candidate in closure.moves.iter() {
            needed |= candidate.cost;
        }
        self.exceeded |= needed.without(affordable);
    }

    /// Applies rules 3 and 4 to the affordable moves of a closure.
    fn select_moves(&mut self, from: ClosureId, affordable: Cost) -> Result<Moves, G::Error> {
        let edges = Rc::clone(&self.list[from as usize].moves);
        let roots = self.list[from as usize].roots;

        // The free moves come first: if one is eager, the others' closures are never computed.
        let mut candidates = Vec::new();
        for edge in edges.iter().filter(|edge| edge.cost == Cost::FREE) {
            debug_assert!(edge.label != NOTHING, "a free step that adds nothing is silent");
            let closure = self.after(from, *edge)?;
            let candidate = Move { label: edge.label, cost: edge.cost, closure };

            // Rule 3. The state after this move contains the state before it, so every other move
            // can still be made afterwards. Each such move adds an item, so none is made twice.
            if !self.graph.items().has_exact(edge.label) && self.contains_nodes(closure, roots) {
                return Ok(Moves::Eager(candidate));
            }
            candidates.push(candidate);
        }

        for edge in edges.iter() {
            if edge.cost != Cost::FREE && affordable.contains(edge.cost) {
                let closure = self.after(from, *edge)?;
                candidates.push(Move { label: edge.label, cost: edge.cost, closure });
            }
        }

        self.drop_dominated(&mut candidates)?;
        Ok(Moves::Choice(candidates.into()))
    }

    /// Rule 4: removes each move that another one dominates.
    ///
    /// A move is removed at once, and then dominates no other. So of two moves that dominate each
    /// other, one stays.
    fn drop_dominated(&mut self, candidates: &mut Vec<Move>) -> Result<(), G::Error> {
        for index in (0..candidates.len()).rev() {
            for rival in 0..candidates.len() {
                if rival != index && self.dominates(candidates[rival], candidates[index])? {
                    candidates.remove(index);
                    break;
                }
            }
        }
        Ok(())
    }

    /// Returns true if the move `first`, perhaps with a second move after it, leads to a state that
    /// contains the state after the move `dominated`. Both moves leave the same closure.
    fn dominates(&mut self, first: Move, dominated: Move) -> Result<bool, G::Error> {
        if !dominated.cost.contains(first.cost) {
            return Ok(false);
        }

        // A closure that has the roots of another, and at least its items, has all of its nodes.
        let targets = self.list[dominated.closure as usize].roots;
        if self.graph.items().cover([first.label, NOTHING], dominated.label)
            && self.contains_nodes(first.closure, targets)
        {
            return Ok(true);
        }

        // The second move may be dropped in turn, for yet another pair. That ends only if each
        // first move adds an item. Otherwise the dominated move could be put off for ever.
        if first.label == NOTHING {
            return Ok(false);
        }

        let second_moves = Rc::clone(&self.list[first.closure as usize].moves);
        self.graph.work().spend(second_moves.len() as u64)?;
        let spare_cost = dominated.cost.without(first.cost);
        for second in second_moves.iter() {
            if spare_cost.contains(second.cost)
                && self.graph.items().cover([first.label, second.label], dominated.label)
            {
                let after_both = self.after(first.closure, *second)?;
                if self.contains_nodes(after_both, targets) {
                    return Ok(true);
                }
            }
        }
        Ok(false)
    }
}
