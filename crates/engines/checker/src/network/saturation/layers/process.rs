//! A process as a black box: its variables, the ballots in them, and the events that it can get.

use quorate_kernel::any::AnyProtocol;
use quorate_kernel::engine::{ballots_in, renumbering};
use quorate_kernel::{Renamed, Snapshot};

use crate::network::model::step::StepKind;
use crate::network::protocol::{LocalState, ProcessState};

/// The volatile state and the stable storage of a process.
pub(super) type ProcessSnapshot = Snapshot<AnyProtocol>;

/// What can happen to a process.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub(super) enum Event {
    FirstBoot,
    /// The event with this id in the interner.
    Step(StepKind, u32),
}

/// Returns the sorted ballots that a process holds in its variables.
pub(super) fn ballots_of(snapshot: &ProcessSnapshot) -> Vec<u64> {
    ballots_in(|recorder| snapshot.clone().rename(recorder))
}

/// Returns a process in which each ballot has been replaced by its `new_number`.
pub(super) fn renumbered(
    snapshot: &ProcessSnapshot,
    new_number: impl Fn(u64) -> u64,
) -> ProcessSnapshot {
    let pairs = ballots_of(snapshot).into_iter().map(|ballot| (ballot, new_number(ballot)));
    let mut result = snapshot.clone();
    result.rename(&renumbering(pairs.collect()));
    result
}

/// Replaces the variables of a local state. One that is down takes only the stable storage.
pub(super) fn set_variables(local_state: &mut LocalState<AnyProtocol>, variables: ProcessSnapshot) {
    let (volatile, stable) = variables;
    match &mut local_state.state {
        ProcessState::Up(up) => {
            up.state = volatile;
            up.durable.stable = stable;
        }
        ProcessState::Down(durable) => durable.stable = stable,
        _ => {}
    }
}
