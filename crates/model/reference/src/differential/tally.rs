//! What a comparison counts and reports.

use std::collections::BTreeMap;
use std::fmt::{self, Display};

/// Something that is counted.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Count {
    /// Cases that were drawn.
    Cases,
    /// Cases in rounds.
    InRounds,
    /// Cases that were made smaller, since they had too many states.
    Shrunk,
    /// Cases that had too many states even then, and were not compared.
    Skipped,
    /// Cases that violate one of the few requirements that they promise.
    Broken,
    /// Broken cases on a network.
    BrokenOnNetwork,
    /// Those of them in which no random run violates a promise.
    BrokenRarely,
    /// Cases with a requirement that only an infinite run violates.
    Livelocked,
    /// Cases whose infinite runs were not compared, since they have no finite state graph.
    Unbounded,
    /// Cases in which a search used symmetry.
    Symmetric,
    /// States of the reference.
    States,
    /// Searches by the checker.
    Searches,
    /// Verdicts that were compared.
    Verdicts,
    /// Verdicts that are violations. The run of each was replayed.
    Violations,
    /// Verdicts that the search left open where the model allows that.
    LeftOpen,
    /// Random runs of the simulator.
    RandomRuns,
}

/// The result of comparing some cases.
#[derive(Clone, Debug, Default)]
pub struct Tally {
    counts: BTreeMap<Count, u64>,
    /// Each disagreement, with the seed of its case.
    pub disagreements: Vec<(u64, String)>,
}

impl Tally {
    /// The value of a counter.
    pub fn get(&self, count: Count) -> u64 {
        self.counts.get(&count).copied().unwrap_or(0)
    }

    /// A counter as a percentage of another.
    pub fn percent(&self, part: Count, whole: Count) -> f64 {
        100.0 * self.get(part) as f64 / self.get(whole).max(1) as f64
    }

    pub(super) fn add(&mut self, count: Count, amount: impl TryInto<u64>) {
        *self.counts.entry(count).or_default() += amount.try_into().unwrap_or(0);
    }

    pub(super) fn merge(&mut self, other: Self) {
        other.counts.into_iter().for_each(|(count, amount)| self.add(count, amount));
        self.disagreements.extend(other.disagreements);
        self.disagreements.sort_by_key(|(seed, _)| *seed);
    }
}

impl Display for Tally {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        use Count::*;
        let lines = [
            ("cases", Cases, None),
            ("  in rounds", InRounds, Some(Cases)),
            ("  made smaller", Shrunk, Some(Cases)),
            ("  skipped as too large", Skipped, Some(Cases)),
            ("  that break a promise", Broken, Some(Cases)),
            ("    on a network", BrokenOnNetwork, Some(Broken)),
            ("      in no random run", BrokenRarely, Some(BrokenOnNetwork)),
            ("  violated by infinite runs only", Livelocked, Some(Cases)),
            ("  infinite runs not compared", Unbounded, Some(Cases)),
            ("  reduced by symmetry", Symmetric, Some(Cases)),
            ("states of the reference", States, None),
            ("searches", Searches, None),
            ("verdicts", Verdicts, None),
            ("  violated, and replayed", Violations, Some(Verdicts)),
            ("  left open", LeftOpen, Some(Verdicts)),
            ("random runs", RandomRuns, None),
        ];
        for (name, count, whole) in lines {
            let share = whole.map(|whole| format!(" {:5.1}%", self.percent(count, whole)));
            writeln!(out, "{name:34}{:>10}{}", self.get(count), share.unwrap_or_default())?;
        }
        write!(out, "{:34}{:>10}", "disagreements", self.disagreements.len())
    }
}

/// The comparison of one case while it goes on.
pub(super) struct Log {
    pub(super) seed: u64,
    pub(super) tally: Tally,
    /// The case and all answers in words, if somebody wants to read them.
    pub(super) text: Option<String>,
}

impl Log {
    pub(super) fn disagree(&mut self, what: String) {
        self.tally.disagreements.push((self.seed, what));
    }

    pub(super) fn note(&mut self, line: impl FnOnce() -> String) {
        if let Some(text) = &mut self.text {
            text.push_str(line().trim_end());
            text.push('\n');
        }
    }
}
