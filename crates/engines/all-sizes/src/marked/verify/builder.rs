//! The state of the search for the rules. `step` runs one job, and `lists` records its results.

use std::collections::{BTreeMap, BTreeSet};

use quorate_threshold::voting::machine::{Datum, Pattern};
use rustc_hash::FxHashMap;

use super::handlers::Handlers;
use super::rules::{Rules, State};
use super::voters::VoterLog;
use crate::marked::certificate::Certificate;

/// An event, up to the ballots of its message.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Start {
    Boot,
    Input(u8),
    Timer(usize),
    Message(Pattern),
}

/// An event that has to be run on the state with this index.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Job {
    pub(super) state: usize,
    pub(super) start: Start,
}

/// A variable that steps of other parts read.
#[derive(Default)]
pub(super) struct Shared {
    /// One content for each pattern. Only the number of its ballots matters.
    pub(super) contents: BTreeMap<Pattern, Datum>,
    pub(super) readers: BTreeSet<Job>,
}

/// The search for the rules.
pub(super) struct Builder<'a> {
    pub(super) certificate: &'a Certificate,
    pub(super) handlers: Handlers<'a>,
    pub(super) rules: Rules,
    pub(super) state_ids: FxHashMap<State, usize>,
    pub(super) log_ids: FxHashMap<VoterLog, usize>,
    pub(super) shared: BTreeMap<usize, Shared>,
    pub(super) new_jobs: Vec<Job>,
    /// The jobs that have read a variable which has got a further content since.
    pub(super) stale_jobs: BTreeSet<Job>,
    /// The number of rules that the last run of each job has found.
    pub(super) rule_counts: BTreeMap<Job, usize>,
}
