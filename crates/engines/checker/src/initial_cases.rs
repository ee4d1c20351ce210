//! Enumerates the cases of a synchronous search: the initially faulty set and the input vector.

use quorate_kernel::{Faults, Process, ProcessSet, RoundInput, Rounds};

use crate::inputs_and_results::RoundsQuestion;

/// A faulty set and an input vector, representing the `orbit_size` cases that equal it up to a
/// permutation of processes.
#[derive(Clone, Debug)]
pub(crate) struct InitialCase<R: Rounds> {
    pub(crate) faulty: ProcessSet,
    pub(crate) inputs: Vec<Option<RoundInput<R>>>,
    pub(crate) orbit_size: u128,
}

/// An iterator over the initial cases (faulty set and input vector) to be model-checked. With
/// symmetry reduction it yields one per orbit.
///
/// Interchangeable processes form a class. In the canonical representative, the faulty members of a
/// class come last and inputs ascend; only such cases are generated. Positions are filled from the
/// last process to the first, so that ranks ascend along the positions of a class.
pub(crate) struct InitialCaseEnumerator<'q, 'a, R: Rounds> {
    question: &'q RoundsQuestion<'a, R>,
    /// The maximum number of initially faulty processes.
    faulty_max: u16,
    /// For each process position in the enumeration, the previous position in the same symmetry
    /// class.
    before: Vec<Option<usize>>,
    /// The next initial case to yield, as one rank per process, or `None` at the end. A rank
    /// encodes fault status and input: faulty before correct, then by descending input.
    ranks: Option<Vec<usize>>,
}

impl<'q, 'a, R: Rounds> InitialCaseEnumerator<'q, 'a, R> {
    pub(crate) fn new(question: &'q RoundsQuestion<'a, R>) -> Self {
        let dynamic = matches!(question.model.faults, Faults::None | Faults::Crash);
        let faulty_max = match &question.faulty {
            Some(fixed) => fixed.len() as u16,
            None if dynamic => 0,
            None => question.model.faulty_max,
        };
        let positions = question.arena.group.size();
        let mut cases = Self { question, faulty_max, before: Vec::new(), ranks: None };
        cases.before = (0..positions)
            .map(|position| {
                (0..position).rev().find(|other| {
                    cases.interchangeable(cases.process_at(*other), cases.process_at(position))
                })
            })
            .collect();
        let mut ranks = Vec::with_capacity(positions);
        cases.fill(&mut ranks);
        cases.ranks = Some(ranks);
        cases
    }

    fn process_at(&self, position: usize) -> Process {
        Process((self.question.arena.group.size() - 1 - position) as u16)
    }

    /// Returns true if swapping two processes leaves the model-checking problem unchanged.
    fn interchangeable(&self, p: Process, q: Process) -> bool {
        let (question, arena) = (self.question, self.question.arena);
        let fixed = |p| question.faulty.as_ref().is_some_and(|fixed| fixed.contains(p));
        question.symmetry
            && R::are_symmetric(p, q, arena.group, arena.config)
            && question.inputs[p.index()] == question.inputs[q.index()]
            && fixed(p) == fixed(q)
    }

    /// Returns the ranks allowed for the process at `position`. A rank encodes a fault status and
    /// an input.
    fn rank_range(&self, position: usize) -> std::ops::Range<usize> {
        let p = self.process_at(position);
        let inputs = self.question.inputs[p.index()].len();
        match &self.question.faulty {
            Some(fixed) if fixed.contains(p) => 0..inputs,
            Some(_) => inputs..2 * inputs,
            None => 0..2 * inputs,
        }
    }

    fn is_faulty(&self, position: usize, rank: usize) -> bool {
        rank < self.question.inputs[self.process_at(position).index()].len()
    }

    /// Returns the smallest rank (encoded fault status and input), at least `rank`, that the
    /// process at `position` may have, given the earlier ranks.
    fn smallest_rank(&self, position: usize, ranks: &[usize], rank: usize) -> Option<usize> {
        let range = self.rank_range(position);
        let floor = self.before[position].map_or(0, |before| ranks[before]);
        let mut rank = rank.max(floor).max(range.start);
        let faulty = (0..position).filter(|at| self.is_faulty(*at, ranks[*at])).count();
        if self.is_faulty(position, rank) && faulty >= usize::from(self.faulty_max) {
            rank = self.question.inputs[self.process_at(position).index()].len();
        }
        range.contains(&rank).then_some(rank)
    }

    /// Completes a partial initial case by giving each remaining process its smallest allowed rank
    /// (encoded fault status and input).
    fn fill(&self, ranks: &mut Vec<usize>) {
        for position in ranks.len()..self.question.arena.group.size() {
            let rank =
                self.smallest_rank(position, ranks, 0).unwrap_or(self.rank_range(position).end - 1);
            ranks.push(rank);
        }
    }

    /// Returns the lexicographically next vector of ranks (each process's encoded fault status and
    /// input), or `None` after the last.
    fn advance(&self, mut ranks: Vec<usize>) -> Option<Vec<usize>> {
        while let Some(rank) = ranks.pop() {
            let position = ranks.len();
            if let Some(next) = self.smallest_rank(position, &ranks, rank + 1) {
                ranks.push(next);
                self.fill(&mut ranks);
                return Some(ranks);
            }
        }
        None
    }

    fn case(&self, ranks: &[usize]) -> InitialCase<R> {
        let mut inputs = vec![None; ranks.len()];
        let mut faulty = ProcessSet::new();
        let mut orbit_size = 1u128;
        for (position, rank) in ranks.iter().enumerate() {
            let p = self.process_at(position);
            let options = &self.question.inputs[p.index()];
            inputs[p.index()] = options[options.len() - 1 - rank % options.len()].clone();
            if self.is_faulty(position, *rank) {
                faulty.insert(p);
            }
            // Compute the multinomial coefficient of the class one factor at a time, so that each
            // division is exact.
            let (members, same) = self.class_counts(ranks, position);
            orbit_size = orbit_size.saturating_mul(members) / same;
        }
        InitialCase { faulty, inputs, orbit_size }
    }

    /// Returns the number of processes in the symmetry class of `position`, up to and including it,
    /// and how many of them have the same fault status and input.
    fn class_counts(&self, ranks: &[usize], position: usize) -> (u128, u128) {
        let (mut members, mut same, mut at) = (1, 1, self.before[position]);
        while let Some(peer) = at {
            members += 1;
            same += u128::from(ranks[peer] == ranks[position]);
            at = self.before[peer];
        }
        (members, same)
    }
}

impl<R: Rounds> Iterator for InitialCaseEnumerator<'_, '_, R> {
    type Item = InitialCase<R>;

    fn next(&mut self) -> Option<InitialCase<R>> {
        let ranks = self.ranks.take()?;
        let case = self.case(&ranks);
        self.ranks = self.advance(ranks);
        Some(case)
    }
}
