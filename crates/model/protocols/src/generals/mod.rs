//! Protocols for the Byzantine generals problem (Byzantine broadcast): all loyal lieutenants obey
//! the same order of a commander.

pub mod om;
pub mod omh;
pub mod sm;

pub use sm::dolev_strong;
