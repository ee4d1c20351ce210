//! Replicated log: processes apply the same commands in the same order.

use alloc::format;
use alloc::string::String;
use alloc::sync::Arc;
use alloc::vec::Vec;
use core::marker::PhantomData;

use quorate_kernel::monotone::Witnesses;
use quorate_kernel::{
    Bits, Coded, Data, Domain, Monitor, Problem, Process, Reflect, Renamed, Renaming, Requirement,
    RequirementClass, Value, marked_text, substitute_names,
};

mod abandoned;
mod entry_summary;
mod facts;
mod log_tracker;
mod membership_changes;
mod monitors;
mod observations;

pub use entry_summary::{EntrySummaries, EntrySummary, ReportedTerm};
pub use membership_changes::{ChangeId, ChangeRefusal, Membership, MembershipChange, TargetRole};
pub use observations::LogObservations;

/// The replicated log (state machine replication) problem: all processes apply all proposed
/// commands, exactly once and in the same order.
///
/// The k-th payload given to a process is its command number k, from 1, unless the process skips
/// numbers with [`LogOutput::Abandoned`]. The state machine is volatile: a restart begins a new
/// incarnation of it.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct ReplicatedLog<C: Payload = Value>(PhantomData<C>);

/// The content of a command in a replicated log.
pub trait Payload: Data + Ord + Default + Bits + Coded + Reflect {
    /// Returns true if this command is valid for the given domain of values, so that it may be
    /// proposed. Any other payload in a message is invalid.
    fn is_in(&self, domain: Domain) -> bool;

    /// Returns how many small commands this payload counts as, for message sizes and log lengths;
    /// at least 1.
    fn weight(&self) -> usize {
        1
    }

    /// Formats the payload for display, using `name` to print values.
    fn show(&self, name: &dyn Fn(Value) -> String) -> String {
        substitute_names(&marked_text(self), name)
    }
}

impl Payload for Value {
    fn is_in(&self, domain: Domain) -> bool {
        domain.contains(*self)
    }

    fn show(&self, name: &dyn Fn(Value) -> String) -> String {
        name(*self)
    }
}

/// A client request to a process of a replicated log: the invocation of an operation on the state
/// machine.
///
/// A write responds when the invoked process outputs [`LogOutput::Command`] for its own command,
/// with the write's sequence number (from 1). A read responds with
/// [`LogOutput::Answer`], with the read's sequence number in this incarnation. Every response names
/// the slot in which the operation takes effect.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Reflect)]
pub enum LogRequest<C: Payload = Value> {
    /// Appends a command, to be applied by all processes.
    Write(C),
    /// A client request to read the last command applied to the replicated log.
    Read,
    /// Asks the process to become leader, if the protocol has leaders. No response is required.
    Lead,
    /// Requests a membership change, if the protocol supports it. The required response is
    /// [`LogOutput::Changed`].
    Change(MembershipChange),
    /// Requests a membership change that the process chooses at random.
    Vary,
    /// Tells the process that the client of its oldest unapplied write with this payload has timed
    /// out. A process that stops working on the write responds with [`LogOutput::Abandoned`].
    Abandon(C),
}

impl<C: Payload> LogRequest<C> {
    /// Formats the request for display, using `name` to print values.
    pub fn show(&self, name: &dyn Fn(Value) -> String) -> String {
        match self {
            Self::Write(payload) => payload.show(name),
            Self::Read => "read".into(),
            Self::Lead => "lead".into(),
            Self::Change(change) => format!("members {}", change.show()),
            Self::Vary => "some other members".into(),
            Self::Abandon(payload) => format!("timeout of {}", payload.show(name)),
        }
    }
}

impl<C: Payload> Renamed for LogRequest<C> {
    fn rename(&mut self, by: &Renaming) {
        match self {
            Self::Write(payload) | Self::Abandon(payload) => payload.rename(by),
            Self::Change(change) => change.rename(by),
            Self::Read | Self::Lead | Self::Vary => {}
        }
    }
}

/// An output of a process of a replicated log: a state machine update, a client response or a
/// protocol event for monitors.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Reflect)]
pub enum LogOutput<C: Payload = Value> {
    /// The process applied a command.
    Command {
        /// The slot of the command in the log, from 1.
        slot: u64,
        /// The process that proposed the applied command.
        client: Process,
        /// The sequence number of the applied command among those of the process that proposed it,
        /// from 1.
        number: u64,
        /// The content of the applied command.
        payload: C,
    },
    /// The process applied a no-op slot.
    Noop {
        /// The slot of the no-op in the log, from 1.
        slot: u64,
    },
    /// The process installed a snapshot.
    Installed {
        /// The last slot that the snapshot includes.
        through: u64,
        /// For each process, the highest command number that the snapshot includes.
        applied: Vec<(Process, u64)>,
        /// The membership as of the snapshot, if it includes a membership entry.
        members: Option<Arc<Membership>>,
    },
    /// The process answered a read.
    Answer {
        /// The read's sequence number in this incarnation of the process, from 1.
        number: u64,
        /// The last log slot that the process had applied when it answered the read.
        slot: u64,
        /// The result of the read: the last command that the process had applied, if any.
        value: Option<C>,
    },
    /// The process became leader of a term, which must have no other leader.
    Leads {
        /// The term of which the process became leader, from 1.
        term: u32,
    },
    /// The process's log changed, or was recovered after a restart. Only protocols with the log
    /// matching property report this.
    Stored {
        /// The log position (index and term) that precedes the newly stored entries.
        after: LogPosition,
        /// Summaries of all log entries that follow the position `after`. They replace any entries
        /// that were there before.
        entries: EntrySummaries,
    },
    /// The process learned that its log is committed through a position.
    Committed {
        /// The process's current term when it learned of the new commit index.
        term: u32,
        /// The position (index and term) of the last committed log entry.
        through: LogPosition,
    },
    /// The process applied a membership entry. Slot 0 gives the initial membership, if that is not
    /// the whole group or will change.
    Members {
        /// The log slot of the applied membership entry, from 1; 0 for the initial membership.
        slot: u64,
        /// The voters and learners from this membership entry on.
        members: Arc<Membership>,
    },
    /// A membership change requested from this process has completed or was refused.
    Changed {
        /// The incarnation (boot count) of the process in which the membership change was
        /// requested.
        incarnation: u64,
        /// The membership change's sequence number within the requesting process's incarnation,
        /// from 1.
        number: u64,
        /// The reason why the membership change was refused, or `None` if it was made.
        refused: Option<ChangeRefusal>,
    },
    /// The process was reset to an empty log and an empty state machine, or repeats an earlier
    /// reset after a restart.
    Reset {
        /// The sequence number, from 1, of this reset of the process to an empty log. It is not a
        /// time.
        time: u64,
    },
    /// The process has given up those of its own commands in a range that are not applied yet,
    /// after a timeout or a restart. Its later commands have higher numbers.
    Abandoned {
        /// The first sequence number of the range.
        first: u64,
        /// The last sequence number of the range.
        last: u64,
        /// The current term of the process.
        term: u32,
    },
}

impl<C: Payload> LogOutput<C> {
    /// Creates the report that the process has become the leader of a term.
    pub fn leads(term: impl Into<ReportedTerm>) -> Self {
        Self::Leads { term: term.into().0 }
    }

    /// Creates the report that the process has learned in a term that its log is committed through
    /// a position.
    pub fn committed(term: impl Into<ReportedTerm>, through: LogPosition) -> Self {
        Self::Committed { term: term.into().0, through }
    }

    /// Returns true if the output reports the protocol's internal progress, as opposed to a state
    /// machine update or a response.
    pub fn is_internal(&self) -> bool {
        match self {
            Self::Leads { .. } | Self::Stored { .. } | Self::Committed { .. } => true,
            Self::Members { slot, .. } => *slot == 0,
            Self::Reset { .. } | Self::Abandoned { .. } => true,
            Self::Command { .. } | Self::Noop { .. } | Self::Installed { .. } => false,
            Self::Answer { .. } | Self::Changed { .. } => false,
        }
    }
}

/// A position in a log: the index of an entry, from 1, and its term.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Default, Reflect)]
pub struct LogPosition {
    /// The index of the log entry; 0 before the first entry.
    pub index: u64,
    /// The term of the log entry; 0 before the first entry.
    pub term: u32,
}

impl LogPosition {
    /// Creates the position of the entry with this index and this term.
    pub fn new(index: u64, term: impl Into<ReportedTerm>) -> Self {
        Self { index, term: term.into().0 }
    }
}

impl Renamed for LogPosition {
    fn rename(&mut self, by: &Renaming) {
        self.term = by.epoch(self.term);
    }
}

impl<C: Payload> Renamed for LogOutput<C> {
    fn rename(&mut self, by: &Renaming) {
        match self {
            Self::Command { client, payload, .. } => {
                client.rename(by);
                payload.rename(by);
            }
            Self::Noop { .. } => {}
            Self::Installed { applied, members, .. } => {
                applied.rename(by);
                applied.sort_unstable();
                members.rename(by);
            }
            Self::Answer { value, .. } => value.rename(by),
            Self::Leads { term } | Self::Abandoned { term, .. } => *term = by.epoch(*term),
            Self::Stored { after, entries } => {
                after.rename(by);
                entries.rename(by);
            }
            Self::Committed { term, through } => {
                *term = by.epoch(*term);
                through.rename(by);
            }
            Self::Members { members, .. } => members.rename(by),
            Self::Changed { .. } | Self::Reset { .. } => {}
        }
    }
}

impl<C: Payload> Problem for ReplicatedLog<C> {
    const NAME: &'static str = "replicated-log";
    const STANDARD: bool = true;
    type Input = LogRequest<C>;
    type Output = LogOutput<C>;
    type Observations = LogObservations<C>;

    fn requirements() -> &'static [Requirement<Self>] {
        Self::REQUIREMENTS
    }

    fn show(output: &LogOutput<C>, name: &dyn Fn(Value) -> String) -> String {
        match output {
            LogOutput::Command { slot, client, number, payload } => {
                format!("slot {slot}: {} ({client}'s command {number})", payload.show(name))
            }
            LogOutput::Noop { slot } => format!("slot {slot}: no-op"),
            LogOutput::Installed { through, .. } => format!("the state through slot {through}"),
            LogOutput::Answer { slot, value: None, .. } => format!("slot {slot}: read nothing"),
            LogOutput::Answer { slot, value: Some(value), .. } => {
                format!("slot {slot}: read {}", value.show(name))
            }
            LogOutput::Leads { term } => format!("leads term {term}"),
            LogOutput::Stored { after, entries } => match entries.last() {
                None => format!("log to {}", after.index),
                Some(last) => {
                    let through = after.index.saturating_add(entries.len() as u64);
                    format!("log to {through}, term {}", last.term)
                }
            },
            LogOutput::Committed { through, .. } => format!("committed to {}", through.index),
            LogOutput::Members { slot: 0, members } => format!("members {}", members.show()),
            LogOutput::Members { slot, members } => {
                format!("slot {slot}: members {}", members.show())
            }
            LogOutput::Changed { number, refused: None, .. } => format!("change {number} is done"),
            LogOutput::Changed { number, refused: Some(why), .. } => {
                format!("change {number} is refused: {}", why.text())
            }
            LogOutput::Reset { .. } => "starts with an empty log".into(),
            LogOutput::Abandoned { first, last, .. } if first == last => {
                format!("gives up command {last}")
            }
            LogOutput::Abandoned { .. } => "gives up its commands from before the restart".into(),
        }
    }
}

impl<C: Payload> ReplicatedLog<C> {
    const REQUIREMENTS: &'static [Requirement<Self>] = &[
        Requirement {
            name: "log-agreement",
            aliases: &["state-machine-safety"],
            text: "no two processes apply different entries in the same slot, in any incarnation",
            source: "Schneider 1990; Ongaro, Ousterhout 2014, state machine safety",
            class: RequirementClass::Safety,
            monitor: Monitor::Monotone(Witnesses::All, facts::applied, monitors::log_agreement),
        },
        Requirement {
            name: "exactly-once",
            aliases: &[],
            text: "no command is applied twice to the same state, and a client that resends one \
                   learns the slot in which it was applied",
            source: "Ongaro 2014, 6.3",
            class: RequirementClass::Safety,
            monitor: Monitor::Monotone(Witnesses::One, facts::incarnation, monitors::exactly_once),
        },
        Requirement {
            name: "in-order",
            aliases: &[],
            text: "a process applies the slots in order and leaves none out",
            source: "Schneider 1990",
            class: RequirementClass::Safety,
            monitor: Monitor::Monotone(Witnesses::One, facts::incarnation, monitors::in_order),
        },
        Requirement {
            name: "election-safety",
            aliases: &[],
            text: "no two processes lead in the same term",
            source: "Ongaro, Ousterhout 2014, figure 3",
            class: RequirementClass::Safety,
            monitor: Monitor::Monotone(Witnesses::Two, facts::elections, monitors::election_safety),
        },
        Requirement {
            name: "log-matching",
            aliases: &[],
            text: "two logs with an entry of the same index and term are the same up to it",
            source: "Ongaro, Ousterhout 2014, figure 3",
            class: RequirementClass::Safety,
            monitor: Monitor::Monotone(Witnesses::Two, facts::logs, monitors::log_matching),
        },
        Requirement {
            name: "leader-completeness",
            aliases: &[],
            text: "the log of a term's leader has every entry committed in earlier terms",
            source: "Ongaro, Ousterhout 2014, figure 3",
            class: RequirementClass::Safety,
            monitor: Monitor::Monotone(
                Witnesses::Two,
                facts::commits_and_logs_of_leaders,
                monitors::leader_completeness,
            ),
        },
        Requirement {
            name: "monotone-commit",
            aliases: &[],
            text: "a process's commit index lies within its log and never decreases in one \
                   incarnation, and no committed entry is truncated or lost in a restart",
            source: "Ongaro, Ousterhout 2014, 5.3",
            class: RequirementClass::Safety,
            monitor: Monitor::Monotone(
                Witnesses::One,
                facts::commit_index,
                monitors::monotone_commit,
            ),
        },
        Requirement {
            name: "durability",
            aliases: &["no-lost-writes"],
            text: "an acknowledged write is in every state that includes its slot",
            source: "Ongaro 2014, 6.3",
            class: RequirementClass::Safety,
            monitor: Monitor::Monotone(Witnesses::Two, facts::incarnation, monitors::durability),
        },
        Requirement {
            name: "linearizability",
            aliases: &["read-freshness"],
            text: "an operation takes effect after all that had responded when it was invoked, and \
                a read returns the last value written before it",
            source: "Herlihy, Wing 1990",
            class: RequirementClass::Safety,
            monitor: Monitor::Plain(monitors::linearizability),
        },
        Requirement {
            name: "integrity",
            aliases: &[],
            text: "what is applied as a process's command was proposed by that process",
            source: "Schneider 1990",
            class: RequirementClass::Validity,
            monitor: Monitor::Monotone(
                Witnesses::OneWithInputs,
                facts::applied,
                monitors::integrity,
            ),
        },
        Requirement {
            name: "termination",
            aliases: &[],
            text: "every command of a correct member is applied by every correct member; members \
                are those that the log names last, or everybody",
            source: "Schneider 1990",
            class: RequirementClass::Liveness,
            monitor: Monitor::Plain(monitors::termination),
        },
        Requirement {
            name: "uniform-agreement",
            aliases: &[],
            text: "a write that was acknowledged, to a process that crashed since too, is applied \
                by every correct member",
            source: "Hadzilacos, Toueg 1994, on uniform broadcast",
            class: RequirementClass::Liveness,
            monitor: Monitor::Plain(monitors::uniform_agreement),
        },
        Requirement {
            name: "answers",
            aliases: &[],
            text: "every read that a correct member was asked for is answered, unless it crashed \
                since",
            source: "Ongaro 2014, 6.4",
            class: RequirementClass::Liveness,
            monitor: Monitor::Plain(monitors::answers),
        },
        Requirement {
            name: "true-refusals",
            aliases: &[],
            text: "no membership change that was reported as refused takes effect",
            source: "Ongaro 2014, 4",
            class: RequirementClass::Safety,
            monitor: Monitor::Monotone(Witnesses::Two, facts::changes, monitors::true_refusals),
        },
        Requirement {
            name: "results",
            aliases: &[],
            text: "every change that a correct member was asked for is done or refused, unless it \
                crashed since",
            source: "Ongaro 2014, 4",
            class: RequirementClass::Liveness,
            monitor: Monitor::Plain(monitors::results),
        },
        Requirement {
            name: "no-late-writes",
            aliases: &[],
            text: "once a process has reported that it gives up a command, no leader of a later \
                term appends it; a protocol that stores its commands gives up none",
            source: "Aguilera, Frolund 2003, on strict linearizability; etcd",
            class: RequirementClass::Safety,
            monitor: Monitor::Monotone(
                Witnesses::Two,
                facts::logs_and_abandoned_commands,
                monitors::no_late_writes,
            ),
        },
    ];
}
