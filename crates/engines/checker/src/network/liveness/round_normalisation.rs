//! Identifies states that differ only by a shift of round numbers, so that a run through ever
//! higher rounds becomes a cycle.
//!
//! A state is in *normal form* if its lowest round, ballot or phase is among the first n.
//! Normalisation lowers all of them by a multiple of n, which preserves the rotation of
//! coordinators. It applies only to protocols that declare `ROUND_INVARIANT`, and the declaration
//! is tested: each local step is repeated with all rounds raised by n and by 1000n, and must give
//! the correspondingly shifted result. Each cycle found is also replayed twice with its actual
//! rounds.
//!
//! A process that has not started will start in the first round, whatever the others do. So a state
//! is not normalised while any pending timer or request behaves differently in higher rounds.

use rustc_hash::FxHashMap;

use crate::network::global_state_encoding::{EncodedGlobalState, HEADER_WORDS};
use crate::network::model::fingerprint::Fingerprint;
use crate::network::model::transition::{InternedKind, LOSABLE};
use crate::network::model::worker_tables::WorkerTransitionCache;
use crate::network::question::scope::SearchScope;

/// Shifts the round numbers of states into normal form, with caches for local states and events.
#[derive(Default)]
pub(crate) struct RoundNormaliser {
    n: u32,
    /// True if the protocol declares that shifting all round numbers does not change its behaviour.
    /// Otherwise no state's rounds are normalised.
    is_declared: bool,
    lowest: FxHashMap<(InternedKind, u32), Option<u32>>,
    lowered: FxHashMap<(InternedKind, u32, i64), u32>,
    invariant: FxHashMap<(u32, u32), bool>,
    pinned: FxHashMap<u32, bool>,
}

impl RoundNormaliser {
    pub(crate) fn new(n: usize, scope: &SearchScope, tables: &WorkerTransitionCache<'_>) -> Self {
        // Fair loss is about equal messages, and those of different rounds are not equal.
        let is_declared = tables.system().is_round_invariant() && !scope.has_fair_loss();
        Self { n: n as u32, is_declared, ..Self::default() }
    }

    fn lowest(
        &mut self,
        tables: &WorkerTransitionCache<'_>,
        kind: InternedKind,
        id: u32,
    ) -> Option<u32> {
        *self.lowest.entry((kind, id)).or_insert_with(|| tables.system().lowest_round(kind, id))
    }

    /// Returns the id of a local state or event with every round lowered by `by`.
    pub(crate) fn lowered(
        &mut self,
        tables: &WorkerTransitionCache<'_>,
        kind: InternedKind,
        id: u32,
        by: i64,
    ) -> u32 {
        if by == 0 {
            return id;
        }
        *self
            .lowered
            .entry((kind, id, by))
            .or_insert_with(|| tables.system().lower_rounds(kind, id, by))
    }

    /// Returns the largest multiple of n by which all rounds of a state can be lowered.
    pub(crate) fn round_offset(
        &mut self,
        tables: &WorkerTransitionCache<'_>,
        state: EncodedGlobalState<'_>,
    ) -> i64 {
        if !self.is_declared {
            return 0;
        }
        let local_states =
            state.local_states().iter().map(|local_state| (InternedKind::LocalState, *local_state));
        let events = state.messages().iter().map(|event| (InternedKind::Event, event & !LOSABLE));
        let all: Vec<_> = local_states.chain(events).collect();
        let lowest = all.into_iter().filter_map(|(kind, at)| self.lowest(tables, kind, at)).min();
        lowest.map_or(0, |lowest| i64::from((lowest - 1) / self.n * self.n))
    }

    /// Normalises a state in place. Returns the amount by which its rounds were lowered, and its
    /// fingerprint.
    pub(crate) fn normalise(
        &mut self,
        tables: &mut WorkerTransitionCache<'_>,
        words: &mut [u32],
        n: usize,
        fifo: bool,
    ) -> (i64, Fingerprint) {
        let round_offset = self.round_offset(tables, EncodedGlobalState { words, n });
        let pinned = round_offset > 0
            && words[..n].iter().any(|local_state| self.is_pinned(tables, *local_state));
        let by = if pinned { 0 } else { round_offset };
        if by > 0 {
            for local_state in &mut words[..n] {
                *local_state = self.lowered(tables, InternedKind::LocalState, *local_state, by);
            }
            let coins = &mut words[n + 1];
            *coins = coins.checked_shr(2 * by as u32).unwrap_or(0);
            for event in &mut words[n + HEADER_WORDS..] {
                *event = self.lowered(tables, InternedKind::Event, *event & !LOSABLE, by)
                    | *event & LOSABLE;
            }
            if !fifo {
                words[n + HEADER_WORDS..].sort_unstable();
            }
        }
        (by, EncodedGlobalState { words, n }.fingerprint(fifo, tables))
    }

    /// Returns true if this local state prevents normalisation: a pending timer or request is not
    /// round-invariant, or the process is a traitor that records the messages it receives.
    fn is_pinned(&mut self, tables: &mut WorkerTransitionCache<'_>, local_state: u32) -> bool {
        if let Some(known) = self.pinned.get(&local_state) {
            return *known;
        }
        let info = tables.state_info(local_state);
        if info.is_eavesdropper {
            // The messages that a traitor has received keep their round numbers.
            return true;
        }
        let waiting: Vec<u32> = info.timers.iter().copied().chain(info.request).collect();
        let pinned =
            waiting.into_iter().any(|event| !self.is_invariant(tables, local_state, event));
        self.pinned.insert(local_state, pinned);
        pinned
    }

    /// Returns true if a local step is consistent with round normalisation: it is round-invariant,
    /// or its state is never normalised.
    pub(crate) fn may_be_lowered(
        &mut self,
        tables: &mut WorkerTransitionCache<'_>,
        local_state: u32,
        event: u32,
    ) -> bool {
        !self.is_declared
            || self.is_invariant(tables, local_state, event)
            || self.is_pinned(tables, local_state)
    }

    /// Returns true if shifting all rounds commutes with this local step. The result is memoised.
    fn is_invariant(
        &mut self,
        tables: &mut WorkerTransitionCache<'_>,
        local_state: u32,
        event: u32,
    ) -> bool {
        if let Some(known) = self.invariant.get(&(local_state, event)) {
            return *known;
        }
        let invariant = self.test_invariance(tables, local_state, event);
        self.invariant.insert((local_state, event), invariant);
        invariant
    }

    fn test_invariance(
        &mut self,
        tables: &mut WorkerTransitionCache<'_>,
        local_state: u32,
        event: u32,
    ) -> bool {
        let (from, to) = tables.transition_range(local_state, event);
        let known = from as usize..to as usize;
        let transitions: Vec<_> =
            known.map(|at| (tables.transitions[at].next, tables.effects(at).clone())).collect();
        [1, 1_000].into_iter().all(|times| {
            let by = -i64::from(times * self.n);
            let local_state = self.lowered(tables, InternedKind::LocalState, local_state, by);
            let event = self.lowered(tables, InternedKind::Event, event, by);
            let (from, to) = tables.transition_range(local_state, event);
            (to - from) as usize == transitions.len()
                && transitions.iter().enumerate().all(|(at, (next, transition))| {
                    let sends: Vec<u32> = transition
                        .sends
                        .iter()
                        .map(|sent| self.lowered(tables, InternedKind::Event, *sent, by))
                        .collect();
                    let next = self.lowered(tables, InternedKind::LocalState, *next, by);
                    let other = tables.effects(from as usize + at);
                    tables.transitions[from as usize + at].next == next
                        && *other.sends == *sends
                        && other.entry == transition.entry
                        && other.crashed == transition.crashed
                        && other.tosses.len() == transition.tosses.len()
                        && other.tosses.iter().zip(&transition.tosses).all(|(other, one)| {
                            i128::from(other.0) == i128::from(one.0) - i128::from(by)
                                && other.1 == one.1
                        })
                })
        })
    }
}
