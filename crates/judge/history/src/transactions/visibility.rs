//! Adds the commit-order constraints of read atomic and causal consistency.
//!
//! The reads determine which transactions are visible to which. A visible writer of a key must
//! commit before the writer of the version that was read (Biswas and Enea, OOPSLA 2019, section 3),
//! so both levels are decided without a search.

use rustc_hash::FxHashMap;

use super::constraints::{CommitOrderConstraints, CommitOrderFailure};
use super::{InternedMicroOp, NONE};
use crate::limits::{Limits, StopReason};

/// A read of a version that another transaction wrote, or of the initial version.
#[derive(Clone, Copy)]
struct ExternalRead {
    reader: u32,
    key: u32,
    version: u32,
}

/// A transaction that wrote a key, and the version that it installed.
#[derive(Clone, Copy)]
struct VersionWriter {
    transaction: u32,
    version: u32,
}

impl<'a> CommitOrderConstraints<'a> {
    /// Returns the keys and versions that transaction `at` writes, or reads if `is_write` is false.
    fn accesses(&self, at: u32, is_write: bool) -> impl Iterator<Item = (u32, u32)> + use<'a> {
        let steps = self.all.accesses_of(at).iter().zip(&self.versions.of_step[self.all.steps(at)]);
        let is_wanted = move |(access, version): &(&InternedMicroOp, &u32)| {
            access.is_write() == is_write && **version != NONE
        };
        steps.filter(is_wanted).map(|(access, version)| (access.key(), *version))
    }

    /// Returns the transactions that `at` read from. A list read reads from the writers of all its
    /// elements, apart from the reader's own appends.
    fn sources(&self, at: u32) -> Vec<u32> {
        let mut sources = Vec::new();
        for (key, version) in self.accesses(at, false) {
            let first = if self.all.has_lists() { 0 } else { version.saturating_sub(1) };
            sources.extend(&self.versions.writers.of(key)[first as usize..version as usize]);
        }
        sources.sort_unstable();
        sources.dedup();
        sources
    }

    /// Adds the commit-order constraint that a writer visible to the reading transaction commits no
    /// later than the writer of the version that was read.
    fn require_not_newer(
        &mut self,
        read: ExternalRead,
        visible: VersionWriter,
    ) -> Result<(), CommitOrderFailure> {
        match self.versions.writer(read.key, read.version) {
            Some(_) if self.all.has_lists() && visible.version <= read.version => {}
            Some(source) if source == visible.transaction => {}
            Some(source) if !self.all.has_lists() => {
                // Route the edge through a node owned by the reader, so that any cycle through it
                // includes the reader.
                let reader_node = self.graph.add_node(read.reader, 0);
                self.graph.add_edge(visible.transaction, reader_node);
                self.graph.add_edge(reader_node, source);
            }
            _ => return Err(CommitOrderFailure::Violated(vec![read.reader, visible.transaction])),
        }
        Ok(())
    }

    pub(super) fn add_atomic_visibility(
        &mut self,
        limits: Limits,
    ) -> Result<(), CommitOrderFailure> {
        let mut of_session: FxHashMap<(u32, u32), VersionWriter> = FxHashMap::default();
        let mut reads: FxHashMap<u32, u32> = FxHashMap::default();
        for reader in self.all.indices().filter(|at| self.all.is_committed(*at)) {
            if let Some(why) = limits.reached_at(reader as usize) {
                return Err(CommitOrderFailure::Stopped(why));
            }
            reads.clear();
            reads.extend(self.accesses(reader, false));
            for transaction in self.sources(reader) {
                for (key, written) in self.accesses(transaction, true) {
                    if let Some(&version) = reads.get(&key) {
                        let visible = VersionWriter { transaction, version: written };
                        self.require_not_newer(ExternalRead { reader, key, version }, visible)?;
                    }
                }
            }
            let process = self.all.records[reader as usize].process;
            if self.previous.is_empty() || process == NONE {
                continue;
            }
            for (key, version) in self.accesses(reader, false) {
                if let Some(visible) = of_session.get(&(process, key)) {
                    self.require_not_newer(ExternalRead { reader, key, version }, *visible)?;
                }
            }
            for (key, version) in self.accesses(reader, true) {
                of_session.insert((process, key), VersionWriter { transaction: reader, version });
            }
        }
        Ok(())
    }

    /// Adds the constraints of causal consistency, tracking causality with vector clocks that have
    /// one entry per chain of a chain cover.
    pub(super) fn add_causal_visibility(
        &mut self,
        limits: Limits,
    ) -> Result<(), CommitOrderFailure> {
        let (all, versions) = (self.all, self.versions);
        let mut order =
            self.graph.sort(&self.graph.successors()).map_err(CommitOrderFailure::Violated)?;
        order.retain(|at| versions.took_effect[*at as usize]);
        // A chain follows a session. Once the session ends, another transaction may continue the
        // chain.
        let mut is_last = vec![true; all.len()];
        self.previous.iter().filter(|at| **at != NONE).for_each(|at| is_last[*at as usize] = false);
        let (mut tails, mut chain_of): (Vec<u32>, _) = (Vec::new(), vec![0; all.len()]);
        // Each clock entry is the 1-based position in `order` of the latest visible transaction of
        // a chain.
        let mut clocks: Vec<Vec<u32>> = vec![Vec::new(); all.len()];
        // For each key and chain, the writers with their positions in `order`.
        let mut writers: Vec<FxHashMap<usize, Vec<(u32, VersionWriter)>>> =
            vec![FxHashMap::default(); all.keys.len()];
        let mut bytes = 0;
        for (position, &reader) in (1..).zip(&order) {
            let previous = self.previous.get(reader as usize).copied().filter(|at| *at != NONE);
            let mut clock = vec![0; tails.len() + 1];
            for cause in self.sources(reader).into_iter().chain(previous) {
                clock
                    .iter_mut()
                    .zip(&clocks[cause as usize])
                    .for_each(|(own, its)| *own = *its.max(own));
            }
            for (key, version) in self.accesses(reader, false) {
                let known =
                    versions.writer(key, version).map_or(&[][..], |at| &clocks[at as usize]);
                for (&chain, writers) in &writers[key as usize] {
                    let visible = &writers[..writers.partition_point(|one| one.0 <= clock[chain])];
                    // A writer that the read's source has seen already commits before it, so needs
                    // no edge.
                    let is_unseen_by_source = |one: &&(u32, VersionWriter)| {
                        known.get(chain).is_none_or(|seen| *seen < one.0)
                    };
                    if let Some((_, visible)) = visible.last().filter(is_unseen_by_source) {
                        self.require_not_newer(ExternalRead { reader, key, version }, *visible)?;
                    }
                }
            }
            let is_tail = |at: &u32| {
                tails[chain_of[*at as usize]] == clocks[*at as usize][chain_of[*at as usize]]
            };
            let is_free = |chain: &usize| {
                clock[*chain] == tails[*chain]
                    && is_last[order[tails[*chain] as usize - 1] as usize]
            };
            let own = previous.filter(is_tail).map(|at| chain_of[at as usize]);
            let chain = own.or_else(|| (0..tails.len()).find(is_free)).unwrap_or(tails.len());
            tails.resize(tails.len().max(chain + 1), 0);
            (tails[chain], clock[chain], chain_of[reader as usize]) = (position, position, chain);
            for (key, version) in self.accesses(reader, true) {
                let writer = (position, VersionWriter { transaction: reader, version });
                writers[key as usize].entry(chain).or_default().push(writer);
            }
            bytes += 4 * clock.len();
            clocks[reader as usize] = clock;
            if bytes > limits.bytes {
                return Err(CommitOrderFailure::Stopped(StopReason::Memory));
            }
            if let Some(why) = limits.reached_at(position as usize) {
                return Err(CommitOrderFailure::Stopped(why));
            }
        }
        Ok(())
    }
}
