//! What a search came to: which faults met a process after which of its rules, and which
//! requirements anything was at stake for.
//!
//! Both are read off the local steps that were taken, after the search. A fault can depend on
//! nothing but the local state that it meets, so that local states are counted, and a local state
//! counts for each rule that can have been the last to fire on a way to it.

use std::collections::BTreeMap;

use quorate_kernel::{Ledger, Links, OutputOf, Problem, Process, Protocol, Seen};
use quorate_semantics::{exempt, outputs_to_try, tested};
use rustc_hash::{FxHashMap, FxHashSet};

use super::{Entry, Event, Interner};
use crate::network::model::taken::{LocalStep, Taken, phase};
use crate::network::model::transition::Case;
use crate::network::question::findings::Met;

/// The number of moments of runs are looked at to see what they tested, and how many outputs are
/// tried.
const MOMENTS_MAX: usize = 200;
const OUTPUTS_MAX: usize = 100;

/// The phase of a process none of whose rules has fired.
const BEFORE: u8 = u8::MAX;
/// The bit of that phase in a set of phases.
const NONE: u128 = 1 << 64;

/// The phases of seats, as sets: bit k if rule k can have been the last to fire.
struct Phases(Vec<u128>);

impl Phases {
    fn new<P: Protocol>(roles: &mut Interner<'_, P>, steps: &[(LocalStep, u64, u8)]) -> Self {
        let mut phases = Self(vec![0; roles.seats.len()]);
        let mut waiting = Vec::new();
        for beginning in 0..roles.inquiry.beginnings.len() as u16 {
            for who in roles.inquiry.group.processes() {
                for landing in roles.first(who, beginning) {
                    phases.0.resize(roles.seats.len(), 0);
                    phases.enter(landing.seat, after(NONE, landing.cited), &mut waiting);
                }
            }
        }
        let mut from: FxHashMap<u32, Vec<(u32, u64)>> = FxHashMap::default();
        for (step, cited, _) in steps {
            from.entry(step.seat).or_default().push((step.next, *cited));
        }
        while let Some(seat) = waiting.pop() {
            let here = phases.of(seat);
            for (next, cited) in from.get(&seat).into_iter().flatten() {
                phases.enter(*next, after(here, *cited), &mut waiting);
            }
        }
        phases
    }

    fn of(&self, seat: u32) -> u128 {
        self.0.get(seat as usize).copied().unwrap_or(0)
    }

    fn enter(&mut self, seat: u32, phases: u128, waiting: &mut Vec<u32>) {
        let known = &mut self.0[seat as usize];
        if phases & !*known != 0 {
            *known |= phases;
            waiting.push(seat);
        }
    }
}

/// The phases after a step in which these rules fired: the last of them by number, as in a sweep.
fn after(phases: u128, cited: u64) -> u128 {
    match cited {
        0 => phases,
        cited => 1 << (63 - cited.leading_zeros()),
    }
}

impl<P: Protocol> Interner<'_, P> {
    /// Which faults met how many local states, by phase; nothing of a fault that met none although
    /// the bounds have it.
    pub(crate) fn met(&mut self, taken: &Taken) -> Met {
        let steps = taken.sorted();
        let phases = Phases::new(self, &steps);
        let mut places: FxHashSet<(&'static str, u32)> = FxHashSet::default();
        for (step, _, when) in &steps {
            if when & phase::BEFORE_CALM != 0 {
                places.extend(self.faults_in(step));
            }
        }
        let doomed = |seat: &u32| phases.of(*seat) != 0 && self.info_of(*seat).doomed;
        places.extend((0..self.seats.len() as u32).filter(doomed).map(|seat| ("crash", seat)));
        let mut met: Met = self.expected().map(|word| (word.into(), BTreeMap::new())).collect();
        for (word, seat) in places {
            let all = met.entry(word.into()).or_default();
            let set = phases.of(seat);
            for bit in (0..=64).filter(|bit| set >> bit & 1 == 1) {
                *all.entry(if 1 << bit == NONE { BEFORE } else { bit as u8 }).or_default() += 1;
            }
        }
        met
    }

    /// The faults that the bounds have.
    fn expected(&self) -> impl Iterator<Item = &'static str> {
        let (scope, beginnings) = (&self.inquiry.scope, &self.inquiry.beginnings);
        let all = [
            (scope.crashes > 0 || beginnings.iter().any(|one| !one.doomed.is_empty()), "crash"),
            (scope.crashes > 0 && scope.restarts > 0, "restart"),
            (scope.links == Links::Lossy, "lost message"),
            (scope.any_number, "repeated message"),
            (beginnings.iter().any(|one| !one.traitors.is_empty()), "lie"),
        ];
        all.into_iter().filter_map(|(there, word)| there.then_some(word))
    }

    /// The faults that a step before the calm shows, and the seats that they meet.
    fn faults_in(&self, step: &LocalStep) -> Vec<(&'static str, u32)> {
        let (scope, seat) = (&self.inquiry.scope, step.seat);
        match &self.events[step.event as usize] {
            Event::Crash { .. } => vec![("crash", seat)],
            Event::Cut { .. } => vec![("crash in a step", seat)],
            Event::Restart { .. } => vec![("restart", seat)],
            Event::Flip { .. } if step.disk => vec![("flip on a disk", seat)],
            Event::Flip { .. } => vec![("flip in a state", seat)],
            Event::Garbled { .. } => vec![("flip in a message", seat)],
            Event::Message { from, .. } if self.is_traitor_at(seat, *from) => vec![("lie", seat)],
            // Over lossy links a message that arrives need not have, and may do so again.
            Event::Message { .. } => {
                let lost = (scope.links == Links::Lossy).then_some(("lost message", seat));
                let again = scope.any_number.then_some(("repeated message", step.next));
                lost.into_iter().chain(again).collect()
            }
            Event::Request { .. } | Event::Timer { .. } => Vec::new(),
        }
    }

    fn is_traitor_at(&self, seat: u32, who: Process) -> bool {
        let beginning = self.seats[seat as usize].beginning;
        self.inquiry.beginnings[usize::from(beginning)].traitors.contains(who)
    }

    /// The requirements that some run tested: bit k for the k-th. The others hold only because no
    /// run contained anything that they apply to.
    ///
    /// Moments and outputs are a sample if there are many: what it does not show counts as not
    /// tested.
    pub(crate) fn tested(&self, taken: &Taken, broken: u64) -> u64 {
        let requirements = &self.inquiry.requirements;
        let all = (1u64 << requirements.len()) - 1;
        let mut found = (self.owed | broken | exempt(requirements)) & all;
        if found == all {
            return found;
        }
        let names = (self.inquiry.group, P::domain(self.inquiry.config));
        let outputs = outputs_to_try(self.outputs(), names);
        let outputs: Vec<_> = sample(&outputs, OUTPUTS_MAX).cloned().collect();
        for (ledger, traitors) in self.asked_only() {
            let end = self.end(Case { down: 0, traitors, settled: false, lost: 0 });
            found |= tested(requirements, all & !found, (&ledger, &end), &outputs);
        }
        let mut moments: Vec<(u32, Case)> = taken.judged.iter().copied().collect();
        moments.sort_unstable_by_key(|(ledger, case)| {
            (std::cmp::Reverse(*ledger), case.settled, case.down, case.traitors, case.lost)
        });
        for (ledger, case) in sample(&moments, MOMENTS_MAX) {
            let (ledger, end) = (&self.ledgers[*ledger as usize].0, self.end(*case));
            found |= tested(requirements, all & !found, (ledger, &end), &outputs);
        }
        found
    }

    /// The ledgers of runs in which everything is asked and nothing is handed out, each with the
    /// traitors as bits.
    fn asked_only(&self) -> impl Iterator<Item = (<P::Problem as Problem>::Ledger, u64)> {
        let group = self.inquiry.group;
        self.inquiry.beginnings.iter().take(MOMENTS_MAX).map(move |beginning| {
            let mut ledger = P::ledger(self.inquiry.config, group);
            for (who, (_, requests)) in group.processes().zip(&beginning.requests) {
                for (_, input) in requests {
                    ledger.observe(who, 0, Seen::Input(input));
                }
            }
            let traitors = beginning.traitors.iter().fold(0u64, |set, who| set | 1 << who.0);
            (ledger, traitors)
        })
    }

    /// Everything that was handed out in some run.
    fn outputs(&self) -> impl Iterator<Item = OutputOf<P>> {
        self.entries.iter().flatten().filter_map(|entry| match entry {
            Entry::Output(output) => Some(output.clone()),
            _ => None,
        })
    }
}

/// At most so many items of a list, evenly spread, the first among them.
fn sample<T>(all: &[T], most: usize) -> impl Iterator<Item = &T> {
    all.iter().step_by(all.len().div_ceil(most).max(1))
}
