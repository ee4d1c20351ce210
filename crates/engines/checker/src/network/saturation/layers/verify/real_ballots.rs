//! Compares a certificate with an exhaustive search in which the processes get real ballots.
//!
//! This is the bounded search of every check: whole processes take their steps in any order, with
//! any number of timeouts, and no message is ever forgotten. It knows nothing of layers, of parts
//! or of the conditions on steps. Its only bound is that a step must keep to the first few ballots.

use super::membership::Membership;
use super::reader::Claims;
use super::real_steps::RealSteps;
use super::{Rejection, Result, ensure};
use crate::StopReason;
use crate::network::global_state_encoding::members;
use crate::network::saturation::antichain::Search;
use crate::network::saturation::items::{ItemSet, Label};
use crate::network::saturation::layers::numbering::product;
use crate::network::saturation::layers::system::System;
use crate::network::saturation::local_graph::LocalGraph;

/// The number of real ballots at which the comparison ends.
const BALLOTS_MAX: usize = 4;

/// The work of all searches with real ballots, which is that of about five seconds. Each further
/// ballot multiplies the states, so a large protocol gets fewer than [`BALLOTS_MAX`].
const WORK_MAX: u64 = 300_000_000;

/// The largest search with real ballots that was completed and compared with a certificate.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct RealBallotSearch {
    /// The number of different ballots in its runs.
    pub ballots: usize,
    /// The number of its states, each with a set of local states for every process. It is 0 if the
    /// work has not sufficed for any search.
    pub states: u64,
    /// Whether it has four ballots, or all that the protocol ever draws. If not, the work has not
    /// sufficed for the next search.
    pub is_complete: bool,
}

/// Searches with one real ballot after another, as long as the work lasts. Fails if a state
/// violates a requirement, or lies in no cut.
///
/// `replacements` are the pairs of a state and another that simulates it.
pub(super) fn compare(
    proof: &mut System<'_>,
    claims: &Claims,
    replacements: &[(u32, u32)],
) -> Result<RealBallotSearch> {
    let mut work = proof.graph.work.clone();
    work.max = work.done + WORK_MAX;
    let mut graph = LocalGraph::new(proof.blueprint.question, proof.blueprint.served, work);
    graph.facts.record_inputs();
    let mut steps = RealSteps::new(graph, proof.blueprint.entries);

    let mut completed = RealBallotSearch::default();
    while !completed.is_complete {
        let mut search = Search::new(steps);
        let result = explore(&mut search, proof.blueprint.served)
            .and_then(|()| Membership::new(proof, &mut search, claims, replacements)?.check_all());
        steps = search.closures.graph;
        match result {
            Ok(()) => {}
            Err(Rejection::Stopped(StopReason::Time | StopReason::TooManySilentSteps)) => break,
            Err(rejection) => return Err(rejection),
        }

        let (ballots, next) = (steps.ballots().len(), steps.least_cut_off.take());
        let is_complete = ballots >= BALLOTS_MAX || next.is_none();
        completed = RealBallotSearch { ballots, states: search.states.len() as u64, is_complete };
        steps.largest = next.unwrap_or(steps.largest);
    }
    Ok(completed)
}

/// Finds all states of a search. Fails if one violates a requirement among the `served` bits.
fn explore(search: &mut Search<RealSteps<'_>>, served: u64) -> Result<()> {
    let steps = &mut search.closures.graph;
    let question = steps.graph.interner.question;
    let boots = Vec::from_iter(question.group.processes().map(|process| steps.boots(process)));
    for (root, boots) in (0..).zip(product::<(Label, Vec<u32>)>(&boots)) {
        let (graph, mut items) = (&search.closures.graph.graph, ItemSet::default());
        for (label, _) in &boots {
            graph.items.of(*label).iter().for_each(|item| items.insert(*item));
        }
        let nodes = Vec::from_iter(boots.into_iter().map(|(_, nodes)| nodes));
        search.add_root(root, &nodes, items, graph.budget)?;
    }

    while let Some(state) = search.next_state()? {
        let items = &search.states[state as usize].items;
        let violated = members(search.closures.graph.graph.violated(items, 0, served)?).next();
        let name = violated.map(|at| question.requirements[at].name);
        ensure(name.is_none(), || {
            format!("a run with real ballots violates {}", name.unwrap_or_default())
        })?;
    }
    Ok(())
}
