//! Rules 3 and 4: the moves of a process that are worth making.

use std::rc::Rc;

use super::closure::{Closures, Move, Moves};
use super::items::NOTHING;
use super::limits::Cost;
use super::local_steps::LocalSteps;

impl<'q, G: LocalSteps<'q>> Closures<G> {
    /// Returns the moves that are kept of a closure, if these kinds of event are `affordable`.
    #[inline]
    pub(super) fn moves(&mut self, closure: u32, affordable: Cost) -> Result<Moves, G::Error> {
        if let Some((_, known)) =
            self.all[closure as usize].kept.iter().find(|kept| kept.0 == affordable)
        {
            return Ok(known.clone());
        }
        self.note_bounds(closure, affordable);
        let kept = self.select(closure, affordable)?;
        self.all[closure as usize].kept.push((affordable, kept.clone()));
        Ok(kept)
    }

    /// Notes which steps of a closure can be taken, and which bounds prevent the others.
    fn note_bounds(&mut self, closure: u32, affordable: Cost) {
        let closure = &self.all[closure as usize];
        let left_out =
            self.graph.note_affordable(&self.node_sets[closure.nodes as usize], affordable);
        let wanted = closure.moves.iter().fold(left_out, |all, next| all | next.cost);
        self.exceeded = self.exceeded | wanted.without(affordable);
    }

    fn select(&mut self, from: u32, affordable: Cost) -> Result<Moves, G::Error> {
        let (all, roots) =
            (Rc::clone(&self.all[from as usize].moves), self.all[from as usize].roots);
        let free = all.iter().filter(|candidate| candidate.cost == Cost::FREE);
        let others = all.iter().filter(|candidate| {
            candidate.cost != Cost::FREE && affordable.contains(candidate.cost)
        });
        let mut kept = Vec::new();
        for edge in free.chain(others) {
            let one =
                Move { label: edge.label, cost: edge.cost, closure: self.after(from, *edge)? };
            // Rule 3.
            if one.cost == Cost::FREE
                && self.graph.items().cover([one.label, NOTHING], NOTHING)
                && self.has(one.closure, roots)
            {
                return Ok(Moves::Eager(one));
            }
            kept.push(one);
        }
        for at in (0..kept.len()).rev() {
            for other in (0..kept.len()).filter(|other| *other != at) {
                if self.dominates(kept[other], kept[at])? {
                    kept.remove(at);
                    break;
                }
            }
        }
        Ok(Moves::Choice(kept.into()))
    }

    /// Rule 4: returns true if `first`, perhaps with a second move, does all that `other` does.
    fn dominates(&mut self, first: Move, other: Move) -> Result<bool, G::Error> {
        let targets = self.all[other.closure as usize].roots;
        if !other.cost.contains(first.cost) {
            return Ok(false);
        }
        if self.graph.items().cover([first.label, NOTHING], other.label)
            && self.has(first.closure, targets)
        {
            return Ok(true);
        }
        // The second move may be put off in turn. That ends only if each first one adds something.
        if first.label == NOTHING {
            return Ok(false);
        }
        let seconds = Rc::clone(&self.all[first.closure as usize].moves);
        self.graph.work().spend(seconds.len() as u64)?;
        for second in seconds
            .iter()
            .filter(|candidate| other.cost.without(first.cost).contains(candidate.cost))
        {
            if self.graph.items().cover([first.label, second.label], other.label) {
                let last = self.after(first.closure, *second)?;
                if self.has(last, targets) {
                    return Ok(true);
                }
            }
        }
        Ok(false)
    }
}
