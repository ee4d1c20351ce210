//! A deterministic discrete-event simulator that runs message-passing protocols in virtual time.
//!
//! A [`RunPlan`] determines a run: with the same code it yields the same events, byte for byte, on
//! any machine. Each random number is a hash of the seed and of its purpose, so a run costs no more
//! than its events, and a plan can be minimised one fault at a time without perturbing the rest.
//!
//! Build a `ProtocolInstance` of a protocol, then use its `SimulationRunner` methods for single
//! runs, `SeedSweep` for many seeds, and `CounterexampleMinimiser` to shrink a failing plan.

mod byzantine_messages;
pub mod catch_panics;
mod data_bit_sizes;
mod fork_join;
mod generic_lies;
mod hashed_size;
mod histogram;
mod liveness_monitor;
mod minimise;
mod plan;
mod protocol_instance;
mod run;
mod run_bounds;
mod run_outcome;
mod run_setup;
mod scheduled_events;
mod seed_sweep;
pub mod semantics;
mod simulation;
mod trace_recorder;
pub mod watchdog;

pub use byzantine_messages::AvailableLies;
pub use byzantine_messages::{
    ByzantineSenderContext, ChosenLie, LieTraceDetails, choose_lie, lie_choice_for,
};
pub use data_bit_sizes::{DataSizesInBits, data_sizes};
pub use fork_join::run_in_parallel;
pub use generic_lies::add_lies;
pub use hashed_size::hashed_bytes;
pub use histogram::Histogram;
pub use minimise::CounterexampleMinimiser;
pub use plan::clock::{Clock, ScheduledStep, StepKind};
pub use plan::link_model::{MessageOutcome, Probability, RandomLinkModel};
pub use plan::swarm_fault_generator::{FaultPlanGenerator, ScriptedFaults};
pub use plan::{ByzantineTwin, MessageId, OmissionFaultyProcess, RunPlan, ScheduledRequest};
pub use protocol_instance::{ProtocolInstance, TypeErasedInstance, TypedWorkload, Workload};
pub use run::{CheckedRun, SimulationRunner, available_lies, fingerprinted, message_outcomes, run};
pub use run_bounds::RunBounds;
pub use run_outcome::{RunOutcome, SimulatedRun};
pub use run_setup::RunSetup;
pub use scheduled_events::{EnabledEvent, ScheduledEvent, pending_events};
pub use seed_sweep::{SeedSweep, SweepProgress, SweepResult, SweepStats, SweepViolation};
pub use simulation::{EVENTS_MAX, NEVER};
pub use trace_recorder::TraceRecorder;
