//! `backup` and `restore`: the store of a group as a file, and a new group from one.

use std::fs::{self, File};
use std::io::{Seek, SeekFrom, Write};
use std::path::{Path, PathBuf};

use bytesize::ByteSize;
use clap::Args;
use clap::builder::PossibleValuesParser;
use quorate_backup::{Checksum, load, load_from};
use quorate_etcd_api::proto::etcdserverpb::SnapshotRequest;
use quorate_etcd_api::proto::etcdserverpb::maintenance_client::MaintenanceClient;
use quorate_mvcc::Store;
use quorate_replication::STORES;
use quorate_wal::durable::make_folder;
use tempfile::NamedTempFile;

use crate::address::{Login, Tls};
use crate::files::{Group, check_nodes};
use crate::sockets;
use quorate_cli::failure::{Failure, exit};
use quorate_cli::output::print;
use quorate_cli::processes::system;
use quorate_cli::program::name;

/// The options of `backup`.
#[derive(Args, Debug)]
pub(crate) struct BackupArgs {
    /// The file to write; one that is there is replaced once the new one is whole
    file: PathBuf,
    /// The address at which a process answers clients
    #[arg(long, value_name = "ADDRESS")]
    from: String,
    #[command(flatten)]
    login: Login,
    #[command(flatten)]
    tls: Tls,
}

/// The options of `restore`.
#[derive(Args, Debug)]
pub(crate) struct RestoreArgs {
    /// A backup, or the data folder of an etcd that has ended
    ///
    /// A backup is a file that `quorate backup` or `etcdctl snapshot save` has written. In the
    /// place of etcd's folder, its file member/snap/db can be named.
    file: PathBuf,
    /// The folder for the new group; it must not exist, or be empty
    #[arg(long, value_name = "DIR")]
    data: PathBuf,
    /// Number of processes
    #[arg(short, long, value_name = "N", default_value_t = 3)]
    nodes: u16,
    /// The protocol
    #[arg(long, value_name = "NAME", default_value = "raft",
          value_parser = PossibleValuesParser::new(STORES))]
    protocol: String,
    /// Port at which clients reach p0; p1 is ten higher, and so on [default: free ports]
    #[arg(long, value_name = "PORT", value_parser = clap::value_parser!(u16).range(1..))]
    port: Option<u16>,
    /// Largest size of the store, as in 500MiB; at most 8GiB [default: 2GiB]
    #[arg(long, value_name = "SIZE")]
    quota: Option<ByteSize>,
    /// Raise the revision by this number
    ///
    /// It must be more than the old group has written since the backup. Then clients that have
    /// seen a later revision are told that it is compacted, and read everything again. With 0 they
    /// would wait for revisions that come a second time.
    #[arg(long, value_name = "N", default_value_t = 1_000_000_000)]
    raise: u32,
    /// Read the file even if the SHA-256 at its end is wrong
    #[arg(long)]
    skip_hash_check: bool,
}

/// The content of a store, in a few words.
fn content(store: &Store) -> String {
    let keys = store.len();
    let plural = if keys == 1 { "" } else { "s" };
    format!("{keys} key{plural} at revision {}", store.revision())
}

/// Reads a file, whichever program has written it.
fn read(at: &Path, file: File) -> Result<Store, Failure> {
    load(file).map_err(|error| Failure::file(format!("{}: {error}", at.display())))
}

/// The folder that something is in.
fn around(at: &Path) -> &Path {
    at.parent().filter(|around| *around != Path::new("")).unwrap_or(Path::new("."))
}

/// Saves the store of a process to a file.
pub(crate) fn backup(args: &BackupArgs) -> Result<u8, Failure> {
    let shown = args.file.display();
    let written = |error| Failure::file(format!("{shown} cannot be written: {error}"));
    let mut file = NamedTempFile::new_in(around(&args.file)).map_err(written)?;
    sockets()?.block_on(receive(args, &mut file))?;
    file.as_file().sync_all().map_err(written)?;
    file.seek(SeekFrom::Start(0)).map_err(written)?;
    // It is read back, so that nobody finds out too late that it cannot be.
    let store = read(&args.file, file.reopen().map_err(written)?)?;
    file.persist(&args.file).map_err(|error| written(error.error))?;
    File::open(around(&args.file)).and_then(|around| around.sync_all()).map_err(written)?;
    print(&format!("{shown} has {}\n", content(&store)))?;
    Ok(exit::AS_EXPECTED)
}

async fn receive(args: &BackupArgs, file: &mut NamedTempFile) -> Result<(), Failure> {
    let from = &args.from;
    let failed = |text: String| Failure { code: exit::NOT_AS_EXPECTED, text };
    let said = |status: tonic::Status| failed(format!("{from}: {}", status.message()));
    let channel = args.tls.address(from).channel().await.map_err(|why| {
        failed(format!("{from} {why}: name a process that runs, as `quorate status` lists them"))
    })?;
    let asked = args.login.request(&channel, SnapshotRequest {}).await.map_err(said)?;
    let mut client = MaintenanceClient::new(channel);
    let mut answers = client.snapshot(asked).await.map_err(said)?.into_inner();
    while let Some(answer) = answers.message().await.map_err(said)? {
        file.write_all(&answer.blob).map_err(system)?;
    }
    Ok(())
}

/// Makes a new group from a file. Nothing is there before all of it is.
pub(crate) fn restore(args: &RestoreArgs) -> Result<u8, Failure> {
    check_nodes(args.nodes)?;
    let (shown, folder) = (args.file.display(), args.data.display());
    let is_free =
        fs::read_dir(&args.data).map_or(!args.data.exists(), |mut all| all.next().is_none());
    if !is_free {
        return Err(Failure::usage(format!("{folder} is not empty: name another folder")));
    }
    let (mut store, checksum) = load_from(&args.file, args.skip_hash_check).map_err(|error| {
        Failure::file(match error {
            quorate_backup::Error::System(_) => format!("{shown} cannot be read: {error}"),
            quorate_backup::Error::Hash => format!("{shown}: {error}, or --skip-hash-check"),
            _ => format!("{shown}: {error}"),
        })
    })?;
    let caveat = match checksum {
        Checksum::Right => String::new(),
        Checksum::Missing => format!(
            "{shown} has no hash, so damage may go unnoticed.\nIt may lack etcd's last writes: \
             those are only in etcd's log, which is not read.\n\n"
        ),
        Checksum::Wrong => format!("The hash of {shown} is wrong: keys may be damaged.\n\n"),
    };
    let saved = content(&store);
    store.raise(args.raise);
    let group = Group {
        protocol: &args.protocol,
        nodes: args.nodes,
        f: None,
        port: args.port,
        quota: args.quota,
        set: &[],
        clients: None,
    };
    make_folder(around(&args.data)).map_err(system)?;
    let new = tempfile::Builder::new().prefix(".restore-").tempdir_in(around(&args.data));
    let new = new.map_err(system)?;
    group.make(new.path(), Some(&store))?;
    fs::rename(new.path(), &args.data).map_err(system)?;
    // It has another name now, so that there is nothing left to remove.
    let _ = new.keep();
    File::open(around(&args.data)).and_then(|around| around.sync_all()).map_err(system)?;
    let revision = store.revision();
    let start = format!("{} up {} --nodes {} --keep {folder}", name(), args.protocol, args.nodes);
    print(&format!(
        "{caveat}A new group is in {folder}, with {saved}. It goes on from revision {revision}.\n\n\
         To start it:\n\n  {start}\n"
    ))?;
    Ok(exit::AS_EXPECTED)
}
