//! Records which bounds truncated runs of a search.

/// The bounds that truncated at least one run, which limits what the search proves.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct BoundsHit {
    /// A timer was pending when the bound on timeouts was reached.
    pub timers: bool,
    /// A step would have exceeded the round bound.
    pub rounds: bool,
    /// A step would have exceeded the supported number of common coin tosses.
    pub tosses: bool,
    /// A step would have made a log longer than its bound.
    pub entries: bool,
}

impl BoundsHit {
    /// Returns true if any search bound (timeouts, rounds or coin tosses) truncated a run.
    pub fn any(self) -> bool {
        self.timers || self.rounds || self.tosses || self.entries
    }

    pub(crate) fn add(&mut self, other: Self) {
        self.timers |= other.timers;
        self.rounds |= other.rounds;
        self.tosses |= other.tosses;
        self.entries |= other.entries;
    }
}
