//! Coordinated attack (the two generals problem): agreement over links that may lose messages.

use alloc::format;
use alloc::string::String;

use quorate_kernel::Domain;

pub mod two_generals;
pub mod two_generals_random;

/// Returns an error unless the domain has exactly two values, retreat and attack.
fn require_binary(domain: Domain) -> Result<(), String> {
    match domain == Domain::BINARY {
        true => Ok(()),
        false => Err(format!("generals attack or retreat: 2 values, not {}", domain.size)),
    }
}
