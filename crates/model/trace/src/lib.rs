//! The trace format: a run as data, written by every engine and read by every renderer.
//!
//! On disk a trace is JSON Lines: the [`Header`], then each [`Event`] in index order, then the
//! [`Footer`]. The events also carry the schedule: a replay reruns the protocol with the faults in
//! the trace and must reproduce the same bytes.
#![no_std]

extern crate alloc;

pub mod drawing;
mod keywords;
mod outcome;
pub mod text;
pub mod validator;

use alloc::collections::BTreeMap;
use alloc::string::{String, ToString};
use alloc::vec::Vec;

pub use keywords::{Fault, FaultKinds, LossCause, UnsentCause};
pub use outcome::Outcome;
pub use quorate_kernel::{ClockModel, Faults, Links, RequirementClass, Timing};
use serde::{Deserialize, Serialize};

mod plan;

pub use plan::{
    FaultEventRecord, LieChoiceRecord, LinkModelRecord, MessageOutcomeRecord, RunPlanRecord,
    StepRecord,
};

/// The name that identifies the trace file format in a trace's header.
pub const SCHEMA: &str = "quorate/trace";
/// The version number of the trace file format.
pub const VERSION: u32 = 1;

/// The complete record of one run: header, events and footer.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Trace {
    /// The protocol, group and system model of the run.
    pub header: Header,
    /// The events of the run, in order.
    pub events: Vec<Event>,
    /// The verdicts and the cost of the run.
    pub footer: Footer,
}

/// The first line of a trace: the protocol, the group and the system model.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Header {
    /// The name that identifies the trace file format, always [`SCHEMA`].
    pub schema: String,
    /// The version number of the trace file format, always [`VERSION`].
    pub version: u32,
    /// The name of the protocol that was run, as `quorate list` shows it.
    pub protocol: String,
    /// The name of the problem that the protocol solves.
    pub problem: String,
    /// The number of processes in the traced run.
    pub n: u16,
    /// The number of faulty processes that the protocol is configured to tolerate.
    pub f: u16,
    /// The timing and fault assumptions.
    pub model: TraceModel,
    /// The seed of the run's random choices.
    pub seed: u64,
    /// The version of the program that wrote the trace.
    pub build: String,
    /// Whether real processes made the run, so that the simulator cannot repeat it.
    #[serde(default, skip_serializing_if = "core::ops::Not::not")]
    pub observed: bool,
    /// The round after which a run in synchronous rounds ends. In a message-passing run it is 0,
    /// unless a synchronous protocol runs in timed rounds and their number was specified.
    pub rounds: u16,
    /// The names of the values that may be proposed, in order.
    pub values: Vec<String>,
    /// The names of the first processes, if the question gave any. The texts of the events use
    /// them.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub names: Vec<String>,
    /// The faults of the group and of each role, in the order of their processes. It is empty if
    /// the protocol has no roles.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub roles: Vec<RoleRecord>,
    /// The protocol-specific parameters of the run, as given by `--set KEY=VALUE`.
    pub settings: BTreeMap<String, String>,
    /// The name of the mutant (a variant of the protocol with a deliberate bug) that was run, if
    /// any.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub mutant: Option<String>,
    /// The distinguished process, such as the commander or the first king, if there is one.
    pub special: Option<DistinguishedProcess>,
    /// The id and text of each rule of the protocol's pseudocode. Events refer to them by id.
    pub rules: Vec<RuleText>,
    /// The processes that are faulty in the run, each with its kind of fault.
    pub faulty: Vec<FaultyProcess>,
    /// The command line that reproduces this run.
    pub reproduce: String,
    /// The timing and link assumptions of a message-passing run; `None` for synchronous rounds.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub time: Option<TimingAssumptions>,
}

impl Header {
    /// Returns the name of a process, or its id, such as `p1`, if it has none.
    pub fn name(&self, process: u16) -> String {
        let name = self.names.get(usize::from(process)).cloned();
        name.unwrap_or_else(|| quorate_kernel::Process(process).to_string())
    }
}

/// How the processes of one role may fail.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct RoleRecord {
    /// The number of its processes.
    pub count: u16,
    /// How many of them may fail for good.
    pub f: u16,
    /// Whether they may crash and restart.
    pub restarts: bool,
}

/// The timing and link assumptions of a message-passing run. Times are in ticks from the start of
/// the run.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct TimingAssumptions {
    /// The number of ticks per millisecond.
    pub ticks_per_ms: u64,
    /// The bound on message delay in ticks, for the periods in which the timing model has one.
    pub delay_ticks: u64,
    /// The global stabilisation time (GST), in ticks. From then on links lose and duplicate no
    /// messages at random and, under partial synchrony, the delay bound holds.
    pub gst: u64,
    /// The time at which the run ended, in ticks.
    pub end_time: u64,
    /// The length of a round in ticks, if a synchronous protocol was run in timed rounds.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub round_ticks: Option<u64>,
    /// The delivery guarantee of the links.
    #[serde(with = "keywords")]
    pub links: Links,
    /// True if a link delivers in the order of sending.
    pub fifo: bool,
    /// Whether lossy links never duplicate messages.
    #[serde(default, skip_serializing_if = "core::ops::Not::not")]
    pub no_duplicates: bool,
    /// Whether a message of a process to itself travels like any other.
    #[serde(default, skip_serializing_if = "core::ops::Not::not")]
    pub queues_self_messages: bool,
    /// Whether crashed processes may restart.
    pub restarts: bool,
    /// Whether a disk may lose writes that it acknowledged.
    pub lossy_disks: bool,
    /// The bounds on drift, pauses and skew, if the model has clocks.
    #[serde(default, with = "clocks", skip_serializing_if = "Option::is_none")]
    pub clocks: Option<ClockModel>,
    /// Whether the run is complete, so that all liveness obligations were due by its end.
    pub complete: bool,
    /// The requests, faults and scripted choices from which the simulator can replay the run. It is
    /// empty in a trace of a real cluster.
    #[serde(default)]
    pub plan: RunPlanRecord,
}

/// The system model of a run, as recorded in the trace header.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct TraceModel {
    /// What is assumed about delays.
    #[serde(with = "keywords")]
    pub timing: Timing,
    /// What may fail. It is `None` in the trace of an external program, which has no fault model.
    #[serde(with = "keywords")]
    pub faults: Option<FaultKinds>,
    /// True if messages carry signatures that cannot be forged.
    pub signed: bool,
    /// The error-detecting or error-correcting code, in the syntax of `--protect`; empty for none.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub protection: String,
}

/// The process with a distinguished role in the protocol, such as the commander.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct DistinguishedProcess {
    /// The id of the process that has the special role, such as commander.
    pub process: u16,
    /// The name of the process's special role in the protocol, such as `commander` or `king`.
    pub part: String,
}

/// The id and text of one rule of the protocol's pseudocode, as stored in a trace header.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct RuleText {
    /// The id of the pseudocode rule, such as its number in the paper.
    pub id: String,
    /// The text of the pseudocode rule.
    pub text: String,
}

/// A process that fails, or that a bit flip hits, in this run.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct FaultyProcess {
    /// The id of the faulty process.
    pub process: u16,
    /// The way in which the process is faulty.
    pub kind: Fault,
}

/// One event of a run, at one process.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Event {
    /// The event's index in the trace, from 0.
    pub i: u32,
    /// The synchronous round in which the event occurred; 0 before the first round and in
    /// message-passing runs.
    #[serde(default)]
    pub round: u16,
    /// The time at which the event occurred, in ticks; `None` in synchronous rounds.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub at: Option<u64>,
    /// What the clock of the process shows at that time, in ticks, if the model has clocks.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub clock: Option<i64>,
    /// The process at which the event occurred.
    pub process: u16,
    /// The copy of the process, from 0, if a traitor is simulated by twins (several honest copies).
    #[serde(default, skip_serializing_if = "is_first")]
    pub copy: u16,
    /// The kind of event and its details.
    #[serde(flatten)]
    pub kind: EventKind,
    /// The ids of the protocol's pseudocode rules that fired in this event's step.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub rules: Vec<String>,
    /// How it is drawn, if the run was recorded by this program.
    #[serde(skip)]
    pub drawing: drawing::Drawing,
}

/// The kinds of events in a trace, with their details.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(tag = "event", rename_all = "kebab-case")]
pub enum EventKind {
    /// The process received a value to propose.
    Input {
        /// The display name of the value that the process is to propose.
        value: String,
    },
    /// The process sent a message.
    Send {
        /// The process to which the message was sent.
        to: u16,
        /// The message that was sent, as display text.
        message: String,
        /// For a lie, the message that an honest process would have sent; empty if it would have
        /// sent none.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        honest: Option<String>,
        /// For a Byzantine message, its mixed-radix index among the lies that the protocol declares
        /// possible.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        lie_index: Option<Vec<u32>>,
        /// For a corrupted message, the flipped bits and the original content.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        flipped: Option<MessageFlip>,
        /// The number of messages of the published protocol that this message counts as.
        #[serde(default = "one", skip_serializing_if = "is_one")]
        count: u64,
        /// Whether a traitor sent the message spontaneously, where an honest process sends nothing.
        #[serde(default, skip_serializing_if = "core::ops::Not::not")]
        spontaneous: bool,
    },
    /// The process failed to send a message that the protocol prescribes.
    Unsent {
        /// The process to which the unsent message was addressed.
        to: u16,
        /// The message that was not sent, as display text.
        message: String,
        /// The reason why the message was not sent.
        cause: UnsentCause,
    },
    /// The process received a message.
    Receive {
        /// The process that sent the received message.
        from: u16,
        /// The index of the trace event in which the received message was sent.
        sent: u32,
    },
    /// The process omitted to receive a message that was sent to it (a receive omission). In
    /// synchronous rounds, this also stands for a loss on a lossy link.
    Missed {
        /// The process that sent the message that the receiver omitted to receive.
        from: u16,
        /// The index of the trace event in which the missed message was sent.
        sent: u32,
    },
    /// The process crashed, possibly in the middle of sending.
    Crash {
        /// The processes to which the crashing process's last messages were still sent.
        reached: Vec<u16>,
        /// In a message-passing run, the point within a step at which the process crashed; `None`
        /// if between steps.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        within: Option<CrashPoint>,
        /// The number of acknowledged records that the process's disk lost in the crash.
        #[serde(default, skip_serializing_if = "is_none_lost")]
        forgotten: u32,
    },
    /// The process booted for the first time, and later than the time 0.
    Boot,
    /// The process restarted from stable storage.
    Restart {
        /// The number of records that the restarting process recovered from its disk.
        records: u32,
    },
    /// The process was paused without noticing, as in a garbage collection pause.
    Pause {
        /// The length of the pause, in ticks.
        ticks: u64,
    },
    /// The process goes on with a step in which it has paused. The effects of that step follow.
    Resume,
    /// The process's clock jumped, so that its timers fire earlier (or later, if negative).
    Step {
        /// The amount by which the clock jumped forwards, in ticks; negative for backwards.
        ticks: i64,
    },
    /// The process's clock began to run fast (or slow, if negative).
    Drift {
        /// The rate at which the clock runs fast, in parts per million; negative for slow.
        ppm: i32,
    },
    /// The process received a client request.
    Request {
        /// The client's request, as display text.
        request: String,
        /// The index of the client request among all those of the run.
        number: u32,
    },
    /// A message to the process was lost in transit.
    Lost {
        /// The process that sent the lost message.
        from: u16,
        /// The index of the trace event in which the lost message was sent.
        sent: u32,
        /// The reason why the message was lost.
        cause: LossCause,
    },
    /// The process received a duplicate of a message.
    Duplicate {
        /// The process that sent the duplicated message.
        from: u16,
        /// The index of the trace event in which the duplicated message was sent.
        sent: u32,
    },
    /// One of the process's timers fired.
    Timer {
        /// The id of the timer that fired, as display text.
        timer: String,
        /// Whether this is an action, which a process may take at any time, and no timeout.
        #[serde(default, skip_serializing_if = "core::ops::Not::not")]
        spontaneous: bool,
    },
    /// The process wrote records to stable storage.
    Store {
        /// The records that the process wrote to stable storage, as display text.
        records: Vec<String>,
    },
    /// The process made a local random choice.
    Choose {
        /// The number of options among which the process chose at random.
        options: u32,
        /// The index of the option that the random choice gave, from 0.
        chosen: u32,
    },
    /// The process tossed the common coin.
    Toss {
        /// The number that identifies this toss of the common coin. All processes get the same
        /// result for it.
        toss: u64,
        /// The value that the common coin showed in this toss.
        coin: bool,
    },
    /// The process produced an output other than a decision.
    Output {
        /// The process's output, such as a delivery or an applied command, as display text.
        value: String,
    },
    /// The directed links from `from` to `to` were cut, as in a partition. Messages on them are
    /// lost, or held until the links heal if links are reliable.
    Cut {
        /// The sending ends of the cut links.
        from: Vec<u16>,
        /// The receiving ends of the cut links.
        to: Vec<u16>,
    },
    /// The directed links from `from` to `to` were restored.
    Heal {
        /// The sending ends of the restored links.
        from: Vec<u16>,
        /// The receiving ends of the restored links.
        to: Vec<u16>,
    },
    /// The process detected that an assumption of the system model was violated.
    Broken {
        /// A description of the violated assumption.
        assumption: String,
    },
    /// A bit flipped in a record on the process's disk.
    FlipRecord {
        /// The index of the disk record in which the bit flipped, from 0.
        record: u32,
        /// The index of the flipped bit in the encoded disk record.
        bit: u32,
        /// The disk record before the bit flip, as display text.
        before: String,
        /// The disk record after the bit flip, as display text.
        after: String,
    },
    /// A bit flipped in the process's volatile state. In synchronous rounds this happens at the
    /// beginning of the round.
    Flip {
        /// The index of the flipped bit, within the codeword if the state is protected.
        bit: u32,
        /// The first affected field of the state before the bit flip, as `name = value`. It is
        /// empty if no field changed, and in all but the last of several simultaneous flips.
        before: String,
        /// The first affected field of the state after the bit flip, as `name = value`. It is empty
        /// if no field changed, and in all but the last of several simultaneous flips.
        after: String,
    },
    /// The process decided a value.
    Decide {
        /// The display name of the decided value.
        value: String,
    },
    /// The process obtained proof that another process is Byzantine.
    Expose {
        /// The process that is proved to be Byzantine.
        liar: u16,
        /// A description of the evidence that the accused process is Byzantine.
        evidence: String,
    },
    /// The process's state at the end of a round or step.
    State {
        /// The fields of the process's state as (name, display text): all in the order of a state
        /// table, or only the changed ones.
        fields: Vec<(String, String)>,
        /// The (name, value) of intermediate results of the step that are not part of the state.
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        computed: Vec<(String, String)>,
    },
}

/// The point within a step at which a process crashed.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct CrashPoint {
    /// The number of records that the step interrupted by the crash tried to store.
    pub records: u32,
    /// The number of the interrupted step's records, counted from the first, that reached the disk
    /// before the crash.
    pub stored: u32,
    /// The number of messages that the interrupted step tried to send. Only those to the processes
    /// in the crash event's `reached` were sent.
    pub messages: u32,
}

/// Writes the model of time as a question does, such as `drift=1%,pause=20ms`.
mod clocks {
    use alloc::string::{String, ToString};

    use quorate_kernel::{ClockModel, Clocks};
    use serde::de::Error;
    use serde::{Deserialize, Deserializer, Serialize, Serializer};

    pub(super) fn serialize<S: Serializer>(
        model: &Option<ClockModel>,
        to: S,
    ) -> Result<S::Ok, S::Error> {
        model.map(|model| model.declared().to_string()).serialize(to)
    }

    pub(super) fn deserialize<'de, D: Deserializer<'de>>(
        from: D,
    ) -> Result<Option<ClockModel>, D::Error> {
        let clocks: Clocks = String::deserialize(from)?.parse().map_err(D::Error::custom)?;
        Ok(Some(clocks.model()))
    }
}

fn is_first(copy: &u16) -> bool {
    *copy == 0
}

fn is_none_lost(count: &u32) -> bool {
    *count == 0
}

fn one() -> u64 {
    1
}

fn is_one(count: &u64) -> bool {
    *count == 1
}

/// The bits that flipped in a message in transit.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct MessageFlip {
    /// The index of the flipped bit in the message, or in its codeword if it has one.
    pub bit: u32,
    /// The indices of any further bits that flipped in the same message.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub also: Vec<u32>,
    /// The message before the bit flip, as display text.
    pub before: String,
}

/// The last line of a trace: the verdicts and the cost of the run.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Footer {
    /// The verdict on the run over all checked requirements.
    #[serde(with = "keywords")]
    pub verdict: Outcome,
    /// The verdict on each requirement that was checked.
    pub requirements: Vec<RequirementVerdict>,
    /// The round in which the last correct process decided. If one never did, it is the number of
    /// rounds run in a synchronous run, and 0 in a message-passing run.
    pub rounds: u16,
    /// The number of messages that went between different processes.
    pub messages: u64,
    /// The total size in bits of the messages between different processes.
    pub bits: u64,
    /// In a message-passing run, the time in ticks of the last output of a correct process, if each
    /// produced one. In a trace of `quorate drive`, it is the time of the last event.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub done_at: Option<u64>,
}

/// The verdict on one requirement in one run.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct RequirementVerdict {
    /// The name of the checked requirement, such as `agreement`.
    pub name: String,
    /// The statement of the checked requirement, in prose.
    pub text: String,
    /// The verdict on this requirement in this run.
    #[serde(with = "keywords")]
    pub verdict: Outcome,
    /// The processes that show the violation; two where two disagree.
    pub witnesses: Vec<u16>,
    /// The explanation of the violation; empty if the requirement holds.
    pub because: String,
    /// The indices of the events that exhibit the violation: decisions, other outputs, inputs or
    /// requests.
    pub events: Vec<u32>,
    /// Whether the requirement is one of safety or of liveness, if that is known.
    #[serde(default, with = "keywords", skip_serializing_if = "Option::is_none")]
    pub class: Option<RequirementClass>,
    /// Whether the requirement asks if something can happen, so that a violation is no error.
    #[serde(default, skip_serializing_if = "core::ops::Not::not")]
    pub asks_if_reachable: bool,
}
