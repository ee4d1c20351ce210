//! Maps the twins of Byzantine processes (honest copies that share one identity) to their indices,
//! or slots, in the global state.

use quorate_kernel::{Process, Protocol};

use super::scope::NetworkQuestion;

impl<P: Protocol> NetworkQuestion<'_, P> {
    /// Returns the number of local states in a global state: one per process, plus one per extra
    /// copy of a traitor.
    pub(crate) fn slot_count(&self) -> usize {
        let traitors_max =
            self.initial_configs.iter().map(|one| one.traitors.len()).max().unwrap_or(0);
        self.group.size() + traitors_max * self.extra_copies()
    }

    /// Returns the number of extra copies (twins) that each Byzantine process runs beyond the
    /// first.
    fn extra_copies(&self) -> usize {
        usize::from(self.scope.twin_copies.saturating_sub(1))
    }

    /// Returns the process identity of the local state at index `slot` of the global state, or
    /// `None` if that index is unused in this initial configuration.
    pub(crate) fn identity(&self, initial_config: u16, slot: Process) -> Option<Process> {
        let Some(copy) = slot.index().checked_sub(self.group.size()) else { return Some(slot) };
        let at = copy.checked_div(self.extra_copies())?;
        self.initial_configs[usize::from(initial_config)].traitors.iter().nth(at)
    }

    /// Returns true if index `slot` of the global state holds a twin, that is, an honest copy of a
    /// Byzantine process.
    pub(crate) fn is_twin(&self, initial_config: u16, slot: Process) -> bool {
        let traitors = &self.initial_configs[usize::from(initial_config)].traitors;
        let own_identity = || self.identity(initial_config, slot);
        self.scope.twin_copies > 0 && own_identity().is_some_and(|name| traitors.contains(name))
    }

    /// Returns the indices in the global state of all copies (twins) that share a process identity.
    pub(crate) fn slots_of(
        &self,
        initial_config: u16,
        name: Process,
    ) -> impl Iterator<Item = Process> + use<P> {
        let traitors = &self.initial_configs[usize::from(initial_config)].traitors;
        let index = traitors.iter().position(|one| one == name).filter(|_| self.extra_copies() > 0);
        let first = index.map_or(0, |at| self.group.size() + at * self.extra_copies());
        let more = index.map_or(0..0, |_| first..first + self.extra_copies());
        std::iter::once(name).chain(more.map(|slot| Process(slot as u16)))
    }
}
