//! The program `quorate`, to which you can add protocols of your own.
//!
//! ```no_run
//! use quorate::protocols::consensus::paxos::Paxos;
//!
//! fn main() -> std::process::ExitCode {
//!     quorate_cli::Program::new().protocol::<Paxos>().run()
//! }
//! ```
//!
//! # Features
//!
//! - `lab` (default): the command `lab`, with its page.
//! - `sockets`: `up` runs any protocol, also your own, as real processes. Unix only.
//! - `hosts`: `check --hosts` shares a search among machines.

mod command_line;
mod commands;
mod completion;
mod course;
mod failure;
mod harden;
mod help;
mod interpreter;
mod program;
mod progress;
mod prove;
mod question_args;
pub mod report;
mod siblings;
mod sockets;
mod tour;
pub mod trace_files;

pub use failure::Failure;
pub use interpreter::{Interpreter, Noted};
pub use program::Program;
