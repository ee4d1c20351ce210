//! Breadth-first search of one case (a faulty set and an input vector), with one layer per
//! synchronous round.

use std::collections::BTreeMap;
use std::ops::ControlFlow;
use std::sync::atomic::Ordering;

use indexmap::IndexMap;
use indexmap::map::Entry;
use quorate_kernel::{Faults, Process, ProcessSet, Rounds, RunEnd};
use quorate_simulator::semantics::{
    UNBOUNDED, always_tested, before_decision, outputs_to_try, prefix_end, run_end,
    tested_requirements, time_to_decide,
};
use rustc_hash::FxBuildHasher;

use crate::adversary_choices::{ReceiverOutcome, ReceiverOutcomeEnumerator, RoundAdversaryContext};
use crate::bit_flips::BitFlipEffect;
use crate::initial_cases::InitialCase;
use crate::inputs_and_results::{
    FaultCost, LimitChecker, RoundsQuestion, SearchProgress, StopReason,
};
use crate::memo_tables::{MemoTables, RoundInboxes};

/// A global state at the end of a round.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(crate) struct GlobalState {
    /// The interned state id of each process; 0 for crashed processes. After the last round it is 0
    /// for all processes, unless state properties are checked.
    pub(crate) states: Box<[u32]>,
    /// The bit set of the processes that have crashed, or have stopped on detecting a corrupted
    /// state.
    pub(crate) crashed: u64,
    /// The number of processes that stopped because they detected an error in their state.
    pub(crate) stopped: u16,
    pub(crate) observations: u32,
    /// The number of bit flips, or of message losses on lossy links, that the adversary may still
    /// cause; see [`RoundAdversaryContext::flips_left`].
    pub(crate) flips_left: u16,
    /// True if lossy links have lost a message.
    pub(crate) lost: bool,
    pub(crate) knowledge: u32,
    /// The requirements that an earlier round has violated: bit k for the k-th.
    pub(crate) violated: u64,
}

/// What the breadth-first search records about a reached state: its cheapest path and the number of
/// runs that reach it.
#[derive(Clone, Debug)]
pub(crate) struct BfsNodeInfo {
    /// The fault cost of the path with the fewest faults that reaches this state.
    pub(crate) cost: FaultCost,
    /// The index, in the previous BFS layer, of this state's predecessor on its cheapest path.
    pub(crate) parent: u32,
    /// The number of runs that reach the state.
    pub(crate) runs: u128,
    /// The actual local states, if the state is stored under a different canonical representative.
    pub(crate) actual_states: Option<Box<[u32]>>,
}

pub(crate) type BfsLayer = IndexMap<GlobalState, BfsNodeInfo, FxBuildHasher>;

/// Returns the global state at an index of a BFS layer as it was reached, not its canonical
/// representative under symmetry.
pub(crate) fn node_at(layer: &BfsLayer, index: usize) -> GlobalState {
    let (key, reached) = layer.get_index(index).expect("the index comes from this layer");
    let Some(states) = reached.actual_states.clone() else { return key.clone() };
    let dead = |at: &usize| states[*at] == 0;
    let crashed = (0..states.len()).filter(dead).fold(0, |set, at| set | 1 << at);
    GlobalState { states, crashed, ..key.clone() }
}

/// The crashes and state bit flips that the adversary chooses before it handles each receiver.
#[derive(Clone, Debug)]
pub(crate) struct RoundFaults {
    pub(crate) setting: RoundAdversaryContext,
    /// The processes whose states are corrupted, each with the effect of its bit flips.
    pub(crate) flips: Vec<(Process, BitFlipEffect)>,
}

/// One transition between global states: the adversary's choice for every receiver in a round.
pub(crate) struct GlobalRoundTransition<'w> {
    pub(crate) round_faults: &'w RoundFaults,
    /// The interned state id of each process after the bit flips at the start of the round.
    pub(crate) states: &'w [u32],
    /// The inbox of each process in the absence of faults.
    pub(crate) inboxes: &'w RoundInboxes,
    /// The next state and decision that the adversary forces on each process; `None` for crashed
    /// processes.
    pub(crate) chosen: &'w [Option<ReceiverOutcome>],
    pub(crate) cost: FaultCost,
    pub(crate) runs: u128,
}

/// The violation of a requirement with the fewest faults, for one faulty set and input vector.
#[derive(Clone, Copy, Debug)]
pub(crate) struct CheapestViolation {
    pub(crate) cost: FaultCost,
    /// The index of the violating state in the last BFS layer.
    pub(crate) index: usize,
    pub(crate) runs: u128,
}

/// The counts, violations and latest decisions found by searching all runs from one faulty set and
/// input vector.
#[derive(Clone, Debug, Default)]
pub(crate) struct CaseSearchResult {
    pub(crate) runs: u128,
    pub(crate) states: u64,
    pub(crate) transitions: u64,
    pub(crate) violated: Vec<Option<CheapestViolation>>,
    /// For each number of faulty processes, the run that decides last: its decision round, its
    /// fault cost, and the index of its final state in the last BFS layer.
    pub(crate) slowest: BTreeMap<u16, (u16, FaultCost, usize)>,
}

/// A worker that searches one initial case (a faulty set and an input vector) after another, and
/// reuses its memo tables between them.
pub(crate) struct InitialCaseSearcher<'q, 'a, R: Rounds> {
    pub(crate) question: &'q RoundsQuestion<'a, R>,
    pub(crate) tables: MemoTables<'a, R>,
    pub(crate) chooser: ReceiverOutcomeEnumerator,
    pub(crate) fault_limit: u32,
    progress: &'q SearchProgress,
    pub(crate) limit_checker: LimitChecker<'q>,
    /// The bytes of interned states and messages already added to the progress counter.
    interned: u64,
    /// The interned id of the current search's record of inputs and outputs before any process has
    /// decided.
    initial_observations: u32,
    /// The requirements that some run has exercised non-vacuously: bit k for requirement k.
    pub(crate) tested: u64,
}

/// The approximate size of a stored state in bytes, excluding its local state ids.
const NODE_BYTES: u64 = 120;

impl<'q, 'a, R: Rounds> InitialCaseSearcher<'q, 'a, R> {
    pub(crate) fn new(
        question: &'q RoundsQuestion<'a, R>,
        fault_limit: u32,
        progress: &'q SearchProgress,
        limit_checker: LimitChecker<'q>,
    ) -> Self {
        let tables = MemoTables::new(question.arena, question.model.protection);
        let chooser = ReceiverOutcomeEnumerator::new(&question.model, fault_limit);
        Self {
            question,
            tables,
            chooser,
            fault_limit,
            progress,
            limit_checker,
            interned: 0,
            initial_observations: 0,
            tested: always_tested(&question.requirements),
        }
    }

    /// Searches all runs from one faulty set and input vector, and returns all BFS layers. The last
    /// layer holds the final states.
    pub(crate) fn search_layers(
        &mut self,
        case: &InitialCase<R>,
        out: &mut CaseSearchResult,
    ) -> Result<Vec<BfsLayer>, StopReason> {
        self.limit_checker.check_now()?;
        self.chooser.set_faulty(case.faulty.iter());
        self.check_lie_space_size(case)?;
        let mut layers = vec![self.root(case)];
        let mut bytes = 0;
        let searched = (1..=self.question.arena.last).try_for_each(|round| {
            let next = self.next_layer(&layers[layers.len() - 1], round, case, out)?;
            let each = NODE_BYTES + 4 * u64::from(self.question.arena.group.n);
            let grown = next.len() as u64 * each;
            bytes += grown;
            self.progress.add(&self.progress.bytes, grown);
            self.progress.add(&self.progress.states, next.len() as u64);
            out.states += next.len() as u64;
            layers.push(next);
            Ok(())
        });
        self.progress.bytes.fetch_sub(bytes, Ordering::Relaxed);
        out.states += 1;
        searched.map(|()| layers)
    }

    /// Fails early if a Byzantine process has too many possible messages to enumerate. Without
    /// signatures, their number does not depend on the run.
    fn check_lie_space_size(&mut self, case: &InitialCase<R>) -> Result<(), StopReason> {
        if R::is_signed(self.question.arena.config)
            || self.question.model.faults != Faults::Byzantine
        {
            return Ok(());
        }
        let group = self.question.arena.group;
        let traitors: Vec<Process> = case.faulty.iter().collect();
        for round in 1..=self.question.arena.last {
            for from in &traitors {
                for to in group.processes().filter(|p| !case.faulty.contains(*p)) {
                    if !self.tables.can_enumerate_lies(round, *from, to, &traitors) {
                        return Err(StopReason::EnumerationLimit);
                    }
                }
            }
        }
        Ok(())
    }

    fn root(&mut self, case: &InitialCase<R>) -> BfsLayer {
        let group = self.question.arena.group;
        let states: Box<[u32]> = group
            .processes()
            .map(|p| self.tables.start(p, case.inputs[p.index()].as_ref()))
            .collect();
        let observations = self.tables.initial_observations(&case.inputs);
        self.initial_observations = observations;
        let observations = self.observe_states(observations, &states);
        let flips_left = self.question.model.transient_max();
        let (crashed, stopped, knowledge, violated, lost) = Default::default();
        let node = GlobalState {
            states,
            crashed,
            stopped,
            observations,
            flips_left,
            knowledge,
            violated,
            lost,
        };
        let reached =
            BfsNodeInfo { cost: FaultCost::FREE, parent: 0, runs: 1, actual_states: None };
        std::iter::once((node, reached)).collect()
    }

    fn next_layer(
        &mut self,
        layer: &BfsLayer,
        round: u16,
        case: &InitialCase<R>,
        out: &mut CaseSearchResult,
    ) -> Result<BfsLayer, StopReason> {
        let mut next = BfsLayer::default();
        for index in 0..layer.len() {
            self.evict_caches_if_large();
            let node = node_at(layer, index);
            let (cost, runs) = (layer[index].cost, layer[index].runs);
            let mut out_of_memory = false;
            self.expand(&node, cost, round, &mut |worker, edge| {
                out.transitions += 1;
                let successor = worker.successor_of(&node, edge, round);
                let runs = edge.runs.saturating_mul(runs);
                worker.insert_state(&mut next, successor, case, edge.cost, index as u32, runs);
                // A single layer can exceed the memory budget, so check while building it.
                let each = NODE_BYTES + 4 * u64::from(worker.question.arena.group.n);
                let here = next.len() as u64 * each;
                let all = here + worker.progress.bytes.load(Ordering::Relaxed);
                out_of_memory = all > worker.question.budget.memory_bytes;
                if out_of_memory { ControlFlow::Break(()) } else { ControlFlow::Continue(()) }
            })?;
            if out_of_memory {
                return Err(StopReason::Memory);
            }
        }
        Ok(next)
    }

    /// Reports the growth of the interners to the progress counter, and clears the memoised steps
    /// and outcomes if they exceed an eighth of the memory budget.
    fn evict_caches_if_large(&mut self) {
        let interned = self.tables.interned_bytes();
        self.progress.add(&self.progress.bytes, interned - self.interned);
        self.interned = interned;
        let cached = self.tables.cache_bytes() + self.chooser.cache_bytes();
        if cached > self.question.budget.memory_bytes / 8 {
            self.tables.clear_caches();
            self.chooser.clear_cache();
        }
    }

    /// Returns the global state that a transition leads to.
    pub(crate) fn successor_of(
        &mut self,
        node: &GlobalState,
        edge: &GlobalRoundTransition<'_>,
        round: u16,
    ) -> GlobalState {
        let effects = &edge.round_faults.flips;
        let mut flips: u16 = effects.iter().map(|(_, effect)| effect.flips()).sum();
        let stopped = effects.iter().filter(|(_, effect)| effect.result == 0);
        let stopped = stopped.fold(0u64, |set, (who, _)| set | 1 << who.0);
        let mut observations = node.observations;
        for crashing in
            [stopped, edge.round_faults.setting.crashing].into_iter().filter(|set| *set != 0)
        {
            observations = self.tables.observe_crashes(observations, round, crashing);
        }
        let mut states = vec![0; node.states.len()];
        for (at, choice) in edge.chosen.iter().enumerate() {
            let Some(choice) = choice else { continue };
            let who = Process(at as u16);
            flips += choice.flips;
            states[at] = choice.transition.state;
            let lies =
                self.question.model.faults == Faults::Byzantine && self.chooser.is_faulty(who);
            if !lies {
                observations =
                    self.tables.observe(observations, round, who, choice.transition.output);
            }
        }
        let (model, observations) =
            (&self.question.model, self.observe_states(observations, &states));
        let lost = node.lost || model.is_lossy() && flips > 0;
        let flips = if model.losses_max == UNBOUNDED { 0 } else { flips };
        let over = round >= self.question.arena.last;
        let crashed = node.crashed | edge.round_faults.setting.crashing | stopped;
        let violated =
            if over { 0 } else { self.violated_after(round, (observations, lost), crashed) };
        GlobalState {
            violated: node.violated | violated,
            states: states.into(),
            lost,
            crashed,
            stopped: node.stopped + stopped.count_ones() as u16,
            observations,
            flips_left: if over { 0 } else { node.flips_left - flips },
            knowledge: if over { 0 } else { edge.round_faults.setting.knowledge },
        }
    }

    /// Adds the states of all non-Byzantine processes to a run's recorded observations, if state
    /// properties are checked. Returns the new interned id.
    fn observe_states(&mut self, observations: u32, states: &[u32]) -> u32 {
        let has_traitors = self.question.model.faults == Faults::Byzantine;
        let is_hidden = |at| has_traitors && self.chooser.is_faulty(Process(at));
        let seen = states.iter().zip(0..).map(|(state, at)| if is_hidden(at) { 0 } else { *state });
        self.tables.observe_states(observations, seen)
    }

    /// Returns, as a bit set, the requirements other than the built-in ones that the run prefix up
    /// to `round` violates.
    fn violated_after(&self, round: u16, (observations, lost): (u32, bool), crashed: u64) -> u64 {
        let RoundsQuestion { arena, model, requirements, .. } = self.question;
        if requirements.iter().all(|one| one.is_standard()) {
            return 0;
        }
        let set =
            |is: &dyn Fn(Process) -> bool| arena.group.processes().filter(|p| is(*p)).collect();
        let (faulty, crashed) =
            (set(&|p| self.chooser.is_faulty(p)), set(&|p| crashed >> p.0 & 1 == 1));
        let end = prefix_end(run_end(arena, model, (&faulty, &crashed), lost), round);
        let observations = self.tables.observation_table.at(observations);
        let all = requirements.iter().enumerate();
        let violated =
            all.filter(|(_, one)| !one.is_standard() && one.check(observations, &end).is_err());
        violated.fold(0, |set, (at, _)| set | 1 << at)
    }

    fn insert_state(
        &mut self,
        layer: &mut BfsLayer,
        node: GlobalState,
        case: &InitialCase<R>,
        cost: FaultCost,
        parent: u32,
        runs: u128,
    ) {
        let (key, actual_states) = self.canonical(node, case);
        match layer.entry(key) {
            Entry::Vacant(entry) => {
                entry.insert(BfsNodeInfo { cost, parent, runs, actual_states });
            }
            Entry::Occupied(mut entry) => {
                let reached = entry.get_mut();
                reached.runs = reached.runs.saturating_add(runs);
                if cost < reached.cost {
                    (reached.cost, reached.parent) = (cost, parent);
                    reached.actual_states = actual_states;
                }
            }
        }
    }

    /// Returns the canonical representative of a state, and the original local states if they
    /// differ.
    ///
    /// In an anonymous protocol, processes with the same input and fault status may swap states
    /// until one of them decides, because the recorded inputs and outputs do not distinguish them
    /// until then.
    fn canonical(
        &self,
        node: GlobalState,
        case: &InitialCase<R>,
    ) -> (GlobalState, Option<Box<[u32]>>) {
        let (group, config) = (self.question.arena.group, self.question.arena.config);
        let is_symmetric = self.question.symmetry
            && R::is_anonymous(self.question.arena.config)
            && !node.states.iter().all(|s| *s == 0);
        if !is_symmetric || node.observations != self.initial_observations {
            return (node, None);
        }
        let mut sorted: Vec<(u32, bool)> = (0..node.states.len())
            .map(|at| (node.states[at], node.crashed >> at & 1 == 1))
            .collect();
        let interchangeable = |a: usize, b: usize| {
            let (p, q) = (Process(a as u16), Process(b as u16));
            case.inputs[a] == case.inputs[b]
                && case.faulty.contains(p) == case.faulty.contains(q)
                && R::are_symmetric(p, q, group, config)
        };
        // Insertion sort within each class: groups are small, and classes need not be adjacent.
        for at in 1..sorted.len() {
            let mut here = at;
            for before in (0..at).rev() {
                if interchangeable(before, here) && sorted[before] > sorted[here] {
                    sorted.swap(before, here);
                    here = before;
                }
            }
        }
        let crashed =
            sorted.iter().enumerate().fold(0, |set, (at, (_, dead))| set | u64::from(*dead) << at);
        let states: Box<[u32]> = sorted.iter().map(|(state, _)| *state).collect();
        if states == node.states && crashed == node.crashed {
            return (node, None);
        }
        let actual_states = node.states.clone();
        (GlobalState { states, crashed, ..node }, Some(actual_states))
    }

    /// Checks the requirements and records decision times in the final states reached from one
    /// faulty set and input vector.
    pub(crate) fn check_final_states(
        &mut self,
        case: &InitialCase<R>,
        last: &BfsLayer,
        out: &mut CaseSearchResult,
    ) {
        let question = self.question;
        out.violated = vec![None; question.requirements.len()];
        for (index, (node, reached)) in last.iter().enumerate() {
            out.runs = out.runs.saturating_add(reached.runs);
            let crashed = question.arena.group.processes();
            let crashed: ProcessSet = crashed.filter(|p| node.crashed >> p.0 & 1 == 1).collect();
            let end =
                run_end(&question.arena, &question.model, (&case.faulty, &crashed), node.lost);
            self.note_tested(case, node.observations, &end);
            let observations = self.tables.observation_table.at(node.observations);
            if let Some(round) = time_to_decide(&question.arena, observations, &end) {
                let failures = end.faulty.len() as u16;
                let here = (round, reached.cost, index);
                let slowest = out.slowest.entry(failures).or_insert(here);
                if is_slower((round, reached.cost), (slowest.0, slowest.1)) {
                    *slowest = here;
                }
            }
            for (at, requirement) in question.requirements.iter().enumerate() {
                if node.violated >> at & 1 == 0 && requirement.check(observations, &end).is_ok() {
                    continue;
                }
                let here = CheapestViolation { cost: reached.cost, index, runs: reached.runs };
                let violated =
                    out.violated[at].get_or_insert(CheapestViolation { runs: 0, ..here });
                violated.runs = violated.runs.saturating_add(here.runs);
                if here.cost < violated.cost {
                    (violated.cost, violated.index) = (here.cost, here.index);
                }
            }
        }
    }
}

impl<R: Rounds> InitialCaseSearcher<'_, '_, R> {
    /// Records the requirements that one different decision could have violated in this final state
    /// (vacuity check).
    fn note_tested(&mut self, case: &InitialCase<R>, observations: u32, end: &RunEnd) {
        let requirements = &self.question.requirements;
        let all = (1u64 << requirements.len()) - 1;
        if self.tested == all {
            return;
        }
        let names = (end.group, R::domain(self.question.arena.config));
        let outputs = outputs_to_try(self.tables.outputs.iter().cloned(), names);
        let observations = self.tables.observation_table.at(observations);
        let blank = R::observations(self.question.arena.config, end.group);
        for who in end.group.processes() {
            let blank = blank.clone();
            let before =
                before_decision::<R::Problem>(blank, (observations, end), &case.inputs, who);
            self.tested |=
                tested_requirements(requirements, all & !self.tested, (&before, end), &outputs);
        }
        self.tested |=
            tested_requirements(requirements, all & !self.tested, (observations, end), &outputs);
    }
}

/// Returns true if `run` decides later than `than`, or in the same round with fewer faults.
pub(crate) fn is_slower(run: (u16, FaultCost), than: (u16, FaultCost)) -> bool {
    (run.0, std::cmp::Reverse(run.1)) > (than.0, std::cmp::Reverse(than.1))
}
