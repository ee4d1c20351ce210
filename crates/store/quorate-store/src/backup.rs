//! The command `backup`: saves a group's store to a file.

use std::fs::File;
use std::io::{self, Read, Seek, Write};
use std::os::fd::AsFd;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use clap::Args;
use quorate_etcd_api::backup::{begins_database, load_like};
use quorate_etcd_api::proto::etcdserverpb::SnapshotRequest;
use quorate_etcd_api::proto::etcdserverpb::maintenance_client::MaintenanceClient;
use quorate_files::{NewFile, check_output};
use quorate_mvcc::{RECENT_BYTES, Store, ValueFile};

use crate::endpoint::{LoginArgs, MemberList, TlsArgs};
use crate::network_runtime;
use crate::new_group::parent_dir;
use crate::text::print;
use quorate_cluster::processes::system_error;
use quorate_terminal::command_error::{CommandError, exit};

/// The command-line options of `backup`, which saves a running store to a file.
#[derive(Args, Debug)]
pub(crate) struct BackupArgs {
    /// The file to write; an existing one is replaced only when the new one is complete
    file: PathBuf,
    /// Client address of a running process, or several, of which one that answers is asked
    #[arg(long, value_name = "LIST", value_delimiter = ',', required = true)]
    from: Vec<String>,
    #[command(flatten)]
    login: LoginArgs,
    #[command(flatten)]
    tls: TlsArgs,
}

/// Summarises a store by its number of keys and its revision.
pub(super) fn describe(store: &Store) -> String {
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

/// Runs `backup`: downloads a snapshot from one process, verifies it, and saves it atomically.
pub(crate) fn backup(args: &BackupArgs) -> Result<u8, CommandError> {
    let shown = args.file.display();
    if is_stream(&args.file) {
        return Err(CommandError::usage(format!(
            "{shown} is a device, a pipe or the standard output: name a file for the backup"
        )));
    }
    check_output(&args.file, &args.tls.files())?;
    if has_other_content(&args.file) {
        return Err(CommandError::usage(format!(
            "{shown} exists, and is no backup: remove it, or name another file"
        )));
    }

    // The download has no name, so an interrupted one leaves nothing behind.
    let write_error = |error| CommandError::file(format!("{shown} cannot be written: {error}"));
    let mut download = tempfile::tempfile_in(parent_dir(&args.file)).map_err(write_error)?;
    network_runtime()?.block_on(receive(args, &mut download))?;

    // Load it once now, so that an unusable backup is noticed before it replaces a good one.
    let like = Store::with_file(Arc::new(NoValues), RECENT_BYTES);
    let store = load_like(&download, &like);
    let store = store.map_err(|error| CommandError::file(format!("{shown}: {error}")))?;

    let saved = NewFile::create_private(&args.file).and_then(|mut file| {
        download.rewind()?;
        io::copy(&mut download, &mut file)?;
        file.commit()
    });
    saved.map_err(write_error)?;
    print(&format!("{shown} has {}\n", describe(&store)))?;
    Ok(exit::AS_EXPECTED)
}

/// Returns true if `path` has something else than a backup, such as a key or the log of a member.
fn has_other_content(path: &Path) -> bool {
    let mut start = Vec::new();
    let read = File::open(path).and_then(|file| file.take(64).read_to_end(&mut start));
    read.is_ok() && !start.is_empty() && !begins_database(&start)
}

/// Returns true if `path` is no file that a backup can replace. Standard output counts even if it
/// leads to a file, because the summary would then be written into the backup.
fn is_stream(path: &Path) -> bool {
    let Ok(target) = path.metadata() else { return false };
    let stdout = io::stdout().as_fd().try_clone_to_owned().and_then(|fd| File::from(fd).metadata());
    let is_stdout = stdout.is_ok_and(|out| (out.dev(), out.ino()) == (target.dev(), target.ino()));
    is_stdout || !(target.is_file() || target.is_dir())
}

async fn receive(args: &BackupArgs, file: &mut File) -> Result<(), CommandError> {
    let failed = |text: String| CommandError { code: exit::NOT_AS_EXPECTED, text };
    let endpoints = Vec::from_iter(args.from.iter().map(|address| args.tls.endpoint(address)));
    let endpoint = match &endpoints[..] {
        [only] => only.clone(),
        several => MemberList::ask_any(several).await.map_err(failed)?.source,
    };
    let from = &endpoint.address;
    let rpc_error = |status: tonic::Status| failed(format!("{from}: {}", status.message()));
    let channel = endpoint.channel().await.map_err(|reason| {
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
