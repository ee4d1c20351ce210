//! Computes exact bounds, over all schedulers and adversaries, on the probability that all correct
//! processes have decided by a round.
//!
//! The state graph is a Markov decision process: a full-information adversary chooses the next
//! event, and local and common coins are random. Its minimum and maximum reachability probabilities
//! bound those of all policies, including randomised and history-dependent ones (Bianco, de Alfaro
//! 1995). A round bound makes the graph acyclic, so they are computed by backward induction with
//! rational arithmetic.
//!
//! A process has decided by round r if it decides before it enters round r + 1. The adversary may
//! end a run once no event is obligatory. An unexpanded state counts as 0 for the minimum and as 1
//! for the maximum, so both remain valid bounds.

use std::sync::{Mutex, PoisonError};

use num_rational::BigRational;
use quorate_kernel::Protocol;
use rustc_hash::FxHashMap;

use super::fractions::RoundDecisionProbability;
use super::mdp::{Mdp, MdpDecisionStatus, TOO_MANY_OUTCOMES};
use crate::inputs_and_results::{SearchProgress, StopReason};
use crate::network::global_state_encoding::{CommonCoinResults, EncodedGlobalState, members};
use crate::network::graph_search_limits::GraphSearchLimits;
use crate::network::model::fingerprint::{Fingerprint, collision_probability};
use crate::network::model::step::Step;
use crate::network::model::transition::InitialState;
use crate::network::model::transition_system::TransitionSystem;
use crate::network::model::worker_tables::WorkerTransitionCache;
use crate::network::protocol::ProtocolInterner;
use crate::network::question::bounds_hit::BoundsHit;
use crate::network::question::scope::NetworkQuestion;
use crate::network::successors::SuccessorGenerator;
use crate::network::successors::sink::{SuccessorInfo, SuccessorSink};

/// The number of states expanded between two checks of the time, memory and cancellation limits.
const POLL_INTERVAL: usize = 256;
/// The approximate overhead of a state in bytes, excluding its encoding and its actions.
const STATE_BYTES: u64 = 72;

/// The minimum and maximum probability of termination by each round.
#[derive(Clone, PartialEq, Debug)]
pub struct DecisionProbabilities {
    /// The minimum and maximum probability of having decided by each round, starting with round 1.
    pub by_round: Vec<RoundDecisionProbability>,
    /// The reason why the search stopped early, if it did. The computed minimum probabilities are
    /// then only lower bounds, and the maxima upper bounds.
    pub stopped: Option<StopReason>,
    /// The search bounds that truncated runs. If any did, the computed minimum probabilities are
    /// only lower bounds, and the maxima upper bounds.
    pub cut_off: BoundsHit,
    /// The number of distinct states explored.
    pub states: u64,
    /// The number of transitions in the explored Markov decision process.
    pub transitions: u64,
    /// An upper bound on the probability that a fingerprint collision caused a state to be omitted.
    pub collision_probability: f64,
}

impl DecisionProbabilities {
    /// Returns true if the probabilities are exact rather than conservative bounds.
    pub fn is_exact(&self) -> bool {
        self.stopped.is_none() && !self.cut_off.any()
    }
}

/// Computes the minimum and maximum probability that all correct processes have decided by each
/// round up to `last`, or explains why the model does not permit that.
///
/// Symmetry reduction is never used here, regardless of the scope.
pub fn compute_probabilities<P: Protocol>(
    question: &NetworkQuestion<'_, P>,
    last: u32,
    progress: &SearchProgress,
) -> Result<DecisionProbabilities, &'static str> {
    let limits = GraphSearchLimits::new(&question.budget, None, progress);
    let scope = &question.scope;
    if scope.crashes > 0 || scope.flips > 0 || scope.has_gst {
        return Err("probabilities require a model without restarts, bit flips or GST: bound \
             the restarts by 0, choose asynchronous timing, and allow no flips");
    }
    let mut interner = ProtocolInterner::new(question);
    if !interner.requires_termination() {
        return Err("this problem does not require termination, so it has no decision probability");
    }
    if interner.is_random_at_boot() {
        return Err(
            "probabilities are not supported for protocols that make random choices at boot",
        );
    }
    let roots = interner.roots();
    let shared = Mutex::new(interner);
    let n = question.group.size();
    let mut expander = SuccessorGenerator::new(WorkerTransitionCache::new(&shared), scope, n);
    expander.is_probabilistic = true;
    let mut builder = MdpBuilder {
        expander,
        n,
        last,
        shared: &shared,
        ids: FxHashMap::default(),
        words: Vec::new(),
        ends: Vec::new(),
        undecided: FxHashMap::default(),
        mdp: Mdp::new(last),
        cut_off: BoundsHit::default(),
    };
    builder.build(&roots, &limits)
}

/// Builds the Markov decision process of a protocol breadth first.
struct MdpBuilder<'s> {
    expander: SuccessorGenerator<'s>,
    n: usize,
    last: u32,
    shared: &'s Mutex<dyn TransitionSystem + 's>,
    ids: FxHashMap<Fingerprint, u32>,
    words: Vec<u32>,
    ends: Vec<u64>,
    /// The bit set of undecided processes for each interned history of inputs and outputs.
    undecided: FxHashMap<u32, u64>,
    mdp: Mdp,
    cut_off: BoundsHit,
}

impl MdpBuilder<'_> {
    fn build(
        &mut self,
        roots: &[InitialState],
        limits: &GraphSearchLimits<'_>,
    ) -> Result<DecisionProbabilities, &'static str> {
        let roots: Vec<u32> = roots.iter().map(|root| self.intern_state(&root.words)).collect();
        let (mut at, mut stopped) = (0, None);
        while at < self.ends.len() {
            if at.is_multiple_of(POLL_INTERVAL) {
                stopped = limits.stop_reason(self.bytes());
                if stopped.is_some() {
                    break;
                }
            }
            self.expand(at)?;
            at += 1;
        }
        let by_round = self.mdp.bounds_by_round(&roots)?;
        let states = self.ends.len() as u64;
        Ok(DecisionProbabilities {
            by_round,
            stopped,
            cut_off: self.cut_off,
            states,
            transitions: self.mdp.transitions(),
            collision_probability: collision_probability(states, 128),
        })
    }

    fn bytes(&self) -> u64 {
        let states = self.ends.len() as u64 * STATE_BYTES;
        states + self.words.capacity() as u64 * 4 + self.mdp.bytes() + self.expander.bytes()
    }

    /// Returns the id of a state, adding it to the MDP if it is new.
    fn intern_state(&mut self, words: &[u32]) -> u32 {
        let state = EncodedGlobalState { words, n: self.n };
        let fingerprint = state.fingerprint(self.expander.scope.fifo, &mut self.expander.tables);
        if let Some(known) = self.ids.get(&fingerprint) {
            return *known;
        }
        let progress = self.decision_status(state);
        self.ids.insert(fingerprint, self.ends.len() as u32);
        self.words.extend_from_slice(words);
        self.ends.push(self.words.len() as u64);
        self.mdp.add_state(progress)
    }

    /// Classifies a state by the highest round of its undecided correct processes.
    fn decision_status(&mut self, state: EncodedGlobalState<'_>) -> MdpDecisionStatus {
        let status = self.expander.status_of(state, true);
        let shared = self.shared;
        let all = *self.undecided.entry(state.observations()).or_insert_with(|| {
            shared.lock().unwrap_or_else(PoisonError::into_inner).undecided(state.observations())
        });
        let undecided = all & !(status.down | status.traitors);
        let rounds = members(undecided)
            .map(|at| self.expander.tables.state_info(state.local_states()[at]).round)
            .collect::<Vec<u32>>();
        match rounds.iter().max() {
            None => MdpDecisionStatus::Decided,
            Some(round) if *round > self.last => MdpDecisionStatus::PastLastRound,
            Some(round) => MdpDecisionStatus::Undecided { round: *round, may_end: false },
        }
    }

    /// Adds the actions of an undecided state, with their outcome probabilities, to the MDP.
    fn expand(&mut self, at: usize) -> Result<(), &'static str> {
        if !self.mdp.is_undecided(at) {
            return self.mdp.finish_state(at, false);
        }
        let from = if at == 0 { 0 } else { self.ends[at - 1] as usize };
        let words = self.words[from..self.ends[at] as usize].to_vec();
        let state = EncodedGlobalState { words: &words, n: self.n };
        let fingerprint = state.fingerprint(self.expander.scope.fifo, &mut self.expander.tables);
        let mut moves = ActionOutcomeCollector { from: &words, all: Vec::new() };
        let expanded = self.expander.expand(&words, fingerprint, &mut moves);
        self.cut_off.add(expanded.cut_off);
        let mut before: &[Step] = &[];
        for (steps, next) in &moves.all {
            if !is_same_action(before, steps) {
                self.mdp.begin_action();
            }
            before = steps;
            let probability = self.probability(state, steps).ok_or(TOO_MANY_OUTCOMES)?;
            let target = match next {
                Some(next) => self.intern_state(next),
                None => at as u32,
            };
            self.mdp.add_outcome(target, probability);
        }
        self.mdp.finish_state(at, expanded.cut_off.any())?;
        if expanded.end.is_some() {
            self.mdp.may_end(at);
        }
        Ok(())
    }

    /// Returns the probability of the last step's outcome, from its local random choices and fresh
    /// coin tosses. The earlier steps are deterministic.
    fn probability(
        &mut self,
        state: EncodedGlobalState<'_>,
        steps: &[Step],
    ) -> Option<BigRational> {
        let (step, before) = steps.split_last()?;
        let mut local_state = state.local_states()[usize::from(step.process)];
        for step in before {
            let (from, _) = self.expander.tables.transition_range(local_state, step.event);
            local_state = self.expander.tables.transitions[from as usize].next;
        }
        let (from, _) = self.expander.tables.transition_range(local_state, step.event);
        let transition = self.expander.tables.effects((from + step.branch) as usize);
        let (numerator, denominator) = transition.details.probability;
        let coins = state.coins();
        let new = |toss: &u64| CommonCoinResults(coins).is_untossed(*toss);
        let tossed = transition.tosses.iter().filter(|(toss, _)| new(toss)).count() as u32;
        let denominator = u128::from(denominator).checked_mul(1u128.checked_shl(tossed)?)?;
        (denominator > 0).then(|| BigRational::new(numerator.into(), denominator.into()))
    }
}

/// Returns true if `steps` is a later random outcome of the same action as `before`.
fn is_same_action(before: &[Step], steps: &[Step]) -> bool {
    let (Some((last, silent)), Some((now, deferred))) = (before.split_last(), steps.split_last())
    else {
        return false;
    };
    let same = (last.kind, last.process, last.event) == (now.kind, now.process, now.event);
    same && silent == deferred && now.branch > last.branch
}

/// One outcome of an action in the Markov decision process: its steps and the encoded successor
/// state, or `None` for a self-loop.
type MdpActionOutcome = (Box<[Step]>, Option<Vec<u32>>);

/// A sink that collects the outcomes of all actions of one state of the Markov decision process.
struct ActionOutcomeCollector<'w> {
    from: &'w [u32],
    all: Vec<MdpActionOutcome>,
}

impl SuccessorSink for ActionOutcomeCollector<'_> {
    fn offer(&mut self, offer: &SuccessorInfo<'_>, write: &mut dyn FnMut(&mut Vec<u32>)) {
        let mut words = Vec::new();
        write(&mut words);
        let next = (words != self.from).then_some(words);
        self.all.push((offer.steps().into(), next));
    }

    fn self_loop(&mut self, step: Step, _: u64) {
        self.all.push(([step].into(), None));
    }

    fn no_op(&mut self, step: Step) {
        self.all.push(([step].into(), None));
    }
}
