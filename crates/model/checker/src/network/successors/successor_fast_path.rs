//! The fast path of the inner loop, for searches in which all processes are up and messages stay in
//! flight after delivery.
//!
//! A local step takes the general path the first time, and leaves a *shortcut*: the precomputed
//! data needed for its successor's fingerprint. A state whose steps all have shortcuts is expanded
//! from them alone, with the same successors in the same order.

use super::{StateExpansionResult, SuccessorGenerator};
use crate::network::global_state_encoding::{EncodedGlobalState, members};
use crate::network::model::fingerprint::{StateComponent, component_hash};
use crate::network::model::local_state_info::state_flags;
use crate::network::model::transition::{LOSABLE, RunStatus};
use crate::network::model::worker_tables::WorkerTransitionCache;
use crate::network::question::bounds_hit::BoundsHit;

/// The exclusive upper bound on the ids of events whose steps the fast path can precompute. The
/// next constant bounds the ids of local states.
const EVENTS_MAX: usize = 256;
const ROWS_MAX: usize = 1 << 14;

/// A bit set of interned event ids.
type EventBitSet = [u64; EVENTS_MAX / 64];

/// The precomputed effect of a deterministic event in a local state.
struct PrecomputedStep {
    /// The change in the state fingerprint from the new local state and all sent messages.
    change: u64,
    sends: EventBitSet,
    /// The index of the transition in the worker's cache.
    cached: u32,
    /// The index of the cache column that gives the run's history after this transition, if it
    /// records any input or output.
    column: Option<u32>,
}

/// The precomputed steps of one local state, from which the fast path generates successors.
#[derive(Clone)]
struct LocalStatePrecomputedSteps {
    /// The deliveries that have no effect in this local state and do not count as transitions.
    ignored: EventBitSet,
    /// The bit flags for the local state's status and enabled kinds of event; 0 until they are
    /// known.
    flags: u16,
    request: u8,
    timers: Box<[u8]>,
    /// For each event id, the index of its precomputed step in this local state, or
    /// [`NO_SHORTCUT`].
    indices: [u16; EVENTS_MAX],
}

/// The index that marks an event without a precomputed step.
const NO_SHORTCUT: u16 = u16::MAX;
/// The status and event flags that a local state may have if its successors are to be generated on
/// the fast path.
const SUPPORTED_FLAGS: u16 = state_flags::UP | state_flags::HAS_REQUEST | state_flags::HAS_TIMERS;
/// The flag of a local state with a step that the fast path cannot precompute.
const UNSUPPORTED: u16 = 1 << 15;

/// A successor state that the fast path computed from a precomputed step; never a self-loop.
#[derive(Clone, Copy, Default)]
pub(crate) struct FastPathSuccessor {
    pub(crate) fingerprint: u64,
    pub(crate) cached: u32,
    pub(crate) observations: u32,
    pub(crate) process: u16,
    /// The index of this successor among those of its parent.
    pub(crate) successor: u16,
}

/// The reason why the fast path could not expand a state from precomputed steps.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum FastPathMiss {
    /// The state has a step that has not been taken before, so the fast path has not precomputed
    /// it.
    Unknown,
    /// The state has a step that the fast path cannot precompute.
    Unsupported,
    /// The state has a step whose effect on the run's history of inputs and outputs is not cached,
    /// so the fast path cannot take it.
    Observations,
}

/// A worker's precomputed steps for generating successors on the fast path, and the successors of
/// the state that was expanded last.
pub(crate) struct FastPathTable {
    rows: Vec<LocalStatePrecomputedSteps>,
    all: Vec<PrecomputedStep>,
    /// For each event id, the process at which the event occurs.
    receivers: [u8; EVENTS_MAX],
    /// The bound on timeouts in a run, if there is one.
    timers: Option<u8>,
    found: [FastPathSuccessor; EVENTS_MAX],
}

/// The successors of a state, as computed by the fast path.
pub(crate) struct FastPathExpansion<'s> {
    /// The successors that differ from the expanded state.
    pub(crate) found: &'s [FastPathSuccessor],
    /// The number of successors, including self-loops.
    pub(crate) count: u16,
    pub(crate) expanded: StateExpansionResult,
}

impl SuccessorGenerator<'_> {
    /// Returns an empty table of precomputed steps, or `None` if this search cannot use the fast
    /// path.
    pub(crate) fn new_fast_path(&self) -> Option<Box<FastPathTable>> {
        let scope = self.scope;
        let is_set = scope.duplicates && self.base.links.lossy && !scope.fifo;
        let is_reduced = scope.reduce_order || self.orbits.is_some() || self.drops_obsolete;
        let may_fail = scope.flips > 0 || scope.crashes > 0 || scope.lies.is_some();
        let waits = scope.has_gst
            || scope.selective_receive
            || scope.timers_await_delivery
            || scope.rounds.is_some();
        let is_narrow = self.mask == u64::MAX.into();
        (is_set && is_narrow && !(is_reduced || may_fail || waits)).then(|| {
            Box::new(FastPathTable {
                rows: Vec::new(),
                all: Vec::new(),
                receivers: [0; EVENTS_MAX],
                timers: scope.timeouts_max,
                found: [FastPathSuccessor::default(); EVENTS_MAX],
            })
        })
    }
}

/// Returns these events as a bit set, ignoring loss flags; `None` if an id is too large.
#[inline]
fn set_of(events: &[u32]) -> Option<EventBitSet> {
    let (mut set, mut used) = (EventBitSet::default(), 0);
    for event in events {
        used |= event;
        set[*event as usize % EVENTS_MAX / 64] |= 1 << (event % 64);
    }
    ((used & !LOSABLE) < EVENTS_MAX as u32).then_some(set)
}

/// Returns the fingerprint contribution of a set of losable messages.
#[inline(never)]
fn messages_fingerprint(messages: EventBitSet) -> u64 {
    let words = (0..).step_by(64).zip(messages);
    let events = words.flat_map(|(first, word)| members(word).map(move |bit| first + bit as u32));
    events.fold(0, |sum, event| {
        sum.wrapping_add(component_hash(StateComponent::Message, (event | LOSABLE).into()) as u64)
    })
}

impl FastPathTable {
    /// Computes the successors of a state from precomputed steps alone, or returns the reason why
    /// it cannot.
    #[inline(never)]
    pub(crate) fn expand(
        &mut self,
        tables: &WorkerTransitionCache<'_>,
        (state, fingerprint): (EncodedGlobalState<'_>, u64),
    ) -> Result<FastPathExpansion<'_>, FastPathMiss> {
        let (rows, local_states) = (&self.rows[..], state.local_states());
        let (mut ignored, mut any, mut every) = (EventBitSet::default(), 0, state_flags::UP);
        for local_state in local_states {
            let Some(row) = rows.get(*local_state as usize) else {
                return Err(if *local_state as usize >= ROWS_MAX {
                    FastPathMiss::Unsupported
                } else {
                    FastPathMiss::Unknown
                });
            };
            ignored = std::array::from_fn(|at| ignored[at] | row.ignored[at]);
            (any, every) = (any | row.flags, every & row.flags);
        }
        let is_timed = any & state_flags::HAS_TIMERS != 0;
        let is_spent = is_timed && self.timers.is_some_and(|most| state.usage().timers >= most);
        let is_counted = is_timed && self.timers.is_some() && !is_spent;
        let present =
            set_of(state.messages()).filter(|_| any & !SUPPORTED_FLAGS == 0 && !is_counted);
        let present = present.ok_or(FastPathMiss::Unsupported)?;
        if every == 0 {
            return Err(FastPathMiss::Unknown);
        }
        let (all, found, observations) = (&self.all[..], &mut self.found, state.observations());
        let mut steps = FastPathSuccessorBuilder {
            all,
            tables,
            present,
            fingerprint,
            observations,
            found,
            length: 0,
            count: 0,
        };
        for at in 0..present.len() {
            for event in members(present[at] & !ignored[at]).map(|bit| (64 * at + bit) as u8) {
                let process = usize::from(self.receivers[usize::from(event)]);
                steps.take(&rows[local_states[process] as usize], process, event)?;
            }
        }
        let each =
            || local_states.iter().map(|local_state| &rows[*local_state as usize]).enumerate();
        if any & state_flags::HAS_REQUEST != 0 {
            for (process, row) in
                each().filter(|(_, row)| row.flags & state_flags::HAS_REQUEST != 0)
            {
                steps.take(row, process, row.request)?;
            }
        }
        if is_timed && !is_spent {
            for (process, row) in each() {
                row.timers.iter().try_for_each(|event| steps.take(row, process, *event))?;
            }
        }
        let lost = u32::from(!state.messages().is_empty());
        let status = RunStatus { down: 0, traitors: 0, complete: true, lost };
        let end = (any == state_flags::UP).then_some((observations, status));
        let cut_off = BoundsHit { timers: is_spent, ..BoundsHit::default() };
        let (length, count) = (steps.length, steps.count);
        Ok(FastPathExpansion {
            found: &self.found[..length],
            count,
            expanded: StateExpansionResult { end, cut_off },
        })
    }

    /// Precomputes, for the fast path, the missing steps of a state that the general path has just
    /// expanded.
    #[cold]
    pub(crate) fn learn(
        &mut self,
        tables: &mut WorkerTransitionCache<'_>,
        state: EncodedGlobalState<'_>,
    ) {
        let last = state.local_states().iter().max().map_or(0, |local_state| *local_state as usize);
        if last >= ROWS_MAX {
            return;
        }
        let (ignored, timers) = (EventBitSet::default(), Box::default());
        let blank = LocalStatePrecomputedSteps {
            ignored,
            flags: 0,
            request: 0,
            timers,
            indices: [NO_SHORTCUT; EVENTS_MAX],
        };
        self.rows.resize(self.rows.len().max(last + 1), blank);
        let mut events = Vec::new();
        for local_state in state.local_states() {
            let (info, row) =
                (tables.state_info(*local_state), &mut self.rows[*local_state as usize]);
            let own = || info.request.iter().chain(&info.timers);
            row.flags |= info.flag_bits();
            row.flags |=
                if own().any(|event| *event as usize >= EVENTS_MAX) { UNSUPPORTED } else { 0 };
            row.request = info.request.map_or(0, |event| event as u8);
            row.timers = info.timers.iter().map(|event| *event as u8).collect();
            let timers = info.timers.iter().filter(|_| self.timers.is_none());
            events.extend(info.request.iter().chain(timers).map(|event| (*event, false)));
        }
        // With other flags, some steps were not taken, or not in the way that a shortcut would take
        // them.
        if state
            .local_states()
            .iter()
            .all(|local_state| self.rows[*local_state as usize].flags & !SUPPORTED_FLAGS == 0)
        {
            events.extend(state.messages().iter().map(|event| (event & !LOSABLE, true)));
            for (event, is_message) in
                events.into_iter().filter(|one| (one.0 as usize) < EVENTS_MAX)
            {
                let process = tables.event(event).to;
                self.receivers[event as usize] = process as u8;
                self.add(tables, (state.local_states()[usize::from(process)], event), is_message);
            }
        }
    }

    /// Precomputes the effect of an event in a local state for the fast path, unless that has been
    /// done.
    fn add(
        &mut self,
        tables: &mut WorkerTransitionCache<'_>,
        (local_state, event): (u32, u32),
        is_message: bool,
    ) {
        let (row, at) = (&mut self.rows[local_state as usize], event as usize);
        let (from, to) = tables.transition_range(local_state, event);
        let is_new = row.indices[at] == NO_SHORTCUT && row.ignored[at / 64] >> (at % 64) & 1 == 0;
        match &tables.transitions[from as usize..to as usize] {
            _ if !is_new => {}
            [cached] if cached.is_no_op && is_message && cached.transition.fired_rules == 0 => {
                row.ignored[at / 64] |= 1 << (at % 64);
            }
            [cached] if cached.is_simple && (is_message || !cached.is_no_op) => {
                let has_room = self.all.len() < usize::from(NO_SHORTCUT);
                let Some(sends) = set_of(&cached.transition.sends).filter(|_| has_room) else {
                    return row.flags |= UNSUPPORTED;
                };
                row.indices[at] = self.all.len() as u16;
                let change = (cached.state_delta as u64).wrapping_add(messages_fingerprint(sends));
                let column = (cached.transition.entry != 0).then_some(cached.column);
                self.all.push(PrecomputedStep { change, sends, cached: from, column });
            }
            _ => row.flags |= UNSUPPORTED,
        }
    }
}

/// Applies precomputed steps to one state and collects the successors.
struct FastPathSuccessorBuilder<'a, 't> {
    all: &'a [PrecomputedStep],
    tables: &'a WorkerTransitionCache<'t>,
    present: EventBitSet,
    fingerprint: u64,
    observations: u32,
    found: &'a mut [FastPathSuccessor; EVENTS_MAX],
    length: usize,
    count: u16,
}

impl FastPathSuccessorBuilder<'_, '_> {
    #[inline(always)]
    fn take(
        &mut self,
        row: &LocalStatePrecomputedSteps,
        process: usize,
        event: u8,
    ) -> Result<(), FastPathMiss> {
        let index = usize::from(row.indices[usize::from(event)]);
        let shortcut = self.all.get(index).ok_or(FastPathMiss::Unknown)?;
        let (mut change, mut observations) = (shortcut.change, self.observations);
        let repeated: EventBitSet = std::array::from_fn(|at| shortcut.sends[at] & self.present[at]);
        if repeated.iter().fold(0, |all, word| all | word) != 0 {
            change = change.wrapping_sub(messages_fingerprint(repeated));
        }
        if let Some(column) = shortcut.column {
            observations = self
                .tables
                .column_lookup(column, observations)
                .ok_or(FastPathMiss::Observations)?;
            let of = |observations: u32| {
                self.tables.observation_fingerprints[observations as usize] as u64
            };
            change = change.wrapping_sub(of(self.observations)).wrapping_add(of(observations));
        }
        let (fingerprint, cached) = (self.fingerprint.wrapping_add(change), shortcut.cached);
        self.found[self.length % EVENTS_MAX] = FastPathSuccessor {
            fingerprint,
            cached,
            observations,
            process: process as u16,
            successor: self.count,
        };
        self.length += usize::from(change != 0);
        self.count += 1;
        Ok(())
    }
}
