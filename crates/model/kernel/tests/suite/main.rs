//! Integration tests of the kernel traits.

mod bits;
mod data;
mod ecc;
mod inbox;
mod lie_space_indices;
mod mutation;
mod renamed;
mod signed;
mod terms;
mod write_ahead_ordering;
