//! Deduplicates successors against the visited set in batches.
//!
//! The visited set is far larger than any cache. So successors are buffered and looked up shard by
//! shard, and only the new ones are materialised as states.

use super::frontier::FrontierChunk;
use crate::network::global_state_encoding::EncodedGlobalState;
use crate::network::global_state_encoding::state_delta::StateDelta;
use crate::network::model::fingerprint::Fingerprint;
use crate::network::model::search_cluster::DistributedSearchEndpoint;
use crate::network::model::step::Step;
use crate::network::model::transition::RunStatus;
use crate::network::model::visited_set::VisitedSet;
use crate::network::successors::sink::{SuccessorInfo, SuccessorSink};
use crate::network::successors::{StateExpansionResult, SuccessorGenerator};

/// The number of buffered successors that triggers a lookup in the visited set. A batch may exceed
/// it by the successors of one state.
const BATCH: usize = 1 << 14;
/// The maximum size of the cache of recent fingerprints. Steps of different processes mostly
/// commute, so most successors were just generated from a neighbouring state.
const RECENT: usize = 1 << 14;

/// A successor that has not been looked up in the visited set yet.
#[derive(Clone, Copy)]
struct PendingSuccessor {
    fingerprint: Fingerprint,
    parent: u32,
    successor: u32,
    encoding: PendingEncoding,
    /// The index in `to_check` of the history and status on which the requirements must be checked
    /// if the successor is new. It is out of range if there are none.
    check: u32,
}

/// The data from which a buffered successor is encoded if it is new.
#[derive(Clone, Copy)]
enum PendingEncoding {
    /// The changes to the parent, with their edits in the batch's `edits`.
    Delta(StateDelta),
    /// The start and end of the whole state in the batch's `states`.
    Whole(u32, u32),
}

/// A sink that buffers successors, filters out visited ones, and packs the rest into frontier
/// chunks.
pub(crate) struct SuccessorBatch<'v> {
    visited: &'v VisitedSet,
    /// The connection to the hosts that hold the other partitions of the visited set, if the search
    /// is distributed.
    pub(crate) hosts: Option<&'v DistributedSearchEndpoint>,
    /// The frontier chunk being filled with new states, which moves to `chunks` when it is full.
    open: FrontierChunk,
    /// The number of states in a full frontier chunk.
    size: usize,
    /// A direct-mapped cache of recent fingerprints, indexed by their low bits. Its length is a
    /// power of two.
    recent: Vec<Fingerprint>,
    parent: u32,
    pub(crate) successors: u32,
    chunks: Vec<FrontierChunk>,
    /// The requirement violations in newly found states, as (requirement bits, frontier chunk
    /// index, state index).
    violated: Vec<(u64, u32, u32)>,
    fired_rules: u64,
    words: Vec<u32>,
    reported: std::cell::Cell<u64>,
    pending: Vec<PendingSuccessor>,
    /// For each buffered successor, the fingerprint of its symmetry orbit, which is looked up in
    /// the visited set.
    orbits: Vec<Fingerprint>,
    /// The indices of the buffered successors that may still be new.
    candidates: Vec<u32>,
    edits: Vec<u32>,
    states: Vec<u32>,
    to_check: Vec<(u32, RunStatus)>,
    is_new: Vec<bool>,
}

impl<'v> SuccessorBatch<'v> {
    pub(crate) fn new(
        visited: &'v VisitedSet,
        parents: &FrontierChunk,
        number: u32,
        size: usize,
    ) -> Self {
        let mut open = FrontierChunk::new(number, visited.bits() > 64);
        open.reserve_like(parents, size.min(2 * parents.len()));
        let mut recent = vec![0; (2 * parents.len()).next_power_of_two().clamp(2, RECENT)];
        // No slot may start with a fingerprint that maps to it, or that would be a false hit.
        recent[0] = 1;
        let capacity = BATCH.min(4 * parents.len()) + 256;
        Self {
            visited,
            hosts: None,
            open,
            size,
            recent,
            parent: 0,
            successors: 0,
            chunks: Vec::new(),
            violated: Vec::new(),
            fired_rules: 0,
            words: Vec::new(),
            reported: std::cell::Cell::new(0),
            pending: Vec::with_capacity(capacity),
            orbits: Vec::with_capacity(capacity),
            candidates: Vec::new(),
            edits: Vec::new(),
            states: Vec::new(),
            to_check: Vec::new(),
            is_new: Vec::new(),
        }
    }

    /// Returns the frontier chunks of new states, the requirement violations in them, and the bit
    /// set of protocol rules that fired.
    pub(crate) fn finish(mut self) -> (Vec<FrontierChunk>, Vec<(u64, u32, u32)>, u64) {
        if self.open.len() > 0 {
            self.chunks.push(self.open.pack());
        }
        (self.chunks, self.violated, self.fired_rules)
    }

    /// Returns the approximate size in bytes of the completed frontier chunks of new states.
    pub(crate) fn bytes(&self) -> u64 {
        self.chunks.iter().map(FrontierChunk::bytes).sum()
    }

    /// Returns the number of new states found since the last call.
    pub(crate) fn unreported(&self) -> u64 {
        let all = (self.chunks.len() * self.size + self.open.len()) as u64;
        all - self.reported.replace(all)
    }

    /// Returns true if enough successors are buffered to look them up in the visited set.
    pub(crate) fn is_full(&self) -> bool {
        self.pending.len() >= BATCH
    }

    /// Buffers the successors of the state at index `parent`.
    #[inline]
    pub(crate) fn expand(
        &mut self,
        expander: &mut SuccessorGenerator<'_>,
        parent: u32,
        (words, fingerprint): (&[u32], Fingerprint),
    ) -> StateExpansionResult {
        // A step that only repeats messages in flight leads back to the parent.
        self.remember(fingerprint);
        (self.parent, self.successors) = (parent, 0);
        let expanded = expander.expand(words, fingerprint, self);
        self.edits.extend_from_slice(&expander.edits);
        expanded
    }

    /// Puts a fingerprint into the cache of recent ones, and returns true if it was there.
    #[inline]
    fn remember(&mut self, fingerprint: Fingerprint) -> bool {
        let index = fingerprint as usize & (self.recent.len() - 1);
        std::mem::replace(&mut self.recent[index], fingerprint) == fingerprint
    }

    /// Inserts the pending successors into the visited set, and leaves the new ones in
    /// `candidates`. Which ones are new is unpredictable, so both filters avoid branching on it.
    fn find_new(&mut self) {
        self.candidates.resize(self.orbits.len(), 0);
        let (mask, mut count) = (self.visited.mask(), 0);
        for index in 0..self.orbits.len() {
            let orbit = self.orbits[index];
            (self.orbits[count], self.candidates[count]) = (orbit, index as u32);
            count += usize::from(!self.remember(orbit & mask));
        }
        match self.hosts {
            None => self.visited.insert_all(&self.orbits[..count], &mut self.is_new),
            Some(hosts) => hosts.insert_all(self.visited, &self.orbits[..count], &mut self.is_new),
        }
        let mut new = 0;
        for at in 0..count {
            self.candidates[new] = self.candidates[at];
            new += usize::from(self.is_new[at]);
        }
        self.candidates.truncate(new);
    }

    /// Looks up the pending successors of `chunk`, appends the new ones to the frontier, and checks
    /// them against the unviolated requirements.
    pub(crate) fn flush(
        &mut self,
        chunk: &FrontierChunk,
        expander: &mut SuccessorGenerator<'_>,
        unviolated: u64,
    ) {
        self.find_new();
        for index in &self.candidates {
            let (one, at) = (&self.pending[*index as usize], self.chunks.len());
            if let Some((observations, status)) = self.to_check.get(one.check as usize) {
                let violated = expander.tables.violations(*observations, *status) & unviolated;
                if violated != 0 {
                    self.violated.push((violated, at as u32, self.open.len() as u32));
                }
            }
            let append = |out: &mut Vec<u32>| match &one.encoding {
                PendingEncoding::Whole(start, end) => {
                    out.extend_from_slice(&self.states[*start as usize..*end as usize])
                }
                PendingEncoding::Delta(delta) => {
                    let words = chunk.get(one.parent as usize).0;
                    let (state, fifo) =
                        (EncodedGlobalState { words, n: expander.n }, expander.scope.fifo);
                    delta.write_successor(state, &self.edits, fifo, &expander.tables, out);
                }
            };
            self.open.push_with(append, one.fingerprint, one.parent, one.successor);
            if self.open.len() == self.size {
                self.chunks.push(self.open.pack());
            }
        }
        self.pending.clear();
        self.orbits.clear();
        self.edits.clear();
        self.states.clear();
        self.to_check.clear();
    }
}

impl SuccessorSink for SuccessorBatch<'_> {
    const NEEDS_NO_OPS: bool = false;

    #[inline]
    fn self_loop(&mut self, _: Step, fired_rules: u64) {
        self.successors += 1;
        self.fired_rules |= fired_rules;
    }

    #[inline(always)]
    fn offer(&mut self, offer: &SuccessorInfo<'_>, write: &mut dyn FnMut(&mut Vec<u32>)) {
        let encoding = match offer.delta {
            // The generator's edits are appended when the parent has been expanded.
            Some(delta) => {
                let (offset, (start, end)) = (self.edits.len() as u32, delta.edits);
                PendingEncoding::Delta(StateDelta {
                    edits: (offset + start, offset + end),
                    ..delta
                })
            }
            None => {
                let start = self.states.len() as u32;
                write(&mut self.words);
                self.states.extend_from_slice(&self.words);
                PendingEncoding::Whole(start, self.states.len() as u32)
            }
        };
        let check = offer.to_check.map_or(u32::MAX, |to_check| {
            self.to_check.push(to_check);
            self.to_check.len() as u32 - 1
        });
        self.orbits.push(offer.orbit);
        let (fingerprint, parent, successor) = (offer.fingerprint, self.parent, self.successors);
        self.pending.push(PendingSuccessor { fingerprint, parent, successor, encoding, check });
        self.successors += 1;
        self.fired_rules |= offer.fired_rules;
    }
}
