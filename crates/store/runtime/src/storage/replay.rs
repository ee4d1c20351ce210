//! Reads a log record by record, so that it need not fit into memory.

use std::sync::Arc;

use quorate_kernel::engine::decode_for;
use quorate_kernel::{Process, Protocol, Stable};
use quorate_wal::{Disk, Error, Wal};

use super::{BASE, LOGS, RecoveryError, SNAPSHOT_CHUNK, STEPS, ScannedStorage, Storage};
use crate::application::Recovery;
use crate::peer_log_registry::{LogOwner, PeerLogRegistry};

/// The size of the records after which the application applies what is committed.
const REPLAY_BYTES: usize = 2 << 20;

impl<D: Disk> Storage<D> {
    /// Reads the log of a process in a group of `n` without modifying it, and rebuilds the state of
    /// `application`. A new log gets the id in `owner`. Without an owner, any log is accepted, and
    /// there must be one.
    ///
    /// # Errors
    /// If the log is corrupted or rolled back, or belongs to another process or protocol.
    pub fn read<P: Protocol>(
        mut disk: D,
        owner: Option<LogOwner>,
        (config, n): (&P::Config, u16),
        application: &mut dyn Recovery<P>,
    ) -> Result<ScannedStorage<P, D>, RecoveryError> {
        // The application reuses the space of earlier checkpoints, so no crash may bring one back.
        disk.sync_directory().map_err(|source| {
            RecoveryError::Log(Error::Disk { operation: "sync", name: "the folder".into(), source })
        })?;
        let (stable, (found, records, snapshot_bytes, log_growth)) =
            (P::initial_stable(config), Default::default());
        let mut replay = Replay {
            config,
            n,
            expected: owner,
            application,
            stable,
            found,
            records,
            snapshot_bytes,
            log_growth,
        };
        let mut failure = None;
        let read = Wal::read_each(disk, &mut |record| {
            failure = failure.take().or_else(|| replay.take(&record).err());
        });
        let mut log = read.map_err(RecoveryError::Log)?;
        if !matches!(failure, Some(RecoveryError::WrongOwner { .. })) {
            log.check_not_rolled_back().map_err(RecoveryError::Log)?;
        }
        failure.map_or(Ok(()), Err)?;
        let Replay { mut stable, found, records, snapshot_bytes, log_growth, .. } = replay;
        let is_new = records == 0;
        let found = found.or_else(|| owner.filter(|_| is_new).map(|it| with_registry(it, n)));
        let (owner, logs) = found.ok_or(RecoveryError::ForeignRecord { record: 0 })?;
        application
            .replay(owner.process, config, &mut stable)
            .map_err(RecoveryError::Application)?;
        logs.set_own(log.batches());
        Ok(ScannedStorage { log, owner, logs, stable, is_new, snapshot_bytes, log_growth })
    }
}

fn with_registry(owner: LogOwner, n: u16) -> (LogOwner, Arc<PeerLogRegistry>) {
    (owner, PeerLogRegistry::new(owner.process, n, owner.log).into())
}

/// What the records so far have given.
struct Replay<'a, P: Protocol> {
    config: &'a P::Config,
    n: u16,
    expected: Option<LogOwner>,
    application: &'a mut dyn Recovery<P>,
    stable: P::Stable,
    /// The owner and what it knows of all logs, from the base record on.
    found: Option<(LogOwner, Arc<PeerLogRegistry>)>,
    records: usize,
    snapshot_bytes: usize,
    log_growth: usize,
}

impl<P: Protocol> Replay<'_, P> {
    fn take(&mut self, record: &[u8]) -> Result<(), RecoveryError> {
        let (at, before) = (self.records, self.log_growth);
        let foreign = || RecoveryError::ForeignRecord { record: at };
        self.records += 1;
        match self.found {
            None => self.snapshot_bytes += record.len(),
            Some(_) => self.log_growth += record.len(),
        }
        match (&self.found, record) {
            (None, [SNAPSHOT_CHUNK, chunk @ ..]) => {
                self.application.restore(chunk, None).map_err(RecoveryError::Application)
            }
            (None, [BASE, base @ ..]) => {
                let (found, chunk, stable) = split_base(base).ok_or_else(foreign)?;
                if let Some(expected) = self.expected
                    && (found.cluster, found.process) != (expected.cluster, expected.process)
                {
                    return Err(RecoveryError::WrongOwner { found, expected });
                }
                self.stable =
                    decode_for::<P, _>(self.config, stable, self.n, None).map_err(|_| foreign())?;
                self.found = Some(with_registry(found, self.n));
                self.application
                    .restore(chunk, Some(&self.stable))
                    .map_err(RecoveryError::Application)
            }
            (&Some((owner, _)), [STEPS, steps @ ..]) => {
                self.apply(steps).ok_or_else(foreign)?;
                if self.log_growth / REPLAY_BYTES > before / REPLAY_BYTES {
                    self.application
                        .replay(owner.process, self.config, &mut self.stable)
                        .map_err(RecoveryError::Application)?;
                }
                Ok(())
            }
            (Some((_, logs)), [LOGS, known @ ..]) => logs.restore(known).ok_or_else(foreign),
            _ => Err(foreign()),
        }
    }

    /// Applies the protocol's records, each of which follows its length.
    fn apply(&mut self, mut steps: &[u8]) -> Option<()> {
        while !steps.is_empty() {
            let (length, rest) = steps.split_first_chunk()?;
            let (record, rest) = rest.split_at_checked(u32::from_le_bytes(*length) as usize)?;
            self.stable.apply(&decode_for::<P, _>(self.config, record, self.n, None).ok()?);
            steps = rest;
        }
        Some(())
    }
}

/// Splits a base record into the owner, the last chunk of the snapshot, and the stable state.
fn split_base(base: &[u8]) -> Option<(LogOwner, &[u8], &[u8])> {
    let (cluster, rest) = base.split_first_chunk()?;
    let (process, rest) = rest.split_first_chunk()?;
    let (log, rest) = rest.split_first_chunk()?;
    let (length, rest) = rest.split_first_chunk()?;
    let [cluster, log, length] = [*cluster, *log, *length].map(u64::from_le_bytes);
    let (chunk, stable) = rest.split_at_checked(length.try_into().ok()?)?;
    Some((LogOwner { cluster, process: Process(u16::from_le_bytes(*process)), log }, chunk, stable))
}
