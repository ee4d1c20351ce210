//! A snapshot of the store, as `etcdctl snapshot save` takes it.

use std::fs::File;
use std::io::{self, Read, Seek, SeekFrom};

use quorate_backup::{Hashed, save};
use tokio::sync::mpsc::{Sender, channel};
use tokio_stream::wrappers::ReceiverStream;
use tonic::Status;
use tonic::codegen::BoxStream;

use crate::gate::Gate;
use crate::proto::etcdserverpb::SnapshotResponse;
use crate::replica::{Replica, Unavailable};
use crate::{CLUSTER_VERSION, refused};

/// The number of bytes in one answer, as etcd has it.
const BLOB: usize = 32 << 10;
/// The number of answers that may wait for somebody who reads slowly.
const WAITING: usize = 16;

/// Sends a file and its hash, until whoever asked for it goes away.
fn send(mut file: File, to: &Sender<Result<SnapshotResponse, Status>>) -> io::Result<()> {
    let (mut hash, mut remaining) = (Hashed::default(), file.seek(SeekFrom::End(0))?);
    file.seek(SeekFrom::Start(0))?;
    let answer = |remaining_bytes: u64, blob: Vec<u8>| {
        let version = CLUSTER_VERSION.into();
        let answer = SnapshotResponse { header: None, remaining_bytes, blob, version };
        to.blocking_send(Ok(answer)).is_ok()
    };
    while remaining > 0 {
        let mut blob = vec![0; remaining.min(BLOB as u64) as usize];
        file.read_exact(&mut blob)?;
        hash.take(&blob);
        remaining -= blob.len() as u64;
        if !answer(remaining, blob) {
            return Ok(());
        }
    }
    answer(0, hash.end().into());
    Ok(())
}

impl<R: Replica> Gate<R> {
    /// A snapshot of what is stored here, also where there is no leader. It is written to a file
    /// first, so that neither memory nor other requests wait for whoever reads slowly.
    ///
    /// # Errors
    /// If this member has other keys than the rest, does not know yet what it has, or already sends
    /// too many snapshots.
    pub(crate) fn snapshot(self) -> Result<BoxStream<SnapshotResponse>, Status> {
        let status = self.replica.status();
        if status.corrupt || status.waits {
            let why = if status.corrupt { Unavailable::Corrupt } else { Unavailable::NoLeader };
            return Err(refused::unavailable(why));
        }
        let permit = self.snapshots.clone().try_acquire_owned();
        let permit = permit.map_err(|_| refused::unavailable(Unavailable::TooManyRequests))?;
        let (to, answers) = channel(WAITING);
        tokio::task::spawn_blocking(move || {
            let _permit = permit;
            let folder = self.replica.folder();
            let written = tempfile::tempfile_in(&folder).and_then(|file| {
                save(&file, &self.replica.read(Clone::clone))?;
                Ok(file)
            });
            if let Err(error) = written.and_then(|file| send(file, &to)) {
                let text = format!("no snapshot can be written in {}: {error}", folder.display());
                let _ = to.blocking_send(Err(Status::internal(text)));
            }
        });
        Ok(Box::pin(ReceiverStream::new(answers)))
    }
}
