//! Explicit-state model checkers for agreement protocols: [`search`] for synchronous rounds, and
//! [`network`] for asynchronous and partially synchronous message passing.
//!
//! The synchronous checker explores all runs breadth first, one round per layer. Its optimisations
//! are exact:
//!
//! - Receivers are independent once the crashing processes are fixed. The search first finds the
//!   distinct states into which the adversary can put each receiver, and then takes their product.
//!   Lies that a receiver cannot distinguish, and losses without effect, are merged and counted.
//! - Local steps are memoised by (process, state, inbox).
//! - After the last round only decisions matter, so local states are discarded.
//! - The faulty set and the inputs are fixed for a whole run. Each such *case* is searched
//!   separately. Cases that differ by a permutation of interchangeable processes are merged and
//!   counted (symmetry reduction).
//!
//! The reported number of runs is that of the unreduced model. For each violated requirement, the
//! counterexample with the fewest faults is returned.
//!
//! This checks that FloodSet with three processes satisfies agreement despite one crash:
//!
//! ```
//! use quorate_checker::{RoundsQuestion, SearchBudget, SearchProgress, search};
//! use quorate_kernel::{Domain, Faults, Group, Problem, Rounds, Setup, Value};
//! use quorate_kernel::CataloguedRoundProtocol;
//! use quorate_protocols::consensus::flood_set::FloodSet;
//! use quorate_simulator::semantics::{FaultModel, RoundSetup};
//!
//! let group = Group { n: 3, f: 1 };
//! let config = FloodSet::configure(&Setup::of(group, Domain::BINARY)).unwrap();
//! let all = <<FloodSet as Rounds>::Problem as Problem>::requirements();
//! let question = RoundsQuestion {
//!     arena: RoundSetup::<FloodSet>::new(group, &config),
//!     model: FaultModel::of(group, Faults::Crash),
//!     inputs: vec![vec![Some(Value(0)), Some(Value(1))]; 3],
//!     faulty: None,
//!     requirements: all.iter().filter(|one| one.name == "agreement").cloned().collect(),
//!     symmetry: true,
//!     budget: SearchBudget::default(),
//! };
//! let result = search(&question, 1, &SearchProgress::default());
//! assert!(result.stopped.is_none() && result.findings.is_empty());
//! ```

mod adversary_choices;
mod bit_flips;
pub(crate) mod counterexample;
mod initial_case_search;
mod initial_cases;
mod inputs_and_results;
mod memo_tables;
pub mod network;
mod round_successors;
mod search;

pub use inputs_and_results::{
    LatestDecidingRun, RoundsCounterexample, RoundsQuestion, RoundsSearchResult, RoundsSearchStats,
    ScriptedRun, SearchBudget, SearchProgress, StopReason,
};
pub use search::{search, search_erased};
