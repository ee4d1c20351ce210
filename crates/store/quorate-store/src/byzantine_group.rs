//! What a group on Simplex has beyond others: keys, gateways, and traitors to try.

use std::path::{Path, PathBuf};

use quorate_cluster::processes::addresses;
use quorate_server::replication::{Evidence, PublicKeys};
use quorate_server::{
    Config, MemberAddresses, TraitorStrategy, evidence_file, read_public_keys, stored_evidence,
};
use quorate_terminal::command_error::CommandError;

/// The protocol that tolerates traitors.
pub(super) const SIMPLEX: &str = "simplex";

/// A member that lies, by its number.
pub(super) type NamedTraitor = (u16, TraitorStrategy);

/// Parses `p2` or `p2=silent`.
pub(super) fn parse_traitor(text: &str) -> Result<NamedTraitor, String> {
    let (name, strategy) = text.split_once('=').unwrap_or((text, TraitorStrategy::Worst.name()));
    let number = name.strip_prefix('p').and_then(|number| number.parse().ok());
    Ok((number.ok_or("name a member, as in p2 or p2=silent")?, strategy.parse()?))
}

/// Returns the public keys of the group, if its members may lie.
pub(super) fn public_keys(
    config: &Config,
    folder: &Path,
) -> Result<Option<PublicKeys>, CommandError> {
    let read = config.keys.as_ref().map(|keys| read_public_keys(&folder.join(keys)));
    read.transpose().map_err(|error| crate::to_failure(&error))
}

/// What a process is to its group.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Role {
    Member,
    Gateway,
    Traitor,
}

impl Role {
    pub(super) fn of(config: &Config, folder: &Path) -> Self {
        match config.settings(folder) {
            _ if config.traitor.is_some() => Self::Traitor,
            Ok(settings) if settings.is_gateway() => Self::Gateway,
            _ => Self::Member,
        }
    }

    /// Returns the command that runs such a process.
    pub(super) fn command(self) -> &'static str {
        ["serve", "gateway", "traitor"][self as usize]
    }
}

/// Returns the configuration file of the second copy of a traitor that runs twice.
pub(super) fn twin_path(folder: &Path, number: u16) -> PathBuf {
    folder.join(format!("p{number}-twin.toml"))
}

/// Marks the traitors in the configurations of a new group, whose first `members` processes vote.
///
/// A traitor that runs twice gets one more configuration. The other members take turns in talking
/// to the first copy and to the second, and so do the gateways.
pub(super) fn add_traitors(
    configs: &mut Vec<(Config, PathBuf)>,
    members: u16,
    traitors: &[NamedTraitor],
    folder: &Path,
) -> Result<(), CommandError> {
    for (number, strategy) in traitors {
        let (config, _) = &mut configs[usize::from(*number)];
        config.traitor = Some(strategy.name().into());
    }
    let twins = traitors.iter().filter(|(_, strategy)| *strategy == TraitorStrategy::Twins);
    let twins: Vec<usize> = twins.map(|(number, _)| usize::from(*number)).collect();
    let voters = (0..usize::from(members)).filter(|number| !twins.contains(number));
    let gateways = usize::from(members)..configs.len();
    let first: Vec<_> = voters.clone().step_by(2).chain(gateways.clone().step_by(2)).collect();
    let mut second: Vec<_> = voters.chain(gateways).filter(|it| !first.contains(it)).collect();
    let mut copies = Vec::new();
    for (number, at) in twins.iter().zip(addresses(twins.len() as u16, None)?) {
        let mut copy = configs[*number].0.clone();
        copy.members[*number].clients = at.clients;
        copy.data = format!("p{number}-twin").into();
        first.iter().for_each(|other| copy.members[*other].peers.clear());
        let original: &mut Vec<MemberAddresses> = &mut configs[*number].0.members;
        second.iter().for_each(|other| original[*other].peers.clear());
        copies.push((*number, at.peers, copy));
    }
    for (number, _, copy) in &copies {
        second.push(configs.len());
        configs.push((copy.clone(), twin_path(folder, *number as u16)));
    }
    for (number, peers, _) in &copies {
        second.iter().for_each(|at| configs[*at].0.members[*number].peers.clone_from(peers));
    }
    Ok(())
}

/// Returns the valid evidence in the data directories of `configs`, with a file of each: one for
/// each member that is convicted.
pub(super) fn evidence<'a>(
    configs: impl IntoIterator<Item = &'a Config>,
    keys: &PublicKeys,
    folder: &Path,
) -> Vec<(Evidence, PathBuf)> {
    let mut all = Vec::new();
    for data in configs.into_iter().map(|config| folder.join(&config.data)) {
        let found = stored_evidence(&data, keys).into_iter();
        all.extend(found.map(|evidence| (evidence, evidence_file(&data, evidence.member()))));
    }
    all.sort_by_key(|(evidence, _)| evidence.member());
    all.dedup_by_key(|(evidence, _)| evidence.member());
    all
}
