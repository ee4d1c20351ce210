//! Works around clients that send a whole URL as the HTTP/2 `:authority`.
//!
//! etcdctl 3.4 sends `:authority: http://127.0.0.1:2379` when it addresses a single member by URL,
//! as `endpoint status --cluster` does. An authority may not contain a slash (RFC 9113, 8.3.1; RFC
//! 3986, 3.2), so h2 rejects the request, whereas etcd's library does not check.
//!
//! This server never uses the authority. It therefore buffers a connection up to the first request
//! and overwrites `://` with characters of the same length, both in plain text and in HPACK's
//! Huffman code (RFC 7541, appendix B). Later requests refer to the first one's header by index.
//! All other bytes pass through unchanged.

use std::io;
use std::pin::Pin;
use std::task::{Context, Poll, ready};

use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};

/// The connection preface that every HTTP/2 client sends first (RFC 9113, 3.4).
const PREFACE: &[u8] = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n";

/// The size of a frame header, and the default maximum size of a frame payload (RFC 9113, 4.1 and
/// 4.2).
const FRAME_HEADER_BYTES: usize = 9;
const FRAME_MAX: usize = 1 << 14;

/// The HEADERS frame type, and the flags that add bytes before its field block (RFC 9113, 6.2).
const HEADERS: u8 = 1;
const PADDED: u8 = 0x8;
const PRIORITY: u8 = 0x20;

/// The index of `:authority` in HPACK's static table (RFC 7541, appendix A).
const AUTHORITY: usize = 1;

/// The URL schemes that are recognised in an HTTP/2 `:authority`, the separator `://` that follows
/// them, and its replacement of equal length.
const SCHEMES: [&[u8]; 2] = [b"http", b"https"];
const SLASHES: &[u8; 3] = b"://";
const DASHES: &[u8; 3] = b"j--";

/// The HPACK Huffman codes of the characters in a URL scheme, its separator and the separator's
/// replacement, as (character, code, length in bits).
const HUFFMAN_CODES: [(u8, u64, u32); 8] = [
    (b'h', 0b10_0111, 6),
    (b't', 0b0_1001, 5),
    (b'p', 0b10_1011, 6),
    (b's', 0b0_1000, 5),
    (b':', 0b101_1100, 7),
    (b'/', 0b01_1000, 6),
    (b'j', 0b111_0100, 7),
    (b'-', 0b01_0110, 6),
];
/// The number of bytes that `https://`, the longest URL prefix to rewrite, takes in HPACK's Huffman
/// code.
const HUFFMAN_SCHEME_BYTES: usize = 6;

/// Returns the HPACK Huffman code of the concatenated `text`, and its length in bits.
fn huffman_encode(text: &[&[u8]]) -> (u64, u32) {
    text.iter().copied().flatten().fold((0, 0), |(all, length), symbol| {
        let found = HUFFMAN_CODES.iter().find(|(known, ..)| known == symbol);
        let (code, bits) = found.map_or((0, 0), |(_, code, bits)| (*code, *bits));
        (all << bits | code, length + bits)
    })
}

/// A stream wrapper that removes the URL scheme's slashes from the `:authority` of the first HTTP/2
/// request.
pub(crate) struct Http2AuthorityRewriter<S> {
    stream: S,
    /// The bytes read from the stream but not yet passed to the reader.
    buffered: Vec<u8>,
    /// The number of bytes at the start of `buffered` that have been scanned and can be passed to
    /// the HTTP/2 server.
    released: usize,
    saw_preface: bool,
    /// True once the connection's first request has been scanned, the stream has ended, or it is
    /// not valid HTTP/2. All further bytes then pass through unchanged.
    pass_through: bool,
}

impl<S> Http2AuthorityRewriter<S> {
    pub(crate) fn new(stream: S) -> Self {
        Self { stream, buffered: Vec::new(), released: 0, saw_preface: false, pass_through: false }
    }

    /// Scans the buffered HTTP/2 bytes, rewrites the `:authority` of the first HEADERS frame, and
    /// marks complete frames as ready to be read.
    fn scan(&mut self) {
        if !self.saw_preface {
            let length = self.buffered.len().min(PREFACE.len());
            self.saw_preface = self.buffered.starts_with(PREFACE);
            self.pass_through = self.buffered[..length] != PREFACE[..length];
            self.released = if self.saw_preface { PREFACE.len() } else { 0 };
        }
        while self.saw_preface && !self.pass_through {
            let rest = &mut self.buffered[self.released..];
            let Some(head) = rest.first_chunk::<FRAME_HEADER_BYTES>() else { return };
            let (kind, flags) = (head[3], head[4]);
            let length =
                usize::from(head[0]) << 16 | usize::from(head[1]) << 8 | usize::from(head[2]);
            // An oversized frame is passed through for h2 to reject.
            self.pass_through =
                length > FRAME_MAX || kind == HEADERS && rest.len() >= FRAME_HEADER_BYTES + length;
            if self.pass_through && length <= FRAME_MAX {
                rewrite_authority(
                    flags,
                    &mut rest[FRAME_HEADER_BYTES..FRAME_HEADER_BYTES + length],
                );
            }
            if rest.len() < FRAME_HEADER_BYTES + length {
                break;
            }
            self.released += FRAME_HEADER_BYTES + length;
        }
        if self.pass_through {
            self.released = self.buffered.len();
        }
    }
}

/// Rewrites the `:authority` in the payload of a HEADERS frame, if it starts with a URL scheme.
fn rewrite_authority(flags: u8, frame: &mut [u8]) -> Option<()> {
    let padding = usize::from(flags & PADDED != 0);
    let priority = if flags & PRIORITY != 0 { 5 } else { 0 };
    let fields = frame.get_mut(padding + priority..)?;
    let mut at = 0;
    loop {
        let (bits, has_value) = match fields.get(at)? {
            0x80.. => (7, false),
            0x40.. => (6, true),
            0x20.. => (5, false),
            _ => (4, true),
        };
        let name = hpack_integer(fields, &mut at, bits)?;
        if !has_value {
            continue;
        }
        if name == 0 {
            let length = hpack_integer(fields, &mut at, 7)?;
            at = at.checked_add(length)?;
        }
        let is_huffman = fields.get(at)? & 0x80 != 0;
        let length = hpack_integer(fields, &mut at, 7)?;
        let end = at.checked_add(length)?;
        let value = fields.get_mut(at..end)?;
        if name == AUTHORITY {
            return if is_huffman { rewrite_huffman(value) } else { rewrite_plain(value) };
        }
        at = end;
    }
}

/// Decodes an HPACK integer with a prefix of `bits` bits (RFC 7541, 5.1).
fn hpack_integer(fields: &[u8], at: &mut usize, bits: u32) -> Option<usize> {
    let prefix_max = (1 << bits) - 1;
    let mut number = usize::from(*fields.get(*at)?) & prefix_max;
    *at += 1;
    if number < prefix_max {
        return Some(number);
    }
    for shift in [0, 7, 14] {
        let byte = *fields.get(*at)?;
        *at += 1;
        number += usize::from(byte & 0x7f) << shift;
        if byte < 0x80 {
            return Some(number);
        }
    }
    None
}

fn rewrite_plain(value: &mut [u8]) -> Option<()> {
    let is_this =
        |scheme: &&[u8]| value.strip_prefix(*scheme).is_some_and(|v| v.starts_with(SLASHES));
    let at = SCHEMES.into_iter().find(is_this)?.len();
    value[at..at + DASHES.len()].copy_from_slice(DASHES);
    Some(())
}

fn rewrite_huffman(value: &mut [u8]) -> Option<()> {
    let begin = value.first_chunk_mut::<HUFFMAN_SCHEME_BYTES>()?;
    let bits = begin.iter().fold(0, |all, byte| all << 8 | u64::from(*byte));
    let rewritten = SCHEMES.into_iter().find_map(|scheme| {
        let (slashes, length) = huffman_encode(&[scheme, SLASHES]);
        let rest = 8 * HUFFMAN_SCHEME_BYTES as u32 - length;
        let (dashes, _) = huffman_encode(&[scheme, DASHES]);
        (bits >> rest == slashes).then_some(bits ^ (slashes ^ dashes) << rest)
    })?;
    begin.copy_from_slice(&rewritten.to_be_bytes()[8 - HUFFMAN_SCHEME_BYTES..]);
    Some(())
}

impl<S: AsyncRead + Unpin> AsyncRead for Http2AuthorityRewriter<S> {
    fn poll_read(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buf: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        let this = &mut *self;
        while this.released == 0 && !this.pass_through {
            let mut scratch = [0; 4096];
            let mut read = ReadBuf::new(&mut scratch);
            ready!(Pin::new(&mut this.stream).poll_read(cx, &mut read))?;
            this.buffered.extend(read.filled());
            this.scan();
            if read.filled().is_empty() {
                // At end of stream no partial frame can be completed, so release everything.
                (this.pass_through, this.released) = (true, this.buffered.len());
            }
        }
        if this.released == 0 {
            return Pin::new(&mut this.stream).poll_read(cx, buf);
        }
        let length = this.released.min(buf.remaining());
        buf.put_slice(&this.buffered[..length]);
        this.buffered.drain(..length);
        this.released -= length;
        Poll::Ready(Ok(()))
    }
}

impl<S: AsyncWrite + Unpin> AsyncWrite for Http2AuthorityRewriter<S> {
    fn poll_write(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buf: &[u8],
    ) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.stream).poll_write(cx, buf)
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_flush(cx)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_shutdown(cx)
    }
}

#[cfg(test)]
#[path = "http2_authority_workaround_tests.rs"]
mod tests;
