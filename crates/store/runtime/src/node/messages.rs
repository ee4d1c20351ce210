//! The bytes that nodes send each other.

use bytes::Bytes;
use quorate_kernel::engine::{Occurrence, decode_for, encode};
use quorate_kernel::{Garbled, Process, Protocol};
use quorate_wal::Disk;

use super::{BATCHES_BYTES, LAST_PART, MESSAGE, Node, PART, RECEIPT, TRACED, WITH_STATE, WORDS};
use crate::application::Application;

/// The size above which a message is lost while the application is congested, in bytes.
const SMALL_BYTES: usize = 1 << 10;

impl<P: Protocol, A: Application<P>, D: Disk> Node<P, A, D> {
    /// Something arrives: a message of the protocol, or words of the application.
    ///
    /// # Errors
    /// If it is none of this protocol; nothing has changed then.
    pub fn hear(&mut self, from: Process, heard: &Bytes, now: u64) -> Result<(), Garbled> {
        if from.0 >= self.place.group.n {
            self.garbled += 1;
            return Err(Garbled);
        }
        let Some((batches, _)) = heard.split_first_chunk::<BATCHES_BYTES>() else {
            self.garbled += 1;
            return Err(Garbled);
        };
        self.storage.logs().hears(from, u64::from_le_bytes(*batches));
        let heard = &heard.slice(BATCHES_BYTES..);
        let read = match heard.split_first() {
            Some((&WORDS, words)) => {
                self.given.extend(self.application.on_message(from, words));
                self.take_given(now);
                return Ok(());
            }
            Some((&MESSAGE, _)) if heard.len() > SMALL_BYTES && self.application.is_congested() => {
                return Ok(());
            }
            Some((&(PART | LAST_PART | RECEIPT), _)) => {
                match self.hear_transfer(from, heard, now) {
                    Ok(None) => return Ok(()),
                    Ok(Some(last)) => self.read(from, &last, true),
                    Err(garbled) => Err(garbled),
                }
            }
            _ => self.read(from, heard, false),
        };
        let (message, sent) = read.inspect_err(|_| self.garbled += 1)?;
        if let Some(recording) = &mut self.recording {
            recording.received(now, from, sent.unwrap_or(0));
        }
        if self.manner.is_some() && P::is_signed(&self.place.config) {
            self.seen.push(message.clone());
        }
        self.step(Occurrence::Message(from, message), now);
        Ok(())
    }

    /// A message, and the event in which it was sent, of a group that writes a trace. With
    /// `has_parts`, parts of its state have come before.
    fn read(
        &mut self,
        from: Process,
        heard: &Bytes,
        has_parts: bool,
    ) -> Result<(P::Message, Option<u32>), Garbled> {
        if self.recording.is_none() {
            return Ok((self.open(from, heard, has_parts)?, None));
        }
        let traced = heard.strip_prefix(&[TRACED]).ok_or(Garbled)?;
        let (sent, _) = traced.split_first_chunk::<4>().ok_or(Garbled)?;
        let message = self.open(from, &heard.slice(5..), has_parts)?;
        Ok((message, Some(u32::from_le_bytes(*sent))))
    }

    /// A message, whose state goes to the application if it comes with one.
    fn open(
        &mut self,
        from: Process,
        heard: &Bytes,
        has_parts: bool,
    ) -> Result<P::Message, Garbled> {
        let (n, config) = (self.place.group.n, &self.place.config);
        let (tag, rest) = heard.split_first().ok_or(Garbled)?;
        if *tag == MESSAGE {
            let message = decode_for::<P, _>(config, rest, n, None)?;
            let lacks = self.application.needs_snapshot(&message);
            return if lacks { Err(Garbled) } else { Ok(message) };
        }
        let (length, rest) = rest.split_first_chunk::<4>().ok_or(Garbled)?;
        let length = u32::from_le_bytes(*length) as usize;
        let message = rest.get(..length).ok_or(Garbled)?;
        let message = decode_for::<P, _>(config, message, n, None)?;
        let state = heard.slice(1 + 4 + length..);
        let fits = *tag == WITH_STATE && self.application.needs_snapshot(&message);
        if !has_parts {
            self.abandon_state(from);
        }
        let fits = fits && self.application.open(from, &message, state);
        if fits { Ok(message) } else { Err(Garbled) }
    }

    /// A message as it goes to others, but for the state; and whether that goes with it.
    pub(super) fn write(
        application: &A,
        message: &P::Message,
        sent: Option<u32>,
    ) -> (Vec<u8>, bool) {
        let mut bytes = vec![0; BATCHES_BYTES];
        if let Some(sent) = sent {
            bytes.push(TRACED);
            bytes.extend(sent.to_le_bytes());
        }
        if !application.needs_snapshot(message) {
            bytes.push(MESSAGE);
            encode(message, &mut bytes, None);
            return (bytes, false);
        }
        bytes.extend([WITH_STATE, 0, 0, 0, 0]);
        let start = bytes.len();
        encode(message, &mut bytes, None);
        let length = (bytes.len() - start) as u32;
        bytes[start - 4..start].copy_from_slice(&length.to_le_bytes());
        (bytes, true)
    }
}
