//! What a search on a network must answer, given the verdict of the reference.

use quorate_checker::network::{Broken, Findings, Orders};
use quorate_kernel::Links;

use crate::model::{Infinite, Verdict};

/// The reference's verdicts on one requirement.
#[derive(Clone, Copy, Debug)]
pub(super) struct Expected {
    /// The verdict within the bounds of the question.
    pub(super) bounded: Verdict,
    /// The verdict without a bound on timeouts, which is how infinite runs are searched under
    /// asynchrony. `None` if there are too many states; infinite runs are not searched then.
    pub(super) unbounded: Option<Verdict>,
}

/// The answer of a search on one requirement, as the program reads its findings.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Answer {
    Proved,
    Inconclusive,
    /// A prefix of so many events violates it.
    Prefix(usize),
    /// A complete run of so many events violates it.
    Complete(usize),
    /// An infinite run violates it.
    Lasso,
}

impl Answer {
    pub(super) fn of(found: &Findings, requirement: usize) -> Self {
        let has = |set: u64| set >> requirement & 1 == 1;
        let has_seen_all = found.forever.is_some_and(|forever| forever.is_complete());
        let is_open = has(found.owed) && !has_seen_all && (found.cut_off.any() || found.endless);
        match found.broken.iter().find(|broken| broken.requirement == requirement) {
            Some(Broken { run, .. }) if run.circle.is_some() => Self::Lasso,
            Some(Broken { run, over: true, .. }) => Self::Complete(run.moves.len()),
            Some(Broken { run, .. }) => Self::Prefix(run.moves.len()),
            None if found.stopped.is_some() || has(found.unclear) || is_open => Self::Inconclusive,
            None => Self::Proved,
        }
    }
}

/// A search, with all that decides which answers are right.
pub(super) struct Search<'a> {
    pub(super) orders: &'a Orders,
    pub(super) found: &'a Findings,
    /// True if the protocol lets the search drop messages that it ignores for ever.
    pub(super) drops_messages: bool,
    /// True if all requirements are standard, so that the search has doomed processes.
    pub(super) is_standard: bool,
}

impl Search<'_> {
    /// True if the answer on a requirement agrees with the reference.
    pub(super) fn agrees(&self, requirement: usize, expected: Expected) -> bool {
        let Expected { bounded, unbounded } = expected;
        let endless = unbounded.map(|verdict| verdict.infinite);
        let ends_badly = unbounded.is_some_and(|verdict| verdict.complete.is_some());
        match Answer::of(self.found, requirement) {
            Answer::Prefix(events) => {
                // After GST a timer waits for all messages, also for those that are ignored.
                let counts_all = !(self.drops_messages && self.orders.scope.calm);
                self.is_shortest(requirement, events, bounded.prefix, counts_all)
            }
            // The search for infinite runs also finds complete runs beyond the bound on timeouts.
            Answer::Complete(_) if bounded.shortest().is_none() => ends_badly,
            Answer::Complete(events) => {
                self.is_shortest(requirement, events, bounded.complete, !self.drops_messages)
                    && (!self.is_exact() || bounded.prefix.is_none_or(|prefix| events <= prefix))
            }
            _ if bounded.shortest().is_some() || self.found.stopped.is_some() => false,
            Answer::Lasso => endless == Some(Infinite::Violated),
            Answer::Inconclusive => {
                self.leaves_open() || (endless == Some(Infinite::Inconclusive) && !ends_badly)
            }
            // A requirement that nobody waits for within the bounds is proved within them.
            Answer::Proved if self.found.owed >> requirement & 1 == 0 => !bounded.is_violated(),
            Answer::Proved => endless == Some(Infinite::Holds) && !ends_badly,
        }
    }

    /// True if the search does not look at all infinite runs. Under asynchrony it does not on lossy
    /// links, where a run that loses every message is fair. And it stops at the first loops that it
    /// finds depth first, so that an answer comes soon.
    pub(super) fn leaves_open(&self) -> bool {
        let scope = &self.orders.scope;
        let has_loop = self.found.broken.iter().any(|broken| broken.run.circle.is_some());
        let is_partial = self.found.forever.is_some_and(|forever| !forever.whole);
        scope.fairness.is_none()
            || !scope.calm && (scope.links == Links::Lossy || has_loop && is_partial)
    }

    /// True if the search must find a shortest run.
    fn is_exact(&self) -> bool {
        !self.orders.scope.collapse
    }

    /// True if a run of so many events fits the length of the reference's shortest.
    ///
    /// A process that is doomed from the start crashes without an event. A complete run need not
    /// show the deliveries that change nothing, so it may not `count_all` of its events.
    fn is_shortest(
        &self,
        requirement: usize,
        events: usize,
        due: Option<usize>,
        count_all: bool,
    ) -> bool {
        let Some(due) = due else { return false };
        let broken = self.found.broken.iter().find(|broken| broken.requirement == requirement);
        let last = broken.map_or(0, |broken| broken.run.last.len());
        let doomed = self.orders.faulty.iter().map(|(_, doomed)| doomed.len()).max();
        let doomed = doomed.filter(|_| self.is_standard).unwrap_or(0);
        (!count_all || events + last + doomed >= due) && (!self.is_exact() || events <= due)
    }
}
