//! Builds an explicit view graph for questions that are small enough to draw.

use super::limits::{ProofSearchLimits, SearchStopped};
use super::prove::adversary;
use super::state_space::StateSpace;
use super::view_graph::ViewGraph;
use super::view_interning::ViewAnonymity;
use crate::certificate::Question;

/// The maximum number of views in a drawable graph.
const VIEWS_MAX: usize = 120;

/// A graph of final views, laid out for drawing.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct DrawableViewGraph {
    /// The vertices of the graph to draw: the final views of processes.
    pub views: Vec<DrawableView>,
    /// The pairs of indices of views that occur in a common execution.
    pub edges: Vec<(usize, usize)>,
    /// The indices of the views on a shortest path from a view that must decide 1 back to one that
    /// must decide 0. Empty if there is none.
    pub chain: Vec<usize>,
}

/// A process's final full-information view, as a vertex laid out for drawing.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct DrawableView {
    /// The label of the view's vertex in the drawing: the process and the messages that it
    /// received.
    pub text: String,
    /// The column in which the view is drawn: its graph distance from the views that must decide 0,
    /// or the largest distance plus one if it is not connected to them.
    pub column: usize,
    /// The bit mask of the decisions that some execution with this view forces.
    pub forced: u8,
}

/// Returns the view graph of a question, or `None` if it is too large to draw.
///
/// # Errors
///
/// Fails if a limit is reached or there are too many processes.
pub fn drawable_graph(
    question: Question,
    limits: ProofSearchLimits,
) -> Result<Option<DrawableViewGraph>, SearchStopped> {
    let adversary = adversary(question, false)?;
    let mut states = StateSpace::new(&*adversary, ViewAnonymity::Named, limits)?;
    for _ in 1..question.rounds {
        states.extend()?;
        if states.views.last().is_some_and(|views| views.len() > VIEWS_MAX) {
            return Ok(None);
        }
    }
    let graph = ViewGraph::new(&mut states)?;
    let count = graph.vertex_count();
    if count > VIEWS_MAX {
        return Ok(None);
    }
    let mut edges = Vec::new();
    let mut forced = vec![0; count];
    for set in 0..graph.len() {
        let n = graph.processes();
        let pairs = (0..n).flat_map(|p| (p + 1..n).map(move |q| (p, q)));
        for (p, q) in pairs {
            for a in graph.views_of(set, p) {
                edges.extend(graph.views_of(set, q).iter().map(|b| (*a as usize, *b as usize)));
            }
        }
        for view in graph.set(set).iter().filter(|_| graph.allowed[set].count_ones() == 1) {
            forced[*view as usize] |= graph.allowed[set];
        }
    }
    edges.sort_unstable();
    edges.dedup();
    let (columns, chain) = columns(count, &edges, &forced);
    let round = usize::from(question.rounds);
    let views = (0..count).map(|at| DrawableView {
        text: text(&states, &graph, round, at as u32),
        column: columns[at],
        forced: forced[at],
    });
    Ok(Some(DrawableViewGraph { views: views.collect(), edges, chain }))
}

/// Returns each view's distance from those that must decide 0, and a shortest path from a view that
/// must decide 1 back to one of those. A view that is not connected to them gets the largest
/// distance plus one.
fn columns(count: usize, edges: &[(usize, usize)], forced: &[u8]) -> (Vec<usize>, Vec<usize>) {
    let mut next = vec![Vec::new(); count];
    for (a, b) in edges {
        next[*a].push(*b);
        next[*b].push(*a);
    }
    let mut distance: Vec<Option<usize>> =
        forced.iter().map(|forced| (forced & 1 != 0).then_some(0)).collect();
    let mut before = vec![None; count];
    let mut queue: Vec<usize> = (0..count).filter(|at| distance[*at].is_some()).collect();
    let mut head = 0;
    while let Some(at) = queue.get(head).copied() {
        head += 1;
        for other in &next[at] {
            if distance[*other].is_none() {
                distance[*other] = distance[at].map(|distance| distance + 1);
                before[*other] = Some(at);
                queue.push(*other);
            }
        }
    }
    let last = queue.iter().copied().find(|at| forced[*at] & 0b10 != 0);
    let mut chain: Vec<usize> = last.into_iter().collect();
    while let Some(at) = chain.last().and_then(|at| before[*at]) {
        chain.push(at);
    }
    let aside = distance.iter().flatten().max().map_or(0, |farthest| farthest + 1);
    (distance.into_iter().map(|distance| distance.unwrap_or(aside)).collect(), chain)
}

fn text(states: &StateSpace<'_>, graph: &ViewGraph, round: usize, at: u32) -> String {
    let row = graph.vertices.get(at);
    let heard: Vec<String> =
        row[1..].iter().map(|seen| states.view_text(round - 1, *seen)).collect();
    format!("p{} {}", row[0], heard.join(if round == 1 { "" } else { " " }))
}
