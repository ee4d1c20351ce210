//! The simulation's checks: convergence, durability and linearizability.

use std::collections::BTreeMap;

use quorate_history::{Limits, Verdict, check_linearizability};
use quorate_kernel::Process;
use quorate_mvcc::{KeyRange, Range, Store};
use quorate_runtime::{Application, BacklogStatus};

use super::event_loop::{ClusterSimulation, SimEvent};
use super::sim_member::SimMember;
use super::{Simulated, Tally};

/// The memory limit of the linearizability checker.
const LIMITS: Limits = Limits { deadline: None, bytes: 32 << 20, ..Limits::NONE };

impl<L: Simulated> ClusterSimulation<L> {
    /// Checks the store of `p` against that of other members at the same slot.
    pub(crate) fn check_state(&mut self, p: Process) -> Result<(), String> {
        if !self.must_agree(p) {
            return Ok(());
        }
        let member = &mut self.members[p.index()];
        let Some(node) = &mut member.node else { return Ok(()) };
        let slot = node.application().slot();
        if slot != member.compared && node.application().backlog() == BacklogStatus::Empty {
            member.compared = slot;
            let store = member.shared.store();
            let hash = store.hash(0).map_err(|error| error.to_string())?;
            self.oracle.borrow_mut().check_state(p, slot, (store.revision(), hash));
        }
        match member.shared.status().corrupt {
            true => Err(format!("{p} takes its own state for corrupt")),
            false => Ok(()),
        }
    }

    /// Returns the applied slot of each remaining member; `None` if it is down. A traitor can fill
    /// slots for ever, so on Simplex it is the revision.
    fn applied_slots(&mut self) -> Vec<(Process, Option<u64>)> {
        let lasting = self.remaining();
        let there = self.members.iter_mut().filter(|member| lasting.contains(&member.me));
        let position = |member: &mut SimMember<L>| {
            let slot = member.node.as_mut()?.application().slot();
            Some(if L::IS_BYZANTINE { member.shared.store().revision() as u64 } else { slot })
        };
        there.map(|member| (member.me, position(member))).collect()
    }

    /// Returns whether the run can end: the final reads are done, all leases have expired, and all
    /// members are at the same slot as at the previous check. Otherwise schedules another check.
    pub(crate) fn has_converged(&mut self) -> bool {
        let applied_slots = self.applied_slots();
        let first = applied_slots.first().and_then(|(_, slot)| *slot);
        let same = applied_slots.iter().all(|(_, slot)| slot.is_some() && *slot == first);
        if same && self.have_all_read() && self.all_leases_expired() && self.checked == first {
            return true;
        }
        self.checked = first.filter(|_| same);
        self.schedule(self.check_interval, SimEvent::Check);
        false
    }

    /// Describes a liveness violation: what has not completed within the time bound after GST.
    pub(crate) fn liveness_failure(&mut self) -> String {
        let (applied_slots, read) = (self.applied_slots(), self.have_all_read());
        format!(
            "long after GST, the members have still not converged: {applied_slots:?}, clients have \
             {}read all, and leases have {}ended",
            if read { "" } else { "not " },
            if self.all_leases_expired() { "" } else { "not " }
        )
    }

    /// Runs the final checks of convergence, durability and linearizability, and returns the run's
    /// statistics.
    pub(crate) fn verdict(mut self) -> Result<Tally, String> {
        let mut stores = Vec::new();
        let lasting = self.remaining();
        for member in self.members.iter().filter(|member| lasting.contains(&member.me)) {
            self.tally.digests += member.shared.status().hash_matches;
            stores.push((member.me, member.shared.store().save()));
        }
        let Some((p, first)) = stores.first() else { return Err("nobody is left".into()) };
        if let Some((q, _)) = stores.iter().find(|(_, bytes)| bytes != first) {
            return Err(format!("at the end {q} has another store than {p}"));
        }
        let store = Store::load(first).map_err(|error| format!("{p} saves nonsense: {error}"))?;
        self.check_accusations()?;
        self.check_durability(&store)?;
        self.check_exactly_once(&store)?;
        self.tally.add(&self.oracle.borrow().tally);
        let history = self.history.history();
        match check_linearizability(&history, LIMITS).verdict {
            Verdict::Holds => {}
            Verdict::Inconclusive(_) => self.tally.undecided += 1,
            Verdict::Violated(witness) => {
                let shown = witness.operations.iter().map(|at| {
                    let one = &history.operations[*at];
                    format!("{} by {} ({}..{:?})", one.call, one.process, one.invoked, one.returned)
                });
                let shown: Vec<String> = shown.collect();
                return Err(format!("no order explains {:?}: {}", witness.key, shown.join("; ")));
            }
        }
        Ok(self.tally)
    }

    /// Checks that every acknowledged write is in the store at its revision.
    fn check_durability(&self, store: &Store) -> Result<(), String> {
        for change in &self.history.changes {
            let wanted = KeyRange::one(change.key.as_bytes());
            let range = Range { key_range: wanted, revision: change.revision, ..Range::default() };
            let found = store.range(&range);
            let found = found.map_err(|error| format!("{change:?} is lost: {error}"))?;
            let there = super::clients::value_of(found.found.first());
            let modified = found.found.first().map_or(change.revision, |one| one.modified);
            if there != change.value || modified != change.revision {
                return Err(format!("{change:?} is lost: there is {there:?} of {modified}"));
            }
        }
        Ok(())
    }

    /// Checks that every stored value was written by a client, and applied only once and in time.
    fn check_exactly_once(&self, store: &Store) -> Result<(), String> {
        let mut seen = BTreeMap::new();
        for revision in store.compacted().unwrap_or(2)..=store.revision() {
            let range = Range {
                key_range: KeyRange::all(),
                revision,
                modified_min: revision,
                ..Range::default()
            };
            let found = store.range(&range).map_err(|error| error.to_string())?;
            for value in found.found.iter().filter_map(|one| super::clients::value_of(Some(one))) {
                if !self.history.values.contains(&value) {
                    return Err(format!("revision {revision} has {value}, which nobody wrote"));
                }
                if let Some(before) = seen.insert(value, revision) {
                    return Err(format!("{value} was written at revision {before} and {revision}"));
                }
            }
        }
        // A member on Simplex may keep a batch that it has received in time.
        if L::IS_BYZANTINE { Ok(()) } else { self.check_no_late_write(&seen) }
    }

    /// Checks that no write was applied after one that was invoked when it had already timed out.
    fn check_no_late_write(&self, revisions: &BTreeMap<i64, i64>) -> Result<(), String> {
        let values = BTreeMap::from_iter(revisions.iter().map(|(value, at)| (at, value)));
        let mut latest_invocation = 0;
        for (revision, value) in values {
            let time = &self.history.times[value];
            if time.end < latest_invocation {
                return Err(format!("{value} had timed out, and came back at revision {revision}"));
            }
            latest_invocation = time.start.max(latest_invocation);
        }
        Ok(())
    }
}
