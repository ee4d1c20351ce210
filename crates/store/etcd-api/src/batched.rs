//! Connections whose writes leave in batches.
//!
//! h2 writes and flushes each frame with 256 bytes of data or more by itself
//! (`findings/h2-writes-each-data-frame-by-itself.sh`), and a write to a socket takes longer than
//! all else of an event or a read. So what is written is collected, and sent once the connection
//! has nothing more to say.

use std::io;
use std::pin::Pin;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::task::{Context, Poll, ready};

use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};

/// The number of bytes that are collected at most.
const BATCH: usize = 64 << 10;
/// The number of bytes of room that stay allocated between batches.
const ROOM: usize = 16 << 10;

/// A stream that sends when [`Batched::poll_send`] is called, and not when it is flushed. A clone
/// is of the same stream, and must be used by the same task.
pub(crate) struct Batched<S>(Arc<Mutex<Batch<S>>>);

struct Batch<S> {
    stream: S,
    bytes: Vec<u8>,
    /// The number of them that have left.
    sent: usize,
    has_written: bool,
}

impl<S> Clone for Batched<S> {
    fn clone(&self) -> Self {
        Self(Arc::clone(&self.0))
    }
}

impl<S> Batched<S> {
    pub(crate) fn new(stream: S) -> Self {
        Self(Arc::new(Mutex::new(Batch { stream, bytes: Vec::new(), sent: 0, has_written: false })))
    }

    /// True if anything was ever written.
    pub(crate) fn has_written(&self) -> bool {
        self.batch().has_written
    }

    fn batch(&self) -> MutexGuard<'_, Batch<S>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl<S: AsyncWrite + Unpin> Batched<S> {
    /// Sends all that was written.
    pub(crate) fn poll_send(&self, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        let Batch { stream, bytes, sent, .. } = &mut *self.batch();
        if bytes.is_empty() {
            return Poll::Ready(Ok(()));
        }
        while *sent < bytes.len() {
            match ready!(Pin::new(&mut *stream).poll_write(cx, &bytes[*sent..]))? {
                0 => return Poll::Ready(Err(io::ErrorKind::WriteZero.into())),
                more => *sent += more,
            }
        }
        ready!(Pin::new(stream).poll_flush(cx))?;
        *sent = 0;
        bytes.clear();
        bytes.shrink_to(ROOM);
        Poll::Ready(Ok(()))
    }
}

impl<S: AsyncRead + Unpin> AsyncRead for Batched<S> {
    fn poll_read(
        self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buf: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        Pin::new(&mut self.batch().stream).poll_read(cx, buf)
    }
}

impl<S: AsyncWrite + Unpin> AsyncWrite for Batched<S> {
    fn poll_write(
        self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buf: &[u8],
    ) -> Poll<io::Result<usize>> {
        if self.batch().bytes.len() >= BATCH {
            ready!(self.poll_send(cx))?;
        }
        let Batch { bytes, has_written, .. } = &mut *self.batch();
        *has_written = true;
        let taken = buf.len().min(BATCH - bytes.len());
        bytes.extend_from_slice(&buf[..taken]);
        Poll::Ready(Ok(taken))
    }

    fn poll_flush(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<io::Result<()>> {
        Poll::Ready(Ok(()))
    }

    fn poll_shutdown(self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        ready!(self.poll_send(cx))?;
        Pin::new(&mut self.batch().stream).poll_shutdown(cx)
    }
}

#[cfg(test)]
mod tests {
    use std::future::poll_fn;

    use tokio::io::{AsyncReadExt, AsyncWriteExt, duplex};

    use super::*;

    /// The reader takes 1,000 bytes at a time, so that the writer has to wait for it.
    #[tokio::test]
    async fn all_arrives_in_order_and_little_is_held() {
        let (near, mut far) = duplex(1_000);
        let all: Vec<u8> = (0..5 * BATCH).map(|at| (at % 251) as u8).collect();
        let (mut batched, mut read) = (Batched::new(near), Vec::new());
        let write = async {
            for part in all.chunks(7_001) {
                batched.write_all(part).await.expect("it is read");
                assert!(batched.batch().bytes.len() <= BATCH);
            }
            poll_fn(|cx| batched.poll_send(cx)).await.expect("it is read");
            drop(batched);
        };
        let ((), ended) = tokio::join!(write, far.read_to_end(&mut read));
        ended.expect("it ends well");
        assert!(read == all);
    }
}
