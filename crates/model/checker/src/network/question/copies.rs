//! The seats of copies of traitors.

use quorate_kernel::{Process, Protocol};

use super::scope::Inquiry;

impl<P: Protocol> Inquiry<'_, P> {
    /// The number of seats: one for each process, and one for each further copy of a
    /// traitor.
    pub(crate) fn seats(&self) -> usize {
        let most = self.beginnings.iter().map(|one| one.traitors.len()).max().unwrap_or(0);
        self.group.size() + most * self.further()
    }

    /// The number of copies of a traitor there are beside the first.
    fn further(&self) -> usize {
        usize::from(self.scope.copies.saturating_sub(1))
    }

    /// Whose name is borne by whoever has a seat; nobody's, if it is empty in runs that begin so.
    pub(crate) fn named(&self, beginning: u16, seat: Process) -> Option<Process> {
        let Some(copy) = seat.index().checked_sub(self.group.size()) else { return Some(seat) };
        let at = copy.checked_div(self.further())?;
        self.beginnings[usize::from(beginning)].traitors.iter().nth(at)
    }

    /// True if a seat is that of a copy.
    pub(crate) fn is_copy(&self, beginning: u16, seat: Process) -> bool {
        let traitors = &self.beginnings[usize::from(beginning)].traitors;
        let named = || self.named(beginning, seat);
        self.scope.copies > 0 && named().is_some_and(|name| traitors.contains(name))
    }

    /// The seats of all who bear a name.
    pub(crate) fn bearers(
        &self,
        beginning: u16,
        name: Process,
    ) -> impl Iterator<Item = Process> + use<P> {
        let traitors = &self.beginnings[usize::from(beginning)].traitors;
        let place = traitors.iter().position(|one| one == name).filter(|_| self.further() > 0);
        let first = place.map_or(0, |at| self.group.size() + at * self.further());
        let more = place.map_or(0..0, |_| first..first + self.further());
        std::iter::once(name).chain(more.map(|seat| Process(seat as u16)))
    }
}
