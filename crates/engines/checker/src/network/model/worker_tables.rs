//! Each worker's cache of the interned transition system.
//!
//! A handler is a function of the local state, the event and the random choices. So each pair of
//! local state and event is executed once, and afterwards a step is a table lookup. A single shared
//! [`TransitionSystem`] knows the protocol's types and allocates ids; workers cache its results.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use rustc_hash::FxHashMap;

use super::fingerprint::{Fingerprint, StateComponent, component_hash, fifo_message_hash};
use super::id_map::IdMap;
pub(crate) use super::local_state_info::LocalStateInfo;
use super::partial_order_moves::ProcessMacroSteps;
use super::transition::{EventEndpoints, LOSABLE, RunStatus, SymmetryImages, UNKNOWN};
use super::transition_system::TransitionSystem;
use super::transition_table::{CachedTransition, TransitionEffects};

/// The number of first positions in a FIFO queue for which the hash of a message is stored.
const HASHED_POSITIONS: usize = 4;

/// What a worker knows about one interned local state.
struct CachedLocalState {
    /// The local state's contribution to a fingerprint.
    hash: Fingerprint,
    /// For each event that was tried, the range of its indices in
    /// [`WorkerTransitionCache::transitions`].
    steps: IdMap<(u32, u32)>,
    /// For each message that was tested, whether it is obsolete.
    obsolete: IdMap<bool>,
    /// The union of the [`CachedEvent::bit`] of events that are known to have no effect here.
    ignored: u64,
    info: Arc<LocalStateInfo>,
    round: u32,
    flags: u16,
}

/// What a worker knows about one interned event.
struct CachedEvent {
    /// A bit that no other event of the same process has, or 0. The first 64 events that a process
    /// ignores get one.
    bit: u64,
    endpoints: EventEndpoints,
    /// The ids of the variants that a crash interrupts, with and without a later restart, or
    /// `UNKNOWN`.
    interrupted: [u32; 2],
    /// The id of the variant with flipped bits, or `UNKNOWN`.
    corrupted: u32,
}

/// One worker's cache of interned local states, events, transitions and monitor results.
pub(crate) struct WorkerTransitionCache<'s> {
    system: &'s Mutex<dyn TransitionSystem + 's>,
    local_states: Vec<CachedLocalState>,
    events: Vec<CachedEvent>,
    pub(crate) transitions: Vec<CachedTransition>,
    pub(crate) effects: Vec<TransitionEffects>,
    /// Each message's contribution to a fingerprint, if it must arrive and if it is losable.
    message_hashes: Vec<Fingerprint>,
    /// The same for the first positions of a FIFO queue.
    queued_hashes: Vec<[Fingerprint; HASHED_POSITIONS]>,
    /// For each process, the next free [`CachedEvent::bit`], or 0 if none is left.
    free_bits: [u64; 1 << PROCESS_BITS],
    signed: FxHashMap<Vec<u32>, Box<[u32]>>,
    /// For each interned history, the histories that follow it, keyed by a process and its list of
    /// observable events.
    histories: Vec<IdMap<u32>>,
    checked: FxHashMap<(u32, RunStatus), u64>,
    /// For each interned history, the most recent run status and bit set of violated requirements,
    /// once for an incomplete and once for a complete run.
    verdicts: Vec<Option<(RunStatus, u64)>>,
    /// Set whenever the shared system is asked for a step or a history, which may be much work.
    pub(crate) has_fetched: bool,
}

/// The number of bits for the index of a process.
const PROCESS_BITS: u32 = 8;

impl<'s> WorkerTransitionCache<'s> {
    pub(crate) fn new(system: &'s Mutex<dyn TransitionSystem + 's>) -> Self {
        let mut new = Self {
            system,
            local_states: Vec::new(),
            events: Vec::new(),
            transitions: Vec::new(),
            effects: Vec::new(),
            message_hashes: Vec::new(),
            queued_hashes: Vec::new(),
            free_bits: [1; 1 << PROCESS_BITS],
            signed: FxHashMap::default(),
            histories: Vec::new(),
            checked: FxHashMap::default(),
            verdicts: Vec::new(),
            has_fetched: false,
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
        self.copy_new_ids(&*self.system());
    }

    fn copy_new_ids(&mut self, system: &dyn TransitionSystem) {
        for info in system.local_states(self.local_states.len()) {
            self.local_states.push(CachedLocalState {
                hash: component_hash(StateComponent::LocalState, self.local_states.len() as u64),
                steps: IdMap::default(),
                obsolete: IdMap::default(),
                ignored: 0,
                info: Arc::clone(info),
                round: info.round,
                flags: info.flag_bits(),
            });
        }
        for &endpoints in system.events(self.events.len()) {
            let id = self.events.len() as u32;
            for message in [id, id | LOSABLE] {
                self.message_hashes.push(component_hash(StateComponent::Message, message.into()));
                self.queued_hashes.push(std::array::from_fn(|at| fifo_message_hash(message, at)));
            }
            let (interrupted, corrupted) = ([UNKNOWN; 2], UNKNOWN);
            self.events.push(CachedEvent { bit: 0, endpoints, interrupted, corrupted });
        }
        while let Some(effects) = system.effects(self.effects.len()) {
            self.effects.push(effects.clone());
        }
    }

    #[inline(always)]
    fn local_state(&mut self, id: u32) -> &mut CachedLocalState {
        if id as usize >= self.local_states.len() {
            self.catch_up();
        }
        &mut self.local_states[id as usize]
    }

    #[inline(always)]
    fn cached_event(&mut self, event: u32) -> &mut CachedEvent {
        let id = (event & !LOSABLE) as usize;
        if id >= self.events.len() {
            self.catch_up();
        }
        &mut self.events[id]
    }

    /// Returns the status and enabled events of an interned local state.
    #[inline]
    pub(crate) fn state_info(&mut self, local_state: u32) -> &LocalStateInfo {
        &self.local_state(local_state).info
    }

    /// Returns the bit flags that summarise a local state's status and enabled kinds of event.
    #[inline]
    pub(crate) fn flags(&mut self, local_state: u32) -> u16 {
        self.local_state(local_state).flags
    }

    /// Returns the round, ballot or phase of a local state that this worker has seen.
    #[inline]
    pub(crate) fn round(&self, local_state: u32) -> u32 {
        self.local_states[local_state as usize].round
    }

    /// Returns the sender and receiver of an event.
    #[inline]
    pub(crate) fn event(&mut self, event: u32) -> EventEndpoints {
        self.cached_event(event).endpoints
    }

    /// Makes sure that this worker has seen these messages.
    #[inline]
    pub(crate) fn learn_events(&mut self, messages: &[u32]) {
        let count = self.events.len() as u32;
        if messages.iter().fold(false, |any, message| any | (message & !LOSABLE >= count)) {
            self.catch_up();
        }
    }

    /// Returns the bit set of the indices of those of at most 64 messages that are known to have no
    /// effect in their receiver's local state.
    #[inline]
    pub(crate) fn ignored(&self, local_states: &[u32], messages: &[u32]) -> u64 {
        messages.iter().rev().fold(0, |set, message| {
            let event = &self.events[(message & !LOSABLE) as usize];
            let receiver = local_states[usize::from(event.endpoints.to)];
            set << 1 | u64::from(self.local_states[receiver as usize].ignored & event.bit != 0)
        })
    }

    /// Returns the sender and receiver of an event that this worker has seen: a message of a cached
    /// transition or of an expanded state.
    #[inline]
    pub(crate) fn known_event(&self, event: u32) -> EventEndpoints {
        self.events[(event & !LOSABLE) as usize].endpoints
    }

    /// Returns the fingerprint contribution of a local state that this worker has seen.
    #[inline]
    pub(crate) fn state_hash(&self, local_state: u32) -> Fingerprint {
        self.local_states[local_state as usize].hash
    }

    /// Returns the fingerprint contribution of a message that this worker has seen, on an unordered
    /// link.
    #[inline]
    pub(crate) fn message_hash(&self, message: u32) -> Fingerprint {
        self.message_hashes[message.rotate_left(1) as usize]
    }

    /// Returns the same for a message at a position in a FIFO queue.
    #[inline]
    pub(crate) fn queued_hash(&self, message: u32, position: usize) -> Fingerprint {
        let stored = self.queued_hashes[message.rotate_left(1) as usize].get(position);
        stored.copied().unwrap_or_else(|| fifo_message_hash(message, position))
    }

    /// Returns the effects of the cached transition at index `at`.
    #[inline(always)]
    pub(crate) fn effects(&self, at: usize) -> &TransitionEffects {
        &self.effects[self.transitions[at].effects as usize]
    }

    /// Returns the transitions of an event in a local state, as a range of indices into
    /// [`WorkerTransitionCache::transitions`].
    #[inline(always)]
    pub(crate) fn transition_range(&mut self, local_state: u32, event: u32) -> (u32, u32) {
        let known = self.local_states.get(local_state as usize);
        known
            .and_then(|known| known.steps.get(event))
            .unwrap_or_else(|| self.fetch(local_state, event))
    }

    #[cold]
    fn fetch(&mut self, local_state: u32, event: u32) -> (u32, u32) {
        self.has_fetched = true;
        let (mut system, from) = (self.system(), self.transitions.len());
        self.transitions.extend_from_slice(system.transitions(local_state, event));
        self.copy_new_ids(&*system);
        drop(system);
        let range = (from as u32, self.transitions.len() as u32);
        self.local_state(local_state).steps.insert(event, range);
        let is_ignored = |at: usize| {
            let effects = self.effects(at);
            self.transitions[at].is_no_op && effects.fired_rules == 0 && effects.tosses.is_empty()
        };
        if (from..self.transitions.len()).all(is_ignored) {
            let event = &mut self.events[event as usize];
            if event.bit == 0 {
                let free = &mut self.free_bits[usize::from(event.endpoints.to)];
                (event.bit, *free) = (*free, *free << 1);
            }
            self.local_states[local_state as usize].ignored |= event.bit;
        }
        range
    }

    /// Returns true if a message has no effect in this local state or any later one.
    #[inline(always)]
    pub(crate) fn is_obsolete(&mut self, local_state: u32, event: u32) -> bool {
        let known = self.local_state(local_state).obsolete.get(event & !LOSABLE);
        known.unwrap_or_else(|| self.fetch_obsolete(local_state, event & !LOSABLE))
    }

    #[cold]
    fn fetch_obsolete(&mut self, local_state: u32, event: u32) -> bool {
        let is_obsolete = self.system().is_obsolete(local_state, event);
        self.local_state(local_state).obsolete.insert(event, is_obsolete);
        is_obsolete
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

    /// Returns the pairs of history id and run status on which this worker has checked the
    /// requirements.
    pub(crate) fn checked_statuses(&self) -> impl Iterator<Item = (u32, RunStatus)> {
        self.checked.keys().copied()
    }

    /// Returns the event in which a crash interrupts the handling of `event`.
    #[inline]
    pub(crate) fn interrupted(&mut self, event: u32, permanent: bool) -> u32 {
        let variant = usize::from(permanent);
        if self.cached_event(event).interrupted[variant] == UNKNOWN {
            let interrupted = self.system().interrupted(event, permanent);
            self.cached_event(event).interrupted[variant] = interrupted;
        }
        self.cached_event(event).interrupted[variant]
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
        if self.cached_event(event).corrupted == UNKNOWN {
            let corrupted = self.system().corrupted(event);
            self.cached_event(event).corrupted = corrupted;
        }
        self.cached_event(event).corrupted
    }

    /// Appends a process's interned list of inputs, outputs and faults (`entry`) to a run's
    /// interned history (`observations`), and returns the new history's id.
    #[inline]
    pub(crate) fn record_entry(&mut self, observations: u32, process: u16, entry: u32) -> u32 {
        assert!(entry < UNKNOWN >> PROCESS_BITS && process >> PROCESS_BITS == 0, "too many ids");
        let key = entry << PROCESS_BITS | u32::from(process);
        let known = self.histories.get(observations as usize).and_then(|after| after.get(key));
        known.unwrap_or_else(|| self.fetch_history(observations, key))
    }

    #[cold]
    fn fetch_history(&mut self, observations: u32, key: u32) -> u32 {
        let (process, entry) = ((key % (1 << PROCESS_BITS)) as u16, key >> PROCESS_BITS);
        self.has_fetched = true;
        let (after, index) =
            (self.system().observe(observations, process, entry), observations as usize);
        self.histories.resize_with(self.histories.len().max(index + 1), IdMap::default);
        self.histories[index].insert(key, after);
        after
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
            self.has_fetched = true;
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
