//! The command `restore`: creates a new group from a backup, or from the folder of one process.

use std::collections::BTreeSet;
use std::fs::{self, File};
use std::path::{Path, PathBuf};
use std::time::{Duration, UNIX_EPOCH};

use bytesize::ByteSize;
use clap::Args;
use clap::builder::PossibleValuesParser;
use quorate_etcd_api::ClientProtection;
use quorate_etcd_api::backup::{Error, Integrity, SkippedChecks, load_from};
use quorate_mvcc::{Quota, REVISION_MAX};
use quorate_server::replication::{PublicKeys, STORE_PROTOCOLS};
use quorate_server::{
    Config, DataFolder, FolderReport, InitialStore, MemberAddresses, ServerError,
    make_certificates, read_public_keys, write_public_keys,
};
use quorate_wal::private_files::{create_dir_all, temporary_dir};
use tempfile::TempDir;

use crate::backup::describe;
use crate::byzantine_group::SIMPLEX;
use crate::new_group::{
    CERTIFICATES, NewClusterSettings, config_path, group_size, initialise, parent_dir,
};
use crate::old_settings::OldSettings;
use crate::text::{argument, print};
use crate::to_failure;
use quorate_cluster::processes::system_error;
use quorate_terminal::command_error::{CommandError, exit};
use quorate_terminal::executables::name;
use quorate_terminal::text::quoted;

/// The revision of a restored group counts the ticks since the start of 2026, 50,000 a second.
const CLOCK_START: Duration = Duration::from_secs(1_767_225_600);
const TICK_MICROS: u64 = 20;
/// Lua's cjson prints only 14 digits of a number. A group that starts below this revision has room
/// for 10^13 writes before it needs more. The clock reaches it in 2083.
const SHORT_REVISION_MAX: u64 = 90_000_000_000_000;

/// The command-line options of `restore`, which creates a new cluster from a backup.
#[derive(Args, Debug)]
pub(crate) struct RestoreArgs {
    /// A backup, or the data folder of one stopped process, such as cluster/p0
    ///
    /// A backup is a file written by `quorate backup` or `etcdctl snapshot save`. The folder may be
    /// that of a member, of a gateway, or of etcd. It is not changed.
    file: PathBuf,
    /// The folder for the new cluster; it must not exist, or be empty
    #[arg(long, value_name = "DIR")]
    data: PathBuf,
    /// Take over the settings, such as TLS, of this old file [default: that of the folder]
    #[arg(long, value_name = "FILE")]
    like: Option<PathBuf>,
    /// For several machines, the client address of each process; peers use the next port
    ///
    /// With simplex, the gateways come last. The processes get certificates.
    #[arg(long, value_name = "LIST", value_delimiter = ',', value_parser = parse_address)]
    #[arg(conflicts_with_all = ["nodes", "port"])]
    addresses: Vec<MemberAddresses>,
    /// Number of members [default: as before, and at least 3; 4 for simplex]
    #[arg(short, long, value_name = "N")]
    nodes: Option<u16>,
    /// The protocol that replicates the store [default: as before, or raft]
    #[arg(long, value_name = "NAME", value_parser = PossibleValuesParser::new(STORE_PROTOCOLS))]
    protocol: Option<String>,
    /// Port at which clients reach p0; p1 is ten higher, and so on [default: free ports]
    #[arg(long, value_name = "PORT", value_parser = clap::value_parser!(u16).range(1..))]
    port: Option<u16>,
    /// Largest size of the store, as in 500MiB; at most 8GiB [default: as before, or 2GiB]
    #[arg(long, value_name = "SIZE")]
    quota: Option<ByteSize>,
    /// Raise the revision by this number [default: to a number from the clock]
    ///
    /// The result must exceed every revision that clients have seen, also of clusters that were
    /// restored earlier. They then get a compaction error and reread everything. With 0, revisions
    /// would be reused, and those clients would miss changes.
    #[arg(long, value_name = "N")]
    raise: Option<u64>,
    /// Read the file even if the SHA-256 at its end is wrong or missing
    #[arg(long)]
    skip_hash_check: bool,
    /// Read the folder of an etcd even if its database lacks writes that are in its log
    #[arg(long)]
    ignore_etcd_log: bool,
    /// Serve clients without TLS and without client certificates, whatever the old cluster did
    #[arg(long)]
    no_tls: bool,
}

/// Parses the client address of a process. Its peers reach it one port higher.
fn parse_address(text: &str) -> Result<MemberAddresses, &'static str> {
    let parts = text.rsplit_once(':').filter(|(host, _)| !host.is_empty() && !host.contains('/'));
    match parts.map(|(host, port)| (host, port.parse::<u16>())) {
        Some((host, Ok(port @ 1..=65_534))) => {
            Ok(MemberAddresses { peers: format!("{host}:{}", port + 1), clients: text.into() })
        }
        _ => Err("name a host and a port, as in 10.0.0.1:2379"),
    }
}

/// Loads a backup or the database of etcd. Returns what it may lack, in sentences, and how its
/// clients were protected.
fn read_backup(
    args: &RestoreArgs,
    into: &mut InitialStore,
) -> Result<(String, ClientProtection), CommandError> {
    let shown = args.file.display();
    let skipped = SkippedChecks { hash: args.skip_hash_check, etcd_log: args.ignore_etcd_log };
    let (database, integrity) = load_from(&args.file, skipped, &into.store).map_err(|error| {
        CommandError::file(match error {
            Error::Io(_) => format!("{shown} cannot be read: {error}"),
            Error::HashMismatch | Error::HashMissing => {
                format!("{shown}: {error}, or --skip-hash-check")
            }
            Error::LogAhead | Error::LogDamaged => {
                format!("{shown}: {error}. To accept the loss instead, add --ignore-etcd-log")
            }
            _ => format!("{shown}: {error}"),
        })
    })?;
    into.store = database.store;

    let no_hash = format!("{shown} has no hash, so damage may go unnoticed.");
    let caveat = match integrity {
        Integrity::HashValid => {
            format!("It lacks all writes after revision {}.", into.store.revision())
        }
        Integrity::HashWrong => format!("The hash of {shown} is wrong: keys may be damaged."),
        Integrity::LogApplied => format!(
            "{no_hash}\nIt has all writes in the log of this etcd. Other members may have later ones."
        ),
        Integrity::HashMissing | Integrity::LogIgnored => format!(
            "{no_hash}\nIt may lack etcd's last writes: those are only in etcd's log, which is not \
             applied."
        ),
    };
    Ok((caveat, database.protection))
}

/// Says in sentences what the store from the folder of a process may lack.
fn folder_caveat(report: FolderReport, revision: i64, is_signed: bool) -> String {
    let FolderReport { process, is_gateway, committed, is_rolled_back, .. } = report;
    let mut text = format!("It has every acknowledged write through revision {committed}.\n");
    if revision > committed {
        text += &format!(
            "It also has the later writes in the log of {process}, which may never have \
             been committed.\n"
        );
    }
    text += &match is_gateway {
        _ if is_rolled_back => format!(
            "It may lack any later write: the log of {process} has lost its end, or is an \
             older copy."
        ),
        true => "It may lack later writes that other gateways have acknowledged.".into(),
        false => format!(
            "It may lack later acknowledged writes: those that a quorum has stored without \
             {process}."
        ),
    };
    if is_signed {
        text += &format!("\nAll this rests on the word of {process}.");
    }
    text
}

/// Returns the revision from which a new group goes on, and a warning about it. The clock is ahead
/// of all revisions that earlier restores have led to, unless a group has written faster.
fn first_revision(last: u64, raise: Option<u64>) -> Result<(u64, &'static str), CommandError> {
    let now = UNIX_EPOCH.elapsed().unwrap_or_default();
    // Earlier versions took the microseconds since 1970, and a revision cannot go back.
    let is_long = last >= SHORT_REVISION_MAX;
    let clock = match is_long {
        true => now.as_micros() as u64,
        false => now.saturating_sub(CLOCK_START).as_micros() as u64 / TICK_MICROS,
    };
    let first = raise.map_or(clock, |by| last.saturating_add(by));
    let refusal = match first {
        _ if first <= last && raise.is_none() => format!(
            "revision {last} is ahead of this machine's clock, which gives {clock}: set the \
             clock, or name a number with --raise"
        ),
        REVISION_MAX.. => "the revision must stay below 2^62: raise it by less".into(),
        SHORT_REVISION_MAX.. if !is_long => format!(
            "revision {first} leaves no room within the 14 digits that clients in Lua keep: \
             check the clock, or name a number below {} with --raise",
            SHORT_REVISION_MAX - last
        ),
        SHORT_REVISION_MAX.. => return Ok((first, LONG_REVISION_WARNING)),
        _ => return Ok((first, if raise.is_some() { RAISE_WARNING } else { "" })),
    };
    Err(CommandError::usage(refusal))
}

const LONG_REVISION_WARNING: &str = "\nIts revisions were too long already for clients in Lua, \
    which keep 14 digits. For those, copy the keys into a cluster that starts empty.";
const RAISE_WARNING: &str = "\nWith --raise, it is up to you that no restore reuses a revision.";
const NO_SETTINGS_WARNING: &str = "WARNING: no old settings were found. The new cluster has no TLS \
    for clients, and asks for no client certificate. It lacks [service] too, and so automatic \
    compaction. To take the settings over, restore with --like FILE.";

/// What is known of the old group beside its keys and values.
struct OldGroup {
    settings: Option<OldSettings>,
    keys: Option<PublicKeys>,
    /// The number of its voting members, or 0 if that is unknown.
    voters: usize,
    /// How it has protected its clients, as far as the backup or the folder records that.
    protection: ClientProtection,
}

impl OldGroup {
    /// Reads the store into `initial`. Also returns what that may lack, in sentences.
    fn read(
        args: &RestoreArgs,
        initial: &mut InitialStore,
    ) -> Result<(Self, String), CommandError> {
        let mut settings = args.like.as_deref().map(OldSettings::read).transpose()?;
        let source = DataFolder::find(&args.file).map_err(|error| to_failure(&error))?;
        let (caveat, keys, protection) = match source {
            Some(folder) => {
                let report = folder.read(initial).map_err(|error| to_failure(&error))?;
                settings = settings.or_else(|| OldSettings::find(&args.file, &report));
                let keys = folder.public_keys().cloned();
                let caveat = folder_caveat(report, initial.store.revision(), keys.is_some());
                (caveat, keys, folder.protection)
            }
            None => {
                let keys = settings.as_ref().map_or(Ok(None), OldSettings::public_keys)?;
                let (caveat, protection) = read_backup(args, initial)?;
                (caveat, keys, protection)
            }
        };
        let stored = initial.store.members().iter().filter(|(_, member)| !member.learner).count();
        let listed = settings.iter().flat_map(|old| &old.config.members);
        let voters = match &keys {
            Some(keys) => keys.members.len(),
            None if stored > 0 => stored,
            None => listed.filter(|member| !member.peers.is_empty()).count(),
        };
        Ok((Self { settings, keys, voters, protection }, caveat))
    }

    /// Fails if the new cluster would protect its clients less than the old one, unless `--no-tls`
    /// asks for that.
    fn refuse_to_drop_tls(&self, args: &RestoreArgs) -> Result<(), CommandError> {
        let kept = self.settings.as_ref().map(|old| old.config.protection());
        let why = match (self.protection, kept.unwrap_or(ClientProtection::None)) {
            _ if args.no_tls => return Ok(()),
            (ClientProtection::Certificates, ClientProtection::None | ClientProtection::Tls) => {
                "the old cluster has required client certificates, and the new one would not"
            }
            (ClientProtection::Tls, ClientProtection::None) => {
                "the old cluster has served its clients with TLS, and the new one would not"
            }
            // A snapshot of etcd records no TLS even if there was some. So without the settings,
            // nothing shows that the keys may be open to the network.
            _ if kept.is_none() && !args.addresses.is_empty() => {
                "no old settings were found, so anybody who reaches --addresses could connect"
            }
            _ => return Ok(()),
        };
        Err(CommandError::usage(format!(
            "{why}: name the configuration of an old member with --like FILE, or add --no-tls"
        )))
    }

    /// Returns the protocol and the size of the new cluster: as the options say, or else as before.
    fn successor<'a>(
        &'a self,
        args: &'a RestoreArgs,
    ) -> Result<NewClusterSettings<'a>, CommandError> {
        let config = self.settings.as_ref().map(|old| &old.config);
        let signed = self.keys.as_ref().map(|_| SIMPLEX);
        let protocol = args.protocol.as_deref().or(config.map(|old| &*old.protocol));
        let protocol = protocol.or(signed).unwrap_or("raft");
        let gateways = self.keys.as_ref().map_or(1, |keys| keys.gateways.len() as u16);
        let gateways = (protocol == SIMPLEX).then_some(gateways);
        let nodes = match u16::try_from(args.addresses.len()).unwrap_or(u16::MAX) {
            0 => args.nodes.unwrap_or(group_size(protocol, None)?.max(self.voters as u16)),
            processes => processes.saturating_sub(gateways.unwrap_or(0)),
        };
        Ok(NewClusterSettings {
            protocol,
            nodes: group_size(protocol, Some(nodes))?,
            gateways,
            traitors: &[],
            f: None,
            port: args.port,
            quota: args.quota.or(config.and_then(|old| old.quota)),
            set: &[],
        })
    }

    /// Writes the new cluster to `folder`. Returns true if its processes have certificates.
    fn create_successor(
        &self,
        (group, args): (&NewClusterSettings<'_>, &RestoreArgs),
        folder: &Path,
        initial: &InitialStore,
    ) -> Result<bool, CommandError> {
        let had_certificates = self.settings.iter().any(|old| old.config.certificates.is_some());
        let has_certificates = had_certificates || !args.addresses.is_empty();
        let mut configs = group.configs(folder)?;
        for (config, _) in &mut configs {
            if !args.addresses.is_empty() {
                config.members.clone_from(&args.addresses);
            }
            config.certificates = has_certificates.then(|| CERTIFICATES.into());
            if let Some(old) = &self.settings {
                old.apply(config, folder)?;
            }
            if args.no_tls {
                config.clients = None;
            }
        }
        self.write_credentials(&configs[0].0, folder)
            .and_then(|()| initialise(&configs, folder, Some(initial)))
            .map_err(|error| to_failure(&error))?;
        Ok(has_certificates)
    }

    /// Writes the certificates that `new` names, and limits its gateways to the users of the old
    /// ones. The old certificates cannot be used, because they name the old cluster ID.
    fn write_credentials(&self, new: &Config, folder: &Path) -> Result<(), ServerError> {
        if let (Some(at), Ok(cluster)) = (&new.certificates, u64::from_str_radix(&new.cluster, 16))
        {
            let slots = new.member_slots.unwrap_or(new.members.len() as u16);
            make_certificates(&folder.join(at), cluster, slots)?;
        }
        let (Some(at), Some(old)) = (&new.keys, &self.keys) else { return Ok(()) };
        let mut keys = read_public_keys(&folder.join(at))?;
        for (gateway, old) in keys.gateways.iter_mut().zip(&old.gateways) {
            gateway.users.clone_from(&old.users);
        }
        write_public_keys(&folder.join(at), &keys)
    }
}

/// Checks where the group is to be, and returns a temporary folder beside that of `--data`.
fn unfinished_folder(args: &RestoreArgs) -> Result<TempDir, CommandError> {
    let (folder, parent) = (args.data.display(), parent_dir(&args.data));
    if !fs::read_dir(&args.data).map_or(!args.data.exists(), |mut all| all.next().is_none()) {
        return Err(CommandError::usage(format!("{folder} is not empty: name another folder")));
    }
    let existing =
        parent.ancestors().find_map(|above| Path::new(".").join(above).canonicalize().ok());
    if let (Some(new), Ok(old)) = (existing, args.file.canonicalize())
        && new.starts_with(old)
    {
        return Err(CommandError::usage(format!("{folder} is inside what is read: name another")));
    }
    let used = BTreeSet::from_iter(args.addresses.iter().flat_map(|at| [&at.peers, &at.clients]));
    if used.len() < 2 * args.addresses.len() {
        let text = "each of --addresses needs its port, and the next one for its peers, to itself";
        return Err(CommandError::usage(text));
    }
    create_dir_all(parent).map_err(system_error)?;
    temporary_dir(parent, "unfinished-restore-").map_err(system_error)
}

/// Runs `restore`: creates a new group from a backup or a folder. Its directory appears atomically.
pub(crate) fn restore(args: &RestoreArgs) -> Result<u8, CommandError> {
    let (new, folder) = (unfinished_folder(args)?, args.data.display());
    let mut initial = InitialStore::new(new.path()).map_err(system_error)?;
    let (old, mut caveat) = OldGroup::read(args, &mut initial)?;
    old.refuse_to_drop_tls(args)?;
    let (saved, quota) = (describe(&initial.store), initial.store.quota().bytes);
    let (revision, warning) = first_revision(initial.store.revision().unsigned_abs(), args.raise)?;
    initial.store.begin_new_group(revision);
    caveat += warning;
    let mut group = old.successor(args)?;
    group.quota = group.quota.or((quota > 0).then_some(ByteSize(quota)));
    let bytes = group.quota.map_or(0, |quota| quota.0);
    if initial.store.bytes() > (Quota { bytes, member: 0 }).limit() {
        caveat += "\nIt is larger than its quota, and takes no put until you raise that.";
    }
    let created = old.create_successor((&group, args), new.path(), &initial);
    let has_certificates = created.map_err(|error| CommandError {
        text: format!("{folder} is not made: {}", error.text),
        ..error
    })?;
    drop(initial);
    fs::rename(new.path(), &args.data).map_err(system_error)?;
    // The directory has been renamed, so there is nothing left to clean up.
    let _ = new.keep();
    File::open(parent_dir(&args.data)).and_then(|dir| dir.sync_all()).map_err(system_error)?;

    let (program, protocol, nodes) = (name(), group.protocol, group.nodes);
    let settings = old.settings.as_ref().map(|old| old.describe(protocol, args.no_tls));
    let settings = settings.as_deref().unwrap_or(NO_SETTINGS_WARNING);
    let links = match has_certificates {
        true => format!(
            "Its processes have new certificates, in {folder}/{CERTIFICATES}. Keep ca.key away \
             from them."
        ),
        false => {
            "Its processes talk on loopback only. For several machines, use --addresses.".into()
        }
    };
    let start = match args.addresses.is_empty() {
        true => {
            let (protocol, data) = (quoted(protocol), argument(&args.data));
            format!("To start it:\n\n  {program} up {protocol} --nodes {nodes} --keep {data}")
        }
        false => format!(
            "It has {nodes} members. The machine of p0 needs p0, p0.* and what p0.toml names, and \
             runs:\n\n  {program} serve --config {}",
            argument(config_path(&args.data, 0))
        ),
    };
    print(&format!(
        "A new cluster is in {folder}, with {saved}. It goes on from revision {revision}.\n\
         {caveat}\n\n{settings}\n{links}\n\n{start}\n"
    ))?;
    Ok(exit::AS_EXPECTED)
}
