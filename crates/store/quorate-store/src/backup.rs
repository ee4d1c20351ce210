//! The commands `backup` and `restore`: save a group's store to a file, and create a new group from
//! one.

use std::fs::{self, File};
use std::io::{self, Write};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::UNIX_EPOCH;

use bytesize::ByteSize;
use clap::Args;
use clap::builder::PossibleValuesParser;
use quorate_etcd_api::backup::{ChecksumStatus, Error, load_from};
use quorate_etcd_api::proto::etcdserverpb::SnapshotRequest;
use quorate_etcd_api::proto::etcdserverpb::maintenance_client::MaintenanceClient;
use quorate_mvcc::{Quota, RECENT_BYTES, REVISION_MAX, Store, ValueFile};
use quorate_server::replication::STORE_PROTOCOLS;
use quorate_server::{DataFolder, FolderReport, InitialStore};
use quorate_wal::durable_files::create_dir_all;
use tempfile::NamedTempFile;

use crate::byzantine_group::SIMPLEX;
use crate::endpoint::{LoginArgs, TlsArgs};
use crate::new_group::{NewClusterSettings, group_size};
use crate::{network_runtime, to_failure};
use quorate_terminal::command_error::{CommandError, exit};
use quorate_terminal::executables::name;
use quorate_terminal::local_cluster_processes::system_error;
use quorate_terminal::output::print;

/// The command-line options of `backup`, which saves a running store to a file.
#[derive(Args, Debug)]
pub(crate) struct BackupArgs {
    /// The file to write; an existing one is replaced only when the new one is complete
    file: PathBuf,
    /// Client address of a running process
    #[arg(long, value_name = "ADDRESS")]
    from: String,
    #[command(flatten)]
    login: LoginArgs,
    #[command(flatten)]
    tls: TlsArgs,
}

/// The command-line options of `restore`, which creates a new cluster from a backup.
#[derive(Args, Debug)]
pub(crate) struct RestoreArgs {
    /// A backup, or the data folder of one stopped process, such as group/p0
    ///
    /// A backup is a file written by `quorate backup` or `etcdctl snapshot save`. The folder may be
    /// that of a member, of a gateway, or of etcd. It is not changed.
    file: PathBuf,
    /// The folder for the new group; it must not exist, or be empty
    #[arg(long, value_name = "DIR")]
    data: PathBuf,
    /// Number of members [default: 3; 4 for simplex]
    #[arg(short, long, value_name = "N")]
    nodes: Option<u16>,
    /// The protocol that replicates the store [default: that of the folder, or raft]
    #[arg(long, value_name = "NAME", value_parser = PossibleValuesParser::new(STORE_PROTOCOLS))]
    protocol: Option<String>,
    /// Port at which clients reach p0; p1 is ten higher, and so on [default: free ports]
    #[arg(long, value_name = "PORT", value_parser = clap::value_parser!(u16).range(1..))]
    port: Option<u16>,
    /// Largest size of the store, as in 500MiB; at most 8GiB [default: that of the folder, or 2GiB]
    #[arg(long, value_name = "SIZE")]
    quota: Option<ByteSize>,
    /// Raise the revision by this number [default: to the microseconds since 1970]
    ///
    /// The result must exceed every revision that clients have seen, also of groups that were
    /// restored earlier. They then get a compaction error and reread everything. With 0, revisions
    /// would be reused, and those clients would miss changes.
    #[arg(long, value_name = "N")]
    raise: Option<u64>,
    /// Read the file even if the SHA-256 at its end is wrong
    #[arg(long)]
    skip_hash_check: bool,
}

/// Summarises a store by its number of keys and its revision.
fn describe(store: &Store) -> String {
    let keys = store.len();
    let plural = if keys == 1 { "" } else { "s" };
    format!("{keys} key{plural} at revision {}", store.revision())
}

/// A file that keeps nothing, for a store that is only built to see that it can be.
#[derive(Debug)]
struct NoValues;

impl ValueFile for NoValues {
    fn write(&self, _: u64, _: &[u8]) -> io::Result<()> {
        Ok(())
    }

    fn read(&self, _: u64, _: &mut [u8]) -> io::Result<()> {
        Err(io::ErrorKind::Unsupported.into())
    }

    fn sync(&self) -> io::Result<()> {
        Ok(())
    }

    fn truncate(&self, _: u64) {}

    fn fail(&self, _: &io::Error) -> ! {
        unreachable!("building a store reads no value")
    }
}

/// Returns the parent directory of a path, or `.` if it has none.
fn parent_dir(at: &Path) -> &Path {
    at.parent().filter(|parent| *parent != Path::new("")).unwrap_or(Path::new("."))
}

/// Runs `backup`: downloads a snapshot from one process, verifies it, and saves it atomically.
pub(crate) fn backup(args: &BackupArgs) -> Result<u8, CommandError> {
    let shown = args.file.display();
    let write_error = |error| CommandError::file(format!("{shown} cannot be written: {error}"));
    let mut file = NamedTempFile::new_in(parent_dir(&args.file)).map_err(write_error)?;
    network_runtime()?.block_on(receive(args, &mut file))?;
    file.as_file().sync_all().map_err(write_error)?;

    // Load the file once now, so that an unusable backup is noticed before it is needed.
    let like = Store::with_file(Arc::new(NoValues), RECENT_BYTES);
    let store = match load_from(file.path(), false, &like) {
        Ok((store, ChecksumStatus::Valid)) => store,
        Ok(_) => return Err(CommandError::file(format!("{shown}: it came without its hash"))),
        Err(error) => return Err(CommandError::file(format!("{shown}: {error}"))),
    };
    file.persist(&args.file).map_err(|error| write_error(error.error))?;
    File::open(parent_dir(&args.file)).and_then(|parent| parent.sync_all()).map_err(write_error)?;
    print(&format!("{shown} has {}\n", describe(&store)))?;
    Ok(exit::AS_EXPECTED)
}

async fn receive(args: &BackupArgs, file: &mut NamedTempFile) -> Result<(), CommandError> {
    let from = &args.from;
    let failed = |text: String| CommandError { code: exit::NOT_AS_EXPECTED, text };
    let rpc_error = |status: tonic::Status| failed(format!("{from}: {}", status.message()));
    let channel = args.tls.endpoint(from).channel().await.map_err(|reason| {
        failed(format!("{from} {reason}: name a running process, as `quorate status` lists them"))
    })?;
    let request = args.login.request(&channel, SnapshotRequest {}).await.map_err(|status| {
        let advice =
            ". A password needs a quorum. Without one, stop the process and restore its folder";
        let advice = if status.code() == tonic::Code::Unavailable { advice } else { "" };
        failed(format!("{from}: {}{advice}", status.message()))
    })?;
    let mut client = MaintenanceClient::new(channel);
    let mut responses = client.snapshot(request).await.map_err(rpc_error)?.into_inner();
    while let Some(response) = responses.message().await.map_err(rpc_error)? {
        file.write_all(&response.blob).map_err(system_error)?;
    }
    Ok(())
}

/// Loads a backup or the database of etcd. Returns what it may lack, in sentences.
fn read_backup(args: &RestoreArgs, into: &mut InitialStore) -> Result<String, CommandError> {
    let shown = args.file.display();
    let (store, checksum) =
        load_from(&args.file, args.skip_hash_check, &into.store).map_err(|error| {
            CommandError::file(match error {
                Error::Io(_) => format!("{shown} cannot be read: {error}"),
                Error::HashMismatch => format!("{shown}: {error}, or --skip-hash-check"),
                _ => format!("{shown}: {error}"),
            })
        })?;
    into.store = store;
    Ok(match checksum {
        ChecksumStatus::Valid => {
            format!("It lacks all writes after revision {}.", into.store.revision())
        }
        ChecksumStatus::Missing => format!(
            "{shown} has no hash, so damage may go unnoticed.\nIt may lack etcd's last writes: \
             those are only in etcd's log, which is not read."
        ),
        ChecksumStatus::Mismatch => format!("The hash of {shown} is wrong: keys may be damaged."),
    })
}

/// Loads the folder of a process. Returns what it may lack, in sentences.
fn read_folder(folder: &DataFolder, into: &mut InitialStore) -> Result<String, CommandError> {
    let FolderReport { process, is_gateway, committed, is_rolled_back } =
        folder.read(into).map_err(|it| to_failure(&it))?;
    let mut text = format!("It has every acknowledged write through revision {committed}.\n");
    if into.store.revision() > committed {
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
    if folder.is_signed() {
        text += &format!(
            "\nAll this rests on the word of {process}. Limits on gateways are not taken over."
        );
    }
    Ok(text)
}

/// Returns the revision from which a new group goes on. No group makes a million revisions a
/// second, so the clock is ahead of all that earlier restores have led to.
fn first_revision(last: u64, raise: Option<u64>) -> Result<u64, CommandError> {
    let now = UNIX_EPOCH.elapsed().map_or(0, |time| time.as_micros() as u64);
    match raise.map_or(now, |by| last.saturating_add(by)) {
        REVISION_MAX.. => {
            Err(CommandError::usage("the revision must stay below 2^62: raise it by less"))
        }
        first if first > last || raise.is_some() => Ok(first),
        _ => Err(CommandError::usage(format!(
            "revision {last} is ahead of this machine's clock, in microseconds: set the clock, or \
             name a number with --raise"
        ))),
    }
}

/// Runs `restore`: creates a new group from a backup or a folder. Its directory appears atomically.
pub(crate) fn restore(args: &RestoreArgs) -> Result<u8, CommandError> {
    let source = DataFolder::find(&args.file).map_err(|error| to_failure(&error))?;
    let protocol =
        if source.as_ref().is_some_and(DataFolder::is_signed) { SIMPLEX } else { "raft" };
    let protocol = args.protocol.as_deref().unwrap_or(protocol);
    let (nodes, folder) = (group_size(protocol, args.nodes)?, args.data.display());
    if !fs::read_dir(&args.data).map_or(!args.data.exists(), |mut all| all.next().is_none()) {
        return Err(CommandError::usage(format!("{folder} is not empty: name another folder")));
    }
    let parent = parent_dir(&args.data);
    if let (Ok(new), Ok(old)) = (std::path::absolute(parent), std::path::absolute(&args.file))
        && new.starts_with(old)
    {
        return Err(CommandError::usage(format!("{folder} is inside what is read: name another")));
    }
    create_dir_all(parent).map_err(system_error)?;
    let new = tempfile::Builder::new()
        .prefix("unfinished-restore-")
        .tempdir_in(parent)
        .map_err(system_error)?;
    let mut initial = InitialStore::new(new.path()).map_err(system_error)?;
    let mut caveat = match &source {
        Some(source) => read_folder(source, &mut initial)?,
        None => read_backup(args, &mut initial)?,
    };
    let (saved, quota) = (describe(&initial.store), initial.store.quota().bytes);
    let revision = first_revision(initial.store.revision().unsigned_abs(), args.raise)?;
    initial.store.begin_new_group(revision);
    let quota = args.quota.or((quota > 0).then_some(ByteSize(quota)));
    if initial.store.bytes() > (Quota { bytes: quota.map_or(0, |it| it.0), member: 0 }).limit() {
        caveat += "\nIt is larger than its quota, and takes no put until you raise that.";
    }
    let group = NewClusterSettings {
        protocol,
        nodes,
        gateways: None,
        traitors: &[],
        f: None,
        port: args.port,
        quota,
        set: &[],
        clients: None,
    };
    group.create(new.path(), Some(&initial)).map_err(|error| CommandError {
        text: format!("{folder} is not made: {}", error.text),
        ..error
    })?;
    drop(initial);
    fs::rename(new.path(), &args.data).map_err(system_error)?;
    // The directory has been renamed, so there is nothing left to clean up.
    let _ = new.keep();
    File::open(parent).and_then(|parent| parent.sync_all()).map_err(system_error)?;
    print(&format!(
        "A new group is in {folder}, with {saved}. It goes on from revision {revision}.\n\
         {caveat}\n\nTo start it:\n\n  {} up {protocol} --nodes {nodes} --keep {folder}\n",
        name()
    ))?;
    Ok(exit::AS_EXPECTED)
}
