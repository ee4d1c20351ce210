//! Records the paths to the configurations of just-in-time linearization, and reconstructs the
//! linearization from one.

use super::specification::{RealTimeInterval, SequentialSpecification};

/// One operation taking effect during the search.
#[derive(Clone, Copy)]
pub(super) struct LinearizationStep {
    pub(super) operation: u32,
    /// The state of the object after the operation.
    pub(super) state: u32,
    /// The index of the event that the search was processing when it linearized the operation.
    pub(super) position: u32,
}

/// A tree of linearization steps. A path from the root is identified by the index of its last step.
#[derive(Default)]
pub(super) struct LinearizationPathTree {
    /// The linearization steps in the tree, each paired with the index of its parent step.
    moves: Vec<(u32, LinearizationStep)>,
    /// The number of linearization steps that survived the tree's last garbage collection.
    live: usize,
}

impl LinearizationPathTree {
    pub(super) const EMPTY: u32 = u32::MAX;

    pub(super) fn add(&mut self, path_end: u32, next: LinearizationStep) -> u32 {
        self.moves.push((path_end, next));
        self.moves.len() as u32 - 1
    }

    pub(super) fn bytes(&self) -> usize {
        self.moves.capacity() * size_of::<(u32, LinearizationStep)>()
    }

    /// Once the tree has grown enough, drops the steps that are on none of the given paths and
    /// renumbers the rest.
    pub(super) fn collect_garbage<'a>(&mut self, path_ends: impl Iterator<Item = &'a mut u32>) {
        if self.moves.len() < 4 * self.live + 4096 {
            return;
        }
        let mut numbers = vec![Self::EMPTY; self.moves.len()];
        let (mut kept, mut path) = (Vec::new(), Vec::new());
        for path_end in path_ends {
            while numbers.get(*path_end as usize) == Some(&Self::EMPTY) {
                path.push(*path_end as usize);
                *path_end = self.moves[*path_end as usize].0;
            }
            *path_end = numbers.get(*path_end as usize).copied().unwrap_or(Self::EMPTY);
            while let Some(at) = path.pop() {
                kept.push((*path_end, self.moves[at].1));
                *path_end = kept.len() as u32 - 1;
                numbers[at] = *path_end;
            }
        }
        self.live = kept.len();
        self.moves.clear();
        self.moves.append(&mut kept);
    }

    /// Returns the order of operations given by the complete path of linearization steps that ends
    /// at `path_end`.
    ///
    /// A completed operation that is not on the path took effect invisibly. It is inserted where it
    /// changes nothing, or just before a step that overwrites it.
    pub(super) fn order(
        &self,
        path_end: u32,
        object: &mut dyn SequentialSpecification,
        intervals: &[RealTimeInterval],
    ) -> Vec<u32> {
        let back = |(before, _): &&(u32, LinearizationStep)| self.moves.get(*before as usize);
        let mut moves: Vec<LinearizationStep> =
            std::iter::successors(self.moves.get(path_end as usize), back)
                .map(|one| one.1)
                .collect();
        moves.reverse();
        // The sort key of each operation: the number of steps before it, its event index, and a
        // tie-breaker.
        let mut points = vec![None; intervals.len()];
        for (at, one) in moves.iter().enumerate() {
            points[one.operation as usize] = Some((at, one.position, 2));
        }
        let mut next = Vec::new();
        for (operation, span) in (0..).zip(intervals) {
            let Some(returned) = span.returned.filter(|_| points[operation as usize].is_none())
            else {
                continue;
            };
            let first = moves.partition_point(|one| one.position < span.invoked);
            let last = moves.partition_point(|one| one.position <= returned);
            points[operation as usize] = (first..=last).find_map(|at| {
                let before = at.checked_sub(1).map(|at| moves[at]);
                let state = before.map_or(object.initial_state(), |before| before.state);
                next.clear();
                object.step(state, operation, &mut next);
                if next == [state] {
                    return Some((
                        at,
                        before.map_or(0, |before| before.position).max(span.invoked),
                        0,
                    ));
                }
                let is_overwritten = at < last && object.overwrites(moves[at].operation);
                (is_overwritten && object.is_always_legal(operation))
                    .then(|| (at, moves[at].position, 1))
            });
        }
        let mut order: Vec<u32> =
            (0..intervals.len() as u32).filter(|at| points[*at as usize].is_some()).collect();
        order.sort_by_key(|at| points[*at as usize]);
        order
    }
}
