//! Problems: the types at a protocol's border, and what a solution must satisfy there.

use alloc::string::String;
use alloc::sync::Arc;
use alloc::vec::Vec;
use core::any::Any;
use core::fmt::{self, Debug};

use crate::{Data, Group, Process, ProcessSet, Renamed};

/// What is to be solved.
pub trait Problem: Data + Sized {
    /// Its name in the literature.
    const NAME: &'static str;
    /// What a process is given.
    type Input: Data + Ord + Renamed;
    /// What a process hands out.
    type Output: Data + Ord + Renamed;
    /// What an observer at the border remembers of a run.
    type Ledger: Ledger<Self>;

    /// True if a requirement asks if messages were lost: then an engine must keep count.
    const COUNTS_LOSSES: bool = false;

    /// True if the ledger looks at crashes or restarts. If it does not, a search can leave out
    /// the moment of a crash, and has fewer states.
    const WATCHES_CRASHES: bool = true;

    /// True for the problems of the catalogue, whose requirements keep three more rules. A
    /// violation of safety is still there at the end of the run, so a simulator judges only there.
    /// Times do not matter in a search, which passes 0 for them. The ledger accepts any output, so
    /// the test for vacuity can invent some. Leave it false for a problem of your own.
    const STANDARD: bool = false;

    /// Every requirement that somebody has stated for this problem, in the order of reporting.
    fn requirements() -> &'static [Requirement<Self>];

    /// An output, for people.
    fn show(output: &Self::Output, name: &dyn Fn(crate::Value) -> String) -> String {
        crate::worded(output, name)
    }

    /// True if an output stands for a panic of a handler. Only [`crate::any`] has such outputs.
    #[doc(hidden)]
    fn is_panic(output: &Self::Output) -> bool {
        let _ = output;
        false
    }
}

/// Something seen at the border of one process.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Seen<'a, P: Problem> {
    /// It was given this.
    Input(&'a P::Input),
    /// It handed out this.
    Output(&'a P::Output),
}

/// What an observer remembers of the border: no more than the requirements need.
pub trait Ledger<P: Problem>: Data + Ord + Renamed {
    /// The ledger before anything happened.
    fn open(group: Group) -> Self;

    /// Enters what was seen at `who`, at time or in round `at`.
    ///
    /// In a search on a network `at` is a logical clock: it orders steps and measures nothing. A
    /// ledger that keeps times has more states, and no finite number if outputs never end.
    fn observe(&mut self, who: Process, at: u64, seen: Seen<'_, P>);

    /// Enters that `who` crashed.
    fn crashed(&mut self, who: Process, at: u64) {
        let _ = (who, at);
    }

    /// Enters that `who` is up again, with what it had stored.
    fn restarted(&mut self, who: Process, at: u64) {
        let _ = (who, at);
    }

    /// Enters a [`Step`](crate::engine::Step) on a network, or the states after a round as a
    /// `Vec<Option<_>>`. Engines call it only for a ledger that judges states.
    #[doc(hidden)]
    fn stepped(&mut self, who: Process, step: &dyn Any) {
        let _ = (who, step);
    }

    /// True if everybody who is owed something has all that will ever be owed to it: then a run
    /// may end. A problem with no such moment says no.
    fn complete(&self, owed: &dyn Fn(Process) -> bool) -> bool {
        let _ = owed;
        false
    }

    /// What `who` handed out first, and when, for the table of a report.
    fn decision(&self, who: Process) -> Option<(P::Output, u64)> {
        let _ = who;
        None
    }
}

/// How a run ended.
#[derive(Clone, Debug)]
pub struct End {
    /// The group.
    pub group: Group,
    /// The processes that failed in any way: all others are correct in the sense of the literature.
    pub faulty: ProcessSet,
    /// Those of them that may have lied: what they hand out means nothing.
    pub liars: ProcessSet,
    /// True if all that is owed must have come by now.
    pub settled: bool,
    /// When the protocol promised to be done, given how many really failed; the largest number
    /// if it promised nothing of the kind.
    pub deadline: u64,
    /// From when on nothing failed and every bound held: round 0, or a time in ticks.
    pub calm_from: u64,
    /// The end of the run: the last round, or a time in ticks.
    pub over_at: u64,
    /// Whether a message between two correct processes was lost. It is `None` unless the problem
    /// declares [`Problem::COUNTS_LOSSES`]. A search knows of a loss only once the run is complete.
    pub lost: Option<bool>,
}

impl End {
    /// True if a process was correct in the whole run.
    pub fn correct(&self, p: Process) -> bool {
        !self.faulty.contains(p)
    }
}

/// What kind of promise a requirement is; decides the exit code.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum Class {
    /// Nothing bad happens.
    Safety,
    /// What is decided has to do with what was proposed.
    Validity,
    /// Whoever waits is served in the end: a leads-to property, as termination. The judge objects
    /// while somebody waits and [`End::settled`] is true, and names the waiting as witnesses.
    /// Others may wait again and again for ever.
    Liveness,
    /// From some time on the judge never objects again: "eventually always", as a stable leader
    /// (Manna, Pnueli 1990). The judge objects only if [`End::settled`] is true.
    Persistence,
}

impl Class {
    /// True if only a complete or an infinite run can violate it.
    pub fn is_liveness(self) -> bool {
        matches!(self, Self::Liveness | Self::Persistence)
    }
}

/// Tells whether a run broke a requirement.
pub enum Judge<P: Problem> {
    /// A function of what was seen and of how the run ended.
    Plain(fn(&P::Ledger, &End) -> Result<(), Breach>),
    /// The same, which remembers something else.
    Shared(Arc<Judging<P>>),
    /// The same, which keeps the rules of [`Problem::STANDARD`].
    #[doc(hidden)]
    Standard(Arc<Judging<P>>),
}

/// A function of what was seen and of how the run ended.
type Judging<P> =
    dyn Fn(&<P as Problem>::Ledger, &End) -> Result<(), Breach> + Send + Sync + 'static;

impl<P: Problem> Judge<P> {
    /// A judge that remembers something.
    pub fn shared(
        judge: impl Fn(&P::Ledger, &End) -> Result<(), Breach> + Send + Sync + 'static,
    ) -> Self {
        Self::Shared(Arc::new(judge))
    }

    /// Objects if the run broke the requirement.
    ///
    /// # Errors
    /// Who shows it, and how.
    #[inline]
    pub fn judge(&self, ledger: &P::Ledger, end: &End) -> Result<(), Breach> {
        match self {
            Self::Plain(judge) => judge(ledger, end),
            Self::Shared(judge) | Self::Standard(judge) => judge(ledger, end),
        }
    }
}

impl<P: Problem> Clone for Judge<P> {
    fn clone(&self) -> Self {
        match self {
            Self::Plain(judge) => Self::Plain(*judge),
            Self::Shared(judge) => Self::Shared(Arc::clone(judge)),
            Self::Standard(judge) => Self::Standard(Arc::clone(judge)),
        }
    }
}

/// One requirement, stated once: its name, its text and source, and the judge.
#[derive(Clone)]
pub struct Requirement<P: Problem> {
    /// The name, as in the literature.
    pub name: &'static str,
    /// Other names for exactly the same.
    pub aliases: &'static [&'static str],
    /// One sentence.
    pub text: &'static str,
    /// The source that states it so.
    pub source: &'static str,
    /// What kind of promise it is.
    pub class: Class,
    /// Objects if the run broke it.
    pub judge: Judge<P>,
}

impl<P: Problem> Debug for Requirement<P> {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(out, "Requirement({})", self.name)
    }
}

impl<P: Problem> Requirement<P> {
    /// A requirement with a name, one sentence, and a judge of the ledger.
    pub const fn new(
        name: &'static str,
        text: &'static str,
        class: Class,
        judge: fn(&P::Ledger, &End) -> Result<(), Breach>,
    ) -> Self {
        Self { name, aliases: &[], text, source: "", class, judge: Judge::Plain(judge) }
    }

    /// Objects if the run broke it.
    ///
    /// # Errors
    /// Who shows it, and how.
    #[inline]
    pub fn judge(&self, ledger: &P::Ledger, end: &End) -> Result<(), Breach> {
        self.judge.judge(ledger, end)
    }

    /// True if it keeps the rules of [`Problem::STANDARD`].
    pub fn is_standard(&self) -> bool {
        match self.judge {
            Judge::Plain(_) => P::STANDARD,
            Judge::Shared(_) => false,
            Judge::Standard(_) => true,
        }
    }
}

/// A broken requirement: who shows it, and how.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Breach {
    /// The processes that one must look at to see it; two where two disagree.
    pub witnesses: Vec<Process>,
    /// What they show, in one sentence, values [marked](crate::marked).
    pub text: String,
}

impl Breach {
    /// True if `who` is a witness. A breach that names none concerns every process.
    pub fn concerns(&self, who: Process) -> bool {
        self.witnesses.is_empty() || self.witnesses.contains(&who)
    }
}
