//! This crate has no code. See its `Cargo.toml`.
