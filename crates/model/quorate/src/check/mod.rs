//! `check`: every run within the bounds.

mod bounds;
pub(crate) mod explore;
mod export;
pub(crate) mod given;
#[cfg(feature = "hosts")]
mod hosts;
pub(crate) mod kept;
pub(crate) mod liars;
mod odds;
pub(crate) mod rounds;
pub(crate) mod sizes;
pub(crate) mod unbounded;
mod verified;
mod waver;
