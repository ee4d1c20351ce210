//! Fairness assumptions for liveness checking.

/// The fairness assumption for liveness checking: weak or strong, and whether coins are random or
/// controlled by the adversary.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct Fairness {
    /// True for strong fairness (an event enabled infinitely often must occur); false for weak
    /// fairness (only a continuously enabled event must).
    pub strong: bool,
    /// True if local and common coins are random, so that liveness need only hold with probability
    /// 1; false if the adversary controls them.
    pub probabilistic: bool,
}
