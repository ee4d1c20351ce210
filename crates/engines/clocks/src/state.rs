//! The discrete part of a global state, which is all but the values of its times.

use std::hash::{Hash, Hasher};

use quorate_kernel::Process;

/// How often something may happen in a run. `None` is any number.
#[derive(Clone, Copy, Debug, Default)]
pub struct Bounds {
    /// The crashes of all processes together.
    pub crashes: Option<u16>,
    /// The restarts of all processes together.
    pub restarts: Option<u16>,
    /// The timers that fire, without actions.
    pub timeouts: Option<u16>,
    /// The last round that a process may enter.
    pub rounds: Option<u16>,
}

/// What the runs of a search have done with time. A bound of the model that concerns nothing of
/// that cannot matter to a proof.
#[derive(Clone, Copy, Debug, Default)]
pub struct ClockUse {
    /// Some process has read its clock.
    pub has_reading: bool,
    /// Some process has restarted, and has read its clock.
    pub has_reading_around_restart: bool,
    /// Some first boot has read the clock, set a timer or sent a message.
    pub has_timed_boot: bool,
}

/// Where a process has read its clock.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub struct Place {
    /// The process whose clock it is.
    pub process: Process,
    /// The file and the line. It is `None` for the reading by which a timer is set.
    pub line: Option<(&'static str, u32)>,
}

/// Something that a protocol does, and that this search cannot follow.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Refusal {
    /// Readings of two processes are compared, and no skew is stated.
    TwoClocks(Place, Place),
    /// More and more time is added to one reading.
    MovingInstant(Place),
    /// A handler reads the clock after a message or an output, and may pause in between.
    ReadingAfterEffect(Place),
    /// One step of this process reads the clock or makes choices without end.
    EndlessStep(Process),
    /// Code of the protocol prints or encodes an instant.
    PrintedInstant,
    /// The id of a timer holds an instant.
    InstantInTimer,
    /// A predicate reads the messages in flight.
    MessagesInPredicate,
    /// A handler tosses the common coin.
    CommonCoin,
}

/// The index of a point in time among those of a zone. The index 0 is the present.
pub(crate) type Variable = usize;

/// The variable of the present.
pub(crate) const NOW: Variable = 0;

/// What has made a variable. All variables of one site are compared with the same constants.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(crate) enum Site {
    /// A handler of this process has read the clock, at the place with this index.
    Reading(Process, u32),
    /// The same, but the clock may have been set back since.
    FormerReading(Process, u32),
    /// This process has set the timer with this index.
    Timer(Process, u32),
    /// A step of this process ends. The variable does not outlive that step.
    End(Process),
    /// The last step of this process has ended, or will end if it pauses before it sets a timer.
    Idle(Process),
    /// Messages were sent. If zones have the values of clocks, each receiver gets a variable of its
    /// own, with what its clock showed then.
    Sent(Option<Process>),
    /// A request has arrived.
    Arrival,
}

impl Site {
    /// Returns the process that has read its clock, if one has.
    pub(crate) fn clock(self) -> Option<Process> {
        match self {
            Self::Reading(who, _) | Self::FormerReading(who, _) => Some(who),
            Self::Timer(who, _) | Self::End(who) => Some(who),
            Self::Idle(_) | Self::Sent(_) | Self::Arrival => None,
        }
    }

    /// Returns true if its variables are values that a handler has read.
    pub(crate) fn is_reading(self) -> bool {
        matches!(self, Self::Reading(..) | Self::FormerReading(..))
    }
}

/// A value of a clock: what it showed at a variable, plus some ticks.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(crate) struct Stamp {
    pub(crate) variable: Variable,
    pub(crate) ticks: i64,
}

impl Stamp {
    pub(crate) fn at(variable: Variable) -> Self {
        Self { variable, ticks: 0 }
    }
}

/// Data of a protocol. The k-th instant of the interned data stands for the k-th stamp, so that
/// data which differs only in its instants has one index, and its steps are computed once.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub(crate) struct Datum {
    pub(crate) index: u32,
    pub(crate) stamps: Vec<Stamp>,
}

/// The step of a path that has made a message or a timer, and its index among those of that step.
/// It only serves to name it in a counterexample, so it is no part of the state.
#[derive(Clone, Copy, Eq, Debug)]
pub(crate) struct Origin {
    pub(crate) step: usize,
    pub(crate) index: usize,
}

impl PartialEq for Origin {
    fn eq(&self, _: &Self) -> bool {
        true
    }
}

impl Hash for Origin {
    fn hash<H: Hasher>(&self, _: &mut H) {}
}

/// A running timer, or an enabled action.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(crate) struct Timer {
    pub(crate) index: u32,
    /// What the clock shows when it is due. An action has no deadline.
    pub(crate) deadline: Option<Stamp>,
    pub(crate) origin: Origin,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(crate) struct Message {
    pub(crate) from: Process,
    pub(crate) to: Process,
    pub(crate) content: Datum,
    /// When it was sent. That is forgotten once only duplicates are left, and their delay is free.
    pub(crate) sent: Option<Variable>,
    /// When its receiver has booted, if it has waited for that. Its delay is bounded from then on.
    pub(crate) waited_until: Option<Variable>,
    /// Whether a step may lose it. That is false wherever a loss is the same as a long delay.
    pub(crate) may_be_lost: bool,
    pub(crate) origin: Origin,
}

impl Message {
    /// Returns the time from which the bound on its delay counts, unless that is forgotten.
    pub(crate) fn delayed_since(&self) -> Option<Variable> {
        self.waited_until.or(self.sent)
    }
}

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(crate) struct Node {
    pub(crate) is_up: bool,
    /// The volatile state and the stable storage.
    pub(crate) local: Datum,
    /// They are sorted by their index.
    pub(crate) timers: Vec<Timer>,
    /// The number of requests that it has handled.
    pub(crate) requests: usize,
    /// When the request has arrived in whose step it pauses. If its first boot is still to come, it
    /// is the time 0.
    pub(crate) arrival: Option<Variable>,
    /// When its last step ends, if that may be still to come, or if its next one may read the clock
    /// earlier than it ends.
    pub(crate) idle: Option<Variable>,
}

impl Node {
    /// Returns true if its first boot is late.
    pub(crate) fn is_booting(&self) -> bool {
        !self.is_up && self.arrival.is_some()
    }
}

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(crate) struct State {
    /// The index of the vector of inputs.
    pub(crate) inputs: usize,
    /// The number of processes that have begun their first boot, which all do at time 0.
    pub(crate) booted: usize,
    pub(crate) nodes: Vec<Node>,
    /// They are sorted by their link. A FIFO link has its oldest message first.
    pub(crate) messages: Vec<Message>,
    pub(crate) observations: Datum,
    /// Each of these three is counted only if it has a bound.
    pub(crate) crashes: u16,
    pub(crate) restarts: u16,
    pub(crate) timeouts: u16,
    /// The site of each variable but [`NOW`].
    pub(crate) sites: Vec<Site>,
}

impl State {
    /// Returns true if all processes have begun their first boot.
    pub(crate) fn has_booted(&self) -> bool {
        self.booted == self.nodes.len()
    }

    /// Returns true if a process has crashed, and has not restarted.
    pub(crate) fn is_down(&self, who: Process) -> bool {
        let node = &self.nodes[who.index()];
        who.index() < self.booted && !node.is_up && !node.is_booting()
    }

    /// Drops the variables that nothing holds, and numbers the others by their first occurrence.
    /// `sites` has those of the old numbers. Returns the old number of each variable.
    pub(crate) fn renumber(&mut self, sites: &[Site]) -> Vec<Variable> {
        let mut kept = vec![NOW];
        let mut rename = |variable: &mut Variable| {
            *variable = kept.iter().position(|old| old == variable).unwrap_or_else(|| {
                kept.push(*variable);
                kept.len() - 1
            });
        };

        for node in &mut self.nodes {
            let deadlines = node.timers.iter_mut().filter_map(|timer| timer.deadline.as_mut());
            for stamp in node.local.stamps.iter_mut().chain(deadlines) {
                rename(&mut stamp.variable);
            }
            node.arrival.iter_mut().chain(&mut node.idle).for_each(&mut rename);
        }
        for message in &mut self.messages {
            for stamp in &mut message.content.stamps {
                rename(&mut stamp.variable);
            }
            message.sent.iter_mut().chain(&mut message.waited_until).for_each(&mut rename);
        }
        for stamp in &mut self.observations.stamps {
            rename(&mut stamp.variable);
        }

        self.sites = kept[1..].iter().map(|old| sites[old - 1]).collect();
        kept
    }
}
