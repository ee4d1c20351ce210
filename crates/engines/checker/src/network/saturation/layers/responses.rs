//! What handlers do with messages that are only tried. `shortcuts.rs` runs those handlers.

use std::collections::BTreeSet;
use std::sync::Arc;

use quorate_kernel::any::AnyProtocol;
use quorate_kernel::{Footprint, OutputOf, Process, Protocol, RecordOf};
use rustc_hash::FxHashMap;

use crate::network::protocol::InternTable;

type Storage = <AnyProtocol as Protocol>::Stable;

/// All that a handler has done, and the process after it. If two processes have equal effects on a
/// message, they have the same transitions on it.
///
/// Effects are compared as values, because the hash of a user's type may leave out fields.
#[derive(Clone, PartialEq, Eq, Hash)]
pub(super) struct Effect {
    pub(super) state: Option<AnyProtocol>,
    pub(super) stable: Storage,
    pub(super) timers: Arc<BTreeSet<<AnyProtocol as Protocol>::Timer>>,
    /// The queue of requests, and how many of them have been made.
    pub(super) requests: (u16, u16),
    pub(super) records: Vec<RecordOf<AnyProtocol>>,
    /// The storage after the first of several records, since a crash may come there.
    pub(super) early_stable: Option<Storage>,
    pub(super) sends: Vec<(Process, <AnyProtocol as Protocol>::Message)>,
    pub(super) outputs: Vec<OutputOf<AnyProtocol>>,
    pub(super) outputs_before_sends: Vec<(Process, usize)>,
    pub(super) footprint: Footprint,
}

/// What the handler of a message does with a process, in brief.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Response<E> {
    Ignored,
    Effect(E),
    /// Only the full transitions can tell.
    Unknown,
}

/// The responses of the states that many others are compared with.
#[derive(Default)]
pub(super) struct Responses {
    /// For a state of the interner and a message, the response with the id of its effect.
    pub(super) known: FxHashMap<(u32, u32), Response<u32>>,
    pub(super) effects: InternTable<Effect>,
}
