//! A state that takes the place of the log, and is written in parts.

use quorate_kernel::Protocol;
use quorate_kernel::engine::encode;
use quorate_wal::{Disk, Error};

use super::{LOGS, PART, Storage, head};
use crate::application::Sealed;

/// A checkpoint that is being written.
#[derive(Debug)]
pub(super) struct Planned {
    /// The protocol's durable state, and the others' logs as far as they are known: both as they
    /// were when the checkpoint was planned.
    protocol: Vec<u8>,
    logs: Vec<u8>,
    /// The size from which on the application's state is stored in parts, and the next part.
    part_bytes: usize,
    part: Vec<u8>,
    is_measured: bool,
}

/// The progress of a checkpoint.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Progress {
    /// There is more to be written, after so many bytes.
    Goes(usize),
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
    pub(crate) fn plan_checkpoint<P: Protocol>(
        &mut self,
        stable: &P::Stable,
        part_bytes: usize,
    ) -> Result<(), Error> {
        let (wal, _) = self.log.as_mut().ok_or(Error::Broken)?;
        wal.plan_checkpoint()?;
        self.grown = 0;
        let (mut protocol, part) = (Vec::new(), Vec::new());
        encode(stable, &mut protocol, None);
        let logs = [&[LOGS], &self.logs.known()[..]].concat();
        self.planned = Some(Planned { protocol, logs, part_bytes, part, is_measured: false });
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
        if !planned.is_measured {
            let Some(bytes) = state.measure() else { return Ok(Progress::Goes(usize::MAX)) };
            (self.state_bytes, planned.is_measured) = (bytes, true);
        }
        let Planned { protocol, logs, part_bytes, part, .. } = planned;
        let before = part.len();
        if state.write(part) {
            let bytes = part.len() - before;
            if part.len() >= *part_bytes {
                wal.write_checkpoint(&[&[&[PART], part]])?;
                part.clear();
            }
            return Ok(Progress::Goes(bytes));
        }
        let head = head(owner, part.len());
        wal.write_checkpoint(&[&[&head, part, protocol], &[logs]])?;
        self.planned = None;
        Ok(if wal.end_checkpoint()? { Progress::Done } else { Progress::GivenUp })
    }

    /// Puts what survives, with an application's state, in the place of all records, and returns
    /// once that is safe. A state of more than `part_bytes` is stored in parts.
    ///
    /// # Errors
    /// If the disk fails; or if there is no room, in which case the same call can be made again.
    pub(crate) fn replace_log<P: Protocol>(
        &mut self,
        stable: &P::Stable,
        (state, part_bytes): (Option<&dyn Sealed>, usize),
    ) -> Result<(), Error> {
        let Some(mut state) = state.map(Sealed::rewound) else {
            return self.begin_anew::<P>(stable, &[]);
        };
        if std::iter::repeat_with(|| state.measure()).flatten().next() <= Some(part_bytes) {
            let mut whole = Vec::new();
            state.write_all(&mut whole);
            return self.begin_anew::<P>(stable, &whole);
        }
        self.plan_checkpoint::<P>(stable, part_bytes)?;
        while let Progress::Goes(_) = self.write_part(&mut *state)? {}
        // A checkpoint is not counted as a batch, and the others must see that this log is newer.
        self.append(&mut vec![super::STEPS])
    }
}
