//! The payload of the store's log entries: opaque bytes.

use std::sync::Arc;

use quorate_kernel::{
    Bits, Coded, DecodeError, Domain, Notation, Process, Reader, Reflect, Renamed, Term, Writer,
};
use quorate_problems::Payload;

/// Size of a command's header: the originating process and the request token.
const HEADER_BYTES: usize = 10;
/// The bit of the originating process that is set if a deadline follows the header.
const HAS_DEADLINE: u16 = 1 << 15;
/// The number of bytes for which a log command gains one more unit of weight, the measure that
/// bounds messages and logs. That limits a message to about 4 MiB, and trims the log at 32 MiB, or
/// at 512 MiB while a follower needs it.
const WEIGHT_BYTES: usize = 4 << 10;

/// An encoded command of the store; empty for a no-op that only marks a log position.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Default, Reflect)]
#[data(notation)]
pub struct LogCommand(pub Arc<[u8]>);

impl Notation for LogCommand {
    fn notation(&self) -> Term {
        let digits: String = self.0.iter().map(|byte| format!("{byte:02x}")).collect();
        Term::words(format!("0x{digits}"))
    }
}

impl LogCommand {
    /// Prefixes `command` with the process that proposed it and a token unique within that process.
    pub fn with_origin(origin: Process, token: u64, command: &[u8]) -> Self {
        Self([&origin.0.to_le_bytes()[..], &token.to_le_bytes(), command].concat().into())
    }

    /// Prefixes `command` as [`Self::with_origin`] does, and with the time at which its client
    /// times out, in ticks of the origin's clock.
    pub fn with_deadline(origin: Process, token: u64, deadline: u64, command: &[u8]) -> Self {
        let (origin, deadline) = ((origin.0 | HAS_DEADLINE).to_le_bytes(), deadline.to_le_bytes());
        Self([&origin[..], &token.to_le_bytes(), &deadline, command].concat().into())
    }

    /// Returns true if the command has a deadline, and its origin's clock at `time` has reached it.
    pub(crate) fn has_expired(&self, time: u64) -> bool {
        self.deadline().is_some_and(|deadline| deadline <= time)
    }

    pub(crate) fn deadline(&self) -> Option<u64> {
        let has_deadline = u16::from_le_bytes(*self.0.first_chunk()?) & HAS_DEADLINE != 0;
        let deadline = self.0.get(HEADER_BYTES..)?.first_chunk().filter(|_| has_deadline)?;
        Some(u64::from_le_bytes(*deadline))
    }

    /// Returns the originating process, the token and the command, or `None` if there is no header.
    pub fn parts(&self) -> Option<(Process, u64, &[u8])> {
        let (header, command) = self.0.split_first_chunk::<HEADER_BYTES>()?;
        let (origin, token) = header.split_first_chunk::<2>()?;
        let (token, _) = token.split_first_chunk::<8>()?;
        let origin = u16::from_le_bytes(*origin);
        let command = if origin & HAS_DEADLINE == 0 { command } else { command.get(8..)? };
        Some((Process(origin & !HAS_DEADLINE), u64::from_le_bytes(*token), command))
    }
}

impl Coded for LogCommand {
    fn encode(&self, to: &mut Writer<'_>) {
        to.number(self.0.len() as u64);
        to.raw(&self.0);
    }

    fn decode(from: &mut Reader<'_>) -> Result<Self, DecodeError> {
        let length = from.length()?;
        from.raw(length).map(|bytes| Self(bytes.into()))
    }
}

impl Renamed for LogCommand {}

impl Bits for LogCommand {
    fn bits(&self, _: Domain) -> u32 {
        u32::try_from(8 * self.0.len() as u64).unwrap_or(u32::MAX)
    }

    fn flip(&mut self, bit: u32, _: Domain) {
        let mut bytes = self.0.to_vec();
        bytes[bit as usize / 8] ^= 1 << (bit % 8);
        self.0 = bytes.into();
    }
}

impl Payload for LogCommand {
    fn is_in(&self, _: Domain) -> bool {
        true
    }

    fn weight(&self) -> usize {
        1 + self.0.len() / WEIGHT_BYTES
    }
}
