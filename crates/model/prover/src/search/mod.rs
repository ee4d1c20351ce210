//! The search: the graph of views, its components, and what shows the answer.

mod adversary;
mod answers;
mod claims;
mod components;
mod covering;
mod early;
mod graph;
mod limits;
mod prove;
mod states;
mod views;
mod web;

pub use limits::{Limits, Stopped};
pub use prove::{Counts, Means, Proof, prove, prove_by};
pub use web::{Web, WebView, draw_views};
