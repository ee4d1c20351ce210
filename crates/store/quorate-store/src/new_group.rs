//! Creates a new group on disk: a configuration file and a data directory for each process.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use bytesize::ByteSize;
use quorate_server::{
    Config, InitialStore, MEMBER_SLOTS_MAX, MemberAddresses, PUBLIC_KEYS_FILE, ServerError,
    clear_unused, create_log, create_log_from, make_keys,
};

use crate::byzantine_group::{NamedTraitor, SIMPLEX, add_traitors};
use crate::to_failure;
use quorate_cluster::processes::{addresses, checked_size, parse_settings, random_id};
use quorate_terminal::command_error::CommandError;

/// The total number of members that a new cluster can ever have, since member numbers are never
/// reused. A cluster of three can replace 29.
const MEMBER_SLOTS: u16 = 32;

/// The folders within a group that have the certificates of its processes, and the keys with which
/// they sign.
pub(super) const CERTIFICATES: &str = "certificates";
pub(super) const SIGNING_KEYS: &str = "signing-keys";

/// The settings of a new group on this machine.
pub(super) struct NewClusterSettings<'a> {
    pub(super) protocol: &'a str,
    pub(super) nodes: u16,
    /// For simplex, the number of gateways, 1 by default, and the members that lie.
    pub(super) gateways: Option<u16>,
    pub(super) traitors: &'a [NamedTraitor],
    pub(super) f: Option<u16>,
    pub(super) port: Option<u16>,
    pub(super) quota: Option<ByteSize>,
    pub(super) set: &'a [String],
}

/// Returns the number of members, from 1 to 64. By default the protocol tolerates one fault.
pub(super) fn group_size(protocol: &str, nodes: Option<u16>) -> Result<u16, CommandError> {
    checked_size(nodes.unwrap_or(if protocol == SIMPLEX { 4 } else { 3 }))
}

/// Returns the path of the configuration file of process `number`.
pub(super) fn config_path(folder: &Path, number: u16) -> PathBuf {
    folder.join(format!("p{number}.toml"))
}

/// Returns the folder in which a path lies, or `.` if it names none.
pub(super) fn parent_dir(at: &Path) -> &Path {
    at.parent().filter(|parent| *parent != Path::new("")).unwrap_or(Path::new("."))
}

/// Returns the number of the process that `config` describes, or `u16::MAX` if its name is invalid.
pub(super) fn process_number(config: &Config) -> u16 {
    config.process.strip_prefix('p').and_then(|number| number.parse().ok()).unwrap_or(u16::MAX)
}

/// Returns the addresses of the process that `config` describes, if its member list has them.
pub(super) fn own_addresses(config: &Config) -> Option<&MemberAddresses> {
    config.members.get(usize::from(process_number(config)))
}

impl NewClusterSettings<'_> {
    /// Checks the options that only simplex has, and returns the number of gateways.
    fn checked_gateways(&self) -> Result<u16, CommandError> {
        let (nodes, gateways) = (self.nodes, self.gateways.unwrap_or(1));
        let numbers: BTreeSet<u16> = self.traitors.iter().map(|(number, _)| *number).collect();
        let refusal = match () {
            () if self.protocol != SIMPLEX && self.gateways.is_none() && numbers.is_empty() => {
                return Ok(0);
            }
            () if self.protocol != SIMPLEX => format!(
                "{} tolerates crashes only: --traitor and --gateways need simplex",
                self.protocol
            ),
            () if gateways == 0 || nodes.saturating_add(gateways) > MEMBER_SLOTS_MAX => {
                "a cluster on simplex has a gateway at least, and 64 processes at most".into()
            }
            () if numbers.last() >= Some(&nodes) || numbers.len() < self.traitors.len() => {
                format!("--traitor names each of the members p0 to p{} once at most", nodes - 1)
            }
            () => return Ok(gateways),
        };
        Err(CommandError::usage(refusal))
    }

    /// Returns the configurations of a cluster in `folder` with a new cluster ID, each with the
    /// path of its file. Only the signing keys are written; [`initialise`] writes the rest.
    pub(super) fn configs(&self, folder: &Path) -> Result<Vec<(Config, PathBuf)>, CommandError> {
        let set = parse_settings(self.set)?;
        let gateways = self.checked_gateways()?;
        let members = addresses(self.nodes + gateways, self.port)?.into_iter();
        let mut members: Vec<MemberAddresses> =
            members.map(|at| MemberAddresses { peers: at.peers, clients: at.clients }).collect();
        let cluster = random_id()?;
        // Clients find the first gateway at the port that is given.
        members.rotate_left(gateways.into());
        let keys = (gateways > 0).then(|| PathBuf::from(SIGNING_KEYS));
        if let Some(keys) = keys.as_ref().map(|keys| folder.join(keys)) {
            // These would be the keys of a group whose creation was interrupted.
            let _ = std::fs::remove_file(keys.join(PUBLIC_KEYS_FILE));
            make_keys(&keys, cluster, self.nodes, gateways).map_err(|error| to_failure(&error))?;
        }
        let can_change = self.protocol.starts_with("raft");
        let configs = (0..self.nodes + gateways).map(|number| {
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
                keys: keys.clone(),
                traitor: None,
                fail_sync: None,
                corrupt_state: None,
                age: None,
                set: set.clone(),
                clients: None,
                member_slots: can_change
                    .then_some((2 * self.nodes).clamp(MEMBER_SLOTS, MEMBER_SLOTS_MAX)),
                initial_members: None,
                listen: None,
                service: Default::default(),
                members: members.clone(),
            };
            Ok((config, config_path(folder, number)))
        });
        let mut configs = configs.collect::<Result<Vec<_>, CommandError>>()?;
        add_traitors(&mut configs, self.nodes, self.traitors, folder)?;
        Ok(configs)
    }
}

/// Writes all logs first and p0's configuration, which marks the group as existing, last. A group
/// that exists after a crash therefore has all its logs. They start from `store`, or empty.
pub(super) fn initialise(
    configs: &[(Config, PathBuf)],
    folder: &Path,
    store: Option<&InitialStore>,
) -> Result<(), ServerError> {
    let all = configs.iter().map(|(config, _)| config.settings(folder));
    let all = all.collect::<Result<Vec<_>, ServerError>>()?;
    for settings in &all {
        clear_unused(settings)?;
        match store {
            Some(store) => create_log_from(settings, store)?,
            None => create_log(settings)?,
        }
    }
    configs.iter().rev().try_for_each(|(config, at)| config.write(at))
}
