//! The stable state, messages and timers of Viewstamped Replication.

use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;

use quorate_kernel::{Data, Reflect, Renamed, Stable, Value};

use crate::log::entry::{CommandEntry, format_values};

/// The state in stable storage, which survives a crash. It does not include the log.
#[derive(Clone, Default, Data)]
pub struct Durable {
    /// The number of times that the replica has started, which is its recovery nonce.
    pub boots: u32,
    /// The latest view that the replica has entered or started to change to. It may still be 0 in
    /// view 1, which a replica starts in without storing it.
    pub view: u32,
    /// The commands submitted to this process, in order.
    pub own_commands: Vec<Value>,
}

/// A disk record that updates a Viewstamped Replication replica's state in stable storage.
#[derive(Clone, Data)]
pub enum Record {
    /// Disk record that increments the replica's boot count when it starts.
    Boot,
    /// Disk record that stores the replica's new view number.
    View(u32),
    /// Disk record that stores a command submitted to this process.
    OwnCommand(Value),
}

impl Stable for Durable {
    type Record = Record;

    fn apply(&mut self, record: &Record) {
        match record {
            Record::Boot => self.boots = self.boots.saturating_add(1),
            Record::View(view) => self.view = *view,
            Record::OwnCommand(value) => self.own_commands.push(*value),
        }
    }
}

/// A message of Viewstamped Replication. The first field is a view number, unless the variant
/// documents otherwise.
#[derive(Clone, Data)]
#[data(except(Message))]
pub enum Message {
    /// A client's request to the primary, with the sender's sequence number and the command's
    /// value.
    Request(u16, Value),
    /// Replicates an entry: the view, the entry's index, the entry, and the commit number.
    Prepare(u32, u64, CommandEntry, u64),
    /// Acknowledges that the sender has the primary's log up to this index.
    PrepareOk(u32, u64),
    /// The primary's heartbeat to the backups, with its view and commit number.
    Commit(u32, u64),
    /// Announces that the sender has abandoned all earlier views.
    StartViewChange(u32),
    /// Message to the primary of the new view, with the sender's log, last normal view and commit
    /// number.
    DoViewChange(u32, ViewChangeReport),
    /// The new primary's announcement that the view has started, with its log and commit number.
    StartView(u32, Vec<CommandEntry>, u64),
    /// A restarted replica's request for state. The field is its boot count, as a nonce.
    Recovery(u32),
    /// The reply to `Recovery`: the nonce, the sender's view and, from the primary, its log and
    /// commit number.
    RecoveryResponse(u32, u32, Option<(Vec<CommandEntry>, u64)>),
    /// Requests a state transfer of the entries after this index.
    GetState(u32, u64),
    /// The reply to `GetState`: the view, the index, the entries after it, and the commit number.
    NewState(u32, u64, Vec<CommandEntry>, u64),
}

/// The state that a replica sends to the new primary in `DoViewChange`.
#[derive(Clone, Data)]
pub struct ViewChangeReport {
    /// The last view in which the replica's status was normal.
    pub last_normal_view: u32,
    /// The log that the replica reports to the new primary in a view change.
    pub log: Vec<CommandEntry>,
    /// The commit number that the replica reports to the new primary in a view change.
    pub commit: u64,
}

impl quorate_kernel::Message for Message {
    fn label(&self, name: &dyn Fn(Value) -> String) -> String {
        let all = |entries: &[CommandEntry]| format_values(entries, name);
        match self {
            Self::Request(_, value) => format!("request {}", name(*value)),
            Self::Prepare(view, index, entry, commit) => {
                format!("Prepare {view}: entry {index} = {}; commit {commit}", name(entry.value))
            }
            Self::PrepareOk(view, through) => format!("PrepareOk {view}: up to entry {through}"),
            Self::Commit(view, commit) => format!("Commit {view}: up to entry {commit}"),
            Self::StartViewChange(view) => format!("StartViewChange {view}"),
            Self::DoViewChange(view, ViewChangeReport { last_normal_view, log, .. }) => {
                format!("DoViewChange {view}: {} of view {last_normal_view}", all(log))
            }
            Self::StartView(view, log, _) => format!("StartView {view}: {}", all(log)),
            Self::Recovery(boots) => format!("Recovery, boot {boots}"),
            Self::RecoveryResponse(_, view, None) => format!("RecoveryResponse {view}"),
            Self::RecoveryResponse(_, view, Some((log, _))) => {
                format!("RecoveryResponse {view}: {}", all(log))
            }
            Self::GetState(view, after) => format!("GetState {view}: after {after}"),
            Self::NewState(view, after, entries, _) => {
                format!("NewState {view}: {} after {after}", all(entries))
            }
        }
    }
}

/// A timer of Viewstamped Replication.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Reflect)]
pub enum Timer {
    /// Fires when the primary has been silent, or a view change or recovery has not completed in
    /// time.
    ViewTimeout,
    /// Fires when the primary's next heartbeat is due.
    Heartbeat,
}

impl Renamed for Timer {}
