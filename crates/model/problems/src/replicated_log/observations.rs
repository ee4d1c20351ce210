//! The observations of a replicated log run, on which its requirements are checked.

use alloc::collections::{BTreeMap, BTreeSet};
use alloc::vec;
use alloc::vec::Vec;

use quorate_kernel::{
    Group, Observation, Observations, Process, ProcessSet, Renamed, Renaming, Value,
};

use super::abandoned::AbandonedCommands;
use super::log_tracker::LogTracker;
use super::membership_changes::MembershipObservations;
use super::{LogOutput, LogRequest, Payload, ReplicatedLog};

/// The set of one client's command numbers that have been applied: a contiguous prefix and some
/// numbers beyond it.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default)]
pub(super) struct AppliedCommandNumbers {
    pub(super) through: u64,
    beyond: BTreeSet<u64>,
}

impl AppliedCommandNumbers {
    /// Adds a command number. Returns false if it was already present.
    fn insert(&mut self, number: u64) -> bool {
        let new = number > self.through && self.beyond.insert(number);
        while self.through < u64::MAX && self.beyond.remove(&(self.through + 1)) {
            self.through += 1;
        }
        new
    }

    fn contains(&self, number: u64) -> bool {
        number <= self.through || self.beyond.contains(&number)
    }
}

/// The state machine of one process in one incarnation, reduced to the slots and commands applied.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default)]
pub(super) struct AppliedStateSummary {
    /// The last log slot that the state machine has applied in this incarnation of the process.
    pub(super) through: u64,
    pub(super) done: BTreeMap<Process, AppliedCommandNumbers>,
}

impl Renamed for AppliedCommandNumbers {}

impl Renamed for AppliedStateSummary {
    fn rename(&mut self, by: &Renaming) {
        self.done.rename(by);
    }
}

/// The distinct outputs for one slot, each with the processes that produced it. There is one entry
/// if all agree.
pub(super) type DistinctSlotOutputs<C> = Vec<(LogOutput<C>, ProcessSet)>;

/// The observations of a replicated log run: requests, applied slots, responses, leaders, logs and
/// membership.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct LogObservations<C: Payload = Value> {
    /// The commands that clients submitted to each process, in order.
    pub(super) inputs: Vec<Vec<C>>,
    /// For each process, the number of writes submitted to it and the time of the last one. A crash
    /// at that time takes one write off the count, since it may not have been stored.
    pub(super) accepted: Vec<(u64, u64)>,
    /// The entries applied in each slot, with the processes that applied them.
    pub(super) slots: BTreeMap<u64, DistinctSlotOutputs<C>>,
    /// The installed snapshots by last included slot, with the processes that installed them.
    pub(super) installed: BTreeMap<u64, DistinctSlotOutputs<C>>,
    pub(super) incarnations: Vec<AppliedStateSummary>,
    first: Vec<Option<(LogOutput<C>, u64)>>,
    /// The processes that applied a command again, each with the slot.
    pub(super) duplicates: Vec<(Process, u64)>,
    /// The cases of a process applying a log slot out of order, as (process, slot, slot that it had
    /// applied just before).
    pub(super) out_of_order: Vec<(Process, u64, u64)>,
    /// The processes that have reported being leader, by term. More than one in a term violates
    /// election safety.
    pub(super) leaders: BTreeMap<u32, ProcessSet>,
    /// The writes that have had no response yet, by process and sequence number, each with the
    /// highest log slot of any operation completed at its invocation.
    pub(super) writes: BTreeMap<(Process, u64), CompletedSlotAtInvocation>,
    pub(super) reads: BTreeMap<(Process, u64), CompletedSlotAtInvocation>,
    /// The number of reads requested from each process in its current incarnation.
    read_counts: Vec<u64>,
    /// The highest log slot of any client operation that has had its response so far.
    responded: u64,
    /// Violations of real-time order, as (process, slot of its operation, highest slot completed at
    /// its invocation).
    pub(super) stale_responses: Vec<(Process, u64, u64)>,
    /// The values that client reads returned at each log slot, with the processes that read them.
    pub(super) answers: BTreeMap<u64, Vec<(Option<C>, ProcessSet)>>,
    /// The acknowledged write of each process with the highest sequence number, as (sequence
    /// number, slot); (0, 0) if there is none.
    pub(super) acknowledged: Vec<(u64, u64)>,
    /// The first acknowledged write missing from a finished incarnation, as (process, client,
    /// sequence number).
    pub(super) lost: Option<(Process, Process, u64)>,
    pub(super) logs: LogTracker,
    pub(super) changes: MembershipObservations,
    pub(super) abandoned: AbandonedCommands,
}

/// The highest slot of any operation that had completed when an operation was invoked.
pub(super) type CompletedSlotAtInvocation = u64;

impl<C: Payload> LogObservations<C> {
    /// Returns the commands in the slots that the current incarnation of `who` has reached, in
    /// order. It omits those that `who` has only installed with a snapshot and applied in no
    /// incarnation.
    pub fn commands(&self, who: Process) -> impl Iterator<Item = &C> {
        let through =
            self.incarnations.get(who.index()).map_or(0, |incarnation| incarnation.through);
        self.slots.range(..=through).flat_map(move |(_, appliers)| {
            appliers.iter().filter_map(move |(output, set)| match output {
                LogOutput::Command { payload, .. } if set.contains(who) => Some(payload),
                _ => None,
            })
        })
    }

    /// Returns an acknowledged write, as (client, sequence number), that the state of `who` lacks
    /// although it covers the write's slot.
    pub(super) fn missing_write(&self, who: Process) -> Option<(Process, u64)> {
        let reached = 1..=self.incarnations[who.index()].through;
        let all = (0..).map(Process).zip(&self.acknowledged);
        all.filter(|(_, (_, slot))| reached.contains(slot)).find_map(|(client, (number, _))| {
            Some((client, self.first_missing_acknowledged(who, client, *number)?))
        })
    }

    /// Returns the first command of `client` up to number `last` that `who` has not applied, and
    /// that `client` has not given up.
    pub(super) fn first_missing(&self, who: Process, client: Process, last: u64) -> Option<u64> {
        let done = self.incarnations[who.index()].done.get(&client);
        let mut through = done.map_or(0, |done| done.through);
        while through < last {
            let next = through + 1;
            through = match self.abandoned.range_end(client, next) {
                Some(end) => end,
                None if done.is_some_and(|done| done.contains(next)) => next,
                None => return Some(next),
            };
        }
        None
    }

    /// Returns a command like [`Self::first_missing`], where number `last` was acknowledged. That
    /// one must be applied even if `client` has restarted since.
    pub(super) fn first_missing_acknowledged(
        &self,
        who: Process,
        client: Process,
        last: u64,
    ) -> Option<u64> {
        let done = self.incarnations[who.index()].done.get(&client);
        let lacks_last = last > 0 && !done.is_some_and(|done| done.contains(last));
        self.first_missing(who, client, last).or(lacks_last.then_some(last))
    }

    /// Discards a process's state machine, after recording any acknowledged write that it lacked.
    fn end_incarnation(&mut self, who: Process) {
        if self.lost.is_none() {
            self.lost = self.missing_write(who).map(|(client, number)| (who, client, number));
        }
        self.incarnations[who.index()] = AppliedStateSummary::default();
    }

    /// Records the response to a client operation that took effect in `slot`, and checks real-time
    /// order: `slot` must be at least `invoked`, the highest slot completed at its invocation, and
    /// greater if `after` is true.
    fn respond(
        &mut self,
        who: Process,
        slot: u64,
        invoked: Option<CompletedSlotAtInvocation>,
        after: bool,
    ) {
        let Some(invoked) = invoked else { return };
        if slot < invoked || (after && slot == invoked) {
            self.stale_responses.push((who, slot, invoked));
        }
        self.responded = self.responded.max(slot);
    }

    /// Records that write `number` of process `who` was acknowledged in `slot`.
    fn acknowledge(&mut self, who: Process, number: u64, slot: u64) {
        let invoked = self.writes.remove(&(who, number));
        self.respond(who, slot, invoked, true);
        let acknowledged = &mut self.acknowledged[who.index()];
        *acknowledged = (*acknowledged).max((number, slot));
    }

    fn answered(&mut self, who: Process, number: u64, slot: u64, value: &Option<C>) {
        let invoked = self.reads.remove(&(who, number));
        self.respond(who, slot, invoked, false);
        let readers = self.answers.entry(slot).or_default();
        match readers.iter_mut().find(|(read, _)| read == value) {
            Some((_, set)) => _ = set.insert(who),
            None => readers.push((value.clone(), [who].into_iter().collect())),
        }
    }

    fn invoked(&mut self, who: Process, at: u64, call: &LogRequest<C>) {
        match call {
            LogRequest::Write(payload) => {
                self.inputs[who.index()].push(payload.clone());
                let (count, _) = self.accepted[who.index()];
                self.accepted[who.index()] = (count.saturating_add(1), at);
                // A write lost before it was stored gets no sequence number. Later writes then have
                // numbers below their positions here, and are checked as if invoked earlier.
                let position = self.inputs[who.index()].len() as u64;
                self.writes.insert((who, self.abandoned.number(who, position)), self.responded);
            }
            LogRequest::Read => {
                let number = &mut self.read_counts[who.index()];
                *number = number.saturating_add(1);
                self.reads.insert((who, *number), self.responded);
            }
            LogRequest::Lead | LogRequest::Abandon(_) => {}
            LogRequest::Change(_) | LogRequest::Vary => self.changes.requested(who),
        }
    }

    /// Records that `who` has given up the commands from one number to another, in a term.
    fn gave_up(&mut self, who: Process, range: (u64, u64, u32)) {
        self.abandoned.insert(who, self.inputs[who.index()].len() as u64, range);
        let (count, _) = &mut self.accepted[who.index()];
        *count = range.1.max(*count);
        self.logs.entries().for_each(|entry| self.abandoned.check(entry));
    }

    fn applied(&mut self, who: Process, output: &LogOutput<C>) {
        let incarnation = &mut self.incarnations[who.index()];
        let (table, slot) = match output {
            LogOutput::Command { slot, client, number, .. } => {
                if !incarnation.done.entry(*client).or_default().insert(*number) {
                    self.duplicates.push((who, *slot));
                }
                if who == *client {
                    self.acknowledge(who, *number, *slot);
                }
                (&mut self.slots, *slot)
            }
            LogOutput::Noop { slot } => (&mut self.slots, *slot),
            LogOutput::Installed { through, applied, members } => {
                let whole = |number: u64| AppliedCommandNumbers {
                    through: number,
                    beyond: BTreeSet::new(),
                };
                incarnation.done =
                    applied.iter().map(|(who, number)| (*who, whole(*number))).collect();
                if let Some(members) = members {
                    self.changes.installed(*through, members);
                }
                (&mut self.installed, *through)
            }
            LogOutput::Answer { number, slot, value } => {
                return self.answered(who, *number, *slot, value);
            }
            LogOutput::Leads { term } => {
                self.leaders.entry(*term).or_default().insert(who);
                return self.logs.leads(who, *term);
            }
            LogOutput::Stored { after, entries } => {
                entries.iter().for_each(|entry| self.abandoned.check(entry));
                return self.logs.stored(who, *after, entries);
            }
            LogOutput::Abandoned { first, last, term } => {
                return self.gave_up(who, (*first, *last, *term));
            }
            LogOutput::Committed { term, through } => {
                return self.logs.committed(who, (*term, *through), &self.leaders);
            }
            LogOutput::Members { slot, members } => {
                self.changes.applied(*slot, members);
                if *slot == 0 {
                    return;
                }
                (&mut self.slots, *slot)
            }
            LogOutput::Changed { incarnation, number, refused } => {
                return self.changes.answered((who, *incarnation, *number), refused.is_some());
            }
            LogOutput::Reset { time } => {
                if self.logs.reset(who, *time, &self.leaders) {
                    self.end_incarnation(who);
                }
                return;
            }
        };
        let before = core::mem::replace(&mut self.incarnations[who.index()].through, slot);
        let jumps = matches!(output, LogOutput::Installed { .. });
        if if jumps { slot < before } else { slot != before + 1 } {
            self.out_of_order.push((who, slot, before));
        }
        let appliers = table.entry(slot).or_default();
        match appliers.iter_mut().find(|(other, _)| other == output) {
            Some((_, set)) => _ = set.insert(who),
            None => appliers.push((output.clone(), [who].into_iter().collect())),
        }
    }
}

impl<C: Payload> Renamed for LogObservations<C> {
    fn rename(&mut self, by: &Renaming) {
        by.by_process(&mut self.inputs);
        by.by_process(&mut self.accepted);
        self.slots.rename(by);
        self.installed.rename(by);
        by.by_process(&mut self.incarnations);
        by.by_process(&mut self.first);
        self.duplicates.rename(by);
        self.out_of_order.rename(by);
        self.leaders.rename(by);
        self.writes.rename(by);
        self.reads.rename(by);
        by.by_process(&mut self.read_counts);
        self.stale_responses.rename(by);
        for readers in self.answers.values_mut() {
            readers.rename(by);
        }
        by.by_process(&mut self.acknowledged);
        if let Some((who, client, _)) = &mut self.lost {
            who.rename(by);
            client.rename(by);
        }
        self.logs.rename(by);
        self.changes.rename(by);
        self.abandoned.rename(by);
    }
}

impl<C: Payload> Observations<ReplicatedLog<C>> for LogObservations<C> {
    fn open(group: Group) -> Self {
        Self {
            inputs: vec![Vec::new(); group.size()],
            accepted: vec![(0, 0); group.size()],
            slots: BTreeMap::new(),
            installed: BTreeMap::new(),
            incarnations: vec![AppliedStateSummary::default(); group.size()],
            first: vec![None; group.size()],
            duplicates: Vec::new(),
            out_of_order: Vec::new(),
            leaders: BTreeMap::new(),
            writes: BTreeMap::new(),
            reads: BTreeMap::new(),
            read_counts: vec![0; group.size()],
            responded: 0,
            stale_responses: Vec::new(),
            answers: BTreeMap::new(),
            acknowledged: vec![(0, 0); group.size()],
            lost: None,
            logs: LogTracker::open(group.size()),
            changes: MembershipObservations::default(),
            abandoned: AbandonedCommands::default(),
        }
    }

    fn observe(&mut self, who: Process, at: u64, observation: Observation<'_, ReplicatedLog<C>>) {
        match observation {
            Observation::Input(call) => self.invoked(who, at, call),
            Observation::Output(output) => {
                if !output.is_internal() {
                    self.first[who.index()].get_or_insert_with(|| (output.clone(), at));
                }
                self.applied(who, output);
            }
        }
    }

    /// A write submitted in the step of the crash may not have been stored, so it need not be
    /// applied; the client retries it.
    fn crashed(&mut self, who: Process, at: u64) {
        let (count, last) = &mut self.accepted[who.index()];
        if *last == at {
            *count = count.saturating_sub(1);
        }
        self.reads.retain(|(client, _), _| *client != who);
        self.logs.crashed(who);
        self.changes.crashed(who);
    }

    fn restarted(&mut self, who: Process, _: u64) {
        self.end_incarnation(who);
        self.read_counts[who.index()] = 0;
        self.logs.restarted(who);
    }

    fn decision(&self, who: Process) -> Option<(LogOutput<C>, u64)> {
        self.first.get(who.index())?.as_ref().map(|(output, at)| (output.clone(), *at))
    }
}
