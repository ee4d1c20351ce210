//! A state that takes the place of the log, and is written while the log goes on.

use quorate_kernel::Protocol;
use quorate_kernel::engine::encode;
use quorate_wal::{Disk, Error};

use super::{LOGS, Storage, head};
use crate::application::Sealed;

/// The data beside the application's state: the protocol's durable state, and the others' logs as
/// far as they are known, both as they were when the checkpoint was planned.
#[derive(Debug)]
pub(super) struct Planned {
    protocol: Vec<u8>,
    logs: Vec<u8>,
    begun: bool,
}

/// The progress of a checkpoint.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Progress {
    /// There is more to be written.
    Goes,
    /// It has taken the place of what was before.
    Done,
    /// There was no room for it. The log is as if it had not been planned.
    GivenUp,
}

impl<D: Disk> Storage<D> {
    /// True if the records since the last state have at least as many bytes as that.
    pub(crate) fn has_outgrown_state(&self) -> bool {
        self.grown >= self.state_bytes.max(self.grown_min)
    }

    /// Plans a checkpoint that is to stand for all records so far.
    ///
    /// # Errors
    /// If the disk fails, or there is no room.
    pub(crate) fn plan_checkpoint<P: Protocol>(&mut self, stable: &P::Stable) -> Result<(), Error> {
        let (wal, _) = self.log.as_mut().ok_or(Error::Broken)?;
        wal.plan_checkpoint()?;
        self.grown = 0;
        let mut protocol = Vec::new();
        encode(stable, &mut protocol, None);
        let logs = [&[LOGS], &self.logs.known()[..]].concat();
        self.planned = Some(Planned { protocol, logs, begun: false });
        Ok(())
    }

    /// Writes the next part of the checkpoint that was planned, with a state of the application.
    ///
    /// # Errors
    /// If the disk fails.
    pub(crate) fn write_checkpoint(&mut self, state: &mut dyn Sealed) -> Result<Progress, Error> {
        match self.write_part(state) {
            Err(Error::Full { .. } | Error::TooLong { .. }) => {
                (self.planned, self.state_bytes) = (None, 0);
                Ok(Progress::GivenUp)
            }
            progress => progress,
        }
    }

    fn write_part(&mut self, state: &mut dyn Sealed) -> Result<Progress, Error> {
        let (wal, owner) = self.log.as_mut().ok_or(Error::Broken)?;
        let Some(planned) = &mut self.planned else { return Ok(Progress::GivenUp) };
        if !planned.begun {
            let Some(bytes) = state.measure() else { return Ok(Progress::Goes) };
            self.state_bytes = bytes;
            let head = head(owner, bytes);
            let whole = head.len() + bytes + planned.protocol.len();
            wal.begin_checkpoint(whole, &planned.logs)?;
            wal.write_checkpoint(&head)?;
            planned.begun = true;
            return Ok(Progress::Goes);
        }
        let mut part = Vec::new();
        if state.write(&mut part) {
            wal.write_checkpoint(&part)?;
            return Ok(Progress::Goes);
        }
        wal.write_checkpoint(&planned.protocol)?;
        self.planned = None;
        Ok(if wal.end_checkpoint()? { Progress::Done } else { Progress::GivenUp })
    }
}
