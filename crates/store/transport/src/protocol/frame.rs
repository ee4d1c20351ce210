//! Frames: the checksummed units of the wire protocol.
//!
//! | bytes | |
//! | - | - |
//! | 0..2 | `qw` |
//! | 2 | the version of the format |
//! | 3 | the frame type |
//! | 4..8 | the length of the payload |
//! | 8..12 | CRC-32C of the payload |
//! | 12..16 | CRC-32C of the twelve bytes before |
//! | 16.. | payload |
//!
//! Numbers are little-endian. The header has its own checksum, so that the length is verified
//! before the reader waits for the payload.

use std::{error, fmt};

/// The version of the wire format, which every frame header carries.
pub const VERSION: u8 = 6;
/// Size of a frame header in bytes.
pub const HEADER_BYTES: usize = 16;
/// Maximum size of a frame in bytes, including its header.
pub const FRAME_MAX: usize = 1 << 20;
/// The buffer space that the frame decoder reserves for each socket read, in bytes.
const READ_BYTES: usize = 1 << 16;

const MAGIC: [u8; 2] = *b"qw";

/// The type of a frame in the wire protocol between peers.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum FrameKind {
    /// Frame that opens the handshake: identifies the dialler and its configuration.
    Hello,
    /// Frame with which the listener accepts a `Hello`; carries the listener's incarnation.
    Welcome,
    /// Frame with which the listener rejects a `Hello`; carries the reason.
    Refused,
    /// Frame with which the dialler answers a `Welcome`, proving that it is still alive.
    Begin,
    /// A fragment of a message, with more to follow.
    Part,
    /// The last fragment of a message.
    Last,
    /// A cumulative acknowledgement of all messages up to a sequence number.
    Ack,
    /// An empty frame that shows that the sender is alive.
    Keepalive,
    /// Requests an immediate `Pong` that echoes the number in the payload.
    Ping,
    /// The reply to a `Ping`.
    Pong,
}

impl FrameKind {
    /// All frame types in wire order, numbered from 1.
    const ALL: [Self; 10] = [
        Self::Hello,
        Self::Welcome,
        Self::Refused,
        Self::Begin,
        Self::Part,
        Self::Last,
        Self::Ack,
        Self::Keepalive,
        Self::Ping,
        Self::Pong,
    ];

    fn number(self) -> u8 {
        self as u8 + 1
    }

    fn from_number(number: u8) -> Option<Self> {
        Self::ALL.get(usize::from(number).checked_sub(1)?).copied()
    }
}

/// A decoded frame whose checksums are valid.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Frame<'a> {
    /// The frame's type, which determines how its payload is read.
    pub kind: FrameKind,
    /// The bytes that follow the frame's header.
    pub payload: &'a [u8],
}

/// A violation of the wire protocol in received bytes.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum FrameError {
    /// The bytes do not start with the protocol's magic number.
    Magic,
    /// The frame has a different version of the wire format.
    Version {
        /// The wire format version in the frame that the peer sent.
        theirs: u8,
    },
    /// The checksum of a received frame's header does not match.
    HeaderChecksum,
    /// The checksum of a received frame's payload does not match.
    PayloadChecksum,
    /// The frame type is unknown.
    UnknownKind {
        /// The unknown frame type number that was found in the header.
        number: u8,
    },
    /// A received frame's header announces a payload above the limit.
    FrameTooLong {
        /// The excessive payload length, in bytes, that the frame's header announces.
        bytes: u32,
        /// The limit on a frame's payload, in bytes, in force on this connection.
        max: usize,
    },
    /// The frame's payload is invalid for its type.
    InvalidPayload {
        /// The type of the frame whose payload is invalid.
        kind: FrameKind,
    },
    /// A frame of this type is not allowed at this point of the protocol.
    Unexpected {
        /// The type of the frame that arrived unexpectedly.
        kind: FrameKind,
    },
    /// A reassembled message exceeds the size limit.
    MessageTooLong {
        /// The limit, in bytes, that the reassembled message exceeds.
        max: usize,
    },
    /// A message has an unexpected sequence number.
    Sequence {
        /// The sequence number that the next message or fragment should have had.
        expected: u64,
        /// The out-of-order sequence number that the received message or fragment had.
        received: u64,
    },
}

impl fmt::Display for FrameError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Magic => f.write_str("received data is no frame: the peer uses another protocol"),
            Self::Version { theirs } => write!(
                f,
                "the other end speaks version {theirs} of the format and this one version \
                 {VERSION}: run the same program on both"
            ),
            Self::HeaderChecksum => f.write_str("the checksum of a frame's header does not match"),
            Self::PayloadChecksum => {
                f.write_str("the checksum of a frame's payload does not match")
            }
            Self::UnknownKind { number } => write!(f, "there is no frame of the kind {number}"),
            Self::FrameTooLong { bytes, max } => {
                write!(f, "a frame has {bytes} bytes, and at most {max} are allowed here")
            }
            Self::InvalidPayload { kind } => {
                write!(f, "the payload of a {kind:?} frame is invalid")
            }
            Self::Unexpected { kind } => write!(f, "received an unexpected {kind:?} frame"),
            Self::MessageTooLong { max } => {
                write!(f, "a message is longer than the limit of {max} bytes")
            }
            Self::Sequence { expected, received } => {
                write!(f, "message {received} came where message {expected} was due")
            }
        }
    }
}

impl error::Error for FrameError {}

/// Appends to `out` a frame whose payload is the concatenation of the slices in `payload`.
///
/// # Panics
/// If the payload does not fit into one frame.
pub fn put(out: &mut Vec<u8>, kind: FrameKind, payload: &[&[u8]]) {
    let bytes: usize = payload.iter().map(|part| part.len()).sum();
    assert!(bytes <= FRAME_MAX - HEADER_BYTES, "a payload of {bytes} bytes is for several frames");
    let sum = payload.iter().fold(0, |sum, part| crc32c::crc32c_append(sum, part));
    let from = out.len();
    out.extend(MAGIC);
    out.extend([VERSION, kind.number()]);
    out.extend((bytes as u32).to_le_bytes());
    out.extend(sum.to_le_bytes());
    out.extend(crc32c::crc32c(&out[from..]).to_le_bytes());
    payload.iter().for_each(|part| out.extend(*part));
}

/// An incremental decoder that extracts frames from a byte stream.
#[derive(Debug)]
pub struct FrameDecoder {
    bytes: Vec<u8>,
    /// The number of bytes at the start of the buffer that were already decoded into frames.
    consumed: usize,
    /// The largest frame payload that the decoder accepts, in bytes.
    max: usize,
}

impl FrameDecoder {
    /// Creates a decoder that accepts payloads of at most `max` bytes.
    pub fn new(max: usize) -> Self {
        Self { bytes: Vec::new(), consumed: 0, max: max.min(FRAME_MAX - HEADER_BYTES) }
    }

    /// Changes the largest frame payload that the decoder accepts, in bytes.
    pub fn set_max_payload(&mut self, max: usize) {
        self.max = max.min(FRAME_MAX - HEADER_BYTES);
    }

    /// Returns the buffer into whose spare capacity the caller reads. It retains only an incomplete
    /// frame, so its capacity stays below about two frames.
    pub fn read_buffer(&mut self) -> &mut Vec<u8> {
        self.bytes.drain(..self.consumed);
        self.consumed = 0;
        self.bytes.reserve(READ_BYTES);
        &mut self.bytes
    }

    /// Returns the capacity of the frame decoder's buffer, in bytes.
    pub fn allocated(&self) -> usize {
        self.bytes.capacity()
    }

    /// Returns the next frame, or `None` if it is incomplete.
    ///
    /// # Errors
    /// If the bytes are not a valid frame. The rest of the stream is then unusable.
    pub fn frame(&mut self) -> Result<Option<Frame<'_>>, FrameError> {
        let Some((kind, bytes, sum)) = parse_header(&self.bytes[self.consumed..], self.max)? else {
            return Ok(None);
        };
        let from = self.consumed + HEADER_BYTES;
        let Some(payload) = self.bytes.get(from..from + bytes) else {
            return Ok(None);
        };
        if crc32c::crc32c(payload) != sum {
            return Err(FrameError::PayloadChecksum);
        }
        self.consumed = from + bytes;
        Ok(Some(Frame { kind, payload }))
    }
}

/// Parses a header into the frame type and the payload's length and checksum. Reports an error as
/// soon as the available bytes show it.
fn parse_header(bytes: &[u8], max: usize) -> Result<Option<(FrameKind, usize, u32)>, FrameError> {
    if bytes.iter().zip(MAGIC).any(|(received, expected)| *received != expected) {
        return Err(FrameError::Magic);
    }
    if let Some(&theirs) = bytes.get(2).filter(|theirs| **theirs != VERSION) {
        return Err(FrameError::Version { theirs });
    }
    let Some((head, _)) = bytes.split_first_chunk::<HEADER_BYTES>() else {
        return Ok(None);
    };
    let number =
        |at: usize| u32::from_le_bytes([head[at], head[at + 1], head[at + 2], head[at + 3]]);
    if crc32c::crc32c(&head[..12]) != number(12) {
        return Err(FrameError::HeaderChecksum);
    }
    let kind =
        FrameKind::from_number(head[3]).ok_or(FrameError::UnknownKind { number: head[3] })?;
    let bytes = number(4);
    if bytes as usize > max {
        return Err(FrameError::FrameTooLong { bytes, max });
    }
    Ok(Some((kind, bytes as usize, number(8))))
}
