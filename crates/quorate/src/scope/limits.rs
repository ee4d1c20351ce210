//! Upper bounds on how often something happens in a run.
//!
//! A new kind of bound is one variant of [`Limit`]. The compiler then asks for its key and its
//! words, and the engine that obeys the bound sets it in the scope that it has covered. Comparing
//! scopes, naming the bound in a verdict and raising it need no further code.
//!
//! Terms:
//!
//! - A *scope* is a set of runs. The question has the *asked* one, and a search reports the one
//!   that it has *covered*. A *gap* is a respect in which that lacks asked runs.
//! - The *plan* of a check chooses the jobs of the engines. The *judge* checks their results
//!   against the question, so a poor choice cannot make a verdict wrong.
//! - A *traitor* is a Byzantine process, and a *lie* is a message that it sends in place of the
//!   honest one.
//! - *GST* is the time from which a partially synchronous network is timely.

use std::collections::BTreeMap;

use quorate_trace::text::grouped;

use crate::question::{Max, Question};

/// Something that is counted in a run. A verdict lists its bounds in the order of the variants.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
#[non_exhaustive]
pub enum Limit {
    /// The crashes of all processes together.
    Crashes,
    /// The restarts of all processes together.
    Restarts,
    /// The messages that correct processes receive from traitors.
    Lies,
    /// The messages that links lose.
    Losses,
    /// The timers that fire. Under partial synchrony, only those before GST count.
    Timeouts,
    /// The highest round, ballot or term that a process enters.
    Rounds,
    /// The entries of a replicated log.
    Entries,
    /// How often a client retries a request whose write was interrupted by a crash.
    Retries,
    /// The number of the last toss of a common coin.
    Tosses,
    /// What the protocol's own code bounds, such as the loops of code that is replayed. The number
    /// is always 0: no step goes beyond those bounds.
    Code,
}

impl Limit {
    pub(crate) const ALL: [Self; 10] = [
        Self::Crashes,
        Self::Restarts,
        Self::Lies,
        Self::Losses,
        Self::Timeouts,
        Self::Rounds,
        Self::Entries,
        Self::Retries,
        Self::Tosses,
        Self::Code,
    ];

    /// Returns the name of the limit in JSON. If a question can set the limit, this is its key.
    pub fn key(self) -> &'static str {
        match self {
            Self::Crashes => "max-crashes",
            Self::Restarts => "max-restarts",
            Self::Lies => "max-lies",
            Self::Losses => "max-losses",
            Self::Timeouts => "max-timeouts",
            Self::Rounds => "rounds",
            Self::Entries => "max-entries",
            Self::Retries => "max-retries",
            Self::Tosses => "max-tosses",
            Self::Code => "code",
        }
    }

    /// Returns the words that follow "up to" for a bound of `most`, such as `2 crashes`.
    pub fn phrase(self, most: u16) -> String {
        let counted = |singular: &str, plural: &str| {
            format!("{} {}", grouped(most.into()), if most == 1 { singular } else { plural })
        };
        match self {
            Self::Crashes => counted("crash", "crashes"),
            Self::Restarts => counted("restart", "restarts"),
            Self::Lies => counted("lie", "lies"),
            Self::Losses => counted("lost message", "lost messages"),
            Self::Timeouts => counted("timeout", "timeouts"),
            Self::Rounds => format!("round {most}"),
            Self::Entries => counted("entry", "entries") + " in a log",
            Self::Retries => counted("client retry", "client retries") + " after a crash",
            Self::Tosses => format!("toss {most} of the coin"),
            Self::Code => "the bounds of the code".into(),
        }
    }
}

/// A bound for each [`Limit`] that is named. What is not named may happen any number of times.
///
/// Naming a limit as `any` selects the same runs as leaving it out. The difference is that the plan
/// may choose a bound only for a limit that the question leaves out.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub(crate) struct Limits(BTreeMap<Limit, Max<u16>>);

impl Limits {
    /// Returns the limits that the keys of a question name.
    pub(crate) fn of(question: &Question) -> Self {
        let mut limits = Self::default();
        for limit in Limit::ALL {
            limits.name(limit, read_key(question, limit));
        }
        limits
    }

    /// Sets the keys of a question to these limits. A limit without a key is not written.
    pub(crate) fn write_to(&self, question: &mut Question) {
        for limit in Limit::ALL {
            write_key(question, limit, self.named(limit));
        }
    }

    /// Returns the bound of a limit, if the limit is named.
    pub(crate) fn named(&self, limit: Limit) -> Option<Max<u16>> {
        self.0.get(&limit).copied()
    }

    /// Returns the number that bounds a limit, or `None` if any number is allowed.
    pub(crate) fn count(&self, limit: Limit) -> Option<u16> {
        self.named(limit)?.count()
    }

    /// Returns how often something may happen.
    pub(crate) fn get(&self, limit: Limit) -> Max<u16> {
        self.named(limit).unwrap_or(Max::Any)
    }

    /// Names a limit, or with `None` leaves it out.
    pub(crate) fn name(&mut self, limit: Limit, bound: Option<Max<u16>>) {
        match bound {
            Some(bound) => self.0.insert(limit, bound),
            None => self.0.remove(&limit),
        };
    }

    pub(crate) fn set(&mut self, limit: Limit, bound: impl Into<Max<u16>>) {
        self.name(limit, Some(bound.into()));
    }

    /// Names a limit unless it is named already.
    pub(crate) fn set_default(&mut self, limit: Limit, bound: impl Into<Max<u16>>) {
        self.0.entry(limit).or_insert(bound.into());
    }

    /// Returns true if `any` is named for the restarts, and no number of crashes bounds them.
    pub(crate) fn names_any_restarts(&self) -> bool {
        self.named(Limit::Restarts) == Some(Max::Any) && self.count(Limit::Crashes).is_none()
    }

    /// Returns true if `any` is named for the restarts or for the timeouts. Either lets a process
    /// begin new rounds for ever, so a search then needs a bound on the rounds.
    pub(crate) fn names_endless_runs(&self) -> bool {
        self.names_any_restarts() || self.named(Limit::Timeouts) == Some(Max::Any)
    }
}

fn read_key(question: &Question, limit: Limit) -> Option<Max<u16>> {
    let wide = |bound: Max<u8>| bound.count().map_or(Max::Any, |count| Max::Count(count.into()));
    let bounds = &question.bounds;
    match limit {
        Limit::Crashes => bounds.max_crashes.map(wide),
        Limit::Restarts => bounds.max_restarts.map(wide),
        Limit::Lies => bounds.max_lies,
        Limit::Losses => bounds.max_losses.map(wide),
        Limit::Timeouts => bounds.max_timeouts.map(wide),
        Limit::Rounds => question.subject.rounds,
        Limit::Entries => bounds.max_entries.map(Max::Count),
        Limit::Retries | Limit::Tosses | Limit::Code => None,
    }
}

fn write_key(question: &mut Question, limit: Limit, bound: Option<Max<u16>>) {
    let narrow = |bound: Max<u16>| match bound {
        Max::Count(count) => Max::Count(u8::try_from(count).expect("it comes from a small key")),
        Max::Any => Max::Any,
    };
    let bounds = &mut question.bounds;
    match limit {
        Limit::Crashes => bounds.max_crashes = bound.map(narrow),
        Limit::Restarts => bounds.max_restarts = bound.map(narrow),
        Limit::Lies => bounds.max_lies = bound,
        Limit::Losses => bounds.max_losses = bound.map(narrow),
        Limit::Timeouts => bounds.max_timeouts = bound.map(narrow),
        Limit::Rounds => question.subject.rounds = bound,
        Limit::Entries => bounds.max_entries = bound.and_then(Max::count),
        Limit::Retries | Limit::Tosses | Limit::Code => {}
    }
}
