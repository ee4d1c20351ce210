//! The assumptions about infinite runs.

/// The fairness of infinite runs, and the source of random choices in them.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct Fairness {
    /// True if what can happen again and again must; otherwise only what can happen all the time.
    pub strong: bool,
    /// True if lots and coins fall by chance; otherwise as the adversary likes.
    pub chance: bool,
}
