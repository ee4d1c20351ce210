//! The work behind a verdict.
//!
//! To answer a question, the plan runs *jobs*, each of which is one search or one batch of random
//! runs by one engine. Each job has its statistics, and those of a verdict combine them. A *sweep*
//! is a batch of random runs with consecutive seeds.
//!
//! Terms:
//! - A *guided* search steers random runs by coverage. It advances by *views*, in each of which a
//!   random policy says what is late or lost, or by *scenes*, each of which is one event and some
//!   of its consequences.
//! - A *library* is third-party code behind an adapter. It has *recovered* if it makes progress
//!   again after its faults.
//! - The *rules* of a protocol are the numbered steps of its description.
//! - A *size* is a number n of processes with a number f of faults.
//! - The *ledger* is the list of the jobs that were run for a verdict.

use std::collections::BTreeMap;

use quorate_checker::network::{DecisionProbabilities, SearchFindings};
use quorate_simulator::SweepStats;
use quorate_simulator::semantics::SynchronousRunCost;
use quorate_threshold::theorem::{Lemma, Sizes};

use crate::assumed::Assumed;
use crate::question::Question;
use crate::work::Work;

/// The work behind a verdict.
#[derive(Clone, Debug, Default)]
pub struct Statistics {
    /// The time since the question was asked.
    pub seconds: f64,
    /// The number of random runs, without those that cross-check a search.
    pub runs: u64,
    /// The number of views of the coverage-guided searches.
    pub views: u64,
    /// The number of scenes of the searches by scenes.
    pub scenes: u64,
    /// The number of long runs from the boot.
    pub long_runs: u64,
    /// The number of runs after whose faults a library has recovered: with all nodes up, and with
    /// some down.
    pub recoveries: [u64; 2],
    /// The number of runs whose recovery took too many steps to tell, or that were stuck only with
    /// some seeds.
    pub unfinished_recoveries: u64,
    /// The number of runs in which a library was still stuck when they were cut off before their
    /// bound.
    pub cut_off_recoveries: u64,
    /// The number of runs in which nobody took a key again, because former holders fell silent.
    pub given_up_recoveries: u64,
    /// The number of runs with clocks that went on until a hold was over.
    pub outlasting_runs: u64,
    /// The rules that fired in some run: bit k stands for rule k.
    pub fired_rules: u64,
    /// The cost of a run in rounds without faults.
    pub usual_cost: Option<SynchronousRunCost>,
    /// The statistics of the exhaustive search, if there was one.
    pub search: Option<SearchStatistics>,
    /// The runs of a sweep.
    pub sweep: Option<SweepStatistics>,
    /// The least and greatest probability of a decision by each round.
    pub probabilities: Option<DecisionProbabilities>,
    /// The proof for all sizes.
    pub all_sizes: Option<AllSizes>,
}

/// The work of an exhaustive search.
#[derive(Clone, Debug, Default)]
pub struct SearchStatistics {
    /// The number of runs. They are counted only in rounds.
    pub runs: Option<u128>,
    /// The number of distinct states.
    pub states: u64,
    /// The number of transitions.
    pub transitions: u64,
    /// The number of steps or rounds of the longest run.
    pub depth: u32,
    /// The time that the search took, in seconds.
    pub seconds: f64,
    /// The resident memory of the process at its peak, in bytes; 0 where that is unknown.
    pub memory_bytes: u64,
    /// Whether the search visited every state within its bounds.
    pub is_complete: bool,
    /// Whether some run goes beyond the bounds of the search.
    pub is_cut_off: bool,
    /// What the search takes for granted.
    pub(crate) assumptions: Vec<Assumed>,
    /// The checker's own account of the search, if the search was on a network.
    pub network: Option<SearchFindings>,
}

/// The runs of a sweep.
#[derive(Clone, Debug)]
pub struct SweepStatistics {
    /// The counts and distributions of the runs.
    pub tally: SweepStats,
    /// The seeds of the runs.
    pub seeds: std::ops::Range<u64>,
    /// The time that the runs took, in seconds.
    pub seconds: f64,
    /// The probability, in theory, that some process is undecided after each round.
    pub expected: Vec<(u32, f64)>,
    /// Whether the probabilities in `expected` are exact, and not upper bounds.
    pub is_exact: bool,
    /// The seed of the run that is shown.
    pub first_failure: Option<u64>,
}

/// What is known of all sizes.
#[derive(Clone, Debug)]
pub struct AllSizes {
    /// The sizes for which a proof was tried.
    pub sizes: Sizes,
    /// The sizes for which every requirement that the method covers is proved.
    pub proved: Option<Sizes>,
    /// The requirements that the method does not cover.
    pub uncovered: Vec<&'static str>,
    /// Whether the prover could not read the handlers, or has run out of work. That is no sign of a
    /// bug, as a failed proof is.
    pub is_refused: bool,
    /// Whether only the quorums of the protocol are known.
    pub is_of_quorums: bool,
    /// Whether the proof is also one for all ballots.
    pub is_of_ballots: bool,
    /// The threshold that was left open, and the formulas for it that are proved.
    pub threshold: Option<(String, Vec<String>)>,
    /// The proof in words.
    pub lemmas: Vec<Lemma>,
    /// The number of queries to the solver.
    pub queries: u64,
    /// What is known of each small (n, f), if a plot was asked for.
    pub grid: BTreeMap<(u16, u16), SizeStatus>,
}

impl AllSizes {
    /// Creates the summary of an attempt that has proved nothing.
    #[cfg(feature = "all-sizes")]
    pub(crate) fn new(sizes: Sizes) -> Self {
        Self {
            sizes,
            proved: None,
            uncovered: Vec::new(),
            is_refused: false,
            is_of_quorums: false,
            is_of_ballots: false,
            threshold: None,
            lemmas: Vec::new(),
            queries: 0,
            grid: BTreeMap::new(),
        }
    }
}

/// What is known of one size.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum SizeStatus {
    /// The proof covers this size.
    Proved,
    /// A run of the real code violates a requirement.
    Violated,
    /// There is neither a proof nor a run.
    Open,
}

/// A line of the ledger: one job, its work and its outcome.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct JobRecord {
    /// Why the plan has chosen the job, such as `first search` or `proof`.
    pub purpose: &'static str,
    /// The engine that has done the job, such as `saturated search`.
    pub engine: String,
    /// The question that the engine was given, if it differs from the one that was asked.
    pub question: Option<Box<Question>>,
    /// The work that the job has done, which is the same on any machine.
    pub work: Work,
    /// How the job has ended.
    pub outcome: JobOutcome,
}

/// How a job has ended.
#[derive(Clone, Copy, PartialEq, Eq, Debug, derive_more::Display)]
pub enum JobOutcome {
    /// The job has found a run that violates the requirement with this name.
    #[display("violates {_0}")]
    Violated(&'static str),
    /// The job is a search that has covered its bounds, and some requirement holds within them.
    #[display("holds within its bounds")]
    Finished,
    /// The job has proved a theorem for all sizes.
    #[display("proved")]
    Proved,
    /// The job has tried such a theorem, and has not proved all of it.
    #[display("no proof")]
    Unproved,
    /// The job has neither found a violation nor shown that there is none.
    #[display("no violation")]
    NoViolation,
    /// The job is a search that has reached a limit of the plan, or that has given up.
    #[display("unfinished")]
    Unfinished,
    /// The time or the memory was spent, or the user has interrupted the job.
    #[display("stopped")]
    Stopped,
    /// The job belongs to an attempt whose results were discarded.
    #[display("abandoned, as the check began again")]
    Abandoned,
}

impl Statistics {
    /// Adds the statistics of a later job. Counts are summed, and a part that only some jobs have,
    /// such as `search`, is taken from the last of those jobs. `seconds` stays as it is.
    pub(crate) fn add(&mut self, later: &Self) {
        let Self {
            seconds: _,
            runs,
            views,
            scenes,
            long_runs,
            recoveries,
            unfinished_recoveries,
            cut_off_recoveries,
            given_up_recoveries,
            outlasting_runs,
            fired_rules,
            usual_cost,
            search,
            sweep,
            probabilities,
            all_sizes,
        } = later.clone();

        self.runs += runs;
        self.views += views;
        self.scenes += scenes;
        self.long_runs += long_runs;
        self.recoveries[0] += recoveries[0];
        self.recoveries[1] += recoveries[1];
        self.unfinished_recoveries += unfinished_recoveries;
        self.cut_off_recoveries += cut_off_recoveries;
        self.given_up_recoveries += given_up_recoveries;
        self.outlasting_runs += outlasting_runs;
        self.fired_rules |= fired_rules;

        self.usual_cost = usual_cost.or(self.usual_cost);
        self.search = search.or(self.search.take());
        self.sweep = sweep.or(self.sweep.take());
        self.probabilities = probabilities.or(self.probabilities.take());
        self.all_sizes = all_sizes.or(self.all_sizes.take());
    }
}
