//! Models a Byzantine process as several copies of the honest process that share one identity (Bano
//! et al., Twins: BFT systems made robust, OPODIS 2021, section 3).
//!
//! The first copy uses the process's own slot in the global state; further copies use slots after
//! those of the group. A message to the identity goes to every copy, and messages to and from
//! copies may be lost. A copy's message to itself reaches only that copy. The network thus decides
//! whom each copy communicates with, as partitions do in the paper. The inputs and outputs of
//! copies are not observed.
//!
//! Twins need no support from the protocol. They are weaker than a general Byzantine adversary,
//! because a copy sends only what an honest process could send.

use quorate_kernel::{Process, Protocol};

use super::{LocalState, ProtocolInterner};

impl<P: Protocol> ProtocolInterner<'_, P> {
    /// Returns the identity under which the process in this local state acts.
    pub(crate) fn identity_of(&self, local_state: &LocalState<P>) -> Process {
        self.question
            .identity(local_state.initial_config, local_state.process)
            .unwrap_or(local_state.process)
    }

    /// Returns true if the local state belongs to one of a traitor's twins.
    pub(crate) fn is_twin(&self, local_state: &LocalState<P>) -> bool {
        self.question.is_twin(local_state.initial_config, local_state.process)
    }

    /// Returns the indices, in the global state, of all copies (twins) of the process `identity`,
    /// each of which receives a message addressed to it.
    pub(crate) fn receivers(&self, initial_config: u16, identity: Process) -> Vec<Process> {
        self.question.slots_of(initial_config, identity).collect()
    }
}
