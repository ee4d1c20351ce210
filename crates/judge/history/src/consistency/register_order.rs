//! Builds a sequentially consistent order of register accesses whose reads-from relation is known.
//!
//! A value is not overwritten until all its reads are ordered. The register contents therefore add
//! nothing to the progress of each process, and the number of configurations is at most the product
//! of the lengths of the processes.

use std::cmp::Reverse;

use crate::consistency::forced_order::ForcedPartialOrder;
use crate::consistency::reads_from::ReadSource;
use crate::consistency::sequential_search::TotalOrderBuilder;

/// One step of the search for a sequentially consistent order: the access ordered next, its
/// process's chain, and the previous value of its register.
#[derive(Clone, Copy)]
pub(crate) struct RegisterOrderStep {
    access: u32,
    chain: u32,
    before: u32,
}

/// A partially built total order of register accesses. A value is identified by the index of its
/// write; the initial values are numbered after all accesses.
pub(crate) struct RegisterOrderBuilder<'f> {
    forced: &'f ForcedPartialOrder<'f>,
    /// For each chain (a process, or a single indeterminate access), the number of its accesses
    /// ordered so far.
    positions: Vec<u32>,
    remaining: usize,
    /// For each access, the number of its predecessors that are not yet ordered.
    unmet_predecessors: Vec<u32>,
    /// The value of each register after the accesses ordered so far, identified by the index of its
    /// write.
    values: Vec<u32>,
    /// For each value, the number of its reads that are not yet ordered.
    pending_reads: Vec<u32>,
    /// For each access, the time by which it had taken effect: the earliest of its own completion
    /// and those of the reads of its value; `u32::MAX` if none of them completed.
    effect_deadlines: Vec<u32>,
}

impl<'f> RegisterOrderBuilder<'f> {
    pub(crate) fn new(forced: &'f ForcedPartialOrder<'f>, keys: u32) -> Self {
        let count = forced.all.len() as u32;
        let mut registers = Self {
            forced,
            positions: vec![0; forced.chains.len()],
            remaining: forced.all.len(),
            unmet_predecessors: vec![0; forced.all.len()],
            values: (count..count + keys).collect(),
            pending_reads: vec![0; (count + keys) as usize],
            effect_deadlines: forced
                .all
                .iter()
                .map(|one| one.returned.unwrap_or(u32::MAX))
                .collect(),
        };
        forced
            .successors
            .iter()
            .flatten()
            .for_each(|at| registers.unmet_predecessors[*at as usize] += 1);
        for at in 0..count {
            if let Some(value) = registers.value_read(at) {
                registers.pending_reads[value as usize] += 1;
            }
            if let ReadSource::Write(write) = forced.all[at as usize].source {
                let effect_deadlines = registers.effect_deadlines[at as usize];
                let of_write = &mut registers.effect_deadlines[write as usize];
                *of_write = effect_deadlines.min(*of_write);
            }
        }
        registers
    }

    /// Returns the value that `access` must read, or `None` if it is unconstrained.
    fn value_read(&self, access: u32) -> Option<u32> {
        let one = &self.forced.all[access as usize];
        match one.source {
            ReadSource::Initial => Some(self.forced.all.len() as u32 + one.key),
            ReadSource::Write(write) => Some(write),
            ReadSource::Any | ReadSource::Omitted | ReadSource::Unwritten => None,
        }
    }
}

impl TotalOrderBuilder for RegisterOrderBuilder<'_> {
    type Step = RegisterOrderStep;

    fn is_done(&self) -> bool {
        self.remaining == 0
    }

    fn candidate_steps(&mut self, steps: &mut Vec<RegisterOrderStep>) -> bool {
        let base = steps.len();
        for (chain, position) in (0_u32..).zip(&self.positions) {
            let Some(&access) = self.forced.chains[chain as usize].get(*position as usize) else {
                continue;
            };
            if self.unmet_predecessors[access as usize] > 0 {
                continue;
            }
            let one = &self.forced.all[access as usize];
            let before = self.values[one.key as usize];
            let read = self.value_read(access);
            let own = u32::from(read == Some(before));
            let fits = read.is_none_or(|value| value == before);
            let overwrites = one.writes && self.pending_reads[before as usize] > own;
            if !fits || overwrites {
                continue;
            }
            let step = RegisterOrderStep { access, chain, before };
            // A legal read, or a write that is never read, can be ordered at once without losing
            // solutions.
            if !one.writes || self.pending_reads[access as usize] == 0 {
                steps.truncate(base);
                steps.push(step);
                return true;
            }
            steps.push(step);
        }
        steps[base..].sort_by_key(|step| Reverse(self.effect_deadlines[step.access as usize]));
        false
    }

    fn apply(&mut self, RegisterOrderStep { access, chain, .. }: RegisterOrderStep) {
        self.positions[chain as usize] += 1;
        self.remaining -= 1;
        for at in &self.forced.successors[access as usize] {
            self.unmet_predecessors[*at as usize] -= 1;
        }
        if let Some(value) = self.value_read(access) {
            self.pending_reads[value as usize] -= 1;
        }
        let one = &self.forced.all[access as usize];
        if one.writes {
            self.values[one.key as usize] = access;
        }
    }

    fn operation(&mut self, step: RegisterOrderStep) -> usize {
        self.forced.all[step.access as usize].history_index as usize
    }

    fn undo(&mut self, RegisterOrderStep { access, chain, before }: RegisterOrderStep) {
        self.positions[chain as usize] -= 1;
        self.remaining += 1;
        for at in &self.forced.successors[access as usize] {
            self.unmet_predecessors[*at as usize] += 1;
        }
        if let Some(value) = self.value_read(access) {
            self.pending_reads[value as usize] += 1;
        }
        self.values[self.forced.all[access as usize].key as usize] = before;
    }

    fn write_cache_key(&self, key: &mut Vec<u32>) {
        key.extend(&self.positions);
    }

    fn bytes(&self) -> usize {
        self.forced.all.len() * 32
    }
}
