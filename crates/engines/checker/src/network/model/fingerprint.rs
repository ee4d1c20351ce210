//! Incremental state fingerprints: a wrapping sum of one hash per state component.
//!
//! A sum can be updated one component at a time, and does not depend on the order of a multiset of
//! messages. Assuming ideal hashing, two distinct states share a 64-bit fingerprint with
//! probability 2^-64. Two lanes give 128 bits.

/// The hash of a global state, in two 64-bit lanes.
pub(crate) type Fingerprint = u128;

/// The kind of state component that is hashed, used for domain separation.
#[derive(Clone, Copy)]
#[repr(u64)]
pub(crate) enum StateComponent {
    LocalState = 1,
    Message = 2,
    Observations = 3,
    Coins = 4,
    Usage = 5,
    FifoMessage = 6,
    LocalShape = 7,
    MessageShape = 8,
    CallLabel = 9,
}

/// Returns the contribution of one state component to a fingerprint.
#[inline]
pub(crate) fn component_hash(component: StateComponent, id: u64) -> Fingerprint {
    let seed = id ^ ((component as u64) << 56);
    let low = mix64(seed.wrapping_add(0x9e37_79b9_7f4a_7c15));
    let high = mix64(seed ^ 0xd6e8_feb8_6659_fd93);
    u128::from(high) << 64 | u128::from(low)
}

/// Returns the contribution to a fingerprint of a message at a position in a FIFO queue.
#[inline]
pub(crate) fn fifo_message_hash(message: u32, position: usize) -> Fingerprint {
    component_hash(StateComponent::FifoMessage, u64::from(message) | (position as u64) << 32)
}

/// Applies the finaliser of SplitMix64 (Steele, Lea, Flood 2014).
#[inline]
pub(crate) fn mix64(seed: u64) -> u64 {
    let mixed = (seed ^ seed >> 30).wrapping_mul(0xbf58_476d_1ce4_e5b9);
    let mixed = (mixed ^ mixed >> 27).wrapping_mul(0x94d0_49bb_1331_11eb);
    mixed ^ mixed >> 31
}

/// Returns the birthday bound on the probability that two of `states` distinct states share a
/// fingerprint, so that one was omitted from the search.
pub(crate) fn collision_probability(states: u64, bits: u32) -> f64 {
    let states = states as f64;
    states * states / 2.0 / 2f64.powi(bits as i32)
}
