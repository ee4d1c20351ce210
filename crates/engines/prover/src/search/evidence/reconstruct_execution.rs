//! Reconstructs a concrete execution from a hyperedge of the view graph (a set of views that must
//! agree).

use crate::certificate::Execution;
use crate::search::adversary::{Reception, honest};
use crate::search::limits::SearchStopped;
use crate::search::state_space::StateSpace;
use crate::search::view_graph::ViewGraph;

/// Returns an execution of the view graph's hyperedge `set` in which the `pinned` processes have
/// the given views and the others receive as many messages as possible.
pub(crate) fn execution(
    states: &mut StateSpace<'_>,
    graph: &ViewGraph,
    set: usize,
    pinned: &[(u8, u32)],
) -> Result<Execution, SearchStopped> {
    let origin = graph.origins[set];
    let round = states.layers.len() - 1;
    let (before, situation) = states.state(round, origin.state);
    let before = before.to_vec();
    let mut path = states.path(round, origin.state)?;
    let blocks = states.blocks(situation, round as u16 + 1);
    let block = states.with_lies(&blocks[usize::from(origin.block)], round, &before)?;
    let mut view = Vec::new();
    let heard = block.heard.iter().enumerate().map(|(p, options)| {
        let alone = || graph.set(set).len() == 1;
        let own = pinned.iter().find(|(owner, _)| usize::from(*owner) == p).map(|(_, view)| *view);
        let own = own.or_else(|| graph.views_of(set, p).first().copied().filter(|_| alone()));
        let fits = |heard: &&Reception| {
            states.names.view(p, **heard, &before, &mut view);
            graph.vertices.find(&view) == own
        };
        let chosen = if own.is_some() { options.iter().find(fits) } else { options.first() };
        chosen.copied().unwrap_or(honest(0))
    });
    let heard: Vec<Reception> = heard.collect();
    states.push_round(&mut path, &heard);
    path.situations.push(block.next);
    Ok(states.adversary.to_execution(&path))
}
