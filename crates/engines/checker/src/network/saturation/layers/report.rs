//! Why a proof for any number of ballots may end early.

use quorate_kernel::Protocol;
use quorate_kernel::any::AnyProtocol;

use crate::StopReason;
use crate::network::question::ballots::Obstacle;

/// Why a search has ended before its result.
#[derive(Debug)]
pub(super) enum Interruption {
    Stopped(StopReason),
    Obstacle(Box<Obstacle>),
    /// A step has changed how a process falls into parts.
    NewParts,
    /// The facts of the requirement with this index cannot be forgotten with their ballot.
    Unserved(usize),
    /// Something that the search has relied on is outdated, since it has met a new kind of message.
    Outdated,
}

impl From<StopReason> for Interruption {
    fn from(reason: StopReason) -> Self {
        Self::Stopped(reason)
    }
}

impl From<Obstacle> for Interruption {
    fn from(obstacle: Obstacle) -> Self {
        Self::Obstacle(Box::new(obstacle))
    }
}

pub(super) type Result<T> = std::result::Result<T, Interruption>;

/// Returns the fields of a process as `name: value`, those on disk first.
pub(super) fn fields_text(
    (state, stable): &(AnyProtocol, <AnyProtocol as Protocol>::Stable),
) -> String {
    use quorate_kernel::{Field, Fields, marked_text};
    let mut fields = Vec::new();
    let mut add =
        |name: &str, field: &dyn Field| fields.push(format!("{name}: {}", marked_text(field)));
    stable.fields(&mut add);
    state.fields(&mut add);
    fields.join(", ")
}
