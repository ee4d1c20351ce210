//! The explicit state graph on which liveness properties are checked.
//!
//! It uses no partial-order reduction, because fairness depends on when each delivery occurs. It
//! stores whole states, so it needs about ten times the memory of the reachability search.

use std::collections::VecDeque;

use rustc_hash::FxHashMap;

use super::round_normalisation::RoundNormaliser;
use crate::inputs_and_results::StopReason;
use crate::network::global_state_encoding::EncodedGlobalState;
use crate::network::graph_search_limits::GraphSearchLimits;
use crate::network::model::fingerprint::Fingerprint;
use crate::network::model::step::Step;
use crate::network::model::transition::{InitialState, InternedKind, RunStatus};
use crate::network::question::bounds_hit::BoundsHit;
use crate::network::successors::SuccessorGenerator;
use crate::network::successors::sink::{SuccessorInfo, SuccessorSink};

/// The number of states expanded between two checks of the time, memory and cancellation limits.
const POLL_INTERVAL: usize = 256;
/// The time to compute a local step with a handler in Rust, as a number of transitions.
const NEW_STEP_COST: u64 = 4;
/// The words of a state that take as long to copy and hash as one transition does otherwise. Where
/// retransmissions pile up, states grow without end, and that is nearly all the work.
const WORDS_PER_TRANSITION: usize = 16;
/// The bytes of a new run history that take as long to copy and judge as one transition does
/// otherwise. A history of outputs may grow with the run, so a deep search makes large ones.
const HISTORY_BYTES_PER_TRANSITION: u64 = 16;
/// The approximate overhead of a state in bytes: its fingerprint, id and offset.
const STATE_BYTES: usize = 80;

/// An explicit graph of global states, with its edges and terminal states.
#[derive(Default)]
pub(crate) struct StateGraph {
    n: usize,
    words: Vec<u32>,
    ends: Vec<u64>,
    fingerprints: Vec<Fingerprint>,
    ids: FxHashMap<Fingerprint, u32>,
    /// The successors of each state in generation order, including self-loops; empty for an
    /// unexpanded state.
    targets: Vec<Box<[u32]>>,
    transitions: u64,
    /// The states in which a run may end, as (state id, id of the recorded inputs and outputs, run
    /// status).
    pub(crate) terminal: Vec<(u32, u32, RunStatus)>,
    pub(crate) cut_off: BoundsHit,
    /// The number of initial states, which have the lowest ids.
    pub(crate) roots: u32,
}

impl StateGraph {
    /// Creates a graph that contains only the initial states.
    pub(crate) fn with_roots(
        expander: &mut SuccessorGenerator<'_>,
        roots: &[InitialState],
        mut normaliser: Option<&mut RoundNormaliser>,
    ) -> Self {
        let mut graph = Self { n: expander.n, ..Self::default() };
        for root in roots {
            let mut words = root.words.clone();
            let fingerprint = graph.normalise(expander, normaliser.as_deref_mut(), &mut words);
            if !graph.ids.contains_key(&fingerprint) {
                graph.add(fingerprint, &words);
            }
        }
        graph.roots = graph.len() as u32;
        graph
    }

    /// Builds the state graph reachable from `roots`. Returns `None` if round numbers are being
    /// normalised and a handler behaves differently when they are shifted.
    pub(crate) fn build(
        expander: &mut SuccessorGenerator<'_>,
        roots: &[InitialState],
        mut normaliser: Option<&mut RoundNormaliser>,
        limits: &GraphSearchLimits<'_>,
    ) -> Option<(Self, Option<StopReason>)> {
        let mut graph = Self::with_roots(expander, roots, normaliser.as_deref_mut());
        let mut at = 0;
        while at < graph.len() {
            if (at % POLL_INTERVAL == 0 || limits.is_work_spent())
                && let Some(stop) = limits.stop_reason(graph.bytes() + expander.bytes())
            {
                return Some((graph, Some(stop)));
            }
            graph.expand_state(expander, normaliser.as_deref_mut(), at as u32, limits)?;
            if expander.stopped.is_some() {
                return Some((graph, expander.stopped));
            }
            at += 1;
        }
        Some((graph, None))
    }

    /// Adds the successors of one state to the graph and returns its steps, or `None` if a handler
    /// behaves differently when all round numbers are shifted.
    pub(crate) fn expand_state(
        &mut self,
        expander: &mut SuccessorGenerator<'_>,
        mut normaliser: Option<&mut RoundNormaliser>,
        at: u32,
        limits: &GraphSearchLimits<'_>,
    ) -> Option<Vec<Step>> {
        let (here, known_steps) = (self.words(at).to_vec(), expander.tables.transitions.len());
        let known_bytes = expander.tables.system().history_bytes();
        let mut next = SuccessorList::of(&here);
        let expanded = expander.expand(&here, self.fingerprints[at as usize], &mut next);
        let mut targets = Vec::with_capacity(next.all.len());
        for (step, words) in &mut next.all {
            let local_state = here[usize::from(step.process)];
            if let Some(normaliser) = normaliser.as_deref_mut()
                && step.kind.is_local()
                && !normaliser.may_be_lowered(&mut expander.tables, local_state, step.event)
            {
                return None;
            }
            let fingerprint = self.normalise(expander, normaliser.as_deref_mut(), words);
            let known = self.ids.get(&fingerprint).copied();
            targets.push(known.unwrap_or_else(|| self.add(fingerprint, words)));
        }
        self.cut_off.add(expanded.cut_off);
        if let Some((observations, status)) = expanded.end {
            self.terminal.push((at, observations, status));
        }
        self.transitions += targets.len() as u64;
        let new_steps = (expander.tables.transitions.len() - known_steps) as u64;
        let words: usize = next.all.iter().map(|(_, words)| words.len()).sum();
        let copies = (1 + targets.len() + words / WORDS_PER_TRANSITION) as u64;
        let new_bytes = expander.tables.system().history_bytes() - known_bytes;
        limits.spend(new_bytes / HISTORY_BYTES_PER_TRANSITION);
        limits.spend(copies + NEW_STEP_COST * expander.scope.step_cost * new_steps);
        self.targets[at as usize] = targets.into();
        Some(next.all.into_iter().map(|(step, _)| step).collect())
    }

    /// Normalises the round numbers of a state in place, if enabled, and returns its fingerprint.
    fn normalise(
        &self,
        expander: &mut SuccessorGenerator<'_>,
        normaliser: Option<&mut RoundNormaliser>,
        words: &mut [u32],
    ) -> Fingerprint {
        let (fifo, n) = (expander.scope.fifo, self.n);
        match normaliser {
            None => EncodedGlobalState { words, n }.fingerprint(fifo, &mut expander.tables),
            Some(normaliser) => normaliser.normalise(&mut expander.tables, words, n, fifo).1,
        }
    }

    fn add(&mut self, fingerprint: Fingerprint, words: &[u32]) -> u32 {
        let id = self.fingerprints.len() as u32;
        self.words.extend_from_slice(words);
        self.ends.push(self.words.len() as u64);
        self.fingerprints.push(fingerprint);
        self.targets.push(Box::default());
        self.ids.insert(fingerprint, id);
        id
    }

    /// Returns the number of states in the graph.
    pub(crate) fn len(&self) -> usize {
        self.fingerprints.len()
    }

    pub(crate) fn transitions(&self) -> u64 {
        self.transitions
    }

    /// Returns the approximate size of the graph in bytes.
    pub(crate) fn bytes(&self) -> u64 {
        let words = self.words.capacity() as u64 + self.transitions;
        words * 4 + (self.fingerprints.capacity() * STATE_BYTES) as u64
    }

    pub(crate) fn words(&self, at: u32) -> &[u32] {
        let from = if at == 0 { 0 } else { self.ends[at as usize - 1] as usize };
        &self.words[from..self.ends[at as usize] as usize]
    }

    pub(crate) fn state(&self, at: u32) -> EncodedGlobalState<'_> {
        EncodedGlobalState { words: self.words(at), n: self.n }
    }

    /// Returns the ids of a state's successors in the graph.
    pub(crate) fn targets(&self, at: u32) -> &[u32] {
        &self.targets[at as usize]
    }

    /// Returns a shortest path to a state: the initial state, and the following states up to and
    /// including `to`.
    pub(crate) fn shortest_path(&self, to: u32) -> (u32, Vec<u32>) {
        let mut parents: FxHashMap<u32, u32> = (0..self.roots).map(|root| (root, root)).collect();
        let mut queue: VecDeque<u32> = (0..self.roots).collect();
        while let Some(at) = queue.pop_front().filter(|at| *at != to) {
            for next in self.targets(at) {
                if !parents.contains_key(next) {
                    parents.insert(*next, at);
                    queue.push_back(*next);
                }
            }
        }
        let (mut path, mut at) = (Vec::new(), to);
        while let Some(parent) = parents.get(&at).filter(|parent| **parent != at) {
            path.push(at);
            at = *parent;
        }
        path.reverse();
        (at, path)
    }

    /// Returns a shortest run to a state: its initial state, and each step with its target.
    pub(crate) fn steps_to(
        &self,
        expander: &mut SuccessorGenerator<'_>,
        to: u32,
    ) -> (u32, Vec<(u32, Step)>) {
        let (root, path) = self.shortest_path(to);
        let pairs = [root].into_iter().chain(path.iter().copied()).zip(&path);
        (
            root,
            pairs.filter_map(|(from, to)| Some((*to, self.step(expander, from, *to)?))).collect(),
        )
    }

    /// Recomputes the steps of a state, in the order of its successors.
    pub(crate) fn steps(&self, expander: &mut SuccessorGenerator<'_>, at: u32) -> Vec<Step> {
        let mut next = SuccessorList::of(self.words(at));
        expander.expand(self.words(at), self.fingerprints[at as usize], &mut next);
        next.all.into_iter().map(|(step, _)| step).collect()
    }

    /// Returns a step from one state to another, if there is one.
    pub(crate) fn step(
        &self,
        expander: &mut SuccessorGenerator<'_>,
        from: u32,
        to: u32,
    ) -> Option<Step> {
        let index = self.targets(from).iter().position(|target| *target == to)?;
        self.steps(expander, from).get(index).copied()
    }

    /// Replays a path of the round-normalised graph with actual round numbers. Returns the actual
    /// steps, and after each the offset between actual and normalised rounds.
    pub(crate) fn concretise(
        &self,
        expander: &mut SuccessorGenerator<'_>,
        normaliser: &mut RoundNormaliser,
        root: u32,
        path: &[(u32, Step)],
    ) -> Option<(Vec<Step>, Vec<i64>)> {
        let mut words = self.words(root).to_vec();
        let (mut steps, mut round_shifts) = (Vec::new(), Vec::new());
        for (to, wanted) in path {
            let (fifo, n) = (expander.scope.fifo, self.n);
            let state = EncodedGlobalState { words: &words, n };
            let round_offset = normaliser.round_offset(&expander.tables, state);
            let fingerprint = state.fingerprint(fifo, &mut expander.tables);
            let mut next = SuccessorList::of(&words);
            expander.expand(&words, fingerprint, &mut next);
            let matching = next.all.into_iter().find(|(step, words)| {
                let mut words = words.clone();
                (step.kind, step.process, step.branch)
                    == (wanted.kind, wanted.process, wanted.branch)
                    && normaliser.lowered(
                        &expander.tables,
                        InternedKind::Event,
                        step.event,
                        round_offset,
                    ) == wanted.event
                    && normaliser.normalise(&mut expander.tables, &mut words, n, fifo).1
                        == self.fingerprints[*to as usize]
            });
            let (step, next) = matching?;
            round_shifts.push(
                normaliser.round_offset(&expander.tables, EncodedGlobalState { words: &next, n }),
            );
            steps.push(step);
            words = next;
        }
        Some((steps, round_shifts))
    }
}

/// A sink that collects all steps of one state with their successor states.
pub(crate) struct SuccessorList<'w> {
    from: &'w [u32],
    pub(crate) all: Vec<(Step, Vec<u32>)>,
}

impl<'w> SuccessorList<'w> {
    pub(crate) fn of(from: &'w [u32]) -> Self {
        Self { from, all: Vec::new() }
    }
}

impl SuccessorSink for SuccessorList<'_> {
    fn offer(&mut self, offer: &SuccessorInfo<'_>, write: &mut dyn FnMut(&mut Vec<u32>)) {
        let mut words = Vec::new();
        write(&mut words);
        self.all.push((offer.step, words));
    }

    fn self_loop(&mut self, step: Step, _: u64) {
        self.all.push((step, self.from.to_vec()));
    }

    fn no_op(&mut self, step: Step) {
        self.all.push((step, self.from.to_vec()));
    }
}
