//! What a proof takes for granted, and what it covers without any bound.
//!
//! Terms:
//! - A *rule of the model* is something that the model takes for granted, such as that no message
//!   is duplicated.
//! - A requirement is *monotone* if it stays violated once it is. A search may rely on a
//!   declaration of that, or of symmetry.
//! - The *group* is the n processes of which f may fail. A *role* is a further kind of process,
//!   such as a client, with a count and an f of its own.
//! - An *action* is a step that a process may take by itself.
//! - *GST* is the time from which a partially synchronous network is timely.

use std::fmt::{self, Display};

use quorate_catalogue::capabilities::Origin;
use quorate_kernel::Assumption;
use quorate_trace::text::{ms_text, plural};

use crate::experiment::Experiment;
use crate::phrase::{assumed, each};

/// Something that a proof takes for granted. It displays as a clause, such as `clocks are exact`.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
#[allow(missing_docs)]
pub enum Assumed {
    /// A rule of the model, which a check tests by searching without it.
    Rule(Assumption),
    /// The processes of a role, with these names, never fail although others do.
    RoleNeverFails { names: String, is_single: bool },
    /// The processes of a role never restart although others do.
    RoleNeverRestarts { names: String, is_single: bool },
    /// A requirement that is declared monotone stays violated once it is.
    DeclaredMonotone,
    /// The processes that are declared symmetric behave alike.
    DeclaredSymmetry,
    /// The multicasts of different senders do not affect each other.
    IndependentSenders,
    /// A message takes between so many ticks, always or only after GST.
    Delays { least_ticks: u64, most_ticks: u64, after_gst: bool },
    /// No clock drifts.
    ExactClocks,
    /// Two readings may coincide, but the resolution of each clock is at most so many ticks.
    Resolution(u64),
    /// A timer that is restarted for ever does not hide a deadlock.
    NoDeadlockBehindTimers,
    /// After GST, no timer fires while a message is on its way.
    MessagesBeforeTimers,
    /// After GST, at most so many other timers fire before a pending one.
    TimerRatio(u8),
    /// A step that stays enabled is eventually taken.
    WeakFairness,
    /// A step that is enabled infinitely often is eventually taken.
    StrongFairness,
    /// The actions that declare it are strongly fair, and all other steps weakly fair.
    DeclaredFairness,
    /// Lossy links do not lose a message every time that it is sent.
    FairLoss,
    /// The network settles, and then each process that has not decided gets a time in which only
    /// its timers fire, and only when no message is in flight.
    Turns,
    /// A correct process is in the end not suspected in the rounds that it leads, and a message
    /// waits until its receiver is in its round.
    StrongDetector,
    /// Each call of this role, which keeps its data in SQLite, is one serializable transaction.
    Serializable { role: String, is_declared: bool },
    /// What the services of a design guarantee, in their own words.
    Guarantee(String),
}

impl Assumed {
    /// Returns true for the condition of a theorem on termination. Without one, no protocol
    /// terminates in every run (Fischer, Lynch, Paterson 1985).
    pub fn is_condition_of_termination(&self) -> bool {
        matches!(self, Self::Turns | Self::StrongDetector)
    }

    /// Returns true for an assumption that nobody has declared, and that is known to be false where
    /// such code usually runs. No search can drop it, so no counterexample is known.
    pub fn is_usually_false(&self) -> bool {
        matches!(self, Self::Serializable { is_declared: false, .. })
    }

    /// Returns true if the assumption can change the reader's decision, so that even the shortest
    /// verdict spells it out. `undeclared` has the rules that the user may not know of.
    pub(crate) fn is_always_shown(&self, undeclared: &[Assumption]) -> bool {
        match self {
            // The first is a part of the question, and the first line has the second.
            Self::Rule(Assumption::AllRequests | Assumption::RandomChoices) => false,
            // Its test has found no counterexample, but has not shown that there is none.
            Self::Rule(rule) => undeclared.contains(rule),

            // Each of these is about the user's world, where it may well be false.
            Self::RoleNeverFails { .. }
            | Self::RoleNeverRestarts { .. }
            | Self::Delays { .. }
            | Self::ExactClocks
            | Self::Turns
            | Self::StrongDetector
            | Self::Serializable { .. }
            | Self::Guarantee(_) => true,

            // Nearly every clock is that fine.
            Self::Resolution(_) => false,

            // The protocol declares these of its own code.
            Self::DeclaredMonotone
            | Self::DeclaredSymmetry
            | Self::IndependentSenders
            | Self::DeclaredFairness => false,

            // These say what liveness means in the model, which the verdict names.
            Self::NoDeadlockBehindTimers
            | Self::MessagesBeforeTimers
            | Self::TimerRatio(_)
            | Self::WeakFairness
            | Self::StrongFairness
            | Self::FairLoss => false,
        }
    }

    /// Returns the name of the assumption in JSON, such as `exact-clocks`.
    pub fn name(&self) -> &'static str {
        match self {
            Self::Rule(Assumption::ImmediateSelfMessages) => "immediate-self-messages",
            Self::Rule(Assumption::AllRequests) => "all-requests",
            Self::Rule(Assumption::RandomChoices) => "random-choices",
            Self::Rule(Assumption::NoDuplicates) => "no-duplicates",
            Self::Rule(Assumption::Fifo) => "fifo",
            Self::Rule(Assumption::NoRestarts) => "no-restarts",
            Self::Rule(Assumption::NoPauses) => "no-pauses",
            Self::Rule(Assumption::NoDrift) => "no-drift",
            Self::Rule(Assumption::NoRepeatedRequests) => "no-repeated-requests",
            Self::Rule(Assumption::DistinctReadings) => "distinct-readings",
            Self::Rule(Assumption::NoClockJumps) => "no-clock-jumps",
            Self::Rule(Assumption::BootTogether) => "boot-together",
            Self::Rule(Assumption::NoFailedCalls) => "no-failed-calls",
            Self::RoleNeverFails { .. } => "role-never-fails",
            Self::RoleNeverRestarts { .. } => "role-never-restarts",
            Self::DeclaredMonotone => "declared-monotone",
            Self::DeclaredSymmetry => "declared-symmetry",
            Self::IndependentSenders => "independent-senders",
            Self::Delays { .. } => "delays",
            Self::ExactClocks => "exact-clocks",
            Self::Resolution(_) => "clock-resolution",
            Self::NoDeadlockBehindTimers => "no-deadlock-behind-timers",
            Self::MessagesBeforeTimers => "messages-before-timers",
            Self::TimerRatio(_) => "timer-ratio",
            Self::WeakFairness => "weak-fairness",
            Self::StrongFairness => "strong-fairness",
            Self::DeclaredFairness => "declared-fairness",
            Self::FairLoss => "fair-loss",
            Self::Turns => "turns",
            Self::StrongDetector => "strong-detector",
            Self::Serializable { .. } => "serializable",
            Self::Guarantee(_) => "guarantee",
        }
    }
}

impl Display for Assumed {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        let ending = |is_single: &bool| if *is_single { "s" } else { "" };
        match self {
            Self::Rule(rule) => out.write_str(assumed(*rule)),
            Self::RoleNeverFails { names, is_single } => {
                write!(out, "{names} never fail{}", ending(is_single))
            }
            Self::RoleNeverRestarts { names, is_single } => {
                write!(out, "{names} never restart{}", ending(is_single))
            }
            Self::DeclaredMonotone => out.write_str("the requirement is monotone as declared"),
            Self::DeclaredSymmetry => out.write_str("the declared symmetry"),
            Self::IndependentSenders => out.write_str("senders are independent"),
            Self::Delays { least_ticks, most_ticks, after_gst } => {
                let most = ms_text(*most_ticks);
                let after = if *after_gst { " after GST" } else { "" };
                if *least_ticks == 0 {
                    return write!(out, "a message takes at most {most}{after}");
                }
                write!(out, "a message takes between {} and {most}{after}", ms_text(*least_ticks))
            }
            Self::ExactClocks => out.write_str("clocks are exact"),
            Self::Resolution(ticks) => write!(out, "no clock is coarser than {}", ms_text(*ticks)),
            Self::NoDeadlockBehindTimers => {
                out.write_str("no deadlock hides behind a timer that is always set again")
            }
            Self::MessagesBeforeTimers => {
                out.write_str("messages are faster than timers after GST")
            }
            Self::TimerRatio(ratio) => {
                let others = plural((*ratio).into(), "other");
                write!(out, "after GST a pending timer is overtaken by at most {others}")
            }
            Self::WeakFairness => out.write_str("weak fairness"),
            Self::StrongFairness => out.write_str("strong fairness"),
            Self::DeclaredFairness => {
                out.write_str("strong fairness where an action declares it, and else weak")
            }
            Self::FairLoss => out.write_str("a message that is sent again and again arrives"),
            Self::Turns => out.write_str(
                "in the end one process tries alone, and its timeouts outlast all messages",
            ),
            Self::StrongDetector => out.write_str(
                "in the end some correct process is no longer suspected, and a message waits until \
                 its receiver is in its round",
            ),
            Self::Serializable { role, .. } => {
                write!(out, "each call of {role} is one serializable transaction")
            }
            Self::Guarantee(text) => out.write_str(text),
        }
    }
}

/// Says how the user of a protocol accepts some `rules` of the model, so that a proof may need
/// them.
pub(crate) fn acceptance(asked: &Experiment, rules: &[Assumption]) -> String {
    let capabilities = &asked.capabilities;
    let options = Option::<Vec<_>>::from_iter(rules.iter().copied().map(option_for));
    if let Some(options) = options.filter(|_| capabilities.origin != Origin::User) {
        return format!("add {}", options.join(" "));
    }

    if capabilities.handler_cost > 1 {
        let names = each(rules, ", ", |rule| format!("{:?}", Assumed::Rule(*rule).name()));
        format!("write assumes = [{names}] in the class")
    } else {
        let names = each(rules, ", ", |rule| format!("Assumption::{rule:?}"));
        format!("write assumes: &[{names}] in its Description")
    }
}

/// Returns the option with which a question chooses a rule of the model, if there is one.
fn option_for(rule: Assumption) -> Option<&'static str> {
    Some(match rule {
        Assumption::NoDuplicates => "--assume no-duplicates",
        Assumption::Fifo => "--fifo",
        Assumption::NoRestarts => "--assume crash-stop",
        Assumption::NoPauses => "--clocks pause=0",
        Assumption::NoDrift => "--clocks drift=0",
        Assumption::DistinctReadings => "--clocks resolution=0",
        Assumption::NoClockJumps => "--clocks jump=0",
        Assumption::BootTogether => "--clocks boots=0",
        Assumption::NoRepeatedRequests => "--set repeat_requests=0",
        Assumption::NoFailedCalls => "--set calls_fail=0",
        Assumption::ImmediateSelfMessages | Assumption::AllRequests | Assumption::RandomChoices => {
            return None;
        }
    })
}

/// Something of which a proof covers any number or any choice. It displays as a plural noun.
#[derive(Clone, Copy, PartialEq, Eq, Debug, derive_more::Display)]
#[non_exhaustive]
#[allow(missing_docs)]
pub enum Unbounded {
    #[display("inputs")]
    Inputs,
    #[display("delays")]
    Delays,
    #[display("losses")]
    Losses,
    #[display("duplicates")]
    Duplicates,
    #[display("lies")]
    Lies,
    #[display("crashes")]
    Crashes,
    #[display("omissions")]
    Omissions,
    #[display("restarts")]
    Restarts,
    #[display("timeouts")]
    Timeouts,
    /// Any number of ballots. The protocol gives its word for them, such as `terms`.
    #[display("{_0}")]
    Ballots(&'static str),
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_is_about_the_world_is_always_shown_and_what_defines_the_question_is_not() {
        let (names, role) = (String::from("store"), String::from("db"));
        let shown = [
            Assumed::RoleNeverFails { names: names.clone(), is_single: true },
            Assumed::RoleNeverRestarts { names, is_single: true },
            Assumed::Delays { least_ticks: 0, most_ticks: 10_000, after_gst: false },
            Assumed::ExactClocks,
            Assumed::Turns,
            Assumed::StrongDetector,
            Assumed::Serializable { role, is_declared: true },
            Assumed::Guarantee("store is linearizable".into()),
        ];
        let folded = [
            Assumed::Resolution(1_000),
            Assumed::DeclaredMonotone,
            Assumed::DeclaredSymmetry,
            Assumed::IndependentSenders,
            Assumed::NoDeadlockBehindTimers,
            Assumed::MessagesBeforeTimers,
            Assumed::TimerRatio(2),
            Assumed::WeakFairness,
            Assumed::StrongFairness,
            Assumed::DeclaredFairness,
            Assumed::FairLoss,
        ];

        assert!(shown.iter().all(|assumed| assumed.is_always_shown(&[])));
        assert!(!folded.iter().any(|assumed| assumed.is_always_shown(&Assumption::ALL)));
    }

    #[test]
    fn a_rule_is_always_shown_unless_it_is_declared() {
        for rule in Assumption::ALL {
            let is_named_elsewhere =
                matches!(rule, Assumption::AllRequests | Assumption::RandomChoices);

            assert_eq!(Assumed::Rule(rule).is_always_shown(&[rule]), !is_named_elsewhere);
            assert!(!Assumed::Rule(rule).is_always_shown(&[]));
        }
    }
}
