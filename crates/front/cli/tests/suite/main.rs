//! Tests of the program that no transcript can express.

mod adapters;
mod all_sizes_certificates;
mod distributed_search;
mod files;
mod fuzz;
mod impossibility_proofs;
mod interim_verdicts;
mod libraries;
mod library_holds;
mod library_recovery;
mod limits;
mod lists;
mod output;
mod program;
mod saved_lines;
mod search_checkpoints;
mod stored;

const PROGRAM: &str = env!("CARGO_BIN_EXE_quorate");
