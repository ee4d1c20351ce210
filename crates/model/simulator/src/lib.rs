//! Runs of a protocol in virtual time.
//!
//! A [`Plan`] decides a run: with the same code it gives the same events, byte for byte, on any
//! machine. Draws are functions of the seed and of what is drawn for, so a run costs no more than
//! its events, and a plan can be made simpler one fault at a time without changing the rest.

mod arena;
mod bounds;
mod instance;
mod lies;
mod minimise;
mod monitor;
mod outcome;
mod pending;
mod plan;
mod record;
mod run;
mod simulation;
mod sizes;
mod spread;
mod sweep;
mod trace_checker;
mod words;
mod workers;

pub use arena::Arena;
pub use bounds::Bounds;
pub use instance::{AnyInstance, Instance, Typed, Workload};
pub use lies::add_lies;
pub use minimise::Minimiser;
pub use outcome::{Outcome, Ran};
pub use pending::{Next, Pending, pending};
pub use plan::link_model::{Fate, LinkModel, Rate};
pub use plan::swarm::{Said, Swarm};
pub use plan::{Asked, Letter, Omitting, Plan, Twin};
pub use record::{RECORDED_MAX, Recorder};
pub use run::{Judged, Runner, fates, fingerprinted, offered, run};
pub use simulation::{EVENTS_MAX, NEVER};
pub use sizes::{Sizes, sizes};
pub use spread::Spread;
pub use sweep::{Failure, Progress, Sweep, Swept, Tally};
pub use trace_checker::Refused;
pub use words::Offered;
pub use words::{Lie, Speaker, Spoken, speak, word_of};
pub use workers::at_once;
