//! Questions about one protocol, from its type.

use std::fmt::{self, Debug, Display};
use std::marker::PhantomData;

use quorate_catalogue::{Catalogue, Entry};
use quorate_kernel::{Breach, Class, End, Judge, Problem, Protocol, Requirement};
use quorate_protocols::{Catalogued, Formed};
use quorate_trace::Trace;

use crate::ask;
use crate::report::{Report, Verdict};
use quorate_cli::failure::Failure;
use quorate_cli::output::OutputArgs;

/// A protocol for a problem, to ask about or to add to a [`Program`](crate::Program).
#[derive(Clone, Debug)]
pub struct Subject<Q: Problem> {
    pub(crate) entry: Entry,
    problem: PhantomData<fn(Q)>,
}

/// A protocol on a network.
pub fn protocol<F: Formed>() -> Subject<<F::Protocol as Protocol>::Problem> {
    Subject { entry: Entry::of::<F>(), problem: PhantomData }
}

/// A synchronous protocol.
pub fn rounds<R: Catalogued>() -> Subject<R::Problem> {
    Subject { entry: Entry::of_rounds::<R>(), problem: PhantomData }
}

/// Searches every run of a protocol on a network, with `n` processes of which up to `f` fail.
pub fn check<F: Formed>(n: u16, f: u16) -> Answer {
    protocol::<F>().check(n, f)
}

impl<Q: Problem> Subject<Q> {
    /// Requires something else than the problem does, which must hold at every moment: `judge` gets
    /// what was seen of the run so far.
    #[must_use]
    pub fn invariant(
        self,
        name: &'static str,
        text: &'static str,
        judge: impl Fn(&Q::Ledger, &End) -> Result<(), Breach> + Send + Sync + 'static,
    ) -> Self {
        let judge = Judge::shared(judge);
        self.require(Requirement {
            name,
            aliases: &[],
            text,
            source: "",
            class: Class::Safety,
            judge,
        })
    }

    /// Requires something else than the problem does.
    #[must_use]
    pub fn require(mut self, requirement: Requirement<Q>) -> Self {
        // The rules of a standard problem are not those of somebody's own requirement.
        let judge = requirement.judge.clone();
        let judge = Judge::shared(move |ledger, end| judge.judge(ledger, end));
        self.entry.require(Requirement::of(Requirement { judge, ..requirement }));
        self
    }

    /// Searches every run with `n` processes of which up to `f` fail.
    pub fn check(&self, n: u16, f: u16) -> Answer {
        self.ask(&format!("check -n {n} -f {f}"))
    }

    /// Asks in the words of the command line, without the name of the protocol: `check -n 3 --links
    /// lossy`, `run --crash p0@5ms` or `sweep --runs 1000`.
    pub fn ask(&self, words: &str) -> Answer {
        let (verb, rest) = words.trim().split_once(' ').unwrap_or((words.trim(), ""));
        let verb = if verb.is_empty() { "check" } else { verb };
        let mut catalogue = Catalogue::known().clone();
        catalogue.add(self.entry.clone());
        let line = format!("quorate {verb} {} {rest}", self.entry.card.name);
        let asked = ask::line(&catalogue, &line);
        Answer(asked.map(|asked| asked.report))
    }
}

/// An answer about a protocol. Printed, it is what the program prints.
///
/// A question can be refused, as with a misspelt option: see [`Answer::error`]. Then every other
/// method panics with the reason, so that no assertion about the verdict can pass.
pub struct Answer(Result<Report, Failure>);

impl Answer {
    /// True if every run within the bounds was searched and keeps what is required.
    #[track_caller]
    pub fn is_proved(&self) -> bool {
        self.report().verdict == Verdict::Proved
    }

    /// True if some run breaks what is required.
    #[track_caller]
    pub fn is_violated(&self) -> bool {
        self.report().verdict == Verdict::Violated
    }

    /// True if the answer is definite and has no violation: proved, or none in the runs that were
    /// made. Assert this and not `!is_violated()`, which is true of an inconclusive answer too.
    #[track_caller]
    pub fn has_no_violation(&self) -> bool {
        matches!(self.report().verdict, Verdict::Proved | Verdict::NoViolation | Verdict::Holds)
    }

    /// The reason why the question has no verdict, if it was refused.
    pub fn error(&self) -> Option<&str> {
        self.0.as_ref().err().map(|failure| failure.text.as_str())
    }

    #[track_caller]
    fn report(&self) -> &Report {
        match &self.0 {
            Ok(report) => report,
            Err(failure) => panic!("the question has no verdict: {failure}"),
        }
    }

    /// The names of the requirements that some run breaks.
    #[track_caller]
    pub fn violated(&self) -> Vec<&'static str> {
        let lines = self.report().requirements.iter();
        lines.filter(|line| line.verdict == Verdict::Violated).map(|line| line.name).collect()
    }

    /// The run that is shown: the simplest violation that was found, if there is any.
    #[track_caller]
    pub fn trace(&self) -> Option<&Trace> {
        self.report().trace.as_ref()
    }
}

impl Display for Answer {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.0 {
            Ok(report) => out.write_str(&report.text(&OutputArgs::default(), false)),
            Err(failure) => write!(out, "{failure}"),
        }
    }
}

impl Debug for Answer {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        Display::fmt(self, out)
    }
}
