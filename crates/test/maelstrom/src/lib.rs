//! Runs the nodes of Maelstrom's exercises as they are, on a network that fails, and judges what
//! their clients were answered.
//!
//! A [`Plan`] decides the requests, the delays and the faults. [`run()`] delivers one message at a
//! time, and waits until its receiver has nothing left to do. So a plan repeats a run message by
//! message, unless nodes do something by themselves; the [`Outcome`] says whether they did.
//! [`shrink`] looks for the simplest plan that still fails.

mod disk;
mod draw;
mod moment;
mod plan;
mod process;
mod run;
mod services;
mod shrink;
mod threads;
mod workload;

pub use moment::{Happened, Moment};
pub use plan::{Cut, Fate, Fates, Options, Outage, OutageKind, Plan, Request, Sent};
pub use run::{Outcome, Program, RunError, run};
pub use shrink::shrink;
pub use workload::{Verdict, Workload, Wrong};
