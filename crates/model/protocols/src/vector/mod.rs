//! Interactive consistency protocols: every process proposes a value, and all decide the same
//! vector of proposals.

pub mod interactive_consistency;
pub mod interactive_consistency_signed;
pub mod parallel_generals;
