//! The ledger as it was before the latest job, for a verdict if that job has to be given up.

use std::sync::{Arc, Mutex, PoisonError};

use quorate_trace::Outcome;

use super::ledger::Ledger;
use crate::evidence::{Evidence, Stop};
use crate::judge::Verdict;
use crate::task::Task;

/// A copy of a ledger, which the thread of the work shares with the thread that waits for it.
#[derive(Clone, Default)]
pub(crate) struct SoFar(Arc<Mutex<Option<Ledger>>>);

impl SoFar {
    pub(super) fn update(&self, ledger: &Ledger) {
        *self.0.lock().unwrap_or_else(PoisonError::into_inner) = Some(ledger.clone());
    }

    /// Returns the verdict on the jobs that have ended, if there can be one. It is cut short, as it
    /// would be if the latest job had stopped by itself and found nothing.
    pub(crate) fn verdict(&self, why: Stop) -> Option<Verdict> {
        let mut ledger = self.0.lock().unwrap_or_else(PoisonError::into_inner).take()?;
        if ledger.asked.task == Task::Run {
            return None;
        }

        let may_be_vacuous = ledger.may_be_vacuous();
        ledger.evidence.push(Evidence { stopped: Some(why), ..Evidence::new(&ledger.asked) });
        let verdict = ledger.verdict().ok()?;
        (!may_be_vacuous || verdict.outcome != Outcome::Proved).then_some(verdict)
    }
}
