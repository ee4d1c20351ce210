//! Searches every run of a protocol whose processes read clocks (decision 0081).
//!
//! An instant is a variable of a *zone*, which is a convex set of times. A comparison of two
//! instants is a choice of the handler, and each answer narrows the zone. The zones may contain
//! times that no run has, so finding no violation is a proof, whereas a violation counts only if a
//! linear program finds real times for its path.
//!
//! - `state` has the global states, and `zone` their times.
//! - `handlers` runs the code of the protocol, once for each way through its `decisions`.
//! - `successors` applies the results to a state, and `search` visits all states.
//! - `schedule` turns a path into a run with real times, with the help of `simplex`.

mod decisions;
mod handlers;
mod schedule;
mod search;
mod simplex;
mod state;
mod successors;
mod zone;

pub use search::{Ending, Findings, Options, search};
pub use state::{Bounds, Place, Refusal};
