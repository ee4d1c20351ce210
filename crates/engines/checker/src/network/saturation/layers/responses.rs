//! What handlers do with messages that are only tried, in order to see whether a process ignores
//! them, or whether two processes react alike. `shortcuts.rs` runs those handlers.

use std::collections::BTreeSet;
use std::sync::Arc;

use quorate_kernel::any::AnyProtocol;
use quorate_kernel::{Footprint, OutputOf, Process, Protocol, RecordOf};
use rustc_hash::FxHashMap;

use crate::network::protocol::InternTable;
use crate::network::saturation::items::ItemId;

type Storage = <AnyProtocol as Protocol>::Stable;

/// All that a handler has done, and the process after it. If two processes have equal effects on a
/// message, they have the same transitions on it, also those in which a crash interrupts the step.
///
/// Effects are compared as values, because the hash of a user's type may leave out fields.
#[derive(Clone, PartialEq, Eq, Hash)]
pub(super) struct Effect {
    /// The volatile state.
    pub(super) state: Option<AnyProtocol>,
    pub(super) stable: Storage,
    /// The timers that are running.
    pub(super) timers: Arc<BTreeSet<<AnyProtocol as Protocol>::Timer>>,
    /// The queue of requests, and how many of them have been made.
    pub(super) requests: (u16, u16),
    /// The records that the handler has stored, in their order.
    pub(super) records: Vec<RecordOf<AnyProtocol>>,
    /// The storage after the first of several records, since a crash may come there. With
    /// `records`, it determines the storage at each later crash.
    pub(super) early_stable: Option<Storage>,
    pub(super) sends: Vec<(Process, <AnyProtocol as Protocol>::Message)>,
    pub(super) outputs: Vec<OutputOf<AnyProtocol>>,
    /// How outputs and sends are interleaved, since a crash may come between them.
    pub(super) outputs_before_sends: Vec<(Process, usize)>,
    /// The variables that the handler has touched, and what it has done with ballots.
    pub(super) footprint: Footprint,
}

/// What the handler of a message does with a process, in brief. `E` says where its effect is.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Response<E> {
    /// The handler changes nothing, and neither stores, sends nor outputs anything.
    Ignored,
    /// The handler has exactly one possible effect.
    Effect(E),
    /// Only the full transitions can tell.
    Unknown,
}

/// The responses of the states that many others are compared with.
#[derive(Default)]
pub(super) struct Responses {
    /// For a state of the interner and a message, the response with an index into `effects`.
    pub(super) known: FxHashMap<(u32, ItemId), Response<u32>>,
    pub(super) effects: InternTable<Effect>,
}
