//! Tests of the library, through its public interface.

mod adapter;
mod adapter_liveness;
mod all_sizes;
mod all_sizes_beside_search;
mod all_sizes_with_ballots;
mod all_sizes_with_logs;
mod ballots;
mod ballots_are_opaque;
mod ballots_as_written;
mod ballots_beside_search;
mod ballots_from_grammar;
mod certificates;
mod clocks;
mod clocks_beside_grid;
mod common_coin_liveness_attack;
mod conditions;
mod global_state_invariants;
mod library_api;
mod own_problems;
mod plan;
mod raft_for_all_sizes;
mod rotation;
mod saturation;
mod slots_for_all_sizes;
mod termination;
mod unfinished;
