//! The program `quorate`: the commands of `quorate-commands`, with the built-in protocols.
//!
//! Add protocols of your own to it if you also want the course, or the lab. Otherwise depend on
//! `quorate-commands`, which takes half as long to build.
//!
//! ```no_run
//! fn main() -> std::process::ExitCode {
//!     quorate_cli::program().run()
//! }
//! ```

pub use quorate_commands::Program;

/// Returns the program `quorate`, with all built-in protocols.
pub fn program() -> Program {
    Program::new().with_catalogue(quorate_built_in::catalogue())
}
