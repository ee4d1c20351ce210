//! Computes the images of interned values under the symmetry generators, which are transpositions
//! of two processes or two values.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use quorate_kernel::{InputOf, Process, ProcessSet, Protocol, Renamed, Renaming, Value, engine};
use rustc_hash::{FxHashMap, FxHashSet};

use super::{
    DurableState, LocalState, ObservableEvent, ProcessEvent, ProcessState, ProtocolInterner,
};
use crate::network::model::id_map::IdMap;
use crate::network::model::local_state_info::LocalStateInfo;
use crate::network::model::reductions::Reductions;
use crate::network::model::transition::{InternedKind, RunStatus, SymmetryImages, UNKNOWN};
use crate::network::model::transition_system::TransitionSystem;
use crate::network::question::scope::InitialConfig;
use crate::network::question::symmetry::{PROCESSES_MAX, SymmetryClasses, Transposition};

/// A local step, update of a run's history, or evaluation of the requirements that must be checked
/// to commute with the symmetry generators.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(crate) enum EquivarianceCheck {
    Step { local_state: u32, event: u32 },
    Entry { observations: u32, process: u16, entry: u32 },
    Verdict { observations: u32, status: RunStatus },
}

/// The effects of a transition that the equivariance check compares.
#[derive(PartialEq, Eq, Hash)]
pub(crate) struct ComparedEffects {
    pub(crate) sends: Vec<u32>,
    pub(crate) entry: u32,
    pub(crate) tosses: Box<[(u64, bool)]>,
    pub(crate) fired_rules: u64,
    pub(crate) crashed: bool,
}

/// The symmetry generators in use, and the images of interned values under them.
pub(crate) struct SymmetryTables {
    pub(crate) symmetry: SymmetryClasses,
    swaps: Vec<Transposition>,
    renamings: Vec<Renaming>,
    /// For each symmetry generator, the index of the image of each initial configuration.
    pub(crate) initial_configs: Vec<Vec<u16>>,
    /// For each symmetry generator, whether it has changed any interned value.
    is_nontrivial: Vec<bool>,
    /// For each symmetry generator, whether it has failed an equivariance check.
    pub(crate) failed: Vec<bool>,
    /// The ids of the images of interned values under the symmetry generators, indexed by kind of
    /// value, and then by id and generator.
    images: [Vec<u32>; 3],
    roles: [ProcessRoleUnionFind; 3],
    entries: FxHashMap<(u32, usize), u32>,
    /// For each kind of interned value, whether the images of each id under all symmetry
    /// generators are known.
    is_known: [Vec<bool>; 3],
    /// The interned values whose images under all symmetry generators are known, in the order of
    /// their computation.
    known: Vec<(InternedKind, u32)>,
    /// For interned effects, or their image under a symmetry generator, the id of their class: the
    /// effects that the equivariance check does not distinguish.
    pub(crate) effect_classes: FxHashMap<(u32, Option<usize>), u32>,
    pub(crate) class_ids: FxHashMap<ComparedEffects, u32>,
    /// The equivariance checks of history updates and of requirement evaluations that have been
    /// scheduled.
    scheduled: FxHashSet<EquivarianceCheck>,
    /// For each local state, the events whose steps have been scheduled for an equivariance
    /// check. Most checks are of this kind.
    scheduled_steps: Vec<IdMap<()>>,
    steps: usize,
    pub(crate) pending: Vec<EquivarianceCheck>,
    /// The symmetry generators that failed an equivariance check in this search attempt or an
    /// earlier one.
    rejected: FxHashSet<Transposition>,
    /// Whether the checks have taken too much work, so that no other generators are tried either.
    is_given_up: bool,
    /// The work of the checks of this search attempt, in eighths of a state.
    pub(crate) work_eighths: u64,
    /// Set when a reduction proves unsound, so that the search must restart.
    pub(crate) must_restart: Arc<AtomicBool>,
}

/// A union-find structure over (interned value, process) pairs, in which each pair is united with
/// its image under each symmetry generator. Each class is a permutation-invariant role of a process
/// in a value.
#[derive(Default)]
struct ProcessRoleUnionFind {
    parent: Vec<u32>,
}

impl ProcessRoleUnionFind {
    fn root(&mut self, mut at: u32) -> u32 {
        for new in self.parent.len()..=at as usize {
            self.parent.push(new as u32);
        }
        while self.parent[at as usize] != at {
            let next = self.parent[at as usize];
            self.parent[at as usize] = self.parent[next as usize];
            at = next;
        }
        at
    }

    fn unite(&mut self, a: u32, b: u32) {
        let (a, b) = (self.root(a), self.root(b));
        self.parent[a.max(b) as usize] = a.min(b);
    }
}

impl Default for SymmetryTables {
    fn default() -> Self {
        Self {
            symmetry: SymmetryClasses::default(),
            swaps: Vec::new(),
            renamings: Vec::new(),
            initial_configs: Vec::new(),
            is_nontrivial: Vec::new(),
            failed: Vec::new(),
            images: Default::default(),
            roles: Default::default(),
            entries: FxHashMap::default(),
            is_known: Default::default(),
            known: Vec::new(),
            effect_classes: FxHashMap::default(),
            class_ids: FxHashMap::default(),
            scheduled: FxHashSet::default(),
            scheduled_steps: Vec::new(),
            steps: 0,
            pending: Vec::new(),
            rejected: FxHashSet::default(),
            is_given_up: false,
            work_eighths: 0,
            must_restart: Arc::new(AtomicBool::new(false)),
        }
    }
}

impl SymmetryTables {
    pub(crate) fn in_use(&self) -> impl Iterator<Item = usize> + use<> {
        let failed = self.failed.clone();
        (0..failed.len()).filter(move |swap| !failed[*swap])
    }

    pub(crate) fn reject(&mut self, swap: usize) {
        self.failed[swap] = true;
        self.rejected.insert(self.swaps[swap]);
        self.must_restart.store(true, Ordering::Relaxed);
    }

    /// Gives up all symmetry, for this search attempt and the later ones.
    pub(crate) fn reject_all(&mut self) {
        for swap in self.in_use() {
            self.reject(swap);
        }
        self.pending.clear();
        self.is_given_up = true;
    }

    /// Returns the sets of interchangeable processes and values in use, without the sets of values
    /// that never occur.
    pub(crate) fn in_effect(&self) -> SymmetryClasses {
        let SymmetryClasses { processes, values } = &self.symmetry;
        let mut first = processes.iter().map(|set| set.len() - 1).sum();
        let is_nontrivial = |set: &&Vec<Value>| {
            let from = first;
            first += set.len() - 1;
            self.is_nontrivial[from..first].contains(&true)
        };
        SymmetryClasses {
            processes: processes.clone(),
            values: values.iter().filter(is_nontrivial).cloned().collect(),
        }
    }

    fn known_image(&self, kind: InternedKind, id: u32, swap: usize) -> u32 {
        let at = id as usize * self.swaps.len() + swap;
        self.images[kind as usize].get(at).copied().unwrap_or(UNKNOWN)
    }

    /// Records the image of an interned value under a symmetry generator, and rejects the generator
    /// if it is not an involution on this value.
    fn set_image(&mut self, kind: InternedKind, id: u32, swap: usize, image: u32) {
        let at = id as usize * self.swaps.len() + swap;
        let images = &mut self.images[kind as usize];
        if images.len() <= at {
            images.resize((id as usize + 1) * self.swaps.len(), UNKNOWN);
        }
        images[at] = image;
        self.is_nontrivial[swap] |= image != id;
        let back = self.known_image(kind, image, swap);
        if back != UNKNOWN && back != id {
            self.reject(swap);
        }
    }

    pub(crate) fn schedule(&mut self, check: EquivarianceCheck) {
        let is_new = match check {
            EquivarianceCheck::Step { local_state, event } => {
                self.mark_step(local_state as usize, event)
            }
            _ => self.scheduled.insert(check),
        };
        if is_new {
            self.pending.push(check);
        }
    }

    /// Marks the equivariance check of a local step as scheduled, and returns true if it was not
    /// already.
    fn mark_step(&mut self, local_state: usize, event: u32) -> bool {
        let count = self.scheduled_steps.len().max(local_state + 1);
        self.scheduled_steps.resize_with(count, IdMap::default);
        if self.scheduled_steps[local_state].get(event).is_some() {
            return false;
        }
        self.scheduled_steps[local_state].insert(event, ());
        self.steps += 1;
        true
    }

    /// Returns the approximate memory use of the symmetry tables in bytes.
    pub(crate) fn bytes(&self) -> u64 {
        let images: usize = self.images.iter().map(Vec::capacity).sum();
        let roles: usize = self.roles.iter().map(|roles| roles.parent.capacity()).sum();
        let scheduled = self.scheduled.capacity() * (size_of::<EquivarianceCheck>() + 1);
        let scheduled =
            scheduled + self.scheduled_steps.capacity() * size_of::<IdMap<()>>() + self.steps * 6;
        let entries = self.entries.capacity() * 24;
        ((images + roles) * 4 + scheduled + entries + self.known.capacity() * 16) as u64
    }

    pub(crate) fn swapped(&self, swap: usize, process: u16) -> u16 {
        self.renamings[swap].process(Process(process)).0
    }

    pub(crate) fn swapped_set(&self, swap: usize, set: u64) -> u64 {
        let members = (0..64u16).filter(|at| set >> at & 1 == 1);
        members.fold(0, |all, at| all | 1 << self.swapped(swap, at))
    }
}

/// The parts of an initial configuration that determine its behaviour: the Byzantine processes, the
/// crash-stop processes, the requests, and the sender whose multicasts may be lied about.
type InitialConfigKey<I> = (ProcessSet, ProcessSet, Vec<(u16, Vec<I>)>, Option<Process>);

fn key<I: Clone>(initial_config: &InitialConfig<I>, copies: u8) -> InitialConfigKey<I> {
    let requests = initial_config.requests.iter().enumerate().map(|(at, (first, all))| {
        // A traitor that sends arbitrary lies receives no requests.
        match copies == 0 && initial_config.traitors.contains(Process(at as u16)) {
            true => (0, Vec::new()),
            false => (*first, all.iter().map(|(_, input)| input.clone()).collect()),
        }
    });
    (
        initial_config.traitors.clone(),
        initial_config.crash_stop.clone(),
        requests.collect(),
        initial_config.origin,
    )
}

fn renamed<I: Renamed + Clone>(key: &InitialConfigKey<I>, by: &Renaming) -> InitialConfigKey<I> {
    let mut new = key.clone();
    new.0.rename(by);
    new.1.rename(by);
    by.by_process(&mut new.2);
    new.3 = key.3.map(|origin| by.process(origin));
    new
}

impl<P: Protocol> ProtocolInterner<'_, P> {
    /// Selects the symmetry generators that preserve the set of initial configurations and have not
    /// been rejected. Called before each search attempt.
    pub(crate) fn find_symmetry(&mut self) {
        let question = self.question;
        let n = question.group.n;
        let SymmetryTables { rejected, is_given_up, .. } =
            std::mem::take(&mut self.symmetry_tables);
        if is_given_up {
            self.symmetry_tables.is_given_up = true;
            return;
        }

        // Timer overtaking counters are indexed by process, and generators do not permute them.
        let counted = question.scope.has_gst && question.scope.timer_ratio.is_some();
        let large = question.slot_count() > usize::from(PROCESSES_MAX);
        // The lies available from overheard signed messages are not checked for equivariance.
        let has_eavesdroppers = P::is_signed(question.config)
            && question.scope.twin_copies == 0
            && question.initial_configs.iter().any(|one| !one.traitors.is_empty());
        // A fingerprint can ignore the names of processes or the numbers of calls, but not both.
        let ignores_call_numbers = Reductions::of(question).ignores_call_numbers;
        if !question.scope.symmetry || counted || has_eavesdroppers || large || ignores_call_numbers
        {
            return;
        }
        let keys: Vec<InitialConfigKey<InputOf<P>>> = question
            .initial_configs
            .iter()
            .map(|one| key(one, question.scope.twin_copies))
            .collect();
        let by_key = keys.iter().zip(0u16..).collect::<FxHashMap<_, _>>();
        let domain = P::domain(question.config);
        let renaming = |swap: Transposition| {
            let mut processes: Vec<Process> = question.group.processes().collect();
            let mut values: Vec<Value> = domain.values().collect();
            match swap {
                Transposition::Processes(a, b) => processes.swap(a.into(), b.into()),
                Transposition::Values(a, b) => values.swap(a.into(), b.into()),
            }
            engine::renaming(processes, values)
        };
        let initial_configs = |swap: Transposition| -> Option<Vec<u16>> {
            let by = renaming(swap);
            keys.iter().map(|key| by_key.get(&renamed(key, &by)).copied()).collect()
        };
        let is_candidate = |swap: Transposition| {
            // Steps and predicates are tested during the search, but the limits on faults are not.
            let keeps_faults = match swap {
                Transposition::Processes(a, b) => {
                    question.scope.roles.fail_alike(Process(a), Process(b))
                }
                Transposition::Values(..) => true,
            };
            keeps_faults && !rejected.contains(&swap) && initial_configs(swap).is_some()
        };
        let symmetry = SymmetryClasses::of(n, domain.size, is_candidate);
        let swaps = symmetry.swaps();
        self.symmetry_tables = SymmetryTables {
            renamings: swaps.iter().map(|swap| renaming(*swap)).collect(),
            initial_configs: swaps.iter().filter_map(|swap| initial_configs(*swap)).collect(),
            is_nontrivial: vec![false; swaps.len()],
            failed: vec![false; swaps.len()],
            symmetry,
            swaps,
            rejected,
            ..SymmetryTables::default()
        };
    }

    /// Returns true if a state-space reduction has proved unsound during this search attempt, so
    /// that the search must restart.
    pub(crate) fn needs_restart(&self) -> bool {
        self.symmetry_tables.must_restart.load(Ordering::Relaxed)
    }

    /// Returns true if any symmetry generator is in use.
    pub(crate) fn uses_symmetry(&self) -> bool {
        !self.symmetry_tables.swaps.is_empty()
    }

    /// Returns the image of an interned value under a symmetry generator. Rejects the generator if
    /// the image of a local state or of a run history was never interned.
    pub(crate) fn image(&mut self, kind: InternedKind, id: u32, swap: usize) -> u32 {
        let known = self.symmetry_tables.known_image(kind, id, swap);
        if known != UNKNOWN {
            return known;
        }
        if self.symmetry_tables.failed[swap] {
            return id;
        }
        let image = match kind {
            InternedKind::LocalState => self.local_state_image(id, swap),
            InternedKind::Event => Some(self.event_image(id, swap)),
            InternedKind::Observations => {
                let mut observations = self.observation_table[id as usize].clone();
                observations.0.rename(&self.symmetry_tables.renamings[swap]);
                self.observation_table.get_index_of(&observations).map(|at| at as u32)
            }
        };
        let Some(image) = image else {
            self.symmetry_tables.reject(swap);
            return id;
        };
        self.symmetry_tables.set_image(kind, id, swap, image);
        if kind == InternedKind::LocalState && !self.infos_agree(id, image, swap) {
            self.symmetry_tables.reject(swap);
        }
        image
    }

    fn local_state_image(&self, id: u32, swap: usize) -> Option<u32> {
        let by = &self.symmetry_tables.renamings[swap];
        let mut local_state: LocalState<P> = self.local_states[id as usize].clone();
        local_state.process.rename(by);
        let initial_config =
            self.symmetry_tables.initial_configs[swap][usize::from(local_state.initial_config)];
        local_state.initial_config =
            self.config_classes.representative(local_state.process, initial_config);
        match &mut local_state.state {
            ProcessState::Up(up) => {
                up.state.rename(by);
                Arc::make_mut(&mut up.timers).rename(by);
                rename_durable(&mut up.durable, by);
            }
            ProcessState::Down(durable) => rename_durable(durable, by),
            ProcessState::Halted | ProcessState::Traitor | ProcessState::Eavesdropper(_) => {}
        }
        self.local_states.get_index_of(&local_state).map(|at| at as u32)
    }

    fn event_image(&mut self, id: u32, swap: usize) -> u32 {
        let mut event: ProcessEvent<P> = self.events[id as usize].clone();
        let by = &self.symmetry_tables.renamings[swap];
        match &mut event {
            ProcessEvent::Message { from, to, message } => {
                from.rename(by);
                to.rename(by);
                message.rename(by);
            }
            ProcessEvent::Timer { who, timer } => {
                who.rename(by);
                timer.rename(by);
            }
            ProcessEvent::Request { who }
            | ProcessEvent::Crash { who, .. }
            | ProcessEvent::Restart { who }
            | ProcessEvent::Flip { who } => who.rename(by),
            ProcessEvent::Interrupted { event, .. } | ProcessEvent::Corrupted { event } => {
                *event = self.image(InternedKind::Event, *event, swap);
            }
        }
        self.intern_event(event)
    }

    pub(crate) fn entry_image(&mut self, id: u32, swap: usize) -> u32 {
        if let Some(known) = self.symmetry_tables.entries.get(&(id, swap)) {
            return *known;
        }
        let mut entries = self.entries[id as usize].clone();
        let by = &self.symmetry_tables.renamings[swap];
        for entry in &mut entries {
            match entry {
                ObservableEvent::Input(input) => input.rename(by),
                ObservableEvent::Output(output) => output.rename(by),
                ObservableEvent::Step(step) => step.rename(by),
                ObservableEvent::Crashed | ObservableEvent::Restarted => {}
            }
        }
        let image = self.intern_entries(entries);
        self.symmetry_tables.entries.insert((id, swap), image);
        image
    }

    /// Returns true if a symmetry generator maps the enabled events of a local state to those of
    /// its image.
    fn infos_agree(&mut self, local_state: u32, image: u32, swap: usize) -> bool {
        let (one, other) = (self.info_of(local_state), self.info_of(image));
        // The test for a deadlock runs the handlers of timers outside the search, where nothing
        // checks that they are symmetric.
        if !one.timers.is_empty() && self.judges_deadlock() {
            return false;
        }

        let events = |interner: &mut Self, events: &[u32]| {
            let mut all: Vec<u32> = events
                .iter()
                .map(|event| interner.image(InternedKind::Event, *event, swap))
                .collect();
            all.sort_unstable();
            all
        };
        let sorted = |events: &[u32]| {
            let mut all = events.to_vec();
            all.sort_unstable();
            all
        };
        let plain =
            |info: &LocalStateInfo| (info.status, info.request_first, info.crash_stop, info.round);
        let faults = one.faults.iter().zip(&other.faults).all(|(one, other)| {
            one.0 == other.0 && self.image(InternedKind::Event, one.1, swap) == other.1
        });
        let request = one.request.map(|event| self.image(InternedKind::Event, event, swap));
        plain(&one) == plain(&other)
            && faults
            && one.faults.len() == other.faults.len()
            && request == other.request
            && events(self, &one.timers) == sorted(&other.timers)
            && events(self, &one.lies) == sorted(&other.lies)
    }

    /// Computes the images of an interned value under all symmetry generators.
    pub(crate) fn compute_all_images(&mut self, kind: InternedKind, id: u32) {
        let is_known = &mut self.symmetry_tables.is_known[kind as usize];
        is_known.resize(is_known.len().max(id as usize + 1), false);
        if std::mem::replace(&mut is_known[id as usize], true) {
            return;
        }
        let width = self.symmetry_tables.swaps.len();
        let n = self.question.slot_count() as u32;
        for swap in 0..width {
            let image = self.image(kind, id, swap);
            self.symmetry_tables.set_image(kind, id, swap, image);
            if matches!(self.symmetry_tables.swaps[swap], Transposition::Processes(..)) {
                for p in 0..n {
                    let other = u32::from(self.symmetry_tables.swapped(swap, p as u16));
                    let roles = &mut self.symmetry_tables.roles[kind as usize];
                    roles.unite(id * n + p, image * n + other);
                }
            }
        }
        self.symmetry_tables.known.push((kind, id));
    }

    /// Returns the images of interned states and events under the symmetry generators, skipping the
    /// first `from` of those computed so far.
    pub(crate) fn images_from(&mut self, from: usize) -> Vec<SymmetryImages> {
        let n = self.question.slot_count() as u32;
        let width = self.symmetry_tables.swaps.len();
        let mut all = Vec::new();
        for at in from..self.symmetry_tables.known.len() {
            let (kind, id) = self.symmetry_tables.known[at];
            let first = id as usize * width;
            let images = self.symmetry_tables.images[kind as usize][first..first + width].into();
            let roles = &mut self.symmetry_tables.roles[kind as usize];
            let roles = (0..n).map(|p| roles.root(id * n + p)).collect();
            all.push(SymmetryImages { kind, id, images, roles });
        }
        all
    }
}

fn rename_durable<P: Protocol>(durable: &mut DurableState<P>, by: &Renaming) {
    durable.stable.rename(by);
    durable.disk.rename(by);
}
