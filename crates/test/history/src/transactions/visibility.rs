//! The constraints of read atomic and of causal consistency.
//!
//! Reads fix which transactions are visible to each other. A visible writer of a key must commit
//! before the version that was read (Biswas and Enea, OOPSLA 2019, section 3). So both levels are
//! decided without a search.

use rustc_hash::FxHashMap;

use super::constraints::{Constraints, Unsolved};
use super::{Access, NONE};
use crate::search::{Limits, Spent};

/// A read of a transaction from another one, or of the initial version.
#[derive(Clone, Copy)]
struct Read {
    reader: u32,
    key: u32,
    version: u32,
}

/// A transaction that wrote a key, and the version that it made.
#[derive(Clone, Copy)]
struct Writer {
    transaction: u32,
    version: u32,
}

impl<'a> Constraints<'a> {
    /// The keys that a transaction reads or writes, each with the version.
    fn accesses(&self, at: u32, is_write: bool) -> impl Iterator<Item = (u32, u32)> + use<'a> {
        let steps = self.all.accesses_of(at).iter().zip(&self.versions.of_step[self.all.steps(at)]);
        let is_wanted = move |(access, version): &(&Access, &u32)| {
            access.is_write() == is_write && **version != NONE
        };
        steps.filter(is_wanted).map(|(access, version)| (access.key(), *version))
    }

    /// The transactions that one has read from. A list shows all its writers.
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

    /// Requires that a visible writer's version is not newer than the one that was read.
    fn require(&mut self, read: Read, visible: Writer) -> Result<(), Unsolved> {
        match self.versions.writer(read.key, read.version) {
            Some(_) if self.all.has_lists() && visible.version <= read.version => {}
            Some(source) if source == visible.transaction => {}
            Some(source) if !self.all.has_lists() => {
                // The node between them makes the reader part of a cycle that is found.
                let because = self.graph.add_node(read.reader, 0);
                self.graph.add_edge(visible.transaction, because);
                self.graph.add_edge(because, source);
            }
            _ => return Err(Unsolved::Violated(vec![read.reader, visible.transaction])),
        }
        Ok(())
    }

    pub(super) fn add_atomic_visibility(&mut self) -> Result<(), Unsolved> {
        let mut of_session: FxHashMap<(u32, u32), Writer> = FxHashMap::default();
        let mut reads: FxHashMap<u32, u32> = FxHashMap::default();
        for reader in self.all.places().filter(|at| self.all.is_committed(*at)) {
            reads.clear();
            reads.extend(self.accesses(reader, false));
            for transaction in self.sources(reader) {
                for (key, written) in self.accesses(transaction, true) {
                    if let Some(&version) = reads.get(&key) {
                        let visible = Writer { transaction, version: written };
                        self.require(Read { reader, key, version }, visible)?;
                    }
                }
            }
            let process = self.all.records[reader as usize].process;
            if self.previous.is_empty() || process == NONE {
                continue;
            }
            for (key, version) in self.accesses(reader, false) {
                if let Some(visible) = of_session.get(&(process, key)) {
                    self.require(Read { reader, key, version }, *visible)?;
                }
            }
            for (key, version) in self.accesses(reader, true) {
                of_session.insert((process, key), Writer { transaction: reader, version });
            }
        }
        Ok(())
    }

    /// Follows causality by vector clocks. They have an entry for each chain of a cover by chains.
    pub(super) fn add_causal_visibility(&mut self, limits: Limits) -> Result<(), Unsolved> {
        let (all, versions) = (self.all, self.versions);
        let mut order = self.graph.sort(&self.graph.successors()).map_err(Unsolved::Violated)?;
        order.retain(|at| versions.took_effect[*at as usize]);
        // A chain goes on within a session. Another transaction takes it over at the session's end.
        let mut is_last = vec![true; all.len()];
        self.previous.iter().filter(|at| **at != NONE).for_each(|at| is_last[*at as usize] = false);
        let (mut tails, mut chain_of): (Vec<u32>, _) = (Vec::new(), vec![0; all.len()]);
        // An entry is the place in `order`, from 1, of the latest visible transaction of a chain.
        let mut clocks: Vec<Vec<u32>> = vec![Vec::new(); all.len()];
        // For each key and chain, the writers with their places.
        let mut writers: Vec<FxHashMap<usize, Vec<(u32, Writer)>>> =
            vec![FxHashMap::default(); all.keys.len()];
        let mut bytes = 0;
        for (place, &reader) in (1..).zip(&order) {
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
                    // What the source has seen commits before it anyway.
                    let is_news =
                        |one: &&(u32, Writer)| known.get(chain).is_none_or(|seen| *seen < one.0);
                    if let Some((_, visible)) = visible.last().filter(is_news) {
                        self.require(Read { reader, key, version }, *visible)?;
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
            (tails[chain], clock[chain], chain_of[reader as usize]) = (place, place, chain);
            for (key, version) in self.accesses(reader, true) {
                let writer = (place, Writer { transaction: reader, version });
                writers[key as usize].entry(chain).or_default().push(writer);
            }
            bytes += 4 * clock.len();
            clocks[reader as usize] = clock;
            if bytes > limits.bytes {
                return Err(Unsolved::Stopped(Spent::Memory));
            }
            if place % 1024 == 0 && limits.is_late() {
                return Err(Unsolved::Stopped(Spent::Time));
            }
        }
        Ok(())
    }
}
