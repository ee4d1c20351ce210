//! Scripts: the events of a run that are given, and not drawn from its seed.
//!
//! A run is either in synchronous rounds, where an event has a round, or on a network, where it has
//! a time. A *traitor* is a Byzantine process, and a *lie* is what it sends in place of an honest
//! message. *GST* is the global stabilisation time, after which the network is timely.
//!
//! Processes are numbers, as in a trace. Times are ticks, which are microseconds.
// The comment of a variant explains its fields.
#![allow(missing_docs)]

mod plan;
mod read;
mod write;

use std::collections::BTreeSet;
use std::mem::discriminant;

pub(crate) use self::plan::{after_any_end, set_of};
pub(crate) use self::read::{KINDS, read_event, read_id};
pub use self::write::ticks_text;
pub use quorate_kernel::read_ticks;
use quorate_simulator::MessageId;
pub use quorate_simulator::NEVER;
use quorate_simulator::semantics::ByzantineStrategy;
use serde::{Deserialize, Serialize};

/// A scripted run. Every run that an engine finds can be written as one.
///
/// As text it has an event on each line: its kind, and what the option of that name takes.
///
/// ```
/// use quorate::script::{Event, Script};
///
/// let mut script: Script = "crash p0@3ms\nrestart p0@1s".parse()?;
/// script.events.retain(|event| !matches!(event, Event::Restart { .. }));
/// assert_eq!(script.to_string(), "crash p0@3ms\n");
/// # Ok::<(), quorate::Error>(())
/// ```
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(transparent)]
pub struct Script {
    /// The events of the script. Events with the same time happen in this order.
    pub events: Vec<Event>,
}

/// One line of a script.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[cfg_attr(feature = "typescript", derive(ts_rs::TS))]
#[serde(rename_all = "kebab-case", deny_unknown_fields)]
pub enum Event {
    /// A process is Byzantine, and follows a strategy where no lie is given.
    Traitor { process: u16, strategy: Strategy },
    /// A process counts as faulty, even if it follows the protocol.
    Faulty { process: u16 },
    /// A Byzantine process has a second copy. The k-th copy of a script is process n + k.
    Twin { process: u16, input: Option<String> },
    /// A process crashes between steps or `within` one, and its disk loses its last records.
    Crash { process: u16, at: Moment, within: Option<Step>, lost_records: u32 },
    /// A process that is down starts again from its disk.
    Restart { process: u16, at: u64 },
    /// The links between the sides are cut at `from`, and heal at `until`. If it is `one_way`, only
    /// those from the first of two sides to the second are.
    Partition { sides: Vec<Vec<u16>>, one_way: bool, from: Option<u64>, until: Option<u64> },
    /// A process takes no steps for a while.
    Pause { process: u16, from: u64, until: u64 },
    /// A clock jumps forwards.
    ClockStep { process: u16, at: u64, ticks: i64 },
    /// A clock runs fast from now on, by parts per million.
    ClockDrift { process: u16, at: u64, ppm: i32 },
    /// A bit flips. Without `bit`, the seed chooses one in rounds, and it is the first elsewhere.
    Flip { process: u16, at: Moment, target: Target, bit: Option<u32> },
    /// A Byzantine process sends something else.
    Lie { message: Message, content: Lie },
    /// The sender omits a message.
    Omit { message: Message },
    /// The receiver omits a message, which arrives after `delay`.
    OmitReceive { message: Message, delay: Option<u64> },
    /// A message arrives once after each of the delays. Without any, it is lost.
    Deliver { message: Message, delays: Vec<u64> },
    /// A process gets a request for a value.
    Request { process: u16, at: u64, value: String },
    /// The request with this number, of those that the inputs give, comes now. The others do not.
    Input { process: u16, at: u64, number: u32 },
    /// None of the requests comes that the inputs give.
    NoInput,
    /// The random choices of a process have these results, from number `first` on.
    Choices { process: u16, first: u32, results: Vec<u32> },
    /// Whether other choices take their first option, or are random.
    FirstChoices(bool),
    /// A toss of the common coin has this result.
    Coin { toss: u64, heads: bool },
    /// The timer with this number, of those that a process sets, runs for so long.
    Timeout { process: u16, number: u32, ticks: u64 },
    /// The range of the delays that are not given.
    Delay { min: u64, max: u64 },
    /// The bound on delays that the protocol relies on, if it is not the end of that range.
    DelayBound(u64),
    /// So many messages in a thousand take up to `factor` times as long.
    Slow { permille: u32, factor: u32 },
    /// So many messages in a thousand are lost before GST.
    Loss(u32),
    /// So many messages in a thousand are duplicated before GST.
    Duplicate(u32),
    /// So many in a thousand are lost of the messages in flight from a process that crashes.
    CrashLoss(u32),
    /// The global stabilisation time.
    Gst(u64),
    /// The start of a cycle, which lasts until the end and can repeat for ever.
    Cycle(u64),
    /// The latest end of the run.
    Until(u64),
}

/// When something happens.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
#[cfg_attr(feature = "typescript", derive(ts_rs::TS))]
#[serde(rename_all = "kebab-case")]
pub enum Moment {
    /// The event happens in this round, counted from 1.
    Round(u16),
    /// The event happens at this time.
    Time(u64),
}

/// How far the step gets in which a process crashes.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[cfg_attr(feature = "typescript", derive(ts_rs::TS))]
#[serde(default, deny_unknown_fields)]
pub struct Step {
    /// The number of steps that store or send something, and are completed before this step.
    pub skip: u32,
    /// The number of the step's records that reach the disk, if not all do.
    pub stored: Option<u32>,
    /// The processes that get the step's messages, if all records reach the disk.
    pub reached: Vec<u16>,
}

/// One message of a run.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[cfg_attr(feature = "typescript", derive(ts_rs::TS))]
#[serde(deny_unknown_fields)]
pub struct Message {
    pub from: u16,
    pub to: u16,
    pub which: Which,
}

/// Which message of a link is meant.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[cfg_attr(feature = "typescript", derive(ts_rs::TS))]
#[serde(rename_all = "kebab-case")]
pub enum Which {
    /// The message is the one that is sent in this round.
    Round(u16),
    /// The message has this number on its link, counted from 0.
    Number(u32),
    /// The message is one that a traitor adds at this time.
    Added(u64),
}

/// Where a bit flips.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[cfg_attr(feature = "typescript", derive(ts_rs::TS))]
#[serde(rename_all = "kebab-case", deny_unknown_fields)]
pub enum Target {
    /// The bit flips in the state of the process.
    State,
    /// The bit flips in a message, after `skip` others have passed on its link.
    Message { to: u16, skip: u32 },
    /// The bit flips in the stored record with this number.
    Record(u32),
}

/// What a traitor sends.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[cfg_attr(feature = "typescript", derive(ts_rs::TS))]
#[serde(rename_all = "kebab-case")]
pub enum Lie {
    /// The traitor sends nothing.
    Silence,
    /// The traitor sends the message with this label.
    Label(String),
    /// The traitor sends the message with this index among the protocol's lies.
    Index(Vec<u32>),
    /// The traitor sends the lie that this seed chooses among the protocol's lies.
    Random(u64),
    /// The traitor sends the honest message, with the bit flipped that this seed chooses.
    Flip(u64),
    /// The traitor sends the first lie to one half of the group, and the last to the other.
    Equivocate,
}

/// How a traitor behaves.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[cfg_attr(feature = "typescript", derive(ts_rs::TS))]
#[serde(rename_all = "kebab-case")]
pub enum Strategy {
    /// The traitor behaves as badly as a search can find.
    Worst,
    /// The traitor sends nothing.
    Silent,
    /// The traitor lies at random.
    Random,
    /// The traitor tells the two halves of the group different things.
    Equivocate,
    /// The traitor flips a bit in each message.
    Flip,
}

impl From<Strategy> for ByzantineStrategy {
    /// Maps `Worst` to random lies, since the worst behaviour is searched for among those.
    fn from(strategy: Strategy) -> Self {
        match strategy {
            Strategy::Worst | Strategy::Random => Self::Random,
            Strategy::Silent => Self::Silent,
            Strategy::Equivocate => Self::Equivocate,
            Strategy::Flip => Self::Flip,
        }
    }
}

impl From<ByzantineStrategy> for Strategy {
    fn from(strategy: ByzantineStrategy) -> Self {
        match strategy {
            ByzantineStrategy::Random => Self::Random,
            ByzantineStrategy::Silent => Self::Silent,
            ByzantineStrategy::Equivocate => Self::Equivocate,
            ByzantineStrategy::Flip => Self::Flip,
        }
    }
}

impl From<MessageId> for Message {
    fn from(MessageId { from, to, number }: MessageId) -> Self {
        Self { from: from.0, to: to.0, which: Which::Number(number) }
    }
}

impl Script {
    /// Returns the events.
    pub fn iter(&self) -> std::slice::Iter<'_, Event> {
        self.events.iter()
    }

    /// Adds an event. An event that is about the whole run replaces an earlier one of its kind.
    pub fn push(&mut self, event: Event) {
        // A run has many tosses of the coin, and a partition with empty sides names no process.
        let is_about_whole_run = event.processes().is_empty()
            && !matches!(event, Event::Coin { .. } | Event::Partition { .. });
        if is_about_whole_run {
            self.events.retain(|earlier| discriminant(earlier) != discriminant(&event));
        }
        self.events.push(event);
    }
}

impl Extend<Event> for Script {
    fn extend<I: IntoIterator<Item = Event>>(&mut self, events: I) {
        for event in events {
            self.push(event);
        }
    }
}

impl FromIterator<Event> for Script {
    fn from_iter<I: IntoIterator<Item = Event>>(events: I) -> Self {
        Self { events: events.into_iter().collect() }
    }
}

impl Event {
    /// Creates a crash in a round, whose messages reach only some processes.
    pub fn crash_in_round(process: u16, round: u16, reached: Vec<u16>) -> Self {
        let within = (!reached.is_empty()).then(|| Step { reached, ..Step::default() });
        Self::Crash { process, at: Moment::Round(round), within, lost_records: 0 }
    }

    /// Returns the message that the event is about.
    pub fn message(&self) -> Option<Message> {
        match self {
            Self::Lie { message, .. }
            | Self::Omit { message }
            | Self::OmitReceive { message, .. }
            | Self::Deliver { message, .. } => Some(*message),
            _ => None,
        }
    }

    /// Returns when the event begins, if it has a time or a round.
    pub fn moment(&self) -> Option<Moment> {
        match self {
            Self::Crash { at, .. } | Self::Flip { at, .. } => Some(*at),
            Self::Restart { at, .. }
            | Self::Pause { from: at, .. }
            | Self::ClockStep { at, .. }
            | Self::ClockDrift { at, .. }
            | Self::Request { at, .. }
            | Self::Input { at, .. }
            | Self::Gst(at)
            | Self::Cycle(at)
            | Self::Until(at) => Some(Moment::Time(*at)),
            Self::Partition { from, until, .. } => from.or(*until).map(Moment::Time),
            _ => match self.message()?.which {
                Which::Round(round) => Some(Moment::Round(round)),
                Which::Added(at) => Some(Moment::Time(at)),
                Which::Number(_) => None,
            },
        }
    }

    /// Returns the processes that the event names. The one at which it happens, or the sender, is
    /// the first.
    pub fn processes(&self) -> Vec<u16> {
        match self {
            Self::Crash { process, within: Some(step), .. } => {
                [&[*process], &step.reached[..]].concat()
            }
            Self::Flip { process, target: Target::Message { to, .. }, .. } => vec![*process, *to],
            Self::Partition { sides, .. } => sides.concat(),
            Self::Traitor { process, .. }
            | Self::Faulty { process }
            | Self::Twin { process, .. }
            | Self::Crash { process, .. }
            | Self::Restart { process, .. }
            | Self::Pause { process, .. }
            | Self::ClockStep { process, .. }
            | Self::ClockDrift { process, .. }
            | Self::Flip { process, .. }
            | Self::Request { process, .. }
            | Self::Input { process, .. }
            | Self::Choices { process, .. }
            | Self::Timeout { process, .. } => vec![*process],
            _ => self.message().map_or(Vec::new(), |message| vec![message.from, message.to]),
        }
    }

    /// Returns true if the event can happen only on a network, and not in synchronous rounds.
    pub(crate) fn needs_network(&self) -> bool {
        !matches!(self, Self::Traitor { .. } | Self::Faulty { .. })
            && !matches!(self.moment(), Some(Moment::Round(_)))
    }

    /// Says what is wrong with an event that can happen in no run. The text continues a sentence
    /// whose subject is the event.
    pub(crate) fn flaw(&self) -> Option<&'static str> {
        if self.moment() == Some(Moment::Round(0)) {
            return Some("names no round: rounds are 1, 2, ...");
        }

        // An event that was built in code must keep to the ranges of an event that was read.
        let read_back = read_event(self.kind(), &self.to_string(), &mut read_id);
        if read_back.as_ref() != Ok(self) {
            return Some("has a field that is out of range");
        }

        if !self.needs_network() && self.has_timed_details() {
            return Some("needs a time, and not a round");
        }

        match self {
            Self::Pause { from, until, .. }
            | Self::Partition { from: Some(from), until: Some(until), .. }
                if from >= until =>
            {
                Some("ends before it begins")
            }
            Self::Partition { sides, one_way, from, until } => {
                self.partition_flaw(sides, *one_way, from.is_some() && until.is_some())
            }
            Self::Delay { min, max } if *max == 0 || min > max => {
                Some("is not a delay: it must be more than 0, with the larger time last")
            }
            Self::DelayBound(0) => Some("is not a bound: it must be more than 0"),
            Self::Crash { .. } => None,
            _ => self.message_flaw(),
        }
    }

    /// Returns true if the event has a detail that synchronous rounds cannot express.
    fn has_timed_details(&self) -> bool {
        match self {
            Self::Crash { within, lost_records, .. } => {
                let counts_steps_or_records = |step: &Step| step.skip > 0 || step.stored.is_some();
                *lost_records > 0 || within.as_ref().is_some_and(counts_steps_or_records)
            }
            Self::Flip { target, .. } => {
                matches!(target, Target::Record(_) | Target::Message { skip: 1.., .. })
            }
            Self::OmitReceive { delay, .. } => delay.is_some(),
            Self::Lie { content, .. } => {
                matches!(content, Lie::Random(_) | Lie::Flip(_) | Lie::Equivocate)
            }
            _ => false,
        }
    }

    /// Says what is wrong with the sides of this event, which is a partition.
    fn partition_flaw(
        &self,
        sides: &[Vec<u16>],
        one_way: bool,
        has_both_times: bool,
    ) -> Option<&'static str> {
        if sides.len() < 2 {
            return Some("has one side only: write 'p0,p1|p2,p3@100ms..2s'");
        }

        // A random run may cut or heal no link, and its script has such an event in one direction.
        let may_be_empty = one_way && !has_both_times;
        if !may_be_empty && sides.iter().any(Vec::is_empty) {
            return Some("has an empty side");
        }

        if one_way && sides.len() > 2 {
            return Some("has more than two sides: write 'p0>p1,p2@100ms..2s'");
        }
        if !one_way && self.names_process_twice() {
            return Some("has a process on two sides");
        }
        None
    }

    /// Says what is wrong with the way in which the event names a message, if it names one.
    fn message_flaw(&self) -> Option<&'static str> {
        let is_in_round = !self.needs_network();
        let is_added = matches!(self.message(), Some(Message { which: Which::Added(_), .. }));

        // Only a lie can add a message.
        if is_added && let Self::Lie { content, .. } = self {
            return match content {
                Lie::Label(_) => Some(
                    "adds a message, which must be given by its index among the lies, as in =#0",
                ),
                _ => None,
            };
        }
        if is_added || (is_in_round && matches!(self, Self::Deliver { .. })) {
            return Some("names no message: write 'p0>p1#2' for the third from p0 to p1");
        }

        // On a network such a message can fail: in a long chain of messages of a process to itself,
        // the later ones pass through the network.
        if is_in_round && self.names_process_twice() {
            return Some("is about a message of a process to itself, which cannot fail");
        }
        None
    }

    fn names_process_twice(&self) -> bool {
        let named = self.processes();
        named.iter().collect::<BTreeSet<_>>().len() < named.len()
    }
}
