//! The settings of an old group, and how `restore` carries them over to the new one.

use std::fs;
use std::path::{Path, PathBuf};

use quorate_cluster::processes::system_error;
use quorate_files::has_ending;
use quorate_server::replication::PublicKeys;
use quorate_server::{Config, FolderReport};
use quorate_terminal::command_error::CommandError;

use crate::byzantine_group::public_keys;
use crate::new_group::{parent_dir, process_number};
use crate::to_failure;

/// The configuration of one process of the old group, and the file that it was read from.
pub(super) struct OldSettings {
    pub(super) config: Config,
    file: PathBuf,
}

impl OldSettings {
    pub(super) fn read(file: &Path) -> Result<Self, CommandError> {
        let config = Config::read(file).map_err(|error| to_failure(&error))?;
        config.service.options().map_err(|error| to_failure(&error))?;
        Ok(Self { config, file: file.into() })
    }

    /// Searches the two folders above a data folder for a configuration of its cluster, and prefers
    /// that of its own process. Names do not count, since the data folder may have been renamed.
    pub(super) fn find(data: &Path, owner: &FolderReport) -> Option<Self> {
        let paths = [std::path::absolute(data), data.canonicalize()];
        let above = paths.iter().flatten().flat_map(|data| data.ancestors().skip(1).take(2));
        let files = above.flat_map(fs::read_dir).flatten().flatten().map(|entry| entry.path());
        files
            .filter(|file| has_ending(file, ".toml") && file.is_file())
            .filter_map(|file| Self::read(&file).ok())
            .filter(|old| u64::from_str_radix(&old.config.cluster, 16) == Ok(owner.cluster))
            .min_by_key(|old| {
                let its_data = parent_dir(&old.file).join(&old.config.data).canonicalize().ok();
                let is_other_process = process_number(&old.config) != owner.process.0;
                (its_data != data.canonicalize().ok(), is_other_process, old.file.clone())
            })
    }

    pub(super) fn public_keys(&self) -> Result<Option<PublicKeys>, CommandError> {
        public_keys(&self.config, parent_dir(&self.file))
    }

    /// Copies the settings into `new`, whose file will be in `folder`. The identity, the addresses
    /// and the size of the cluster stay those of `new`, and injected faults are left behind.
    pub(super) fn apply(&self, new: &mut Config, folder: &Path) -> Result<(), CommandError> {
        let mut old = self.config.clone();
        old.rebase(parent_dir(&self.file), folder).map_err(system_error)?;
        let metrics = old.service.listen_metrics.as_deref();
        old.service.listen_metrics = metrics.and_then(|at| self.metrics_address(at, new));
        let founders = old.initial_members.map_or(old.members.len(), usize::from);
        if old.protocol == new.protocol {
            new.set = old.set;
            new.f = old.f.filter(|_| founders == new.members.len());
        }
        new.member_slots = new.member_slots.map(|slots| slots.max(old.member_slots.unwrap_or(0)));
        (new.heartbeat, new.election) = (old.heartbeat, old.election);
        (new.service, new.clients) = (old.service, old.clients);
        Ok(())
    }

    /// Returns the address for the metrics of `new`, given that of the old process. Processes on
    /// one machine get ports that are ten apart, as with `up`.
    fn metrics_address(&self, old: &str, new: &Config) -> Option<String> {
        let (host, port) = old.rsplit_once(':')?;
        let own = &new.members[usize::from(process_number(new))].clients;
        let (own_host, _) = own.rsplit_once(':')?;
        let is_on_every_machine = ["127.0.0.1", "localhost", "[::1]", "0.0.0.0", "[::]"];
        let host = if is_on_every_machine.contains(&host) { host } else { own_host };
        let steps = i32::from(process_number(new)) - i32::from(process_number(&self.config));
        let is_local = new.members.iter().all(|at| at.clients.starts_with(&format!("{own_host}:")));
        let shift = if is_local { 10 * steps } else { 0 };
        let port = u16::try_from(i32::from(port.parse::<u16>().ok()?) + shift).ok()?;
        Some(format!("{host}:{port}"))
    }

    /// Says in sentences which settings a new cluster on `protocol` has got, and which it has not.
    pub(super) fn describe(&self, protocol: &str, drops_tls: bool) -> String {
        let mut text = format!("It has the settings of {}", self.file.display());
        text += match &self.config.clients {
            Some(_) if drops_tls => ", but no TLS for clients, as --no-tls asks.",
            Some(_) => ", and uses the same files for TLS with clients.",
            None => ". As there, traffic with clients is not encrypted.",
        };
        if self.config.listen.is_some() {
            text += "\nIt lacks [listen], which is for one machine: add that where it is needed.";
        }
        if self.config.protocol != protocol && !self.config.set.is_empty() {
            text += "\nIt lacks [set], which is for another protocol.";
        }
        text
    }
}
