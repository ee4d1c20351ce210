//! The moves that led to the configurations of a search through time, and the order that they give.

use super::specification::{Span, Specification};

/// An operation that took effect.
#[derive(Clone, Copy)]
pub(super) struct Move {
    pub(super) operation: u32,
    /// The state after it.
    pub(super) state: u32,
    /// The place of the event at which the search took it.
    pub(super) place: u32,
}

/// A tree of moves. A trail is a path from the root, and is known by its last move.
#[derive(Default)]
pub(super) struct Trails {
    /// Each move, after the number of the one before it.
    moves: Vec<(u32, Move)>,
    /// The number of moves after the last garbage collection.
    live: usize,
}

impl Trails {
    pub(super) const EMPTY: u32 = u32::MAX;

    pub(super) fn add(&mut self, trail: u32, next: Move) -> u32 {
        self.moves.push((trail, next));
        self.moves.len() as u32 - 1
    }

    pub(super) fn bytes(&self) -> usize {
        self.moves.capacity() * size_of::<(u32, Move)>()
    }

    /// Now and then forgets the moves that are on none of these trails, and renumbers the others.
    pub(super) fn collect<'a>(&mut self, trails: impl Iterator<Item = &'a mut u32>) {
        if self.moves.len() < 4 * self.live + 4096 {
            return;
        }
        let mut numbers = vec![Self::EMPTY; self.moves.len()];
        let (mut kept, mut path) = (Vec::new(), Vec::new());
        for trail in trails {
            while numbers.get(*trail as usize) == Some(&Self::EMPTY) {
                path.push(*trail as usize);
                *trail = self.moves[*trail as usize].0;
            }
            *trail = numbers.get(*trail as usize).copied().unwrap_or(Self::EMPTY);
            while let Some(at) = path.pop() {
                kept.push((*trail, self.moves[at].1));
                *trail = kept.len() as u32 - 1;
                numbers[at] = *trail;
            }
        }
        self.live = kept.len();
        self.moves.clear();
        self.moves.append(&mut kept);
    }

    /// The linearization of a complete trail.
    ///
    /// An answered operation that is not on it was hidden. It goes where it changes nothing, or
    /// just before a move that overwrites it.
    pub(super) fn order(
        &self,
        trail: u32,
        object: &mut dyn Specification,
        spans: &[Span],
    ) -> Vec<u32> {
        let back = |(before, _): &&(u32, Move)| self.moves.get(*before as usize);
        let mut moves: Vec<Move> =
            std::iter::successors(self.moves.get(trail as usize), back).map(|one| one.1).collect();
        moves.reverse();
        // For each operation: the number of moves before it, its place among the events, and a
        // rank.
        let mut points = vec![None; spans.len()];
        for (at, one) in moves.iter().enumerate() {
            points[one.operation as usize] = Some((at, one.place, 2));
        }
        let mut next = Vec::new();
        for (operation, span) in (0..).zip(spans) {
            let Some(returned) = span.returned.filter(|_| points[operation as usize].is_none())
            else {
                continue;
            };
            let first = moves.partition_point(|one| one.place < span.invoked);
            let last = moves.partition_point(|one| one.place <= returned);
            points[operation as usize] = (first..=last).find_map(|at| {
                let before = at.checked_sub(1).map(|at| moves[at]);
                let state = before.map_or(object.start(), |before| before.state);
                next.clear();
                object.step(state, operation, &mut next);
                if next == [state] {
                    return Some((
                        at,
                        before.map_or(0, |before| before.place).max(span.invoked),
                        0,
                    ));
                }
                let is_overwritten = at < last && object.overwrites(moves[at].operation);
                (is_overwritten && object.fits_always(operation)).then(|| (at, moves[at].place, 1))
            });
        }
        let mut order: Vec<u32> =
            (0..spans.len() as u32).filter(|at| points[*at as usize].is_some()).collect();
        order.sort_by_key(|at| points[*at as usize]);
        order
    }
}
