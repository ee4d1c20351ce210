//! What is seen at the border of a protocol without its type.

use alloc::format;
use alloc::string::String;
use alloc::sync::Arc;
use alloc::vec::Vec;
use core::any::Any;
use core::cmp::Ordering;
use core::fmt::{self, Debug};
use core::hash::Hasher;

use super::data::{AnyDatum, Datum, Erased, order, role};
use super::guard::{Catch, Panic, Panicked, attempt};
use crate::{
    Breach, End, Group, Judge, Ledger, Problem, Process, Renamed, Renaming, Requirement, Seen,
    Value,
};

/// The problem of an [`AnyProtocol`](super::AnyProtocol), whichever it is.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct AnyProblem;

impl Problem for AnyProblem {
    const NAME: &'static str = "any";
    type Input = AnyDatum;
    type Output = AnyOutput;
    type Ledger = AnyLedger;

    /// None: which there are, only a configuration knows.
    fn requirements() -> &'static [Requirement<Self>] {
        &[]
    }

    fn show(output: &AnyOutput, name: &dyn Fn(Value) -> String) -> String {
        output.0.show(name)
    }

    fn is_panic(output: &AnyOutput) -> bool {
        Panic::of(output.0.as_any()).is_some()
    }
}

/// What a process hands out.
pub type AnyOutput = Erased<dyn OutputRole>;
/// What an observer remembers of a run.
pub type AnyLedger = Erased<dyn LedgerRole>;

/// What can be done with an [`AnyOutput`].
pub trait OutputRole: Datum + Renamed {
    /// A copy.
    fn copy(&self) -> Arc<dyn OutputRole>;
    /// Its order among those of its type.
    fn order(&self, other: &dyn Any) -> Ordering;
    /// For people.
    fn show(&self, name: &dyn Fn(Value) -> String) -> String;
}

/// An output that knows its problem.
struct Out<P: Problem>(P::Output);

impl<P: Problem> Debug for Out<P> {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(out)
    }
}

impl<P: Problem> Datum for Out<P> {
    fn as_any(&self) -> &dyn Any {
        &self.0
    }

    fn as_any_mut(&mut self) -> &mut dyn Any {
        &mut self.0
    }

    fn is_same(&self, other: &dyn Any) -> bool {
        self.0.is_same(other)
    }

    fn feed(&self, hasher: &mut dyn Hasher) {
        self.0.feed(hasher);
    }
}

impl<P: Problem> Renamed for Out<P> {
    fn rename(&mut self, by: &Renaming) {
        self.0.rename(by);
    }
}

impl<P: Problem> OutputRole for Out<P> {
    fn copy(&self) -> Arc<dyn OutputRole> {
        Arc::new(Self(self.0.clone()))
    }

    fn order(&self, other: &dyn Any) -> Ordering {
        order(&self.0, other)
    }

    fn show(&self, name: &dyn Fn(Value) -> String) -> String {
        P::show(&self.0, name)
    }
}

role!(OutputRole, ordered);

impl AnyOutput {
    /// An output of a problem, without its type.
    pub fn of<P: Problem>(output: P::Output) -> Self {
        Self(Arc::new(Out::<P>(output)))
    }
}

/// What can be done with an [`AnyLedger`].
pub trait LedgerRole: Datum + Renamed {
    /// A copy.
    fn copy(&self) -> Arc<dyn LedgerRole>;
    /// Its order among those of its type.
    fn order(&self, other: &dyn Any) -> Ordering;
    /// The guard against its panics and those of judges.
    fn catch(&self) -> Option<Catch>;

    /// A copy with another guard.
    fn guarded(&self, catch: Option<Catch>) -> AnyLedger;

    /// The ledger of the problem, if this one adds something to it.
    fn wrapped(&self) -> Option<&AnyLedger> {
        None
    }

    /// See [`Ledger::observe`].
    fn observe(&mut self, who: Process, at: u64, seen: Seen<'_, AnyProblem>);
    /// See [`Ledger::crashed`].
    fn crashed(&mut self, who: Process, at: u64);
    /// See [`Ledger::restarted`].
    fn restarted(&mut self, who: Process, at: u64);
    /// Enters the states after a step or a round, if it judges those.
    fn stepped(&mut self, _: Process, _: &dyn Any) {}
    /// See [`Ledger::complete`].
    fn complete(&self, owed: &dyn Fn(Process) -> bool) -> bool;
    /// See [`Ledger::decision`].
    fn decision(&self, who: Process) -> Option<(AnyOutput, u64)>;
}

/// A ledger that knows its problem.
struct Book<P: Problem>(P::Ledger, Option<Catch>);

impl<P: Problem> Debug for Book<P> {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(out)
    }
}

impl<P: Problem> Datum for Book<P> {
    fn as_any(&self) -> &dyn Any {
        &self.0
    }

    fn as_any_mut(&mut self) -> &mut dyn Any {
        &mut self.0
    }

    fn is_same(&self, other: &dyn Any) -> bool {
        self.0.is_same(other)
    }

    fn feed(&self, hasher: &mut dyn Hasher) {
        self.0.feed(hasher);
    }
}

impl<P: Problem> Renamed for Book<P> {
    fn rename(&mut self, by: &Renaming) {
        self.0.rename(by);
    }
}

impl<P: Problem> LedgerRole for Book<P> {
    fn copy(&self) -> Arc<dyn LedgerRole> {
        Arc::new(Self(self.0.clone(), self.1))
    }

    fn catch(&self) -> Option<Catch> {
        self.1
    }

    fn guarded(&self, catch: Option<Catch>) -> AnyLedger {
        Erased(Arc::new(Self(self.0.clone(), catch)))
    }

    fn order(&self, other: &dyn Any) -> Ordering {
        order(&self.0, other)
    }

    fn observe(&mut self, who: Process, at: u64, seen: Seen<'_, AnyProblem>) {
        self.0.observe(
            who,
            at,
            match seen {
                Seen::Input(input) => Seen::Input(input.get()),
                Seen::Output(output) => Seen::Output(output.get()),
            },
        );
    }

    fn crashed(&mut self, who: Process, at: u64) {
        self.0.crashed(who, at);
    }

    fn restarted(&mut self, who: Process, at: u64) {
        self.0.restarted(who, at);
    }

    fn complete(&self, owed: &dyn Fn(Process) -> bool) -> bool {
        self.0.complete(owed)
    }

    fn decision(&self, who: Process) -> Option<(AnyOutput, u64)> {
        self.0.decision(who).map(|(output, at)| (AnyOutput::of::<P>(output), at))
    }
}

role!(LedgerRole, ordered);

impl AnyLedger {
    /// A ledger of a problem, without its type.
    pub fn of<P: Problem>(ledger: P::Ledger) -> Self {
        Self(Arc::new(Book::<P>(ledger, None)))
    }

    /// The ledger with its type; `None` after a panic. Timed rounds erase it twice.
    fn typed<L: 'static>(&self) -> Option<&L> {
        let ledger = self.0.as_any();
        let inner = || ledger.downcast_ref().or(self.0.wrapped());
        ledger.downcast_ref().or_else(|| inner()?.typed())
    }

    /// Enters an event of a process.
    #[inline]
    fn enter(&mut self, who: Process, event: impl FnOnce(&mut dyn LedgerRole)) {
        if let Err(panic) = attempt(self.0.catch(), || event(self.change())) {
            self.0 = Arc::new(Panicked { who, panic, in_ledger: true });
        }
    }
}

impl Ledger<AnyProblem> for AnyLedger {
    /// # Panics
    /// Always: [`Protocol::ledger`](crate::Protocol::ledger) knows the problem.
    fn open(_: Group) -> Self {
        panic!("a ledger without its type is opened by Protocol::ledger")
    }

    fn observe(&mut self, who: Process, at: u64, seen: Seen<'_, AnyProblem>) {
        if let Seen::Output(output) = seen
            && self.0.catch().is_some()
            && let Some(panic) = Panic::of(output.0.as_any()).cloned()
        {
            self.0 = Arc::new(Panicked { who, panic, in_ledger: false });
            return;
        }
        self.enter(who, |ledger| ledger.observe(who, at, seen));
    }

    fn crashed(&mut self, who: Process, at: u64) {
        self.enter(who, |ledger| ledger.crashed(who, at));
    }

    fn restarted(&mut self, who: Process, at: u64) {
        self.enter(who, |ledger| ledger.restarted(who, at));
    }

    fn stepped(&mut self, who: Process, step: &dyn Any) {
        self.enter(who, |ledger| ledger.stepped(who, step));
    }

    fn complete(&self, owed: &dyn Fn(Process) -> bool) -> bool {
        self.0.complete(owed)
    }

    fn decision(&self, who: Process) -> Option<(AnyOutput, u64)> {
        self.0.decision(who)
    }
}

impl Requirement<AnyProblem> {
    /// The requirement of a problem, for ledgers without their type. A guarded judge that panics
    /// objects.
    pub fn of<P: Problem>(one: Requirement<P>) -> Self {
        // Standard requirements of such problems do not look, and are judged without a copy.
        let hides_losses = !P::COUNTS_LOSSES && !one.is_standard();
        let judge = one.judge.clone();
        one.with(move |ledger: &AnyLedger, end: &End| {
            let Some(typed) = ledger.typed() else { return Ok(()) };
            let hidden = hides_losses.then(|| End { lost: None, ..end.clone() });
            let end = hidden.as_ref().unwrap_or(end);
            attempt(ledger.0.catch(), || judge.judge(typed, end)).unwrap_or_else(|Panic(text)| {
                Err(Breach { witnesses: Vec::new(), text: format!("its judge {text}") })
            })
        })
    }

    /// The same for ledgers of one problem: each is copied to be judged.
    pub fn typed<P: Problem>(self) -> Requirement<P> {
        let judge = self.judge.clone();
        self.with(move |ledger: &P::Ledger, end: &End| {
            judge.judge(&AnyLedger::of::<P>(ledger.clone()), end)
        })
    }
}

impl<P: Problem> Requirement<P> {
    /// The same requirement, with a judge for the ledgers of another type.
    fn with<Q: Problem>(
        self,
        judge: impl Fn(&Q::Ledger, &End) -> Result<(), Breach> + Send + Sync + 'static,
    ) -> Requirement<Q> {
        let judge = match self.is_standard() {
            true => Judge::Standard(Arc::new(judge)),
            false => Judge::shared(judge),
        };
        let Self { name, aliases, text, source, class, .. } = self;
        Requirement { name, aliases, text, source, class, judge }
    }
}
