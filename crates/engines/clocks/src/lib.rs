//! Searches every run of a protocol whose processes read clocks (decision 0081).
//!
//! An instant is a variable of a *zone*, which is a convex set of times. A comparison of two
//! instants is a choice of the handler, and each answer narrows the zone. The zones may contain
//! times that no run has, so finding no violation is a proof, whereas a violation counts only if a
//! linear program finds real times for its path.
//!
//! - `state` has the global states, and `zone` their times.
//! - `handlers` runs the code of the protocol, once for each way through its `decisions`.
//! - `successors` applies the results to a state, `timers` finds the deadlines of its new timers,
//!   and `search` visits all states.
//! - `constraints` says what the times of a path must satisfy, `solution` finds such times with the
//!   help of `simplex`, and `schedule` writes the run down.

mod constraints;
mod decisions;
mod handlers;
mod schedule;
mod search;
mod simplex;
mod solution;
mod state;
mod successors;
mod timers;
mod zone;

pub use search::{Ending, Findings, Options, search};
pub use state::{Bounds, ClockUse, Place, Refusal};
