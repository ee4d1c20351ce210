//! Answers a solvability question by trying the proof methods in turn.

use std::collections::HashMap;

use super::adversary::byzantine::ByzantineAdversary;
use super::adversary::crash::CrashAdversary;
use super::adversary::message_loss::{LossPattern, MessageAdversary, SNAPSHOTS_MAX};
use super::adversary::{Adversary, AdversaryState, ByzantineMessageModel, PROCESSES_MAX};
use super::connected_components::ViewGraphComponents;
use super::covering_argument::covering_chain;
use super::evidence::chain::shortest_chain;
use super::evidence::extract_decision_table::decision_table;
use super::limits::{ProofSearchLimits, SearchStopped};
use super::state_space::StateSpace;
use super::view_graph::ViewGraph;
use super::view_interning::ViewAnonymity;
use crate::certificate::{Answer, Question, RoundModel};

/// The largest supported bound on the number of lost messages.
const LOSSES_MAX: u16 = 15;

/// The number of executions up to which the prover builds the full view graph without trying a
/// reduction first.
const FULL_GRAPH_RUNS_MAX: u128 = 2_000_000;

/// The part of the execution space that a proof examined.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum ExecutionsExamined {
    /// The proof examines all executions and all views, without any reduction.
    Whole,
    /// The proof examines only executions with at most one crash per round and sorted inputs. This
    /// can prove impossibility, but not solvability.
    FewExecutions,
    /// The proof examines all executions, but with anonymous views that omit the senders' names.
    /// This can prove solvability, but not impossibility.
    WithoutNames,
    /// The impossibility proof consists of three executions from a covering or partition argument.
    /// With Byzantine faults it applies if n <= 3f, or if n <= 2f with signatures.
    Covering,
}

/// Statistics on the size of a proof search: its executions, states, views and memory.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct ProofSearchStatistics {
    /// The number of executions that the proof method covers, for the given n, f and number of
    /// rounds. With `FewExecutions`, these are only some of those that the round model allows.
    pub runs: u128,
    /// The number of distinct global states at the start of the last round.
    pub states: u64,
    /// The total number of views in all hyperedges of the view graph (sets of views that must
    /// agree), counting a view once per hyperedge.
    pub unions: u64,
    /// The number of distinct process views in which a decision is made: the vertices of the view
    /// graph.
    pub views: u64,
    /// The number of connected components of the view graph.
    pub components: u64,
    /// The memory that the proof search held when it ended, in bytes.
    pub bytes: u64,
}

/// The answer to a solvability question, and how it was found.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ProofSearchResult {
    /// Whether the agreement problem is solvable, with a decision table or an impossibility proof
    /// as evidence.
    pub answer: Answer,
    /// The proof method that settled whether the problem is solvable.
    pub method: ExecutionsExamined,
    /// The numbers of executions, states and views that the proof search covered, and its memory
    /// use.
    pub counts: ProofSearchStatistics,
}

/// Answers a solvability question with the cheapest method that settles it.
///
/// # Errors
///
/// Fails without an answer if a limit is reached, the question is too large or unsupported, or no
/// method settles it.
///
/// # Panics
///
/// Panics if n < 2, if there are no rounds, or if f >= n for a bound on faulty processes.
pub fn prove(
    question: Question,
    limits: ProofSearchLimits,
) -> Result<ProofSearchResult, SearchStopped> {
    if let Some(proof) = prove_by(question, ExecutionsExamined::Covering, limits)? {
        return Ok(proof);
    }
    let runs = count_runs(&*adversary(question, false)?, question.rounds, limits)?;
    if runs <= FULL_GRAPH_RUNS_MAX {
        return prove_by(question, ExecutionsExamined::Whole, limits)?
            .ok_or(SearchStopped::Inconclusive);
    }
    for method in [ExecutionsExamined::WithoutNames, ExecutionsExamined::FewExecutions] {
        if let Some(proof) = prove_by(question, method, limits)? {
            return Ok(proof);
        }
    }
    prove_by(question, ExecutionsExamined::Whole, limits)?.ok_or(SearchStopped::Inconclusive)
}

/// Decides whether an agreement problem is solvable, using only the given proof method. Returns
/// `None` if that method does not settle it.
///
/// # Errors
///
/// Fails without an answer if a limit is reached or the question is too large or unsupported.
///
/// # Panics
///
/// Panics if n < 2, if there are no rounds, or if f >= n for a bound on faulty processes.
pub fn prove_by(
    question: Question,
    method: ExecutionsExamined,
    limits: ProofSearchLimits,
) -> Result<Option<ProofSearchResult>, SearchStopped> {
    let fits = question.f < question.n || question.model == RoundModel::LossFew;
    assert!(question.n > 1 && fits && question.rounds > 0);
    if method == ExecutionsExamined::Covering {
        let answer = |chain| Answer::Impossible { chain };
        let proof = |chain| ProofSearchResult {
            answer: answer(chain),
            method,
            counts: ProofSearchStatistics::default(),
        };
        return Ok(covering_chain(&question)?.map(proof));
    }
    let reduced = method == ExecutionsExamined::FewExecutions;
    let names = if method == ExecutionsExamined::WithoutNames {
        ViewAnonymity::Anonymous
    } else {
        ViewAnonymity::Named
    };
    if reduced && question.model != RoundModel::Crash {
        return Ok(None);
    }
    let adversary = adversary(question, reduced)?;
    if names == ViewAnonymity::Anonymous && !adversary.is_symmetric() {
        return Ok(None);
    }
    let mut states = StateSpace::new(&*adversary, names, limits)?;
    for _ in 1..question.rounds {
        states.extend()?;
    }
    let graph = ViewGraph::new(&mut states)?;
    let mut components = ViewGraphComponents::new(&graph);
    let counts = ProofSearchStatistics {
        runs: count_runs(&*adversary, question.rounds, limits)?,
        states: states.layers.last().map_or(0, |layer| layer.len() as u64),
        unions: graph.member_count() as u64,
        views: graph.vertex_count() as u64,
        components: components.count() as u64,
        bytes: (states.bytes() + graph.bytes() + components.bytes()) as u64,
    };
    let answer = match (components.is_impossible(), method) {
        (true, ExecutionsExamined::WithoutNames) | (false, ExecutionsExamined::FewExecutions) => {
            return Ok(None);
        }
        (true, _) => {
            let chain = shortest_chain(&mut states, &graph)?;
            Answer::Impossible { chain: chain.expect("a component joins 0 and 1") }
        }
        (false, _) => {
            Answer::Solvable { table: decision_table(&states, &graph, components.decisions()) }
        }
    };
    Ok(Some(ProofSearchResult { answer, method, counts }))
}

pub(super) fn adversary(
    question: Question,
    reduced: bool,
) -> Result<Box<dyn Adversary>, SearchStopped> {
    let (n, f) = (usize::from(question.n), usize::from(question.f));
    let snapshots = matches!(question.model, RoundModel::Snapshot | RoundModel::ImmediateSnapshot);
    if n > PROCESSES_MAX || snapshots && n > SNAPSHOTS_MAX {
        return Err(SearchStopped::Size);
    }
    let layers = |kind| -> Box<dyn Adversary> { Box::new(MessageAdversary { n, kind }) };
    Ok(match question.model {
        RoundModel::Crash => Box::new(CrashAdversary { n, f, reduced }),
        RoundModel::Loss => layers(LossPattern::PerRound(question.losses)),
        RoundModel::LossFew if question.f > LOSSES_MAX => return Err(SearchStopped::Size),
        RoundModel::LossFew => layers(LossPattern::Bounded(question.f)),
        RoundModel::LossInTurn => layers(LossPattern::Alternating),
        RoundModel::Late => layers(LossPattern::Late(question.f)),
        RoundModel::LateOrder => layers(LossPattern::LateOrder(question.f)),
        RoundModel::LateSigned => return Err(SearchStopped::Inconclusive),
        RoundModel::ImmediateSnapshot => layers(LossPattern::ImmediateSnapshot),
        RoundModel::Snapshot => layers(LossPattern::Snapshot),
        RoundModel::Byzantine | RoundModel::Signed if f != 1 => {
            return Err(SearchStopped::UnsupportedByzantineCount);
        }
        RoundModel::Byzantine => {
            Box::new(ByzantineAdversary { n, lie_model: ByzantineMessageModel::Oral })
        }
        RoundModel::Signed => {
            Box::new(ByzantineAdversary { n, lie_model: ByzantineMessageModel::Signed })
        }
    })
}

/// Counts the executions of the model, saturating at `u128::MAX`.
fn count_runs(
    adversary: &dyn Adversary,
    rounds: u16,
    limits: ProofSearchLimits,
) -> Result<u128, SearchStopped> {
    let mut at: HashMap<AdversaryState, u128> = HashMap::new();
    for start in adversary.initial_states() {
        *at.entry(start).or_default() += adversary.input_count();
    }
    for round in 1..=rounds {
        let mut next: HashMap<AdversaryState, u128> = HashMap::new();
        for (situation, count) in at {
            limits.check(0)?;
            for block in adversary.round(situation, round) {
                let receivers = block.heard.iter().filter(|options| !options.is_empty()).count();
                let lies = adversary.lie_count(round).saturating_pow(receivers as u32);
                let more = count.saturating_mul(block.combinations().into()).saturating_mul(lies);
                let sum = next.entry(block.next).or_default();
                *sum = sum.saturating_add(more);
            }
        }
        at = next;
    }
    Ok(at.values().fold(0, |sum, count| sum.saturating_add(*count)))
}
