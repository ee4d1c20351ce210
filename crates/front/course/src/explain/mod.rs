//! What `list`, `explain` and `advise` know.

pub mod advise;
pub mod catalogue;
pub mod hybrid_faults;
pub mod museum;

pub use crate::{glossary, scenarios};
