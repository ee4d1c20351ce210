//! Lists the [assignments](super::assignments) that the steps of an agent make, and finds the
//! values that those can leave in the variables which another agent reads.

use std::rc::Rc;

use quorate_kernel::Process;

use super::assignments::{Assignment, Assignments, Interference, Overlay, Piece, PlainItem};
use super::numbering::by_rank;
use super::parts::Variables;
use super::process::{ProcessSnapshot, ballots_of, renumbered};
use super::report::{Interruption, Result};
use super::system::System;
use crate::network::protocol::ProcessEvent;
use crate::network::saturation::items::{Item, ItemId};

/// The most combinations of assignments that one read may get.
const OVERLAYS_MAX: usize = 500;

impl System<'_> {
    fn assignments(&self, process: Process) -> &Assignments {
        &self.division().of(process).assignments
    }

    fn assignments_mut(&mut self, process: Process) -> &mut Assignments {
        &mut self.division_mut().of_mut(process).assignments
    }

    fn note_stale(&mut self) {
        self.stale_since.get_or_insert(self.graph.work.done);
    }

    /// Makes sure that the assignments to these variables are listed. Fails if they were not, since
    /// the steps so far have then not reported them.
    pub(super) fn require_listed(&mut self, process: Process, variables: Variables) -> Result<()> {
        let assignments = self.assignments_mut(process);
        if variables & !assignments.listed == 0 {
            return Ok(());
        }
        assignments.listed |= variables;
        assignments.clear();
        Err(Interruption::NewParts)
    }

    /// Notes that a step has given some variables the values that they have in `after`. Returns the
    /// items that the step adds because of that.
    pub(super) fn note_assignment(
        &mut self,
        process: Process,
        written: Variables,
        after: &ProcessSnapshot,
        is_initial: bool,
    ) -> Vec<ItemId> {
        let variables = written & self.assignments(process).listed;
        if variables == 0 {
            return Vec::new();
        }

        let values = self.only(process, variables, after);
        let values = renumbered(&values, by_rank(&ballots_of(&values)));
        let list = &mut self.assignments_mut(process).list;
        let is_same = |known: &Assignment| known.variables == variables && known.values == values;
        let Some(index) = list.iter().position(is_same) else {
            list.push(Assignment { variables, values, is_initial, deferred: Vec::new() });
            self.note_stale();
            return Vec::new();
        };

        if is_initial && !list[index].is_initial {
            list[index].is_initial = true;
            self.note_stale();
        }

        let assignment = self.assignments(process).list[index].clone();
        let mut items =
            Vec::from_iter(assignment.deferred.into_iter().map(|item| self.id_of(item)));

        // An invariant must know which values a free variable can have in a state.
        let observed = self.observed_variables(process) & self.division().of(process).free();
        if variables & observed != 0 && !assignment.is_initial {
            items.push(self.graph.items.intern(Item::Assigned { who: process.0, index }));
        }
        items
    }

    pub(super) fn note_interference(&mut self, process: Process, interference: Interference) {
        let known = &mut self.assignments_mut(process).interference;
        if !known.contains(&interference) {
            known.push(interference);
            self.note_stale();
        }
    }

    /// Leaves an item without a ballot to the steps that make the assignment with this index.
    pub(super) fn defer(&mut self, process: Process, index: usize, item: ItemId) {
        let plain = self.plain_item(item);
        let deferred = &mut self.assignments_mut(process).list[index].deferred;
        if !deferred.contains(&plain) {
            deferred.push(plain);
            self.note_stale();
        }
    }

    /// Leaves an item without a ballot to the steps that send a message of this pattern.
    pub(super) fn defer_to_message(&mut self, pattern: ItemId, item: ItemId) {
        let effect = (self.plain_item(pattern), self.plain_item(item));
        let effects = &mut self.assignments_mut(self.addressee(pattern)).effects;
        if !effects.contains(&effect) {
            effects.push(effect);
            self.note_stale();
        }
    }

    /// Returns the items that have been left to the steps that send a message of this pattern.
    pub(super) fn deferred_to_message(&mut self, pattern: ItemId) -> Vec<ItemId> {
        let cause = self.plain_item(pattern);
        let effects = self.assignments(self.addressee(pattern)).effects.iter();
        let items = effects.filter(|(known, _)| *known == cause).map(|(_, item)| item.clone());
        Vec::from_iter(items).into_iter().map(|item| self.id_of(item)).collect()
    }

    fn addressee(&self, message: ItemId) -> Process {
        let Item::Message { to, .. } = *self.item(message) else {
            unreachable!("the item is a message")
        };
        Process(to)
    }

    fn plain_item(&self, item: ItemId) -> PlainItem {
        match self.message(item) {
            Some(message) => PlainItem::Message(message.clone()),
            None => PlainItem::Other(self.item(item).clone()),
        }
    }

    fn id_of(&mut self, plain: PlainItem) -> ItemId {
        let item = match plain {
            PlainItem::Message(message) => {
                let ProcessEvent::Message { from, to, .. } = message else {
                    unreachable!("only deliveries are kept as messages")
                };
                let event = self.graph.interner.intern_event(message);
                Item::Message { from: from.0, to: to.0, event }
            }
            PlainItem::Other(item) => item,
        };
        self.graph.items.intern(item)
    }

    /// Returns all values that some listed variables can have together.
    pub(super) fn overlays(
        &mut self,
        process: Process,
        wanted: Variables,
    ) -> Result<Rc<[Overlay]>> {
        if let Some(known) = self.overlays.get(&(process, wanted)) {
            return Ok(Rc::clone(known));
        }

        let overlays: Rc<[Overlay]> = self.overlays_of(process, wanted, &|_| true)?.into();
        self.overlays.insert((process, wanted), Rc::clone(&overlays));
        Ok(overlays)
    }

    /// Returns all values that some listed variables can have together, if only the assignments
    /// with these indices have happened.
    ///
    /// It goes backwards in time: the last assignment gives its values, the one before it gives
    /// those of its variables that are left, and so on. A first boot gives all.
    pub(super) fn overlays_of(
        &self,
        process: Process,
        wanted: Variables,
        has_happened: &dyn Fn(usize) -> bool,
    ) -> Result<Vec<Overlay>> {
        let mut complete = Vec::new();
        let mut seen = vec![(wanted, Overlay::new())];
        let mut next = 0;

        while let Some((left, overlay)) = seen.get(next).cloned() {
            next += 1;
            if left == 0 {
                complete.push(overlay);
                continue;
            }

            for (index, assignment) in self.assignments(process).list.iter().enumerate() {
                if assignment.variables & left == 0 || !has_happened(index) {
                    continue;
                }
                let mut longer = overlay.clone();
                longer.push(self.piece(process, index, left));
                longer.sort_by_key(|piece| piece.variables);

                let entry = (left & !assignment.variables, longer);
                if !seen.contains(&entry) {
                    seen.push(entry);
                }
            }
            if seen.len() > OVERLAYS_MAX {
                return Err(Interruption::TooLoose);
            }
        }
        Ok(complete)
    }

    /// Returns what the assignment with this index gives to those of its variables that are wanted.
    fn piece(&self, process: Process, index: usize, wanted: Variables) -> Piece {
        let assignment = &self.assignments(process).list[index];
        let variables = assignment.variables & wanted;
        let values = self.only(process, variables, &assignment.values);
        let ballots = ballots_of(&values);

        // Any assignment that has happened could take over the items. But only a decision, which is
        // free and has no ballot, is rare enough for that to be more precise.
        let division = self.division().of(process);
        let is_decision = variables & division.free() & !division.hints != 0
            && ballots.is_empty()
            && !assignment.is_initial;

        Piece {
            variables,
            values: renumbered(&values, by_rank(&ballots)),
            ballot_count: ballots.len(),
            source: is_decision.then_some(index),
        }
    }
}
