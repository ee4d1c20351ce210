//! The terms of the entries of a log, as far as a trace shows them.

/// The term of entries of which nothing is known. No entry has the term 0.
const UNKNOWN: u64 = 0;

/// The number of runs that are remembered. Of older entries the term is no longer known.
const MOST_RUNS: usize = 256;

/// Entries of the same term, one after the other, up to the next run.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
struct Run {
    /// The index of the first.
    first: u64,
    term: u64,
}

/// The terms of the entries of a log.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub(crate) struct Log {
    /// In the order of the log; the first begins at 1 if there is any entry.
    runs: Vec<Run>,
    /// The index of the last entry; 0 if there is none.
    last: u64,
}

impl Log {
    /// A log of which only the length is known.
    pub(crate) fn unknown(last: u64) -> Self {
        let mut log = Self::default();
        log.extend(last, UNKNOWN);
        log
    }

    pub(crate) fn last(&self) -> u64 {
        self.last
    }

    /// The term of an entry, if it is there and its term is known. What is before the first entry
    /// has the term 0.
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

    /// The earliest term that the last entry can have. Terms never decrease along a log.
    pub(crate) fn least_last_term(&self) -> u64 {
        let known = self.runs.iter().rev().find(|run| run.term != UNKNOWN);
        known.map_or(self.last.min(1), |run| run.term)
    }

    /// Appends entries of one term up to an index.
    pub(crate) fn extend(&mut self, last: u64, term: u64) {
        if last <= self.last {
            return;
        }
        if self.runs.last().is_none_or(|run| run.term != term) {
            self.runs.push(Run { first: self.last + 1, term });
        }
        self.last = last;
        if self.runs.len() > MOST_RUNS {
            let old = self.runs.len() / 2;
            self.runs.drain(1..old);
            self.runs[0].term = UNKNOWN;
        }
    }

    /// Removes the entries after an index.
    pub(crate) fn cut(&mut self, last: u64) {
        while self.runs.last().is_some_and(|run| run.first > last) {
            self.runs.pop();
        }
        self.last = self.last.min(last);
    }

    /// Enters what is known of one entry.
    pub(crate) fn learn(&mut self, index: u64, term: u64) {
        if index == 0 || index > self.last || self.term(index).is_some() || term == UNKNOWN {
            return;
        }
        let after = Self { runs: self.runs.clone(), last: self.last };
        self.cut(index - 1);
        self.extend(index, term);
        self.copy(&after, after.last);
    }

    /// Appends entries of another log up to an index.
    pub(crate) fn copy(&mut self, other: &Self, last: u64) {
        let from = other.runs.iter().rposition(|run| run.first <= self.last + 1).unwrap_or(0);
        for (at, run) in other.runs.iter().enumerate().skip(from) {
            let end = other.runs.get(at + 1).map_or(other.last, |next| next.first - 1);
            self.extend(end.min(last), run.term);
        }
        self.extend(last, UNKNOWN);
    }

    /// The index of the first entry from `first` to `last` whose term in the other log is known to
    /// be another one.
    pub(crate) fn difference(&self, other: &Self, first: u64, last: u64) -> Option<u64> {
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

    /// The term of an entry that is there, and the index of the last entry of the same run.
    fn run(&self, index: u64) -> (u64, u64) {
        let Some(at) = self.runs.iter().rposition(|run| run.first <= index) else {
            return (UNKNOWN, self.last);
        };
        let end = self.runs.get(at + 1).map_or(self.last, |next| next.first - 1);
        (self.runs[at].term, end)
    }
}
