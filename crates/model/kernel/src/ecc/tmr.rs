//! Triple modular redundancy: three copies, and a vote on each bit.
//!
//! Source: Lyons and Vanderkulk, "The use of triple-modular redundancy to improve computer
//! reliability", IBM Journal 6(2), 1962. The vote corrects any number of flipped bits as long as no
//! two of them are copies of the same bit. It detects nothing.

/// Returns the bitwise majority of three copies.
pub fn vote(copies: [u64; 3]) -> u64 {
    let [a, b, c] = copies;
    a & b | a & c | b & c
}
