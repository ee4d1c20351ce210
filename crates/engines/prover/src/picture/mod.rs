//! Draws proofs as SVG: a chain as a strip of space-time diagrams, the covering ring, and the graph
//! of views.

mod covering_ring;
mod indistinguishability_chain;
mod style;
mod view_graph;

pub use covering_ring::{CoveringRingGroup, ring_svg};
pub use indistinguishability_chain::chain_svg;
pub use view_graph::view_graph_svg;
