//! Each worker's cache of the interned transition system.
//!
//! A handler is a function of the local state, the event and the random choices. So each pair of
//! local state and event is executed once, and afterwards a step is a table lookup. A single shared
//! [`TransitionSystem`] knows the protocol's types and allocates ids; workers cache its results.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use rustc_hash::FxHashMap;

use super::fingerprint::{Fingerprint, StateComponent, component_hash};
pub(crate) use super::local_state_info::LocalStateInfo;
use super::partial_order_moves::ProcessMacroSteps;
use super::transition::{EventEndpoints, LOSABLE, SymmetryImages};
use super::transition::{LocalTransition, RunStatus};
use super::transition_system::TransitionSystem;

/// A local transition with precomputed fingerprint contributions.
#[derive(Debug)]
pub(crate) struct CachedTransition {
    pub(crate) transition: LocalTransition,
    /// The change in the fingerprint caused by the change of local state.
    pub(crate) state_delta: Fingerprint,
    pub(crate) reliable_sends: Fingerprint,
    pub(crate) losable_sends: Fingerprint,
    /// The distinct messages that the transition sends, as event ids flagged as losable, each with
    /// its contribution to the state fingerprint.
    pub(crate) distinct: Box<[(u32, Fingerprint)]>,
    /// True if the transition involves no crash and no common coin toss.
    pub(crate) is_simple: bool,
    /// The index of the cache column that maps a run's history id to the id after this transition's
    /// inputs and outputs are appended.
    pub(crate) column: u32,
    /// True if the transition changes no state, sends nothing and outputs nothing.
    pub(crate) is_no_op: bool,
    /// Bit flags for whether the transition was taken before GST and after it.
    pub(crate) phases_taken: u8,
}

/// The number of slots in the direct-mapped cache from (local state, event) to the index range of
/// its transitions.
const RECENT_SLOTS: usize = 1 << 13;

/// The maximum length of a cache column, which maps the id of a run's history to the id after one
/// step's inputs and outputs are appended.
const COLUMN_LEN_MAX: usize = 1 << 14;
/// Marks a cached successor id that has not been computed yet.
const UNKNOWN: u32 = u32::MAX;

/// One worker's cache of interned local states, events, transitions and monitor results.
pub(crate) struct WorkerTransitionCache<'s> {
    system: &'s Mutex<dyn TransitionSystem + 's>,
    pub(crate) local_states: Vec<Arc<LocalStateInfo>>,
    flags: Vec<u16>,
    pub(crate) events: Vec<EventEndpoints>,
    pub(crate) transitions: Vec<CachedTransition>,
    ranges: FxHashMap<u64, (u32, u32)>,
    /// A direct-mapped cache from recent (local state, event) keys to the index range of their
    /// transitions. Keys are stored plus 1, so that 0 means empty.
    recent: Box<[(u64, (u32, u32)); RECENT_SLOTS]>,
    /// The contribution to the state fingerprint of each interned history of inputs and outputs,
    /// indexed by its id.
    pub(crate) observation_fingerprints: Vec<Fingerprint>,
    interruptions: FxHashMap<(u32, bool), u32>,
    corrupted: FxHashMap<u32, u32>,
    signed: FxHashMap<Vec<u32>, Box<[u32]>>,
    observation_table: FxHashMap<(u32, u16, u32), u32>,
    /// A cache with one column per process and list of observable events. It maps the id of a run's
    /// history, if small, to the id after those events are appended.
    columns: Vec<Vec<u32>>,
    column_of: FxHashMap<(u16, u32), u32>,
    checked: FxHashMap<(u32, RunStatus), u64>,
    /// For each interned history, the most recent run status and bit set of violated requirements,
    /// once for an incomplete and once for a complete run.
    verdicts: Vec<Option<(RunStatus, u64)>>,
    obsolete: FxHashMap<u64, bool>,
}

impl<'s> WorkerTransitionCache<'s> {
    pub(crate) fn new(system: &'s Mutex<dyn TransitionSystem + 's>) -> Self {
        let mut new = Self {
            system,
            local_states: Vec::new(),
            flags: Vec::new(),
            events: Vec::new(),
            transitions: Vec::new(),
            ranges: FxHashMap::default(),
            recent: Box::new([(0, (0, 0)); RECENT_SLOTS]),
            observation_fingerprints: Vec::new(),
            interruptions: FxHashMap::default(),
            corrupted: FxHashMap::default(),
            signed: FxHashMap::default(),
            observation_table: FxHashMap::default(),
            columns: Vec::new(),
            column_of: FxHashMap::default(),
            checked: FxHashMap::default(),
            verdicts: Vec::new(),
            obsolete: FxHashMap::default(),
        };
        new.catch_up();
        new
    }

    /// Locks the shared transition system, for queries that workers do not cache.
    pub(crate) fn system(&self) -> MutexGuard<'s, dyn TransitionSystem + 's> {
        self.system.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Copies the local states and events that were interned since the last call.
    #[cold]
    pub(crate) fn catch_up(&mut self) {
        let system = self.system.lock().unwrap_or_else(PoisonError::into_inner);
        let new = system.local_states(self.local_states.len());
        self.flags.extend(new.iter().map(|info| info.flag_bits()));
        self.local_states.extend_from_slice(new);
        self.events.extend_from_slice(system.events(self.events.len()));
    }

    /// Returns the status and enabled events of an interned local state.
    #[inline]
    pub(crate) fn state_info(&mut self, local_state: u32) -> &LocalStateInfo {
        if local_state as usize >= self.local_states.len() {
            self.catch_up();
        }
        &self.local_states[local_state as usize]
    }

    /// Returns the bit flags that summarise a local state's status and enabled kinds of event.
    #[inline]
    pub(crate) fn flags(&mut self, local_state: u32) -> u16 {
        if local_state as usize >= self.flags.len() {
            self.catch_up();
        }
        self.flags[local_state as usize]
    }

    /// Returns the sender and receiver of an event.
    #[inline]
    pub(crate) fn event(&mut self, event: u32) -> EventEndpoints {
        let event = (event & !LOSABLE) as usize;
        if event >= self.events.len() {
            self.catch_up();
        }
        self.events[event]
    }

    /// Returns the transitions of an event in a local state, as a range of indices into
    /// [`WorkerTransitionCache::transitions`].
    #[inline(always)]
    pub(crate) fn transition_range(&mut self, local_state: u32, event: u32) -> (u32, u32) {
        let key = u64::from(local_state) << 32 | u64::from(event);
        let index = (local_state.wrapping_mul(0x9e37_79b1) >> 13 ^ event) as usize % RECENT_SLOTS;
        let (known, range) = self.recent[index];
        if known == key + 1 {
            return range;
        }
        self.look_up((key, index), local_state, event)
    }

    #[inline(never)]
    fn look_up(&mut self, (key, index): (u64, usize), local_state: u32, event: u32) -> (u32, u32) {
        let range = self.ranges.get(&key).copied();
        let range = range.unwrap_or_else(|| self.fetch(key, local_state, event));
        self.recent[index] = (key + 1, range);
        range
    }

    #[cold]
    fn fetch(&mut self, key: u64, local_state: u32, event: u32) -> (u32, u32) {
        let fetched = {
            let mut system = self.system.lock().unwrap_or_else(PoisonError::into_inner);
            system.transitions(local_state, event)
        };
        self.catch_up();
        let from = self.transitions.len() as u32;
        let process = self.event(event).to;
        for transition in fetched {
            let (reliable_sends, losable_sends) =
                (transition.sends_fingerprint(0), transition.sends_fingerprint(LOSABLE));
            let state_hash = |local_state: u32| {
                component_hash(StateComponent::LocalState, u64::from(local_state))
            };
            let state_delta =
                state_hash(transition.local_state).wrapping_sub(state_hash(local_state));
            let is_simple = !transition.crashed && transition.tosses.is_empty();
            let is_no_op = transition.is_no_op(local_state);
            let column = self.column(process, transition.entry);
            let sends = &transition.sends;
            let distinct = (0..sends.len())
                .filter(|at| !sends[..*at].contains(&sends[*at]))
                .map(|at| {
                    (
                        sends[at] | LOSABLE,
                        component_hash(StateComponent::Message, (sends[at] | LOSABLE).into()),
                    )
                })
                .collect();
            self.transitions.push(CachedTransition {
                transition,
                distinct,
                state_delta,
                reliable_sends,
                losable_sends,
                is_simple,
                is_no_op,
                column,
                phases_taken: 0,
            });
        }
        let range = (from, self.transitions.len() as u32);
        self.ranges.insert(key, range);
        range
    }

    /// Returns true if a message has no effect in this local state or any later one.
    #[inline]
    pub(crate) fn is_obsolete(&mut self, local_state: u32, event: u32) -> bool {
        let (system, event) = (self.system, event & !LOSABLE);
        *self.obsolete.entry(u64::from(local_state) << 32 | u64::from(event)).or_insert_with(|| {
            system.lock().unwrap_or_else(PoisonError::into_inner).is_obsolete(local_state, event)
        })
    }

    /// Returns a process's moves under partial-order reduction, if another worker has cached them
    /// under `key`.
    pub(crate) fn cached_moves(&self, key: &[u32]) -> Option<Arc<ProcessMacroSteps>> {
        self.system.lock().unwrap_or_else(PoisonError::into_inner).cached_moves(key)
    }

    /// Shares a process's moves under partial-order reduction with the other workers.
    pub(crate) fn cache_moves(&self, key: &[u32], moves: &Arc<ProcessMacroSteps>) {
        self.system.lock().unwrap_or_else(PoisonError::into_inner).cache_moves(key, moves);
    }

    /// Returns all cached local steps as (local state, event, transition).
    pub(crate) fn cached_steps(&self) -> impl Iterator<Item = (u32, u32, &CachedTransition)> {
        self.ranges.iter().flat_map(|(key, (from, to))| {
            let known = self.transitions[*from as usize..*to as usize].iter();
            known.map(|known| ((*key >> 32) as u32, *key as u32, known))
        })
    }

    /// Returns the pairs of history id and run status on which this worker has checked the
    /// requirements.
    pub(crate) fn checked_statuses(&self) -> impl Iterator<Item = (u32, RunStatus)> {
        self.checked.keys().copied()
    }

    /// Returns the event in which a crash interrupts the handling of `event`.
    pub(crate) fn interrupted(&mut self, event: u32, permanent: bool) -> u32 {
        let system = self.system;
        *self.interruptions.entry((event, permanent)).or_insert_with(|| {
            system.lock().unwrap_or_else(PoisonError::into_inner).interrupted(event, permanent)
        })
    }

    /// Returns the messages that Byzantine processes can send, given the signatures that they know,
    /// to the process in the first local state. The other local states are theirs.
    pub(crate) fn signed_lies(&mut self, local_states: Vec<u32>) -> Box<[u32]> {
        if let Some(known) = self.signed.get(&local_states) {
            return known.clone();
        }
        let lies = self.system().signed_lies(&local_states);
        self.signed.insert(local_states, lies.clone());
        lies
    }

    /// Returns the event in which the message of `event` arrives with flipped bits.
    pub(crate) fn corrupted(&mut self, event: u32) -> u32 {
        let system = self.system;
        *self.corrupted.entry(event).or_insert_with(|| {
            system.lock().unwrap_or_else(PoisonError::into_inner).corrupted(event)
        })
    }

    /// Appends a process's interned list of inputs, outputs and faults (`entry`) to a run's
    /// interned history (`observations`), and returns the new history's id.
    #[inline]
    pub(crate) fn record_entry(&mut self, observations: u32, process: u16, entry: u32) -> u32 {
        if entry == 0 {
            return observations;
        }
        let system = self.system;
        *self.observation_table.entry((observations, process, entry)).or_insert_with(|| {
            system.lock().unwrap_or_else(PoisonError::into_inner).observe(
                observations,
                process,
                entry,
            )
        })
    }

    /// Appends the inputs, outputs and faults of the cached transition at index `known` to a run's
    /// interned history, and returns the new history's id.
    #[inline]
    pub(crate) fn observe_transition(
        &mut self,
        observations: u32,
        process: u16,
        known: usize,
    ) -> u32 {
        let CachedTransition { transition: LocalTransition { entry, .. }, column, .. } =
            &self.transitions[known];
        let (entry, column) = (*entry, *column);
        let after = self.column_lookup(column, observations);
        after.unwrap_or_else(|| self.fill_column(column as usize, observations, process, entry))
    }

    /// Returns the id of the run history `observations` after appending the observable events that
    /// `column` stands for, if it is cached.
    #[inline]
    pub(crate) fn column_lookup(&self, column: u32, observations: u32) -> Option<u32> {
        let after = self.columns[column as usize].get(observations as usize);
        after.copied().filter(|after| *after != UNKNOWN)
    }

    #[inline(never)]
    fn fill_column(&mut self, column: usize, observations: u32, process: u16, entry: u32) -> u32 {
        let after = self.record_entry(observations, process, entry);
        let new = self.observation_fingerprints.len() as u64..=observations.max(after).into();
        self.observation_fingerprints.extend(
            new.map(|observations| component_hash(StateComponent::Observations, observations)),
        );
        let (column, index) = (&mut self.columns[column], observations as usize);
        if index < COLUMN_LEN_MAX {
            column.resize(column.len().max(index + 1), UNKNOWN);
            column[index] = after;
        }
        after
    }

    /// Returns the index of the column that caches the effect of a process's observable events
    /// (`entry`) on run histories, creating it if necessary.
    fn column(&mut self, process: u16, entry: u32) -> u32 {
        let next = self.columns.len() as u32;
        let column = *self.column_of.entry((process, entry)).or_insert(next);
        if column == next {
            self.columns.push(Vec::new());
        }
        column
    }

    /// Returns the violated requirements: bit k stands for requirement k.
    #[inline]
    pub(crate) fn violations(&mut self, observations: u32, status: RunStatus) -> u64 {
        let index = 2 * observations as usize + usize::from(status.complete);
        match self.verdicts.get(index) {
            Some(Some((last, violated))) if *last == status => *violated,
            _ => self.violations_uncached(observations, status, index),
        }
    }

    #[inline(never)]
    fn violations_uncached(&mut self, observations: u32, status: RunStatus, index: usize) -> u64 {
        let system = self.system;
        let violated = *self.checked.entry((observations, status)).or_insert_with(|| {
            system.lock().unwrap_or_else(PoisonError::into_inner).violations(observations, status)
        });
        self.verdicts.resize(self.verdicts.len().max(index + 1), None);
        self.verdicts[index] = Some((status, violated));
        violated
    }

    /// Returns the images of interned states and events under the symmetry generators, skipping the
    /// first `from` of those computed so far.
    pub(crate) fn images(&self, from: usize) -> Vec<SymmetryImages> {
        self.system.lock().unwrap_or_else(PoisonError::into_inner).images(from)
    }

    /// Returns the approximate size of the shared interner in bytes.
    pub(crate) fn bytes(&self) -> u64 {
        self.system.lock().unwrap_or_else(PoisonError::into_inner).bytes()
    }
}
