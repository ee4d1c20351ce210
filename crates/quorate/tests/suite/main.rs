//! Tests of the library, and those of the program that no transcript can express.

mod all_sizes;
mod all_sizes_beside_search;
mod all_sizes_certificates;
mod common_coin_liveness_attack;
mod distributed_search;
mod fuzz;
mod global_state_invariants;
mod impossibility_proofs;
mod library_api;
mod lists;
mod output;
#[expect(dead_code, reason = "several suites share these helpers")]
mod program;
mod search_checkpoints;

const PROGRAM: &str = env!("CARGO_BIN_EXE_quorate");
