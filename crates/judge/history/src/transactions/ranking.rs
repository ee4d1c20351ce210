//! Finds the strongest isolation levels that a history satisfies.

use super::check::{Effort, check_with};
use super::{Anomaly, Isolation, IsolationLevel, Precedence, Transactions, Verdict};
use crate::limits::{Limits, halve_time};
use crate::object_type::InitialValue;

/// The place of a history among the isolation levels.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Ranking {
    /// The verdict at the top level, or the defect that any level has shown.
    pub verdict: Verdict,
    /// The maximal levels that hold, each verified. Levels are partially ordered, so there may be
    /// several, in the order of [`IsolationLevel::ALL`].
    pub holding: Vec<IsolationLevel>,
    /// The weakest violated level above the first that holds, and an anomaly that it forbids.
    pub next: Option<(IsolationLevel, Anomaly)>,
    /// The levels that are known neither to hold nor to be violated.
    pub undecided: Vec<IsolationLevel>,
}

/// Ranks a history among the levels that `top` implies.
///
/// For a history without times, `top` is [`IsolationLevel::SESSION_SERIALIZABLE`]. Then only read
/// uncommitted and the levels that keep session order are considered.
#[must_use]
pub fn strongest(
    all: &Transactions,
    top: IsolationLevel,
    initial: &InitialValue,
    limits: Limits,
) -> Ranking {
    let mut levels = IsolationLevel::ALL.to_vec();
    levels.retain(|level| {
        let drops_sessions = top.precedence == Precedence::Session
            && level.precedence == Precedence::None
            && level.isolation > Isolation::ReadUncommitted;
        top.implies(*level) && !drops_sessions
    });
    let mut verdict = Verdict::Undecided("the level has no name".into());
    let mut known = Findings::default();
    // A hard level is often settled by an easy one, so all are tried briefly first.
    let pass = |effort| levels.iter().map(move |level| (effort, *level));
    for (effort, level) in pass(Effort::Brief).chain(pass(Effort::Full)) {
        if known.settles(level) {
            continue;
        }
        let is_last = levels.iter().all(|other| *other == level || known.settles(*other));
        // A brief attempt halves its time itself, and needs the rest to explain a violation.
        let limits =
            if is_last || matches!(effort, Effort::Brief) { limits } else { halve_time(limits) };
        let found = check_with(effort, all, level, initial, limits);
        match &found {
            Verdict::Holds(_) => {
                known.holding.retain(|weaker| !level.implies(*weaker));
                known.holding.push(level);
            }
            Verdict::Violated(anomaly) => known.anomalies.push(anomaly.clone()),
            Verdict::Stopped(_) | Verdict::Undecided(_) => {}
            Verdict::Defect(_) => {
                return Ranking { verdict: found, holding: vec![], next: None, undecided: levels };
            }
        }
        if level == top {
            verdict = found;
        }
    }
    let holding: Vec<_> =
        levels.iter().copied().filter(|one| known.holding.contains(one)).collect();
    let is_above = |level: &&IsolationLevel| holding.first().is_none_or(|one| level.implies(*one));
    let mut above = levels.iter().rev().filter(is_above);
    let next = above.find_map(|level| Some((*level, known.anomaly(*level)?.clone())));
    levels.retain(|level| !known.settles(*level));
    let verdict = known.anomaly(top).cloned().map_or(verdict, Verdict::Violated);
    Ranking { verdict, holding, next, undecided: levels }
}

/// What the levels that were checked so far have shown.
#[derive(Default)]
struct Findings {
    holding: Vec<IsolationLevel>,
    anomalies: Vec<Anomaly>,
}

impl Findings {
    /// Returns the gravest anomaly that `level` forbids.
    fn anomaly(&self, level: IsolationLevel) -> Option<&Anomaly> {
        let forbidden = self.anomalies.iter().filter(|one| level.implies(one.violated_level));
        forbidden.min_by_key(|one| (one.violated_level.isolation, one.violated_level.precedence))
    }

    fn settles(&self, level: IsolationLevel) -> bool {
        self.holding.iter().any(|one| one.implies(level)) || self.anomaly(level).is_some()
    }
}
