//! Codes that protect a protocol's data against flipped bits.

use alloc::format;
use alloc::string::{String, ToString};
use alloc::vec::Vec;
use core::str::FromStr;

use quorate_ecc::{Code, Effect};
use quorate_kernel::{Bits, Domain};

/// The code of each kind of data. The protocol knows nothing of it.
///
/// Data are decoded whenever they are read: a message on arrival, a state before each step, a
/// record when a process boots. A message with a detected error is dropped. A process with a
/// detected error in its state stops. One with a detected error in a record cannot boot.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Default)]
pub struct Protection {
    /// The code of messages.
    pub messages: Code,
    /// The code of states in memory.
    pub states: Code,
    /// The code of records on a disk.
    pub records: Code,
}

impl Protection {
    /// The same code for everything.
    pub const fn all(code: Code) -> Self {
        Self { messages: code, states: code, records: code }
    }

    /// True if nothing is protected.
    pub fn is_none(self) -> bool {
        self == Self::default()
    }

    /// The number of flipped bits that are corrected wherever they are: so many change nothing.
    pub fn corrects(self) -> u32 {
        let Self { messages, states, records } = self;
        messages.corrects().min(states.corrects()).min(records.corrects())
    }

    /// The words for it, as [`Protection::from_str`] reads them.
    pub fn word(self) -> String {
        let Self { messages, states, records } = self;
        if messages == states && states == records {
            return messages.word().to_string();
        }
        let parts = [("messages", messages), ("states", states), ("records", records)];
        let parts: Vec<String> =
            parts.iter().map(|(part, code)| format!("{part}={}", code.word())).collect();
        parts.join(",")
    }
}

/// Reads `secded`, or a code for each kind of data: `messages=crc,states=secded`.
impl FromStr for Protection {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let mut protection = Self::default();
        for part in text.split(',').map(str::trim) {
            let (kind, word) = part.split_once('=').unwrap_or(("all", part));
            let code = Code::ALL.into_iter().find(|code| code.word() == word);
            let code = code.ok_or_else(|| {
                let known = Code::ALL.map(Code::word).join(", ");
                format!("there is no protection {word:?}; there is {known}")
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

/// The data read of a codeword with these bits flipped; `None` if the error is detected.
pub fn read_flipped<T: Bits + Clone>(
    datum: &T,
    code: Code,
    flipped: &[u32],
    domain: Domain,
) -> Option<T> {
    match code.effect(datum.bits(domain), flipped) {
        Effect::None => Some(datum.clone()),
        Effect::Detected => None,
        Effect::Unnoticed(wrong) => Some(with_flipped(datum, &wrong, domain)),
    }
}

/// A datum in which these bits are flipped.
///
/// A bit may decide whether others exist. So the last is flipped first, and a bit that does not
/// exist any more changes nothing.
pub fn with_flipped<T: Bits + Clone>(datum: &T, bits: &[u32], domain: Domain) -> T {
    let mut datum = datum.clone();
    for bit in bits.iter().rev() {
        if *bit < datum.bits(domain) {
            datum.flip(*bit, domain);
        }
    }
    datum
}
