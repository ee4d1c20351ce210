//! Runs unmodified nodes for the workloads of Maelstrom (Jepsen's workbench for distributed
//! systems) on a simulated faulty network, and checks the client history.
//!
//! A [`RequestAndFaultPlan`] determines the requests, delays and faults. [`run()`] delivers one
//! message at a time and waits until its receiver is idle. A plan therefore replays a run message
//! by message, unless nodes act spontaneously, for example on timers; the [`RunOutcome`] reports
//! whether they did. [`shrink`] searches for a minimal plan that still fails.
//!
//! ```
//! use quorate_maelstrom::{RequestAndFaultPlan, PlanGenerationOptions, Workload};
//!
//! let plan = RequestAndFaultPlan::new(&PlanGenerationOptions {
//!     workload: Workload::Broadcast,
//!     consistency: Default::default(),
//!     time: None,
//!     nodes: 3,
//!     clients: 1,
//!     requests: 20,
//!     seed: 1,
//!     loss: 0.1,
//!     duplication: 0.0,
//!     partitions: 1,
//!     crashes: 0,
//!     wipes: 0,
//!     pauses: 0,
//! });
//! // `run` executes this request_and_fault_plan against the program of a node.
//! assert_eq!(plan.requests.len(), 20);
//! ```

mod big_integers;
mod diagram_events;
mod disk;
mod interruption;
mod node_process;
mod random;
mod request_and_fault_plan;
mod run;
mod services;
mod shrink;
mod thread_activity;
mod working_folder;
mod workload;

pub use diagram_events::{NodeTraceEvent, NodeTraceEventKind, planned_events};
pub use request_and_fault_plan::{
    MessageContentKey, MessageFault, MessageFaults, NodeOutage, OutageKind, Partition,
    PlanGenerationOptions, PlannedRequest, RequestAndFaultPlan,
};
pub use run::{NodeLaunchCommand, RunError, RunOutcome, run, run_within};
pub use shrink::{shrink, shrink_within};
pub use workload::{Verdict, Workload, WorkloadViolation};
