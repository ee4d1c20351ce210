//! Coalesces the writes to a connection.
//!
//! h2 writes and flushes each frame with 256 or more bytes of data separately
//! (`findings/h2-writes-each-data-frame-by-itself.sh`), and a socket write costs more than all the
//! other work for a watch event or a read. Writes are therefore buffered, and sent once the
//! connection has no more output ready.

use std::io;
use std::pin::Pin;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::task::{Context, Poll, ready};

use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};

/// The maximum number of bytes buffered for a connection before they are written to its socket.
const BATCH_BYTES: usize = 64 << 10;
/// The capacity, in bytes, that a connection's write buffer keeps between batches.
const RETAINED_CAPACITY: usize = 16 << 10;

/// A buffered stream that ignores flushes and sends when [`WriteBatchingStream::poll_send`] is
/// called. Clones share the stream and must be used by the same task.
pub(crate) struct WriteBatchingStream<S>(Arc<Mutex<WriteBatch<S>>>);

struct WriteBatch<S> {
    stream: S,
    bytes: Vec<u8>,
    /// The number of bytes of the current write batch that the socket has already accepted.
    sent: usize,
    has_written: bool,
}

impl<S> Clone for WriteBatchingStream<S> {
    fn clone(&self) -> Self {
        Self(Arc::clone(&self.0))
    }
}

impl<S> WriteBatchingStream<S> {
    pub(crate) fn new(stream: S) -> Self {
        Self(Arc::new(Mutex::new(WriteBatch {
            stream,
            bytes: Vec::new(),
            sent: 0,
            has_written: false,
        })))
    }

    /// Returns true if any bytes were ever written to this connection.
    pub(crate) fn has_written(&self) -> bool {
        self.batch().has_written
    }

    fn batch(&self) -> MutexGuard<'_, WriteBatch<S>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl<S: AsyncWrite + Unpin> WriteBatchingStream<S> {
    /// Writes all buffered bytes to the underlying stream and flushes it.
    pub(crate) fn poll_send(&self, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        let WriteBatch { stream, bytes, sent, .. } = &mut *self.batch();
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
        bytes.shrink_to(RETAINED_CAPACITY);
        Poll::Ready(Ok(()))
    }
}

impl<S: AsyncRead + Unpin> AsyncRead for WriteBatchingStream<S> {
    fn poll_read(
        self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buf: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        Pin::new(&mut self.batch().stream).poll_read(cx, buf)
    }
}

impl<S: AsyncWrite + Unpin> AsyncWrite for WriteBatchingStream<S> {
    fn poll_write(
        self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buf: &[u8],
    ) -> Poll<io::Result<usize>> {
        if self.batch().bytes.len() >= BATCH_BYTES {
            ready!(self.poll_send(cx))?;
        }
        let WriteBatch { bytes, has_written, .. } = &mut *self.batch();
        *has_written = true;
        let taken = buf.len().min(BATCH_BYTES - bytes.len());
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

    /// Batched writes arrive in order and the buffer stays bounded, although the reader takes only
    /// 1,000 bytes at a time.
    #[tokio::test]
    async fn bytes_arrive_in_order_and_the_buffer_is_bounded() {
        let (near, mut far) = duplex(1_000);
        let all: Vec<u8> = (0..5 * BATCH_BYTES).map(|at| (at % 251) as u8).collect();
        let (mut batched, mut read) = (WriteBatchingStream::new(near), Vec::new());
        let write = async {
            for part in all.chunks(7_001) {
                batched.write_all(part).await.expect("it is read");
                assert!(batched.batch().bytes.len() <= BATCH_BYTES);
            }
            poll_fn(|cx| batched.poll_send(cx)).await.expect("it is read");
            drop(batched);
        };
        let ((), ended) = tokio::join!(write, far.read_to_end(&mut read));
        ended.expect("it ends well");
        assert!(read == all);
    }
}
