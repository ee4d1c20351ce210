//! Draws proofs as SVG: a chain as a strip of space-time diagrams, the covering ring, and the graph
//! of views. A chain is also drawn as text.

mod chain_text;
mod covering_ring;
mod indistinguishability_chain;
mod style;
#[cfg(test)]
mod tests;
mod view_graph;

pub(crate) use chain_text::draw_chain;
pub(crate) use covering_ring::{CoveringRingGroup, ring_svg};
pub(crate) use indistinguishability_chain::chain_svg;
pub(crate) use view_graph::view_graph_svg;
