//! A run-length encoding of the terms of a log's entries, as far as a trace reveals them.

/// The placeholder for an unknown term. No real entry has term 0.
const UNKNOWN: u64 = 0;

/// The maximum number of runs of same-term entries kept for a Raft log. The terms of older entries
/// become unknown.
const RUNS_MAX: usize = 256;

/// A run of consecutive entries with the same term, which ends where the next run starts.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
struct TermRun {
    /// The log index of the first entry in this run of entries with the same term.
    first: u64,
    term: u64,
}

/// The terms of a log's entries, run-length encoded; some may be unknown.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub(crate) struct RunLengthLogTerms {
    /// The runs of consecutive entries with the same term, in log order. The first starts at index
    /// 1.
    runs: Vec<TermRun>,
    /// The index of the last entry; 0 if there is none.
    last: u64,
}

impl RunLengthLogTerms {
    /// Creates a log of `last` entries with unknown terms.
    pub(crate) fn unknown(last: u64) -> Self {
        let mut log = Self::default();
        log.extend(last, UNKNOWN);
        log
    }

    pub(crate) fn last(&self) -> u64 {
        self.last
    }

    /// Returns the term of entry `index`, if it exists and is known. Index 0 has term 0.
    pub(crate) fn term(&self, index: u64) -> Option<u64> {
        if index == 0 {
            return Some(0);
        }
        if index > self.last {
            return None;
        }
        let run = self.runs.iter().rev().find(|run| run.first <= index)?;
        (run.term != UNKNOWN).then_some(run.term)
    }

    /// Returns a lower bound on the last entry's term, since terms never decrease along a log.
    pub(crate) fn least_last_term(&self) -> u64 {
        let known = self.runs.iter().rev().find(|run| run.term != UNKNOWN);
        known.map_or(self.last.min(1), |run| run.term)
    }

    /// Appends entries of one term up to index `last`.
    pub(crate) fn extend(&mut self, last: u64, term: u64) {
        if last <= self.last {
            return;
        }
        if self.runs.last().is_none_or(|run| run.term != term) {
            self.runs.push(TermRun { first: self.last + 1, term });
        }
        self.last = last;
        if self.runs.len() > RUNS_MAX {
            let old = self.runs.len() / 2;
            self.runs.drain(1..old);
            self.runs[0].term = UNKNOWN;
        }
    }

    /// Removes the entries after an index.
    pub(crate) fn truncate(&mut self, last: u64) {
        while self.runs.last().is_some_and(|run| run.first > last) {
            self.runs.pop();
        }
        self.last = self.last.min(last);
    }

    /// Records the term of entry `index`, if it was unknown.
    pub(crate) fn learn(&mut self, index: u64, term: u64) {
        if index == 0 || index > self.last || self.term(index).is_some() || term == UNKNOWN {
            return;
        }
        let after = Self { runs: self.runs.clone(), last: self.last };
        self.truncate(index - 1);
        self.extend(index, term);
        self.extend_from(&after, after.last);
    }

    /// Appends the entries of `other` that follow this log's end, up to index `last`. Entries
    /// beyond the end of `other` get an unknown term.
    pub(crate) fn extend_from(&mut self, other: &Self, last: u64) {
        let from = other.runs.iter().rposition(|run| run.first <= self.last + 1).unwrap_or(0);
        for (at, run) in other.runs.iter().enumerate().skip(from) {
            let end = other.runs.get(at + 1).map_or(other.last, |next| next.first - 1);
            self.extend(end.min(last), run.term);
        }
        self.extend(last, UNKNOWN);
    }

    /// Returns the first index in `first..=last` at which the two logs are known to have different
    /// terms.
    pub(crate) fn first_conflict(&self, other: &Self, first: u64, last: u64) -> Option<u64> {
        let last = last.min(self.last).min(other.last);
        let mut index = first.max(1);
        while index <= last {
            let (own, end) = self.run(index);
            let (theirs, other_end) = other.run(index);
            if own != theirs && own != UNKNOWN && theirs != UNKNOWN {
                return Some(index);
            }
            index = end.min(other_end) + 1;
        }
        None
    }

    /// Returns the term of the existing log entry `index`, which may be `UNKNOWN`, and the last
    /// index of the run of consecutive entries with that term.
    fn run(&self, index: u64) -> (u64, u64) {
        let Some(at) = self.runs.iter().rposition(|run| run.first <= index) else {
            return (UNKNOWN, self.last);
        };
        let end = self.runs.get(at + 1).map_or(self.last, |next| next.first - 1);
        (self.runs[at].term, end)
    }
}
