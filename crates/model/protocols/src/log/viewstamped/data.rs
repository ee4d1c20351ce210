//! Records and messages.

use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;
use core::fmt::Debug;

use quorate_kernel::{Data, Renamed, Stable, Value};

use crate::log::entry::{Entry, values};

/// What survives a crash: nothing of the log.
#[derive(Clone, Default, Data)]
pub struct Durable {
    /// The number of times that the process has booted: it tells its recoveries apart.
    pub boots: u32,
    /// The latest view that it has entered, or begun to change to.
    pub view: u32,
    /// The commands of its client, in order.
    pub own: Vec<Value>,
}

/// A change of what survives a crash.
#[derive(Clone, Data)]
pub enum Record {
    /// The process boots.
    Boot,
    /// It goes on to a view.
    View(u32),
    /// A command of its client.
    Own(Value),
}

impl Stable for Durable {
    type Record = Record;

    fn apply(&mut self, record: &Record) {
        match record {
            Record::Boot => self.boots = self.boots.saturating_add(1),
            Record::View(view) => self.view = *view,
            Record::Own(value) => self.own.push(*value),
        }
    }
}

/// What is sent; the first number is a view, except where it says otherwise.
#[derive(Clone, Data)]
#[data(except(Message))]
pub enum Message {
    /// A command for the primary, with its number among those of the sender.
    Request(u16, Value),
    /// The primary has an entry at this index, and all through another is committed.
    Prepare(u32, u64, Entry, u64),
    /// The sender has the primary's log through this index.
    PrepareOk(u32, u64),
    /// All through this index is committed.
    Commit(u32, u64),
    /// The sender gives up earlier views.
    StartViewChange(u32),
    /// To the primary of the new view: the sender's state.
    DoViewChange(u32, Report),
    /// The view begins with this log, committed through this index.
    StartView(u32, Vec<Entry>, u64),
    /// The sender has lost its state: the number of its boots.
    Recovery(u32),
    /// The answer to a recovery: the number of boots, the view, and of its primary the log and
    /// through which index it is committed.
    RecoveryResponse(u32, u32, Option<(Vec<Entry>, u64)>),
    /// The sender lacks what follows this index.
    GetState(u32, u64),
    /// What follows this index, and through which one all is committed.
    NewState(u32, u64, Vec<Entry>, u64),
}

/// What a process tells the primary of a new view.
#[derive(Clone, Data)]
pub struct Report {
    /// The last view in which it was normal.
    pub normal: u32,
    /// Its log.
    pub log: Vec<Entry>,
    /// Through which index it knows all to be committed.
    pub commit: u64,
}

impl quorate_kernel::Message for Message {
    fn label(&self, name: &dyn Fn(Value) -> String) -> String {
        let all = |entries: &[Entry]| values(entries, name);
        match self {
            Self::Request(_, value) => format!("request {}", name(*value)),
            Self::Prepare(view, index, entry, commit) => {
                format!("Prepare {view}: {index} = {}; commit {commit}", name(entry.value))
            }
            Self::PrepareOk(view, through) => format!("PrepareOk {view}: to {through}"),
            Self::Commit(view, commit) => format!("Commit {view}: to {commit}"),
            Self::StartViewChange(view) => format!("StartViewChange {view}"),
            Self::DoViewChange(view, Report { normal, log, .. }) => {
                format!("DoViewChange {view}: {} of view {normal}", all(log))
            }
            Self::StartView(view, log, _) => format!("StartView {view}: {}", all(log)),
            Self::Recovery(boots) => format!("Recovery, boot {boots}"),
            Self::RecoveryResponse(_, view, None) => format!("view {view}"),
            Self::RecoveryResponse(_, view, Some((log, _))) => format!("view {view}: {}", all(log)),
            Self::GetState(view, after) => format!("GetState {view}: after {after}"),
            Self::NewState(view, after, entries, _) => {
                format!("NewState {view}: {} after {after}", all(entries))
            }
        }
    }
}

/// What a timer is for.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum Timer {
    /// The primary was not heard, or a change or a recovery has not come to an end.
    Patience,
    /// The primary says that it is there.
    Heartbeat,
}

impl Renamed for Timer {}
