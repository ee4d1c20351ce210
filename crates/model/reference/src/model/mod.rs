//! The reference checker: `docs/model.md`, written down as code.
//!
//! It tries every schedule, fault and lie one by one, and keeps whole states in an exact set. It
//! has no reduction. It uses the kernel to call handlers, and nothing of any engine.

mod liveness;
mod network;
mod question;
mod rounds;
mod state;
mod step;
mod verdict;

pub use network::{NetworkRuns, network_runs};
pub(crate) use question::product;
pub use question::{Adversary, NetworkQuestion, RoundsQuestion};
pub use rounds::{RoundRuns, round_runs};
pub use verdict::{Infinite, Outcome, Outcomes, TooLarge, Verdict};
