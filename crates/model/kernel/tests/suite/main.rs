//! Integration tests of the kernel traits, using Paxos and FloodSet under a minimal simulator.

mod bits;
mod data;
mod ecc;
mod flood_set;
mod inbox;
mod lie_space_indices;
mod lockstep;
mod mutation;
mod paxos;
mod paxos_runs;
mod renamed;
mod signed;
mod test_simulator;
mod write_ahead_ordering;
