//! Transfer of snapshots between processes that do not trust each other.
//!
//! A process that is far behind asks all members for the manifest of their latest snapshot: the
//! list of the hashes of its parts, under their signature. It believes one that f+1 have signed. It
//! asks these for the parts, and checks each part before it decodes it. One of them is correct, so
//! no traitor can withhold one. A snapshot is hashed only when somebody asks for it.

use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::Arc;

use quorate_kernel::{Data, Process, encoded};
use quorate_mvcc::Store;
use quorate_protocols::log::simplex::{BoundedList, Hash, Keyring, Signature, Statement};
use quorate_runtime::SnapshotStream;

use super::snapshot::{CHUNK_BYTES, PartialSnapshot};
use crate::log_command::LogCommand;
use crate::signing_keys::SigningKeys;

/// The largest number of parts, which is twice that of the largest store.
const PARTS_MAX: usize = 1 << 16;
/// The number of parts that may be in flight from one member.
const WINDOW: u64 = 16;
/// The number of parts that one commit hashes or sends for one receiver.
const PARTS_PER_COMMIT: usize = 4;
/// The time without progress after which a download begins anew, in ticks of the leases. It doubles
/// with each failure, because large snapshots take long to hash.
const TIMEOUT_TICKS: Range<u32> = 4..256;

/// The description of a snapshot.
#[derive(Clone, Data)]
pub(crate) struct Manifest {
    /// The encoded message with which the protocol offers the snapshot.
    pub(crate) offer: LogCommand,
    pub(crate) parts: BoundedList<Hash, PARTS_MAX>,
}

/// A message of a transfer.
#[derive(Clone, Data)]
pub(crate) enum TransferMessage {
    AskManifest,
    Manifest(Manifest, Signature),
    /// Asks for a window of the parts of the manifest with this hash, from this one on.
    AskParts(Hash, u64),
    Part(u64, LogCommand),
}

/// Cuts a snapshot into parts of `CHUNK_BYTES`.
#[derive(Debug)]
struct Parts {
    snapshot: Box<dyn SnapshotStream>,
    is_measured: bool,
    buffer: Vec<u8>,
    /// The index of the next part.
    next: u64,
}

impl Parts {
    fn new(snapshot: &dyn SnapshotStream) -> Self {
        Self { snapshot: snapshot.rewound(), is_measured: false, buffer: Vec::new(), next: 0 }
    }

    /// Returns the next part, which is empty at the end, or `None` if it has to measure on.
    fn next(&mut self) -> Option<Vec<u8>> {
        self.is_measured = self.is_measured || self.snapshot.measure().is_some();
        self.is_measured.then_some(())?;
        while self.buffer.len() < CHUNK_BYTES && self.snapshot.write(&mut self.buffer) {}
        self.next += 1;
        Some(self.buffer.drain(..self.buffer.len().min(CHUNK_BYTES)).collect())
    }
}

/// A snapshot that is kept for one receiver.
#[derive(Debug)]
struct Upload {
    offer: LogCommand,
    parts: Parts,
    hashes: Vec<Hash>,
    /// The hash of the manifest, once all parts are hashed.
    digest: Option<Hash>,
    wanted: Range<u64>,
    idle_ticks: u32,
}

impl Upload {
    fn has_work(&self) -> bool {
        self.digest.is_none() || self.parts.next < self.wanted.end
    }

    /// Returns the signed manifest, and goes back to the first part.
    fn manifest(&mut self, keys: &SigningKeys) -> TransferMessage {
        let parts = self.hashes.iter().copied().collect();
        let manifest = Manifest { offer: self.offer.clone(), parts };
        let digest = *self.digest.insert(keys.hash(&encoded(&manifest)));
        (self.parts, self.wanted) = (Parts::new(&*self.parts.snapshot), 0..0);
        TransferMessage::Manifest(manifest, keys.sign(Statement::Snapshot(digest)))
    }

    /// Hashes or sends one part.
    fn advance(&mut self, keys: &SigningKeys) -> Option<TransferMessage> {
        self.idle_ticks = 0;
        let (index, part) = (self.parts.next, self.parts.next()?);
        match self.digest {
            Some(_) => self
                .wanted
                .contains(&index)
                .then(|| TransferMessage::Part(index, LogCommand(part.into()))),
            None if part.is_empty() => Some(self.manifest(keys)),
            None => {
                self.hashes.push(keys.hash(&part));
                None
            }
        }
    }
}

/// A snapshot that f+1 members vouch for, with the parts that have come.
#[derive(Debug)]
pub(super) struct Download {
    pub(super) manifest: Manifest,
    pub(super) sources: Vec<Process>,
    pub(super) snapshot: PartialSnapshot,
    digest: Hash,
    next: u64,
}

#[derive(Debug)]
enum Progress {
    /// These members have offered a snapshot in place of blocks.
    Offered(Vec<Process>),
    /// These members have signed the manifests with these hashes.
    Asked(BTreeMap<Process, Hash>),
    Loading(Box<Download>),
}

/// The transfers of one process: at most one download, and one upload to each other process.
#[derive(Debug)]
pub(super) struct StateTransfer {
    keys: Arc<SigningKeys>,
    /// The latest snapshot of this process, with its offer.
    pub(super) latest: Option<(LogCommand, Box<dyn SnapshotStream>)>,
    uploads: BTreeMap<Process, Upload>,
    progress: Progress,
    idle_ticks: u32,
    timeout_ticks: u32,
    pub(super) outbox: Vec<(Process, TransferMessage)>,
}

impl StateTransfer {
    pub(super) fn new(keys: Arc<SigningKeys>) -> Self {
        Self {
            keys,
            latest: None,
            uploads: BTreeMap::new(),
            progress: Progress::Offered(Vec::new()),
            idle_ticks: 0,
            timeout_ticks: TIMEOUT_TICKS.start,
            outbox: Vec::new(),
        }
    }

    /// Notes that `from` has dropped blocks which this process lacks. If f+1 members say so, asks
    /// all for their manifests.
    pub(super) fn on_offer(&mut self, from: Process) {
        let Progress::Offered(members) = &mut self.progress else { return };
        if self.keys.public.is_member(from) && !members.contains(&from) {
            members.push(from);
        }
        let voters = self.keys.public.voters();
        if members.len() > voters.f.into() {
            (self.progress, self.idle_ticks) = (Progress::Asked(BTreeMap::new()), 0);
            let others = voters.others(self.keys.me);
            self.outbox.extend(others.map(|to| (to, TransferMessage::AskManifest)));
        }
    }

    /// Handles a message, and returns the download if that completes it. `store` is the present
    /// one.
    pub(super) fn on_message(
        &mut self,
        from: Process,
        message: TransferMessage,
        store: &Store,
    ) -> Option<Box<Download>> {
        match message {
            TransferMessage::AskManifest => self.begin_upload(from),
            TransferMessage::AskParts(digest, next) => {
                let upload = self.uploads.get_mut(&from).filter(|it| it.digest == Some(digest))?;
                let end = next.saturating_add(WINDOW).min(upload.hashes.len() as u64);
                // Who asks twice for a part that has been sent has lost it.
                if upload.wanted.start == next && upload.parts.next > next {
                    upload.parts = Parts::new(&*upload.parts.snapshot);
                }
                (upload.wanted, upload.idle_ticks) = (next..end, 0);
            }
            TransferMessage::Manifest(manifest, signature) => {
                self.on_manifest(from, manifest, &signature, store);
            }
            TransferMessage::Part(index, part) => return self.on_part(index, &part.0),
        }
        None
    }

    fn begin_upload(&mut self, to: Process) {
        let Some((offer, snapshot)) = &self.latest else { return };
        match self.uploads.get_mut(&to).filter(|upload| upload.offer == *offer) {
            Some(upload) if upload.digest.is_some() => {
                upload.idle_ticks = 0;
                self.outbox.push((to, upload.manifest(&self.keys)));
            }
            Some(_) => {}
            None => {
                let (offer, parts, hashes) = (offer.clone(), Parts::new(&**snapshot), Vec::new());
                let new =
                    Upload { offer, parts, hashes, digest: None, wanted: 0..0, idle_ticks: 0 };
                self.uploads.insert(to, new);
            }
        }
    }

    fn on_manifest(&mut self, from: Process, manifest: Manifest, by: &Signature, store: &Store) {
        let Progress::Asked(signed) = &mut self.progress else { return };
        let (public, digest) = (&self.keys.public, self.keys.hash(&encoded(&manifest)));
        if !public.is_member(from) || !public.verify(from, Statement::Snapshot(digest), by) {
            return;
        }
        signed.insert(from, digest);
        let equal = signed.iter().filter(|(_, other)| **other == digest);
        let sources: Vec<Process> = equal.map(|(member, _)| *member).collect();
        if sources.len() > public.voters().f.into() {
            let snapshot = PartialSnapshot::new(store.snapshot_decoder());
            let download = Download { manifest, sources, snapshot, digest, next: 0 };
            (self.progress, self.idle_ticks) = (Progress::Loading(download.into()), 0);
            self.ask_parts();
        }
    }

    fn ask_parts(&mut self) {
        if let Progress::Loading(download) = &self.progress {
            let ask = TransferMessage::AskParts(download.digest, download.next);
            self.outbox.extend(download.sources.iter().map(|to| (*to, ask.clone())));
        }
    }

    fn on_part(&mut self, index: u64, part: &[u8]) -> Option<Box<Download>> {
        let Progress::Loading(download) = &mut self.progress else { return None };
        let hash = download.manifest.parts.get(download.next as usize)?;
        if index != download.next
            || self.keys.hash(part) != *hash
            || download.snapshot.push(part).is_err()
        {
            return None;
        }
        (download.next, self.idle_ticks) = (index + 1, 0);
        if download.next < download.manifest.parts.len() as u64 {
            self.ask_parts();
            return None;
        }
        self.timeout_ticks = TIMEOUT_TICKS.start;
        match std::mem::replace(&mut self.progress, Progress::Offered(Vec::new())) {
            Progress::Loading(download) => Some(download),
            _ => None,
        }
    }

    /// Returns true if [`StateTransfer::work`] has something to do.
    pub(super) fn has_work(&self) -> bool {
        self.uploads.values().any(Upload::has_work)
    }

    /// Hashes or sends a few parts for each receiver.
    pub(super) fn work(&mut self) {
        for (to, upload) in &mut self.uploads {
            for _ in 0..PARTS_PER_COMMIT {
                let message = upload.has_work().then(|| upload.advance(&self.keys)).flatten();
                self.outbox.extend(message.map(|message| (*to, message)));
            }
        }
    }

    /// Gives up the transfers that have made no progress for long.
    pub(super) fn tick(&mut self) {
        self.uploads.values_mut().for_each(|upload| upload.idle_ticks += 1);
        self.uploads.retain(|_, upload| upload.idle_ticks < TIMEOUT_TICKS.end);
        if matches!(self.progress, Progress::Offered(_)) {
            return;
        }
        self.idle_ticks += 1;
        if self.idle_ticks > self.timeout_ticks {
            self.timeout_ticks = TIMEOUT_TICKS.end.min(2 * self.timeout_ticks);
            self.progress = Progress::Offered(Vec::new());
        } else if self.idle_ticks > 1 && self.idle_ticks.is_power_of_two() {
            self.ask_parts();
        }
    }
}
