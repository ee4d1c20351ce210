//! Codes against flipped bits in memory, on links and on disks.
//!
//! | code | check bits | one flipped bit | two |
//! | - | - | - | - |
//! | [`parity`] | 1 for 64 | detected | unnoticed |
//! | [`crc32`] | 32 for all | detected | detected |
//! | [`secded`] | 8 for 64 | corrected | detected |
//! | [`tmr`] | two more copies | corrected | unnoticed if they hit two copies of one bit |
//!
//! [`Code`] has all of them for data of any width. They are linear: what a decoder makes of flipped
//! bits depends on which bits of the codeword flip, and not on the data. So [`Code::effect`] can
//! say what becomes of a pattern of flipped bits once and for all, and [`Code::effects`] lists what
//! becomes of every pattern.
//!
//! ```
//! use quorate_ecc::{Code, Effect};
//!
//! assert_eq!(Code::Secded.effect(8, &[3]), Effect::None);
//! assert_eq!(Code::Secded.effect(8, &[3, 5]), Effect::Detected);
//! assert_eq!(Code::Parity.effect(8, &[3, 5]), Effect::Unnoticed(vec![3, 5]));
//! ```
#![no_std]

extern crate alloc;

mod code;
mod crc;
mod effects;
pub mod parity;
pub mod secded;
pub mod tmr;

pub use code::{Code, Effect};
pub use crc::crc32;
pub use effects::{Class, patterns};

/// The result of decoding a codeword.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Decoded<T> {
    /// The data of a codeword without a visible error.
    Intact(T),
    /// The data of a codeword with an error that was corrected.
    Corrected(T),
    /// An error that cannot be corrected.
    Damaged,
}

impl<T> Decoded<T> {
    /// The data, if the decoder hands any out.
    pub fn data(self) -> Option<T> {
        match self {
            Self::Intact(data) | Self::Corrected(data) => Some(data),
            Self::Damaged => None,
        }
    }
}
