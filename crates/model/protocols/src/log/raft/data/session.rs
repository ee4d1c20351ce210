//! Client sessions, which are part of the replicated state (thesis, 6.3).

use alloc::vec::Vec;
use core::fmt::{self, Debug};

use quorate_kernel::{Data, Process};

/// The cached result of a client's most recently executed batch of consecutive commands.
#[derive(Clone, Copy, Default, Data)]
#[data(except(Debug))]
pub struct CachedReply {
    /// The client's sequence number of the first command that this cached reply covers.
    pub(in crate::log::raft) first: u64,
    /// The client's sequence number of the last command that this cached reply covers; 0 if there
    /// is none.
    pub(in crate::log::raft) last: u64,
    /// The position in the sequence of applied commands at which the first command of this cached
    /// reply was executed.
    pub(in crate::log::raft) slot: u64,
}

impl Debug for CachedReply {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(out, "commands to {} at {}", self.last, self.slot)
    }
}

impl CachedReply {
    pub(in crate::log::raft) fn last(self) -> u64 {
        self.last
    }
}

/// A Raft client session, which lets the servers detect duplicate commands and repeat their reply.
#[derive(Clone, Copy, Default, Data)]
#[data(except(Debug))]
pub struct ClientSession {
    /// The session id, which is the index of the entry that registered it; 0 before the first
    /// session.
    pub(in crate::log::raft) id: u64,
    /// The index of the last entry that used the session.
    pub(in crate::log::raft) last_used: u64,
    /// The cached result of the session's most recent commands, returned if the client repeats
    /// them.
    pub(in crate::log::raft) reply: CachedReply,
}

impl Debug for ClientSession {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(out, "{}: {:?}", self.id, self.reply)
    }
}

impl ClientSession {
    /// Returns true if the session has not expired at log index `index`. Expiry counts log entries,
    /// so it happens at the same index on all servers.
    pub(in crate::log::raft) fn is_live(self, index: u64, expiry: u64) -> bool {
        self.id > 0 && index.saturating_sub(self.last_used) <= expiry
    }
}

/// The sessions of all clients. The id of an expired session is retained, so that a stale request
/// for a new session can be recognised.
#[derive(Clone, Default, Data)]
#[data(except(Debug))]
pub struct ClientSessions {
    pub(in crate::log::raft) all: Vec<ClientSession>,
}

impl Debug for ClientSessions {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.all.fmt(out)
    }
}

impl ClientSessions {
    pub(in crate::log::raft) fn get(&self, client: Process) -> ClientSession {
        self.all.get(client.index()).copied().unwrap_or_default()
    }

    pub(in crate::log::raft) fn set(&mut self, client: Process, session: ClientSession) {
        if self.all.len() <= client.index() {
            self.all.resize(client.index() + 1, ClientSession::default());
        }
        self.all[client.index()] = session;
    }
}
