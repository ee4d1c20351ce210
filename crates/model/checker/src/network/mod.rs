//! The exhaustive search of runs on a network: every order of deliveries, crashes, restarts, lost
//! and repeated messages, timers, flipped bits and lies, within stated bounds.

mod ask;
mod cover;
#[cfg(test)]
mod digraphs;
mod explore;
mod limits;
mod liveness;
mod model;
mod plan;
mod probabilities;
mod protocol;
mod question;
mod search;
mod state;
mod successors;

pub use self::cover::{Cover, Goal, Stimulus, TestStep};
pub use self::explore::{explore, explore_kept, explore_on};
pub use self::liveness::valence::Undecided;
pub use self::model::hosts::Hosts;
pub use self::probabilities::fractions::{By, Exact};
pub use self::probabilities::odds::{Odds, weigh};
pub use self::question::cut_off::CutOff;
pub use self::question::fairness::Fairness;
pub use self::question::findings::Forever;
pub use self::question::findings::Kept;
pub use self::question::findings::Met;
pub use self::question::findings::{Broken, Explored, Findings};
pub use self::question::run::{Done, Move, STEP_TICKS, Shown, What};
pub use self::question::scope::{
    Agenda, Beginning, Inquiry, LOSSES_MAX, PACE_MAX, PACED_MAX, Scope,
};
pub use self::question::symmetry::Symmetry;
pub use self::search::checkpoint::{Keep, Refusal, Saved, read_saved};
pub use ask::{Orders, TIMERS, Told, Wavering, all_inputs, ask, export, odds, waver};
