//! The sessions of clients, as every process keeps them.

use alloc::vec::Vec;
use core::fmt::{self, Debug};

use quorate_kernel::{Data, Process};

/// The result of the last executed commands of a client, which follow each other.
#[derive(Clone, Copy, Default, Data)]
#[data(except(Debug))]
pub struct Reply {
    /// The number of the first.
    pub(in crate::log::raft) first: u32,
    /// The number of the last; 0 if there was none.
    pub(in crate::log::raft) last: u32,
    /// The slot of the first.
    pub(in crate::log::raft) slot: u64,
}

impl Debug for Reply {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(out, "commands to {} at {}", self.last, self.slot)
    }
}

impl Reply {
    /// The number of the last command.
    pub(in crate::log::raft) fn last(self) -> u32 {
        self.last
    }
}

/// The session of one process as a client.
#[derive(Clone, Copy, Default, Data)]
#[data(except(Debug))]
pub struct Session {
    /// Its name: the index of the entry that began it; 0 before the first.
    pub(in crate::log::raft) id: u64,
    /// The index of the last entry that used it.
    pub(in crate::log::raft) used: u64,
    /// The result of its last commands.
    pub(in crate::log::raft) reply: Reply,
}

impl Debug for Session {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(out, "{}: {:?}", self.id, self.reply)
    }
}

impl Session {
    /// True if it has not ended before this index: it does after so many entries of others. All
    /// processes count the same entries, so that it ends for all at the same one.
    pub(in crate::log::raft) fn lasts(self, index: u64, expire: u64) -> bool {
        self.id > 0 && index.saturating_sub(self.used) <= expire
    }
}

/// The sessions of all processes; of one whose session has ended, what it was called, so that an
/// old wish for a new one is known for what it is.
#[derive(Clone, Default, Data)]
#[data(except(Debug))]
pub struct Sessions {
    pub(in crate::log::raft) all: Vec<Session>,
}

impl Debug for Sessions {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.all.fmt(out)
    }
}

impl Sessions {
    pub(in crate::log::raft) fn of(&self, client: Process) -> Session {
        self.all.get(client.index()).copied().unwrap_or_default()
    }

    pub(in crate::log::raft) fn set(&mut self, client: Process, session: Session) {
        if self.all.len() <= client.index() {
            self.all.resize(client.index() + 1, Session::default());
        }
        self.all[client.index()] = session;
    }
}
