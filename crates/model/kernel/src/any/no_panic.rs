//! A panic as an output and in a ledger, and the requirement that objects to it.

use alloc::format;
use alloc::string::String;
use alloc::sync::Arc;
use alloc::vec::Vec;
use core::any::Any;
use core::cmp::Ordering;

use super::data::{Erased, order};
use super::guard::{Catch, NO_PANIC, Panic, Panicked};
use super::problem::{AnyLedger, AnyOutput, AnyProblem, LedgerRole, OutputRole};
use crate::{Breach, Class, Judge, Process, Requirement, Seen, Value};

impl Panic {
    pub(super) fn output(&self) -> AnyOutput {
        Erased(Arc::new(self.clone()))
    }
}

impl OutputRole for Panic {
    fn copy(&self) -> Arc<dyn OutputRole> {
        Arc::new(self.clone())
    }

    fn order(&self, other: &dyn Any) -> Ordering {
        order(self, other)
    }

    fn show(&self, _: &dyn Fn(Value) -> String) -> String {
        "panic".into()
    }
}

impl LedgerRole for Panicked {
    fn copy(&self) -> Arc<dyn LedgerRole> {
        Arc::new(self.clone())
    }

    fn order(&self, other: &dyn Any) -> Ordering {
        order(self, other)
    }

    fn catch(&self) -> Option<Catch> {
        None
    }

    fn observe(&mut self, _: Process, _: u64, _: Seen<'_, AnyProblem>) {}

    fn crashed(&mut self, _: Process, _: u64) {}

    fn restarted(&mut self, _: Process, _: u64) {}

    fn complete(&self, _: &dyn Fn(Process) -> bool) -> bool {
        true
    }

    fn decision(&self, _: Process) -> Option<(AnyOutput, u64)> {
        None
    }

    fn guarded(&self, _: Option<Catch>) -> AnyLedger {
        Erased(self.copy())
    }
}

impl Requirement<AnyProblem> {
    /// The requirement [`NO_PANIC`]. It must be judged wherever a configuration has a guard, since
    /// no other requirement objects to a run with a panic.
    pub fn no_panic() -> Self {
        let judge = |ledger: &AnyLedger, _: &_| match ledger.0.as_any().downcast_ref() {
            None => Ok(()),
            Some(Panicked { who, panic: Panic(text), in_ledger }) => Err(Breach {
                witnesses: Vec::from([*who]),
                text: match in_ledger {
                    true => format!("the ledger or a property, on an event of {who}, {text}"),
                    false => format!("{who} {text}"),
                },
            }),
        };
        Self {
            name: NO_PANIC,
            aliases: &[],
            text: "no handler panics or fails an assertion",
            source: "",
            class: Class::Safety,
            judge: Judge::Standard(Arc::new(judge)),
        }
    }
}
