//! Error-detecting and error-correcting codes against bit flips in memory, on links and on disks.
//!
//! | code | check bits | one flipped bit | two |
//! | - | - | - | - |
//! | [`parity`] | 1 for 64 | detected | unnoticed |
//! | [`crc32`] | 32 for all | detected | detected |
//! | [`secded`] | 8 for 64 | corrected | detected |
//! | [`tmr`] | two more copies | corrected | unnoticed if they hit two copies of one bit |
//!
//! [`ErrorControlCode`] applies any of them to data of any width. The codes are linear, so the
//! decoder's result depends only on which bits of the codeword flip, not on the data.
//! [`ErrorControlCode::effect`] gives the result for one error pattern, and
//! [`ErrorControlCode::effects`] classifies all patterns.
//!
//! ```
//! use quorate_kernel::ecc::{ErrorControlCode, CorruptionOutcome};
//!
//! assert_eq!(ErrorControlCode::Secded.effect(8, &[3]), CorruptionOutcome::None);
//! assert_eq!(ErrorControlCode::Secded.effect(8, &[3, 5]), CorruptionOutcome::Detected);
//! let undetected = CorruptionOutcome::Unnoticed(vec![3, 5]);
//! assert_eq!(ErrorControlCode::Parity.effect(8, &[3, 5]), undetected);
//! ```

mod code;
mod crc;
mod error_patterns;
pub mod parity;
pub mod secded;
pub mod tmr;

pub use code::{CorruptionOutcome, ErrorControlCode};
pub use crc::crc32;
pub use error_patterns::{ErrorPatternClass, patterns};

/// The result of decoding a codeword.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum DecodeOutcome<T> {
    /// The data of a codeword without a visible error.
    Intact(T),
    /// The data of a codeword with an error that was corrected.
    Corrected(T),
    /// The decoder detected an error in the codeword and cannot correct it.
    Damaged,
}

impl<T> DecodeOutcome<T> {
    /// Returns the decoded data, or `None` if the error could not be corrected.
    pub fn data(self) -> Option<T> {
        match self {
            Self::Intact(data) | Self::Corrected(data) => Some(data),
            Self::Damaged => None,
        }
    }
}
