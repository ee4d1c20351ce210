//! Integration tests of the runtime.

mod serialised_protocol_runs;
