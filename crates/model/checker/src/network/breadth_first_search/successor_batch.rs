//! Deduplicates successors against the visited set in batches.
//!
//! The visited set is far larger than any cache. So successors are buffered and looked up shard by
//! shard, and where possible only the new ones are materialised as states.

use super::frontier::FrontierChunk;
use crate::network::global_state_encoding::{EncodedGlobalState, LinkSemantics};
use crate::network::model::fingerprint::Fingerprint;
use crate::network::model::search_cluster::DistributedSearchEndpoint;
use crate::network::model::step::Step;
use crate::network::model::transition::RunStatus;
use crate::network::model::visited_set::VisitedSet;
use crate::network::successors::sink::{
    FaultFreeStep, SuccessorInfo, SuccessorSink, write_simple_successor,
};
use crate::network::successors::successor_fast_path::{FastPathMiss, FastPathSuccessor};
use crate::network::successors::{StateExpansionResult, SuccessorGenerator};

/// The number of buffered successors that triggers a lookup in the visited set. A batch may exceed
/// it by the successors of one state.
const BATCH: usize = 1 << 14;
/// The maximum size of the cache of recent fingerprints. Steps of different processes mostly
/// commute, so most successors were just generated from a neighbouring state.
const RECENT: usize = 1 << 14;

/// A compact reference to a step without crashes or common coin tosses: the id of the resulting run
/// history, the process and the index of the cached transition.
#[derive(Clone, Copy)]
struct SimpleStepRef {
    observations: u32,
    process: u16,
    cached_index: u32,
}

/// A successor that has not been looked up in the visited set yet.
#[derive(Clone, Copy)]
struct PendingSuccessor {
    fingerprint: Fingerprint,
    parent: u32,
    successor: u32,
    /// The data needed to build the successor state later, if its step involves no crash or common
    /// coin toss and so takes the cheaper path.
    simple: Option<SimpleStepRef>,
    /// The end offset in the buffer `payloads` of this successor's data: the indices of the
    /// consumed messages if the state is built later, otherwise the encoded state.
    end: u32,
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
    payloads: Vec<u32>,
    /// The pending successors whose requirements must be checked if they are new.
    to_check: Vec<(u32, u32, RunStatus)>,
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
            payloads: Vec::new(),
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

    /// Buffers the successors of the state at index `parent`, using the fast path if possible.
    #[inline]
    pub(crate) fn expand(
        &mut self,
        expander: &mut SuccessorGenerator<'_>,
        parent: u32,
        (words, fingerprint): (&[u32], Fingerprint),
    ) -> StateExpansionResult {
        let state = EncodedGlobalState { words, n: expander.n };
        (self.parent, self.successors) = (parent, 0);
        let Some(shortcuts) = &mut expander.shortcuts else {
            return expander.expand(words, fingerprint, self);
        };
        match shortcuts.expand(&expander.tables, (state, fingerprint as u64)) {
            Ok(successors) => {
                self.add_fast_successors(state, successors.found);
                self.successors = successors.count.into();
                successors.expanded
            }
            Err(miss) => {
                let expanded = expander.expand(words, fingerprint, self);
                if let (FastPathMiss::Unknown, Some(shortcuts)) = (miss, &mut expander.shortcuts) {
                    shortcuts.learn(&mut expander.tables, state);
                }
                expanded
            }
        }
    }

    /// Buffers the successors that the table-driven fast path produced. The protocol rules that
    /// they fire were recorded when its tables were filled.
    #[inline]
    fn add_fast_successors(&mut self, state: EncodedGlobalState<'_>, found: &[FastPathSuccessor]) {
        let (lost, before) = (u32::from(!state.messages().is_empty()), state.observations());
        let status = RunStatus { down: 0, traitors: 0, complete: false, lost };
        let (parent, end) = (self.parent, self.payloads.len() as u32);
        let last = self.recent.len() - 1;
        for &FastPathSuccessor {
            fingerprint,
            cached: cached_index,
            observations,
            process,
            successor,
        } in found
        {
            let fingerprint = Fingerprint::from(fingerprint);
            if std::mem::replace(&mut self.recent[fingerprint as usize & last], fingerprint)
                == fingerprint
            {
                continue;
            }
            if observations != before {
                self.to_check.push((self.pending.len() as u32, observations, status));
            }
            let (simple, successor) =
                (Some(SimpleStepRef { observations, process, cached_index }), successor.into());
            self.orbits.push(fingerprint);
            self.pending.push(PendingSuccessor { fingerprint, parent, successor, simple, end });
        }
    }

    #[inline]
    fn enqueue(&mut self, offer: &SuccessorInfo<'_>, simple: Option<SimpleStepRef>) {
        if let Some((observations, status)) = offer.to_check {
            self.to_check.push((self.pending.len() as u32, observations, status));
        }
        self.orbits.push(offer.orbit);
        let (parent, successor) = (self.parent, self.successors);
        let end = self.payloads.len() as u32;
        self.pending.push(PendingSuccessor {
            fingerprint: offer.fingerprint,
            parent,
            successor,
            simple,
            end,
        });
        self.successors += 1;
        self.fired_rules |= offer.fired_rules;
    }

    /// Looks up the pending successors of `chunk`, appends the new ones to the frontier, and checks
    /// them against the unviolated requirements.
    pub(crate) fn flush(
        &mut self,
        chunk: &FrontierChunk,
        expander: &mut SuccessorGenerator<'_>,
        unviolated: u64,
    ) {
        let links = LinkSemantics::of(expander.scope, false);
        match self.hosts {
            None => self.visited.insert_all(&self.orbits, &mut self.is_new),
            Some(hosts) => hosts.insert_all(self.visited, &self.orbits, &mut self.is_new),
        }
        let mut to_check = self.to_check.iter().peekable();
        let mut begin = 0;
        for (k, one) in self.pending.iter().enumerate() {
            let payloads = &self.payloads[begin..one.end as usize];
            begin = one.end as usize;
            let status = to_check.next_if(|(at, ..)| *at as usize == k);
            if !self.is_new[k] {
                continue;
            }
            let at = self.chunks.len();
            if let Some((_, observations, status)) = status {
                let violated = expander.tables.violations(*observations, *status) & unviolated;
                if violated != 0 {
                    self.violated.push((violated, at as u32, self.open.len() as u32));
                }
            }
            let append = |out: &mut Vec<u32>| match one.simple {
                None => out.extend_from_slice(payloads),
                Some(SimpleStepRef { observations, process, cached_index }) => {
                    let state = EncodedGlobalState {
                        words: chunk.get(one.parent as usize).0,
                        n: expander.n,
                    };
                    let transition = &expander.tables.transitions[cached_index as usize].transition;
                    let step = FaultFreeStep { process: process.into(), transition, observations };
                    write_simple_successor(
                        state,
                        &step,
                        payloads.iter().rev().map(|at| *at as usize),
                        links,
                        out,
                    );
                }
            };
            self.open.push_with(append, one.fingerprint, one.parent, one.successor);
            if self.open.len() == self.size {
                self.chunks.push(self.open.pack());
            }
        }
        self.pending.clear();
        self.orbits.clear();
        self.payloads.clear();
        self.to_check.clear();
    }
}

impl SuccessorSink for SuccessorBatch<'_> {
    #[inline]
    fn self_loop(&mut self, _: Step, fired_rules: u64) {
        self.successors += 1;
        self.fired_rules |= fired_rules;
    }

    #[inline]
    fn is_duplicate(&mut self, fingerprint: Fingerprint, fired_rules: u64) -> bool {
        let index = fingerprint as usize & (self.recent.len() - 1);
        let is_known = std::mem::replace(&mut self.recent[index], fingerprint) == fingerprint;
        self.successors += u32::from(is_known);
        self.fired_rules |= fired_rules;
        is_known
    }

    fn offer(&mut self, offer: &SuccessorInfo<'_>, write: &mut dyn FnMut(&mut Vec<u32>)) {
        write(&mut self.words);
        self.payloads.extend_from_slice(&self.words);
        self.enqueue(offer, None);
    }

    #[inline]
    fn offer_simple(
        &mut self,
        offer: &SuccessorInfo<'_>,
        (step, cached_index): (&FaultFreeStep<'_>, u32),
        consumed: &[usize],
        _: LinkSemantics,
        _: EncodedGlobalState<'_>,
    ) {
        self.payloads.extend(consumed.iter().map(|index| *index as u32));
        let (observations, process) = (step.observations, step.process as u16);
        self.enqueue(offer, Some(SimpleStepRef { observations, process, cached_index }));
    }
}
