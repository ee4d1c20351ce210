//! The right answer for each protocol.
