//! A coverage-guided search for runs that break a message-passing protocol (decision 0047).
//!
//! It advances one *view* at a time. A random policy says which kinds of message are late or lost
//! in that view, who times out, who restarts, and who hears which copy of a traitor. States that
//! show something new are kept, and the search goes on from them. Of a protocol it knows only the
//! handlers, [`Protocol::round`](quorate_kernel::Protocol::round) and the kinds of its messages.
//!
//! Short random walks, also with the group split in two, complement it. So does a search by
//! *scenes*, each of which is one event and some of its consequences (decision 0057), and so do
//! long runs from the boot, with partitions that last (decision 0065).
//!
//! It proves nothing. What it finds is a plan for the simulator, which confirms and draws it.

mod adversary;
mod campaign;
mod coin_game;
mod corpus;
mod execution;
mod follow;
mod history;
mod job;
mod lasso;
mod long_run;
mod policy;
mod random;
mod recovery;
mod run;
mod scene;
mod scene_search;
mod schedule;
mod transitions;
mod view;
mod walk;

pub use follow::{Followed, NamedEvent};
pub use job::{AFTER_FAULTS, Clients, Finding, FoundBy, Job, JobResult, MINIMISE_WORK, Method};
pub use quorate_checker::network::STEP_TICKS;
pub use random::Random;
pub use recovery::{DELAYS_PER_TIMER, RECOVERY_DURATIONS};
pub use run::PREFIX_EVENTS;

/// Returns true if this engine was built with optimisation. Its users may have another level.
pub fn is_optimised() -> bool {
    env!("QUORATE_OPT_LEVEL") != "0"
}
