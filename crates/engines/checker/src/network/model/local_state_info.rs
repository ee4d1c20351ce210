//! A protocol-independent summary of a local state: its status and its enabled events.

use quorate_kernel::Action;

use super::transition::ProcessFault;

/// Whether a process is up, crashed or Byzantine.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum ProcessStatus {
    Up,
    Down,
    Traitor,
}

/// The status and enabled events of one interned local state.
#[derive(Clone, Debug)]
pub(crate) struct LocalStateInfo {
    pub(crate) status: ProcessStatus,
    /// The process's running timers, as the ids of their timeout events.
    pub(crate) timers: Box<[u32]>,
    /// The same with their durations in ticks, unless those are ignored.
    pub(crate) durations: Box<[(u32, i64)]>,
    /// The enabled actions, by the ids of their events.
    pub(crate) actions: Box<[Action<u32>]>,
    /// The event id of the process's next client request, if any.
    pub(crate) request: Option<u32>,
    /// True if the process's next client request is an initial one, which it must handle before any
    /// other event.
    pub(crate) request_first: bool,
    /// True if the process may halt at any time without an explicit crash step.
    pub(crate) crash_stop: bool,
    /// True if the process is a twin: it runs the honest code but counts as Byzantine.
    pub(crate) is_twin: bool,
    /// True if the process is Byzantine and records the signed messages that it receives, so that
    /// it can reuse them in its own.
    pub(crate) is_eavesdropper: bool,
    /// The messages that Byzantine processes can send to the process in this state, as event ids.
    pub(crate) lies: Box<[u32]>,
    /// The possible fault events with their kinds: crashes and bit flips if the process is up, a
    /// restart if it is down.
    pub(crate) faults: Box<[(ProcessFault, u32)]>,
    /// The process's current round, ballot or phase.
    pub(crate) round: u32,
    /// If the process takes no messages but replies, the number of those that it awaits.
    pub(crate) awaited_replies: Option<usize>,
}

/// Bit flags that summarise a local state, so that processes without enabled events can be skipped
/// quickly.
pub(crate) mod state_flags {
    pub(crate) const UP: u16 = 1;
    pub(crate) const DOWN: u16 = 1 << 1;
    pub(crate) const TRAITOR: u16 = 1 << 2;
    pub(crate) const CRASH_STOP: u16 = 1 << 3;
    pub(crate) const REQUEST_FIRST: u16 = 1 << 4;
    pub(crate) const HAS_REQUEST: u16 = 1 << 5;
    pub(crate) const HAS_LIES: u16 = 1 << 6;
    pub(crate) const HAS_TIMERS: u16 = 1 << 7;
    pub(crate) const HAS_FAULTS: u16 = 1 << 8;
    pub(crate) const EAVESDROPPER: u16 = 1 << 9;
    /// The number of bit flags that summarise a local state.
    pub(crate) const COUNT: usize = 10;
}

impl LocalStateInfo {
    pub(crate) fn flag_bits(&self) -> u16 {
        let status = match self.status {
            ProcessStatus::Up => state_flags::UP,
            ProcessStatus::Down => state_flags::DOWN,
            ProcessStatus::Traitor => state_flags::TRAITOR,
        };
        let flags = [
            (self.crash_stop, state_flags::CRASH_STOP),
            (self.is_twin || self.is_eavesdropper, state_flags::TRAITOR),
            (self.is_eavesdropper, state_flags::EAVESDROPPER),
            (self.request_first, state_flags::REQUEST_FIRST),
            (self.request.is_some() || !self.actions.is_empty(), state_flags::HAS_REQUEST),
            (!self.lies.is_empty(), state_flags::HAS_LIES),
            (!self.timers.is_empty(), state_flags::HAS_TIMERS),
            (!self.faults.is_empty(), state_flags::HAS_FAULTS),
        ];
        flags.iter().filter(|(set, _)| *set).fold(status, |all, (_, flag)| all | flag)
    }
}
