//! The proof search: builds the graph of views, finds its components and extracts the evidence for
//! the answer.

mod adversary;
mod byzantine_claims;
mod connected_components;
mod covering_argument;
mod drawable_view_graph;
mod evidence;
mod limits;
mod prove;
mod state_space;
mod view_graph;
mod view_interning;

pub use drawable_view_graph::{DrawableView, DrawableViewGraph, drawable_graph};
pub use limits::{ProofSearchLimits, SearchStopped};
pub use prove::{ExecutionsExamined, ProofSearchResult, ProofSearchStatistics, prove, prove_by};
