//! Implements the transition system interface for the interner, and builds the initial states.

use std::sync::Arc;

use quorate_kernel::{Links, Process, Protocol, RequirementClass, engine};
use quorate_simulator::hashed_bytes;
use rustc_hash::FxHashSet;

use super::{LocalState, ProcessEvent, ProtocolInterner};
use crate::network::global_state_encoding::{CommonCoinResults, EncodedGlobalState, HEADER_WORDS};
use crate::network::model::local_state_info::LocalStateInfo;
use crate::network::model::partial_order_moves::ProcessMacroSteps;
use crate::network::model::transition::{
    EventEndpoints, InitialState, InternedKind, LOSABLE, LivenessStatus, RunStatus, SymmetryImages,
};
use crate::network::model::transition_system::TransitionSystem;
use crate::network::model::transition_table::{CachedTransition, TransitionEffects};
use crate::network::model::zone::Zones;
use crate::network::question::scope::Durations;

/// The most initial states. The random choices of all boots multiply, before any limit is polled.
const INITIAL_STATES_MAX: usize = 300_000;

impl<P: Protocol> TransitionSystem for ProtocolInterner<'_, P> {
    fn undecided(&self, observations: u32) -> u64 {
        self.undecided_set(observations)
    }

    fn lowest_round(&mut self, kind: InternedKind, number: u32) -> Option<u32> {
        engine::lowest_round(|look| {
            self.map_rounds(kind, number, look);
        })
    }

    fn lower_rounds(&mut self, kind: InternedKind, number: u32, by: i64) -> u32 {
        self.map_rounds(kind, number, &engine::round_shift(by))
    }

    fn local_states(&self, from: usize) -> &[Arc<LocalStateInfo>] {
        &self.infos[from.min(self.infos.len())..]
    }

    fn events(&self, from: usize) -> &[EventEndpoints] {
        &self.event_infos[from.min(self.event_infos.len())..]
    }

    fn roots(&mut self) -> Vec<InitialState> {
        let empty = self.empty_observations();
        if self.uses_symmetry() {
            self.check_boots(empty);
        }
        let initial_configs = 0..self.question.initial_configs.len() as u16;
        let roots = initial_configs.flat_map(|initial_config| self.roots_of(initial_config));
        let roots = Vec::from_iter(roots.map(|(root, _)| root));

        // Only a history in which all processes have booted has an image. Processes boot in order,
        // so no history has, for example, the state of p1 without that of p0.
        if self.uses_symmetry() {
            let n = self.question.slot_count();
            for root in &roots {
                let observations = EncodedGlobalState { words: &root.words, n }.observations();
                self.compute_all_images(InternedKind::Observations, observations);
            }
        }
        roots
    }

    fn transitions(&mut self, local_state: u32, event: u32) -> &[CachedTransition] {
        let range = self.transition_range(local_state, event);
        if self.uses_symmetry() {
            self.check_step_symmetry(local_state, event);
        } else {
            self.record_cycle_edges(local_state, event, range);
        }
        if self.drops_obsolete() {
            self.record_successors(local_state, range);
        }
        self.table.get(range)
    }

    fn evaluations(&self) -> u64 {
        let has_predicates = P::observes_states(self.question.config);
        let histories = if has_predicates { self.observation_table.len() } else { 0 };
        (self.table.transition_count() + histories) as u64
    }

    fn symmetry_work(&self) -> u64 {
        self.symmetry_tables.work_eighths / 8
    }

    fn history_bytes(&self) -> u64 {
        let (counted, bytes) = self.counted_histories.get();
        let added: u64 = self.observation_table.iter().skip(counted).map(hashed_bytes).sum();
        self.counted_histories.set((self.observation_table.len(), bytes + added));
        bytes + added
    }

    fn effects(&self, id: usize) -> Option<&TransitionEffects> {
        self.table.effects.get_index(id)
    }

    fn cached_moves(&self, key: &[u32]) -> Option<Arc<ProcessMacroSteps>> {
        self.moves_cache.get(key).map(Arc::clone)
    }

    fn cache_moves(&mut self, key: &[u32], moves: &Arc<ProcessMacroSteps>) {
        // If two workers computed the same entry concurrently, count its size once.
        if self.moves_cache.insert(key.into(), Arc::clone(moves)).is_none() {
            self.moves_cache_bytes += moves.bytes() + 4 * key.len() as u64;
        }
    }

    fn zones(&mut self) -> &mut Zones {
        &mut self.zones
    }

    fn drops_obsolete(&self) -> bool {
        ProtocolInterner::drops_obsolete(self)
    }

    fn is_obsolete(&mut self, local_state: u32, event: u32) -> bool {
        ProtocolInterner::is_obsolete(self, local_state, event)
    }

    fn interrupted(&mut self, event: u32, permanent: bool) -> u32 {
        self.intern_event(ProcessEvent::Interrupted { event, permanent })
    }

    fn signed_lies(&mut self, local_states: &[u32]) -> Box<[u32]> {
        self.lies_from_knowledge(local_states)
    }

    fn corrupted(&mut self, event: u32) -> u32 {
        self.intern_event(ProcessEvent::Corrupted { event })
    }

    fn observe(&mut self, observations: u32, process: u16, entry: u32) -> u32 {
        if entry != 0 && self.uses_symmetry() {
            self.check_entry_symmetry(observations, process, entry);
        }
        self.record_entry(observations, process, entry)
    }

    fn violations(&mut self, observations: u32, status: RunStatus) -> u64 {
        if self.uses_symmetry() {
            self.check_verdict_symmetry(observations, status);
        }
        self.check_requirements(observations, status)
    }

    fn waiting(
        &self,
        requirement: usize,
        before: (u32, RunStatus),
        entry: (u16, u32),
    ) -> LivenessStatus {
        self.liveness_status(requirement, before, entry)
    }

    fn group_size(&self) -> usize {
        self.question.group.size()
    }

    fn persistence_requirements(&self) -> u64 {
        self.of_class(|class| class == RequirementClass::Persistence)
    }

    fn judges_deadlock(&self) -> bool {
        self.of_class(|class| class == RequirementClass::Deadlock) != 0
    }

    fn is_idle(&self, local_states: &[u32]) -> bool {
        self.are_idle(local_states)
    }

    fn is_round_invariant(&self) -> bool {
        P::is_round_invariant(self.question.config) && !self.has_durations()
    }

    fn images(&mut self, from: usize) -> Vec<SymmetryImages> {
        self.images_from(from)
    }

    fn bytes(&self) -> u64 {
        // A rough estimate, because the heap size of a protocol state is unknown.
        let local_states = self.local_states.len() * (size_of::<LocalState<P>>() + 768);
        let observation_table = self.observation_table.len() * 256;
        let tables = (local_states + observation_table + self.events.len() * 96) as u64;
        tables + self.moves_cache_bytes + self.zones.bytes + self.symmetry_tables.bytes()
    }
}

/// A partial initial state, in which only the first few processes have booted.
#[derive(Clone)]
struct PartlyBootedState {
    local_states: Vec<u32>,
    observations: u32,
    coins: CommonCoinResults,
    messages: Vec<u32>,
    /// For each booted process, the index of its chosen boot transition.
    boots: Vec<usize>,
}

impl<P: Protocol> ProtocolInterner<'_, P> {
    /// Returns the initial states of one initial configuration, each with the boot transitions that
    /// produce it.
    pub(crate) fn roots_of(&mut self, initial_config: u16) -> Vec<(InitialState, Vec<usize>)> {
        let (all, lossy) =
            (self.boot_all(initial_config), self.question.scope.links == Links::Lossy);
        let root = |PartlyBootedState { local_states, observations, coins, messages, boots }| {
            let may_stop =
                |who: u16| self.infos[local_states[usize::from(who)] as usize].crash_stop;
            let mut words = [&local_states[..], &[observations, coins.0, 0, 0]].concat();
            words.extend(messages.into_iter().map(|event| {
                let on = self.event_infos[event as usize];
                let losable = lossy || may_stop(on.from) || may_stop(on.to);
                if losable { event | LOSABLE } else { event }
            }));
            self.sort_messages(&mut words, local_states.len() + HEADER_WORDS);
            (InitialState { initial_config: usize::from(initial_config), words }, boots)
        };
        all.into_iter().map(root).collect()
    }

    /// Returns the interned id of the empty run history, with no inputs or outputs recorded.
    fn empty_observations(&mut self) -> u32 {
        self.observation_table
            .insert_full((P::observations(self.question.config, self.question.group), 0))
            .0 as u32
    }

    /// Returns every possible outcome of booting all processes in order.
    fn boot_all(&mut self, initial_config: u16) -> Vec<PartlyBootedState> {
        let observations = self.empty_observations();
        let (local_states, messages, boots) = Default::default();
        let mut all = vec![PartlyBootedState {
            local_states,
            observations,
            coins: CommonCoinResults(0),
            messages,
            boots,
        }];
        for who in (0..self.question.slot_count() as u16).map(Process) {
            // Random choices that only affect a timer's duration give the same initial state. Merge
            // them, or their number would multiply with each process.
            let (distinct, mut seen) = (self.first_boot(who, initial_config), FxHashSet::default());
            let mut distinct: Vec<_> = distinct.iter().enumerate().collect();
            distinct.retain(|(_, one)| {
                seen.insert((one.local_state, one.entry, &one.sends, &one.tosses))
            });
            for before in std::mem::take(&mut all) {
                if all.len() > INITIAL_STATES_MAX / self.question.initial_configs.len() {
                    self.is_truncated.set(true);
                    break;
                }
                for &(index, transition) in &distinct {
                    let Some(coins) = before.coins.with(&transition.tosses) else { continue };
                    if coins.0 != 0 && self.question.scope.durations == Durations::Exact {
                        self.is_truncated.set(true);
                        continue;
                    }
                    let observations = self.record_boot(before.observations, who, transition.entry);
                    let mut after = PartlyBootedState { observations, coins, ..before.clone() };
                    after.local_states.push(transition.local_state);
                    after.messages.extend_from_slice(&transition.sends);
                    after.boots.push(index);
                    all.push(after);
                }
            }
        }
        all
    }

    /// Puts the messages of an initial state, from `head` on, into canonical order: by link if
    /// links are FIFO, otherwise by id, and without duplicates if they form a set.
    fn sort_messages(&self, words: &mut Vec<u32>, head: usize) {
        let (scope, mut messages) = (&self.question.scope, words.split_off(head));
        if scope.fifo {
            messages.sort_by_key(|event| {
                let on = self.event_infos[(event & !LOSABLE) as usize];
                (on.from, on.to)
            });
        } else {
            messages.sort_unstable();
            if scope.duplicates {
                messages.dedup();
            }
        }
        words.extend(messages);
    }
}
