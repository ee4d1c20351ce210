//! Infers the ordering constraints that the reads-from relation forces on register accesses.
//!
//! If `r` reads from `w`, and `v` is another write to the same register, then `v` is not between
//! them. Rule 1: if `v` precedes `r`, it precedes `w`. Rule 2: if `v` follows `w`, it follows `r`.
//! The rules are applied up to a fixed point (as in Zennou, Bouajjani, Enea and Erradi, "Gradual
//! consistency checking", CAV 2019). A cycle proves that no legal order exists.
//!
//! The accesses form totally ordered chains, one per process, so the predecessors of an access are
//! represented by a vector clock (Mattern 1989). One round takes O(accesses × chains) time and
//! memory.

use std::time::Instant;

use crate::consistency::reads_from::{ReadSource, RegisterAccess};
use crate::search::{Limits, StopReason};

/// The writes to one register within one chain (a process, or a single indeterminate access), in
/// program order.
#[derive(Clone)]
struct ProcessRegisterWrites {
    chain: u32,
    all: Vec<u32>,
}

/// The partial order of accesses that every legal total order must extend.
#[derive(Clone)]
pub(crate) struct ForcedPartialOrder<'a> {
    pub(crate) all: &'a [RegisterAccess],
    /// The accesses of each chain (a process, or a single indeterminate access), in program order.
    pub(crate) chains: Vec<Vec<u32>>,
    /// For each register access, the accesses that a direct ordering edge places after it.
    pub(crate) successors: Vec<Vec<u32>>,
    chain: Vec<u32>,
    /// The 1-based position of each access in its chain (a process, or a single indeterminate
    /// access).
    position: Vec<u32>,
    /// The vector clock of each access: how many accesses of each chain precede it, counting
    /// itself.
    clocks: Vec<u32>,
    /// The writes to each register, grouped by chain (a process, or a single indeterminate access).
    writes: Vec<Vec<ProcessRegisterWrites>>,
}

/// The outcome of inferring ordering constraints: `Ok(true)` at a fixed point, `Ok(false)` on a
/// contradiction, or the limit that stopped the inference.
pub(crate) type SaturationResult = Result<bool, StopReason>;

impl<'a> ForcedPartialOrder<'a> {
    /// Builds the union of program order and reads-from. An indeterminate access follows the
    /// earlier accesses of its process but does not precede the later ones.
    pub(crate) fn new(
        all: &'a [RegisterAccess],
        keys: u32,
        limits: Limits,
    ) -> Result<Self, StopReason> {
        let processes = all.iter().map(|one| one.process + 1).max().unwrap_or(0);
        let mut of_process: Vec<Option<u32>> = vec![None; processes as usize];
        let count = all.len();
        let mut forced = Self {
            all,
            chains: Vec::new(),
            successors: vec![Vec::new(); count],
            chain: Vec::with_capacity(count),
            position: Vec::with_capacity(count),
            clocks: Vec::new(),
            writes: vec![Vec::new(); keys as usize],
        };
        for (at, one) in (0_u32..).zip(all) {
            let own = &mut of_process[one.process as usize];
            if let Some(chain) = *own
                && let Some(before) = forced.chains[chain as usize].last()
            {
                forced.successors[*before as usize].push(at);
            }
            let fresh = forced.chains.len() as u32;
            let chain = if one.returned.is_some() { *own.get_or_insert(fresh) } else { fresh };
            if chain == fresh {
                forced.chains.push(Vec::new());
            }
            forced.add_to_chain(at, chain);
        }
        for (at, one) in (0_u32..).zip(all) {
            if let ReadSource::Write(write) = one.source {
                forced.successors[write as usize].push(at);
            }
        }
        let entries = count.saturating_mul(forced.chains.len());
        if entries.saturating_mul(4) > limits.bytes.min(MAX_CLOCK_ENTRIES * 4) {
            return Err(StopReason::Memory);
        }
        forced.clocks = vec![0; entries];
        Ok(forced)
    }

    fn add_to_chain(&mut self, at: u32, chain: u32) {
        let of_chain = &mut self.chains[chain as usize];
        of_chain.push(at);
        self.chain.push(chain);
        self.position.push(of_chain.len() as u32);
        let one = &self.all[at as usize];
        if !one.writes {
            return;
        }
        let writes = &mut self.writes[one.key as usize];
        match writes.iter_mut().find(|writes| writes.chain == chain) {
            Some(writes) => writes.all.push(at),
            None => writes.push(ProcessRegisterWrites { chain, all: vec![at] }),
        }
    }

    fn clock(&self, at: u32) -> &[u32] {
        let chains = self.chains.len();
        &self.clocks[at as usize * chains..][..chains]
    }

    /// Returns whether access `one` equals access `other` or is forced to precede it.
    pub(crate) fn is_before(&self, one: u32, other: u32) -> bool {
        self.clock(other)[self.chain[one as usize] as usize] >= self.position[one as usize]
    }

    /// Returns the accesses in a topological order. The vector clocks must be up to date.
    pub(crate) fn topological_order(&self) -> Vec<u32> {
        let mut all: Vec<u32> = (0..self.all.len() as u32).collect();
        all.sort_by_cached_key(|at| self.clock(*at).iter().sum::<u32>());
        all
    }

    /// Returns the causal view of one process's chain of accesses, as history indices: a
    /// topological order in which another access precedes one of the chain only if it must. `order`
    /// comes from [`ForcedPartialOrder::topological_order`].
    pub(crate) fn view(&self, chain: u32, order: &[u32]) -> Vec<usize> {
        let (chain, mut view) = (&self.chains[chain as usize], order.to_vec());
        view.sort_by_cached_key(|at| chain.partition_point(|own| !self.is_before(*at, *own)));
        view.into_iter().map(|at| self.all[at as usize].history_index as usize).collect()
    }

    /// Recomputes all vector clocks. Returns false if the order has a cycle.
    pub(crate) fn update_clocks(&mut self) -> bool {
        let chains = self.chains.len();
        let mut in_degree = vec![0_u32; self.all.len()];
        self.successors.iter().flatten().for_each(|at| in_degree[*at as usize] += 1);
        let mut next: Vec<u32> = (0..self.all.len() as u32).collect();
        next.retain(|at| in_degree[*at as usize] == 0);
        self.clocks.fill(0);
        let mut done = 0;
        let mut clock = vec![0; chains];
        while let Some(at) = next.pop() {
            done += 1;
            let from = at as usize * chains;
            self.clocks[from + self.chain[at as usize] as usize] = self.position[at as usize];
            clock.copy_from_slice(&self.clocks[from..from + chains]);
            for to in &self.successors[at as usize] {
                let later = &mut self.clocks[*to as usize * chains..][..chains];
                later.iter_mut().zip(&clock).for_each(|(later, one)| *later = (*one).max(*later));
                in_degree[*to as usize] -= 1;
                if in_degree[*to as usize] == 0 {
                    next.push(*to);
                }
            }
        }
        done == self.all.len()
    }

    /// Adds the ordering edges that the reads force, up to a fixed point. Applies both rules
    /// (another write that precedes a read precedes its source; one that follows the source follows
    /// the read) to all reads, or only the first to the reads of the selected chains. The first
    /// suffices for one chain, whose reads are already ordered.
    pub(crate) fn saturate(
        &mut self,
        selected: Option<&[u32]>,
        limits: Limits,
    ) -> SaturationResult {
        let readers = self.readers(selected);
        loop {
            if limits.deadline.is_some_and(|deadline| Instant::now() >= deadline) {
                return Err(StopReason::Time);
            }
            if !self.update_clocks() {
                return Ok(false);
            }
            let mut edges = Vec::new();
            if !readers
                .iter()
                .all(|reader| self.infer_from_read(*reader, selected.is_none(), &mut edges))
            {
                return Ok(false);
            }
            if edges.is_empty() {
                return Ok(true);
            }
            edges.into_iter().for_each(|(from, to)| self.successors[from as usize].push(to));
        }
    }

    /// Returns whether, for each read of one process's chain, every other write to its register
    /// that precedes it already precedes its source. The vector clocks must be up to date.
    pub(crate) fn is_saturated(&self, selected: u32) -> bool {
        let mut edges = Vec::new();
        let fits =
            |reader: &u32| self.infer_from_read(*reader, false, &mut edges) && edges.is_empty();
        self.readers(Some(&[selected])).iter().all(fits)
    }

    /// Returns the reads of the selected processes' chains, or of all, from which ordering edges
    /// must be inferred. Of the reads in one chain with the same source, the last suffices.
    fn readers(&self, selected: Option<&[u32]>) -> Vec<u32> {
        let mut last = vec![(u32::MAX, u32::MAX); self.all.len()];
        let mut readers = Vec::new();
        let all: Vec<u32> = (0..self.chains.len() as u32).collect();
        for number in selected.unwrap_or(&all).iter().copied() {
            for at in self.chains[number as usize].iter().rev() {
                match self.all[*at as usize].source {
                    ReadSource::Initial => readers.push(*at),
                    ReadSource::Write(write) if last[write as usize].0 != number => {
                        last[write as usize] = (number, *at);
                        readers.push(*at);
                    }
                    _ => {}
                }
            }
        }
        readers
    }

    /// Appends the ordering edges that one read forces: earlier writes precede its source and, with
    /// `both_rules`, writes after its source follow the read. Returns false if the value read had
    /// already been overwritten.
    fn infer_from_read(&self, reader: u32, both_rules: bool, edges: &mut Vec<(u32, u32)>) -> bool {
        let one = &self.all[reader as usize];
        let source = match one.source {
            ReadSource::Write(write) => Some(write),
            _ => None,
        };
        for writes in &self.writes[one.key as usize] {
            // From the viewpoint of other processes, an omitted write may precede everything.
            let counts =
                both_rules || source.is_none() || writes.chain == self.chain[reader as usize];
            let other = |at: &&u32| {
                let is_outside = self.all[**at as usize].source == ReadSource::Omitted;
                **at != reader && Some(**at) != source && (counts || !is_outside)
            };
            // Rule 1: the last write that precedes the read also precedes the read's source.
            let before = writes.all.partition_point(|at| self.is_before(*at, reader));
            if let Some(write) = writes.all[..before].iter().rev().find(other) {
                let Some(source) = source else { return false };
                if self.is_before(source, *write) {
                    return false;
                }
                if !self.is_before(*write, source) {
                    edges.push((*write, source));
                }
            }
            if !both_rules {
                continue;
            }
            // Rule 2: the first write that follows the read's source also follows the read.
            let comes_after = |at: &u32| source.is_none_or(|source| self.is_before(source, *at));
            let first_after = writes.all.partition_point(|at| !comes_after(at));
            if let Some(write) = writes.all[first_after..].iter().find(other)
                && !self.is_before(reader, *write)
            {
                edges.push((reader, *write));
            }
        }
        true
    }
}

/// The maximum number of 32-bit entries in all vector clocks together: 1 GiB.
const MAX_CLOCK_ENTRIES: usize = 1 << 28;
