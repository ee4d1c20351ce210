//! Reads the store from which a new group starts out of the folder of one process.

use std::fs;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use quorate_etcd_api::ClientProtection;
use quorate_kernel::{Group, Process};
use quorate_mvcc::Store;
use quorate_protocols::log::raft::Raft;
use quorate_protocols::log::simplex::Simplex;
use quorate_runtime::{Recovery, RecoveryError, Storage};
use quorate_wal::LockedDirectory;

use crate::config::MEMBER_SLOTS_MAX;
use crate::data_dir::{InitialStore, is_log_dir, recorded_protection};
use crate::data_layout::{LOG_DIR, PUBLIC_KEYS_FILE, high_water_file};
use crate::keys::read_public_keys;
use crate::kv::{KvSetup, KvStateMachine};
use crate::replication::{ElectionTiming, LogCommand, LogProtocol, PublicKeys, SigningKeys};
use crate::settings::ServerError;
use crate::shared_state::MemberSharedState;
use crate::value_file::{VALUES_FILE, copy};

/// The data folder of a process that does not run.
#[derive(Debug)]
pub struct DataFolder {
    log: PathBuf,
    /// The number of batches that the log is known to have had.
    high_water_mark: Option<u64>,
    keys: Option<Arc<SigningKeys>>,
    /// How the process has last protected its clients.
    pub protection: ClientProtection,
}

/// What is known of a store that was read from a [`DataFolder`].
#[derive(Clone, Copy, Debug)]
pub struct FolderReport {
    /// The id of the group to which the folder belongs.
    pub cluster: u64,
    /// The process that has written the folder.
    pub process: Process,
    /// True if it was a gateway, which stores each write before it acknowledges it.
    pub is_gateway: bool,
    /// The last revision that it knew to be committed. The store also has the rest of its log.
    pub committed: i64,
    /// True if the file beside the folder shows that the log was once longer.
    pub is_rolled_back: bool,
}

impl DataFolder {
    /// Returns the folder at `path`, or `None` if that has no log.
    ///
    /// # Errors
    /// If it has public keys that cannot be read.
    pub fn find(path: &Path) -> Result<Option<Self>, ServerError> {
        let (log, public) = (path.join(LOG_DIR), path.join(PUBLIC_KEYS_FILE));
        if !is_log_dir(&log) {
            return Ok(None);
        }
        let public = public.exists().then(|| read_public_keys(&public)).transpose()?;
        let mark = high_water_file(path).and_then(|file| fs::read_to_string(file).ok());
        let high_water_mark = mark.and_then(|text| text.trim().parse().ok());
        Ok(Some(Self {
            log,
            high_water_mark,
            protection: recorded_protection(path),
            keys: public.map(|it| SigningKeys::without_secret(it).into()),
        }))
    }

    /// Returns the public keys of the folder's group, if that is on Simplex.
    pub fn public_keys(&self) -> Option<&PublicKeys> {
        self.keys.as_ref().map(|keys| &keys.public)
    }

    /// Reads the folder into a new store, and leaves it unchanged.
    ///
    /// # Errors
    /// If a process uses the folder, it is damaged, or a disk fails.
    pub fn read(&self, into: &mut InitialStore) -> Result<FolderReport, ServerError> {
        match self.keys {
            Some(_) => self.read_as::<Simplex<LogCommand>>(into),
            None => self.read_as::<Raft<LogCommand>>(into),
        }
    }

    fn read_as<L: LogProtocol>(
        &self,
        into: &mut InitialStore,
    ) -> Result<FolderReport, ServerError> {
        let failed = |damage| ServerError::Recovery(self.log.clone(), damage);
        let disk =
            LockedDirectory::read_only(&self.log).map_err(|it| failed(RecoveryError::Log(it)))?;
        // Whether a missing file had any values shows when the checkpoint is read.
        match copy(&self.log.join(VALUES_FILE), &into.values) {
            Err(error) if error.kind() != io::ErrorKind::NotFound => {
                return Err(ServerError::System(error));
            }
            _ => {}
        }
        // The state that a log gives depends neither on the size of its group nor on its timing.
        let (n, second) = (MEMBER_SLOTS_MAX, Duration::from_secs(1));
        let timing = ElectionTiming { heartbeat: second, election: 2 * second };
        let config = L::configure_store("", Group { n, f: 0 }, timing, &[])
            .map_err(ServerError::Settings)?;
        let shared = Arc::new(MemberSharedState::of(into.store.emptied()));
        let setup = KvSetup { keys: self.keys.clone(), ..KvSetup::new(Process(0), n, 0) };
        let mut kv = KvStateMachine::<L>::new(setup, shared.clone());
        let mut read = Storage::read(disk, None, (&config, n), &mut kv).map_err(failed)?;
        let (process, committed) = (read.owner.process, shared.store().revision());
        L::assume_committed(&mut read.stable);
        kv.replay(process, &config, &mut read.stable)
            .map_err(RecoveryError::Application)
            .map_err(failed)?;
        if shared.status().commands == 0 {
            let text =
                format!("{process} has no data: if its cluster had any, name another folder");
            return Err(ServerError::Settings(text));
        }
        into.store = Store::clone(&shared.store());
        let is_gateway = self.keys.as_ref().is_some_and(|keys| !keys.public.is_member(process));
        let is_rolled_back = self.high_water_mark > Some(read.logs().own().batches);
        Ok(FolderReport {
            cluster: read.owner.cluster,
            process,
            is_gateway,
            committed,
            is_rolled_back,
        })
    }
}
