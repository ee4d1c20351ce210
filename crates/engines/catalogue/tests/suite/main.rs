//! Tests the engines on protocols that a user might write, with their mistakes.

mod engines;
mod validation;
