//! Compares a certificate with an exhaustive search in which the processes get real ballots.
//!
//! The proof for all ballots sorts runs by ballots, renumbers those, and divides processes into
//! parts. A mistake in that method could be in both the search and the verifier. So the verifier
//! also makes the bounded search of every check, which knows nothing of the method: whole processes
//! take their steps in any order, with any number of timeouts, and no message is ever forgotten.
//! Its only bound is that a step must keep to the first few ballots.
//!
//! Each state of that search must violate nothing, and must lie in a *cut*, which is one of the
//! certificate's sets of states between two ballots. This can only refuse a certificate. The proof
//! does not rest on it, so it may stop when its work is spent, and then says how far it has come.

use super::membership::Membership;
use super::reader::Claims;
use super::real_steps::RealSteps;
use super::{Rejection, Result, refuse};
use crate::StopReason;
use crate::network::global_state_encoding::members;
use crate::network::saturation::antichain::Search;
use crate::network::saturation::items::{ItemSet, Label};
use crate::network::saturation::layers::numbering::product;
use crate::network::saturation::layers::system::{LocalId, System};
use crate::network::saturation::local_graph::LocalGraph;
use crate::network::saturation::local_steps::NodeId;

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

/// Searches with one more real ballot each time, as long as the work lasts. Fails if a state
/// violates a requirement, or lies in no cut.
///
/// `proof` has the certificate's states. `replacements` are the pairs of such a state and another
/// that simulates it.
pub(super) fn compare(
    proof: &mut System<'_>,
    claims: &Claims,
    replacements: &[(LocalId, LocalId)],
) -> Result<RealBallotSearch> {
    let served = proof.blueprint.served;
    let mut work = proof.graph.work.clone();
    work.max = work.done + WORK_MAX;

    // The certificate's states include their inputs, so the real ones must have them too.
    let mut graph = LocalGraph::new(proof.blueprint.question, served, work);
    graph.facts.record_inputs();
    let mut steps = RealSteps::new(graph, proof.blueprint.entries);

    let mut completed = RealBallotSearch::default();
    while !completed.is_complete {
        let mut search = Search::new(steps);
        let compared = explore(&mut search, served)
            .and_then(|()| Membership::new(proof, &mut search, claims, replacements)?.check_all());
        match compared {
            Ok(()) => {}
            // This search is too large, which says nothing against the certificate.
            Err(Rejection::Stopped(StopReason::Time | StopReason::TooManySilentSteps)) => break,
            Err(rejection) => return Err(rejection),
        }

        // The next search has other states, but the handlers' results stay valid.
        steps = search.closures.graph;
        let ballots = steps.ballots().len();
        let has_more_ballots = steps.allow_next_ballot();
        let is_complete = ballots >= BALLOTS_MAX || !has_more_ballots;
        completed = RealBallotSearch { ballots, states: search.states.len() as u64, is_complete };
    }
    Ok(completed)
}

/// Finds all states of a search. Fails if one violates a `served` requirement (bit k for
/// requirement k).
fn explore(search: &mut Search<RealSteps<'_>>, served: u64) -> Result<()> {
    let steps = &mut search.closures.graph;
    let question = steps.unbounded.interner.question;
    let budget = steps.unbounded.budget;

    // The processes boot independently. There is an initial state for each combination of what
    // their boots add, and it has all local states in which such a boot can end.
    let boots = Vec::from_iter(question.group.processes().map(|process| steps.boots(process)));
    for (root, combination) in (0..).zip(product::<(Label, Vec<NodeId>)>(&boots)) {
        let mut items = ItemSet::default();
        let mut nodes = Vec::new();
        for (label, nodes_of_process) in combination {
            items.insert_all(search.closures.graph.unbounded.items.of(label));
            nodes.push(nodes_of_process);
        }
        search.add_root(root, &nodes, items, budget)?;
    }

    // The proof for all ballots is not used for questions with traitors.
    let traitors = 0;
    while let Some(state) = search.next_state()? {
        let items = &search.states[state as usize].items;
        let violated = search.closures.graph.unbounded.violated(items, traitors, served)?;
        if let Some(requirement) = members(violated).next() {
            let name = question.requirements[requirement].name;
            return refuse(format!("a run with real ballots violates {name}"));
        }
    }
    Ok(())
}
