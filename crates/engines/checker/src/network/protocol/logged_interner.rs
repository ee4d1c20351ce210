//! Logs the calls to the interner, so that replaying them allocates the same ids.
//!
//! Ids are allocated in discovery order, so they are meaningful only relative to the preceding
//! calls. A checkpoint stores the call log, which is smaller than the interned values and needs no
//! serialisation support from the protocol. In a distributed search, all hosts execute all calls in
//! one total order, and so allocate the same ids.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::AtomicBool;

use quorate_kernel::Protocol;
use rustc_hash::FxHashSet;

use super::{ProcessEvent, ProcessState, ProtocolInterner};
use crate::network::model::fingerprint::mix64;
use crate::network::model::interner_calls::{InternerCall, LoggedCall};
use crate::network::model::learned_links::LearnedLinks;
use crate::network::model::local_state_info::LocalStateInfo;
use crate::network::model::partial_order_moves::ProcessMacroSteps;
use crate::network::model::reductions::Reductions;
use crate::network::model::search_cluster::DistributedSearchEndpoint;
use crate::network::model::transition::{
    CallShape, EventEndpoints, InitialState, InternedKind, LivenessStatus, RunStatus,
    SymmetryImages,
};
use crate::network::model::transition_system::TransitionSystem;
use crate::network::model::transition_table::{
    CachedTransition, TransitionEffects, TransitionTable,
};
use crate::network::model::zone::Zones;
use crate::network::question::symmetry::SymmetryClasses;

/// An interner that logs its calls for checkpoints and replicates them to other hosts.
pub(crate) struct LoggedInterner<'q, P: Protocol> {
    pub(crate) interner: ProtocolInterner<'q, P>,
    pub(crate) initial_states: Vec<InitialState>,
    log: Option<Vec<LoggedCall>>,
    /// The local state ids passed so far as arguments to the next call that enumerates the signed
    /// messages that Byzantine processes can send.
    lie_arguments: Vec<u32>,
    /// The connection to the other hosts, if the search is distributed.
    pub(crate) hosts: Option<&'q DistributedSearchEndpoint>,
    /// The interner calls that are already ordered among all hosts or need no ordering. Repeating
    /// them allocates no ids.
    agreed: FxHashSet<Box<[InternerCall]>>,
    /// The interner calls that allocated no id on this host and have not been broadcast yet.
    unannounced: Vec<InternerCall>,
    /// The contributions received so far for the next [`TransitionSystem::all_gather`], by host.
    gathered: BTreeMap<usize, Vec<u8>>,
    /// A digest of the interner's table sizes after the last all-gather, which must be equal on all
    /// hosts.
    sizes: u64,
}

/// The tag, in the last byte, of a broadcast that carries interner calls. The next constant tags an
/// all-gather contribution.
const CALLS: u8 = 0;
const GATHERED: u8 = 1;

impl<'q, P: Protocol> LoggedInterner<'q, P> {
    pub(crate) fn new(interner: ProtocolInterner<'q, P>, is_logged: bool) -> Self {
        Self {
            interner,
            initial_states: Vec::new(),
            log: is_logged.then(Vec::new),
            lie_arguments: Vec::new(),
            hosts: None,
            agreed: FxHashSet::default(),
            unannounced: Vec::new(),
            gathered: BTreeMap::new(),
            sizes: 0,
        }
    }

    /// Makes all hosts execute `calls` at the same position in the total order. If the calls
    /// allocate no id, their position is irrelevant, so this host announces them later without
    /// waiting.
    fn agree(&mut self, calls: &[InternerCall]) {
        let Some(hosts) = self.hosts.filter(|_| !self.agreed.contains(calls)) else { return };
        self.unannounced.extend(calls);
        if calls.iter().all(|call| self.allocates_no_ids(*call)) {
            self.agreed.insert(calls.into());
            return;
        }
        self.announce(hosts);
        // Also execute all broadcasts ordered before this host's own; it may need their results
        // next.
        loop {
            match self.apply_broadcast(hosts) {
                None => return hosts.mark_lost(),
                Some(from) if from == hosts.index => return,
                Some(_) => {}
            }
        }
    }

    /// Broadcasts the interner calls that have not yet been sent to the other hosts.
    fn announce(&mut self, hosts: &DistributedSearchEndpoint) {
        let words = self.unannounced.drain(..).flat_map(InternerCall::encode);
        hosts.broadcast(words.flat_map(u64::to_le_bytes).chain([CALLS]).collect(), false);
    }

    /// Returns true if a call is known to allocate no new id. Transitions and history updates are
    /// tested by executing them and rolling the tables back, and requirement checks never allocate.
    /// Returns false for other calls, and if symmetry or obsolete-message checks are active, since
    /// those cannot be rolled back.
    fn allocates_no_ids(&mut self, call: InternerCall) -> bool {
        let interner = &mut self.interner;
        if interner.uses_symmetry() || interner.drops_obsolete() {
            return false;
        }
        let before = interner.sizes();
        match call {
            InternerCall::Transitions(local_state, event) => {
                drop(interner.distinct_transitions(local_state, event))
            }
            InternerCall::Observe(observations, process, entry) => {
                _ = interner.record_entry(observations, process, entry)
            }
            InternerCall::Check(..) => {}
            _ => return false,
        }
        let is_same = interner.sizes() == before;
        interner.truncate(before);
        is_same
    }

    /// Applies the next broadcast and returns its sender. Returns `None` if a host is lost or its
    /// tables have diverged.
    fn apply_broadcast(&mut self, hosts: &DistributedSearchEndpoint) -> Option<usize> {
        let (from, mut bytes) = hosts.take_broadcast()?;
        if bytes.pop()? == GATHERED {
            let sizes = bytes.split_off(bytes.len().checked_sub(8)?);
            self.gathered.insert(from, bytes);
            return (sizes == self.sizes.to_le_bytes()).then_some(from);
        }
        let words: Vec<u64> =
            bytes.as_chunks().0.iter().map(|word| u64::from_le_bytes(*word)).collect();
        let calls: Box<[InternerCall]> = words
            .as_chunks()
            .0
            .iter()
            .map(|one| InternerCall::decode(*one))
            .collect::<Option<_>>()?;
        for group in calls.split_inclusive(|call| !matches!(call, InternerCall::LieArgument(_))) {
            if self.agreed.insert(group.into()) {
                for call in group {
                    self.is_valid_call(*call).then(|| self.execute(*call))?;
                }
            }
        }
        Some(from)
    }

    /// Determines the symmetry generators and the initial states. Returns false if a generator was
    /// rejected and the call must be repeated.
    pub(crate) fn begin(&mut self) -> bool {
        self.execute(InternerCall::Begin);
        !self.interner.needs_restart()
    }

    /// Replays a log of interner calls. Returns false if a result differs from the logged one or a
    /// call refers to an unknown id.
    pub(crate) fn replay(&mut self, log: &[LoggedCall]) -> bool {
        log.iter().all(|(call, result)| self.is_valid_call(*call) && self.execute(*call) == *result)
    }

    /// Returns true if all ids in an interner call exist. A live search guarantees that, but a
    /// checkpoint file does not.
    fn is_valid_call(&self, call: InternerCall) -> bool {
        let ProtocolInterner { local_states, events, observation_table, entries, .. } =
            &self.interner;
        let is_in = |id: u32, count: usize| (id as usize) < count;
        match call {
            InternerCall::Begin | InternerCall::SignedLies => true,
            InternerCall::Transitions(local_state, event)
            | InternerCall::IsObsolete(local_state, event) => {
                self.is_valid_step(local_state, event)
            }
            InternerCall::Interrupt(event, _) | InternerCall::Corrupt(event) => {
                is_in(event, events.len())
            }
            InternerCall::Observe(observations, process, entry) => {
                let process = usize::from(process) < self.interner.question.slot_count();
                process
                    && is_in(observations, observation_table.len())
                    && is_in(entry, entries.len())
            }
            InternerCall::Check(observations, _) => is_in(observations, observation_table.len()),
            InternerCall::LieArgument(local_state) => is_in(local_state, local_states.len()),
        }
    }

    /// Returns true if an event is applicable to the process of a local state.
    fn is_valid_step(&self, id: u32, event: u32) -> bool {
        let interner = &self.interner;
        let Some(local_state) = interner.local_states.get_index(id as usize) else { return false };
        let Some(kind) = interner.events.get_index(event as usize) else { return false };
        let within = match kind {
            ProcessEvent::Interrupted { event, .. } => &interner.events[*event as usize],
            other => other,
        };
        let is_request = matches!(within, ProcessEvent::Request { .. })
            && matches!(local_state.state, ProcessState::Up(_));
        let initial_config = usize::from(local_state.initial_config);
        interner.receiver(event) == local_state.process.0
            && !(is_request && interner.next_request(id, initial_config).is_none())
    }

    pub(crate) fn symmetry(&self) -> (SymmetryClasses, Arc<AtomicBool>) {
        let symmetry_tables = &self.interner.symmetry_tables;
        (symmetry_tables.symmetry.clone(), Arc::clone(&symmetry_tables.must_restart))
    }

    fn execute(&mut self, call: InternerCall) -> u64 {
        match call {
            InternerCall::Begin => {
                self.agreed.clear();
                self.interner.find_symmetry();
                self.initial_states = self.interner.roots();
                let words = self.initial_states.iter().flat_map(|root| root.words.iter());
                let result = digest(words.map(|word| u64::from(*word)));
                self.log_call(call, result)
            }
            InternerCall::Transitions(local_state, event) => {
                self.transitions(local_state, event);
                digest_of(&self.interner.table, local_state, event)
            }
            InternerCall::Interrupt(event, permanent) => self.interrupted(event, permanent).into(),
            InternerCall::Corrupt(event) => self.corrupted(event).into(),
            InternerCall::Observe(observations, process, entry) => {
                self.observe(observations, process, entry).into()
            }
            InternerCall::Check(observations, status) => self.violations(observations, status),
            InternerCall::IsObsolete(local_state, event) => {
                self.is_obsolete(local_state, event).into()
            }
            InternerCall::LieArgument(local_state) => {
                self.lie_arguments.push(local_state);
                0
            }
            InternerCall::SignedLies => {
                let local_states = std::mem::take(&mut self.lie_arguments);
                digest(self.signed_lies(&local_states).iter().map(|word| u64::from(*word)))
            }
        }
    }

    fn log_call(&mut self, call: InternerCall, result: u64) -> u64 {
        if let Some(log) = &mut self.log {
            log.push((call, result));
        }
        result
    }
}

fn digest(words: impl Iterator<Item = u64>) -> u64 {
    words.fold(0, |sum, word| mix64(sum ^ mix64(word.wrapping_add(1))))
}

/// Returns the stored transitions of an event in a local state.
fn stored(table: &TransitionTable, local_state: u32, event: u32) -> &[CachedTransition] {
    table.get(table.range(local_state, event).expect("the step has been executed"))
}

fn digest_of(table: &TransitionTable, local_state: u32, event: u32) -> u64 {
    digest(stored(table, local_state, event).iter().flat_map(|transition| {
        let effects = table.effects_of(transition);
        let head = [transition.next.into(), effects.entry.into(), effects.fired_rules];
        head.into_iter().chain(effects.sends.iter().map(|event| u64::from(*event)))
    }))
}

impl<P: Protocol> TransitionSystem for LoggedInterner<'_, P> {
    fn local_states(&self, from: usize) -> &[Arc<LocalStateInfo>] {
        self.interner.local_states(from)
    }

    fn events(&self, from: usize) -> &[EventEndpoints] {
        self.interner.events(from)
    }

    fn roots(&mut self) -> Vec<InitialState> {
        self.initial_states.clone()
    }

    fn transitions(&mut self, local_state: u32, event: u32) -> &[CachedTransition] {
        self.agree(&[InternerCall::Transitions(local_state, event)]);
        if self.log.is_none() {
            return self.interner.transitions(local_state, event);
        }
        self.interner.transitions(local_state, event);
        let result = digest_of(&self.interner.table, local_state, event);
        self.log_call(InternerCall::Transitions(local_state, event), result);
        stored(&self.interner.table, local_state, event)
    }

    fn judges_deadlock(&self) -> bool {
        self.interner.judges_deadlock()
    }

    fn is_idle(&self, local_states: &[u32]) -> bool {
        self.interner.is_idle(local_states)
    }

    fn evaluations(&self) -> u64 {
        self.interner.evaluations()
    }

    fn symmetry_work(&self) -> u64 {
        self.interner.symmetry_work()
    }

    fn history_bytes(&self) -> u64 {
        self.interner.history_bytes()
    }

    fn effects(&self, id: usize) -> Option<&TransitionEffects> {
        self.interner.effects(id)
    }

    fn interrupted(&mut self, event: u32, permanent: bool) -> u32 {
        self.agree(&[InternerCall::Interrupt(event, permanent)]);
        let cut = self.interner.interrupted(event, permanent);
        self.log_call(InternerCall::Interrupt(event, permanent), cut.into());
        cut
    }

    fn corrupted(&mut self, event: u32) -> u32 {
        self.agree(&[InternerCall::Corrupt(event)]);
        let garbled = self.interner.corrupted(event);
        self.log_call(InternerCall::Corrupt(event), garbled.into());
        garbled
    }

    fn observe(&mut self, observations: u32, process: u16, entry: u32) -> u32 {
        self.agree(&[InternerCall::Observe(observations, process, entry)]);
        let after = self.interner.observe(observations, process, entry);
        self.log_call(InternerCall::Observe(observations, process, entry), after.into());
        after
    }

    fn violations(&mut self, observations: u32, status: RunStatus) -> u64 {
        self.agree(&[InternerCall::Check(observations, status)]);
        let violated = self.interner.violations(observations, status);
        self.log_call(InternerCall::Check(observations, status), violated)
    }

    fn cached_moves(&self, key: &[u32]) -> Option<Arc<ProcessMacroSteps>> {
        self.interner.cached_moves(key)
    }

    fn cache_moves(&mut self, key: &[u32], moves: &Arc<ProcessMacroSteps>) {
        self.interner.cache_moves(key, moves);
    }

    // A search with persistent sets or these reductions has neither a checkpoint nor other hosts,
    // so nothing is logged.
    fn reductions(&self) -> Reductions {
        Reductions::of(self.interner.question)
    }

    fn call_shape(&mut self, kind: InternedKind, id: u32) -> CallShape {
        self.interner.shape_of(kind, id)
    }

    fn learned_links(&self) -> Option<Arc<LearnedLinks>> {
        self.interner.learned_links.clone()
    }

    fn is_invisible(&mut self, local_state: u32, event: u32) -> bool {
        self.interner.has_only_invisible_steps(local_state, event)
    }

    fn commutes(&mut self, local_state: u32, event: u32, messages: &[u32]) -> bool {
        self.interner.commutes_with(local_state, event, messages)
    }

    fn zones(&mut self) -> &mut Zones {
        self.interner.zones()
    }

    fn drops_obsolete(&self) -> bool {
        self.interner.drops_obsolete()
    }

    fn is_obsolete(&mut self, local_state: u32, event: u32) -> bool {
        self.agree(&[InternerCall::IsObsolete(local_state, event)]);
        let past = self.interner.is_obsolete(local_state, event);
        self.log_call(InternerCall::IsObsolete(local_state, event), past.into());
        past
    }

    fn signed_lies(&mut self, local_states: &[u32]) -> Box<[u32]> {
        self.agree(
            &local_states
                .iter()
                .copied()
                .map(InternerCall::LieArgument)
                .chain([InternerCall::SignedLies])
                .collect::<Vec<_>>(),
        );
        let lies = self.interner.signed_lies(local_states);
        for local_state in local_states {
            self.log_call(InternerCall::LieArgument(*local_state), 0);
        }
        self.log_call(InternerCall::SignedLies, digest(lies.iter().map(|word| u64::from(*word))));
        lies
    }

    fn undecided(&self, observations: u32) -> u64 {
        self.interner.undecided(observations)
    }

    fn waiting(
        &self,
        requirement: usize,
        before: (u32, RunStatus),
        entry: (u16, u32),
    ) -> LivenessStatus {
        self.interner.waiting(requirement, before, entry)
    }

    fn group_size(&self) -> usize {
        self.interner.group_size()
    }

    fn persistence_requirements(&self) -> u64 {
        self.interner.persistence_requirements()
    }

    fn is_round_invariant(&self) -> bool {
        self.interner.is_round_invariant()
    }

    fn images(&mut self, from: usize) -> Vec<SymmetryImages> {
        self.interner.images(from)
    }

    fn lowest_round(&mut self, kind: InternedKind, id: u32) -> Option<u32> {
        self.interner.lowest_round(kind, id)
    }

    fn lower_rounds(&mut self, kind: InternedKind, id: u32, by: i64) -> u32 {
        self.interner.lower_rounds(kind, id, by)
    }

    fn all_gather(&mut self, mut bytes: Vec<u8>) -> Option<Vec<Vec<u8>>> {
        let Some(hosts) = self.hosts else { return Some(vec![bytes]) };
        self.announce(hosts);
        bytes.extend(self.sizes.to_le_bytes().into_iter().chain([GATHERED]));
        hosts.broadcast(bytes, true);
        while self.gathered.len() < hosts.count {
            if self.apply_broadcast(hosts).is_none() {
                hosts.mark_lost();
                return None;
            }
        }
        self.sizes = digest(self.interner.sizes().into_iter().map(|size| size as u64));
        Some(std::mem::take(&mut self.gathered).into_values().collect())
    }

    fn call_log(&self) -> &[LoggedCall] {
        self.log.as_deref().unwrap_or_default()
    }

    fn bytes(&self) -> u64 {
        self.interner.bytes() + size_of_val(self.call_log()) as u64
    }
}

#[cfg(test)]
mod tests {
    use quorate_kernel::{Domain, Group, Links, Process, ProcessSet, Value};
    use quorate_protocols::consensus::mmr::{Config, MmrConsensus};

    use super::*;
    use crate::network::question::scope::{InitialConfig, NetworkQuestion, SearchScope};

    /// Returns a model-checking problem for three processes: one with a request, one without, and a
    /// Byzantine one.
    fn test_question(config: &Config) -> NetworkQuestion<'_, MmrConsensus> {
        NetworkQuestion {
            group: Group { n: 3, f: 0 },
            config,
            scope: SearchScope {
                reduce_order: true,
                crashes: 1,
                ..SearchScope::of(Links::Reliable)
            },
            initial_configs: vec![InitialConfig {
                traitors: [Process(2)].into_iter().collect(),
                crash_stop: ProcessSet::new(),
                origin: None,
                requests: vec![(1, vec![(0, Value(0))]), (0, Vec::new()), (0, Vec::new())],
            }],
            requirements: Vec::new(),
            budget: Default::default(),
            wide_fingerprints: false,
        }
    }

    /// A checkpoint file can contain any interner call. Each must either execute without a panic or
    /// be rejected.
    #[test]
    fn calls_with_invalid_ids_are_rejected() {
        let config = Config { domain: Domain::BINARY, confirm: true, delay_ticks: 10 };
        let question = test_question(&config);
        let mut logged = LoggedInterner::new(ProtocolInterner::new(&question), true);
        assert!(logged.begin());
        let (invalid, status) = (
            u32::MAX,
            RunStatus { down: !0, traitors: !0, complete: true, terminal: true, lost: 9 },
        );
        for call in [
            InternerCall::Transitions(invalid, 0),
            InternerCall::Transitions(0, invalid),
            InternerCall::Interrupt(invalid, true),
            InternerCall::Corrupt(invalid),
            InternerCall::Observe(invalid, 0, 0),
            InternerCall::Observe(0, 3, 0),
            InternerCall::Observe(0, 0, invalid),
            InternerCall::Check(invalid, status),
            InternerCall::IsObsolete(invalid, 0),
            InternerCall::IsObsolete(0, invalid),
            InternerCall::LieArgument(invalid),
        ] {
            assert!(!logged.replay(&[(call, 0)]), "{call:?}");
        }
        let (local_states, events) = (
            logged.interner.local_states.len() as u32,
            logged.interner.events.len().min(20) as u32,
        );
        let mut executed = 0;
        for event in 0..events {
            for call in [InternerCall::Interrupt(event, true), InternerCall::Corrupt(event)] {
                assert!(logged.is_valid_call(call));
                logged.execute(call);
            }
        }
        let each = (0..local_states.min(8))
            .flat_map(|local_state| (0..2 * events).map(move |event| (local_state, event)));
        for (local_state, event) in each {
            for call in [
                InternerCall::Transitions(local_state, event),
                InternerCall::IsObsolete(local_state, event),
                InternerCall::LieArgument(local_state),
            ] {
                if logged.is_valid_call(call) {
                    logged.execute(call);
                    executed += 1;
                }
            }
        }
        assert!(executed > local_states, "some calls are valid");
        logged.execute(InternerCall::SignedLies);
        logged.execute(InternerCall::Check(0, status));
        let log = logged.call_log().to_vec();
        let mut again = LoggedInterner::new(ProtocolInterner::new(&question), true);
        assert!(again.replay(&log), "the log can be replayed");
        let mut nothing = LoggedInterner::new(ProtocolInterner::new(&question), true);
        assert!(!nothing.replay(&log[1..]), "no id is valid before the first call");
    }
}
