//! Tests of the library, through its public interface.

mod adapter;
mod all_sizes;
mod all_sizes_beside_search;
mod common_coin_liveness_attack;
mod global_state_invariants;
mod library_api;
mod own_problems;
mod saturation;
mod unfinished;

/// Returns `long` if `QUORATE_LONG` is set, and otherwise `fast`.
fn by_tier<T>(fast: T, long: T) -> T {
    if std::env::var_os("QUORATE_LONG").is_some() { long } else { fast }
}
