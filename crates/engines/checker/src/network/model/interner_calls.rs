//! The calls to the interner that may allocate ids, and their encoding for checkpoints and messages
//! between hosts.

use super::transition::RunStatus;

/// A call that may make the model checker's interner allocate new ids for states or events. Such
/// calls are logged, so that a replay allocates the same ids.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(crate) enum InternerCall {
    /// The first call to the interner, which determines the candidate symmetries and the initial
    /// states.
    Begin,
    Transitions(u32, u32),
    Interrupt(u32, bool),
    Corrupt(u32),
    Observe(u32, u16, u32),
    Check(u32, RunStatus),
    IsObsolete(u32, u32),
    /// Passes one local state id as an argument to the next [`InternerCall::SignedLies`], which
    /// enumerates the messages that Byzantine processes can send.
    LieArgument(u32),
    SignedLies,
}

/// An interner call and a digest of its result.
pub(crate) type LoggedCall = (InternerCall, u64);

impl InternerCall {
    /// Encodes this interner call as four words, for checkpoints and messages between hosts.
    pub(crate) fn encode(self) -> [u64; 4] {
        let pair = |a: u32, b: u32| u64::from(a) | u64::from(b) << 32;
        match self {
            InternerCall::Begin => [0, 0, 0, 0],
            InternerCall::Transitions(local_state, event) => [1, pair(local_state, event), 0, 0],
            InternerCall::Interrupt(event, permanent) => [2, pair(event, permanent.into()), 0, 0],
            InternerCall::Corrupt(event) => [3, event.into(), 0, 0],
            InternerCall::Observe(observations, process, entry) => {
                [4, pair(observations, entry), process.into(), 0]
            }
            InternerCall::IsObsolete(local_state, event) => [6, pair(local_state, event), 0, 0],
            InternerCall::LieArgument(local_state) => [7, local_state.into(), 0, 0],
            InternerCall::SignedLies => [8, 0, 0, 0],
            InternerCall::Check(observations, status) => {
                let flags = u32::from(status.terminal) << 1 | u32::from(status.complete);
                let rest = pair(observations, status.lost << 2 | flags);
                [5, rest, status.down, status.traitors]
            }
        }
    }

    /// Decodes an interner call from the four words of [`InternerCall::encode`]; `None` if they are
    /// invalid.
    pub(crate) fn decode([kind, pair, more, last]: [u64; 4]) -> Option<Self> {
        let (low, high) = (pair as u32, (pair >> 32) as u32);
        let call = match kind {
            0 => InternerCall::Begin,
            1 => InternerCall::Transitions(low, high),
            2 => InternerCall::Interrupt(low, high != 0),
            3 => InternerCall::Corrupt(low),
            4 => InternerCall::Observe(low, more.try_into().ok()?, high),
            5 => InternerCall::Check(low, decode_status(high.into(), more, last)),
            6 => InternerCall::IsObsolete(low, high),
            7 => InternerCall::LieArgument(low),
            8 => InternerCall::SignedLies,
            _ => return None,
        };
        Some(call)
    }
}

/// Decodes a run status from a checkpoint or a message between hosts.
pub(crate) fn decode_status(rest: u64, down: u64, traitors: u64) -> RunStatus {
    RunStatus {
        down,
        traitors,
        complete: rest & 1 == 1,
        terminal: rest & 2 == 2,
        lost: (rest >> 2) as u32,
    }
}
