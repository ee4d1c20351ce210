//! Protocols in which a commander gives an order and the lieutenants obey the same one.

pub mod om;
pub mod omh;
pub mod sm;

pub use sm::dolev_strong;
