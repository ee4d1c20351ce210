//! Command-line support shared by `quorate`, `quorate-test` and `quorate-store`: exit codes,
//! errors, help, units, output, and forwarding of commands between the programs.
//!
//! ```
//! assert_eq!(quorate_terminal::units::read_bytes("2K"), Ok(2048));
//! assert_eq!(quorate_terminal::text::plural(1500, "run"), "1,500 runs");
//! ```

pub mod command_error;
pub mod executables;
pub mod file_io;
pub mod help;
pub mod output;
pub mod output_queue;

pub use quorate_trace::text;
pub mod units;
