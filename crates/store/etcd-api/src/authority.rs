//! Makes the server ignore the HTTP/2 field `:authority`, as etcd does.
//!
//! Clients put URLs, paths and lists of endpoints there, and h2 resets each such request. This
//! server never uses the field, so each value is replaced by one letter before h2 sees it. No value
//! needs decoding for that. Entries of HPACK's table shrink, but keep their indices, which count
//! from the newest (RFC 7541, 2.3.3). Only an empty value grows, by one byte.

use std::io;
use std::ops::Range;
use std::pin::Pin;
use std::task::{Context, Poll, ready};

use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};

/// The connection preface that every HTTP/2 client sends first (RFC 9113, 3.4).
const PREFACE: &[u8] = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n";

/// The size of a frame's header, and the largest payload (RFC 9113, 4.1 and 4.2).
const HEADER_BYTES: usize = 9;
const FRAME_MAX: usize = 1 << 14;

/// The largest size of the frames of one field block. h2 takes much less.
const BLOCK_MAX: usize = 1 << 17;

/// The frame types of a field block, and their flags (RFC 9113, 6.2 and 6.10).
const HEADERS: u8 = 1;
const CONTINUATION: u8 = 9;
const END_STREAM: u8 = 0x1;
const END_HEADERS: u8 = 0x4;
const PADDED: u8 = 0x8;
const PRIORITY: u8 = 0x20;

/// The index of `:authority`, and the first index of the dynamic table (RFC 7541, appendix A).
const AUTHORITY: usize = 1;
const DYNAMIC: usize = 62;

/// The name as a string of HPACK, plain and in Huffman's code, and the value that it gets.
const NAMES: [&[u8]; 2] = [b"\x0a:authority", b"\x88\xb8\x3b\x53\x39\xec\x32\x7d\x7f"];
const VALUE: &[u8] = b"\x01q";

/// A client's connection, in which every `:authority` is valid.
pub(crate) struct IgnoreAuthority<S> {
    stream: S,
    rewriter: Rewriter,
}

impl<S> IgnoreAuthority<S> {
    pub(crate) fn new(stream: S) -> Self {
        Self { stream, rewriter: Rewriter::default() }
    }
}

#[derive(Default)]
struct Rewriter {
    has_preface: bool,
    /// The number of the next bytes that pass as they are. Without HTTP/2, those are all.
    passing: u64,
    /// The bytes of an incomplete preface, frame header, or frame of a field block.
    held: Vec<u8>,
    /// The header of the frame that began the current field block, and the block so far.
    head: Option<[u8; HEADER_BYTES]>,
    block: Vec<u8>,
    block_bytes: usize,
    /// Which entries of the dynamic table are an `:authority`, newest first. It has 128 at most.
    table: u128,
    output: Vec<u8>,
}

impl Rewriter {
    /// Takes the next bytes of the client. Returns `None` if a field block is malformed.
    fn push(&mut self, bytes: &[u8]) -> Option<()> {
        let mut held = std::mem::take(&mut self.held);
        if !held.is_empty() {
            held.extend(bytes);
        }
        let mut rest = if held.is_empty() { bytes } else { &held };
        while !rest.is_empty() {
            if self.passing > 0 {
                let count = self.passing.min(rest.len() as u64);
                self.output.extend(rest.split_off(..count as usize)?);
                self.passing -= count;
            } else if !self.has_preface {
                if rest.len() < PREFACE.len() && PREFACE.starts_with(rest) {
                    break;
                }
                self.has_preface = rest.starts_with(PREFACE);
                self.passing = if self.has_preface { PREFACE.len() as u64 } else { u64::MAX };
            } else {
                let Some(&head) = rest.first_chunk::<HEADER_BYTES>() else { break };
                let length = u32::from_be_bytes([0, head[0], head[1], head[2]]) as usize;
                if head[3] != HEADERS && self.head.is_none() {
                    self.passing = (HEADER_BYTES + length) as u64;
                    continue;
                }
                (length <= FRAME_MAX && self.block_bytes < BLOCK_MAX).then_some(())?;
                let Some(frame) = rest.split_off(..HEADER_BYTES + length) else { break };
                self.push_fragment(head, &frame[HEADER_BYTES..])?;
            }
        }
        self.held = rest.into();
        Some(())
    }

    /// Takes a frame of a field block. After the last, passes it on without padding and priority.
    fn push_fragment(&mut self, head: [u8; HEADER_BYTES], mut payload: &[u8]) -> Option<()> {
        let has = |flag: u8| head[4] & flag != 0;
        self.block_bytes += HEADER_BYTES + payload.len();
        if let Some(first) = self.head {
            (head[3] == CONTINUATION && head[5..] == first[5..]).then_some(())?;
        } else {
            let padding = if has(PADDED) { *payload.split_off_first()? } else { 0 };
            payload = payload
                .get(5 * usize::from(has(PRIORITY))..payload.len().checked_sub(padding.into())?)?;
        }
        self.block.extend(payload);
        let first = *self.head.get_or_insert(head);
        if !has(END_HEADERS) {
            return Some(());
        }
        self.replace_values()?;
        let (mut kind, mut rest) = ([HEADERS, first[4] & END_STREAM], &self.block[..]);
        while kind[0] == HEADERS || !rest.is_empty() {
            let part = rest.split_off(..rest.len().min(FRAME_MAX))?;
            kind[1] |= if rest.is_empty() { END_HEADERS } else { 0 };
            for bytes in [&(part.len() as u32).to_be_bytes()[1..], &kind, &first[5..], part] {
                self.output.extend(bytes);
            }
            kind = [CONTINUATION, 0];
        }
        self.block.clear();
        (self.head, self.block_bytes) = (None, 0);
        Some(())
    }

    /// Replaces the value of each `:authority` in the block (RFC 7541, 6).
    fn replace_values(&mut self) -> Option<()> {
        let (block, at) = (&mut self.block, &mut 0);
        while let Some(&first) = block.get(*at) {
            // The entry of the static table has an empty value. It becomes a literal.
            if usize::from(first) == 0x80 | AUTHORITY {
                block.splice(*at..=*at, [AUTHORITY as u8, 0]);
                continue;
            }
            let (bits, has_value, is_added) = match first {
                0x80.. => (7, false, false),
                0x40.. => (6, true, true),
                0x20.. => (5, false, false),
                _ => (4, true, false),
            };
            let is_authority = match hpack_integer(block, at, bits)? {
                _ if !has_value => continue,
                0 => NAMES.contains(&&block[hpack_string(block, at)?]),
                index @ DYNAMIC.. => self.table.checked_shr((index - DYNAMIC) as u32)? & 1 == 1,
                index => index == AUTHORITY,
            };
            let value = hpack_string(block, at)?;
            if is_authority {
                *at = value.start + VALUE.len();
                block.splice(value, VALUE.iter().copied());
            }
            if is_added {
                self.table = self.table << 1 | u128::from(is_authority);
            }
        }
        Some(())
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

/// Skips an HPACK string, and returns where it is, with its length (RFC 7541, 5.2).
fn hpack_string(fields: &[u8], at: &mut usize) -> Option<Range<usize>> {
    let (start, length) = (*at, hpack_integer(fields, at, 7)?);
    *at += length;
    (*at <= fields.len()).then_some(start..*at)
}

impl<S: AsyncRead + Unpin> AsyncRead for IgnoreAuthority<S> {
    fn poll_read(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buf: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        let (Self { stream, rewriter }, before) = (&mut *self, buf.filled().len());
        while rewriter.output.is_empty() {
            ready!(Pin::new(&mut *stream).poll_read(cx, buf))?;
            let new @ [_, ..] = &buf.filled()[before..] else { break };
            let pushed = rewriter.push(new);
            buf.set_filled(before);
            let why = "the headers of a request are malformed or too long";
            pushed.ok_or_else(|| io::Error::new(io::ErrorKind::InvalidData, why))?;
        }
        let length = rewriter.output.len().min(buf.remaining());
        buf.put_slice(rewriter.output.drain(..length).as_slice());
        Poll::Ready(Ok(()))
    }
}

impl<S: AsyncWrite + Unpin> AsyncWrite for IgnoreAuthority<S> {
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
