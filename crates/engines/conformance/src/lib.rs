//! A generic conformance suite for every protocol in the catalogue.
//!
//! A protocol needs no test code of its own: the suite takes its guarantees from its claims, its
//! round and message counts from its cost formula, and Byzantine behaviour from its lie space (the
//! messages that a Byzantine process may send). The tests in `tests/suite` iterate over the
//! catalogue.

mod brute_force;
mod byzantine_message_gaps;
mod model_checking;
mod rounds_fixture;
mod simulation;

pub use brute_force::{BruteForceCounts, enumerate};
pub use byzantine_message_gaps::{UncoveredByzantineMessage, gaps};
pub use model_checking::{SearchBounds, model_check, search_inputs};
pub use rounds_fixture::{RequirementCheckOutcome, RoundsFixture, erased_inputs, test_groups};
pub use simulation::{
    BinaryProposalWorkload, ProtocolTestInstance, groups_within, instance, model_beyond, runner,
    sweep, weakest_model,
};
