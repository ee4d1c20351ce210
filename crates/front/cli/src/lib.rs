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
//! - `hosts`: `check --hosts` shares a search among machines.

mod command_line;
mod commands;
mod completion;
mod course;
mod harden;
mod help;
mod interpreter;
mod new;
mod program;
mod progress;
mod prove;
mod question_args;
mod siblings;
mod synonyms;
mod tour;

pub use failure::Failure;
pub use interpreter::{Interpreter, Noted};
pub use program::{Program, StoreCommands};
pub use quorate_report::{self as report, failure, trace_files};
