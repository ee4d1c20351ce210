//! Error-detecting and error-correcting codes applied to a protocol's data.

use std::str::FromStr;

use quorate_kernel::ecc::{CorruptionOutcome, ErrorControlCode};
use quorate_kernel::{Bits, Domain};

/// The error-control code for each kind of data. It is transparent to the protocol.
///
/// Data is decoded whenever it is read: a message on arrival, a state before each step, and a
/// record at boot. A message with a detected error is dropped. A process stops on a detected error
/// in its state, and cannot boot with one in a record.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Default)]
pub struct BitFlipProtection {
    /// The error-detecting or error-correcting code that protects messages in transit.
    pub messages: ErrorControlCode,
    /// The error-detecting or error-correcting code that protects process states in memory.
    pub states: ErrorControlCode,
    /// The error-detecting or error-correcting code that protects records on a disk.
    pub records: ErrorControlCode,
}

impl BitFlipProtection {
    /// Returns the protection that applies one error-control code to messages, states and disk
    /// records.
    pub const fn all(code: ErrorControlCode) -> Self {
        Self { messages: code, states: code, records: code }
    }

    /// Returns true if no error-control code protects messages, states or disk records.
    pub fn is_none(self) -> bool {
        self == Self::default()
    }

    /// Returns the largest number of bit flips in one datum that are corrected in every kind of
    /// data.
    pub fn corrects(self) -> u32 {
        let Self { messages, states, records } = self;
        messages.corrects().min(states.corrects()).min(records.corrects())
    }

    /// Returns the error-control codes as text that [`BitFlipProtection::from_str`] parses: one
    /// name such as `secded`, or `messages=crc,states=secded,records=none`.
    pub fn name(self) -> String {
        let Self { messages, states, records } = self;
        if messages == states && states == records {
            return messages.name().to_string();
        }
        let parts = [("messages", messages), ("states", states), ("records", records)];
        let parts: Vec<String> =
            parts.iter().map(|(part, code)| format!("{part}={}", code.name())).collect();
        parts.join(",")
    }
}

/// Parses one error-control code for all data, such as `secded`, or one for each kind of data, such
/// as `messages=crc,states=secded`.
impl FromStr for BitFlipProtection {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let mut protection = Self::default();
        for part in text.split(',').map(str::trim) {
            let (kind, name) = part.split_once('=').unwrap_or(("all", part));
            let code = ErrorControlCode::ALL.into_iter().find(|code| code.name() == name);
            let code = code.ok_or_else(|| {
                let known = ErrorControlCode::ALL.map(ErrorControlCode::name).join(", ");
                format!("there is no protection {name:?}; there is {known}")
            })?;
            match kind {
                "all" => protection = Self::all(code),
                "messages" => protection.messages = code,
                "states" => protection.states = code,
                "records" => protection.records = code,
                _ => {
                    return Err(format!(
                        "{kind:?} cannot be protected; messages, states and records can"
                    ));
                }
            }
        }
        Ok(protection)
    }
}

/// Returns the result of decoding `datum`'s codeword with the bits `flipped` inverted, or `None` if
/// the error is detected.
pub fn read_flipped<T: Bits + Clone>(
    datum: &T,
    code: ErrorControlCode,
    flipped: &[u32],
    domain: Domain,
) -> Option<T> {
    match code.effect(datum.bits(domain), flipped) {
        CorruptionOutcome::None => Some(datum.clone()),
        CorruptionOutcome::Detected => None,
        CorruptionOutcome::Unnoticed(wrong) => Some(with_flipped(datum, &wrong, domain)),
    }
}

/// Returns a copy of `datum` with the given bits flipped.
///
/// One bit may determine whether later bits exist, so the bits are flipped from last to first, and
/// one that no longer exists is skipped.
pub fn with_flipped<T: Bits + Clone>(datum: &T, bits: &[u32], domain: Domain) -> T {
    let mut datum = datum.clone();
    for bit in bits.iter().rev() {
        if *bit < datum.bits(domain) {
            datum.flip(*bit, domain);
        }
    }
    datum
}
