//! The files of a new group: one for each process, beside its folder.

use std::path::{Path, PathBuf};

use bytesize::ByteSize;
use quorate_mvcc::Store;
use quorate_server::{
    Clients, Config, Failure as Broken, Member, begin_log, begin_log_with, clear_unused,
};

use crate::failed;
use quorate_cli::failure::Failure;
use quorate_cli::processes::{addresses, fresh, split};

/// The number of members that a group can have in its life: 29 of three may be replaced.
const SEATS: u16 = 32;

/// The settings of a new group on this machine.
pub(super) struct Group<'a> {
    pub(super) protocol: &'a str,
    pub(super) nodes: u16,
    pub(super) f: Option<u16>,
    pub(super) port: Option<u16>,
    pub(super) quota: Option<ByteSize>,
    pub(super) set: &'a [String],
    /// TLS for clients.
    pub(super) clients: Option<Clients>,
}

/// Refuses a size that no group has.
pub(super) fn check_nodes(nodes: u16) -> Result<(), Failure> {
    match nodes {
        1..=64 => Ok(()),
        _ => Err(Failure::usage("a group has between 1 and 64 processes: --nodes 3")),
    }
}

/// The file of a process.
pub(super) fn file(folder: &Path, number: u16) -> PathBuf {
    folder.join(format!("p{number}.toml"))
}

/// The address for clients of the process of a file.
pub(super) fn clients(config: &Config) -> String {
    let number = config.process.strip_prefix('p').and_then(|number| number.parse::<usize>().ok());
    let own = number.and_then(|number| config.members.get(number));
    own.map(|own| own.clients.clone()).unwrap_or_default()
}

impl Group<'_> {
    /// Makes the group in a folder, with a new identity. All processes begin with this store, or
    /// with an empty one.
    pub(super) fn make(
        &self,
        folder: &Path,
        store: Option<&Store>,
    ) -> Result<Vec<(Config, PathBuf)>, Failure> {
        let set = split(self.set)?;
        let members = addresses(self.nodes, self.port)?.into_iter();
        let members: Vec<Member> =
            members.map(|at| Member { peers: at.peers, clients: at.clients }).collect();
        let cluster = fresh()?;
        let can_change = self.protocol != "multi-paxos";
        let made = (0..self.nodes).map(|number| {
            let config = Config {
                protocol: self.protocol.into(),
                process: format!("p{number}"),
                f: self.f,
                cluster: format!("{cluster:x}"),
                data: format!("p{number}").into(),
                heartbeat: "100ms".into(),
                election: "1s".into(),
                quota: self.quota,
                certificates: None,
                version: None,
                fail_sync: None,
                spoil: None,
                cut: Some(format!("p{number}.cut").into()),
                set: set.clone(),
                clients: self.clients.clone(),
                seats: can_change.then_some(SEATS),
                founders: None,
                listen: None,
                service: Default::default(),
                members: members.clone(),
            };
            Ok((config, file(folder, number)))
        });
        let made = made.collect::<Result<Vec<_>, Failure>>()?;
        begin(&made, folder, store).map_err(|broken| failed(&broken))?;
        Ok(made)
    }
}

/// Begins a new group: first the logs, and last the file that says that there is a group. So a
/// group that is there has all its logs, whenever the machine stops.
fn begin(made: &[(Config, PathBuf)], folder: &Path, store: Option<&Store>) -> Result<(), Broken> {
    let all = made.iter().map(|(config, _)| config.settings(folder));
    let all = all.collect::<Result<Vec<_>, Broken>>()?;
    for settings in &all {
        clear_unused(settings)?;
        match store {
            Some(store) => begin_log_with(settings, store)?,
            None => begin_log(settings)?,
        }
    }
    made.iter().rev().try_for_each(|(config, at)| config.write(at))
}
