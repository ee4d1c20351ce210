//! Whose a log is, and what the processes of a group know of each other's logs.
//!
//! A process that has forgotten what it promised breaks what was agreed on by its word. So each log
//! has a number of its own, and with everything that a process says goes how many batches its log
//! has. The others remember that, and refuse whoever comes back with another log or with less of
//! it.

use std::fmt;
use std::sync::{Mutex, MutexGuard, PoisonError};

use quorate_kernel::Process;

/// Whose a log is: it stands in the first record of the log.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Owner {
    /// The number of the group.
    pub cluster: u64,
    /// The process.
    pub process: Process,
    /// The number of the log, drawn when it was made.
    pub log: u64,
}

/// The identity and the length of a log.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
pub struct LogState {
    /// The number of the log; 0 if it is not known.
    pub log: u64,
    /// The number of its batches.
    pub batches: u64,
}

/// The difference between a log and the one that its process had.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Misfit {
    /// It is another one.
    Other {
        /// The number of the one that is known.
        known: u64,
    },
    /// It has fewer batches than it had.
    Older {
        /// The number that it had.
        had: u64,
    },
}

/// The logs of a group as far as one process knows them, its own included.
pub struct Logs {
    me: Process,
    states: Mutex<States>,
}

struct States {
    all: Vec<LogState>,
    /// The part of that which is in this process's own log.
    stored: Vec<LogState>,
}

impl fmt::Debug for Logs {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(out, "Logs({}: {:?})", self.me, self.lock().all)
    }
}

/// The size of an entry for another's log: the process, the number, and the batches.
const ENTRY_BYTES: usize = 2 + 8 + 8;

impl Logs {
    /// The knowledge of a process among `n` that has only its own log.
    pub(crate) fn new(me: Process, n: u16, log: u64) -> Self {
        let mut all = vec![LogState::default(); n.into()];
        if let Some(own) = all.get_mut(me.index()) {
            own.log = log;
        }
        Self { me, states: Mutex::new(States { stored: all.clone(), all }) }
    }

    fn lock(&self) -> MutexGuard<'_, States> {
        self.states.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// This process's own log.
    pub fn own(&self) -> LogState {
        self.of(self.me)
    }

    /// The log of a process, as far as it is known.
    pub fn of(&self, process: Process) -> LogState {
        self.lock().all.get(process.index()).copied().unwrap_or_default()
    }

    pub(crate) fn set_own(&self, batches: u64) {
        self.hears(self.me, batches);
    }

    /// A process says something, and its log has so many batches.
    pub(crate) fn hears(&self, from: Process, batches: u64) {
        if let Some(state) = self.lock().all.get_mut(from.index()) {
            state.batches = state.batches.max(batches);
        }
    }

    /// Another process says which log it has, before anything else: whether that is the one that it
    /// had. The number of one that is not known yet is remembered. How many batches there are is
    /// not: the last one may be in memory only, until that process has opened its log.
    ///
    /// # Errors
    /// If it is another one, or has forgotten something.
    pub fn meets(&self, from: Process, log: LogState) -> Result<(), Misfit> {
        let mut states = self.lock();
        let Some(known) = states.all.get_mut(from.index()) else { return Ok(()) };
        if known.log != 0 && known.log != log.log {
            return Err(Misfit::Other { known: known.log });
        }
        if known.batches > log.batches {
            return Err(Misfit::Older { had: known.batches });
        }
        known.log = log.log;
        Ok(())
    }

    /// The others' logs, as bytes.
    pub(crate) fn known(&self) -> Vec<u8> {
        let states = self.lock();
        let mut bytes = Vec::new();
        for (at, now) in states.all.iter().enumerate() {
            if at != self.me.index() && now.log != 0 {
                put(&mut bytes, at, *now);
            }
        }
        bytes
    }

    /// The changes of the others' logs since they were stored last, as bytes; none if nothing
    /// has.
    pub(crate) fn news(&self, whole: bool) -> Vec<u8> {
        let mut states = self.lock();
        let States { all, stored } = &mut *states;
        let mut bytes = Vec::new();
        for (at, (now, before)) in all.iter().zip(&mut *stored).enumerate() {
            if at != self.me.index() && now.log != 0 && (whole || now != before) {
                put(&mut bytes, at, *now);
                *before = *now;
            }
        }
        bytes
    }

    /// Takes what was stored.
    pub(crate) fn restore(&self, bytes: &[u8]) -> Option<()> {
        let (entries, rest) = bytes.as_chunks::<ENTRY_BYTES>();
        let mut states = self.lock();
        for entry in entries {
            let (at, state) = entry.split_first_chunk::<2>()?;
            let (log, batches) = state.split_first_chunk::<8>()?;
            let state = LogState {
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

/// An entry of what is stored: a process, and its log.
fn put(bytes: &mut Vec<u8>, at: usize, log: LogState) {
    bytes.extend((at as u16).to_le_bytes());
    bytes.extend(log.log.to_le_bytes());
    bytes.extend(log.batches.to_le_bytes());
}

#[cfg(test)]
mod tests {
    use super::*;

    /// p0 has met p1, whose log then had 5 batches, and heard from it when it had 9. After p0 has
    /// begun anew, p1 comes back with its log, an older copy of it, and another one.
    #[test]
    fn a_log_that_has_forgotten_is_known() {
        let (p0, p1) = (Process(0), Process(1));
        let logs = Logs::new(p0, 3, 7);
        let log = |log, batches| LogState { log, batches };
        assert_eq!(logs.meets(p1, log(8, 5)), Ok(()));
        logs.hears(p1, 9);
        let stored = logs.news(false);
        assert!(logs.news(false).is_empty() && logs.news(true) == stored);
        let anew = Logs::new(p0, 3, 7);
        assert_eq!(anew.restore(&stored), Some(()));
        for logs in [logs, anew] {
            assert_eq!(logs.meets(p1, log(8, 8)), Err(Misfit::Older { had: 9 }));
            assert_eq!(logs.meets(p1, log(6, 50)), Err(Misfit::Other { known: 8 }));
            assert_eq!(logs.meets(p1, log(8, 9)), Ok(()));
            assert_eq!(logs.meets(Process(2), log(1, 0)), Ok(()));
        }
    }

    #[test]
    fn what_is_no_such_record_is_refused() {
        let logs = Logs::new(Process(0), 2, 7);
        for bytes in [&[0; 17][..], &[0; 19], &[9; 18]] {
            assert_eq!(logs.restore(bytes), None, "{bytes:?}");
        }
    }
}
