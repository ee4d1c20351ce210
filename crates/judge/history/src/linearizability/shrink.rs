//! Shrinks a linearizability violation to a minimal set of operations.

use crate::limits::Limits;
use crate::quick_xplain::quick_xplain;
use crate::search::{LinearizationOutcome, search};
use crate::subhistory::{KeySubhistory, LinearizationProblem};

use super::violation_witness::WitnessMinimality;

/// The search limits for one key, and the number of configurations explored so far.
pub(super) struct SearchBudget {
    pub(super) limits: Limits,
    pub(super) configurations: u64,
}

/// The numbers of recent operations that are tried, in turn, as a small witness of a
/// linearizability violation.
const WINDOW_SIZES: [usize; 6] = [2, 4, 16, 64, 256, 1024];

/// A set of up to this many operations that witnesses a violation is accepted without further
/// shrinking. One of more than `MAX_WITNESS` is too large to be useful.
const SMALL_WITNESS: usize = 6;
const MAX_WITNESS: usize = 16;

/// The number of most recent operations that are reported if no small witness is found.
const FALLBACK_OPERATIONS: usize = 8;

/// The maximum number of search configurations for one attempt at shrinking a violation witness;
/// the next constant limits all attempts together.
const MAX_CONFIGURATIONS_PER_TRY: u64 = 20_000;
const MAX_TOTAL_CONFIGURATIONS: u64 = 1_000_000;

/// Returns the history indices of a small set of operations that is not linearizable, and how
/// minimal it is. If no such set is found, returns merely the most recent operations.
///
/// `first_failure` is the operation whose completion first makes the history non-linearizable.
/// `culprits` is a known violating set, if any. Small candidates are tried first: the most recent
/// operations, and those that share a value with `first_failure`.
pub(super) fn shrink_witness(
    subhistory: &dyn KeySubhistory,
    first_failure: Option<u32>,
    culprits: Option<Vec<u32>>,
    budget: &mut SearchBudget,
) -> (Vec<usize>, WitnessMinimality) {
    if !budget.limits.shrinks {
        return (
            history_indices(subhistory, first_failure.as_slice()),
            WitnessMinimality::RecentOnly,
        );
    }
    let all: Vec<u32> = (0..subhistory.count()).collect();
    let end = budget.configurations + MAX_TOTAL_CONFIGURATIONS;
    let mut shrinker = WitnessShrinker { subhistory, budget, is_conclusive: true, end };
    let shows = |culprits: &Vec<u32>| {
        first_failure.is_none_or(|first_failure| culprits.contains(&first_failure))
    };
    let culprits = culprits.filter(shows).filter(|culprits| shrinker.is_violation(culprits));
    let near = culprits.or_else(|| shrinker.nearby_violation(first_failure?, &all));
    let among = near.or_else(|| (all.len() <= WINDOW_SIZES[4]).then(|| all.clone()));
    let found = among.map(|among| shrinker.minimise(&among));
    if let Some((few, shows)) = &found
        && few.len() <= SMALL_WITNESS
    {
        return (history_indices(subhistory, few), *shows);
    }
    let found = found.map(|(some, shows)| (history_indices(subhistory, &some), shows));
    let Some(first_failure) = first_failure else {
        return found.unwrap_or((Vec::new(), WitnessMinimality::RecentOnly));
    };
    let since = shrink_suffix(subhistory, first_failure, &all, shrinker.budget);
    let fewest = [found, since].into_iter().flatten().min_by_key(|(some, _)| some.len());
    fewest.filter(|(some, _)| some.len() <= MAX_WITNESS).unwrap_or_else(|| {
        let before = invoked_before(subhistory, first_failure, &all);
        let latest = &all[before.saturating_sub(FALLBACK_OPERATIONS)..before];
        (history_indices(subhistory, latest), WitnessMinimality::RecentOnly)
    })
}

fn history_indices(subhistory: &dyn KeySubhistory, operations: &[u32]) -> Vec<usize> {
    operations.iter().map(|at| subhistory.history_index(*at)).collect()
}

/// Returns the number of operations invoked before `first_failure` completed.
fn invoked_before(subhistory: &dyn KeySubhistory, first_failure: u32, all: &[u32]) -> usize {
    let until = subhistory.interval(first_failure).returned.unwrap_or(u32::MAX);
    all.partition_point(|at| subhistory.interval(*at).invoked < until)
}

/// Finds a minimal set of recent operations that is not linearizable from any initial state.
fn shrink_suffix(
    subhistory: &dyn KeySubhistory,
    first_failure: u32,
    all: &[u32],
    budget: &mut SearchBudget,
) -> Option<(Vec<usize>, WitnessMinimality)> {
    let before = invoked_before(subhistory, first_failure, all);
    let until = subhistory.interval(first_failure).returned?;
    for recent in WINDOW_SIZES {
        if budget.limits.reached().is_some() {
            break;
        }
        let first = all[before.saturating_sub(recent)];
        let (late, in_flight) = subhistory.window(subhistory.interval(first).invoked, until)?;
        let end = budget.configurations + MAX_TOTAL_CONFIGURATIONS;
        let mut shrinker = WitnessShrinker { subhistory: &*late, budget, is_conclusive: true, end };
        let kept: Vec<u32> = (in_flight..late.count()).collect();
        if shrinker.is_violation(&kept) {
            let (some, _) = shrinker.minimise(&kept);
            return Some((
                history_indices(&*late, &some),
                WitnessMinimality::SufficientSince(subhistory.history_index(first)),
            ));
        }
        if recent >= before {
            break;
        }
    }
    None
}

struct WitnessShrinker<'s> {
    subhistory: &'s dyn KeySubhistory,
    budget: &'s mut SearchBudget,
    is_conclusive: bool,
    /// The count of explored configurations at which shrinking stops.
    end: u64,
}

impl WitnessShrinker<'_> {
    /// Returns a minimal non-linearizable subset of `among`, and whether its minimality is proved.
    fn minimise(&mut self, among: &[u32]) -> (Vec<u32>, WitnessMinimality) {
        self.is_conclusive = true;
        let mut minimal = match among.len() {
            0 | 1 => among.to_vec(),
            // Later operations are dropped first.
            _ => quick_xplain(&mut |kept| self.is_violation(kept), &mut Vec::new(), false, among),
        };
        minimal.sort_unstable();
        (
            minimal,
            if self.is_conclusive {
                WitnessMinimality::Minimal
            } else {
                WitnessMinimality::Sufficient
            },
        )
    }

    /// Looks for a small violating set among the operations invoked just before `first_failure`
    /// completed and those that share a value with it.
    fn nearby_violation(&mut self, first_failure: u32, all: &[u32]) -> Option<Vec<u32>> {
        let before = invoked_before(self.subhistory, first_failure, all);
        let related = |at: &&u32| self.subhistory.share_value(first_failure, **at);
        for recent in WINDOW_SIZES.into_iter().take_while(|recent| 2 * recent < all.len()) {
            let from = before.saturating_sub(recent);
            let mut some: Vec<u32> = all[from..before].to_vec();
            some.extend(all[..from].iter().rev().filter(related).take(recent));
            some.extend(all[before..].iter().filter(related).take(recent));
            some.sort_unstable();
            if self.is_violation(&some) {
                return Some(some);
            }
        }
        None
    }

    /// Returns true if the search proves that the operations `kept` are not linearizable.
    fn is_violation(&mut self, kept: &[u32]) -> bool {
        // Building a problem can take as long as a pass through the whole history.
        if self.budget.configurations >= self.end || self.budget.limits.reached().is_some() {
            self.is_conclusive = false;
            return false;
        }

        let mut kept = kept.to_vec();
        kept.sort_unstable();
        let explored = &mut self.budget.configurations;
        let left = self.end.saturating_sub(*explored);
        let limits =
            Limits { configurations: MAX_CONFIGURATIONS_PER_TRY.min(left), ..self.budget.limits };
        let LinearizationProblem { mut object, intervals: spans } =
            self.subhistory.search_problem(&kept);
        match search(&mut *object, &spans, limits, explored) {
            LinearizationOutcome::NotLinearizable(_) => true,
            LinearizationOutcome::Linearizable(_) => false,
            LinearizationOutcome::Stopped(_) => {
                self.is_conclusive = false;
                false
            }
        }
    }
}
