//! What a question asks Quorate to do.
//!
//! A question is resolved once into three values that do not mix: its [`Task`], its
//! [`Scope`](crate::scope::Scope), which says which runs are meant, and its
//! [`Resources`](crate::question::resources::Resources), which select no runs (decision 0075).
//!
//! A state is *bivalent* if both decisions can still be reached from it. A *guided* search steers
//! random runs by coverage.

use crate::question::{Method, Question};

/// What is to be done with the runs of a scope.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum Task {
    /// Make the one run that the script describes.
    Run,
    /// Make many random runs.
    Sweep,
    /// Prove the requirements for one group, or find a counterexample.
    Check,
    /// Look for a counterexample with random and guided searches alone, which prove nothing. The
    /// number is their work, in per cent of the usual work.
    Guided(u16),
    /// Prove safety for any number of ballots, terms or rounds.
    AllBallots,
    /// Prove the requirements for every n and f.
    AllSizes,
    /// Find a fair run that stays bivalent for this many steps (Fischer, Lynch, Paterson 1985).
    Bivalence(u16),
    /// Check the protocol, and compute the probability of a decision by each round up to this one.
    Probabilities(u16),
}

impl Task {
    /// Returns the task of a question. If the question names two tasks, this is the first of them,
    /// and that task refuses the option of the other.
    pub(crate) fn of(question: &Question) -> Self {
        match question.method {
            Method::Run => return Self::Run,
            Method::Sweep => return Self::Sweep,
            Method::Check => {}
        }

        let search = &question.search;
        if let Some(percent) = search.guided {
            Self::Guided(percent)
        } else if question.is_about_all_sizes() {
            Self::AllSizes
        } else if question.has_any_rounds() {
            Self::AllBallots
        } else if let Some(steps) = search.undecided {
            Self::Bivalence(steps)
        } else if let Some(last_round) = search.probabilities {
            Self::Probabilities(last_round)
        } else {
            Self::Check
        }
    }

    /// Returns true for the tasks of the command `check`.
    pub fn is_check(self) -> bool {
        !matches!(self, Self::Run | Self::Sweep)
    }

    /// Returns true if the verdict is about one run.
    pub(crate) fn is_single_run(self) -> bool {
        matches!(self, Self::Run | Self::Bivalence(_))
    }

    /// Returns true if the answer is read off the graph of all states. Such a task cannot use a
    /// search that merges states, splits the problem, or follows clocks.
    pub(crate) fn needs_state_graph(self) -> bool {
        matches!(self, Self::Bivalence(_) | Self::Probabilities(_))
    }
}
