//! Records on a disk, and what survives a crash read back from them.

mod checkpoint;

use std::fmt;
use std::sync::Arc;

use quorate_kernel::engine::{decode_for, encode};
use quorate_kernel::{Coded, Process, Protocol, RecordOf, Stable};
use quorate_wal::{Closed, Disk, Error, Settings, Wal};

use crate::application::Sealed;
use crate::logs::{Logs, Owner};
use checkpoint::Planned;
pub(crate) use checkpoint::Progress;

/// The first byte of a record with what some steps stored.
const STEPS: u8 = 1;
/// The first byte of a record that only earlier builds wrote. It is skipped.
const OBSOLETE: u8 = 2;
/// The first byte of a record with the others' logs, as far as they are known.
const LOGS: u8 = 4;
/// The first byte of a part of the application's state. All parts but the last come before the
/// record that has everything else.
const PART: u8 = 5;
/// The first byte of a record that has everything, with which every log begins; and the size of its
/// head, which has the owner and the size of the application's state, or of its last part.
const WHOLE: u8 = 3;
const WHOLE_BYTES: usize = 1 + 8 + 2 + 8 + 8;

/// The reason why what survived a crash cannot be read.
#[derive(Debug)]
pub enum Damage {
    /// The log cannot be opened.
    Log(Error),
    /// A record of the log is not one of this protocol, group and version.
    Foreign {
        /// The number of the record, from 0.
        record: usize,
    },
    /// The log is another process's.
    Owner {
        /// Whose it is.
        found: Owner,
        /// Whose it should be.
        due: Owner,
    },
}

impl fmt::Display for Damage {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Log(error) => error.fmt(out),
            Self::Foreign { record } => write!(
                out,
                "record {record} of the log is none of this protocol in this group; name the \
                 protocol, size and parameters that the folder was made for, or another folder"
            ),
            Self::Owner { found, due } if found.cluster != due.cluster => write!(
                out,
                "the log is that of {} in group {:016x}, and this is {} in group {:016x}: put this \
                 process's own folder back, or name it",
                found.process, found.cluster, due.process, due.cluster
            ),
            Self::Owner { found, due } => write!(
                out,
                "the log is that of {0}, and this is {1}: the folders were exchanged or copied. \
                 Put the folder of each process back; without its own, {1} must not run",
                found.process, due.process
            ),
        }
    }
}

impl std::error::Error for Damage {}

/// A log, or none for a process whose protocol stores nothing.
#[derive(Debug)]
pub struct Storage<D> {
    log: Option<(Wal<D>, Owner)>,
    logs: Arc<Logs>,
    /// The data that go with the application's state into a checkpoint that is being written.
    planned: Option<Planned>,
    /// The bytes of the last state, and of the records since.
    state_bytes: usize,
    grown: usize,
    /// The least number of bytes of records that a state takes the place of.
    grown_min: usize,
}

impl<D> Storage<D> {
    fn new(log: Option<(Wal<D>, Owner)>, logs: Arc<Logs>) -> Self {
        Self { log, logs, planned: None, state_bytes: 0, grown: 0, grown_min: 0 }
    }

    /// Has no state written before the records since the last one have so many bytes.
    pub fn keep_records(&mut self, bytes: usize) {
        self.grown_min = bytes;
    }
}

impl<D: Disk> Storage<D> {
    /// Reads the log of a process among `n`, whose number is that of `owner` if it has none yet.
    /// Nothing on the disk is changed.
    ///
    /// # Errors
    /// If the log is damaged or older than it was, or it is another process's or protocol's.
    pub fn read<P: Protocol>(
        disk: D,
        owner: Owner,
        (config, n): (&P::Config, u16),
    ) -> Result<Unopened<P, D>, Damage> {
        let mut state = Vec::new();
        let mut read = Self::read_loading::<P>(disk, owner, (config, n), &mut |part| {
            state.extend(part);
            true
        })?;
        if !state.is_empty() {
            state.append(&mut read.survived.state);
            read.survived.state = state;
        }
        Ok(read)
    }

    /// The same, which gives `load` each part of the application's state but the last. So a large
    /// state is never whole in memory. `load` returns false for a part that is none.
    ///
    /// # Errors
    /// As [`Storage::read`].
    pub fn read_loading<P: Protocol>(
        disk: D,
        due: Owner,
        (config, n): (&P::Config, u16),
        load: &mut dyn FnMut(&[u8]) -> bool,
    ) -> Result<Unopened<P, D>, Damage> {
        let mut survived = Survived::<P>::blank(config);
        let logs_of = |owner: Owner| (owner, Arc::new(Logs::new(owner.process, n, owner.log)));
        let (mut found, mut damage): (Option<(Owner, Arc<Logs>)>, _) = (None, None);
        let (mut records, mut state_bytes, mut grown) = (0, 0, 0);
        let mut take = |record: Vec<u8>| {
            let foreign = Damage::Foreign { record: records };
            records += 1;
            *(if found.is_none() { &mut state_bytes } else { &mut grown }) += record.len();
            if let (None, [PART, part @ ..]) = (&found, &record[..]) {
                return if load(part) { Ok(()) } else { Err(foreign) };
            }
            let (owner, logs) = match (&found, owner_of(&record)) {
                (Some(found), _) => found,
                (None, Some(owner)) => &*found.insert(logs_of(owner)),
                (None, None) => return Err(foreign),
            };
            if (owner.cluster, owner.process) != (due.cluster, due.process) {
                return Err(Damage::Owner { found: *owner, due });
            }
            survived.replay(record, (config, n), logs).ok_or(foreign)
        };
        let read = Wal::read_each(disk, &mut |record| {
            damage = damage.take().or_else(|| take(record).err());
        });
        let mut log = read.map_err(Damage::Log)?;
        if let Some(other @ Damage::Owner { .. }) = damage {
            return Err(other);
        }
        log.refuse_older().map_err(Damage::Log)?;
        let is_new = found.is_none();
        damage
            .or((is_new && records > 0).then_some(Damage::Foreign { record: 0 }))
            .map_or(Ok(()), Err)?;
        let (owner, logs) = found.unwrap_or_else(|| logs_of(due));
        logs.set_own(log.batches());
        Ok(Unopened { log, owner, logs, survived, is_new, state_bytes, grown })
    }

    /// Reads the log of a process among `n` and opens it, or begins one if there is none.
    ///
    /// # Errors
    /// As [`Storage::read`], and if the disk fails.
    pub fn open<P: Protocol>(
        disk: D,
        settings: Settings,
        owner: Owner,
        of: (&P::Config, u16),
    ) -> Result<Found<P, D>, Damage> {
        Self::read(disk, owner, of)?.open(settings)
    }

    /// The first record of a log that has none.
    fn begin<S: Stable>(&mut self, blank: &S) -> Result<(), Error> {
        let (wal, owner) = self.log.as_mut().ok_or(Error::Broken)?;
        let mut whole = head(owner, 0);
        encode(blank, &mut whole, None);
        wal.append(&whole)?;
        wal.commit()?;
        self.logs.set_own(wal.batches());
        Ok(())
    }

    /// The logs of the group, as far as they are known.
    pub(crate) fn logs(&self) -> &Arc<Logs> {
        &self.logs
    }

    /// Writes the records of some steps, and returns once they are safe. They are taken only then:
    /// after an error for want of room the same call can be made again.
    pub(crate) fn append(&mut self, records: &mut Vec<u8>) -> Result<(), Error> {
        let (wal, _) = self.log.as_mut().ok_or(Error::Broken)?;
        if wal.waiting_bytes() == 0 {
            wal.append(records)?;
            let news = self.logs.news(false);
            if !news.is_empty() {
                wal.append(&[&[LOGS], &news[..]].concat())?;
            }
        }
        wal.commit()?;
        self.logs.set_own(wal.batches());
        self.grown += records.len();
        records.clear();
        Ok(())
    }

    /// Puts what survives, with an application's state in one piece, in the place of all records.
    fn begin_anew<P: Protocol>(&mut self, stable: &P::Stable, state: &[u8]) -> Result<(), Error> {
        let (wal, owner) = self.log.as_mut().ok_or(Error::Broken)?;
        self.planned = None;
        let mut protocol = Vec::new();
        encode(stable, &mut protocol, None);
        let head = head(owner, state.len());
        let whole: [&[u8]; 3] = [&head, state, &protocol];
        let news = self.logs.news(true);
        wal.begin_anew(&[&whole, &[&[LOGS], &news]])?;
        (self.grown, self.state_bytes) = (0, state.len());
        self.logs.set_own(wal.batches());
        Ok(())
    }

    /// The number of bytes that the log takes on the disk.
    pub fn disk_bytes(&self) -> u64 {
        self.log.as_ref().map_or(0, |(wal, _)| wal.disk_bytes())
    }
}

/// A log on a disk as it was read, before anything there is changed.
#[derive(Debug)]
pub struct Unopened<P: Protocol, D> {
    log: Closed<D>,
    owner: Owner,
    logs: Arc<Logs>,
    survived: Survived<P>,
    is_new: bool,
    /// The bytes of the state, and of the records after it.
    state_bytes: usize,
    grown: usize,
}

impl<P: Protocol, D: Disk> Unopened<P, D> {
    /// True if there is no log yet.
    pub fn is_new(&self) -> bool {
        self.is_new
    }

    /// The logs of the group, as far as they are known.
    pub fn logs(&self) -> &Arc<Logs> {
        &self.logs
    }

    /// Opens the log, or begins one with its owner in the first record.
    ///
    /// # Errors
    /// If the disk fails.
    pub fn open(self, settings: Settings) -> Result<Found<P, D>, Damage> {
        let Self { log, owner, logs, survived, is_new, state_bytes, grown } = self;
        let opened = log.open(settings).map_err(Damage::Log)?;
        let mut storage = Storage::new(Some((opened.wal, owner)), logs);
        storage.state_bytes = state_bytes;
        storage.grown = grown;
        if is_new {
            storage.begin(&survived.stable).map_err(Damage::Log)?;
        }
        let Survived { stable, state } = survived;
        Ok(Found { storage, stable, state, torn: opened.torn })
    }
}

/// What a disk has.
#[derive(Debug)]
pub struct Found<P: Protocol, D> {
    /// To go on with.
    pub storage: Storage<D>,
    /// What survived.
    pub stable: P::Stable,
    /// The state of the application, without what came after it was kept, and without the parts
    /// that were loaded before.
    pub state: Vec<u8>,
    /// True if the end was torn, and cut off.
    pub torn: bool,
}

impl<P: Protocol, D: Disk> Found<P, D> {
    /// Begins a log anew, with what a record makes of an empty one, and a state of the application,
    /// which is stored in parts from a size on.
    ///
    /// # Errors
    /// If the disk fails.
    pub fn begin_with(
        mut self,
        record: &RecordOf<P>,
        state: &dyn Sealed,
        part_bytes: usize,
    ) -> Result<(), Error> {
        self.stable.apply(record);
        self.storage.replace_log::<P>(&self.stable, (Some(state), part_bytes))
    }
}

impl<P: Protocol, D> Found<P, D> {
    /// The empty log of a process among `n` that stores nothing.
    pub fn nothing(config: &P::Config, me: Process, n: u16) -> Self {
        let logs = Arc::new(Logs::new(me, n, 0));
        let storage = Storage::new(None, logs);
        let Survived { stable, state } = Survived::<P>::blank(config);
        Self { storage, stable, state, torn: false }
    }
}

/// The result of all records of a log.
#[derive(Debug)]
struct Survived<P: Protocol> {
    stable: P::Stable,
    state: Vec<u8>,
}

impl<P: Protocol> Survived<P> {
    /// What there is before the first record.
    fn blank(config: &P::Config) -> Self {
        Self { stable: P::blank(config), state: Vec::new() }
    }

    /// Takes a record of the log.
    fn replay(
        &mut self,
        record: Vec<u8>,
        (config, n): (&P::Config, u16),
        logs: &Logs,
    ) -> Option<()> {
        match &record[..] {
            [WHOLE, ..] => {
                let stable = &record[WHOLE_BYTES + whole_state(&record)?.len()..];
                self.stable = decode_for::<P, _>(config, stable, n, None).ok()?;
                self.state = into_state(record);
            }
            [STEPS, steps @ ..] => {
                let mut rest = steps;
                while !rest.is_empty() {
                    let (bytes, after) = rest.split_first_chunk::<4>()?;
                    let (one, after) =
                        after.split_at_checked(u32::from_le_bytes(*bytes) as usize)?;
                    let record: RecordOf<P> = decode_for::<P, _>(config, one, n, None).ok()?;
                    self.stable.apply(&record);
                    rest = after;
                }
            }
            [LOGS, known @ ..] => logs.restore(known)?,
            [OBSOLETE, ..] => {}
            _ => return None,
        }
        Some(())
    }
}

/// The head of a record that has everything: the owner, and the size of the application's state.
fn head(owner: &Owner, state_bytes: usize) -> Vec<u8> {
    let Owner { cluster, process, log } = owner;
    let mut head = vec![WHOLE];
    head.extend(cluster.to_le_bytes());
    head.extend(process.0.to_le_bytes());
    head.extend(log.to_le_bytes());
    head.extend((state_bytes as u64).to_le_bytes());
    head
}

/// Whose a record is that has everything; nothing if it is none.
fn owner_of(record: &[u8]) -> Option<Owner> {
    let (cluster, rest) = record.strip_prefix(&[WHOLE])?.split_first_chunk::<8>()?;
    let (process, rest) = rest.split_first_chunk::<2>()?;
    let (log, _) = rest.split_first_chunk::<8>()?;
    Some(Owner {
        cluster: u64::from_le_bytes(*cluster),
        process: Process(u16::from_le_bytes(*process)),
        log: u64::from_le_bytes(*log),
    })
}

/// Puts a record after those of the same batch.
pub(crate) fn put<R: Coded>(record: &R, records: &mut Vec<u8>) {
    if records.is_empty() {
        records.push(STEPS);
    }
    let before = records.len();
    records.extend([0; 4]);
    encode(record, records, None);
    let bytes = (records.len() - before - 4) as u32;
    records[before..before + 4].copy_from_slice(&bytes.to_le_bytes());
}

/// The same as [`whole_state`] without a copy; empty if the record has none.
fn into_state(mut record: Vec<u8>) -> Vec<u8> {
    record.truncate(WHOLE_BYTES + whole_state(&record).map_or(0, <[u8]>::len));
    record.drain(..WHOLE_BYTES.min(record.len()));
    record
}

/// The application's state in a record that has everything.
fn whole_state(record: &[u8]) -> Option<&[u8]> {
    let (head, rest) = record.split_at_checked(WHOLE_BYTES)?;
    let length = head.last_chunk::<8>()?;
    rest.get(..usize::try_from(u64::from_le_bytes(*length)).ok()?)
}
