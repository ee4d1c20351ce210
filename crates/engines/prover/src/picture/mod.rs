//! Draws proofs as SVG: a chain as a strip of space-time diagrams, the covering ring, the graph of
//! views, and simplices as a subdivided triangle.

mod covering_ring;
mod indistinguishability_chain;
mod simplicial_complex;
mod style;
mod view_graph;

pub use covering_ring::{CoveringRingGroup, ring_svg};
pub use indistinguishability_chain::chain_svg;
pub use simplicial_complex::complex_svg;
pub use view_graph::view_graph_svg;
