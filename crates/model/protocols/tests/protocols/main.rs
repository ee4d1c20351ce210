//! Tests that call the handlers of single processes by hand. Whole runs of every protocol are
//! tested in `crates/engines/reference`.

mod monitor_outputs;
mod stale_messages;
