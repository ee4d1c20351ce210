//! Early deciding: when few processes are faulty, some views must decide before the last round.
//!
//! A view must decide after a round if it occurs at a correct process in some execution whose
//! deadline has then passed. A process decides at its first such view, which replaces its final
//! view as its vertex in the graph.

use super::adversary::{NONE, ProcessSet, members};
use super::view_interning::RowInterner;
use crate::certificate::Question;

/// The views that must decide before the last round, numbered as vertices of the graph.
#[derive(Default)]
pub(crate) struct EarlyDecidingViews {
    /// For each round and view, the vertex at which its process has decided, or [`NONE`].
    first: Vec<Vec<u32>>,
    /// For each early-deciding vertex of the view graph, the round and the id of its view.
    pub(crate) vertices: Vec<(u16, u32)>,
}

impl EarlyDecidingViews {
    /// Returns the vertex at which a process with this view after `round` has decided, or `NONE`.
    pub(crate) fn vertex_of(&self, round: usize, view: u32) -> u32 {
        let views = round.checked_sub(1).and_then(|at| self.first.get(at));
        views.and_then(|views| views.get(view as usize)).copied().unwrap_or(NONE)
    }

    pub(crate) fn bytes(&self) -> usize {
        let first: usize = self.first.iter().map(|views| views.capacity() * 4).sum();
        first + self.vertices.capacity() * 8
    }

    /// Records which views of the next round must decide. Each state gives the views of all
    /// processes, and the processes that are correct if no more fail.
    pub(crate) fn add<'s>(
        &mut self,
        question: &Question,
        rows: &RowInterner,
        states: impl Iterator<Item = (&'s [u32], ProcessSet)>,
    ) {
        let round = self.first.len() + 1;
        let mut must = vec![false; rows.len()];
        for (views, correct) in states {
            if is_due(question, correct, round as u16) {
                members(correct).for_each(|p| must[views[p] as usize] = true);
            }
        }
        let first = (0..rows.len() as u32).map(|view| {
            let row = rows.get(view);
            let own = row[row[0] as usize + 1];
            match self.vertex_of(round - 1, own) {
                NONE if must[view as usize] => {
                    self.vertices.push((round as u16, view));
                    self.vertices.len() as u32 - 1
                }
                before => before,
            }
        });
        let first = first.collect();
        self.first.push(first);
    }
}

/// Returns whether the early-deciding deadline has passed after `round`, if exactly the processes
/// in `correct` are correct.
pub(crate) fn is_due(question: &Question, correct: ProcessSet, round: u16) -> bool {
    question.deadline(usize::from(question.n) - correct.count_ones() as usize) <= round
}
