//! Protocols from outside the catalogue on which a verdict was once wrong, or the program failed.
//!
//! `cargo run --example verdicts -- check asked-late -n 2` asks about one. `tests.rs` has the right
//! answer for each.

#[macro_use]
mod small;
mod abd;
mod cases;
mod kinds;
#[cfg(test)]
mod tests;

use std::process::ExitCode;

use quorate::prelude::*;

fn main() -> ExitCode {
    Program::new()
        .protocol::<cases::AskedLate>()
        .protocol::<cases::Alias>()
        .protocol::<cases::Typo>()
        .protocol::<cases::Counts>()
        .protocol::<cases::GivesUp>()
        .protocol::<cases::Backoff>()
        .protocol::<cases::Three>()
        .protocol::<cases::OneFlag>()
        .protocol::<cases::Nobody>()
        .protocol::<cases::Panics>()
        .protocol::<cases::Wavers>()
        .protocol::<cases::Floods>()
        .protocol::<cases::Strict>()
        .protocol::<cases::Token>()
        .protocol::<abd::Abd>()
        .protocol::<abd::AbdTimes>()
        .protocol::<kinds::Polls>()
        .protocol::<kinds::Lease>()
        .protocol::<kinds::Starves>()
        .protocol::<kinds::Slow>()
        .protocol::<kinds::Trusts>()
        .protocol::<kinds::Thrice>()
        .protocol::<kinds::Erratic>()
        .protocol::<kinds::LateToss>()
        .protocol::<kinds::Recants>()
        .protocol::<kinds::Redraws>()
        .protocol::<kinds::Spins>()
        .rounds::<cases::Alike>()
        .rounds::<kinds::Minimum>()
        .run()
}
