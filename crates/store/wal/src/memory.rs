//! An in-memory disk with fault injection.
//!
//! In a crash each unsynced sector survives or not at random, and a random prefix of the unsynced
//! directory changes survives. A failed sync marks the dirty sectors clean without persisting them
//! all, so the next sync reports success (Rebello et al. 2020).

use std::cell::{RefCell, RefMut};
use std::collections::{BTreeMap, BTreeSet};
use std::io::{self, ErrorKind};
use std::rc::Rc;

use rand_core::{Rng, SeedableRng};
use rand_pcg::Pcg64Mcg;

use crate::disk::Disk;
use crate::sector::SECTOR_BYTES;

/// A fault injected into one operation of the simulated disk. Operations that modify the disk are
/// numbered from 1.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum DiskFault {
    /// Injected fault: the disk operation returns an error. A write may be partial; a sync may drop
    /// dirty sectors.
    Fails,
    /// A write is silently dropped.
    LostWrite,
    /// A write silently lands this many sectors after its target.
    Misdirected(u64),
    /// A file sync reports success but persists nothing.
    IgnoredSync,
    /// A directory sync reports success but persists nothing.
    IgnoredDirectorySync,
    /// The machine crashes during the operation: it may take partial effect, and it and all later
    /// operations fail.
    Crash,
}

/// The contents of a file, independent of its name.
#[derive(Clone, Debug, Default)]
struct Inode {
    /// The file's contents on simulated stable storage, which survive a crash.
    durable: Vec<u8>,
    /// The file's contents in the simulated page cache, which reads return.
    cached: Vec<u8>,
    /// The sectors that the next sync persists.
    dirty: BTreeSet<usize>,
}

/// The creation, renaming or removal of a file in the simulated disk's directory.
#[derive(Clone, Debug)]
enum DirectoryChange {
    Make(String, usize),
    Rename(String, String),
    Remove(String),
}

/// An in-memory disk with fault injection. Clones share the same disk.
#[derive(Clone, Debug)]
pub struct MemoryDisk(Rc<RefCell<MemoryDiskState>>);

#[derive(Debug)]
struct MemoryDiskState {
    inodes: Vec<Inode>,
    durable: BTreeMap<String, usize>,
    cached: BTreeMap<String, usize>,
    /// The unsynced directory changes that turn `durable` into `cached`.
    changes: Vec<DirectoryChange>,
    faults: BTreeMap<u64, DiskFault>,
    /// The number of operations so far that modify the simulated disk.
    operations: u64,
    stopped: bool,
    /// The limit on the total size of the simulated disk's files, in bytes.
    capacity: u64,
    /// The recorded number of durable batches; `None` if recording is disabled.
    high_water: Option<u64>,
    rng: Pcg64Mcg,
}

impl MemoryDisk {
    /// Creates an empty disk whose random choices derive from `seed`.
    pub fn new(seed: u64) -> Self {
        Self(Rc::new(RefCell::new(MemoryDiskState {
            inodes: Vec::new(),
            durable: BTreeMap::new(),
            cached: BTreeMap::new(),
            changes: Vec::new(),
            faults: BTreeMap::new(),
            operations: 0,
            stopped: false,
            capacity: u64::MAX,
            high_water: None,
            rng: Pcg64Mcg::seed_from_u64(seed),
        })))
    }

    /// Enables recording of the number of durable batches. The record survives every fault.
    #[must_use]
    pub fn with_high_water_mark(self) -> Self {
        self.state().high_water = Some(0);
        self
    }

    /// Returns an independent disk with a durable copy of the currently readable files.
    #[must_use]
    pub fn copied(&self) -> Self {
        let state = self.state();
        let mut names = BTreeMap::new();
        let mut inodes = Vec::new();
        for (name, at) in &state.cached {
            let cached = state.inodes[*at].cached.clone();
            names.insert(name.clone(), inodes.len());
            inodes.push(Inode { durable: cached.clone(), cached, dirty: BTreeSet::new() });
        }
        let copy = Self::new(state.operations);
        let mut into = copy.state();
        (into.inodes, into.durable, into.cached) = (inodes, names.clone(), names);
        drop(into);
        copy
    }

    fn state(&self) -> RefMut<'_, MemoryDiskState> {
        self.0.borrow_mut()
    }

    /// Schedules `fault` for a future modifying operation; 1 is the next one.
    pub fn inject(&self, operation: u64, fault: DiskFault) {
        let mut state = self.state();
        let at = state.operations + operation;
        state.faults.insert(at, fault);
    }

    /// Returns the number of operations so far that modify the simulated disk.
    pub fn operations(&self) -> u64 {
        self.state().operations
    }

    /// Limits the total size of all files to `bytes`.
    pub fn set_capacity(&self, bytes: u64) {
        self.state().capacity = bytes;
    }

    /// Simulates a power failure and reboot: unsynced data survives at random. Clears scheduled
    /// faults and the capacity limit.
    pub fn crash(&self) {
        self.state().crash();
    }

    /// Simulates a process restart, which keeps the page cache. Clears scheduled faults.
    pub fn restart(&self) {
        self.state().faults.clear();
    }

    /// Flips a bit of a file, both on stable storage and in the page cache.
    pub fn flip(&self, name: &str, byte: usize, bit: u8) {
        let mut state = self.state();
        if let Ok(inode) = state.inode(name) {
            for bytes in [&mut inode.durable, &mut inode.cached] {
                if let Some(byte) = bytes.get_mut(byte) {
                    *byte ^= 1 << (bit % 8);
                }
            }
        }
    }

    /// Returns a random number below `count`, or 0 if `count` is 0.
    pub fn random_below(&self, count: u64) -> u64 {
        self.state().random_below(count)
    }
}

impl MemoryDiskState {
    fn crash(&mut self) {
        let persisted = self.random_below(self.changes.len() as u64 + 1) as usize;
        for change in self.changes.drain(..).take(persisted) {
            change.apply(&mut self.durable);
        }
        self.cached = self.durable.clone();
        for at in 0..self.inodes.len() {
            let dirty = std::mem::take(&mut self.inodes[at].dirty);
            for sector in dirty {
                if self.random_below(2) == 0 {
                    self.inodes[at].persist(sector);
                }
            }
            let inode = &mut self.inodes[at];
            inode.cached = inode.durable.clone();
        }
        (self.stopped, self.capacity) = (false, u64::MAX);
        self.faults.clear();
    }

    fn random_below(&mut self, count: u64) -> u64 {
        self.rng.next_u64() % count.max(1)
    }

    /// Counts a disk operation and returns the fault scheduled for it, if any. Fails if the machine
    /// has crashed.
    fn next_fault(&mut self) -> io::Result<Option<DiskFault>> {
        if self.stopped {
            return Err(io::Error::other("the machine has stopped"));
        }
        self.operations += 1;
        Ok(self.faults.remove(&self.operations))
    }

    fn inode(&mut self, name: &str) -> io::Result<&mut Inode> {
        let at = *self.cached.get(name).ok_or(ErrorKind::NotFound)?;
        self.inodes.get_mut(at).ok_or_else(|| ErrorKind::NotFound.into())
    }

    /// Returns the result that a disk operation reports under `fault`, and stops the machine if
    /// that is a crash.
    fn outcome(&mut self, fault: Option<DiskFault>) -> io::Result<()> {
        match fault {
            Some(DiskFault::Fails) => Err(io::Error::other("the disk failed")),
            Some(DiskFault::Crash) => {
                self.stopped = true;
                Err(io::Error::other("the machine stopped"))
            }
            _ => Ok(()),
        }
    }

    fn change(&mut self, change: DirectoryChange) -> io::Result<()> {
        let fault = self.next_fault()?;
        let half =
            matches!(fault, Some(DiskFault::Crash | DiskFault::Fails)) && self.random_below(2) == 0;
        if half || self.outcome(fault).is_ok() {
            change.apply(&mut self.cached);
            self.changes.push(change);
        }
        self.outcome(fault)
    }
}

impl Inode {
    fn persist(&mut self, sector: usize) {
        let from = sector * SECTOR_BYTES;
        let until = (from + SECTOR_BYTES).min(self.cached.len());
        if self.durable.len() < self.cached.len() {
            self.durable.resize(self.cached.len(), 0);
        }
        self.durable[from..until].copy_from_slice(&self.cached[from..until]);
    }

    fn put(&mut self, at: usize, bytes: &[u8]) -> io::Result<()> {
        let until = at + bytes.len();
        if until > self.cached.len() {
            return Err(io::Error::other("nothing is written behind the end of a file"));
        }
        self.cached[at..until].copy_from_slice(bytes);
        self.dirty.extend(at / SECTOR_BYTES..until.div_ceil(SECTOR_BYTES));
        Ok(())
    }
}

impl DirectoryChange {
    fn apply(&self, names: &mut BTreeMap<String, usize>) {
        match self {
            Self::Make(name, at) => {
                names.insert(name.clone(), *at);
            }
            Self::Rename(from, to) => {
                if let Some(at) = names.remove(from) {
                    names.insert(to.clone(), at);
                }
            }
            Self::Remove(name) => {
                names.remove(name);
            }
        }
    }
}

impl MemoryDiskState {
    /// Returns the total size of all files.
    fn used_bytes(&self) -> u64 {
        self.cached.values().map(|at| self.inodes[*at].cached.len() as u64).sum()
    }

    fn create(&mut self, name: &str, bytes: u64) -> io::Result<()> {
        let fault = self.next_fault()?;
        if self.used_bytes() + bytes > self.capacity {
            return Err(ErrorKind::StorageFull.into());
        }
        self.outcome(fault)?;
        let zeros = vec![0; bytes as usize];
        let dirty = (0..zeros.len().div_ceil(SECTOR_BYTES)).collect();
        self.inodes.push(Inode { durable: Vec::new(), cached: zeros, dirty });
        let change = DirectoryChange::Make(name.into(), self.inodes.len() - 1);
        change.apply(&mut self.cached);
        self.changes.push(change);
        Ok(())
    }

    fn read(&mut self, name: &str, at: u64, into: &mut [u8]) -> io::Result<()> {
        let from = at as usize;
        let there = self.inode(name)?.cached.get(from..from + into.len());
        into.copy_from_slice(there.ok_or(ErrorKind::UnexpectedEof)?);
        Ok(())
    }

    fn write(&mut self, name: &str, at: u64, bytes: &[u8]) -> io::Result<()> {
        let fault = self.next_fault()?;
        let count = match fault {
            Some(DiskFault::LostWrite) => return Ok(()),
            Some(DiskFault::Fails | DiskFault::Crash) => {
                self.random_below(bytes.len() as u64 + 1) as usize
            }
            _ => bytes.len(),
        };
        // Sector writes are atomic.
        let count = if count < bytes.len() { count / SECTOR_BYTES * SECTOR_BYTES } else { count };
        let shift = match fault {
            Some(DiskFault::Misdirected(sectors)) => sectors as usize * SECTOR_BYTES,
            _ => 0,
        };
        let inode = self.inode(name)?;
        let at = (at as usize + shift).min(inode.cached.len().saturating_sub(count));
        inode.put(at, &bytes[..count])?;
        self.outcome(fault)
    }

    fn append(&mut self, name: &str, bytes: &[u8]) -> io::Result<()> {
        let end = self.inode(name)?.cached.len();
        if self.used_bytes() + bytes.len() as u64 > self.capacity {
            return Err(ErrorKind::StorageFull.into());
        }
        self.inode(name)?.cached.resize(end + bytes.len(), 0);
        self.write(name, end as u64, bytes)
    }

    fn sync(&mut self, name: &str) -> io::Result<()> {
        let fault = self.next_fault()?;
        let mask = self.random_below(u64::MAX);
        let inode = self.inode(name)?;
        let dirty = std::mem::take(&mut inode.dirty);
        match fault {
            Some(DiskFault::IgnoredSync) => {}
            Some(DiskFault::Fails) => {
                let some = dirty.iter().filter(|sector| mask >> (**sector % 64) & 1 == 1);
                some.for_each(|sector| inode.persist(*sector));
            }
            Some(DiskFault::Crash) => inode.dirty = dirty,
            _ => dirty.iter().for_each(|sector| inode.persist(*sector)),
        }
        self.outcome(fault)
    }

    fn rename(&mut self, from: &str, to: &str) -> io::Result<()> {
        if !self.cached.contains_key(from) {
            return Err(ErrorKind::NotFound.into());
        }
        self.change(DirectoryChange::Rename(from.into(), to.into()))
    }

    fn remove(&mut self, name: &str) -> io::Result<()> {
        if !self.cached.contains_key(name) {
            return Err(ErrorKind::NotFound.into());
        }
        self.change(DirectoryChange::Remove(name.into()))
    }

    fn sync_names(&mut self) -> io::Result<()> {
        let fault = self.next_fault()?;
        if !matches!(
            fault,
            Some(DiskFault::IgnoredDirectorySync | DiskFault::Fails | DiskFault::Crash)
        ) {
            let changes = std::mem::take(&mut self.changes);
            changes.iter().for_each(|change| change.apply(&mut self.durable));
        }
        self.outcome(fault)
    }
}

impl Disk for MemoryDisk {
    fn names(&mut self) -> io::Result<Vec<String>> {
        Ok(self.state().cached.keys().cloned().collect())
    }

    fn size(&mut self, name: &str) -> io::Result<u64> {
        Ok(self.state().inode(name)?.cached.len() as u64)
    }

    fn create(&mut self, name: &str, bytes: u64) -> io::Result<()> {
        self.state().create(name, bytes)
    }

    fn read(&mut self, name: &str, at: u64, into: &mut [u8]) -> io::Result<()> {
        self.state().read(name, at, into)
    }

    fn write(&mut self, name: &str, at: u64, bytes: &[u8]) -> io::Result<()> {
        self.state().write(name, at, bytes)
    }

    fn append(&mut self, name: &str, bytes: &[u8]) -> io::Result<()> {
        self.state().append(name, bytes)
    }

    fn sync(&mut self, name: &str) -> io::Result<()> {
        self.state().sync(name)
    }

    fn rename(&mut self, from: &str, to: &str) -> io::Result<()> {
        self.state().rename(from, to)
    }

    fn remove(&mut self, name: &str) -> io::Result<()> {
        self.state().remove(name)
    }

    fn sync_directory(&mut self) -> io::Result<()> {
        self.state().sync_names()
    }

    fn set_high_water_mark(&mut self, batches: u64) {
        let mut state = self.state();
        state.high_water = state.high_water.map(|_| batches);
    }

    fn high_water_mark(&mut self) -> Option<u64> {
        self.state().high_water
    }
}
