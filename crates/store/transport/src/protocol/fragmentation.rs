//! Fragmentation of messages into frames, and their reassembly.
//!
//! Each fragment's payload is the message's sequence number followed by a slice of the message. The
//! fragments of one message are consecutive.

use bytes::Bytes;

use super::frame::{self, FRAME_MAX, Frame, FrameError, FrameKind, HEADER_BYTES};

/// Size, in bytes, of the message sequence number that starts each fragment.
const SEQUENCE_BYTES: usize = 8;
/// Maximum number of message bytes in one frame.
pub const FRAGMENT_MAX: usize = FRAME_MAX - HEADER_BYTES - SEQUENCE_BYTES;

/// Appends a frame with the next fragment of the unsent bytes `left`. Returns the remainder, if
/// any.
pub fn put_fragment<'a>(out: &mut Vec<u8>, sequence: u64, left: &'a [u8]) -> Option<&'a [u8]> {
    let (fragment, after) = left.split_at(left.len().min(FRAGMENT_MAX));
    let kind = if after.is_empty() { FrameKind::Last } else { FrameKind::Part };
    frame::put(out, kind, &[&sequence.to_le_bytes(), fragment]);
    (!after.is_empty()).then_some(after)
}

/// Reassembles messages from their fragments.
#[derive(Debug)]
pub struct MessageReassembler {
    /// The fragments received so far of the message numbered `sequence`.
    parts: Vec<u8>,
    sequence: Option<u64>,
    /// The largest message that may be reassembled, in bytes.
    max: usize,
}

impl MessageReassembler {
    /// Creates a reassembler for messages of at most `max` bytes.
    pub fn new(max: usize) -> Self {
        Self { parts: Vec::new(), sequence: None, max }
    }

    /// Returns the buffer's capacity, at most twice the bytes received of the current message.
    pub fn allocated(&self) -> usize {
        self.parts.capacity()
    }

    /// Adds a fragment. Returns the sequence number and the message if it is now complete.
    ///
    /// # Errors
    /// If the frame is not a valid fragment of the current message, or the message is too long.
    pub fn take(&mut self, frame: Frame<'_>) -> Result<Option<(u64, Bytes)>, FrameError> {
        let kind = frame.kind;
        if !matches!(kind, FrameKind::Part | FrameKind::Last) {
            return Err(FrameError::Unexpected { kind });
        }
        let Some((sequence, fragment)) = frame.payload.split_first_chunk::<SEQUENCE_BYTES>() else {
            return Err(FrameError::InvalidPayload { kind });
        };
        let received = u64::from_le_bytes(*sequence);
        if let Some(expected) = self.sequence.filter(|expected| *expected != received) {
            return Err(FrameError::Sequence { expected, received });
        }
        if fragment.len() > self.max - self.parts.len() {
            return Err(FrameError::MessageTooLong { max: self.max });
        }
        if kind == FrameKind::Last {
            self.sequence = None;
            if self.parts.is_empty() {
                return Ok(Some((received, Bytes::copy_from_slice(fragment))));
            }
            self.parts.extend_from_slice(fragment);
            return Ok(Some((received, std::mem::take(&mut self.parts).into())));
        }
        if fragment.is_empty() {
            return Err(FrameError::InvalidPayload { kind });
        }
        self.sequence = Some(received);
        self.parts.extend_from_slice(fragment);
        Ok(None)
    }
}
