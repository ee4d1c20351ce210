//! Who has not decided, and what chance a local step leaves open.

use quorate_kernel::{Process, Protocol, Requirement};

use super::Interner;
use crate::network::model::transition::Case;

/// The requirement that correct processes decide, if the problem has it.
fn termination<P: Protocol>(config: &P::Config) -> Option<Requirement<P::Problem>> {
    let mut all = P::requirements(config).into_iter();
    all.find(|one| one.name == "termination" && one.class.is_liveness())
}

impl<P: Protocol> Interner<'_, P> {
    /// True if the problem asks processes to decide.
    pub(crate) fn asks_termination(&self) -> bool {
        termination::<P>(self.inquiry.config).is_some()
    }

    /// True if a process draws lots when it boots.
    pub(crate) fn draws_at_boot(&mut self) -> bool {
        let beginnings = 0..self.inquiry.beginnings.len() as u16;
        let all = self.inquiry.group.processes();
        let mut drawn =
            beginnings.flat_map(|beginning| all.clone().map(move |who| (who, beginning)));
        drawn.any(|(who, beginning)| {
            let landings = self.first(who, beginning);
            landings.len() > 1 || landings.iter().any(|one| !one.how.lots.is_empty())
        })
    }

    /// The processes that have not decided in a ledger: bit p stands for process p.
    pub(crate) fn have_not_decided(&self, ledger: u32) -> u64 {
        let (ledger, _) = &self.ledgers[ledger as usize];
        let all = u64::MAX >> (64 - self.inquiry.group.n);
        let Some(termination) = termination::<P>(self.inquiry.config) else { return 0 };
        let waits = |p: &Process| {
            // If it alone is correct, termination asks for its decision alone.
            let down = all & !(1 << p.0);
            let end = self.end(Case { down, traitors: 0, settled: true, lost: 0 });
            termination.judge(ledger, &end).is_err()
        };
        let undecided = self.inquiry.group.processes().filter(waits);
        undecided.fold(0, |set, p| set | 1 << p.0)
    }
}

/// The chance that one of two ways is gone, of which at most one can be.
pub(crate) fn either((above, below): (u64, u64), (more, of): (u64, u64)) -> (u64, u64) {
    if below == of {
        return above.checked_add(more).map_or((0, 0), |above| (above, below));
    }
    let sum = || {
        let above = above.checked_mul(of)?.checked_add(more.checked_mul(below)?)?;
        Some((above, below.checked_mul(of)?))
    };
    sum().unwrap_or((0, 0))
}
