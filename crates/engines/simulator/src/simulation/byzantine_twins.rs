//! Byzantine behaviour from several honest copies of one process (Bano et al., Twins, OPODIS 2021).
//!
//! Each twin is a separate node, numbered from n upwards, and follows the protocol on the messages
//! that it receives. All copies share one identity, so to other processes they appear as one
//! equivocating process.

use quorate_kernel::{Process, Protocol};

use crate::simulation::Simulation;

impl<P: Protocol> Simulation<'_, P> {
    /// Returns the process id of the simulated node `who`, which differs from `who` only for twins,
    /// the extra copies of Byzantine processes.
    #[inline]
    pub(crate) fn identity(&self, who: Process) -> Process {
        match who.index() < self.setup.group.size() {
            true => who,
            false => self.plan.identity(who, self.setup.group.n),
        }
    }

    /// Returns true if `who` is one of several copies of a Byzantine process (twins). Requirements
    /// do not see the inputs and outputs of such nodes.
    pub(crate) fn is_twinned(&self, who: Process) -> bool {
        !self.plan.twins.is_empty() && self.plan.has_twins(self.identity(who))
    }

    /// Sends a message to every copy of process `to`. A self-addressed message reaches only the
    /// sending copy.
    #[inline]
    pub(crate) fn send(&mut self, from: Process, to: Process, message: P::Message) {
        if to.index() >= self.setup.group.size() {
            return;
        }
        if self.identity(from) == to {
            return self.send_to(from, from, message);
        }
        if self.plan.twins.is_empty() {
            return self.send_to(from, to, message);
        }
        for copy in self.plan.copies(to, self.setup.group.n) {
            self.send_to(from, copy, message.clone());
        }
    }
}
