//! Detects processes that have lost stable storage, by tracking the identity and length of every
//! log.
//!
//! A process that forgets its promises can break agreement. So each log has a random id, and every
//! message carries the number of batches in the sender's log. Peers remember both, and refuse a
//! process that returns with a different or shorter log.

use std::fmt;
use std::sync::{Mutex, MutexGuard, PoisonError};

use quorate_kernel::Process;

/// The identity of a log and its process. It is stored in the log's base record, which only
/// snapshot chunks precede.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct LogOwner {
    /// The id of the cluster to which the write-ahead log belongs.
    pub cluster: u64,
    /// The process that writes the log.
    pub process: Process,
    /// The log's id, drawn at random when it was created.
    pub log: u64,
}

/// The identity and the length of a log.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
pub struct LogIdAndLength {
    /// The write-ahead log's random id; 0 if it is unknown.
    pub log: u64,
    /// The number of batches committed to the log.
    pub batches: u64,
}

/// The way in which a peer's log differs from the one that it had before.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum PeerLogMismatch {
    /// A peer's write-ahead log has a different id than before, so it was replaced.
    Replaced {
        /// The id that the peer's log had before it was replaced.
        known_id: u64,
    },
    /// A peer's write-ahead log has fewer batches than before, so it was rolled back.
    RolledBack {
        /// The number of batches that the peer's log was known to have before it was rolled back.
        had: u64,
    },
}

/// The identity and length of each process's log, as known to one process.
pub struct PeerLogRegistry {
    me: Process,
    states: Mutex<PeerLogRegistryState>,
}

struct PeerLogRegistryState {
    all: Vec<LogIdAndLength>,
    /// Each process's log id and length as last written to this process's own log, so that only
    /// changes need be written.
    stored: Vec<LogIdAndLength>,
}

impl fmt::Debug for PeerLogRegistry {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(out, "Logs({}: {:?})", self.me, self.lock().all)
    }
}

/// The size in bytes of one encoded entry of the peer log registry: the process, the log id and the
/// batch count.
const ENTRY_BYTES: usize = 2 + 8 + 8;

impl PeerLogRegistry {
    /// Creates the registry of a process in a group of `n` that knows only its own log.
    pub(crate) fn new(me: Process, n: u16, log: u64) -> Self {
        let mut all = vec![LogIdAndLength::default(); n.into()];
        if let Some(own) = all.get_mut(me.index()) {
            own.log = log;
        }
        Self { me, states: Mutex::new(PeerLogRegistryState { stored: all.clone(), all }) }
    }

    fn lock(&self) -> MutexGuard<'_, PeerLogRegistryState> {
        self.states.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Returns the id and the length in batches of this process's own log.
    pub fn own(&self) -> LogIdAndLength {
        self.of(self.me)
    }

    /// Returns the last known id and length in batches of a process's log; each is 0 if it is
    /// unknown.
    pub fn of(&self, process: Process) -> LogIdAndLength {
        self.lock().all.get(process.index()).copied().unwrap_or_default()
    }

    pub(crate) fn set_own(&self, batches: u64) {
        self.observe_length(self.me, batches);
    }

    /// Records that the log of `from` has at least `batches` batches.
    pub(crate) fn observe_length(&self, from: Process, batches: u64) {
        if let Some(state) = self.lock().all.get_mut(from.index()) {
            state.batches = state.batches.max(batches);
        }
    }

    /// Checks the log that a peer announces in its handshake, and remembers its id if it is new.
    /// The length is not remembered: until the peer has opened its log, the last batch may not be
    /// durable.
    ///
    /// # Errors
    /// If the log was replaced or rolled back.
    pub fn check_peer_log(
        &self,
        from: Process,
        log: LogIdAndLength,
    ) -> Result<(), PeerLogMismatch> {
        let mut states = self.lock();
        let Some(known) = states.all.get_mut(from.index()) else { return Ok(()) };
        if known.log != 0 && known.log != log.log {
            return Err(PeerLogMismatch::Replaced { known_id: known.log });
        }
        if known.batches > log.batches {
            return Err(PeerLogMismatch::RolledBack { had: known.batches });
        }
        known.log = log.log;
        Ok(())
    }

    /// Encodes the log id and length of every peer whose log is known.
    pub(crate) fn encode_all(&self) -> Vec<u8> {
        let states = self.lock();
        let mut bytes = Vec::new();
        for (at, now) in states.all.iter().enumerate() {
            if at != self.me.index() && now.log != 0 {
                put(&mut bytes, at, *now);
            }
        }
        bytes
    }

    /// Encodes the peers' log ids and lengths that changed since they were last stored, or all if
    /// `whole`, and marks them as stored.
    pub(crate) fn encode_changes(&self, whole: bool) -> Vec<u8> {
        let mut states = self.lock();
        let PeerLogRegistryState { all, stored } = &mut *states;
        let mut bytes = Vec::new();
        for (at, (now, before)) in all.iter().zip(&mut *stored).enumerate() {
            if at != self.me.index() && now.log != 0 && (whole || now != before) {
                put(&mut bytes, at, *now);
                *before = *now;
            }
        }
        bytes
    }

    /// Loads the peers' log ids and lengths from their encoding. Returns `None` if it is malformed.
    pub(crate) fn restore(&self, bytes: &[u8]) -> Option<()> {
        let (entries, rest) = bytes.as_chunks::<ENTRY_BYTES>();
        let mut states = self.lock();
        for entry in entries {
            let (at, state) = entry.split_first_chunk::<2>()?;
            let (log, batches) = state.split_first_chunk::<8>()?;
            let state = LogIdAndLength {
                log: u64::from_le_bytes(*log),
                batches: u64::from_le_bytes(batches.try_into().ok()?),
            };
            let at = usize::from(u16::from_le_bytes(*at));
            *states.all.get_mut(at)? = state;
            *states.stored.get_mut(at)? = state;
        }
        rest.is_empty().then_some(())
    }
}

/// Appends the encoded log id and length of process `at`.
fn put(bytes: &mut Vec<u8>, at: usize, log: LogIdAndLength) {
    bytes.extend((at as u16).to_le_bytes());
    bytes.extend(log.log.to_le_bytes());
    bytes.extend(log.batches.to_le_bytes());
}

#[cfg(test)]
mod tests {
    use super::*;

    /// p0 sees p1's log at 5 batches in the handshake and at 9 in a message. Before and after p0
    /// restarts, it accepts that log and refuses an older copy or a different one.
    #[test]
    fn replaced_or_rolled_back_log_is_detected() {
        let (p0, p1) = (Process(0), Process(1));
        let logs = PeerLogRegistry::new(p0, 3, 7);
        let log = |log, batches| LogIdAndLength { log, batches };
        assert_eq!(logs.check_peer_log(p1, log(8, 5)), Ok(()));
        logs.observe_length(p1, 9);
        let stored = logs.encode_changes(false);
        assert!(logs.encode_changes(false).is_empty() && logs.encode_changes(true) == stored);
        let restarted = PeerLogRegistry::new(p0, 3, 7);
        assert_eq!(restarted.restore(&stored), Some(()));
        for logs in [logs, restarted] {
            assert_eq!(
                logs.check_peer_log(p1, log(8, 8)),
                Err(PeerLogMismatch::RolledBack { had: 9 })
            );
            assert_eq!(
                logs.check_peer_log(p1, log(6, 50)),
                Err(PeerLogMismatch::Replaced { known_id: 8 })
            );
            assert_eq!(logs.check_peer_log(p1, log(8, 9)), Ok(()));
            assert_eq!(logs.check_peer_log(Process(2), log(1, 0)), Ok(()));
        }
    }

    #[test]
    fn malformed_registry_record_is_rejected() {
        let logs = PeerLogRegistry::new(Process(0), 2, 7);
        for bytes in [&[0; 17][..], &[0; 19], &[9; 18]] {
            assert_eq!(logs.restore(bytes), None, "{bytes:?}");
        }
    }
}
