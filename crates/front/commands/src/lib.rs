//! The commands of the program `quorate`, for protocols of your own.
//!
//! ```no_run
//! fn main_with<P: quorate::kernel::Protocol>() -> std::process::ExitCode {
//!     quorate_commands::Program::new().protocol::<P>().run()
//! }
//! ```
//!
//! Such a program has only the protocols that are added to it. The crate `quorate-cli` has the one
//! with Quorate's own protocols, and with the feature `lab`, which adds the command `lab`.

mod command_line;
mod commands;
mod completion;
mod course;
mod harden;
mod help;
mod interpreter;
mod limits;
mod new;
mod other_files;
mod program;
mod progress;
mod prove;
mod question_args;
mod replay;
mod siblings;
mod synonyms;
mod tour;

pub use failure::Failure;
pub use interpreter::{Interpreter, Noted};
pub use program::{ClusterCommands, Program};
pub use quorate_report::{self as report, failure, trace_files};
