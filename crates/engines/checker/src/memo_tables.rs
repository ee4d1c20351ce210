//! Interns the states and messages of a synchronous protocol, and memoises its local steps.

use std::hash::Hash;
use std::rc::Rc;

use indexmap::IndexSet;
use quorate_kernel::{
    Annotations, ByzantineView, Inbox, Mutation, Observation, Observations, Outgoing, Problem,
    Process, RoundInput, Rounds, SigningKey, engine,
};
use quorate_simulator::semantics::{BitFlipProtection, RoundSetup};
use rustc_hash::{FxBuildHasher, FxHashMap};

use crate::bit_flips::{BitFlipEffect, BitFlipEffectCache};
use crate::inputs_and_results::StopReason;

/// An interner whose ids start at 1; 0 means no value.
pub(crate) struct InternTable<T>(IndexSet<T, FxBuildHasher>);

impl<T: Hash + Eq> InternTable<T> {
    fn new() -> Self {
        Self(IndexSet::default())
    }

    pub(crate) fn intern(&mut self, value: T) -> u32 {
        self.0.insert_full(value).0 as u32 + 1
    }

    pub(crate) fn get(&self, id: u32) -> Option<&T> {
        self.0.get_index((id as usize).checked_sub(1)?)
    }

    pub(crate) fn iter(&self) -> impl Iterator<Item = &T> {
        self.0.iter()
    }

    pub(crate) fn at(&self, id: u32) -> &T {
        self.get(id).expect("every id was allocated by this table")
    }
}

impl InternTable<Box<[u32]>> {
    /// Interns a list of ids, copying it only if it is new.
    pub(crate) fn intern_list(&mut self, list: &[u32]) -> u32 {
        match self.0.get_index_of(list) {
            Some(at) => at as u32 + 1,
            None => self.intern(list.into()),
        }
    }
}

/// The result of a local step: the interned next state and decision.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(crate) struct LocalStepResult {
    pub(crate) state: u32,
    pub(crate) output: u32,
}

/// The cache key of a memoised local step: round, process, state id and inbox id.
type LocalStepKey = (u16, u16, u32, u32);

/// The distinct messages that one Byzantine process can send to one recipient, each as an interned
/// id with its index in the protocol's enumeration of such messages.
pub(crate) struct ByzantineMessageSet {
    pub(crate) lies: Vec<(u32, Vec<u32>)>,
    pub(crate) silence_is_a_lie: bool,
}

/// The interned messages of one round, as an n × n matrix with one row per receiver.
pub(crate) struct RoundInboxes {
    pub(crate) size: usize,
    pub(crate) ids: Vec<u32>,
}

impl RoundInboxes {
    /// Returns the ids of the messages that process `to` receives in this round, in sender order.
    pub(crate) fn of(&self, to: usize) -> &[u32] {
        &self.ids[to * self.size..][..self.size]
    }
}

/// The materialised inbox of the previous step. The next inbox usually differs in only one or two
/// messages.
struct LastInboxCache<M> {
    ids: Vec<u32>,
    received: Vec<Option<M>>,
}

impl<M: Clone + Hash + Eq> LastInboxCache<M> {
    fn update(&mut self, inbox: &[u32], messages: &InternTable<M>) {
        self.ids.resize(inbox.len(), 0);
        self.received.resize(inbox.len(), None);
        for (at, id) in inbox.iter().enumerate() {
            if self.ids[at] != *id {
                self.ids[at] = *id;
                self.received[at] = messages.get(*id).cloned();
            }
        }
    }
}

/// The interners and memoised local steps of one worker thread of the synchronous model checker.
pub(crate) struct MemoTables<'a, R: Rounds> {
    pub(crate) arena: RoundSetup<'a, R>,
    pub(crate) states: InternTable<R>,
    pub(crate) messages: InternTable<R::Message>,
    pub(crate) outputs: InternTable<<R::Problem as Problem>::Output>,
    pub(crate) observation_table: InternTable<<R::Problem as Problem>::Observations>,
    /// The sets of messages that traitors have received, as sorted lists of ids.
    pub(crate) knowledge: InternTable<Vec<u32>>,
    /// The interner of inboxes, each a list of message ids in sender order.
    pub(crate) inboxes: InternTable<Box<[u32]>>,
    inbox_cache: LastInboxCache<R::Message>,
    signing_keys: Vec<SigningKey>,
    annotations: Annotations,
    rows: FxHashMap<(u16, u16, u32), Rc<[u32]>>,
    steps: FxHashMap<LocalStepKey, LocalStepResult>,
    observed: FxHashMap<(u32, u16, u16, u32), u32>,
    protection: BitFlipProtection,
    flips: BitFlipEffectCache,
    pub(crate) fired_rules: u64,
}

/// The maximum number of possible messages from a Byzantine process to one recipient in one round
/// that the checker enumerates.
pub(crate) const LIES_MAX: u64 = 1 << 20;

impl<'a, R: Rounds> MemoTables<'a, R> {
    pub(crate) fn new(arena: RoundSetup<'a, R>, protection: BitFlipProtection) -> Self {
        Self {
            arena,
            states: InternTable::new(),
            messages: InternTable::new(),
            outputs: InternTable::new(),
            observation_table: InternTable::new(),
            knowledge: InternTable::new(),
            inboxes: InternTable::new(),
            inbox_cache: LastInboxCache { ids: Vec::new(), received: Vec::new() },
            signing_keys: arena.group.processes().map(engine::signing_key).collect(),
            annotations: Annotations::new(false).with_mutation(arena.mutation),
            rows: FxHashMap::default(),
            steps: FxHashMap::default(),
            observed: FxHashMap::default(),
            protection,
            flips: BitFlipEffectCache::default(),
            fired_rules: 0,
        }
    }

    /// Returns the approximate size of the interned states, messages and observations in bytes.
    pub(crate) fn interned_bytes(&self) -> u64 {
        let all = self.states.0.len() + self.messages.0.len() + self.observation_table.0.len();
        all as u64 * 192
    }

    /// Returns the approximate size of the memoised local steps in bytes.
    pub(crate) fn cache_bytes(&self) -> u64 {
        let each = 72 + 4 * u64::from(self.arena.group.n);
        self.steps.len() as u64 * each + self.rows.len() as u64 * each
    }

    /// Clears the memoised local steps, which can be recomputed.
    pub(crate) fn clear_caches(&mut self) {
        self.steps = FxHashMap::default();
        self.rows = FxHashMap::default();
    }

    pub(crate) fn start(&mut self, who: Process, input: Option<&RoundInput<R>>) -> u32 {
        let view = self.arena.view(&self.signing_keys[who.index()], &self.annotations);
        let state = engine::start::<R>(input.cloned(), &view);
        self.fired_rules |= self.annotations.take_cited();
        self.states.intern(state)
    }

    pub(crate) fn initial_observations(&mut self, inputs: &[Option<RoundInput<R>>]) -> u32 {
        let mut observations = R::observations(self.arena.config, self.arena.group);
        for (who, input) in self.arena.group.processes().zip(inputs) {
            if let Some(input) = input {
                observations.observe(who, 0, Observation::Input(input));
            }
        }
        self.observation_table.intern(observations)
    }

    /// Returns the id of the message that `who` sends to each process in `round` from `state`.
    pub(crate) fn sent_messages(&mut self, round: u16, who: Process, state: u32) -> Rc<[u32]> {
        if let Some(row) = self.rows.get(&(round, who.0, state)) {
            return Rc::clone(row);
        }
        let view = self.arena.view(&self.signing_keys[who.index()], &self.annotations);
        let outgoing = engine::send(self.states.at(state), round, &view);
        self.fired_rules |= self.annotations.take_cited();
        let mut row = vec![0; self.arena.group.size()];
        match outgoing {
            Outgoing::Nothing => {}
            Outgoing::All(message) => row.fill(self.messages.intern(message)),
            Outgoing::To(list) => {
                for (to, message) in list {
                    row[to.index()] = self.messages.intern(message);
                }
            }
        }
        let row: Rc<[u32]> = row.into();
        self.rows.insert((round, who.0, state), Rc::clone(&row));
        row
    }

    /// Returns the next state and decision of `who` when it receives `inbox` in `state`.
    pub(crate) fn step(
        &mut self,
        round: u16,
        who: Process,
        state: u32,
        inbox: &[u32],
    ) -> LocalStepResult {
        let key = (round, who.0, state, self.inboxes.intern_list(inbox));
        if let Some(transition) = self.steps.get(&key) {
            return *transition;
        }
        self.inbox_cache.update(inbox, &self.messages);
        let mut next = self.states.at(state).clone();
        let view = self.arena.view(&self.signing_keys[who.index()], &self.annotations);
        let inbox = Inbox::new(&self.inbox_cache.received, &[]);
        let output = engine::receive(&mut next, round, &inbox, &view);
        self.fired_rules |= self.annotations.take_cited();
        // After the last round only decisions matter, so the state is discarded unless state
        // properties are checked.
        let is_over = round >= self.arena.last && !R::observes_states(self.arena.config);
        let state = if is_over { 0 } else { self.states.intern(next) };
        let output = output.map_or(0, |decided| self.outputs.intern(decided));
        let transition = LocalStepResult { state, output };
        self.steps.insert(key, transition);
        transition
    }

    /// Adds the output of process `who` in `round` to a run's interned record of inputs and
    /// outputs, and returns the new id.
    pub(crate) fn observe(
        &mut self,
        observations: u32,
        round: u16,
        who: Process,
        output: u32,
    ) -> u32 {
        if output == 0 {
            return observations;
        }
        let key = (observations, round, who.0, output);
        if let Some(after) = self.observed.get(&key) {
            return *after;
        }
        let mut entry = self.observation_table.at(observations).clone();
        entry.observe(who, u64::from(round), Observation::Output(self.outputs.at(output)));
        let after = self.observation_table.intern(entry);
        self.observed.insert(key, after);
        after
    }

    /// Adds the local states of a round to a run's interned observations, if the protocol observes
    /// states, and returns the new id. State id 0 marks a hidden state.
    pub(crate) fn observe_states(
        &mut self,
        observations: u32,
        states: impl Iterator<Item = u32>,
    ) -> u32 {
        if !R::observes_states(self.arena.config) {
            return observations;
        }
        let states: Vec<Option<R>> = states.map(|state| self.states.get(state).cloned()).collect();
        let mut entry = self.observation_table.at(observations).clone();
        entry.stepped(Process(0), &states);
        self.observation_table.intern(entry)
    }

    /// Adds the crashes of the processes in the bit set `who` in `round` to a run's interned
    /// observations, and returns the new id.
    pub(crate) fn observe_crashes(&mut self, observations: u32, round: u16, who: u64) -> u32 {
        let processes = self.arena.group.processes().filter(|p| who >> p.0 & 1 == 1);
        processes.fold(observations, |observations, p| {
            // No output has id 0, so that key can represent a crash.
            *self.observed.entry((observations, round, p.0, 0)).or_insert_with(|| {
                let mut entry = self.observation_table.at(observations).clone();
                entry.crashed(p, u64::from(round));
                self.observation_table.intern(entry)
            })
        })
    }

    /// Returns true if a Byzantine process that has received nothing has few enough possible
    /// messages to enumerate.
    pub(crate) fn can_enumerate_lies(
        &self,
        round: u16,
        from: Process,
        to: Process,
        traitors: &[Process],
    ) -> bool {
        let signing_keys: Vec<SigningKey> =
            traitors.iter().map(|p| engine::signing_key(*p)).collect();
        let (group, config, last) = (self.arena.group, self.arena.config, self.arena.last);
        let context = ByzantineView::<R> {
            me: from,
            group,
            config,
            last,
            keys: &signing_keys,
            received: &[],
        };
        R::lies(context, round, to).size().is_some_and(|size| size <= LIES_MAX)
    }

    /// Returns the distinct messages that a Byzantine process can send to one recipient in a round,
    /// or `None` if there are too many to enumerate.
    pub(crate) fn lies(
        &mut self,
        round: u16,
        from: Process,
        to: Process,
        traitors: &[Process],
        knowledge: u32,
    ) -> Option<ByzantineMessageSet> {
        let signing_keys: Vec<SigningKey> =
            traitors.iter().map(|p| engine::signing_key(*p)).collect();
        let heard = self.knowledge.get(knowledge).map(Vec::as_slice).unwrap_or_default();
        let seen: Vec<R::Message> = heard.iter().map(|m| self.messages.at(*m).clone()).collect();
        let (group, config, last) = (self.arena.group, self.arena.config, self.arena.last);
        let context = ByzantineView::<R> {
            me: from,
            group,
            config,
            last,
            keys: &signing_keys,
            received: &seen,
        };
        let lie_space = R::lies(context, round, to);
        if lie_space.size().is_none_or(|size| size > LIES_MAX) {
            return None;
        }
        let mut lies: Vec<(u32, Vec<u32>)> = Vec::new();
        let mut known = rustc_hash::FxHashSet::default();
        for lie_index in lie_space.indices() {
            let Some(lie) = lie_space.lie(&lie_index) else { continue };
            let id = self.messages.intern(lie);
            if known.insert(id) {
                lies.push((id, lie_index));
            }
        }
        // A protocol may treat a missing message as one of the lies, but a mutant of it might not.
        let is_unmutated = self.arena.mutation == Mutation::None;
        Some(ByzantineMessageSet {
            lies,
            silence_is_a_lie: lie_space.includes_silence() && is_unmutated,
        })
    }

    /// Returns the effects of up to `flips_max` bit flips on a message.
    pub(crate) fn flipped_messages(
        &mut self,
        message: u32,
        flips_max: u16,
    ) -> Result<Vec<BitFlipEffect>, StopReason> {
        let (domain, code) = (R::domain(self.arena.config), self.protection.messages);
        let datum = (self.messages.at(message), message);
        let effects = self.flips.effects(datum, code, domain, flips_max)?;
        Ok(effects.into_iter().map(|effect| intern_effect(effect, &mut self.messages)).collect())
    }

    /// Returns the effects of up to `flips_max` bit flips on a local state.
    pub(crate) fn flipped_states(
        &mut self,
        state: u32,
        flips_max: u16,
    ) -> Result<Vec<BitFlipEffect>, StopReason> {
        let (domain, code) = (R::domain(self.arena.config), self.protection.states);
        let datum = (self.states.at(state), state);
        let effects = self.flips.effects(datum, code, domain, flips_max)?;
        Ok(effects.into_iter().map(|effect| intern_effect(effect, &mut self.states)).collect())
    }
}

/// Interns the value that results from undetected bit flips, if there is one, and stores its id in
/// the returned effect.
fn intern_effect<T: Hash + Eq>(
    (effect, read): (BitFlipEffect, Option<T>),
    known: &mut InternTable<T>,
) -> BitFlipEffect {
    let becomes = read.map_or(effect.result, |read| known.intern(read));
    BitFlipEffect { result: becomes, ..effect }
}
