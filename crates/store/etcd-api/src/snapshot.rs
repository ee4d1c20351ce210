//! Streams a snapshot of the store to `etcdctl snapshot save`.

use std::fs::File;
use std::io::{self, Read, Seek, SeekFrom};

use tokio::sync::mpsc::{Sender, channel};
use tokio_stream::wrappers::ReceiverStream;
use tonic::Status;
use tonic::codegen::BoxStream;

use crate::api_server::ApiServer;
use crate::backup::{SnapshotHasher, save_protected};
use crate::proto::etcdserverpb::SnapshotResponse;
use crate::replica::{Replica, Unavailable};
use crate::{CLUSTER_VERSION, grpc_errors};

/// The number of snapshot bytes per response, as in etcd.
const CHUNK_BYTES: usize = 32 << 10;
/// The number of snapshot chunks that are buffered for a slow client.
const QUEUED_CHUNKS: usize = 16;

/// Streams a file followed by its SHA-256. Stops early if the client disconnects.
fn send(mut file: File, to: &Sender<Result<SnapshotResponse, Status>>) -> io::Result<()> {
    let (mut hash, mut remaining) = (SnapshotHasher::default(), file.seek(SeekFrom::End(0))?);
    file.seek(SeekFrom::Start(0))?;
    let send_chunk = |remaining_bytes: u64, blob: Vec<u8>| {
        let version = CLUSTER_VERSION.into();
        let send_chunk = SnapshotResponse { header: None, remaining_bytes, blob, version };
        to.blocking_send(Ok(send_chunk)).is_ok()
    };
    while remaining > 0 {
        let mut blob = vec![0; remaining.min(CHUNK_BYTES as u64) as usize];
        file.read_exact(&mut blob)?;
        hash.update(&blob);
        remaining -= blob.len() as u64;
        if !send_chunk(remaining, blob) {
            return Ok(());
        }
    }
    send_chunk(0, hash.finish().into());
    Ok(())
}

impl<R: Replica> ApiServer<R> {
    /// Streams a snapshot of the local store; no leader is needed. The snapshot is first written to
    /// a file, so that a slow client neither pins memory nor delays other requests.
    ///
    /// # Errors
    /// Fails if this member's state has diverged, it has never got any data, or it is
    /// already sending too many snapshots.
    pub(crate) fn snapshot(self) -> Result<BoxStream<SnapshotResponse>, Status> {
        let status = self.replica.status();
        if status.corrupt || status.awaits_data {
            let reason = if status.corrupt { Unavailable::Corrupt } else { Unavailable::NoLeader };
            return Err(grpc_errors::unavailable(reason));
        }
        let permit = self.snapshots.clone().try_acquire_owned();
        let permit = permit.map_err(|_| grpc_errors::unavailable(Unavailable::TooManyRequests))?;
        let (to, responses) = channel(QUEUED_CHUNKS);
        tokio::task::spawn_blocking(move || {
            let _permit = permit;
            let dir = self.replica.temp_dir();
            let written = tempfile::tempfile_in(&dir).and_then(|file| {
                save_protected(&file, &self.replica.read(Clone::clone), self.options.protection)?;
                Ok(file)
            });
            if let Err(error) = written.and_then(|file| send(file, &to)) {
                let text = format!("cannot write a snapshot in {}: {error}", dir.display());
                let _ = to.blocking_send(Err(Status::internal(text)));
            }
        });
        Ok(Box::pin(ReceiverStream::new(responses)))
    }
}
