//! Reading and writing frames on a TCP or TLS stream.

use std::time::Duration;

use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};
use tokio::time::timeout;

use super::error::DisconnectReason;
use super::frame::{self, Frame, FrameDecoder, FrameKind};

/// A bidirectional asynchronous byte stream.
pub(crate) trait DuplexByteStream: AsyncRead + AsyncWrite + Unpin + Send {}

impl<T: AsyncRead + AsyncWrite + Unpin + Send> DuplexByteStream for T {}

/// A TCP or TLS connection.
pub(crate) type TcpOrTlsStream = Box<dyn DuplexByteStream>;

/// Reads available bytes into the decoder. Fails at the end of the stream.
pub(crate) async fn read_more(
    stream: &mut (impl AsyncRead + Unpin),
    decoder: &mut FrameDecoder,
) -> Result<(), DisconnectReason> {
    match stream.read_buf(decoder.read_buffer()).await? {
        0 => Err(DisconnectReason::Closed),
        _ => Ok(()),
    }
}

/// Waits for one frame and parses it with `read`.
pub(crate) async fn read_frame<T>(
    stream: &mut (impl AsyncRead + Unpin),
    decoder: &mut FrameDecoder,
    read: impl Fn(Frame<'_>) -> Result<T, DisconnectReason>,
) -> Result<T, DisconnectReason> {
    loop {
        if let Some(frame) = decoder.frame()? {
            return read(frame);
        }
        read_more(stream, decoder).await?;
    }
}

/// Writes and flushes one short frame. Fails if that takes longer than `limit`.
pub(crate) async fn write_frame(
    stream: &mut (impl AsyncWrite + Unpin),
    kind: FrameKind,
    payload: &[u8],
    limit: Duration,
) -> Result<(), DisconnectReason> {
    let mut bytes = Vec::with_capacity(frame::HEADER_BYTES + payload.len());
    frame::put(&mut bytes, kind, &[payload]);
    let written = async {
        stream.write_all(&bytes).await?;
        stream.flush().await
    };
    match timeout(limit, written).await {
        Ok(written) => Ok(written?),
        Err(_) => Err(DisconnectReason::IdleTimeout(limit)),
    }
}
