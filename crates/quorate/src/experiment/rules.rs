//! Which rules of the model the user has chosen, and which hold only because nobody has thought of
//! them.

use quorate_kernel::{Assumption, Links, Timing};

use crate::experiment::{CALLS_FAIL, Experiment, REPEAT_REQUESTS};
use crate::question::{Max, Question};
use crate::scope::Limit;

impl Experiment {
    /// Returns true if neither the protocol nor the question names a rule. A check tests whether
    /// its proofs need such a rule.
    pub(crate) fn is_undeclared(&self, rule: Assumption) -> bool {
        !self.descriptor.assumes.contains(&rule) && !is_given(self, rule)
    }
}

/// Returns true if the question itself chooses a rule, or the protocol does by what it declares.
/// Its user then knows of the rule, and the verdict only lists it.
fn is_given(asked: &Experiment, rule: Assumption) -> bool {
    let Question { subject, model, .. } = &asked.question;
    let descriptor = &asked.descriptor;
    let limits = &asked.scope.limits;
    let rules_out = |limit| limits.named(limit) == Some(Max::Count(0));

    match rule {
        Assumption::ImmediateSelfMessages | Assumption::RandomChoices => false,
        // The standard problems say that every process proposes.
        Assumption::AllRequests => !descriptor.has_own_problem,
        // Reliable links are what a protocol gets that says nothing.
        Assumption::NoDuplicates => {
            asked.given_links().is_some()
                || model.no_duplicates
                || descriptor.links != Links::Reliable
        }
        // Only TCP is in doubt: it keeps the order within one connection, but an old connection may
        // deliver after a new one.
        Assumption::Fifo => model.fifo || descriptor.links != Links::Lossy || descriptor.duplicates,
        Assumption::NoRestarts => {
            model.crash_stop || limits.named(Limit::Restarts).is_some() || rules_out(Limit::Crashes)
        }
        // Who asks for synchrony thinks of the network, and seldom of a garbage collector.
        Assumption::NoPauses => match asked.clocks() {
            Some(clocks) => clocks.pause.is_some(),
            None => asked.timing() != Timing::Synchronous,
        },
        Assumption::NoDrift => asked.clocks().is_none_or(|clocks| clocks.drift_ppm.is_some()),
        Assumption::NoRepeatedRequests => {
            subject.set.contains_key(REPEAT_REQUESTS) || rules_out(Limit::Restarts)
        }
        Assumption::DistinctReadings => {
            asked.clocks().is_none_or(|clocks| clocks.resolution_ticks.is_some())
        }
        Assumption::NoClockJumps => asked.clocks().is_none_or(|clocks| clocks.jump.is_some()),
        Assumption::BootTogether => asked.clocks().is_none_or(|clocks| clocks.boots.is_some()),
        Assumption::NoFailedCalls => subject.set.contains_key(CALLS_FAIL),
    }
}
