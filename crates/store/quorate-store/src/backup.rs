//! The commands `backup` and `restore`: save a group's store to a file, and create a new group from
//! one.

use std::fs::{self, File};
use std::io::{Seek, SeekFrom, Write};
use std::path::{Path, PathBuf};

use bytesize::ByteSize;
use clap::Args;
use clap::builder::PossibleValuesParser;
use quorate_etcd_api::backup::{ChecksumStatus, load, load_from};
use quorate_etcd_api::proto::etcdserverpb::SnapshotRequest;
use quorate_etcd_api::proto::etcdserverpb::maintenance_client::MaintenanceClient;
use quorate_mvcc::Store;
use quorate_server::replication::STORE_PROTOCOLS;
use quorate_wal::durable_files::create_dir_all;
use tempfile::NamedTempFile;

use crate::endpoint::{LoginArgs, TlsArgs};
use crate::network_runtime;
use crate::new_group::{NewClusterSettings, group_size};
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
    /// A backup, or the data folder of a stopped etcd
    ///
    /// A backup is a file written by `quorate backup` or `etcdctl snapshot save`. Instead of etcd's
    /// folder, you can name its file member/snap/db.
    file: PathBuf,
    /// The folder for the new group; it must not exist, or be empty
    #[arg(long, value_name = "DIR")]
    data: PathBuf,
    /// Number of members [default: 3; 4 for simplex]
    #[arg(short, long, value_name = "N")]
    nodes: Option<u16>,
    /// The protocol that replicates the store
    #[arg(long, value_name = "NAME", default_value = "raft",
          value_parser = PossibleValuesParser::new(STORE_PROTOCOLS))]
    protocol: String,
    /// Port at which clients reach p0; p1 is ten higher, and so on [default: free ports]
    #[arg(long, value_name = "PORT", value_parser = clap::value_parser!(u16).range(1..))]
    port: Option<u16>,
    /// Largest size of the store, as in 500MiB; at most 8GiB [default: 2GiB]
    #[arg(long, value_name = "SIZE")]
    quota: Option<ByteSize>,
    /// Raise the revision by this number
    ///
    /// It must exceed the number of revisions that the old group wrote after the backup. Clients
    /// that saw a later revision then get a compaction error and reread everything. With 0,
    /// revision numbers would be reused and those clients would miss changes.
    #[arg(long, value_name = "N", default_value_t = 1_000_000_000)]
    raise: u32,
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

/// Loads a backup written by this program or by etcd.
fn read(at: &Path, file: File) -> Result<Store, CommandError> {
    load(file).map_err(|error| CommandError::file(format!("{}: {error}", at.display())))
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
    file.seek(SeekFrom::Start(0)).map_err(write_error)?;
    // Load the file once now, so that an unusable backup is noticed before it is needed.
    let store = read(&args.file, file.reopen().map_err(write_error)?)?;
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
    let request = args.login.request(&channel, SnapshotRequest {}).await.map_err(rpc_error)?;
    let mut client = MaintenanceClient::new(channel);
    let mut responses = client.snapshot(request).await.map_err(rpc_error)?.into_inner();
    while let Some(response) = responses.message().await.map_err(rpc_error)? {
        file.write_all(&response.blob).map_err(system_error)?;
    }
    Ok(())
}

/// Runs `restore`: creates a new group from a backup. Its directory appears atomically.
pub(crate) fn restore(args: &RestoreArgs) -> Result<u8, CommandError> {
    let nodes = group_size(&args.protocol, args.nodes)?;
    let (shown, folder) = (args.file.display(), args.data.display());
    let is_free =
        fs::read_dir(&args.data).map_or(!args.data.exists(), |mut all| all.next().is_none());
    if !is_free {
        return Err(CommandError::usage(format!("{folder} is not empty: name another folder")));
    }
    let (mut store, checksum) = load_from(&args.file, args.skip_hash_check).map_err(|error| {
        CommandError::file(match error {
            quorate_etcd_api::backup::Error::Io(_) => format!("{shown} cannot be read: {error}"),
            quorate_etcd_api::backup::Error::HashMismatch => {
                format!("{shown}: {error}, or --skip-hash-check")
            }
            _ => format!("{shown}: {error}"),
        })
    })?;
    let caveat = match checksum {
        ChecksumStatus::Valid => String::new(),
        ChecksumStatus::Missing => format!(
            "{shown} has no hash, so damage may go unnoticed.\nIt may lack etcd's last writes: \
             those are only in etcd's log, which is not read.\n\n"
        ),
        ChecksumStatus::Mismatch => {
            format!("The hash of {shown} is wrong: keys may be damaged.\n\n")
        }
    };
    let saved = describe(&store);
    store.bump_revision(args.raise);
    let group = NewClusterSettings {
        protocol: &args.protocol,
        nodes,
        gateways: None,
        traitors: &[],
        f: None,
        port: args.port,
        quota: args.quota,
        set: &[],
        clients: None,
    };
    create_dir_all(parent_dir(&args.data)).map_err(system_error)?;
    let new = tempfile::Builder::new().prefix(".restore-").tempdir_in(parent_dir(&args.data));
    let new = new.map_err(system_error)?;
    group.create(new.path(), Some(&store))?;
    fs::rename(new.path(), &args.data).map_err(system_error)?;
    // The directory has been renamed, so there is nothing left to clean up.
    let _ = new.keep();
    File::open(parent_dir(&args.data))
        .and_then(|parent| parent.sync_all())
        .map_err(system_error)?;
    let revision = store.revision();
    let start = format!("{} up {} --nodes {nodes} --keep {folder}", name(), args.protocol);
    print(&format!(
        "{caveat}A new group is in {folder}, with {saved}. It goes on from revision {revision}.\n\n\
         To start it:\n\n  {start}\n"
    ))?;
    Ok(exit::AS_EXPECTED)
}
