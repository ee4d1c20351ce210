//! What the programs `quorate`, `quorate-test` and `quorate-store` share: exit codes, errors, help,
//! units, output, and the way in which one runs another.

pub mod failure;
pub mod files;
pub mod help;
pub mod output;
#[cfg(feature = "processes")]
pub mod processes;
pub mod program;
pub mod text;
pub mod units;
