//! States that take the place of what a protocol has dropped of its log.
//!
//! The protocol drops a part of its log when its application has a state that stands for it. On the
//! disk that part stays until the state is there too, which is written while the log goes on. So
//! the records that say what was dropped are not written: after a crash the log is longer than it
//! was, and the protocol drops the same once more.
//!
//! A state is written only once the log has grown by as many bytes as the last state had. So states
//! take at most about twice the bytes of the records, however often the protocol drops.
//!
//! A state that came from another process is written at once, with all that survives: the log here
//! does not have what made it.

use std::ops::Range;

use quorate_kernel::Protocol;
use quorate_wal::{Disk, Error};

use super::Node;
use crate::application::{Application, Sealed};
use crate::storage::Progress;

/// The message if a state cannot be written; the next one is tried when it is due.
const NO_ROOM: &str = "no room for the state: the log stays as long as it is";

/// The state that was kept last, and its way to the disk.
#[derive(Debug, Default)]
pub(super) struct Checkpoints {
    /// The bytes of the records since the last commit that say that something was dropped.
    drops: Vec<Range<usize>>,
    /// The one that is being written.
    saving: Option<Box<dyn Sealed>>,
    /// The one that stands for the last drop, once the application has got there, and whether it
    /// is to be written next.
    latest: Option<Box<dyn Sealed>>,
    is_due: bool,
    /// True if the log is to be replaced at once.
    replaces: bool,
}

impl Checkpoints {
    /// The checkpoints of a process whose latest state is on its disk.
    pub(super) fn restored(latest: Option<Box<dyn Sealed>>) -> Self {
        Self { latest, ..Self::default() }
    }

    /// These bytes of the records say that something was dropped.
    pub(super) fn dropped_by(&mut self, bytes: Range<usize>) {
        self.drops.push(bytes);
    }

    /// True if something was dropped since the last commit.
    pub(super) fn has_drops(&self) -> bool {
        !self.drops.is_empty()
    }

    /// True if one is being written, or to be.
    pub(super) fn is_saving(&self) -> bool {
        self.saving.is_some() || self.is_due && self.latest.is_some()
    }

    /// The state that was kept last.
    pub(super) fn latest(&self) -> Option<&dyn Sealed> {
        self.latest.as_deref()
    }

    /// Takes what says that something was dropped out of the records.
    fn leave_out(&mut self, records: &mut Vec<u8>) {
        for bytes in self.drops.drain(..).rev() {
            records.drain(bytes);
        }
        // The first byte says what they are.
        if records.len() == 1 {
            records.clear();
        }
    }
}

impl<P: Protocol, A: Application<P>, D: Disk> Node<P, A, D> {
    /// Brings what the steps have stored to the disk.
    pub(super) fn store(&mut self) -> Result<(), Error> {
        if let Some(recording) = &mut self.recording {
            recording.flush();
        }
        if self.checkpoints.has_drops() {
            // A trace has all records, so the log has them too.
            let is_due = self.storage.has_outgrown_state();
            let replaces = self.recording.is_some() || self.application.replaces_log(is_due);
            self.checkpoints.replaces |= replaces;
            if self.checkpoints.replaces {
                return self.begin_anew();
            }
            self.checkpoints.leave_out(&mut self.records);
            (self.checkpoints.latest, self.checkpoints.is_due) = (None, is_due);
        }
        if let Some(state) = self.application.take_sealed() {
            self.checkpoints.latest = Some(state);
        }
        let bytes = self.records.len();
        if bytes > 0 {
            self.storage.append(&mut self.records)?;
        }
        self.save(bytes)
    }

    /// Puts all that survives, with the state of the application, in the place of the log.
    fn begin_anew(&mut self) -> Result<(), Error> {
        self.application.flush();
        let checkpoints = &mut self.checkpoints;
        if let Some(state) = self.application.take_sealed() {
            checkpoints.latest = Some(state);
        }
        let state = (checkpoints.latest(), self.application.part_bytes());
        self.storage.replace_log::<P>(&self.stable, state)?;
        *checkpoints = Checkpoints::restored(checkpoints.latest.take());
        self.records.clear();
        Ok(())
    }

    /// Goes on with a state, if there is one to be written: by one part, and by as many bytes as
    /// the log has just grown, so that it ends before the log has outgrown it.
    fn save(&mut self, mut bytes: usize) -> Result<(), Error> {
        let checkpoints = &mut self.checkpoints;
        while let Some(state) = &mut checkpoints.saving {
            match self.storage.write_checkpoint(&mut **state)? {
                Progress::Goes(written) if written < bytes => {
                    bytes -= written;
                    continue;
                }
                Progress::Goes(_) => {}
                Progress::Done => checkpoints.saving = None,
                // It is written when the next one is due; until then the log is longer.
                Progress::GivenUp => {
                    tracing::warn!("{NO_ROOM}");
                    checkpoints.saving = None;
                }
            }
            return Ok(());
        }
        if checkpoints.latest.is_none() || !std::mem::take(&mut checkpoints.is_due) {
            return Ok(());
        }
        match self.storage.plan_checkpoint::<P>(&self.stable, self.application.part_bytes()) {
            Ok(()) => checkpoints.saving = checkpoints.latest().map(Sealed::rewound),
            Err(Error::Full { .. }) => tracing::warn!("{NO_ROOM}"),
            Err(error) => return Err(error),
        }
        Ok(())
    }
}
